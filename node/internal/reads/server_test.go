package reads

import (
	"errors"
	"testing"

	"dems/cluster"
	"dems/node/internal/lifecycle"
	"dems/node/internal/votes"
)

func TestStateAtOfANodeThatHasFailedOrStopped(t *testing.T) {
	const keptStates, applied = 2, 7
	n := &Server{Phase: lifecycle.NewPhase(), Past: votes.NewPastStates(keptStates)}
	n.Past.Add(applied, cluster.Digest{7})
	expect := func(index uint64, want cluster.Digest, because error) {
		t.Helper()
		got, err := n.StateAt(t.Context(), index)
		refused, ok := errors.AsType[*cluster.ReplicaError](err)
		if got != want || ok != (because != nil) || ok && (refused.Kind != cluster.NotReady || !errors.Is(err, because)) {
			t.Errorf("index %d: %v %v", index, got, err)
		}
	}
	expect(applied, cluster.Digest{7}, nil)
	expect(applied+1, cluster.Digest{}, errNotApplied)
	close(n.Phase.Ended) // the node stops
	expect(applied, cluster.Digest{}, cluster.ErrStopping)
	n.Phase.Fail(errors.New("a reason"))
	expect(applied, cluster.Digest{}, cluster.ErrFailed)
}
