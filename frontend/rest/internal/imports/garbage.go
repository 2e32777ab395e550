package imports

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"dems/internal/wait"
)

// fileLimits bound the live memory of an import. But Go lets the heap grow to twice the live memory before it collects
// garbage, and is slow to return memory to the system. The collector in this file therefore forces earlier collections.
const (
	// earlyCollectionBytes is the memory use of the process below which no collection is forced.
	earlyCollectionBytes = 288 << 20
	// garbagePercent is how much the memory use must have grown, from its lowest value since the last forced collection,
	// before the next one is forced.
	garbagePercent = 15
	// memoryPeriod is how often the memory use is checked.
	memoryPeriod = 10 * time.Millisecond
	// busyRequests is the number of requests in progress at which no collection is forced. Most garbage then comes from
	// those requests, and extra collections would only take processor time from them.
	busyRequests = 1000
)

// collector forces garbage collections while files are being processed. It doesn't change GOGC or any other setting.
type collector struct {
	inProgress func() float64

	mu   sync.Mutex
	left uint64 // the lowest memory use since the last forced collection, in bytes
}

// watch checks the memory use periodically, until stop is called.
func (c *collector) watch() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())

	var watcher sync.WaitGroup
	watcher.Go(func() {
		for wait.For(ctx, memoryPeriod) {
			c.collectIfDue()
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

func (c *collector) collectIfDue() {
	c.mu.Lock()
	defer c.mu.Unlock()

	used := usedBytes()
	c.left = min(c.left, used)
	if used > max(earlyCollectionBytes, c.left+c.left*garbagePercent/100) && c.inProgress() < busyRequests {
		debug.FreeOSMemory()
		c.left = usedBytes()
	}
}

// usedBytes returns the memory that Go has taken from the system and not given back.
func usedBytes() uint64 {
	memory := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(memory)
	return memory[0].Value.Uint64() - memory[1].Value.Uint64()
}
