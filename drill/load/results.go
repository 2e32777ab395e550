package load

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"dems"
)

// Report is the result of a load. Latencies are those of operations that succeeded.
type Report struct {
	Mix         Mix     `json:"mix"`
	Connections int     `json:"connections"`
	Batch       bool    `json:"batch,omitempty"` // each connection is a stream
	Rate        float64 `json:"rate,omitempty"`  // asked for, a second; absent: as fast as possible
	Events      int     `json:"events"`
	Customers   int     `json:"customers"` // of each city
	IDs         IDs     `json:"ids"`
	Shop        bool    `json:"shop,omitempty"`   // one shop sent all operations
	Places      bool    `json:"places,omitempty"` // the seats were numbered
	Seed        uint64  `json:"seed"`

	Seconds float64 `json:"seconds"` // from the end of the warm-up to the last answer
	Kind            // all that succeeded
	Kinds   []Kind  `json:"kinds"`

	Refusals map[string]uint64 `json:"refusals"`       // by code
	Failures map[string]uint64 `json:"failures"`       // by code
	Sold     *Sold             `json:"sold,omitempty"` // of the mix Sale

	// ClientMicroseconds is the processor time that this process used; 0: not known.
	ClientMicroseconds float64 `json:"clientMicrosecondsPerOperation"`
	Interrupted        bool    `json:"interrupted"`
}

// Kind holds the measurements for one kind of operation.
type Kind struct {
	Operation  string  `json:"operation,omitempty"` // absent in the total
	Operations uint64  `json:"operations"`
	PerSecond  float64 `json:"operationsPerSecond"`
	Latency    Latency `json:"latencyMilliseconds"`
}

// Latency is how long operations took, exact to 0.1 %.
type Latency struct {
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99.9"`
	Max  float64 `json:"max"`
}

// isFailure reports whether the system did not do its work. Other codes are rejections.
func isFailure(code dems.Code) bool {
	return slices.Contains([]dems.Code{dems.Unavailable, dems.NoMajority, dems.Indeterminate, dems.Internal,
		dems.RateLimited}, code)
}

const longestLatency = 10 * time.Minute

// results counts the outcomes of operations. It is safe for concurrent use.
type results struct {
	mu        sync.Mutex
	all       Progress // warm-up included
	last      time.Time
	latencies map[dems.Op]*hdrhistogram.Histogram // in microseconds
	codes     map[dems.Code]uint64                // of what did not succeed
}

func newResults() *results {
	return &results{latencies: make(map[dems.Op]*hdrhistogram.Histogram), codes: make(map[dems.Code]uint64)}
}

func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, longestLatency.Microseconds(), 3)
}

// count records the outcome of one operation. counts is false during the warm-up, which only shows in the progress.
func (r *results) count(op dems.Op, code dems.Code, latency time.Duration, counts bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case code == dems.OK:
		r.all.Operations++
	case isFailure(code):
		r.all.Failures++
	default:
		r.all.Refusals++
	}
	if !counts {
		return
	}
	r.last = time.Now()
	if code != dems.OK {
		r.codes[code]++
		return
	}
	if r.latencies[op] == nil {
		r.latencies[op] = newHistogram()
	}
	_ = r.latencies[op].RecordValue(min(latency, longestLatency).Microseconds()) // fails above the limit only
}

func (r *results) progress() Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all
}

// report returns the results of the load. cpu is the processor time that this process used for it.
func (l *load) report(cpu time.Duration) *Report {
	report := &Report{
		Mix: l.Mix, Connections: l.Connections, Rate: l.Rate, Events: len(l.events), Customers: l.Customers,
		Batch: l.Batch, Shop: l.Shop, Seed: l.Seed, IDs: cmp.Or(l.IDs, ShortIDs),
		Places: l.Places,
		Kinds:  []Kind{}, Refusals: make(map[string]uint64), Failures: make(map[string]uint64),
		Seconds: max(0, l.last.Sub(l.counted).Seconds()),
	}
	for code, count := range l.codes {
		if isFailure(code) {
			report.Failures[code.String()] = count
		} else {
			report.Refusals[code.String()] = count
		}
	}
	all := newHistogram()
	for _, op := range slices.Sorted(maps.Keys(l.latencies)) {
		all.Merge(l.latencies[op])
		report.Kinds = append(report.Kinds, newKind(op.String(), l.latencies[op], report.Seconds))
	}
	report.Kind = newKind("", all, report.Seconds)
	// The processor time includes the warm-up, so the operations do, too.
	if done := l.all.Operations + l.all.Refusals + l.all.Failures; done > 0 {
		report.ClientMicroseconds = float64(cpu.Microseconds()) / float64(done)
	}
	return report
}

func newKind(name string, latencies *hdrhistogram.Histogram, seconds float64) Kind {
	milliseconds := func(percent float64) float64 { return float64(latencies.ValueAtQuantile(percent)) / 1000 }
	kind := Kind{Operation: name, Operations: uint64(latencies.TotalCount()), Latency: Latency{
		P50: milliseconds(50), P90: milliseconds(90), P99: milliseconds(99), P999: milliseconds(99.9),
		Max: milliseconds(100),
	}}
	if seconds > 0 {
		kind.PerSecond = float64(kind.Operations) / seconds
	}
	return kind
}
