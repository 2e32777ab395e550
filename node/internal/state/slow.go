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

// No limit can tell a hang from a slow machine. So a node never gives up an entry because it takes long. It shows that
// it is stuck, and goes on trying with ever more time. Such a try may last for hours, so it ends when it is needless.

const (
	// lookInterval is how often a node that is stuck at a slow entry asks its peers.
	lookInterval = time.Second
	// outrunFor is how long a try goes on after a majority has got past the entry. The leader needs half of that to
	// replace the node, which notices it after its next start.
	outrunFor = 20 * time.Second
)

// IsTryingSlowEntry reports whether the node is stuck at an entry that it keeps trying.
func (a *Applier) IsTryingSlowEntry() bool { return a.slow.Load() != nil }

// hangsBefore returns how many hangs earn entry more time. Those of one entry count for the whole replay. Otherwise two
// slow entries would take turns to end the node.
func (a *Applier) hangsBefore(entry *raft.Log) int {
	if entry.Index == a.hung.Index || a.mayHaveVoted(entry) {
		return a.hung.Ends
	}
	return 0
}

// superviseTry follows an execution of entry that has more time than usual. It shows the node as stuck, and ends it if
// it is to stop, or if its peers have decided without it. The caller calls done after the execution. t may be nil.
func (a *Applier) superviseTry(entry *raft.Log, t *trial) (done func()) {
	var open quorum.Trial // a copy, because t changes if the execution fails
	if t.isOpen() {
		open = t.Trial
	}
	lacksHangingCommand := t != nil && !t.isOpen() && a.hung.Command != 0
	isKnown := entry.Index == a.hung.Index && !lacksHangingCommand

	running, end := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() {
		slow := a.hung
		if !isKnown { // it is one of the other entries of the replay, most of which are quick
			if !wait.For(running, bugs.StepLimit) {
				return
			}
			slow = a.execution.Failure(bugs.ErrHang)
		}

		a.slow.Store(&slow)
		a.awaitDecision(running, entry, open)
		if running.Err() == nil {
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

// awaitDecision returns when a try of entry is needless, the node is to stop, or ctx ends.
func (a *Applier) awaitDecision(ctx context.Context, entry *raft.Log, open quorum.Trial) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(a.Phase.Work, cancel)()

	for wait.For(ctx, lookInterval) && !a.Agreement.WouldRefuse(ctx, open) {
		if a.State.IsOutrun(ctx, a.Peers, entry.Index) {
			wait.For(ctx, outrunFor)
			return
		}
	}
}

// hangs ends the node, because Go cannot end the execution that hangs.
func (a *Applier) hangs(failure bugs.Failure) {
	t := a.onTrial.Load() // it does not change while its execution runs
	if command := a.execution.Command(); command != 0 && t.isOpen() && t.refusesHangs {
		failure.Command, failure.IsUnvoted = command, !t.WasLogged
	}

	a.record(failure)
	a.State.Block(a.adjourn(failure))
}
