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

// A look waits for answers for lookTicks ticks, 1.4 s. Ticks are counted instead of time, because a
// process that was paused has given nobody a chance to answer.
const (
	lookTick  = 20 * time.Millisecond
	lookTicks = 70
)

// place is an address at which a node is looked for.
type place struct {
	node    cluster.NodeID
	address string
}

// answer is the result of Network.Probe.
type answer struct {
	status cluster.NodeStatus
	err    error
}

// look is one round of questions, and the rules for its answers. A node's recorded address is that of
// the topology or, at level 1, the registered one.
type look struct {
	*Guard
	topology cluster.Topology
	voters   quorum.Voters
	answers  map[place]answer
}

func (g *Guard) newLook() *look {
	l := &look{Guard: g, topology: g.Topology(), voters: g.Voters(), answers: make(map[place]answer)}
	if g.own != "" {
		l.answers[place{g.Node.Node, g.own}] = answer{err: transport.ErrItself}
	}
	return l
}

// look asks for this node wherever the folder has known it, and for the other voters at their recorded
// addresses. It ends when all have answered, the time is over, or isEnough reports true.
func (g *Guard) look(ctx context.Context, isEnough func(*look) bool) *look {
	l := g.newLook()
	l.ask(ctx, append(l.ownPlaces(), l.peerPlaces()...), isEnough)
	l.ask(ctx, l.ownPlaces(), isEnough) // the peers may have named another one

	if l.isAtHome() {
		g.own = l.ownPlaces()[0].address
	}
	return l
}

