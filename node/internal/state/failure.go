package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/node/internal/bugs"
)

var (
	// ErrBug is exported as node.ErrBug, which documents it.
	ErrBug = errors.New("DEMS has hit a bug")
	// ErrStuck is exported as node.ErrStuck, which documents it.
	ErrStuck = errors.New("the node is stuck, and accepts no more entries")
)

const (
	// recoverCommand is quoted in the messages of problems. It has placeholders, because problems contain no local
	// paths.
	recoverCommand = "demsd recover --data-dir DATA-DIR --to FILE"
	bugsPage       = "docs/operating/bugs.md"

	// outrunTimeout is how long IsOutrun waits for the peers' applied indexes.
	outrunTimeout = 500 * time.Millisecond
)

// failEntry records that the current entry has failed with cause, and makes the node fail.
func (a *Applier) failEntry(cause error) {
	// An entry that needs a newer version of DEMS is not a bug, so it is not recorded.
	if errors.Is(cause, cluster.ErrNewer) {
		a.Phase.Fail(fmt.Errorf("apply log entry: %w", cause))
		return
	}

	failure := a.execution.Failure(cause)
	a.recordFailure(failure)
	err := bugError(failure)
	if failure.Cause == bugs.Breaks {
		err = fmt.Errorf("apply log entry: %w: %w", cause, err)
	}
	if a.Record.Entry().IsFinal() {
		err = fmt.Errorf("%w: %w", ErrStuck, err)
	}
	a.Phase.Fail(err)
}

// recordFailure adds failure to the record of failures in the data directory.
func (a *Applier) recordFailure(failure bugs.Failure) {
	if err := a.Record.AddEntry(failure); err != nil {
		a.Logger.Error("a bug could not be recorded in the data directory, so a restart may hit it again", "error", err)
	}
}

// bugError returns the error with which the node exits after failure.
func bugError(failure bugs.Failure) error {
	return fmt.Errorf("%w: %s; keep the data directory, and see %s", ErrBug, failure, bugsPage)
}

// forgetFailureUpTo deletes the recorded failure of an entry at or before index, which the state has now reached.
func (a *Applier) forgetFailureUpTo(index uint64) {
	if a.Phase.HasFailed() { // the entry may have finished only after its hang was recorded, and that record must stay
		return
	}
	if err := a.Record.Passed(index); err != nil {
		a.Logger.Warn("the record of an earlier bug could not be deleted from the data directory", "error", err)
	}
}

// stuckAt returns the index of the entry at which the node is stuck, or 0. There are three causes: the entry is slow,
// the node cannot agree with its peers on whether to refuse a command (see trial.go), or the entry has failed so often
// that this binary no longer tries it.
func (a *Applier) stuckAt() uint64 {
	if slow := a.slow.Load(); slow != nil {
		return slow.Index
	}

	index := a.Agreement.Stuck()
	if failure := a.Record.Entry(); index == 0 && failure.IsFinal() {
		return failure.Index
	}
	return index
}

// Stuck returns ErrStuck if the node cannot get past an entry. Such a node stays in Raft, because its peers may need it
// to learn what is committed. But it applies nothing from that entry on, proposes nothing, and takes no snapshots.
func (a *Applier) Stuck() error {
	if a.stuckAt() != 0 {
		return ErrStuck
	}
	return nil
}

// stopsBefore reports whether the entry at index must be skipped, because the node has failed or is stuck.
func (a *Applier) stopsBefore(index uint64) bool {
	stuck := a.stuckAt()
	isPastStuck := stuck != 0 && index >= stuck
	return isPastStuck || a.Phase.HasFailed()
}

// Applying returns the index of the entry that the node is applying or is stuck at, or 0.
func (a *Applier) Applying() uint64 { return cmp.Or(a.stuckAt(), a.applying.Load()) }

// Block makes the node fail with reason, because some work hangs while it holds the state's lock. An orderly shutdown
// would wait for that lock forever, so Block also signals Blocked, which makes Node.Run return without one.
func (s *State) Block(reason error) {
	s.phase.Fail(reason)
	select {
	case s.blocked <- reason:
	default:
	}
}

// Blocked returns a channel that receives the reason of the first call of Block.
func (s *State) Blocked() <-chan error { return s.blocked }

// IsOutrun reports whether a majority of the voters, not counting this node, has applied the entry at index. It does
// not take the state's lock.
func (s *State) IsOutrun(ctx context.Context, peers cluster.Directory, index uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, outrunTimeout)
	defer cancel()

	hasApplied := func(ctx context.Context, voter cluster.Incarnation) bool {
		peer := peers.Peer(voter.Node)
		if voter.Node == s.node.Node || peer == nil {
			return false
		}
		status, err := peer.Status(ctx)
		return err == nil && status.Applied >= index
	}

	voters, ahead := s.Voters(), 0
	for _, isAhead := range ask.All(ctx, voters, hasApplied) {
		if isAhead {
			ahead++
		}
		if ahead == voters.Majority() {
			return true
		}
	}
	return false
}

// whyStuck explains to an operator why the node is stuck. It returns "" if the node is not.
func (a *Applier) whyStuck() string {
	if slow := a.slow.Load(); slow != nil {
		return slow.String() + "; it keeps trying with more time. If the machine is slow, give it more processor time. Also " +
			"start any node that is down"
	}

	switch index, failure := a.stuckAt(), a.Record.Entry(); {
	case index == 0:
		return ""
	case index != failure.Index:
		return fmt.Sprintf("another node has rejected a command in entry %d, and a majority may have done the same; "+
			"start any node that is down", index)
	case failure.IsFinal():
		return failure.String()
	default:
		return failure.String() + ", and no majority is available to reject it; start any node that is down"
	}
}

// Problems returns the problems that bugs have caused on this node. It does not take the state's lock.
func (a *Applier) Problems() (problems []cluster.Problem) {
	if failure := a.whyStuck(); failure != "" {
		problems = append(problems, cluster.Problemf(cluster.Stuck, "It has stopped applying entries, because %s. "+
			"Keep its data directory. If this began after an upgrade, start the previous version. Otherwise, if a majority "+
			"is stuck or lost, see %s, stop all nodes, and run %s", failure, bugsPage, recoverCommand))
	}

	if a.isBroken() {
		problems = append(problems, a.brokenProblem())
	} else if last := a.audited.Load(); last != nil && last.isMemoryDamaged() {
		problems = append(problems, cluster.Problemf(cluster.BrokenState, "Its data in memory has failed an audit; its log has "+
			"the details. It is replaced once a majority of the nodes has passed theirs, so start any node that is down. "+
			"If it is the only node, or most nodes report this, see %s.", bugsPage))
	}

	if failed := a.failedWork(); failed != "" {
		problems = append(problems, cluster.Problemf(cluster.WorkFailed, "A bug has stopped some of its work: %s. "+
			"Sales continue, and its log has the stack trace. Restart the node to try again, and see %s.", failed, bugsPage))
	}
	return problems
}
