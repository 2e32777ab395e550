package rest

import (
	"context"
	"sync/atomic"
)

// sharedRead asks the nodes for something, one read at a time. All requests that have waited for a read share
// it, so it costs the nodes little, however many requests need it.
type sharedRead[T any] struct {
	read  func(ctx context.Context) (T, error)
	begun atomic.Uint64 // how many reads

	turn   chan struct{} // full while a request uses the fields below
	number uint64        // of the last read that succeeded
	last   T             // its result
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

	number := s.begun.Add(1)
	value, err = s.read(ctx)
	if err == nil {
		s.number, s.last = number, value
	}
	return value, err
}
