package writes

import (
	"sync"
	"sync/atomic"
)

// Watch passes batches to the people who watch the votes. Without such people it costs an atomic load for
// each batch.
type Watch struct {
	watched atomic.Bool
	newest  atomic.Pointer[Batch]

	mu       sync.Mutex
	watchers map[chan *Batch]bool // they get the batches about which a node is wrong
}

// Join returns the batches about which a node is wrong, until leave is called.
func (w *Watch) Join() (wrong chan *Batch, leave func()) {
	wrong = make(chan *Batch, 64)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.watchers == nil {
		w.watchers = map[chan *Batch]bool{}
	}
	w.watchers[wrong] = true
	w.watched.Store(true)
	return wrong, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.watchers, wrong)
		if len(w.watchers) == 0 {
			w.watched.Store(false)
			w.newest.Store(nil)
		}
	}
}

// differs passes on a batch about which a node is wrong. A watcher that is far behind misses it.
func (w *Watch) differs(b *Batch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for watcher := range w.watchers {
		select {
		case watcher <- b:
		default:
		}
	}
}

// Newest returns the last batch that was answered while somebody watched, or nil.
func (w *Watch) Newest() *Batch { return w.newest.Load() }

// IsWatched reports whether somebody watches.
func (w *Watch) IsWatched() bool { return w.watched.Load() }
