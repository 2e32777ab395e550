package lifecycle

import (
	"context"
	"errors"
	"sync/atomic"

	"dems/cluster"
	"dems/node/repair"
)

var (
	// ErrAdmitted ends a node that a running cluster has admitted.
	ErrAdmitted = errors.New("the node was added to a running cluster")
	// ErrRemoved ends a node that an operator has removed for good.
	ErrRemoved = errors.New("the node was removed from the cluster")
	// ErrCatchingUp is why a node that is not ready refuses a call.
	ErrCatchingUp = errors.New("the node is still catching up after its start")
)

// Phase is the phase that a node is in. A node works until it is to stop or has failed, and
// ends when Raft has ended. Its methods are safe for concurrent use.
type Phase struct {
	Failed context.Context         // ends when the node has failed; its cause is the reason
	Fail   context.CancelCauseFunc // makes the node fail for good; the first reason counts
	Work   context.Context         // ends when the node is to stop or has failed: it takes no new work
	Stop   context.CancelFunc
	Ended  chan struct{} // closed when Raft has ended: everything that waits returns
	Ready  atomic.Bool   // the node has caught up with what it knew before the start
}

// NewPhase returns the phase of a node that has just been opened.
func NewPhase() *Phase {
	l := &Phase{Ended: make(chan struct{})}
	l.Failed, l.Fail = context.WithCancelCause(context.Background())
	l.Work, l.Stop = context.WithCancel(l.Failed)
	return l
}

// HasFailed reports whether the node has failed. It then neither answers nor votes any more.
func (l *Phase) HasFailed() bool { return l.Failed.Err() != nil }

// Gone returns an error if the node answers nothing any more.
func (l *Phase) Gone() error {
	if l.HasFailed() {
		return cluster.NewReplicaError(cluster.NotReady, reasonForCallers(context.Cause(l.Failed)))
	}
	select {
	case <-l.Ended:
		return cluster.NewReplicaError(cluster.NotReady, cluster.ErrStopping)
	default:
		return nil
	}
}

// reasonForCallers returns what callers are told of why a node has ended. One that was admitted or replaced
// opens its folder again, and one that was removed has done nothing wrong.
func reasonForCallers(reason error) error {
	_, isReplaced := errors.AsType[*repair.Replaced](reason)
	switch {
	case isReplaced || errors.Is(reason, ErrAdmitted):
		return cluster.ErrStarting
	case errors.Is(reason, ErrRemoved):
		return cluster.ErrStopping
	}
	return cluster.ErrFailed
}
