package traffic

import (
	"testing"
	"time"

	"dems"
)

// TestBoxOffice shows that the clients meet the rules of the box office, and that the model explains
// each group alone.
func TestBoxOffice(t *testing.T) {
	var cases []string
	for outcome := dems.Held; outcome <= dems.Left; outcome++ {
		cases = append(cases, outcome.String())
	}
	for code := dems.PreconditionFailed; code <= dems.NotWaiting; code++ {
		if code != dems.TooManyHolds && code != dems.WaitlistFull && shortening == 1 {
			cases = append(cases, code.String())
		}
	}

	runUntilAllHappen(t, 1, cases, func(t *testing.T, round int, happened map[string]int) {
		w := newWire(t)
		w.delay = 5 * time.Millisecond

		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients, c.isPlain, c.Seed = 8, false, uint64(1+round) })
		runAndSettle(t, w, traffic, 9_000/shortening)
		checkFindings(t, traffic)
		checkLinearizable(t, recorder.Operations())

		for _, o := range recorder.Operations() {
			happened[o.Result.Outcome.String()]++
			happened[o.Result.Code.String()]++
		}
	})
}