// ask probes the places that were not asked yet. A probe that is cut off still reports whether it had
// found a server.
func (l *look) ask(ctx context.Context, places []place, isEnough func(*look) bool) {
	places = slices.DeleteFunc(places, func(p place) bool {
		_, isAsked := l.answers[p]
		return isAsked
	})
	if isEnough(l) {
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ticker := time.NewTicker(lookTick)
	defer ticker.Stop()

	var probing sync.WaitGroup
	defer probing.Wait()
	answers, answered := make([]answer, len(places)), make(chan int)
	for i, p := range places {
		probing.Go(func() {
			answers[i].status, answers[i].err = l.Network.Probe(ctx, p.node, p.address)
			answered <- i
		})
	}

	for open, ticks := len(places), 0; open > 0; {
		select {
		case i := <-answered:
			l.answers[places[i]] = answers[i]
			open--
		case <-ticker.C:
			ticks++
		}
		if ticks >= lookTicks || isEnough(l) {
			cancel()
		}
	}
}

func (l *look) recorded(id cluster.NodeID) string {
	return cmp.Or(l.topology.Site(id).Address, l.Registered[id])
}

// ownPlaces returns where this node or its twin may be. The first place is where the cluster dials it.
func (l *look) ownPlaces() (places []place) {
	id, named := l.Node.Node, l.namedAddress()
	addresses := []string{named, l.recorded(id), l.Registered[id], l.Flag}
	hasMoved := named != "" && named != l.recorded(id) && l.topology.HasID()
	if hasMoved { // a process at a former address is the copy
		addresses = addresses[:1]
	}

	for _, address := range addresses {
		if p := (place{id, address}); address != "" && !slices.Contains(places, p) {
			places = append(places, p)
		}
	}
	return places
}

func (l *look) peerPlaces() (places []place) {
	for _, voter := range l.voters {
		if address := l.recorded(voter.Node); voter.Node != l.Node.Node && address != "" {
			places = append(places, place{voter.Node, address})
		}
	}
	return places
}

// peers returns the statuses of the other voters that have answered and have an address for this node.
func (l *look) peers() (statuses []cluster.NodeStatus) {
	for _, p := range l.peerPlaces() {
		got, isAsked := l.answers[p]
		if isAsked && got.err == nil && l.isOfCluster(&got.status) && addressOf(l.Node.Node, &got.status) != "" {
			statuses = append(statuses, got.status)
		}
	}
	return statuses
}

// isOfCluster reports whether a status may be that of a member of this node's cluster. A folder without
// the cluster's ID may have been copied before the raise.
func (l *look) isOfCluster(status *cluster.NodeStatus) bool {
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

// outweigh reports whether the voters have no majority without some of them. That takes more nodes than
// can be wrong.
func (l *look) outweigh(some []cluster.NodeID) bool {
	return len(some) > 0 && len(l.voters)-len(some) < l.voters.Majority()
}

// namedAddress returns the address that enough peers have for this node, or "". It never takes the word
// of one peer, or of those that know less than this node.
func (l *look) namedAddress() string {
	naming := make(map[string][]cluster.NodeID)
	for _, status := range l.peers() {
		if status.Topology.Index < l.topology.Index {
			continue
		}

		address := addressOf(l.Node.Node, &status)
		naming[address] = append(naming[address], status.ID)
		if len(naming[address]) > 1 && l.outweigh(naming[address]) {
			return address
		}
	}
	return ""
}

// isAtHome reports whether the cluster's address for this node leads to this process.
func (l *look) isAtHome() bool {
	return errors.Is(l.answers[l.ownPlaces()[0]].err, transport.ErrItself)
}

// hasRecordedFlag reports whether the node's own flag is its recorded address, or the one before any move.
func (l *look) hasRecordedFlag() bool {
	return l.Flag == l.recorded(l.Node.Node) || l.Flag == l.topology.Site(l.Node.Node).First
}

// hasNewFlag reports whether the node starts with an address that its folder has never known.
func (l *look) hasNewFlag() bool { return !l.hasRecordedFlag() && l.Flag != l.Registered[l.Node.Node] }

// isDialled reports whether the peers that have dialled this process make a majority with it.
func (l *look) isDialled() bool {
	callers := slices.Collect(maps.Keys(l.Network.CallingNodes()))
	return len(l.voters) > 1 && l.voters.IsMajority(append(callers, l.Node.Node))
}

// twin returns ErrFound if the original of this node has answered. Only a process with the node's key
// can do that, so no peer can make a node stop.
func (l *look) twin() error {
	if l.isAtHome() {
		return nil
	}

	for _, p := range l.ownPlaces() {
		if got, isAsked := l.answers[p]; isAsked && got.err == nil && l.isOriginal(&got.status) {
			return foundError(p.node, p.address)
		}
	}
	return nil
}

// isOriginal reports whether a process with this node's certificate counts as the original. One that has
// missed a replacement or a move of the node is itself left over from before.
func (l *look) isOriginal(status *cluster.NodeStatus) bool {
	id := l.Node.Node
	hasMissedMove := status.Topology.Index < l.topology.Index && addressOf(id, status) != l.recorded(id)
	return l.isOfCluster(status) && status.Incarnation >= l.Node.Number && !hasMissedMove
}

// objection returns why a node whose twin has not answered has to wait, or "".
func (l *look) objection() string {
	if l.isAtHome() || l.isDialled() {
		return ""
	}

	for _, p := range l.ownPlaces() {
		if err := l.answers[p].err; isUndecided(err) {
			return fmt.Sprintf("a process at %s has the certificate of %s, but returns no status: %v",
				p.address, p.node, err)
		}
	}

	// The original may be restarting. A node that has moved loses nothing by waiting: it gets no entries
	// until its peers dial it.
	var aloof []cluster.NodeID
	callers, haveLeader := l.Network.CallingNodes(), false
	for _, status := range l.peers() {
		if callers[status.ID] == "" {
			aloof = append(aloof, status.ID)
			haveLeader = haveLeader || status.Leader != ""
		}
	}
	if l.outweigh(aloof) && (haveLeader || l.hasNewFlag()) {
		return fmt.Sprintf("it can reach its peers %v, but they cannot reach it at %s: open its UDP port, and if its "+
			"address has changed, run demsctl cluster move", aloof, l.ownPlaces()[0].address)
	}
	return ""
}

// isUndecided reports whether the error of a probe comes from a process that may be the twin.
func isUndecided(err error) bool {
	isNoTwin := errors.Is(err, transport.ErrItself) || errors.Is(err, transport.ErrAbsent) ||
		cluster.KindOf(err) == cluster.OtherCluster
	return err != nil && !isNoTwin
}
