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
		{samples: []sample{{at(0), at(10), true}, {at(10), at(50), false}, {at(50), at(60), true}}},
		{samples: []sample{{at(5), at(25), true}, {at(25), at(95), true}, {at(300), at(310), true}}},
	}}
	for _, test := range []struct {
		from, to int
		want     Figures
	}{
		{0, 100, Figures{5, 20 * ms, 70 * ms, 70 * ms, 70 * ms, 40 * ms, 35 * ms}},
		{96, 300, Figures{1, 10 * ms, 10 * ms, 10 * ms, 10 * ms, 0, 204 * ms}},
		{400, 500, Figures{Pause: 100 * ms}},
	} {
		if got := tr.Between(at(test.from), at(test.to)); got != test.want {
			t.Errorf("%d to %d: %+v, want %+v", test.from, test.to, got, test.want)
		}
	}
}
