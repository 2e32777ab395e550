package state

import (
	"cmp"
	"context"
	"errors"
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

var errTryEnded = errors.New("the try has ended")

// IsTryingSlowEntry reports whether the node is stuck at an entry that it keeps trying.
func (a *Applier) IsTryingSlowEntry() bool { return a.slowAt.Load() != 0 }

// hangsBefore returns how many hangs earn entry more time. Those of one entry count for the whole replay. Otherwise two
// slow entries would take turns to end the node.
func (a *Applier) hangsBefore(entry *raft.Log) int {
	if entry.Index == a.hung.Index || a.mayHaveVoted(entry) {
		return a.hung.Ends
	}
	return 0
}

// isSlow reports whether the next execution of entry is a further try after two hangs. t may be nil.
func (a *Applier) isSlow(entry *raft.Log, t *trial) bool {
	lacksHangingCommand := t != nil && !t.isOpen() && a.hung.Command != 0
	return entry.Index == a.hung.Index && a.hung.IsSlow() && !lacksHangingCommand
}

// superviseTry shows the node as stuck during the execution of a slow entry. It ends the node if that is to stop, or if
// its peers have decided without it. The caller calls done after the execution. t may be nil.
func (a *Applier) superviseTry(entry *raft.Log, t *trial) (done func()) {
	var open quorum.Trial // a copy, because t changes if the execution fails
	if t.isOpen() {
		open = t.Trial
	}
	a.slowAt.Store(entry.Index)

	ctx, cancel := context.WithCancelCause(a.Phase.Work)
	var watching sync.WaitGroup
	watching.Go(func() {
		for wait.For(ctx, lookInterval) && !a.Agreement.WouldRefuse(ctx, open) {
			if a.State.IsOutrun(ctx, a.Peers, entry.Index) {
				wait.For(ctx, outrunFor)
				break
			}
		}
		if context.Cause(ctx) != errTryEnded {
			a.State.Block(cmp.Or(context.Cause(a.Phase.Failed), bugError(a.hung)))
		}
	})
	return func() {
		cancel(errTryEnded)
		watching.Wait()
		if !a.Phase.HasFailed() {
			a.slowAt.Store(0)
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
