package state

import (
	"cmp"
	"context"
	"sync"
	"time"

	"dems/internal/wait"
	"dems/node/internal/bugs"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// No time limit can distinguish a hang from a slow machine, so a node never gives up on an entry because it takes long.
// After bugs.Chances hangs, it reports that it is stuck, and keeps trying with ever longer limits. Such an execution
// may last for hours. The node therefore abandons it, by exiting, once its peers are ready to refuse the command (see
// trial.go) or a majority has applied the entry.

const (
	// peerPollInterval is how often a node that is stuck at a slow entry asks its peers.
	peerPollInterval = time.Second
	// replacementGrace is how long an execution continues after a majority has applied the entry. The leader needs
	// about half of that time to replace the stuck node. The node finds out about the replacement after its next start.
	replacementGrace = 20 * time.Second
)

// IsTryingSlowEntry reports whether the node is stuck at an entry that it keeps trying.
func (a *Applier) IsTryingSlowEntry() bool { return a.slow.Load() != nil }

// earlierHangs returns the number of earlier hangs that count for entry, which determines its time limit.
//
// The record on disk holds only the last entry that hung. Its count therefore also applies to all entries that are
// replayed after the restart. Otherwise, with two slow entries in the log, a hang at one would reset the limit of the
// other, and the node would never get past both.
func (a *Applier) earlierHangs(entry *raft.Log) int {
	hang := a.previousRun.hang
	if entry.Index == hang.Index || a.mayHaveVoted(entry) {
		return hang.Ends
	}
	return 0
}

// superviseSlowExecution watches an execution of entry that has a longer time limit than usual. It reports the node as
// stuck, and makes the process exit when awaitDecision returns. The caller calls done after the execution. t may be
// nil.
func (a *Applier) superviseSlowExecution(entry *raft.Log, t *trial) (done func()) {
	var open quorum.Trial // a copy, because t changes if the execution fails
	if t.canRefuse() {
		open = t.Trial
	}
	isExpectedToHang := a.isExpectedToHang(entry, t)

	running, end := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() {
		slow := a.previousRun.hang
		// Most entries of a replay are quick. The node reports that it is stuck only if this one exceeds the normal
		// limit.
		if !isExpectedToHang {
			if !wait.For(running, bugs.StepLimit) {
				return
			}
			slow = a.execution.Failure(bugs.ErrHang)
		}

		a.slow.Store(&slow)
		a.awaitDecision(running, entry, open)
		if running.Err() == nil { // the execution is still running, and only exiting can stop it
			a.State.Block(cmp.Or(context.Cause(a.Phase.Failed), bugError(slow)))
		}
	})
	return func() {
		end()
		watching.Wait()
		if !a.Phase.HasFailed() {
			a.slow.Store(nil)
		}
	}
}

// isExpectedToHang reports whether entry is the one that hung in the previous process, unless the command that hung has
// since been refused. t may be nil.
func (a *Applier) isExpectedToHang(entry *raft.Log, t *trial) bool {
	hang := a.previousRun.hang
	wasInCommand := hang.Command != 0
	isCommandRefused := t != nil && t.ruling == quorum.RefuseCommand
	if wasInCommand && isCommandRefused {
		return false
	}
	return entry.Index == hang.Index
}

// awaitDecision polls the peers during a slow execution of entry. open is a copy of its trial, or zero if no command
// can be refused. awaitDecision returns when the peers are ready to refuse the command, or replacementGrace after a
// majority has applied entry. It also returns when the node is stopping, or ctx is done.
func (a *Applier) awaitDecision(ctx context.Context, entry *raft.Log, open quorum.Trial) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(a.Phase.Work, cancel)()

	for wait.For(ctx, peerPollInterval) && !a.Agreement.WouldRefuse(ctx, open) {
		if a.State.IsOutrun(ctx, a.Peers, entry.Index) {
			wait.For(ctx, replacementGrace)
			return
		}
	}
}

// exitOnHang records failure, a hang, and makes the process exit, because Go cannot stop the goroutine that hangs.
func (a *Applier) exitOnHang(failure bugs.Failure) {
	t := a.currentTrial.Load() // safe to read: the goroutine that modifies the trial is the one that hangs
	command := a.execution.Command()
	// If the command can be refused, these fields let the next process resume the trial.
	if command != 0 && t.canRefuse() && t.canRefuseHangs {
		failure.Command = command
		failure.IsUnvoted = !t.WasLogged
	}

	a.recordFailure(failure)
	a.State.Block(a.recordExit(failure))
}
