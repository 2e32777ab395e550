package rotation

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"time"

	"dems/client"
	"dems/cluster"
	"dems/internal/stored/logfile"
)

// An ancestor of a cluster is one from which it was restored, directly or through others, and whose files have stopped
// arriving. An ancestor's backups age as if they were the cluster's own. But the restore may have left some of its sales
// behind, so its last backup and the log after it stay for keptMonths.
//
// Only the content of the backups proves a restore. Their times don't: the new, empty cluster of a lost server also
// begins when the old one ends, and so can that of a stranger who shares a destination.

// estate is what one cluster has left in a directory or a vault.
type estate struct {
	backups []*file   // oldest first, without those that are dated in the future
	log     []logCopy // may be empty
	last    time.Time // of the newest backup or hour of the log, even if that is in the future
}

// estatesOf sorts backups and log by cluster ID, and omits the clusters that have no backup up to now. Like ofCluster,
// it omits those without an ID.
func estatesOf(backups []*file, log map[string][]logCopy, now time.Time) map[string]*estate {
	estates := make(map[string]*estate)
	for _, f := range slices.SortedStableFunc(slices.Values(backups), func(a, b *file) int { return a.at.Compare(b.at) }) {
		if !f.at.After(now) && f.cluster != (cluster.ID{}).String() {
			if estates[f.cluster] == nil {
				estates[f.cluster] = &estate{log: log[f.cluster]}
			}
			estates[f.cluster].backups = append(estates[f.cluster].backups, f)
		}
		if e := estates[f.cluster]; e != nil {
			e.last = f.at
		}
	}

	for _, e := range estates {
		for _, each := range e.log {
			if at, _ := logfile.ParseHour(each.hour); at.After(e.last) {
				e.last = at
			}
		}
	}
	return estates
}

// newestFirst returns the IDs in estates, beginning with the cluster that has written last.
func newestFirst(estates map[string]*estate) []string {
	ids := slices.Sorted(maps.Keys(estates))
	slices.SortStableFunc(ids, func(a, b string) int { return estates[b].last.Compare(estates[a].last) })
	return ids
}

// fileReader calls read with the content of the backup at path.
type fileReader func(path string, read func(io.Reader) error) error

// ancestorsOf returns the IDs of a cluster's ancestors among estates, newest first. sound has the cluster's sound
// backups, oldest first.
func ancestorsOf(sound []*file, estates map[string]*estate, read fileReader) []string {
	// A cluster that has kept writing was not replaced. It is the original of a rehearsal, for example.
	ids := slices.DeleteFunc(newestFirst(estates), func(id string) bool {
		return len(sound) == 0 || id == sound[0].cluster || estates[id].last.After(sound[0].at)
	})
	if len(ids) == 0 {
		return nil
	}

	own, isKnown := lineageOf(sound, read)
	return slices.DeleteFunc(ids, func(id string) bool {
		other, isOtherKnown := lineageOf(estates[id].backups, read)
		return !isKnown || !isOtherKnown || !own.DescendsFrom(other)
	})
}

// lineageOf returns the lineage of the intact backup that has the latest sales. isKnown is false if there is none, or if
// a backup is unavailable, which may pass.
func lineageOf(backups []*file, read fileReader) (lineage client.Lineage, isKnown bool) {
	for _, f := range backups {
		if f.knownIndex == nil && isUnavailable(read(f.path, f.readIndex)) {
			return lineage, false
		}
	}

	for backups = slices.Clone(backups); len(backups) > 0; {
		latest := furthest(backups)
		err := read(latest.path, func(content io.Reader) (err error) {
			lineage, err = client.ReadBackupLineage(content)
			return err
		})
		if err == nil || isUnavailable(err) {
			return lineage, err == nil
		}
		backups = slices.DeleteFunc(backups, func(f *file) bool { return f == latest })
	}
	return lineage, false
}

// isUnavailable reports whether err means that a file could not be read, and not that it is damaged.
func isUnavailable(err error) bool {
	_, is := errors.AsType[*fs.PathError](err)
	return is
}

// hasExpired reports whether an ancestor's last files have been kept long enough. later has the sound backups of its
// descendants, oldest first. They must span keptMonths, and have a backup in as many months, so that a clock which
// jumps ahead deletes nothing.
func (e *estate) hasExpired(later []*file) bool {
	if len(later) == 0 || later[len(later)-1].at.Before(e.last.Add(time.Hour).AddDate(0, keptMonths, 0)) {
		return false
	}

	months := make(map[string]bool)
	for _, f := range later {
		months[f.at.Format(periods[monthly].layout)] = true
	}
	return len(months) >= keptMonths
}

// thinAncestors prunes the files of a cluster's ancestors in dir and in logDir, which may be "". sound has the sound
// backups that the cluster keeps, oldest first. check must find out whether a backup is doubtful.
func thinAncestors(ctx context.Context, dir, logDir string, sound []*file, check func(*file)) (done Thinned, err error) {
	backups, err := list(dir, endOfTime)
	if err != nil || len(sound) == 0 || len(ofCluster(backups, sound[0].cluster)) == len(backups) {
		return done, err
	}
	var log map[string][]logCopy
	if logDir != "" {
		if log, err = listLog(ctx, Directory(logDir)); err != nil {
			return done, err
		}
	}

	estates, later := estatesOf(backups, log, time.Now()), sound
	for _, id := range ancestorsOf(sound, estates, readFile) {
		ancestor := estates[id]
		for _, f := range ancestor.backups {
			if ctx.Err() != nil {
				return done, ctx.Err()
			}
			check(f)
		}
		weighBefore(ancestor.backups, later)

		// The paths of these backups include dir.
		kept, failure := ancestor.prune(ctx, ancestor.backups, later, Directory(""), Directory(logDir), &done)
		later, err = slices.Concat(kept, later), errors.Join(err, failure)
	}
	return done, err
}

// prune deletes the surplus ones of weighed, which are backups of e in the store backups, and the files in the store log
// that are no longer needed. later has the sound backups of the cluster's descendants, if it is an ancestor. prune
// returns the sound backups that it keeps. If there are none, it deletes nothing, unless the ancestor has expired.
func (e *estate) prune(ctx context.Context, weighed, later []*file, backups, log Store, done *Thinned) (sound []*file, _ error) {
	hasExpired := e.hasExpired(later)

	var unwanted, expired []string
	for _, f := range weighed {
		switch {
		case hasExpired || f.worth == surplus:
			unwanted = append(unwanted, f.path)
		case !f.isDoubtful:
			sound = append(sound, f)
		}
	}
	switch {
	case hasExpired:
		for _, each := range e.log {
			expired = append(expired, each.path)
		}
	case len(sound) == 0:
		return nil, nil
	default:
		expired = expiredCopies(e.log, sound, later)
	}

	// The log goes first, because nothing would recognise it as an ancestor's once the backups are gone.
	if err := log.Remove(ctx, expired); err != nil {
		return sound, err
	}
	done.Kept += len(e.backups) - len(unwanted)
	done.Deleted += len(unwanted)
	done.DeletedLog += len(expired)
	return sound, backups.Remove(ctx, unwanted)
}
