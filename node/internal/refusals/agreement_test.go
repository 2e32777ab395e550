package refusals

import (
	"testing"

	"dems/cluster"
	"dems/quorum"
)

// Two passing faults in one batch must not make a sole voter refuse a command.
func TestOnlyFailuresOfOneCommandAddUp(t *testing.T) {
	var agreement Agreement
	var trial quorum.Trial
	for _, step := range []struct{ position, failures int }{{0, 1}, {3, 1}, {3, 2}} {
		if agreement.Failed(&trial, step.position); trial.Failures != step.failures {
			t.Errorf("%+v: %d failures", step, trial.Failures)
		}
	}
}

// firstOf is the state of the first of some voters.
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
