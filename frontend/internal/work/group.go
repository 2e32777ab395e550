package work

import (
	"context"
	"sync"
)

// Group runs goroutines that outlive the request that starts them. Stop cancels all of them together.
type Group struct {
	ctx   context.Context // of every goroutine
	end   context.CancelFunc
	group sync.WaitGroup

	mu      sync.Mutex
	running bool // between Open and Stop
}

// NewGroup returns a group that is not open yet.
func NewGroup() *Group {
	ctx, end := context.WithCancel(context.Background())
	return &Group{ctx: ctx, end: end}
}

// Open allows Start to start goroutines.
func (w *Group) Open() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = true
}

// Stop cancels the context of all goroutines, and waits for them to return.
func (w *Group) Stop() {
	w.end()
	w.mu.Lock()
	w.running = false
	w.mu.Unlock()
	w.group.Wait()
}

// Start calls f in a new goroutine. Before Open and after Stop, it does nothing and reports false.
func (w *Group) Start(f func(ctx context.Context)) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.running {
		return false
	}
	w.group.Go(func() { f(w.ctx) })
	return true
}

// StartLimited is like Start, but uses slots as a semaphore, in which f holds one slot while it runs. If no slot is
// free, it does nothing and reports false.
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

// Bind returns a copy of ctx that is also cancelled when the group stops.
func (w *Group) Bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(w.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// Done returns a channel that is closed when Stop is called.
func (w *Group) Done() <-chan struct{} { return w.ctx.Done() }

// Stopping reports whether Stop has been called.
func (w *Group) Stopping() bool { return w.ctx.Err() != nil }
