package lifecycle

import (
	"errors"
	"testing"

	"dems/cluster"
	"dems/node/repair"
)

// Fail ends a node's run for any reason, and Gone is the error that callers then get. A node that has been admitted to
// a cluster or replaced is about to start again, and a removed one is merely stopping.
func TestOnlyAFailedNodeSaysThatItHasFailed(t *testing.T) {
	for reason, want := range map[error]error{
		ErrAdmitted:                      cluster.ErrStarting,
		&repair.Replaced{}:               cluster.ErrStarting,
		ErrRemoved:                       cluster.ErrStopping,
		errors.New("a write has failed"): cluster.ErrFailed,
	} {
		l := NewPhase()
		l.Fail(reason)
		if err := l.Gone(); !errors.Is(err, want) {
			t.Errorf("after %q it says %q, want %q", reason, err, want)
		}
	}
}
