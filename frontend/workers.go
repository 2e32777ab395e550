package frontend

import (
	"context"
	"sync"
)

// workers runs goroutines that outlive the request that starts them. All of them end together.
type workers struct {
	ctx   context.Context // of every goroutine
	end   context.CancelFunc
	group sync.WaitGroup

	mu      sync.Mutex
	running bool // between open and stop
}

func newWorkers() *workers {
	ctx, end := context.WithCancel(context.Background())
	return &workers{ctx: ctx, end: end}
}

// open lets goroutines start.
func (w *workers) open() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = true
}

// stop ends all goroutines and waits for them.
func (w *workers) stop() {
	w.end()
	w.mu.Lock()
	w.running = false
	w.mu.Unlock()
	w.group.Wait()
}

// start calls f in a new goroutine. It reports false, and does nothing, before open and after stop.
func (w *workers) start(f func(ctx context.Context)) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.running {
		return false
	}
	w.group.Go(func() { f(w.ctx) })
	return true
}

// startLimited is start for a kind of work of which only as much may run as slots has room for. It
// reports false, and does nothing, when there is no room.
func (w *workers) startLimited(slots chan struct{}, f func(ctx context.Context)) bool {
	select {
	case slots <- struct{}{}:
	default:
		return false
	}
	started := w.start(func(ctx context.Context) {
		defer func() { <-slots }()
		f(ctx)
	})
	if !started {
		<-slots
	}
	return started
}

// bind returns a copy of ctx that ends with the workers, too.
func (w *workers) bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(w.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}
