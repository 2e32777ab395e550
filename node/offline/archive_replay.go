package offline

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"dems/cluster"
	"dems/internal/stored/logfile"
	"dems/node/internal/refusals"
	"dems/node/internal/timeline"

	"github.com/hashicorp/raft"
)

var errTooLate = errors.New("the backup was taken after the requested moment")

// archiveReplay is a backup with later entries of a log archive applied to it.
type archiveReplay struct {
	recovery
	history    *timeline.History
	base       *baseBackup
	goal       uint64
	beganAt    time.Time // the time of the backup's last entry, or else of the backup
	hasApplied bool      // at least one entry was applied

	progress             // how far the state is right, as far as is known
	verified    progress // where its digest last matched the cluster's, or the backup
	isConfirmed bool     // a digest has matched
	differs     bool     // a digest has not
}

// progress is a position in the log. Unlike the index of a state, it also counts the entries that change nothing.
type progress struct {
	reached   uint64
	reachedAt time.Time
}

// replayFrom loads base, and applies the entries up to goal. If it can't get that far, the error is an *Obstacle. The
// result is nil only if the backup itself is unusable.
func (a *archive) replayFrom(ctx context.Context, base timeline.Backup, goal uint64) (*archiveReplay, error) {
	// A backup's own times may come from a wrong clock, so they count only where the log doesn't show its age.
	moment := a.details.Moment
	isDatedByLog := a.history.Has(base.ID.Index) || base.ID.Index < a.lastEarlier
	isTooLate := func(at time.Time) bool { return !moment.IsZero() && !isDatedByLog && !at.Before(moment) }
	// The name has the time at which the backup began, which spares loading most of those that are too late.
	if isTooLate(base.At) {
		return nil, errTooLate
	}
	loaded, machine, err := loadBase(ctx, base)
	if err != nil {
		return nil, err
	}
	if isTooLate(loaded.clock) {
		return nil, errTooLate
	}

	start := progress{base.ID.Index, loaded.clock}
	if base.At.After(start.reachedAt) {
		start.reachedAt = base.At
	}
	r := &archiveReplay{history: a.history, base: loaded, goal: goal, beganAt: start.reachedAt, progress: start, verified: start}
	r.machine = machine
	// A majority has executed every entry in an archive.
	if err := r.replay(ctx, r, formerFailures{executed: math.MaxUint64}, math.MaxUint64); err != nil {
		return r, err
	}
	if r.reached < goal {
		return r, a.gapAfter(r.reached)
	}
	return r, nil
}

// ReadEntries implements entrySource. It stops at r.goal or at a gap, and compares the state with each digest in the
// archive.
func (r *archiveReplay) ReadEntries(ctx context.Context, apply func(*raft.Log) error) error {
	// It begins with the backup's own last entry, which may have a digest too.
	return r.history.Read(ctx, r.reached, func(entry *logfile.Entry, state cluster.Digest) error {
		if entry.Index > r.goal {
			return errEnough
		}
		if err := r.amendOrigin(entry); err != nil {
			return err
		}
		if entry.Index > r.reached+1 {
			return errEnough
		}

		if entry.Index == r.reached {
			r.beganAt = entry.AppendedAt
		} else {
			r.hasApplied = true
			r.refusals = nil
			if entry.Refused > 0 {
				r.refusals = refusals.Notes{{Index: entry.Index, Term: entry.Term, Position: entry.Refused - 1}}
			}
			if err := apply(raftEntry(entry)); err != nil {
				return err
			}
		}
		r.progress = progress{entry.Index, entry.AppendedAt}
		return r.compare(state)
	})
}

// amendOrigin repeats what demsd restore has done to the backup, if entry shows that this has taken an index.
func (r *archiveReplay) amendOrigin(entry *logfile.Entry) error {
	if r.hasApplied || r.base.Cluster == r.history.Cluster || entry.Index != r.reached+2 {
		return nil
	}

	applied, err := r.machine.Amend(r.base.later, [16]byte{})
	r.segments.add(applied.Sealed)
	if err == nil && r.machine.Index() > r.reached {
		r.reached++ // the entry fails unless the result is the state that the cluster began with
	}
	return err
}

// compare returns an *Obstacle if the state doesn't have the digest want, unless that is zero.
func (r *archiveReplay) compare(want cluster.Digest) error {
	if want == (cluster.Digest{}) {
		return nil
	}
	if r.machine.Digest() == want {
		r.verified = r.progress
		r.isConfirmed = true
		return nil
	}

	path := r.history.From(r.reached)[0].Path
	cause := fmt.Sprintf("replaying %s gives the digest %s at entry %d, but the cluster had %s", path,
		r.machine.Digest(), r.reached, want)
	if file, err := logfile.Read(path); err == nil {
		cause += fmt.Sprintf("; the node that provided the file reported version %q, so try demsd recover of that version", file.Version)
	}
	r.differs = true
	r.progress = r.verified
	return &Obstacle{Before: r.reached + 1, Cause: cause, IsDamage: true}
}

// belongsToHistory reports false if the backup may be of another history that has entries at the same index.
func (r *archiveReplay) belongsToHistory() bool {
	index, h := r.base.ID.Index, r.history
	if r.base.Cluster != h.Cluster { // the cluster may have been restored from it, and has then got its ID in the replay
		return r.machine.Topology().Cluster == h.Cluster
	}

	isAfterFork := h.Fork != 0 && index >= h.Fork && (h.Has(index) || h.Has(index+1))
	return r.isConfirmed || !isAfterFork
}

// gapAfter returns the obstacle for a log that lacks the entry after index.
func (a *archive) gapAfter(index uint64) *Obstacle {
	cause := fmt.Sprintf("entries %d to %d are missing at the end of the log", index+1, a.end())
	if later := a.history.From(index + 1); len(later) > 0 {
		cause = fmt.Sprintf("entries %d to %d are missing from the log, before %s", index+1, later[0].After, later[0].Path)
	}
	for _, file := range a.unusable {
		if file.Name.Cluster == a.history.Cluster && file.Name.First <= index+1 && index < file.Name.Last {
			cause = file.Err.Error()
		}
	}
	return &Obstacle{Before: index + 1, Cause: cause, IsDamage: true}
}

func raftEntry(entry *logfile.Entry) *raft.Log {
	return &raft.Log{
		Index: entry.Index, Term: entry.Term, Type: raft.LogType(entry.Type), AppendedAt: entry.AppendedAt, Data: entry.Data,
	}
}
