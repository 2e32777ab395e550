package writes

import (
	"sync/atomic"

	"dems/frontend/internal/members"
	"dems/frontend/internal/metrics"
)

// Target is the node to which an entry is submitted: the leader or, while this front end does not
// reach the leader or bypasses it, a voter that relays entries to it.
type Target struct {
	Leader *members.Node
	Node   *members.Node // the leader itself, or the relay
	turn   uint64        // the value of Targets.turn when the target was chosen
}

// isLeader reports whether entries go to the leader itself.
func (t Target) isLeader() bool { return t.Node == t.Leader }

// Targets chooses where entries are submitted. All go to the same node until it fails.
type Targets struct {
	members   *members.Tracker
	metrics   *metrics.Set
	suspector *suspector

	bypass   bypass
	turn     atomic.Uint64                // selects one of the possible relays; incremented to switch to the next
	relaying atomic.Pointer[members.Node] // the leader to which the last batch was relayed; nil: it was not relayed
}

// Choose returns the target for entries to v.Leader, which must not be nil.
func (t *Targets) Choose(v *members.View) Target {
	chosen := Target{Leader: v.Leader, Node: v.Leader, turn: t.turn.Load()}
	leader := v.Leader.Peer()
	isOutOfReach := leader.Polled && !leader.Answers
	if !isOutOfReach && !t.bypass.isActive(v.Term) {
		return chosen
	}

	relays := make([]*members.Node, 0, len(v.Voters))
	for _, n := range v.Voters {
		peer := n.Peer()
		followsLeader := n != v.Leader && peer.Status.Leader == v.Leader.Name()
		if followsLeader && v.Configuration.Current(&peer) {
			relays = append(relays, n)
		}
	}
	if len(relays) > 0 {
		chosen.Node = relays[chosen.turn%uint64(len(relays))]
	}
	return chosen
}

// isOutdated reports whether to should no longer be used: v has another leader, or to is a direct connection to a
// leader that can now be reached only through a relay.
func (t *Targets) isOutdated(to Target, v *members.View) bool {
	if v.Leader != to.Leader {
		return true
	}
	return to.isLeader() && !t.Choose(v).isLeader()
}

// use records that a batch is being submitted to the target to. When the front end switches to a relay, it also
// suspects the leader, because the other nodes may be unable to reach it, too.
func (t *Targets) use(to Target) {
	if to.isLeader() {
		t.relaying.Store(nil)
		return
	}
	t.metrics.Relayed.Inc()
	if t.relaying.Swap(to.Leader) != to.Leader {
		t.suspector.suspect(to.Leader)
	}
}

// fail records that the target to did not carry out a request. If it is a relay, the next entries go to another one.
func (t *Targets) fail(to Target) {
	t.members.Fail(to.Leader)
	t.Avoid(to)
}

// Avoid makes Choose switch to the next relay, if to is a relay. Several failures of the same target switch only once.
func (t *Targets) Avoid(to Target) {
	if !to.isLeader() {
		t.turn.CompareAndSwap(to.turn, to.turn+1)
	}
}

// refused is like fail, for a target that returned an error. It also polls the nodes, to find a new leader quickly.
func (t *Targets) refused(to Target) {
	t.fail(to)
	t.members.Burst()
}
