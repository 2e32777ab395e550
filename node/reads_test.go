package node

import (
	"errors"
	"testing"

	"dems/cluster"
	"dems/node/internal/votes"
)

func TestStateAtOfANodeThatHasFailedOrStopped(t *testing.T) {
	n := newServer(&replica{lifecycle: newLifecycle(), state: &stateMachine{past: votes.NewPastStates(2)}})
	n.state.past.Add(7, cluster.Digest{7})
	expect := func(index uint64, want cluster.Digest, because error) {
		t.Helper()
		got, err := n.StateAt(t.Context(), index)
		refused, ok := errors.AsType[*cluster.ReplicaError](err)
		if got != want || ok != (because != nil) || ok && (refused.Kind != cluster.NotReady || !errors.Is(err, because)) {
			t.Errorf("index %d: %v %v", index, got, err)
		}
	}
	expect(7, cluster.Digest{7}, nil)
	expect(8, cluster.Digest{}, errNotApplied)
	close(n.ended)
	expect(7, cluster.Digest{}, cluster.ErrStopping)
	n.fail(errors.New("a reason"))
	expect(7, cluster.Digest{}, cluster.ErrFailed)
}
