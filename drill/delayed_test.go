package drill

import (
	"context"
	"testing"
	"time"

	"dems/cluster"
	"dems/drill/report"
	"dems/drill/target"
)

// slowEngine takes a second to pass on an action.
type slowEngine struct {
	*fakeCluster
	killed time.Time
}

func (e *slowEngine) Do(ctx context.Context, action target.Action, id cluster.NodeID) error {
	time.Sleep(time.Second)
	if action == target.Kill {
		e.killed = time.Now()
	}
	return e.fakeCluster.Do(ctx, action, id)
}

func (e *slowEngine) ActedAt(context.Context, cluster.NodeID, time.Time) (time.Time, error) {
	return e.killed, nil
}

func TestElectionTimeExcludesTheKillCommand(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "leader-kill", Rounds: 1}, func(w *fakeCluster, d *drill) {
		d.Target = &slowEngine{fakeCluster: w}
	})

	least, most := report.Milliseconds(electionTakes), report.Milliseconds(electionTakes+2*askInterval)
	if got := r.Rounds[0].ElectMS; got < least || got > most {
		t.Errorf("elected after %v ms, want %v to %v", got, least, most)
	}
}
