// Package ask asks several others the same question at once. Its goroutines end with the loop over
// the answers.
package ask

import (
	"context"
	"iter"
	"sync"
)

// All asks everybody at once, and yields each answer with its sender, in the order in which the
// answers come. When the loop ends, so does the context of the questions that are still open, and
// All waits for them.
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
