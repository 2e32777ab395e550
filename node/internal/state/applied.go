package state

import (
	"context"
	"sync"

	"dems/internal/wait"
)

// appliedIndex is the index of the last applied entry. It counts only entries that the state
// machine sees: no barriers, and no empty entries of new leaders. The zero value is ready to use.
type appliedIndex struct {
	advanced wait.Signal // set by every advance, for State.Advanced; may be nil

	mu      sync.Mutex
	index   uint64
	changed chan struct{} // closed when the index grows; nil while nobody waits
}

// advance raises the applied index to index, and wakes the waiting goroutines. It never lowers the index.
func (a *appliedIndex) advance(index uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.index = max(a.index, index)
	a.advanced.Set()
	if a.changed != nil {
		close(a.changed)
		a.changed = nil
	}
}

func (a *appliedIndex) get() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.index
}

func (a *appliedIndex) wait(ctx context.Context, index uint64) error {
	for {
		a.mu.Lock()
		if index <= a.index {
			a.mu.Unlock()
			return nil
		}
		if a.changed == nil {
			a.changed = make(chan struct{})
		}
		changed := a.changed
		a.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
