package frontend

import (
	"context"
	"errors"
	"iter"

	"dems/cluster"
	"dems/internal/ask"
)

// answerOf is one node's answer to a question.
type answerOf[T any] struct {
	value T
	err   error
}

// askNodes is ask.All for questions that can fail. They end with the workers, too.
func askNodes[T any](
	ctx context.Context, w *workers, nodes []*node, question func(ctx context.Context, n *node) (T, error),
) iter.Seq2[*node, answerOf[T]] {
	return ask.All(ctx, nodes, func(ctx context.Context, n *node) answerOf[T] {
		if w.ctx.Err() != nil {
			return answerOf[T]{err: cluster.NewReplicaError(cluster.NotApplied, errors.New("the front end stops"))}
		}
		ctx, cancel := w.bind(ctx)
		defer cancel()
		value, err := question(ctx, n)
		return answerOf[T]{value, err}
	})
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
