package clock

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/quorum"
)

// TestCorrectionFollowsTheRule compares random clocks, of which some do not answer, with quorum.ClockError.
func TestCorrectionFollowsTheRule(t *testing.T) {
	// Differences are rounded to whole minutes, so 29 s counts as none, and 30 s as a minute.
	skews := []time.Duration{0, 0, 29 * time.Second, 30 * time.Second, -30 * time.Second, time.Hour, -time.Hour}

	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 1))
		c := New(Config{Self: "n0", Own: time.Now, Logger: slog.New(slog.DiscardHandler)})
		var behind time.Duration // the expected correction, which stays until the clocks agree on another

		for round := range 2000 {
			time.Sleep(300 * time.Microsecond) // so that Now has fractions of a millisecond to cut off

			var voters quorum.Voters
			statuses, ahead := map[cluster.NodeID]cluster.NodeStatus{}, []time.Duration{0} // 0 is for n0's own clock
			for number := range 1 + random.IntN(6) {
				id, skew := cluster.NodeID(fmt.Sprint("n", number)), skews[random.IntN(len(skews))]
				// Most nodes are voters, and most peers answer. n0 doesn't ask itself.
				votes, answers := random.IntN(5) > 0, number > 0 && random.IntN(4) > 0
				if votes {
					voters = append(voters, cluster.Incarnation{Node: id, Number: 1})
				}
				if answers {
					statuses[id] = cluster.NodeStatus{Time: time.Now().Add(skew)}
				}
				if votes && answers {
					ahead = append(ahead, skew.Round(time.Minute))
				}
			}

			var doubt time.Duration // how much later the true time may be, if the clocks don't agree
			if found, known := quorum.ClockError(ahead, len(voters)); known {
				behind = found
			} else if len(ahead) >= voters.Majority() {
				doubt = max(0, found-behind)
			}

			c.Compare(statuses, voters)
			if want := time.Now().Add(behind).Truncate(time.Millisecond); !c.Now().Equal(want) || c.Doubt() != doubt {
				t.Fatalf("round %d, %v of %d voters: %v with doubt %v, want %v with %v", round, ahead, len(voters),
					c.Now(), c.Doubt(), want, doubt)
			}
		}
	})
}
