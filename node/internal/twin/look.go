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

// A round of probes waits for responses for lookupTicks ticks, which is 1.4 s. It counts ticks instead of measuring
// time, so that a pause of this process does not use up the time that the others have to respond.
const (
	lookupTick  = 20 * time.Millisecond
	lookupTicks = 70
)

// target is a node, and an address at which to probe for it.
type target struct {
	node    cluster.NodeID
	address string
}

// answer is the result of Network.Probe.
type answer struct {
	status cluster.NodeStatus
	err    error
}

// lookup is one search for the original, or twin: another process that runs as this same node, and of whose data
// directory this one may be a copy. A lookup holds the responses to the probes, and its methods draw conclusions from
// them.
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

// lookup probes for this node at each address that the data directory has for it, and for the other voters at their
// recorded addresses. It returns when all have responded, the time is up, or isEnough returns true.
func (g *Guard) lookup(ctx context.Context, isEnough func(*lookup) bool) *lookup {
	l := g.newLookup()
	l.ask(ctx, append(l.ownTargets(), l.peerTargets()...), isEnough)
	l.ask(ctx, l.ownTargets(), isEnough) // the peers may have reported a new address for this node

	if l.reachesItself() {
		g.ownAddress = l.ownTargets()[0].address
	}
	return l
}

// ask concurrently probes those of targets that have no answer yet. It also collects the results of probes that it
// cancels, because their errors show whether a server with the node's certificate was found.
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

// recorded returns the recorded address of node id: the one in the topology or, at feature level 1, the one that the
// node last registered.
func (l *lookup) recorded(id cluster.NodeID) string {
	return cmp.Or(l.topology.Site(id).Address, l.Registered[id])
}

// ownTargets returns the addresses at which this node or its twin may be running. The first is the one that the cluster
// uses to reach the node.
func (l *lookup) ownTargets() (targets []target) {
	id, fromPeers := l.Node.Node, l.addressFromPeers()
	addresses := []string{fromPeers, l.recorded(id), l.Registered[id], l.Flag}
	hasMoved := fromPeers != "" && fromPeers != l.recorded(id) && l.topology.HasID()
	if hasMoved { // a process at a previous address cannot be the original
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

// peers returns the statuses of the other voters that have responded, belong to this cluster, and have an address for
// this node.
func (l *lookup) peers() (statuses []cluster.NodeStatus) {
	for _, p := range l.peerTargets() {
		got, isAsked := l.answers[p]
		if isAsked && got.err == nil && l.isOfCluster(&got.status) && addressOf(l.Node.Node, &got.status) != "" {
			statuses = append(statuses, got.status)
		}
	}
	return statuses
}

// isOfCluster reports whether status may come from a member of this node's cluster. A cluster gets its ID when it is
// raised to feature level 2. If this data directory has no ID, it may have been copied before then, so any ID matches.
func (l *lookup) isOfCluster(status *cluster.NodeStatus) bool {
	isEmpty := status.Fresh && status.Incarnation == 1 && !status.Topology.HasID()
	mayHaveID := !l.topology.HasID() || status.Topology.Cluster == l.topology.Cluster
	return !isEmpty && mayHaveID && status.Backup == l.Backup
}

// addressOf returns the address of node id according to status, or "".
func addressOf(id cluster.NodeID, status *cluster.NodeStatus) string {
	for _, member := range status.Members {
		if member.ID == id && !status.Topology.HasID() {
			return member.Address
		}
	}
	return status.Topology.Site(id).Address
}

// areNeededForMajority reports whether the voters cannot form a majority without at least one of nodes. DEMS assumes
// that a majority is correct, so nodes then includes a correct one.
func (l *lookup) areNeededForMajority(nodes []cluster.NodeID) bool {
	return len(nodes) > 0 && len(l.voters)-len(nodes) < l.voters.Majority()
}

// addressFromPeers returns the address that enough peers report for this node, or "". It needs at least two, and so
// many that not all of them can be faulty. It ignores peers whose topology is older than this node's.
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

// hasRecordedFlag reports whether the node's address in --peers is its recorded address, or the address that it had
// before it was first moved. Operators need not update the flag after a move.
func (l *lookup) hasRecordedFlag() bool {
	return l.Flag == l.recorded(l.Node.Node) || l.Flag == l.topology.Site(l.Node.Node).First
}

// hasNewFlag reports whether the node's address in --peers is one that its data directory has no record of.
func (l *lookup) hasNewFlag() bool {
	return !l.hasRecordedFlag() && l.Flag != l.Registered[l.Node.Node]
}

// isDialled reports whether this node and the peers that have connected to this process form a majority. It is always
// false for a sole voter.
func (l *lookup) isDialled() bool {
	callers := slices.Collect(maps.Keys(l.Network.CallingNodes()))
	return len(l.voters) > 1 && l.voters.IsMajority(append(callers, l.Node.Node))
}

// twin returns ErrFound if the original of this node has responded. That requires the node's private key, so a faulty
// peer cannot make the node stop.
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

// isOriginal reports whether status, which comes from another process with this node's certificate, is that of the
// original. A process that has missed a replacement or a move of the node is itself an outdated copy.
func (l *lookup) isOriginal(status *cluster.NodeStatus) bool {
	id := l.Node.Node
	hasMissedMove := status.Topology.Index < l.topology.Index && addressOf(id, status) != l.recorded(id)
	return l.isOfCluster(status) && status.Incarnation >= l.Node.Number && !hasMissedMove
}

// reasonToWait returns why the node must not start yet, although no original has responded. It returns "" if the node
// may start.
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

	// The original may just be restarting. The node therefore waits if it can reach so many peers that every majority
	// includes one of them, but they do not connect to this process. In addition, either they must have a leader, which
	// shows that the cluster is running without this process, or the node must have a new address. A node that has
	// really moved loses nothing by waiting, because it receives no entries until its peers connect to it.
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

// isUndecided reports whether err, the error of a probe, comes from another process that has this node's certificate,
// and so may be the original.
func isUndecided(err error) bool {
	isNoTwin := errors.Is(err, transport.ErrItself) || errors.Is(err, transport.ErrAbsent) ||
		cluster.KindOf(err) == cluster.OtherCluster
	return err != nil && !isNoTwin
}
