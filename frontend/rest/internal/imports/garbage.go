package imports

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"dems/internal/wait"
)

// The limits of a file bound the memory that it keeps. Go would let as much garbage pile up beside that, and be slow
// to give it back.
const (
	// earlyCollectionBytes is how much memory the process may have before garbage is collected early.
	earlyCollectionBytes = 288 << 20
	// garbagePercent is how much it may grow beyond what the last such collection has left.
	garbagePercent = 15
	// memoryPeriod is how often the memory is looked at.
	memoryPeriod = 10 * time.Millisecond
	// busyRequests is the number of requests in progress from which the garbage is theirs. Early collections would then
	// only take their processors.
	busyRequests = 1000
)

// collector has garbage collected early while files are worked on. It changes no setting of the process.
type collector struct {
	inProgress func() float64

	mu   sync.Mutex
	left uint64 // bytes after the last collection, or the fewest since
}

// watch looks at the memory until stop is called.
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
