package traffic

import (
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
)

// TestBoxOffice shows that the clients meet the rules of the box office, and that the model explains
// each group alone.
func TestBoxOffice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = 5 * time.Millisecond
		if _, err := w.cluster.Change(t.Context(), cluster.Change{Kind: cluster.Raise}); err != nil {
			t.Fatal(err)
		}

		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients, c.BoxOffice = 8, true })
		runAndSettle(t, w, traffic, 9_000/shortening)
		checkFindings(t, traffic)
		checkLinearizable(t, recorder.Operations())

		outcomes, codes := make(map[dems.Outcome]int), make(map[dems.Code]int)
		for _, o := range recorder.Operations() {
			outcomes[o.Result.Outcome]++
			codes[o.Result.Code]++
		}
		for outcome := dems.Held; outcome <= dems.Left; outcome++ {
			if outcomes[outcome] == 0 {
				t.Errorf("no answer has the outcome %s", outcome)
			}
		}
		for _, code := range officeRefusals {
			if codes[code] == 0 && code != dems.TooManyHolds && code != dems.WaitlistFull && shortening == 1 {
				t.Errorf("%s was never answered", code)
			}
		}
	})
}
