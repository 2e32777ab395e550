package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// A node lets less garbage pile up than Go would, with which half of its memory would be garbage. A
// collection takes time for the memory that has pointers, and bookings and keys have none. So these get
// less room for garbage.
const (
	// garbagePercent is the room in percent of the live memory that has pointers, and the most for all.
	garbagePercent = 50
	// plainGarbagePercent is the room in percent of the rest.
	plainGarbagePercent = 10
	// leastGarbage is how many bytes of room are not worth saving.
	leastGarbage = 48 << 20
)

// collectorPercent returns the GOGC for some live bytes, of which the collector has to scan some.
func collectorPercent(live, scanned uint64) int {
	scanned = min(scanned, live)
	room := max(leastGarbage, (scanned*garbagePercent+(live-scanned)*plainGarbagePercent)/100)
	return int(min(garbagePercent, 100*room/max(1, live)))
}

// tuneCollector adjusts the garbage collector after each collection from now on, unless GOGC is set.
var tuneCollector = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		adjustCollector(0)
	}
})

// adjustCollector replaces the present GOGC, and has itself called after the next collection.
func adjustCollector(present int) {
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(heap)

	percent := collectorPercent(heap[0].Value.Uint64(), heap[1].Value.Uint64())
	if percent != present { // setting it stops all goroutines for a moment
		debug.SetGCPercent(percent)
	}

	// The object is garbage at once. It has a pointer, so that it shares its memory with no other.
	runtime.AddCleanup(new(*byte), adjustCollector, percent)
}
