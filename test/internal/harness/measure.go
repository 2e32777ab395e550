//go:build linux

package harness

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// Figures are measurements of the requests in a period.
type Figures struct {
	answers            int
	p50, p90, p99, max time.Duration
	slowestRead        time.Duration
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
			} else if s.end.Before(to) {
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
	f.p50, f.p90, f.p99 = quantile(took, 0.5), quantile(took, 0.9), quantile(took, 0.99)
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

// looseFactor relaxes the time limits at the short scale, which also runs on busy machines.
const looseFactor = 4

// ExpectWithin checks a duration against a claim of docs/internals/testing.md.
func ExpectWithin(t *testing.T, what string, got, claimed time.Duration) {
	t.Helper()
	if limit := Scale(looseFactor*claimed, claimed); got > limit {
		t.Errorf("%s: %v, at most %v wanted", what, Rounded(got), limit)
	}
}

// longestStall is how long a busy machine may hold up a process.
const longestStall = time.Second

// ExpectEachWithin checks repeated measurements against a claim. A single stall can exceed a small
// limit, so the short scale applies such limits to the median.
func ExpectEachWithin(t *testing.T, what string, all []time.Duration, claimed time.Duration) {
	t.Helper()
	if Full || looseFactor*claimed > longestStall {
		ExpectWithin(t, what+", longest", quantile(all, 1), claimed)
	} else {
		ExpectWithin(t, what+", median", quantile(all, 0.5), claimed)
	}
}

// maxSlowdown is how many times slower requests may be beside a disturbance.
const maxSlowdown = 3

// ExpectHardlySlower compares the latencies of two periods. The short scale has too few requests
// for a stable p99, so it uses the p90.
func ExpectHardlySlower(t *testing.T, disturbed, quiet Figures) {
	t.Helper()
	if Full {
		ExpectWithin(t, "p99 meanwhile", disturbed.p99, maxSlowdown*quiet.p99)
	} else {
		ExpectWithin(t, "p90 meanwhile", disturbed.p90, maxSlowdown*quiet.p90)
	}
}
