package writes

import (
	"sync"
	"sync/atomic"
)

// Watch passes batches to watchers, the clients that follow the live view of the votes (frontend.Core.Votes).
// Without watchers, it costs one atomic load for each batch.
type Watch struct {
	watched atomic.Bool // there is at least one watcher
	newest  atomic.Pointer[Batch]

	mu       sync.Mutex
	watchers map[chan *Batch]bool // they get the batches about which a node is wrong
}

// Join adds a watcher. Until leave is called, wrong receives the batches on which a node differs from the majority.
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

// differs sends b, on which a node differs from the majority, to all watchers. It skips those whose channel is full.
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
