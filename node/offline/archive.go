package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/node/internal/timeline"
)

// archive is one history of a log archive, with its backups.
type archive struct {
	history  *timeline.History
	unusable []timeline.Unusable
	hasLog   bool // there is a log file of any history, even a damaged one
	details  Details

	sequels     []*timeline.History // the other histories whose revocations and erasures count
	chosenAmong candidates          // set if history was chosen automatically
	lastEarlier uint64              // the index of the last entry before details.Moment, or 0
}

// RecoverFrom implements demsd recover. It is like Recover, but can also stop at a time, and can replay the files
// of demsctl snapshot follow onto a backup instead of reading a data directory.
func RecoverFrom(ctx context.Context, request Request, to io.Writer) (Recovered, Details, error) {
	if request.DataDir != "" {
		before, moment, err := cutInDirectory(ctx, request.DataDir, request.Before)
		if err != nil {
			return Recovered{}, Details{}, err
		}
		recovered, err := recoverDirectory(ctx, request, before, to)
		return recovered, Details{Moment: moment}, err
	}

	a := new(archive)
	recovered, err := a.recover(ctx, request, to)
	return recovered, a.details, err
}

func (a *archive) recover(ctx context.Context, request Request, to io.Writer) (Recovered, error) {
	if err := a.open(ctx, request); err != nil {
		return Recovered{}, err
	}
	if request.FindSpans {
		if err := a.findSpans(ctx); err != nil {
			return Recovered{}, err
		}
	}
	before, err := a.cut(ctx, request.Before)
	if err == nil {
		err = a.checkChoice(before)
	}
	if err != nil {
		return Recovered{}, err
	}

	goal := min(before-1, a.end())
	var sequels []*fsm.Sequel
	if !request.ForgetsLater {
		sequels = a.findSequels(ctx, goal)
	}

	r, err := a.rebuild(ctx, goal)
	if err == nil {
		err = cmp.Or(a.checkInvariants(ctx, r), a.checkReach(request))
	}
	if obstacle, found := errors.AsType[*Obstacle](err); found && obstacle.Before != 0 {
		if obstacle.LeftOut, err = a.describeLeftOut(ctx, obstacle.Before); err == nil {
			err = obstacle
		}
	}
	if err != nil {
		return Recovered{}, err
	}
	if !request.ForgetsLater {
		r.later = r.machine.Missed(sequels...)
		// The base may itself be a recovered backup, whose later log is gone. If the replay has continued with a cluster that
		// was restored from it, that restore has applied its list, or was told not to.
		if r.base.Cluster == a.history.Cluster || !r.hasApplied {
			r.later = r.machine.Outstanding(r.base.later.With(r.later))
		}
	}
	return a.finish(ctx, r, to)
}

// checkReach returns an *Obstacle if request expects entries beyond the last one that is known.
func (a *archive) checkReach(request Request) error {
	var cause string
	switch before := request.Before.Index; {
	case before > a.end()+1:
		cause = fmt.Sprintf("the files end at entry %d, but --before %d needs the entries up to %d", a.end(), before, before-1)
	case before == 0 && !a.hasLog:
		cause = request.Log + " contains no log files, so everything since the last backup is missing"
	default:
		return nil
	}
	return &Obstacle{Before: a.end() + 1, Cause: cause, IsDamage: true}
}

// open finds the files, and chooses the history.
func (a *archive) open(ctx context.Context, request Request) error {
	backups, err := a.findBackups(ctx, request.Backups)
	if err != nil {
		return fmt.Errorf("--backups: %w", err)
	}
	paths, err := timeline.Files(ctx, request.Log)
	if err != nil {
		return fmt.Errorf("--log: %w", err)
	}

	// Both flags may specify the same directory.
	paths = slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, backupjob.Extension) })
	scanned, err := timeline.Scan(ctx, paths, backups)
	if err != nil {
		return err
	}
	a.unusable = scanned.Unusable
	a.hasLog = slices.ContainsFunc(scanned.Histories, func(h *timeline.History) bool { return len(h.Parts) > 0 })
	for _, file := range a.unusable {
		a.hasLog = a.hasLog || file.Name != logfile.Name{}
		a.note("%v", file.Err)
	}

	if err := a.choose(ctx, scanned.Histories, request.History); err != nil {
		return err
	}
	if len(a.history.Parts) == 0 && a.hasLog {
		a.note("%s contains no log of this cluster, so everything since its last backup is missing", request.Log)
	}
	for _, part := range a.history.Parts {
		if part.Last < a.history.Last() && !a.history.Has(part.Last+1) {
			a.note("%v", a.gapAfter(part.Last))
		}
	}
	return nil
}

