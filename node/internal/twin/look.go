package twin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/quorum"
	"dems/transport"
)

// A look waits for answers for lookupTicks ticks, 1.4 s. Ticks are counted instead of time, because a
// process that was paused has given nobody a chance to answer.
const (
	lookupTick  = 20 * time.Millisecond
	lookupTicks = 70
)

// target is an address at which a node is looked for.
type target struct {
	node    cluster.NodeID
	address string
}

// answer is the result of Network.Probe.
type answer struct {
	status cluster.NodeStatus
	err    error
}

// lookup is one round of questions, and the rules for its answers. A node's recorded address is that of
// the topology or, at level 1, the registered one.
type lookup struct {
	*Guard
	topology cluster.Topology
	voters   quorum.Voters
	answers  map[target]answer
}

func (g *Guard) newLookup() *lookup {
	l := &lookup{Guard: g, topology: g.Topology(), voters: g.Voters(), answers: make(map[target]answer)}
	if g.ownAddress != "" {
		l.answers[target{g.Node.Node, g.ownAddress}] = answer{err: transport.ErrItself}
	}
	return l
}

// lookup asks for this node wherever the folder has known it, and for the other voters at their recorded
// addresses. It ends when all have answered, the time is over, or isEnough reports true.
func (g *Guard) lookup(ctx context.Context, isEnough func(*lookup) bool) *lookup {
	l := g.newLookup()
	l.ask(ctx, append(l.ownTargets(), l.peerTargets()...), isEnough)
	l.ask(ctx, l.ownTargets(), isEnough) // the peers may have named another one

	if l.reachesItself() {
		g.ownAddress = l.ownTargets()[0].address
	}
	return l
}

