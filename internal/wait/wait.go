// Package wait waits for a time or a signal, but not beyond the end of a context. It starts no
// goroutine.
package wait

import (
	"context"
	"errors"
	"time"
)

// For waits for a duration or until ctx ends. It reports whether ctx is still alive.
func For(ctx context.Context, duration time.Duration) bool { return Signal(nil).Wait(ctx, duration) }

// While calls try again as long as it returns the error transient, until duration has passed or ctx ends. It returns
// the result of the last call.
func While(ctx context.Context, transient error, duration time.Duration, try func() error) error {
	began, err := time.Now(), try()
	if !errors.Is(err, transient) { // the usual case needs no timer
		return err
	}

	ctx, cancel := context.WithDeadline(ctx, began.Add(duration))
	defer cancel()
	for errors.Is(err, transient) && For(ctx, duration/100) {
		err = try()
	}
	return err
}

// Signal wakes one waiting goroutine. It holds one token, so a Set between two waits is not lost.
type Signal chan struct{}

// NewSignal returns a signal without a token.
func NewSignal() Signal { return make(Signal, 1) }

// Set gives the signal a token if it has none.
func (s Signal) Set() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Wait waits for a token, for at most a duration, or until ctx ends. It reports whether ctx is
// still alive.
func (s Signal) Wait(ctx context.Context, atMost time.Duration) bool {
	timer := time.NewTimer(atMost)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-s:
	case <-timer.C:
	}
	return ctx.Err() == nil
}

// IsClosed reports whether done is closed, without waiting. Nothing may ever be sent on done.
func IsClosed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}