// note adds a finding, unless an earlier replay has already made it.
func (a *archive) note(format string, arguments ...any) {
	if text := fmt.Sprintf(format, arguments...); !slices.Contains(a.details.Findings, text) {
		a.details.Findings = append(a.details.Findings, text)
	}
}

// end returns the highest index that the cluster is known to have reached. It ignores a last file that is incomplete,
// which is normal if the server was lost during a copy.
func (a *archive) end() uint64 {
	readable := a.history.End()
	end := readable
	for _, file := range a.unusable {
		isCutOffTail := errors.Is(file.Err, logfile.ErrIncomplete) && file.Name.First <= readable+1
		if file.Name.Cluster == a.history.Cluster && !isCutOffTail {
			end = max(end, file.Name.Last)
		}
	}
	return end
}

// rebuild recreates the state after the entry at goal, from the newest backup that is usable for that.
func (a *archive) rebuild(ctx context.Context, goal uint64) (*archiveReplay, error) {
	var furthest *Obstacle // of a newer backup that has failed
	for _, base := range slices.Backward(a.history.Backups) {
		if base.ID.Index > goal {
			continue
		}

		r, err := a.replayFrom(ctx, base, goal)
		switch {
		case isFatal(ctx, err):
			return nil, err
		case errors.Is(err, errTooLate):
		case r == nil:
			a.note("%v", err)
		case !r.belongsToHistory():
			a.note("%s was not used, because no digest shows that it belongs to this history", base.Path)
		// No digest has confirmed the backup yet, so it may be the cause of the difference, and an older one may work.
		case r.differs && !r.isConfirmed:
			a.note("%s was not used: %v", base.Path, err)
			if furthest == nil && r.hasApplied {
				furthest, _ = errors.AsType[*Obstacle](err)
			}
		case err != nil && furthest != nil && r.reached < furthest.Before:
			return nil, furthest
		default:
			return r, err
		}
	}

	if furthest != nil {
		return nil, furthest
	}
	point := fmt.Sprint("entry ", goal)
	if moment := a.details.Moment; !moment.IsZero() {
		point = moment.Format(time.RFC3339)
	}
	return nil, fmt.Errorf("there is no usable backup up to %s, and the log is useful only with one: fetch older "+
		"backups too. The files reach %s", point, a.history)
}

// isFatal reports whether err says nothing about the file that caused it, so that trying another one could hide sales.
func isFatal(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || errors.Is(err, fs.ErrPermission) || errors.Is(err, cluster.ErrNewer))
}

// checkInvariants returns an *Obstacle if the state of r is broken in a way that raising capacities doesn't repair.
func (a *archive) checkInvariants(ctx context.Context, r *archiveReplay) error {
	r.settle()
	if r.breach == nil {
		return nil
	}

	r.machine = nil // two states may not fit into memory
	sound, err := bisect(r.base.ID.Index, r.reached, func(index uint64) (bool, error) {
		earlier, err := a.replayFrom(ctx, r.base.Backup, index)
		if err != nil {
			return false, err
		}
		earlier.settle()
		return earlier.breach == nil, nil
	})
	if err != nil {
		return err
	}
	return breachObstacle(r.breach, sound)
}

