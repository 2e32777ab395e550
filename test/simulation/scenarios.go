package simulation

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/quorum"
)

// scenarios are situations that random faults rarely cause. Some seeds begin with one.
var scenarios = []func(*simulation, context.Context){
	(*simulation).leaveLeaderAlone, (*simulation).replaceUnseen, (*simulation).relapse,
}

// leaveLeaderAlone alters the leader's state shortly before a snapshot, while so many nodes are
// down that no majority can tell which state is correct. If the leader kept the snapshot and
// truncated its log, the returning nodes would install the wrong state.
func (s *simulation) leaveLeaderAlone(ctx context.Context) {
	leader := s.WaitLeader()
	others := slices.DeleteFunc(s.IDs(), func(id cluster.NodeID) bool { return id == leader })
	for _, id := range others[:len(others)/2] {
		s.stop(id, true)
	}
	for start := time.Now(); s.history.acknowledged() < snapshotThreshold && time.Since(start) < startTimeout; {
		time.Sleep(pollInterval)
	}
	s.inject(ctx, leader, cluster.Fault{Kind: cluster.WrongState})
	// The snapshot waits 5 s for the other nodes, and entries that are being sent wait 2 s.
	time.Sleep(10 * time.Second)
	s.startAll()
}

// replaceUnseen replaces most of the voters while the second front end is cut off.
func (s *simulation) replaceUnseen(ctx context.Context) {
	s.cutSecondFrontEnd()
	for _, at := range s.random.Perm(len(s.IDs()))[:quorum.Majority(len(s.IDs()))] {
		s.replace(ctx, s.IDs()[at])
		_ = s.awaitHealth(ctx, 5*time.Second) // if it takes longer, the next replacement is refused
	}
	s.heal()
}

// cutSecondFrontEnd cuts fe2 off. It starts one if there is none.
func (s *simulation) cutSecondFrontEnd() {
	if len(s.frontEnds) == 1 {
		s.frontEnds = append(s.frontEnds, s.Core("fe2"))
		time.Sleep(faultInterval) // it has to learn the voters first
	}
	s.cut([]string{"fe2:7000"}, false)
}

// relapse makes a node wrong again after each replacement, until it is quarantined.
func (s *simulation) relapse(ctx context.Context) {
	id := s.IDs()[s.random.IntN(len(s.IDs()))]
	kinds := []cluster.FaultKind{cluster.WrongResults, cluster.WrongState}
	for range cluster.MaxReplacementsPerHour + 1 {
		s.inject(ctx, id, cluster.Fault{Kind: kinds[s.random.IntN(len(kinds))]})
		time.Sleep(faultInterval)
		_ = s.awaitHealth(ctx, 5*time.Second)
	}
}

// release replaces a quarantined node, as an operator does.
func (s *simulation) release(ctx context.Context) {
	for _, id := range s.running() {
		status, _ := s.Node(id).Status(ctx) // empty if the node has ended
		for _, member := range status.MemberStatuses {
			if member.Condition == cluster.Quarantined {
				s.logger.Info("a node is released", "node", member.Node)
				s.replace(ctx, member.Node)
				return
			}
		}
	}
}

// lie makes a node report that all others were removed, until its process ends.
func (s *simulation) lie(id cluster.NodeID, random *rand.Rand) {
	s.lying[id] = true
	claim := []claim{expelled, departed, moved}[random.IntN(3)]
	s.logger.Info("a node lies about the others", "node", id, "claim", claim)
	s.Node(id).Serve(liar{s.Node(id).Node, claim})
}

// claim is what a liar's topology says of the other nodes.
type claim string

const (
	expelled claim = "expelled" // only the members are false
	departed claim = "departed" // they were removed for good
	moved    claim = "moved"    // they are where nobody answers
)

// liar is a node that reports that all others were removed.
type liar struct {
	*node.Node
	claim claim
}

// Status implements cluster.Replica.
func (l liar) Status(ctx context.Context) (cluster.NodeStatus, error) {
	status, err := l.Node.Status(ctx)
	status.Members = slices.DeleteFunc(slices.Clone(status.Members), func(member cluster.Member) bool {
		return member.ID != status.ID
	})
	status.MemberStatuses = slices.Clone(status.MemberStatuses)
	for i := range status.MemberStatuses {
		if member := &status.MemberStatuses[i]; member.Node != status.ID {
			member.Condition = cluster.Expelled
			member.Incarnation++
		}
	}
	status.Configuration += 1000
	status.Leader, status.Term = status.ID, status.Term+1000
	if !status.Topology.Cluster.IsZero() {
		status.Topology.Index = status.Configuration
		status.Topology.Sites = l.falsify(status.Topology.Sites, status.ID)
	}
	return status, err
}

// Inject implements cluster.Replica. A liar is served without the checks of its node, so the late request
// of a hostile server would alter a state that the simulation takes for correct.
func (liar) Inject(context.Context, cluster.Fault) error {
	return cluster.NewReplicaError(cluster.BadRequest, errors.New("a liar takes no faults"))
}

func (l liar) falsify(sites []cluster.Site, own cluster.NodeID) []cluster.Site {
	sites = slices.Clone(sites)
	for i, site := range sites {
		switch {
		case site.Node == own || site.Phase == cluster.Removed:
		case l.claim == departed:
			sites[i] = cluster.Site{Node: site.Node, Phase: cluster.Removed}
		case l.claim == moved:
			sites[i].Address = "not-" + site.Address
		}
	}
	return sites
}
