package node

import (
	"context"
	"errors"
	"sync/atomic"

	"dems/cluster"
)

var (
	// ErrKilled is the error of Run after Kill.
	ErrKilled = errors.New("killed")

	errCatchingUp = errors.New("the node is still catching up after its start")
	errNoVoter    = errors.New("the node has no vote")
	errBehind     = errors.New("the node has not applied the index in time")
	errNotApplied = errors.New("the node has not applied the batch, or has forgotten it")
	errStaleLog   = errors.New("the end of this node's log was never committed and contradicts the leader's " +
		"snapshot: start the node again, which removes it")
)

// lifecycle is the phase that a node is in. A node works until it is to stop or has failed, and
// ends when Raft has ended. Its methods are safe for concurrent use.
type lifecycle struct {
	failed context.Context         // ends when the node has failed; its cause is the reason
	fail   context.CancelCauseFunc // makes the node fail for good; the first reason counts
	work   context.Context         // ends when the node is to stop or has failed: it takes no new work
	stop   context.CancelFunc
	ended  chan struct{} // closed when Raft has ended: everything that waits returns
	ready  atomic.Bool   // the node has caught up with what it knew before the start
}

func newLifecycle() *lifecycle {
	l := &lifecycle{ended: make(chan struct{})}
	l.failed, l.fail = context.WithCancelCause(context.Background())
	l.work, l.stop = context.WithCancel(l.failed)
	return l
}

// hasFailed reports whether the node has failed. It then neither answers nor votes any more.
func (l *lifecycle) hasFailed() bool { return l.failed.Err() != nil }

// gone returns an error if the node answers nothing any more.
func (l *lifecycle) gone() error {
	if l.hasFailed() {
		return cluster.NewReplicaError(cluster.NotReady, reasonForCallers(context.Cause(l.failed)))
	}
	select {
	case <-l.ended:
		return cluster.NewReplicaError(cluster.NotReady, cluster.ErrStopping)
	default:
		return nil
	}
}

// reasonForCallers returns what callers are told of why a node has ended. One that was admitted or replaced
// opens its folder again, and one that was removed has done nothing wrong.
func reasonForCallers(reason error) error {
	_, isReplaced := errors.AsType[*Replaced](reason)
	switch {
	case isReplaced || errors.Is(reason, ErrAdmitted):
		return cluster.ErrStarting
	case errors.Is(reason, ErrRemoved):
		return cluster.ErrStopping
	}
	return cluster.ErrFailed
}
