//go:build linux

package harness

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems/test/testscale"
)

// Figures are measurements of the requests in a period.
type Figures struct {
	answers            int
	p50, p90, p99, max time.Duration
	slowestRead        time.Duration
	SlowestWrite       time.Duration // including its retries
	Pause              time.Duration // the longest time in which no write of any writer was acknowledged
}

func (f Figures) String() string {
	return fmt.Sprintf("%d answers, p50 %v, p90 %v, p99 %v, max %v, slowest read %v, "+
		"longest pause between acknowledged writes %v",
		f.answers, Rounded(f.p50), Rounded(f.p90), Rounded(f.p99), Rounded(f.max),
		Rounded(f.slowestRead), Rounded(f.Pause))
}

// Rounded rounds to a tenth of a millisecond.
func Rounded(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }

// Between returns the figures of the requests that were in progress at some moment between two
// times.
func (tr *Traffic) Between(from, to time.Time) Figures {
	var f Figures
	var took []time.Duration
	acknowledged := []time.Time{from, to}
	for _, w := range tr.Writers {
		w.mu.Lock()
		for _, s := range w.samples {
			if s.end.Before(from) || s.begin.After(to) {
				continue
			}
			latency := s.end.Sub(s.begin)
			took = append(took, latency)
			if !s.write {
				f.slowestRead = max(f.slowestRead, latency)
				continue
			}
			f.SlowestWrite = max(f.SlowestWrite, latency)
			if s.end.Before(to) {
				acknowledged = append(acknowledged, s.end)
			}
		}
		w.mu.Unlock()
	}
	slices.SortFunc(acknowledged, time.Time.Compare)
	for i, at := range acknowledged[1:] {
		f.Pause = max(f.Pause, at.Sub(acknowledged[i]))
	}
	f.answers, f.max = len(took), quantile(took, 1)
	f.p50 = quantile(took, 0.5)
	f.p90 = quantile(took, 0.9)
	f.p99 = quantile(took, 0.99)
	return f
}

// quantile returns the smallest duration that is at least as great as that share of them, 0 if
// there are none.
func quantile(durations []time.Duration, share float64) time.Duration {
	if len(durations) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(durations))
	return sorted[min(len(sorted)-1, int(share*float64(len(sorted))))]
}

// maxSlowdown is how many times slower requests may be beside a disturbance.
const maxSlowdown = 3

// ExpectWithin checks a duration against a claim of docs/internals/testing.md. At the short scale,
// which has to pass on a busy machine, it only logs the duration.
func ExpectWithin(t *testing.T, what string, got, claimed time.Duration) {
	t.Helper()
	report := t.Logf
	if testscale.Full && got > claimed {
		report = t.Errorf
	}
	report("%s: %v, at most %v claimed", what, Rounded(got), claimed)
}

// ExpectEachWithin is ExpectWithin for the longest of repeated measurements.
func ExpectEachWithin(t *testing.T, what string, all []time.Duration, claimed time.Duration) {
	t.Helper()
	ExpectWithin(t, what+", longest", quantile(all, 1), claimed)
}

// ExpectHardlySlower is ExpectWithin for the latencies beside a disturbance.
func ExpectHardlySlower(t *testing.T, disturbed, quiet Figures) {
	t.Helper()
	ExpectWithin(t, "p99 meanwhile", disturbed.p99, maxSlowdown*quiet.p99)
}
