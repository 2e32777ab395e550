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
	configured int64 // three quarters of GOMEMLIMIT, which must not be reached (see minFrontEndPercent)
	bytes      atomic.Int64
}

func newMemoryBudget() *memoryBudget {
	b := &memoryBudget{configured: debug.SetMemoryLimit(-1) / 4 * 3}
	b.bytes.Store(b.measure())
	return b
}

func (b *memoryBudget) measure() int64 {
	return min(max(memory.Own().Budget(), leastBudget), b.configured)
}

func (b *memoryBudget) collectorPercent(m heapSizes) int {
	return frontEndPercent(m, uint64(b.bytes.Load()))
}

// run keeps the budget up to date until ctx is done.
func (b *memoryBudget) run(ctx context.Context) {
	for wait.For(ctx, budgetInterval) {
		b.bytes.Store(b.measure())
	}
}
