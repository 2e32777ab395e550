package members

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend/internal/work"
	"dems/internal/peer/ask"
)

const (
	// RetryPause is the pause before a request that failed is sent again.
	RetryPause = 10 * time.Millisecond
	// NodeTimeout bounds one request to one node.
	NodeTimeout = 2 * time.Second
)

// Answer is one node's answer to a question.
type Answer[T any] struct {
	Value T
	Err   error
}

// All is ask.All for questions that can fail. They end with the workers, too.
func All[T any](
	ctx context.Context, w *work.Group, nodes []*Node, question func(ctx context.Context, n *Node) (T, error),
) iter.Seq2[*Node, Answer[T]] {
	return ask.All(ctx, nodes, func(ctx context.Context, n *Node) Answer[T] {
		if w.Stopping() {
			return Answer[T]{Err: cluster.NewReplicaError(cluster.NotApplied, errors.New("the front end "+
				"is shutting down"))}
		}
		ctx, cancel := w.Bind(ctx)
		defer cancel()
		value, err := question(ctx, n)
		return Answer[T]{value, err}
	})
}

// Refusal returns what is known of a request that a node did not carry out, and the reason.
func Refusal(err error) (cluster.ReplicaErrorKind, string) {
	refused, ok := errors.AsType[*cluster.ReplicaError](err)
	switch {
	case !ok:
		return cluster.UnknownOutcome, err.Error()
	case refused.Err == nil:
		return refused.Kind, "it gives no reason"
	}
	return refused.Kind, refused.Err.Error()
}

// AskStatus asks a node for its status, for at most PollTimeout.
func AskStatus(ctx context.Context, n *Node) (cluster.NodeStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, PollTimeout)
	defer cancel()
	return n.Replica.Status(ctx)
}

// AskStatusAndHealth returns a node's status, and keeps its report of health. Polls do not ask for
// the report, so it costs nothing while nobody looks.
func AskStatusAndHealth(ctx context.Context, n *Node) (cluster.NodeStatus, error) {
	var asking sync.WaitGroup
	defer asking.Wait()

	asking.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, PollTimeout)
		defer cancel()

		health, err := n.Replica.Health(ctx)
		switch {
		case err == nil:
			n.health.Store(&health)
		case cluster.KindOf(err) == cluster.BadRequest: // an older version; after other errors the last one stays
			n.health.Store(nil)
		}
	})
	return AskStatus(ctx, n)
}
