package state

import (
	"errors"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/node/internal/bugs"
	"dems/node/internal/refusals"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// A bug in the state machine can make one command panic or hang on every node. No client has had a response to such a
// command, so the nodes can agree to refuse it, which means to apply its entry without it. Reaching that agreement is a
// trial. quorum.Trial has the rules, and refusals.Agreement asks the peers. This file decides when to execute the
// entry, and when to wait.

const (
	// waitBeforeRebuild is how long a node tries to agree with its peers before it rebuilds its state.
	waitBeforeRebuild = 250 * time.Millisecond
	// A command that has failed is tried again after firstRetry. The pause grows fourfold each time, up to
	// longestRetry, because each failure costs a rebuild of the state.
	firstRetry   = 250 * time.Millisecond
	longestRetry = time.Minute
)

var (
	// errRebuilt means that an execution was undone, and the state is back to what it was before the entry.
	errRebuilt = errors.New("the state was rebuilt")
	// errDisputed means that an entry was executed, but the result must be discarded, because a majority may have
	// refused one of its commands.
	errDisputed = errors.New("a peer has refused a command of the entry")
)

// trial is the progress of one entry whose commands can be refused. Nearly every trial ends with its first execution.
//
// Where a *trial is nil, nothing in the entry can be refused.
type trial struct {
	quorum.Trial
	ruling        quorum.Ruling // the latest result of Agreement.Await
	executions    int           // how often this process has executed the entry
	beforeRestart bugs.Failure  // how a command of the entry failed before the node started; zero if none did

	canRefuseHangs bool // the feature level also allows refusing a command that hangs
}

// applyOne applies entry. If one of its commands fails, the node agrees with its peers to refuse that command, or tries
// again. An error means that the node has failed, is stuck or is stopping.
func (a *Applier) applyOne(entry *raft.Log) (fsm.Applied, error) {
	a.applying.Store(entry.Index)

	// A configuration has no command to refuse, and at a low feature level the peers may not support refusals. Only
	// this goroutine changes the level, so reading it needs no lock.
	if entry.Type != raft.LogCommand || !feature.Has(a.State.machine.Level(), feature.FailedCommands) {
		return a.execute(entry, nil)
	}

	t := a.beginTrial(entry)
	for {
		// Await normally returns ExecuteEntry immediately. After a start, or if the node may be behind, it first asks
		// the peers for their refusals. It waits for an agreement only if a command has failed here, or if a peer says
		// that it has refused one. That wait is also what keeps this loop from spinning.
		ruling, err := a.Agreement.Await(a.Phase.Work, &t.Trial, entry, t.waitForPeers())
		if err != nil { // the node is stopping, or cannot store the refusal
			return fsm.Applied{}, err
		}
		t.ruling = ruling

		if ruling == quorum.AwaitPeers {
			a.recordUndecided(entry)
		}
		if !t.isWorthExecuting() || a.expectsPeersToHang(t) {
			continue
		}

		t.executions++
		applied, err := a.execute(entry, t)
		if errors.Is(err, errRebuilt) { // the execution was undone, so the entry is still to be applied
			continue
		}
		a.Agreement.Done()
		return applied, err
	}
}

// beginTrial begins the trial of entry, or resumes one that a restart has interrupted.
func (a *Applier) beginTrial(entry *raft.Log) *trial {
	t := &trial{
		Trial: quorum.Trial{
			Entry:     cluster.Refusal{Index: entry.Index, Term: entry.Term},
			Self:      a.State.node,
			Members:   a.State.configurations.applied.get().Members,
			WasLogged: a.mayHaveVoted(entry),
		},
		canRefuseHangs: feature.Has(a.State.machine.Level(), feature.ContainedBugs),
	}

	// The process exits after a hang, so only the record on disk can make that failure count towards a refusal.
	last := a.Record.Entry()
	wasInCommand := last.Command != 0
	if last.Index == entry.Index && wasInCommand {
		t.beforeRestart = last
		t.Entry.Position = last.Command - 1 // the record counts from 1
		t.Failures = last.Times
	}
	return t
}

// mayHaveVoted reports whether the node may have voted on entry before it started. Such a node must not help to refuse
// a command of entry, because a client may have been told that the command succeeded.
func (a *Applier) mayHaveVoted(entry *raft.Log) bool {
	firstUnvoted := a.previousRun.firstUnvoted
	if firstUnvoted != 0 && entry.Index >= firstUnvoted { // it may have been in the log, but the node never got that far
		return false
	}
	return a.Folder.MayHaveExecuted(entry)
}

// recordUndecided records that a majority may have refused a command of entry. If the node stops now, demsd recover has
// no peers to ask, and this record keeps it from executing that command.
func (a *Applier) recordUndecided(entry *raft.Log) {
	if err := a.Record.SetUndecided(entry.Index); err != nil {
		a.Logger.Error("a bug could not be recorded in the data directory, so a restart may hit it again", "error", err)
	}
}

// waitForPeers returns how long the node tries to agree with its peers before it executes the entry again.
func (t *trial) waitForPeers() time.Duration {
	// A node without peers refuses a command when it has failed twice, so it can make the second attempt immediately.
	// If it must not execute the entry any more, it does wait, because applyOne would spin otherwise.
	if t.Failures > 0 && t.decidesAlone() && t.isWorthExecuting() {
		return 0
	}

	pause := retryPause(t.executions)
	if t.beforeRestart.IsSlow() {
		// superviseSlowExecution may have made the previous process exit because the peers were ready to refuse the
		// command. The node has to wait long enough to hear from the same peers again, however distant they are.
		// Otherwise it would execute the entry and hang once more.
		return max(pause, refusals.DistantPeersPatience)
	}
	return pause
}

// retryPause returns how long to wait before the next execution of an entry. executions is how many were undone so far.
func retryPause(executions int) time.Duration {
	pause := firstRetry
	for i := 1; i < executions && pause < longestRetry; i++ {
		pause *= 4
	}
	return min(pause, longestRetry)
}

// canRefuse reports whether a command of the entry can still be refused. An entry has at most one refusal.
// t may be nil.
func (t *trial) canRefuse() bool { return t != nil && t.ruling != quorum.RefuseCommand }

// mayVote reports whether the node may keep the result of executing the entry, and vote on it. t may be nil.
func (t *trial) mayVote() bool { return t == nil || t.ruling != quorum.AwaitPeers }

// decidesAlone reports whether this node is the only member, and may refuse a command.
func (t *trial) decidesAlone() bool { return len(t.Members) == 1 && t.MayDecide() }

// isWorthExecuting reports whether an execution of the entry can bring the trial closer to its end.
func (t *trial) isWorthExecuting() bool {
	switch t.ruling {
	case quorum.RefuseCommand:
		// The entry now runs without the command that fails.
		return true
	case quorum.AwaitPeers:
		// A peer has refused a command, and the node must not vote, so a successful execution would be undone. But a
		// failure here may complete the majority for that refusal. One attempt is enough to find out, and is useful
		// only if this node may help to refuse the command.
		isFirstAttempt := t.executions == 0 && t.Failures == 0
		return isFirstAttempt && t.MayDecide()
	default: // quorum.ExecuteEntry
		// An earlier failure may have been transient, so the node tries again. But a command that has repeatedly made
		// the process exit would only do so again, and the node has to stay up to agree on the refusal.
		return !t.beforeRestart.NeedsRefusal()
	}
}

// expectsPeersToHang reports whether a node that has restarted after a hang should keep waiting for its peers. They
// probably hang at the same command, and report that only after their own restart. Executing the entry now would block
// this node for another bugs.StepLimit.
func (a *Applier) expectsPeersToHang(t *trial) bool {
	// After repeated hangs, the node assumes that the entry is merely slow, and executes it with more time.
	hasHungOnce := t.beforeRestart.Cause == bugs.Hangs && !t.beforeRestart.IsSlow()
	hasPeers := t.Peers > 0 && !t.decidesAlone()
	switch {
	case !hasHungOnce || !hasPeers || !t.canRefuse():
		return false
	case a.Agreement.HasPeerExecuted(&t.Trial): // the entry does not hang everywhere, so no refusal will come
		return false
	default: // a peer that hangs too detects that within bugs.StepLimit
		return a.Agreement.Waited() < bugs.StepLimit
	}
}

// reportFailedCommand records that the command at position in entry has failed, and tries briefly to agree with the
// peers. The caller rebuilds the state only afterwards, because the node may not survive the rebuild.
func (a *Applier) reportFailedCommand(entry *raft.Log, t *trial, position int, cause error) {
	a.Logger.Error("a command has failed because of a bug in DEMS; see "+bugsPage,
		slices.Concat([]any{"index", entry.Index, "position", position}, describeCommand(entry, position), []any{"error", cause})...)

	failure := a.execution.Failure(cause)
	failure.Command = position + 1 // the record counts from 1
	failure.IsUnvoted = !t.WasLogged
	a.recordFailure(failure)
	a.Agreement.Failed(&t.Trial, position)

	// Await stores a refusal itself, and applyOne asks for the ruling again, so the results are not needed.
	_, _ = a.Agreement.Await(a.Phase.Work, &t.Trial, entry, min(t.waitForPeers(), waitBeforeRebuild))
}

// describeCommand returns the operation and the events of the command at position in entry, as keys and values for the
// log. They tell an operator which sales are affected.
func describeCommand(entry *raft.Log, position int) []any {
	decoded, err := cluster.DecodeEntry(entry.Data)
	if err != nil || position < 0 || position >= len(decoded.Batch.Commands) {
		return nil
	}

	command := &decoded.Batch.Commands[position]
	var events []string
	if command.Event.ID != (dems.EventID{}) {
		events = append(events, command.Event.String())
	}
	for _, item := range command.OrderItems() {
		events = append(events, item.Event.String())
	}
	return []any{"operation", command.Op.String(), "events", events}
}

// recordExit records that the process is about to exit because of failure, which recordFailure has already stored. It
// returns the error to exit with. The next process resumes the trial, and uses the number of exits to decide whether to
// execute the entry again.
func (a *Applier) recordExit(failure bugs.Failure) error {
	if err := a.Record.AddEnd(); err != nil {
		a.Logger.Error("a bug could not be recorded in the data directory, so a restart may hit it again", "error", err)
	}
	return bugError(failure)
}
