package state

import (
	"errors"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/node/internal/bugs"
	"dems/node/internal/refusals"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

const (
	// noteFirst is how long a node tries to agree with its peers before it rebuilds its state.
	noteFirst = 250 * time.Millisecond
	// A command that has failed is tried again after firstRetry. That grows fourfold up to longestRetry, because each
	// failure costs a rebuild.
	firstRetry   = 250 * time.Millisecond
	longestRetry = time.Minute
)

var (
	// errRebuilt means that an execution does not count, and the state is again that before its entry.
	errRebuilt = errors.New("the state was rebuilt")
	// errDisputed means that an entry was executed, but a majority may have refused one of its commands.
	errDisputed = errors.New("a peer has refused a command of the entry")
)

// trial is an entry whose commands can be refused, until it is applied.
type trial struct {
	quorum.Trial
	ruling   quorum.Ruling // the last one
	attempts int           // to execute it, since the start
	earlier  bugs.Failure  // of one of its commands, before the start; zero if there was none

	refusesHangs bool // the level allows that
}

// applyOne applies an entry. If one of its commands fails, the node agrees with its peers to refuse that, or tries
// again. After an error the node has failed, or stops.
func (a *Applier) applyOne(entry *raft.Log) (applied fsm.Applied, err error) {
	a.applying.Store(entry.Index)

	// Only this goroutine changes the level, so it needs no lock.
	if entry.Type != raft.LogCommand || !feature.Has(a.State.machine.Level(), feature.FailedCommands) {
		return a.execute(entry, nil)
	}

	for t := a.openTrial(entry); ; {
		if t.ruling, err = a.Agreement.Await(a.Phase.Work, &t.Trial, entry, t.patience()); err != nil {
			return fsm.Applied{}, err
		}
		if t.ruling == quorum.AwaitPeers {
			a.recordDoubt(entry)
		}
		if !t.isWorthExecuting() || a.awaitsHangingPeers(t) {
			continue
		}

		t.attempts++
		if applied, err = a.execute(entry, t); !errors.Is(err, errRebuilt) {
			a.Agreement.Done()
			return applied, err
		}
	}
}

// openTrial begins the trial of an entry, or goes on with one that a restart has interrupted.
func (a *Applier) openTrial(entry *raft.Log) *trial {
	t := &trial{Trial: quorum.Trial{
		Entry: cluster.Refusal{Index: entry.Index, Term: entry.Term}, Self: a.State.node,
		Members: a.State.configurations.applied.get().Members, WasLogged: a.mayHaveVoted(entry),
	}}
	t.refusesHangs = feature.Has(a.State.machine.Level(), feature.ContainedBugs)
	if last := a.Record.Entry(); last.Index == entry.Index && last.Command != 0 {
		t.earlier, t.Entry.Position, t.Failures = last, last.Command-1, last.Times
	}
	return t
}

// mayHaveVoted reports whether the node may have voted on an entry before its start.
func (a *Applier) mayHaveVoted(entry *raft.Log) bool {
	isUnvoted := a.unvoted != 0 && entry.Index >= a.unvoted
	return a.Folder.MayHaveExecuted(entry) && !isUnvoted
}

// recordDoubt keeps recover, which has no peers to ask, from executing an entry at which the node waits for its peers.
func (a *Applier) recordDoubt(entry *raft.Log) {
	if err := a.Record.SetUndecided(entry.Index); err != nil {
		a.Logger.Error("a failure is not recorded", "error", err)
	}
}

// patience returns how long the node waits for its peers before it executes the entry.
func (t *trial) patience() time.Duration {
	if t.Failures > 0 && t.decidesAlone() && t.isWorthExecuting() {
		return 0
	}

	patience := min(firstRetry<<(2*min(max(t.attempts-1, 0), 8)), longestRetry)
	if t.earlier.IsSlow() { // the last try may have ended for a refusal that only far peers complete
		return max(patience, refusals.FarPeers)
	}
	return patience
}

// isOpen reports whether a command of the entry can still be refused. The receiver may be nil.
func (t *trial) isOpen() bool { return t != nil && t.ruling != quorum.RefuseCommand }

func (t *trial) decidesAlone() bool { return len(t.Members) == 1 && t.MayDecide() }

// isWorthExecuting reports whether an execution can lead on. While the node must not vote, only a first failure does:
// it may complete a majority.
func (t *trial) isWorthExecuting() bool {
	if t.ruling == quorum.AwaitPeers {
		return t.attempts == 0 && t.Failures == 0 && t.MayDecide()
	}
	return t.ruling == quorum.RefuseCommand || !t.earlier.NeedsRefusal()
}

// awaitsHangingPeers reports whether a node that has restarted after a hang gives its peers more time to do the same.
func (a *Applier) awaitsHangingPeers(t *trial) bool {
	hasHungOnce := t.earlier.Cause == bugs.Hangs && !t.earlier.IsSlow()
	mayAgree := hasHungOnce && t.isOpen() && t.Peers > 0 && !t.decidesAlone()
	return mayAgree && !a.Agreement.IsPassed(&t.Trial) && a.Agreement.Waited() < bugs.StepLimit
}

// report records that the command at position has failed, and tries to agree with the peers. The rebuild comes after
// that, because the node may not live to see its end.
func (a *Applier) report(entry *raft.Log, t *trial, position int, cause error) {
	a.Logger.Error("a command has failed", "index", entry.Index, "position", position, "error", cause)

	failure := a.execution.Failure(cause)
	failure.Command, failure.IsUnvoted = position+1, !t.WasLogged
	a.record(failure)
	a.Agreement.Failed(&t.Trial, position)

	_, _ = a.Agreement.Await(a.Phase.Work, &t.Trial, entry, min(t.patience(), noteFirst)) // applyOne asks again
}

// adjourn returns the error for a node that has to end, because of a failure that it has recorded. A trial goes on
// after its restart.
func (a *Applier) adjourn(failure bugs.Failure) error {
	if err := a.Record.AddEnd(); err != nil {
		a.Logger.Error("a failure is not recorded", "error", err)
	}
	return bugError(failure)
}
