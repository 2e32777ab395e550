package work

import (
	"context"
	"sync"
)

// Group runs goroutines that outlive the request that starts them. All of them end together.
type Group struct {
	ctx   context.Context // of every goroutine
	end   context.CancelFunc
	group sync.WaitGroup

	mu      sync.Mutex
	running bool // between open and stop
}

// NewGroup returns a group that is not open yet.
func NewGroup() *Group {
	ctx, end := context.WithCancel(context.Background())
	return &Group{ctx: ctx, end: end}
}

// Open lets goroutines start.
func (w *Group) Open() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = true
}

// Stop ends all goroutines and waits for them.
func (w *Group) Stop() {
	w.end()
	w.mu.Lock()
	w.running = false
	w.mu.Unlock()
	w.group.Wait()
}

// Start calls f in a new goroutine. It reports false, and does nothing, before open and after stop.
func (w *Group) Start(f func(ctx context.Context)) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.running {
		return false
	}
	w.group.Go(func() { f(w.ctx) })
	return true
}

// StartLimited is start for a kind of work of which only as much may run as slots has room for. It
// reports false, and does nothing, when there is no room.
func (w *Group) StartLimited(slots chan struct{}, f func(ctx context.Context)) bool {
	select {
	case slots <- struct{}{}:
	default:
		return false
	}
	started := w.Start(func(ctx context.Context) {
		defer func() { <-slots }()
		f(ctx)
	})
	if !started {
		<-slots
	}
	return started
}

// Bind returns a copy of ctx that ends with the workers, too.
func (w *Group) Bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(w.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// Done returns a channel that is closed when the goroutines are told to end.
func (w *Group) Done() <-chan struct{} { return w.ctx.Done() }

// Stopping reports whether the goroutines have been told to end.
func (w *Group) Stopping() bool { return w.ctx.Err() != nil }
