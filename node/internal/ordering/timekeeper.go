package ordering

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/node/election"
	"dems/node/internal/clock"
	"dems/node/internal/lifecycle"
	"dems/node/internal/state"
	"dems/quorum"
)

// duePeriod is how often the leader checks whether something is due. No hold is shorter, so the leader sees each one
// before it expires.
const duePeriod = 250 * time.Millisecond

// maxOwnClockLag is how far Clock.Now may be behind the voters' clocks. It corrects the node's own clock only by whole
// minutes.
const maxOwnClockLag = 2 * time.Minute

// Timekeeper brings the time into the log, for holds, waiting lists and sales windows. On the leader, it stamps batches
// with the time that the voters confirm, and proposes a time entry when something is due. A cluster that uses none of
// these features gets only one time entry a day, which tells the state machine which events are over.
//
// The timestamps that front ends put on commands are not accurate enough for these features: a front end's clock can be
// up to five minutes ahead, or any amount behind.
type Timekeeper struct {
	Raft  *lifecycle.Raft
	Clock *clock.Clock
	State interface {
		Voters() quorum.Voters
		NeedsTime() (level cluster.Level, needsTime bool)
		NextDue() (due time.Time, found bool)
		IsOutdated(now cluster.Time) bool
	}
	// Rollback stops the time while the cluster is known to have lost changes; see rollback.Proof.
	Rollback interface{ StopsTime() bool }

	Before func(ctx context.Context, entry []byte) error // see node.Hooks.Proposing; may be nil
	// AwaitFounders is the same as Orderer.AwaitFounders.
	AwaitFounders func(context.Context, cluster.EntryKind) error

	// State.NeedsTime says whether batches need a stamp, but it reflects only applied entries. An entry that is still
	// in flight may create the first hold, after which the next batch needs a stamp too. These two fields account for
	// such entries.
	settled atomic.Uint64 // the term in which settle last succeeded; 0 if it has to run again
	pending atomic.Int64  // proposals in flight with commands that may involve the time

	salts salts
}

// propose appends entry to the log, and waits until it is applied. decoded is the decoded entry. A batch first gets a
// stamp and a salt, if it needs them.
func (k *Timekeeper) propose(
	ctx context.Context, member *election.Member, entry []byte, decoded *cluster.Entry,
) (*state.Response, error) {

	needs := decoded.Batch.Level()
	timed := cluster.MayInvolveTime(needs)
	if timed {
		k.pending.Add(1)
		defer k.pending.Add(-1)
	}

	var err error
	switch decoded.Kind {
	case cluster.BatchEntry:
		if k.isTimeStoppedFor(&decoded.Batch) {
			err = k.requireLevel(ctx, member, "batch", needs)
		} else {
			entry, err = k.stamp(ctx, member, entry, needs)
		}
	case cluster.RevocationEntry:
		err = k.requireLevel(ctx, member, "revocation", decoded.Revocation.Needs())
	}
	if err != nil {
		return nil, err
	}

	if decoded.Kind == cluster.BatchEntry {
		entry = k.salted(member, entry)
	}
	applied, err := k.append(ctx, member, entry)
	if err != nil {
		if timed { // the entry may still be applied after pending has stopped counting it
			k.settled.Store(0)
		}
		return nil, err
	}
	return applied.(*state.Response), nil // the type that state.Applier returns to Raft
}

// isTimeStoppedFor reports whether batch gets no stamp because of a rollback. Even the stamp of a check-in could open an
// event's sales, which books seats for its waiting list. A sale is from a front end without proof, and needs the right time.
func (k *Timekeeper) isTimeStoppedFor(batch *cluster.Batch) bool {
	return cluster.ContinuingAfterRollback(batch.Commands) == len(batch.Commands) && k.Rollback.StopsTime()
}

// append passes entry, which is complete, to Raft.
func (k *Timekeeper) append(ctx context.Context, member *election.Member, entry []byte) (election.Response, error) {
	if k.Before != nil {
		if err := k.Before(ctx, entry); err != nil {
			return nil, err
		}
	}
	return member.Propose(ctx, entry)
}

// requireLevel returns an error if needs, the feature level of an entry, is higher than the cluster's. A follower with
// an older binary would stop at such an entry, or interpret it differently. what describes the entry in the error.
func (k *Timekeeper) requireLevel(ctx context.Context, member *election.Member, what string, needs cluster.Level) error {
	if err := k.settle(ctx, member); err != nil {
		return err
	}

	return k.checkLevel(what, needs)
}

