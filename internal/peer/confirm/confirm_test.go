package confirm

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/quorum"
)

// lateVoter fails with err for some time, and then has a digest.
type lateVoter struct {
	digest cluster.Digest
	after  time.Duration
	err    error
	start  time.Time
}

func (v lateVoter) StateAt(_ context.Context, index uint64) (cluster.Digest, error) {
	if index != 7 || time.Since(v.start) < v.after {
		return cluster.Digest{}, v.err
	}
	return v.digest, nil
}

func TestMajority(t *testing.T) {
	const deadline = time.Second
	right, wrong := cluster.Digest{1}, cluster.Digest{2}
	errBehind := cluster.NewReplicaError(cluster.NotReady, errors.New("behind"))
	errDown := errors.New("down")
	agrees, differs := lateVoter{digest: right}, lateVoter{digest: wrong}
	behind := lateVoter{digest: right, after: 5 * pause, err: errBehind}
	restarts := lateVoter{digest: right, after: 5 * pause, err: errDown}
	dead := lateVoter{after: time.Hour, err: errDown}

	for name, c := range map[string]struct {
		voters             []lateVoter
		retry              Retry
		decided, confirmed bool
		problem            error
		took               time.Duration
	}{
		"a minority is not awaited": {[]lateVoter{agrees, agrees, dead}, AnyError, true, true, nil, 0},
		"a majority differs":        {[]lateVoter{differs, differs, dead}, AnyError, true, false, nil, 0},
		"a voter catches up":        {[]lateVoter{agrees, differs, behind}, NotReady, true, true, nil, 5 * pause},
		"a restart is awaited":      {[]lateVoter{agrees, differs, restarts}, AnyError, true, true, nil, 5 * pause},
		"a restart is not awaited":  {[]lateVoter{agrees, differs, restarts}, NotReady, false, false, errDown, 0},
		"failures are no majority":  {[]lateVoter{agrees, dead, dead}, AnyError, false, false, errDown, deadline},
		"voters not asked do count": {[]lateVoter{agrees}, AnyError, false, false, nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), deadline)
				defer cancel()
				start := time.Now()
				for i := range c.voters {
					c.voters[i].start = start
				}

				count := quorum.NewDigestCount(right, 3)
				decided, problems := Majority(ctx, count, c.voters, 7, c.retry)
				if decided != c.decided || count.Confirmed() != c.confirmed || !errors.Is(problems, c.problem) {
					t.Errorf("decided %t, confirmed %t, problems %v", decided, count.Confirmed(), problems)
				}
				if took := time.Since(start); took != c.took {
					t.Errorf("took %s, want %s", took, c.took)
				}
			})
		})
	}
}
