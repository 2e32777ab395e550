package rest

import (
	"context"
	"sync/atomic"
	"time"

	"dems/internal/wait"
)

// sharedRead runs a read from the nodes on behalf of many requests, with at most one read in progress. All requests
// that arrive during one read share the result of the next, so the load on the nodes doesn't grow with the number of
// requests.
type sharedRead[T any] struct {
	read  func(ctx context.Context) (T, error)
	pause time.Duration // the minimum time from the end of a successful read to the start of the next
	begun atomic.Uint64 // how many reads have started, which also numbers them

	turn   chan struct{} // a lock for the fields below; unlike with a mutex, waiting can be cancelled
	number uint64        // the number of the last successful read
	last   T             // its result
	ended  time.Time     // when it ended
}

func newSharedRead[T any](read func(ctx context.Context) (T, error)) *sharedRead[T] {
	return &sharedRead[T]{read: read, turn: make(chan struct{}, 1)}
}

// fresh returns the result of a read that began after the call.
func (s *sharedRead[T]) fresh(ctx context.Context) (value T, err error) {
	before := s.begun.Load()
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return value, ctx.Err()
	}
	if s.number > before {
		return s.last, nil
	}

	// The pause comes before the read is numbered, so requests that arrive meanwhile share this read.
	if left := s.pause - time.Since(s.ended); left > 0 && !wait.For(ctx, left) {
		return value, ctx.Err()
	}

	number := s.begun.Add(1)
	value, err = s.read(ctx)
	if err == nil {
		s.number = number
		s.last = value
		s.ended = time.Now()
	}
	return value, err
}
