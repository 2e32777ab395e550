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

var tuning sync.Once

// tuneCollector sets GOGC for a node, now and after every collection. It does nothing if GOGC is set in
// the environment.
func tuneCollector() {
	if os.Getenv("GOGC") == "" {
		tuning.Do(func() { adjustCollector(0) })
	}
}

// adjustCollector sets GOGC to collectorPercent, and arranges to be called again after the next collection. present
// is the value that the previous call chose, or 0.
func adjustCollector(present int) {
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(heap)

	percent := collectorPercent(heap[0].Value.Uint64(), heap[1].Value.Uint64())
	if percent != present { // setting it stops all goroutines for a moment
		debug.SetGCPercent(percent)
	}

	// The new object is unreachable immediately, so its cleanup runs after the next collection. It contains a pointer
	// because the runtime packs tiny objects without pointers together, and a live neighbour would delay the cleanup.
	runtime.AddCleanup(new(*byte), adjustCollector, percent)
}
