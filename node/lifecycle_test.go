package node

import (
	"errors"
	"testing"

	"dems/cluster"
)

func TestOnlyAFailedNodeSaysThatItHasFailed(t *testing.T) {
	for reason, want := range map[error]error{
		ErrAdmitted: cluster.ErrStarting,
		&Replaced{}: cluster.ErrStarting,
		ErrRemoved:  cluster.ErrStopping,
		errStaleLog: cluster.ErrFailed,
	} {
		l := newLifecycle()
		l.fail(reason)
		if err := l.gone(); !errors.Is(err, want) {
			t.Errorf("after %q it says %q, want %q", reason, err, want)
		}
	}
}
