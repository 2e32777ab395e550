package ordering

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/wait"
	"dems/node/election"
	"dems/node/internal/clock"
	"dems/node/internal/lifecycle"
	"dems/node/internal/state"
	"dems/quorum"
)

// duePeriod is how often a node looks whether it leads and something will be due. No hold is
// shorter, so the leader knows of each before its end.
const duePeriod = 250 * time.Millisecond

// maxOwnClockLag is how far the corrected clock of a node may be behind: Clock.Now corrects by whole minutes.
const maxOwnClockLag = 2 * time.Minute

// Timekeeper is the leader's part in holds and sales windows. It stamps batches with the confirmed
// time, and orders the end of what is due. A cluster that uses neither pays for one entry a day, which tells the
// state which events are over.
type Timekeeper struct {
	Raft  *lifecycle.Raft
	Clock *clock.Clock
	State interface {
		Voters() quorum.Voters
		NeedsTime() (level cluster.Level, needsTime bool)
		NextDue() (due time.Time, found bool)
		IsOutdated(now cluster.Time) bool
	}

	// The state says whether batches need a time, but only for the entries that it has applied.
	settled atomic.Uint64 // the term in which this node has applied all entries but the pending ones
	pending atomic.Int64  // proposals with commands of level 2 that are not applied yet

	salts salts
}

// propose has an entry appended, a batch with its stamp if it needs one.
func (k *Timekeeper) propose(
	ctx context.Context, member *election.Member, entry []byte, decoded *cluster.Entry,
) (*state.Response, error) {
	if !decoded.Time.IsZero() || decoded.Salt != 0 {
		return nil, cluster.NewReplicaError(cluster.BadRequest, errors.New("only the leader stamps entries"))
	}

	needs := decoded.Batch.Level()
	timed := feature.Has(needs, feature.BoxOffice)
	if timed {
		k.pending.Add(1)
		defer k.pending.Add(-1)
	}

	var err error
	switch decoded.Kind {
	case cluster.BatchEntry:
		entry, err = k.stamp(ctx, member, entry, needs)
	case cluster.RevocationEntry:
		err = k.requireLevel(ctx, member, "revocation", decoded.Revocation.Needs())
	}
	if err != nil {
		return nil, err
	}

	if decoded.Kind == cluster.BatchEntry {
		entry = k.salted(member, entry)
	}
	applied, err := member.Propose(ctx, entry)
	if err != nil {
		if timed { // it may still be applied
			k.settled.Store(0)
		}
		return nil, err
	}
	return applied.(*state.Response), nil // as state.Applier returns it
}

// requireLevel refuses an entry that needs a higher level than the cluster has: an older follower could not
// decode it and would stall, or would give it another meaning.
func (k *Timekeeper) requireLevel(ctx context.Context, member *election.Member, what string, needs cluster.Level) error {
	if err := k.settle(ctx, member); err != nil {
		return err
	}

	if level, _ := k.State.NeedsTime(); needs > level {
		return cluster.NewReplicaError(cluster.BadRequest,
			fmt.Errorf("the %s needs level %d, and the cluster has level %d", what, needs, level))
	}
	return nil
}

// stamp returns a batch as it is to be appended, unless it needs a higher level.
func (k *Timekeeper) stamp(
	ctx context.Context, member *election.Member, batch []byte, needs cluster.Level,
) ([]byte, error) {
	pending := k.pending.Load() > 0 // read first: a proposal leaves it only after it is applied or unsettled
	if err := k.requireLevel(ctx, member, "batch", needs); err != nil {
		return nil, err
	}

	level, needsTime := k.State.NeedsTime()
	if !feature.Has(level, feature.BoxOffice) || !needsTime && !pending {
		return batch, nil
	}

	now, err := k.Clock.Confirm(ctx, k.voters())
	if err != nil {
		return nil, err
	}
	return cluster.Stamp(batch, now), nil
}

// settle waits until this leader has applied the entries of former terms, and its own whose outcome
// it has not learned.
func (k *Timekeeper) settle(ctx context.Context, member *election.Member) error {
	term := member.Term()
	if k.settled.Load() == term {
		return nil
	}

	err := member.Barrier(ctx)
	if err != nil && cluster.KindOf(err) == cluster.UnknownOutcome { // of the barrier; the batch was not proposed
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

// Run orders the end of holds and waiting lists while this node leads, until ctx ends.
func (k *Timekeeper) Run(ctx context.Context) {
	for pause := duePeriod; wait.For(ctx, pause); {
		pause = duePeriod

		member := k.Raft.Member()
		if member.IsLeader() {
			pause = k.proposeTimeIfDue(ctx, member)
		}
	}
}

// proposeTimeIfDue orders one entry if something is due, or the state's time is outdated. It
// returns how long to wait before the next look.
func (k *Timekeeper) proposeTimeIfDue(ctx context.Context, member *election.Member) time.Duration {
	k.Clock.KeepFresh(ctx, k.voters())

	// The node's own clock only decides whether the voters are asked.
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
	case k.State.IsOutdated(now):
	case !found:
		return duePeriod
	case now.AtLeast.Before(due):
		return min(duePeriod, due.Sub(now.AtLeast))
	}

	if k.settle(ctx, member) != nil { // before that, the level may be a former one
		return duePeriod
	}
	entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.TimeEntry, Time: now})
	_, err = member.Propose(ctx, k.salted(member, entry))
	if err != nil {
		return duePeriod
	}
	return 0
}
