package refusals

import (
	"testing"

	"dems/cluster"
	"dems/internal/peer/replica"
	"dems/quorum"
)

// Transient failures of two different commands in one batch must not make a sole voter refuse a command.
func TestOnlyFailuresOfOneCommandAddUp(t *testing.T) {
	var agreement Agreement
	var trial quorum.Trial
	for _, step := range []struct{ position, failures int }{{0, 1}, {3, 1}, {3, 2}} {
		if agreement.Failed(&trial, step.position); trial.Failures != step.failures {
			t.Errorf("%+v: %d failures", step, trial.Failures)
		}
	}
}

// firstOf is a Config.State with the given voters, for the node that is the first of them.
type firstOf quorum.Voters

func (v firstOf) Node() cluster.Incarnation { return v[0] }
func (v firstOf) Applied() uint64           { return 0 }
func (v firstOf) Voters() quorum.Voters     { return quorum.Voters(v) }

// The last of two nodes must not wait for the one that has just been removed.
func TestSurveyNeedsOneNodeOfEachMajority(t *testing.T) {
	for voters, want := range map[int]int{1: 0, 2: 0, 3: 1, 4: 1, 5: 2} {
		a := Agreement{config: Config{State: make(firstOf, voters)}}
		for !a.hasHeardMajority() {
			a.heard = append(a.heard, cluster.Testimony{IsVoter: true})
		}
		if len(a.heard) != want {
			t.Errorf("one of %d voters waits for %d peers", voters, len(a.heard))
		}
	}
}

// rumours is the Config.Peers of n1 in a cluster of three, after one peer has reported two additional nodes that are
// not in the topology.
type rumours struct{}

func (rumours) All() []cluster.NodeID                { return []cluster.NodeID{"n2", "n3", "n4", "n5"} }
func (rumours) Server(cluster.NodeID) replica.Server { return nil }
func (rumours) Topology() cluster.Topology {
	return cluster.Topology{Cluster: cluster.ID{1}, Sites: []cluster.Site{
		{Node: "n1", Phase: cluster.Joined}, {Node: "n2", Phase: cluster.Joined}, {Node: "n3", Phase: cluster.Joined},
	}}
}

func TestNodesThatOnePeerHasNamedCountForNoMajority(t *testing.T) {
	voters, note := firstOf{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}, cluster.Refusal{Index: 7, Term: 1}
	a := Agreement{config: Config{State: voters, Peers: rumours{}}, heard: []cluster.Testimony{
		{Node: voters[1], IsVoter: true, Applied: 7},
		{Node: voters[2], IsVoter: true, Applied: 7, Notes: []cluster.Refusal{note}},
	}}

	if ruling, err := a.settle(t.Context(), &quorum.Trial{Entry: note, Self: voters[0]}, 0); ruling != quorum.ExecuteEntry {
		t.Errorf("the ruling on a note that two of three lack is %d, %v", ruling, err)
	}
}