// checkLevel is like requireLevel, but goes by the entries that this node has applied so far.
func (k *Timekeeper) checkLevel(what string, needs cluster.Level) error {
	if level, _ := k.State.NeedsTime(); needs > level {
		return cluster.NewReplicaError(cluster.BadRequest,
			fmt.Errorf("the %s needs level %d, and the cluster has level %d", what, needs, level))
	}
	return nil
}

// stamp returns batch with the confirmed time added, or unchanged if nothing depends on the time. It fails if needs,
// the batch's feature level, is higher than the cluster's.
func (k *Timekeeper) stamp(
	ctx context.Context, member *election.Member, batch []byte, needs cluster.Level,
) ([]byte, error) {
	// pending is read before settled and the state. A proposal leaves pending only after it was applied or has reset
	// settled, so in this order at least one of the three reveals it.
	pending := k.pending.Load() > 0
	if err := k.requireLevel(ctx, member, "batch", needs); err != nil {
		return nil, err
	}

	if _, needsTime := k.State.NeedsTime(); !needsTime && !pending {
		return batch, nil
	}

	now, err := k.Clock.Confirm(ctx, k.voters())
	if err != nil {
		return nil, err
	}
	return cluster.Stamp(batch, now), nil
}

// settle waits until this leader has applied the entries of earlier terms, by committing a barrier once per term. It
// repeats that after a proposal that counted as pending has ended with an error, because that entry may still be in the
// log, waiting to be applied.
func (k *Timekeeper) settle(ctx context.Context, member *election.Member) error {
	term := member.Term()
	if k.settled.Load() == term {
		return nil
	}

	err := member.Barrier(ctx)
	// Only the barrier's outcome is unknown. The caller's entry has certainly not been proposed.
	if err != nil && cluster.KindOf(err) == cluster.UnknownOutcome {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if err == nil {
		k.settled.Store(term)
	}
	return err
}

func (k *Timekeeper) voters() []cluster.NodeID {
	voters := k.State.Voters()

	ids := make([]cluster.NodeID, len(voters))
	for i, voter := range voters {
		ids[i] = voter.Node
	}
	return ids
}

// Run proposes time entries whenever this node is the leader and one is needed, until ctx is done.
func (k *Timekeeper) Run(ctx context.Context) {
	for pause := duePeriod; wait.For(ctx, pause); {
		pause = duePeriod

		member := k.Raft.Member()
		if member.IsLeader() {
			pause = k.proposeTimeIfDue(ctx, member)
		}
	}
}

// proposeTimeIfDue proposes a time entry if something is due, or if the time in the state is outdated. It returns how
// long to wait before the next call.
func (k *Timekeeper) proposeTimeIfDue(ctx context.Context, member *election.Member) time.Duration {
	k.Clock.KeepFresh(ctx, k.voters())

	// Confirming the time means asking the voters. The node's own clock is used only to skip that when no entry can be
	// needed.
	latest := k.Clock.Now().Add(maxOwnClockLag)
	due, found := k.State.NextDue()
	if !found && !k.State.IsOutdated(cluster.Time{AtLeast: latest, AtMost: latest}) {
		return duePeriod
	}

	now, err := k.Clock.Confirm(ctx, k.voters())
	if err != nil {
		return duePeriod
	}
	switch {
	case k.State.IsOutdated(now): // an entry is needed, whether or not anything is due
	case !found:
		return duePeriod
	case now.AtLeast.Before(due):
		return min(duePeriod, due.Sub(now.AtLeast))
	}

	// An expiry can issue tickets to waiting customers. It has to follow the raise, which brings today's rules, and makes
	// a restored cluster skip the ticket numbers that the previous one may have issued.
	if k.AwaitFounders(ctx, cluster.TimeEntry) != nil || k.settle(ctx, member) != nil {
		return duePeriod
	}
	if k.Rollback.StopsTime() { // only now are the voters known to be up to date
		return duePeriod
	}
	entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.TimeEntry, Time: now})
	_, err = k.append(ctx, member, k.salted(member, entry))
	if err != nil {
		return duePeriod
	}
	return 0
}
