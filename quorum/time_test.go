package quorum_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"dems/cluster"
	"dems/quorum"
)

// ConfirmTime returns an interval, which has to contain the true time even if a minority of the voters has wrong
// clocks, and some voters are silent.
func TestConfirmedTimeHoldsTheTrueTime(t *testing.T) {
	now := time.Date(2031, 5, 10, 9, 0, 0, 500_000, time.UTC) // half a millisecond past, so that rounding matters
	const delay = 20 * time.Millisecond                       // how long reading a clock takes, and so the width of each interval

	rapid.Check(t, func(t *rapid.T) {
		voters := rapid.IntRange(1, 7).Draw(t, "voters")
		wrong := rapid.IntRange(0, voters-quorum.Majority(voters)).Draw(t, "wrong")

		var clocks []cluster.Time
		right := 0
		for voter := range voters {
			if rapid.IntRange(0, 3).Draw(t, "silent") == 0 { // one in four
				continue
			}

			shown := now
			if voter < wrong {
				shown = now.Add(time.Duration(rapid.IntRange(-600, 600).Draw(t, "error")) * time.Second)
			} else {
				right++
			}
			before := time.Duration(rapid.Int64Range(0, int64(delay)).Draw(t, "before"))
			clocks = append(clocks, cluster.Time{AtLeast: shown.Add(-before), AtMost: shown.Add(delay - before)})
		}

		got, ok := quorum.ConfirmTime(clocks, voters)
		if ok != (len(clocks) >= quorum.Majority(voters)) {
			t.Fatalf("%d of %d clocks: %t", len(clocks), voters, ok)
		}
		if ok && (got.AtLeast.After(now) || got.AtMost.Before(now)) {
			t.Fatalf("%+v does not hold %v", got, now)
		}
		// Each bound is then at most delay from the true time, and is rounded outwards to a whole millisecond.
		if right >= quorum.Majority(voters) && got.AtMost.Sub(got.AtLeast) > 2*(delay+time.Millisecond) {
			t.Fatalf("%+v is wide although a majority is right", got)
		}
	})
}
