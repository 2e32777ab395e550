// Package ask sends the same request to several peers concurrently. Its goroutines end with the loop over the
// responses.
package ask

import (
	"context"
	"iter"
	"sync"
)

// All calls question concurrently for each element of everybody, and yields the elements with their results as these
// arrive. When the loop ends, All cancels the remaining calls and waits for them.
func All[T, A any](ctx context.Context, everybody []T, question func(context.Context, T) A) iter.Seq2[T, A] {
	type answer struct {
		from T
		said A
	}
	return func(yield func(T, A) bool) {
		ctx, cancel := context.WithCancel(ctx)
		answers := make(chan answer, len(everybody))
		var asking sync.WaitGroup
		defer asking.Wait()
		defer cancel()
		for _, of := range everybody {
			asking.Go(func() { answers <- answer{of, question(ctx, of)} })
		}
		for range everybody {
			if next := <-answers; !yield(next.from, next.said) {
				return
			}
		}
	}
}