// finish writes the backup of r's state, and describes it.
func (a *archive) finish(ctx context.Context, r *archiveReplay, to io.Writer) (Recovered, error) {
	a.details.Base = r.base.Path
	a.details.LastEntry = r.reachedAt

	state := r.machine.Snapshot()
	recovered := describeState(state, r.raised)
	recovered.Head.Later = r.later
	lines, err := a.describeLeftOut(ctx, r.reached+1)
	if err != nil {
		return Recovered{}, err
	}
	for _, line := range lines {
		recovered.Notes = append(recovered.Notes, "left out: "+line)
	}
	if len(lines) > 0 {
		recovered.Notes = append(recovered.Notes, acknowledgedNote)
	}

	return recovered, writeBackup(&recovered.Head, state, to, func(w *backup.Writer) error {
		return r.base.copyHistory(ctx, w, backup.HistoryOf(state), r.segments.rebuilt)
	})
}

// describeLeftOut describes the writes from the index first on, and the gaps between them.
func (a *archive) describeLeftOut(ctx context.Context, first uint64) ([]string, error) {
	var (
		list leftOut
		gaps []string
	)
	next := first
	skipTo := func(index uint64) {
		if index > next {
			gaps = append(gaps, fmt.Sprintf("entries %d to %d, which are not in the log", next, index-1))
		}
		next = index + 1
	}

	err := a.history.Read(ctx, first, func(entry *logfile.Entry, _ cluster.Digest) error {
		skipTo(entry.Index)
		list.add(raftEntry(entry))
		return nil
	})
	skipTo(a.end() + 1)
	return append(gaps, list.summary()...), err
}

// findSpans replays the whole log, to find the periods that can be recovered. A backup that no log continues is only a
// single moment, and is not checked.
func (a *archive) findSpans(ctx context.Context) error {
	covered := uint64(0)
	for _, base := range a.history.Backups {
		if base.ID.Index < covered || !a.history.Has(base.ID.Index+1) {
			continue
		}

		r, err := a.replayFrom(ctx, base, a.history.Last())
		// After a hang, the replay's goroutine is still running, and may change r.
		if obstacle, found := errors.AsType[*Obstacle](err); found && obstacle.IsHang || isFatal(ctx, err) {
			return err
		}
		if err != nil {
			a.note("%v", err)
		}
		if r != nil && r.belongsToHistory() && r.reached > base.ID.Index {
			covered = r.reached
			a.details.Spans = append(a.details.Spans,
				Span{First: base.ID.Index, Last: r.reached, From: r.beganAt, Until: r.reachedAt})
		}
	}
	return nil
}

// cut returns the index of the first entry to leave out, which is beyond the log if there is none.
func (a *archive) cut(ctx context.Context, cut Cut) (before uint64, err error) {
	switch {
	case cut.Index != 0:
		return cut.Index, nil
	case cut.Time == nil:
		return math.MaxUint64, nil
	}

	zone := time.UTC
	if cut.NeedsZone() {
		if zone, err = a.latestZone(ctx); err != nil {
			return 0, err
		}
	}
	moment, err := momentIn(zone, cut)
	if err != nil {
		return 0, err
	}
	a.details.Moment = moment

	search := crossings{moment: moment}
	err = a.history.Read(ctx, 0, func(entry *logfile.Entry, _ cluster.Digest) error {
		search.add(entry.Index, entry.AppendedAt)
		return nil
	})
	if err != nil {
		return 0, err
	}
	a.lastEarlier = search.lastEarlier
	if before, err = search.only(); err != nil || before != 0 {
		return before, err
	}
	a.note("the log ends before %s, so --before leaves nothing out: check the time and its zone", moment.Format(time.RFC3339))
	return math.MaxUint64, nil
}

// latestZone returns the cities' common zone in the latest state that can be recreated.
func (a *archive) latestZone(ctx context.Context) (*time.Location, error) {
	r, err := a.rebuild(ctx, a.history.End())
	if obstacle, found := errors.AsType[*Obstacle](err); found {
		r, err = a.rebuild(ctx, obstacle.Before-1)
	}
	if err != nil {
		return nil, err
	}
	return commonZone(r.machine)
}