// ask probes the places that were not asked yet. A probe that is cut off still reports whether it had
// found a server.
func (l *lookup) ask(ctx context.Context, targets []target, isEnough func(*lookup) bool) {
	targets = slices.DeleteFunc(targets, func(p target) bool {
		_, isAsked := l.answers[p]
		return isAsked
	})
	if isEnough(l) {
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ticker := time.NewTicker(lookupTick)
	defer ticker.Stop()

	var probing sync.WaitGroup
	defer probing.Wait()
	answers, answered := make([]answer, len(targets)), make(chan int)
	for i, p := range targets {
		probing.Go(func() {
			answers[i].status, answers[i].err = l.Network.Probe(ctx, p.node, p.address)
			answered <- i
		})
	}

	for open, ticks := len(targets), 0; open > 0; {
		select {
		case i := <-answered:
			l.answers[targets[i]] = answers[i]
			open--
		case <-ticker.C:
			ticks++
		}
		if ticks >= lookupTicks || isEnough(l) {
			cancel()
		}
	}
}

func (l *lookup) recorded(id cluster.NodeID) string {
	return cmp.Or(l.topology.Site(id).Address, l.Registered[id])
}

// ownTargets returns where this node or its twin may be. The first place is where the cluster dials it.
func (l *lookup) ownTargets() (targets []target) {
	id, fromPeers := l.Node.Node, l.addressFromPeers()
	addresses := []string{fromPeers, l.recorded(id), l.Registered[id], l.Flag}
	hasMoved := fromPeers != "" && fromPeers != l.recorded(id) && l.topology.HasID()
	if hasMoved { // a process at a former address is the copy
		addresses = addresses[:1]
	}

	for _, address := range addresses {
		if p := (target{id, address}); address != "" && !slices.Contains(targets, p) {
			targets = append(targets, p)
		}
	}
	return targets
}

func (l *lookup) peerTargets() (targets []target) {
	for _, voter := range l.voters {
		if address := l.recorded(voter.Node); voter.Node != l.Node.Node && address != "" {
			targets = append(targets, target{voter.Node, address})
		}
	}
	return targets
}

// peers returns the statuses of the other voters that have answered and have an address for this node.
func (l *lookup) peers() (statuses []cluster.NodeStatus) {
	for _, p := range l.peerTargets() {
		got, isAsked := l.answers[p]
		if isAsked && got.err == nil && l.isOfCluster(&got.status) && addressOf(l.Node.Node, &got.status) != "" {
			statuses = append(statuses, got.status)
		}
	}
	return statuses
}

// isOfCluster reports whether a status may be that of a member of this node's cluster. A folder without
// the cluster's ID may have been copied before the raise.
func (l *lookup) isOfCluster(status *cluster.NodeStatus) bool {
	isEmpty := status.Fresh && status.Incarnation == 1 && !status.Topology.HasID()
	mayHaveID := !l.topology.HasID() || status.Topology.Cluster == l.topology.Cluster
	return !isEmpty && mayHaveID && status.Backup == l.Backup
}

// addressOf returns the address that a status has for a node, or "".
func addressOf(id cluster.NodeID, status *cluster.NodeStatus) string {
	for _, member := range status.Members {
		if member.ID == id && !status.Topology.HasID() {
			return member.Address
		}
	}
	return status.Topology.Site(id).Address
}

// areNeededForMajority reports whether the voters have no majority without some of them. That takes more nodes than
// can be wrong.
func (l *lookup) areNeededForMajority(nodes []cluster.NodeID) bool {
	return len(nodes) > 0 && len(l.voters)-len(nodes) < l.voters.Majority()
}

// addressFromPeers returns the address that enough peers have for this node, or "". It never takes the word
// of one peer, or of those that know less than this node.
func (l *lookup) addressFromPeers() string {
	reporters := make(map[string][]cluster.NodeID)
	for _, status := range l.peers() {
		if status.Topology.Index < l.topology.Index {
			continue
		}

		address := addressOf(l.Node.Node, &status)
		reporters[address] = append(reporters[address], status.ID)
		if len(reporters[address]) > 1 && l.areNeededForMajority(reporters[address]) {
			return address
		}
	}
	return ""
}

// reachesItself reports whether the cluster's address for this node leads to this process.
func (l *lookup) reachesItself() bool {
	return errors.Is(l.answers[l.ownTargets()[0]].err, transport.ErrItself)
}

// hasRecordedFlag reports whether the node's own flag is its recorded address, or the one before any move.
func (l *lookup) hasRecordedFlag() bool {
	return l.Flag == l.recorded(l.Node.Node) || l.Flag == l.topology.Site(l.Node.Node).First
}

// hasNewFlag reports whether the node starts with an address that its folder has never known.
func (l *lookup) hasNewFlag() bool {
	return !l.hasRecordedFlag() && l.Flag != l.Registered[l.Node.Node]
}

// isDialled reports whether the peers that have dialled this process make a majority with it.
func (l *lookup) isDialled() bool {
	callers := slices.Collect(maps.Keys(l.Network.CallingNodes()))
	return len(l.voters) > 1 && l.voters.IsMajority(append(callers, l.Node.Node))
}

// twin returns ErrFound if the original of this node has answered. Only a process with the node's key
// can do that, so no peer can make a node stop.
func (l *lookup) twin() error {
	if l.reachesItself() {
		return nil
	}

	for _, p := range l.ownTargets() {
		if got, isAsked := l.answers[p]; isAsked && got.err == nil && l.isOriginal(&got.status) {
			return foundError(p.node, p.address)
		}
	}
	return nil
}

// isOriginal reports whether a process with this node's certificate counts as the original. One that has
// missed a replacement or a move of the node is itself left over from before.
func (l *lookup) isOriginal(status *cluster.NodeStatus) bool {
	id := l.Node.Node
	hasMissedMove := status.Topology.Index < l.topology.Index && addressOf(id, status) != l.recorded(id)
	return l.isOfCluster(status) && status.Incarnation >= l.Node.Number && !hasMissedMove
}

// reasonToWait returns why a node whose twin has not answered has to wait, or "".
func (l *lookup) reasonToWait() string {
	if l.reachesItself() || l.isDialled() {
		return ""
	}

	for _, p := range l.ownTargets() {
		if err := l.answers[p].err; isUndecided(err) {
			return fmt.Sprintf("a process at %s has the certificate of %s, but returns no status: %v",
				p.address, p.node, err)
		}
	}

	// The original may be restarting. A node that has moved loses nothing by waiting: it gets no entries
	// until its peers dial it.
	var notDialling []cluster.NodeID
	callers, haveLeader := l.Network.CallingNodes(), false
	for _, status := range l.peers() {
		if callers[status.ID] == "" {
			notDialling = append(notDialling, status.ID)
			haveLeader = haveLeader || status.Leader != ""
		}
	}
	if l.areNeededForMajority(notDialling) && (haveLeader || l.hasNewFlag()) {
		return fmt.Sprintf("it can reach its peers %v, but they cannot reach it at %s: open its UDP port, and if its "+
			"address has changed, run demsctl cluster move", notDialling, l.ownTargets()[0].address)
	}
	return ""
}

// isUndecided reports whether the error of a probe comes from a process that may be the twin.
func isUndecided(err error) bool {
	isNoTwin := errors.Is(err, transport.ErrItself) || errors.Is(err, transport.ErrAbsent) ||
		cluster.KindOf(err) == cluster.OtherCluster
	return err != nil && !isNoTwin
}
