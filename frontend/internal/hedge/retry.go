package hedge

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dems/frontend/internal/members"
)

// ErrSuperseded is the cause with which Retry cancels an attempt whose result it no longer needs.
var ErrSuperseded = errors.New("another attempt has superseded this one")

// Attempt asks the voters once, and returns the result on which a majority agrees.
//
// It calls stall if a majority has responded without agreeing, but might agree if it were asked again. The attempt then
// keeps waiting for the other voters. The next one begins after grace, unless this one has finished by then.
type Attempt[T any] func(ctx context.Context, stall func(grace time.Duration)) (T, error)

// Retry runs attempts until one succeeds, or fails with an error other than retryable. next returns the next attempt, or
// nil if there are no more. It is called only after the previous attempt has stalled or failed. If the attempts run out
// or ctx ends, Retry returns retryable.
//
// At most two attempts are open. The older one stays open until it ends by itself, because the read depends on a slow
// node if another node is wrong. The newer one is cancelled in favour of the next.
//
// The context of the successful attempt lasts as long as ctx, so the caller must cancel ctx eventually.
func Retry[T any](ctx context.Context, retryable error, next func() Attempt[T]) (result T, err error) {
	r := &retry[T]{events: make(chan event[T]), over: make(chan struct{})}
	defer r.stop()

	due := time.NewTimer(time.Hour)
	due.Stop()
	defer due.Stop()

	for hasMore := r.start(ctx, next()); hasMore || len(r.open) > 0; {
		select {
		case <-due.C:
			hasMore = ctx.Err() == nil && r.start(ctx, next())

		case e := <-r.events:
			at := slices.Index(r.open, e.from)
			if at < 0 { // it was superseded
				continue
			}
			if e.isOver {
				r.open = slices.Delete(r.open, at, at+1)
				if !errors.Is(e.err, retryable) {
					return e.result, e.err
				}
				e.from.cancel(nil)
			}
			if e.from == r.awaited {
				r.awaited = nil
				due.Reset(max(e.grace, members.RetryPause))
			}
		}
	}
	return result, retryable
}

// retry is the state of one call of Retry.
type retry[T any] struct {
	open    []*running // the older one first
	awaited *running   // the newest attempt, until it has stalled or failed
	events  chan event[T]
	over    chan struct{} // closed when nobody receives events any more
	group   sync.WaitGroup
}

type running struct{ cancel context.CancelCauseFunc }

// event says that an attempt has stalled, or is over.
type event[T any] struct {
	from   *running
	grace  time.Duration
	isOver bool
	result T
	err    error
}

// start starts attempt. It reports false if attempt is nil.
func (r *retry[T]) start(ctx context.Context, attempt Attempt[T]) bool {
	if attempt == nil {
		return false
	}
	if len(r.open) == 2 {
		r.open[1].cancel(ErrSuperseded)
		r.open = r.open[:1]
	}

	ctx, cancel := context.WithCancelCause(ctx)
	started := &running{cancel}
	r.open = append(r.open, started)
	r.awaited = started
	r.group.Go(func() {
		result, err := attempt(ctx, func(grace time.Duration) { r.send(event[T]{from: started, grace: grace}) })
		r.send(event[T]{from: started, isOver: true, result: result, err: err})
	})
	return true
}

func (r *retry[T]) send(e event[T]) {
	select {
	case r.events <- e:
	case <-r.over:
	}
}

// stop cancels the attempts that are still open, and waits for them.
func (r *retry[T]) stop() {
	close(r.over)
	for _, attempt := range r.open {
		attempt.cancel(ErrSuperseded)
	}
	r.group.Wait()
}
