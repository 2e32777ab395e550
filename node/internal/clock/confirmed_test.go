package clock

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

// TestClocksAreReadAgainForANewVoter has a leader with a wrong clock that has read two right peers.
func TestClocksAreReadAgainForANewVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read := func(ctx context.Context, id cluster.NodeID) (time.Time, error) {
			if id == "n4" {
				time.Sleep(time.Millisecond)
			}
			return time.Now(), ctx.Err()
		}
		clocks := New(Config{Self: "n1", Own: func() time.Time { return time.Now().Add(time.Hour) }, Read: read})

		for _, voters := range [][]cluster.NodeID{{"n1", "n2", "n3"}, {"n1", "n2", "n3", "n4"}} {
			got, err := clocks.Confirm(t.Context(), voters)
			if now := time.Now(); err != nil || got.AtLeast.After(now) || got.AtMost.Sub(now) > clocksAgree {
				t.Errorf("%d voters confirm %+v at %v: %v", len(voters), got, now, err)
			}
		}
	})
}

// TestDoubtEndsWithItsCause has readings that are far apart for a while, and then peers that are right and quick.
func TestDoubtEndsWithItsCause(t *testing.T) {
	const outage = 1200 * time.Millisecond

	for name, test := range map[string]struct {
		early func(id cluster.NodeID) (time.Time, error)
		pause time.Duration // from the first time to the one that has to be exact
	}{
		"the peers answer late": {early: func(cluster.NodeID) (time.Time, error) {
			time.Sleep(outage)
			return time.Now(), nil
		}},
		"one is away and one is wrong": {pause: outage, early: func(id cluster.NodeID) (time.Time, error) {
			if id == "n2" {
				return time.Time{}, errNoClocks
			}
			return time.Now().Add(time.Minute), nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, voters := time.Now(), []cluster.NodeID{"n1", "n2", "n3"}
				read := func(_ context.Context, id cluster.NodeID) (time.Time, error) {
					if time.Since(began) < outage {
						return test.early(id)
					}
					return time.Now(), nil
				}
				clocks := New(Config{Self: "n1", Own: time.Now, Read: read})

				if _, err := clocks.Confirm(t.Context(), voters); err != nil {
					t.Fatal(err)
				}
				time.Sleep(test.pause)

				got, err := clocks.Confirm(t.Context(), voters)
				if err != nil || width(got) > clocksAgree {
					t.Errorf("%+v, %v", got, err)
				}
			})
		})
	}
}

// TestAbsentVoterIsAwaitedOnce has a wrong clock beside a far voter that is silent for a while.
func TestAbsentVoterIsAwaitedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const far = 200 * time.Millisecond
		distance := time.Hour
		read := func(ctx context.Context, id cluster.NodeID) (time.Time, error) {
			if id == "n2" {
				return time.Now().Add(-time.Hour), nil
			}
			wait.For(ctx, distance)
			return time.Now(), ctx.Err()
		}

		clocks := New(Config{Self: "n1", Own: time.Now, Read: read})
		want := func(takes, doubt time.Duration) {
			t.Helper()
			time.Sleep(2 * readingLife)
			began := time.Now()
			got, err := clocks.Confirm(t.Context(), []cluster.NodeID{"n1", "n2", "n3"})
			if took := time.Since(began); err != nil || took != takes || width(got) != doubt {
				t.Errorf("a doubt of %v after %v: %v", width(got), took, err)
			}
		}
		want(farTimeout+stragglerTimeout, time.Hour)
		want(stragglerTimeout, time.Hour)

		distance = far
		clocks.survey(t.Context(), quorum.Voters{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}})
		want(far, 0)
	})
}
