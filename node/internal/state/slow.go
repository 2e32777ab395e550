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

// No time limit can tell a hang from a slow machine. So a node never gives up an entry because it takes long. It
// reports that it is stuck, and keeps trying with ever more time. Such an execution may last for hours, so the node
// abandons it as soon as its peers have decided without it.

const (
	// peerPollInterval is how often a node that is stuck at a slow entry asks its peers.
	peerPollInterval = time.Second
	// replacementGrace is how long an execution continues after a majority has got past the entry. The leader needs half
	// of that to replace the node, which notices it after its next start.
	replacementGrace = 20 * time.Second
)

// IsTryingSlowEntry reports whether the node is stuck at an entry that it keeps trying.
func (a *Applier) IsTryingSlowEntry() bool { return a.slow.Load() != nil }

// earlierHangs returns how many hangs earn entry more time. Those of one entry count for the whole replay. Otherwise
// two slow entries would take turns to end the node.
func (a *Applier) earlierHangs(entry *raft.Log) int {
	hang := a.previousRun.hang
	if entry.Index == hang.Index || a.mayHaveVoted(entry) {
		return hang.Ends
	}
	return 0
}

// superviseSlowExecution watches an execution of entry that has more time than usual. It shows the node as stuck, and
// ends the process if the node is to stop, or if its peers have decided without it. The caller calls done after the
// execution. t may be nil.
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
		if !isExpectedToHang { // most entries of a replay are quick, so the node is not stuck unless this one is not
			if !wait.For(running, bugs.StepLimit) {
				return
			}
			slow = a.execution.Failure(bugs.ErrHang)
		}

		a.slow.Store(&slow)
		a.awaitDecision(running, entry, open)
		if running.Err() == nil { // the execution is still running, and only the end of the process stops it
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

// isExpectedToHang reports whether entry has hung in the previous run, and still has the part that did. t may be nil.
func (a *Applier) isExpectedToHang(entry *raft.Log, t *trial) bool {
	hang := a.previousRun.hang
	wasInCommand := hang.Command != 0
	isCommandRefused := t != nil && t.ruling == quorum.RefuseCommand
	if wasInCommand && isCommandRefused {
		return false
	}
	return entry.Index == hang.Index
}

// awaitDecision returns when the execution of entry has become needless, the node is to stop, or ctx ends.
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

// exitOnHang records failure, a hang, and ends the process, because Go cannot stop a goroutine.
func (a *Applier) exitOnHang(failure bugs.Failure) {
	t := a.currentTrial.Load() // it does not change while its execution runs
	command := a.execution.Command()
	if command != 0 && t.canRefuse() && t.canRefuseHangs { // with these fields, the next run resumes the trial
		failure.Command = command
		failure.IsUnvoted = !t.WasLogged
	}

	a.recordFailure(failure)
	a.State.Block(a.recordExit(failure))
}
