package frontend

import (
	"context"
	"errors"
	"iter"

	"dems/cluster"
)

// answerOf is one node's answer to a question.
type answerOf[T any] struct {
	node  *node
	value T
	err   error
}

// askNodes asks all nodes at once. It yields one answer for each node, in the order in which the
// answers come. Questions end with ctx and with the workers.
func askNodes[T any](
	ctx context.Context, w *workers, nodes []*node, question func(ctx context.Context, n *node) (T, error),
) iter.Seq[answerOf[T]] {
	return func(yield func(answerOf[T]) bool) {
		answers := make(chan answerOf[T], len(nodes))
		for _, n := range nodes {
			started := w.start(func(context.Context) {
				ctx, cancel := w.bind(ctx)
				defer cancel()
				value, err := question(ctx, n)
				answers <- answerOf[T]{n, value, err}
			})
			if !started {
				stopped := errors.New("the front end does not run")
				answers <- answerOf[T]{node: n, err: cluster.NewReplicaError(cluster.NotApplied, stopped)}
			}
		}
		for range nodes {
			if !yield(<-answers) {
				return
			}
		}
	}
}

// refusal returns what is known of a request that a node did not carry out, and the reason.
func refusal(err error) (cluster.ReplicaErrorKind, string) {
	refused, ok := errors.AsType[*cluster.ReplicaError](err)
	switch {
	case !ok:
		return cluster.UnknownOutcome, err.Error()
	case refused.Err == nil:
		return refused.Kind, "it gives no reason"
	}
	return refused.Kind, refused.Err.Error()
}
