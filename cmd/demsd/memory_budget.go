package main

import (
	"context"
	"runtime/debug"
	"sync/atomic"
	"time"

	"dems/internal/program/memory"
	"dems/internal/wait"
)

const (
	// budgetInterval is how often a front end measures the free memory.
	budgetInterval = time.Second
	// leastBudget is what a front end takes even on a full machine. With less, it would mostly collect garbage.
	leastBudget = 96 << 20
)

// memoryBudget is the memory that a front end may use. Its limits on visitors keep the live memory below the budget,
// and Go's collector fits the garbage into the rest.
type memoryBudget struct {
	configured int64 // GOMEMLIMIT, or math.MaxInt64
	bytes      atomic.Int64
}

func newMemoryBudget() *memoryBudget {
	b := &memoryBudget{configured: debug.SetMemoryLimit(-1)}
	b.bytes.Store(b.measure())
	return b
}

func (b *memoryBudget) measure() int64 {
	return min(max(memory.Own().Budget(), leastBudget), b.configured)
}

// run keeps the budget and the collector's limit up to date until ctx is done.
func (b *memoryBudget) run(ctx context.Context) {
	defer debug.SetMemoryLimit(b.configured)
	debug.SetMemoryLimit(b.bytes.Load())

	for wait.For(ctx, budgetInterval) {
		// Free memory changes all the time, and setting the limit stops all goroutines for a moment.
		old, next := b.bytes.Load(), b.measure()
		if max(old-next, next-old) > old/64 {
			b.bytes.Store(next)
			debug.SetMemoryLimit(next)
		}
	}
}
