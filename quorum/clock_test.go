package quorum

import (
	"testing"
	"time"
)

// ClockError compares this server's clock with the median of the voters' clocks. The result is known only if the clocks
// that could not be read cannot change it. Otherwise it is an upper bound, or 0 if no majority was read.
func TestClockError(t *testing.T) {
	const tenMinutes, month = 10 * time.Minute, 30 * 24 * time.Hour
	for name, c := range map[string]struct {
		ahead  []time.Duration // how far each readable clock is ahead of this server's, which comes first
		voters int
		behind time.Duration // expected: how far this server is behind the median
		known  bool
	}{
		"the only one":               {ahead: []time.Duration{0}, voters: 1, known: true},
		"no majority is read":        {ahead: []time.Duration{0}, voters: 3, known: false},
		"right":                      {ahead: []time.Duration{0, 0, 0}, voters: 3, known: true},
		"slow":                       {ahead: []time.Duration{0, tenMinutes, tenMinutes}, voters: 3, behind: tenMinutes, known: true},
		"fast":                       {ahead: []time.Duration{0, -month, -month}, voters: 3, behind: -month, known: true},
		"another is fast":            {ahead: []time.Duration{0, month, 0}, voters: 3, known: true},
		"another is slow":            {ahead: []time.Duration{0, 0, -tenMinutes}, voters: 3, known: true},
		"one is unknown":             {ahead: []time.Duration{0, 0}, voters: 3, known: true},
		"two differ, one is unknown": {ahead: []time.Duration{0, month}, voters: 3, behind: month, known: false},
		"two of five are fast":       {ahead: []time.Duration{0, month, month, 0, 0}, voters: 5, known: true},
		"two fast, one unknown":      {ahead: []time.Duration{0, month, month, 0}, voters: 5, behind: month, known: false},
	} {
		if behind, known := ClockError(c.ahead, c.voters); behind != c.behind || known != c.known {
			t.Errorf("%s: %v, %t, want %v, %t", name, behind, known, c.behind, c.known)
		}
	}
}
