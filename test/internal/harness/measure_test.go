//go:build linux

package harness

import (
	"testing"
	"time"
)

// TestFigures checks the arithmetic on known times.
func TestFigures(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	begin := time.Now()
	at := func(milliseconds int) time.Time { return begin.Add(time.Duration(milliseconds) * ms) }
	tr := &Traffic{Writers: []*writer{
		{samples: []sample{
			{begin: at(0), end: at(10), write: true},
			{begin: at(10), end: at(50), write: false},
			{begin: at(50), end: at(60), write: true},
		}},
		{samples: []sample{
			{begin: at(5), end: at(25), write: true},
			{begin: at(25), end: at(95), write: true},
			{begin: at(300), end: at(310), write: true},
		}},
	}}
	for _, test := range []struct {
		from, to int
		want     Figures
	}{
		// The requests took 10, 10, 20, 40 and 70 ms. No write was acknowledged between 25 and 60.
		{from: 0, to: 100, want: Figures{
			answers: 5, p50: 20 * ms, p90: 70 * ms, p99: 70 * ms, max: 70 * ms, slowestRead: 40 * ms, SlowestWrite: 70 * ms,
			Pause: (60 - 25) * ms,
		}},
		// The last request begins just within the period, but is acknowledged after it.
		{from: 96, to: 300, want: Figures{
			answers: 1, p50: 10 * ms, p90: 10 * ms, p99: 10 * ms, max: 10 * ms, SlowestWrite: 10 * ms, Pause: (300 - 96) * ms,
		}},
		// A period without requests is one long pause.
		{from: 400, to: 500, want: Figures{Pause: 100 * ms}},
	} {
		if got := tr.Between(at(test.from), at(test.to)); got != test.want {
			t.Errorf("%d to %d: %+v, want %+v", test.from, test.to, got, test.want)
		}
	}
}
