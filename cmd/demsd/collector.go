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
	// minGarbage is how many bytes of room are not worth saving.
	minGarbage = 48 << 20
)

// collectorPercent returns the GOGC for some live bytes, of which the collector has to scan some.
func collectorPercent(live, scanned uint64) int {
	scanned = min(scanned, live)
	room := max(minGarbage, (scanned*garbagePercent+(live-scanned)*plainGarbagePercent)/100)
	return int(min(garbagePercent, 100*room/max(1, live)))
}

func nodePercent(m heapSizes) int { return collectorPercent(m.live, m.scanned) }

// A front end collects as Go would, until a crowd's connections take most of frontEndBytes. Unlike GOMEMLIMIT, that
// bound gives way, so a front end that needs more does not spend all its time collecting.
const (
	frontEndBytes      = 640 << 20
	minFrontEndPercent = 15
)

// frontEndPercent returns the GOGC with which heap and stacks stay within frontEndBytes.
func frontEndPercent(m heapSizes) int {
	used := max(1, m.live+m.stacks)
	room := frontEndBytes - min(used, frontEndBytes)
	return int(min(max(100*room/used, minFrontEndPercent), 100))
}

// heapSizes is what a collection has left, in bytes.
type heapSizes struct{ live, scanned, stacks uint64 }

var tuning sync.Once

// tuneCollector has choose set GOGC after each collection from now on, unless the environment sets it.
func tuneCollector(choose func(heapSizes) int) {
	if os.Getenv("GOGC") == "" {
		tuning.Do(func() { adjustCollector(choose, 0) })
	}
}

// adjustCollector replaces the present GOGC, and has itself called after the next collection.
func adjustCollector(choose func(heapSizes) int, present int) {
	heap := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"},
	}
	metrics.Read(heap)

	percent := choose(heapSizes{heap[0].Value.Uint64(), heap[1].Value.Uint64(), heap[2].Value.Uint64()})
	if percent != present { // setting it stops all goroutines for a moment
		debug.SetGCPercent(percent)
	}

	// The object is garbage at once. It has a pointer, so that it shares its memory with no other.
	runtime.AddCleanup(new(*byte), func(percent int) { adjustCollector(choose, percent) }, percent)
}
