//go:build linux

package test

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// figures are measurements of the requests in a period.
type figures struct {
	answers            int
	p50, p90, p99, max time.Duration
	slowestRead        time.Duration
	pause              time.Duration // the longest time in which no write of any writer was acknowledged
}

func (f figures) String() string {
	return fmt.Sprintf("%d answers, p50 %v, p90 %v, p99 %v, max %v, slowest read %v, "+
		"longest pause between acknowledged writes %v",
		f.answers, rounded(f.p50), rounded(f.p90), rounded(f.p99), rounded(f.max),
		rounded(f.slowestRead), rounded(f.pause))
}

// rounded rounds to a tenth of a millisecond.
func rounded(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }

// between returns the figures of the requests that were in progress at some moment between two
// times.
func (tr *traffic) between(from, to time.Time) figures {
	var f figures
	var took []time.Duration
	acknowledged := []time.Time{from, to}
	for _, w := range tr.writers {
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
		f.pause = max(f.pause, at.Sub(acknowledged[i]))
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

// expectWithin checks a duration against a claim of docs/internals/testing.md.
func expectWithin(t *testing.T, what string, got, claimed time.Duration) {
	t.Helper()
	if limit := scale(looseFactor*claimed, claimed); got > limit {
		t.Errorf("%s: %v, at most %v wanted", what, rounded(got), limit)
	}
}

// longestStall is how long a busy machine may hold up a process.
const longestStall = time.Second

// expectEachWithin checks repeated measurements against a claim. A single stall can exceed a small
// limit, so the short scale applies such limits to the median.
func expectEachWithin(t *testing.T, what string, all []time.Duration, claimed time.Duration) {
	t.Helper()
	if full || looseFactor*claimed > longestStall {
		expectWithin(t, what+", longest", quantile(all, 1), claimed)
	} else {
		expectWithin(t, what+", median", quantile(all, 0.5), claimed)
	}
}

// maxSlowdown is how many times slower requests may be beside a disturbance.
const maxSlowdown = 3

// expectHardlySlower compares the latencies of two periods. The short scale has too few requests
// for a stable p99, so it uses the p90.
func expectHardlySlower(t *testing.T, disturbed, quiet figures) {
	t.Helper()
	if full {
		expectWithin(t, "p99 meanwhile", disturbed.p99, maxSlowdown*quiet.p99)
	} else {
		expectWithin(t, "p90 meanwhile", disturbed.p90, maxSlowdown*quiet.p90)
	}
}

// TestFigures checks the arithmetic on known times.
func TestFigures(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	begin := time.Now()
	at := func(milliseconds int) time.Time { return begin.Add(time.Duration(milliseconds) * ms) }
	tr := &traffic{writers: []*writer{
		{samples: []sample{{at(0), at(10), true}, {at(10), at(50), false}, {at(50), at(60), true}}},
		{samples: []sample{{at(5), at(25), true}, {at(25), at(95), true}, {at(300), at(310), true}}},
	}}
	for _, test := range []struct {
		from, to int
		want     figures
	}{
		{0, 100, figures{5, 20 * ms, 70 * ms, 70 * ms, 70 * ms, 40 * ms, 35 * ms}},
		{96, 300, figures{1, 10 * ms, 10 * ms, 10 * ms, 10 * ms, 0, 204 * ms}},
		{400, 500, figures{pause: 100 * ms}},
	} {
		if got := tr.between(at(test.from), at(test.to)); got != test.want {
			t.Errorf("%d to %d: %+v, want %+v", test.from, test.to, got, test.want)
		}
	}
}
