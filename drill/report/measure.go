package report

import (
	"cmp"
	"math"
	"slices"
	"time"

	"dems/drill/history"
)

const (
	maxSlices    = 600
	minSlice     = 100 * time.Millisecond
	pauseTimeout = time.Second // a pause is over once no client has been waiting for this long
)

// Measure fills in Operations, Writes, Reads, Slices, and each round's fields from WritePauseMS on.
func (r *Report) Measure(operations []history.Operation) {
	r.Operations = history.Count(operations)
	for i := range operations {
		r.Seconds = max(r.Seconds, operations[i].Return.Seconds())
	}
	r.Slices = slice(operations, r.Seconds)
	r.Writes = r.measure(operations, true, func(round *Round) (pause, slowest *float64) {
		return &round.WritePauseMS, &round.SlowestWriteMS
	})
	r.Reads = r.measure(operations, false, func(round *Round) (pause, slowest *float64) {
		return &round.ReadPauseMS, &round.SlowestReadMS
	})
}

// measure measures the writes or the reads, overall and in each round. of selects the round's fields for the results.
func (r *Report) measure(operations []history.Operation, writes bool,
	of func(*Round) (pause, slowest *float64)) Service {
	var s Service
	var latencies []time.Duration
	var moments []moment
	for i := range operations {
		o := &operations[i]
		if o.Command.Op.Mutates() != writes || o.Settings != nil {
			continue
		}
		s.Tried++
		returned := moment{o.Return, gaveUp}
		if o.Outcome == history.Answered {
			returned.kind = answered
			latencies = append(latencies, o.Return-o.Call)
		}
		moments = append(moments, moment{o.Call, called}, returned)
		r.during(o.Call, o.Return, func(round *Round, _ time.Duration) {
			if _, slowest := of(round); o.Outcome == history.Answered {
				*slowest = max(*slowest, Milliseconds(o.Return-o.Call))
			} else {
				round.Unanswered++
			}
		})
	}
	pauses(moments, func(from, to time.Duration) {
		s.LongestPauseMS = max(s.LongestPauseMS, Milliseconds(to-from))
		r.during(from, to, func(round *Round, part time.Duration) {
			pause, _ := of(round)
			*pause = max(*pause, Milliseconds(part))
		})
	})
	slices.Sort(latencies)
	s.Answered = uint64(len(latencies))
	s.P50MS = percentile(latencies, 500)
	s.P99MS = percentile(latencies, 990)
	s.P999MS = percentile(latencies, 999)
	s.MaxMS = percentile(latencies, 1000)
	return s
}

// during calls do for each round that overlaps the interval between from and to. part is the length of the overlap.
func (r *Report) during(from, to time.Duration, do func(round *Round, part time.Duration)) {
	first, _ := slices.BinarySearchFunc(r.Rounds, from, func(round Round, from time.Duration) int {
		return cmp.Compare(duration(round.At), from+1)
	})
	for i := max(0, first-1); i < len(r.Rounds) && duration(r.Rounds[i].At) < to; i++ {
		if end := duration(r.RoundEnd(i)); from < end {
			do(&r.Rounds[i], min(to, end)-max(from, duration(r.Rounds[i].At)))
		}
	}
}

// moment is when an operation was called or returned.
type moment struct {
	at   time.Duration
	kind int
}

// The kinds of moment. Simultaneous moments are sorted in this order.
const (
	called = iota
	gaveUp
	answered
)

// pauses calls found with every pause, in the order of time.
//
// A pause begins with a call, or with a response while other clients wait, and ends with the next response. If no
// client waits for longer than pauseTimeout, because all gave up, the pause ends when the last one did. So time in
// which nothing is asked for is no pause, but clients that give up together and ask again do not split one.
func pauses(moments []moment, found func(from, to time.Duration)) {
	slices.SortFunc(moments, func(a, b moment) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.kind, b.kind))
	})
	var (
		waiting     int
		pausing     bool          // always true while clients wait
		since, left time.Duration // when the pause began, and when a client gave up last
	)
	for _, m := range moments {
		switch m.kind {
		case called:
			if pausing && waiting == 0 && m.at-left > pauseTimeout {
				found(since, left)
				pausing = false
			}
			if !pausing {
				pausing, since = true, m.at
			}
			waiting++
		case gaveUp:
			left = m.at
			waiting--
		case answered:
			found(since, m.at)
			since = m.at
			waiting--
			pausing = waiting > 0
		}
	}
	if pausing {
		found(since, left)
	}
}

// percentile returns the smallest latency, in milliseconds, that at least of1000 thousandths of sorted do not exceed.
// For example, of1000 is 990 for p99.
func percentile(sorted []time.Duration, of1000 int) float64 {
	if len(sorted) == 0 {
		return 0
	}
	return Milliseconds(sorted[max(0, (len(sorted)*of1000+999)/1000-1)])
}

// slice divides the drill into at most maxSlices equal intervals, and sums up the operations that returned in each.
// Their width is the smallest that suffices of 100 ms, 200 ms, 500 ms, 1 s, and so on.
func slice(operations []history.Operation, seconds float64) []Slice {
	width := minSlice
	for i := 0; width*maxSlices < duration(seconds); i++ {
		width = []time.Duration{2, 5, 10}[i%3] * minSlice * time.Duration(math.Pow10(i/3))
	}
	timeline := make([]Slice, max(1, (duration(seconds)+width-1)/width))
	latencies := make([][]time.Duration, len(timeline))
	for i := range operations {
		o := &operations[i]
		at := min(int(o.Return/width), len(timeline)-1)
		slice, latency := &timeline[at], o.Return-o.Call
		switch {
		case o.Outcome != history.Answered:
			slice.Failed++
			continue
		case o.Command.Op.Mutates():
			slice.Writes++
			slice.WriteMS = max(slice.WriteMS, Milliseconds(latency))
		default:
			slice.Reads++
			slice.ReadMS = max(slice.ReadMS, Milliseconds(latency))
		}
		latencies[at] = append(latencies[at], latency)
	}
	for i := range timeline {
		slices.Sort(latencies[i])
		timeline[i].From, timeline[i].To = float64(i)*width.Seconds(), float64(i+1)*width.Seconds()
		timeline[i].P50MS, timeline[i].P99MS = percentile(latencies[i], 500), percentile(latencies[i], 990)
	}
	return timeline
}

// Milliseconds returns a duration as reports have it.
func Milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// duration turns seconds of a report into a duration.
func duration(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds * float64(time.Second)))
}
