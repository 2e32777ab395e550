package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// By default, Go lets the heap double between collections, so half of a node's memory would be garbage. These constants
// allow less. The time for a collection depends mainly on the memory that contains pointers. Bookings and idempotency
// keys contain none, so collecting more often is cheap, and such memory gets a smaller allowance.
const (
	// garbagePercent is the garbage allowed, as a percentage of the live memory that contains pointers. It is also the
	// highest GOGC that a node uses.
	garbagePercent = 50
	// plainGarbagePercent is the garbage allowed, as a percentage of the live memory without pointers.
	plainGarbagePercent = 10
	// minGarbage is the smallest allowance in bytes, as long as it is within garbagePercent of the heap. Saving less
	// memory is not worth more frequent collections.
	minGarbage = 48 << 20
)

// collectorPercent returns a node's GOGC for a heap with live bytes, of which scanned bytes contain pointers.
func collectorPercent(live, scanned uint64) int {
	scanned = min(scanned, live)
	room := max(minGarbage, (scanned*garbagePercent+(live-scanned)*plainGarbagePercent)/100)
	return int(min(garbagePercent, 100*room/max(1, live)))
}

func nodePercent(m heapSizes) int { return collectorPercent(m.live, m.scanned) }

// minFrontEndPercent is the lowest GOGC of a front end. One that needs more than its budget exceeds it for a while.
// With a hard limit, it would only collect garbage, and its unanswered requests would then fill the whole memory.
const minFrontEndPercent = 35

// frontEndGarbage is the garbage in bytes that a front end allows beyond half of its live memory. A crowd's connections
// are most of that memory, and doubling it would save little processor time.
const frontEndGarbage = 96 << 20

// frontEndPercent returns the GOGC with which heap and stacks stay within budget, but at most Go's default.
func frontEndPercent(m heapSizes, budget uint64) int {
	used := max(1, m.live+m.stacks)
	room := min(budget-min(used, budget), used, frontEndGarbage+used/2)
	return int(max(100*room/used, minFrontEndPercent))
}

// heapSizes holds the sizes in bytes after a collection: the live heap, the part of the heap that the collector has to
// scan for pointers, and the goroutines' stacks.
type heapSizes struct{ live, scanned, stacks uint64 }

var tuning sync.Once

// tuneCollector sets GOGC to the result of choose, now and after every collection. It does nothing if GOGC is set in
// the environment.
func tuneCollector(choose func(heapSizes) int) {
	if os.Getenv("GOGC") == "" {
		tuning.Do(func() { adjustCollector(choose, 0) })
	}
}

// adjustCollector sets GOGC to the result of choose, and arranges to be called again after the next collection. present
// is the value that the previous call chose, or 0.
func adjustCollector(choose func(heapSizes) int, present int) {
	heap := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"},
	}
	metrics.Read(heap)

	percent := choose(heapSizes{heap[0].Value.Uint64(), heap[1].Value.Uint64(), heap[2].Value.Uint64()})
	if percent != present { // setting it stops all goroutines for a moment
		debug.SetGCPercent(percent)
	}

	// The new object is unreachable immediately, so its cleanup runs after the next collection. It contains a pointer
	// because the runtime packs tiny objects without pointers together, and a live neighbour would delay the cleanup.
	runtime.AddCleanup(new(*byte), func(percent int) { adjustCollector(choose, percent) }, percent)
}
