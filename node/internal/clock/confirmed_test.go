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

// TestClocksAreReadAgainForANewVoter adds a voter after a leader with a wrong clock has read two correct peers. With
// four voters, those two are no longer a majority.
func TestClocksAreReadAgainForANewVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read := func(ctx context.Context, id cluster.NodeID) (time.Time, error) {
			if id == "n4" { // it responds last, so Confirm has to wait for it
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

// TestDoubtEndsWithItsCause checks that an imprecise estimate is replaced as soon as the peers respond quickly and
// correctly again.
func TestDoubtEndsWithItsCause(t *testing.T) {
	const outage = 1200 * time.Millisecond

	for name, test := range map[string]struct {
		early func(id cluster.NodeID) (time.Time, error) // how the peers respond during the outage
		pause time.Duration                              // between the first Confirm and the second, which has to be precise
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

// TestAbsentVoterIsAwaitedOnce has one peer with a wrong clock, and a distant one that is silent for a while. Only the
// first round may wait long for the silent peer.
func TestAbsentVoterIsAwaitedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const far = 200 * time.Millisecond
		delayOfN3 := time.Hour // n3's response time; at first, it is as good as silent
		read := func(ctx context.Context, id cluster.NodeID) (time.Time, error) {
			if id == "n2" {
				return time.Now().Add(-time.Hour), nil
			}
			wait.For(ctx, delayOfN3)
			return time.Now(), ctx.Err()
		}

		clocks := New(Config{Self: "n1", Own: time.Now, Read: read})
		// expectConfirm checks how long Confirm takes, and how far apart the bounds of its time are.
		expectConfirm := func(takes, doubt time.Duration) {
			t.Helper()
			time.Sleep(2 * readingLife) // the earlier readings expire
			began := time.Now()
			got, err := clocks.Confirm(t.Context(), []cluster.NodeID{"n1", "n2", "n3"})
			if took := time.Since(began); err != nil || took != takes || width(got) != doubt {
				t.Errorf("a doubt of %v after %v: %v", width(got), took, err)
			}
		}
		expectConfirm(farTimeout+stragglerTimeout, time.Hour) // without n3, either n1 or n2 may be right
		expectConfirm(stragglerTimeout, time.Hour)

		// The periodic survey finds that n3 is back. It is then awaited again, and outvotes n2.
		delayOfN3 = far
		clocks.survey(t.Context(), quorum.Voters{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}})
		expectConfirm(far, 0)
	})
}
