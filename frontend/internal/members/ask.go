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
	// NodeTimeout bounds one request to one node. It is also how long a silent node may have merely paused; see
	// Node.MayBeRunning.
	NodeTimeout = 2 * time.Second
)

// Answer is one node's response to a request, or the error of that request.
type Answer[T any] struct {
	Value T
	Err   error
}

// All calls question for all nodes concurrently, and yields the answers as they arrive; see ask.All. The calls are also
// cancelled when w stops.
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

// Refusal splits err, the error of a request to a node, into its kind and a reason for people to read. The kind says
// whether the request may have taken effect. It is UnknownOutcome if err is not a cluster.ReplicaError.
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

// AskStatus asks n for its status, and waits for at most PollTimeout.
func AskStatus(ctx context.Context, n *Node) (cluster.NodeStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, PollTimeout)
	defer cancel()
	return n.Replica.Status(ctx)
}

// AskStatusAndHealth is like AskStatus, but also fetches the health report of n, and stores it for LastHealth. The
// regular polls omit the report, so that the nodes compute it only when the cluster status is requested.
func AskStatusAndHealth(ctx context.Context, n *Node) (cluster.NodeStatus, error) {
	var asking sync.WaitGroup
	defer asking.Wait()

	asking.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, PollTimeout)
		defer cancel()

		if health, err := n.Replica.Health(ctx); err == nil { // otherwise the last report is kept
			n.health.Store(&health)
		}
	})
	return AskStatus(ctx, n)
}
