package lifecycle

import (
	"context"
	"errors"
	"sync/atomic"

	"dems/cluster"
	"dems/node/repair"
)

var (
	// ErrAdmitted stops an empty node that has been added to a running cluster. The node is then opened again, as a
	// member of that cluster.
	ErrAdmitted = errors.New("the node was added to a running cluster")
	// ErrRemoved stops a node that an operator has removed permanently.
	ErrRemoved = errors.New("the node was removed from the cluster")
	// ErrCatchingUp is the reason for rejecting a call while the node is not ready.
	ErrCatchingUp = errors.New("the node is still catching up after its start")
)

// Phase holds the signals by which the components of a node follow its start and shutdown. It is unrelated to
// cluster.Phase, the stage of a node's membership. It is safe for concurrent use.
type Phase struct {
	Failed context.Context         // cancelled when the node has failed; its cause is the reason
	Fail   context.CancelCauseFunc // cancels Failed; only the first reason is kept
	Work   context.Context         // cancelled by Stop or Fail; the node then accepts no new work
	Stop   context.CancelFunc      // begins an orderly shutdown
	Ended  chan struct{}           // closed when Raft has stopped, which releases all calls that still wait
	Ready  atomic.Bool             // the node has caught up since its start, and may serve reads
}

// NewPhase returns the phase of a node that has just been opened.
func NewPhase() *Phase {
	l := &Phase{Ended: make(chan struct{})}
	l.Failed, l.Fail = context.WithCancelCause(context.Background())
	l.Work, l.Stop = context.WithCancel(l.Failed)
	return l
}

// HasFailed reports whether the node has failed. A failed node neither serves requests nor votes.
func (l *Phase) HasFailed() bool { return l.Failed.Err() != nil }

// Gone returns the error for callers if the node has failed or Raft has stopped, and nil otherwise.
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

// reasonForCallers converts reason, the argument of Fail, into the error that other servers get. Fail also stops nodes
// that have no fault: an admitted or replaced node is about to start again, and a removed node is just stopping.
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
