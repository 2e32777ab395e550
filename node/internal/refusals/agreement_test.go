package refusals

import (
	"testing"

	"dems/cluster"
	"dems/quorum"
)

// Transient failures of two different commands in one batch must not make a sole voter refuse a command.
func TestOnlyFailuresOfOneCommandAddUp(t *testing.T) {
	var agreement Agreement
	var trial quorum.Trial
	for _, step := range []struct{ position, failures int }{
		{position: 0, failures: 1},
		{position: 3, failures: 1}, // another command of the batch, so the count starts again
		{position: 3, failures: 2},
	} {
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

// A refusal is stored by a majority. To learn of all refusals, a node asks peers until those that it hasn't heard from
// are too few to be a majority. With two voters it needs none, so it doesn't wait for one that has just been removed.
func TestSurveyNeedsOneNodeOfEachMajority(t *testing.T) {
	for voters, wantPeers := range map[int]int{1: 0, 2: 0, 3: 1, 4: 1, 5: 2} {
		a := Agreement{config: Config{State: make(firstOf, voters)}}
		for !a.hasHeardMajority() {
			a.heard = append(a.heard, cluster.Testimony{IsVoter: true})
		}
		if len(a.heard) != wantPeers {
			t.Errorf("one of %d voters waits for %d peers", voters, len(a.heard))
		}
	}
}

// peersWithStrangers is the Config.Peers of n1 in a cluster of three, after one peer has reported two additional nodes
// that are not in the topology.
type peersWithStrangers struct{}

func (peersWithStrangers) All() []cluster.NodeID               { return []cluster.NodeID{"n2", "n3", "n4", "n5"} }
func (peersWithStrangers) Peer(cluster.NodeID) cluster.Replica { return nil }
func (peersWithStrangers) Topology() cluster.Topology {
	return cluster.Topology{Cluster: cluster.ID{1}, Sites: []cluster.Site{
		{Node: "n1", Phase: cluster.Joined}, {Node: "n2", Phase: cluster.Joined}, {Node: "n3", Phase: cluster.Joined},
	}}
}

// A note is a node's record of a refusal. Only n3 has one for entry 7, so no majority of the three has refused it, and
// n1 must execute it. If n4 and n5 counted, their silence would leave that open.
func TestNodesThatOnePeerHasNamedCountForNoMajority(t *testing.T) {
	voters, note := firstOf{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}, cluster.Refusal{Index: 7, Term: 1}
	a := Agreement{config: Config{State: voters, Peers: peersWithStrangers{}}, heard: []cluster.Testimony{
		{Node: voters[1], IsVoter: true, Applied: 7},
		{Node: voters[2], IsVoter: true, Applied: 7, Notes: []cluster.Refusal{note}},
	}}

	const patience = 0 // only one round of asking
	if ruling, err := a.settle(t.Context(), &quorum.Trial{Entry: note, Self: voters[0]}, patience); ruling != quorum.ExecuteEntry {
		t.Errorf("the ruling on a note that two of three lack is %d, %v", ruling, err)
	}
}
