package rotation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"time"

	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
)

// Vault holds the copies of backups and of the log, from any number of servers and clusters.
type Vault struct {
	Backups, Log Store
	Warn         func(error) // is called for each backup that is doubtful or unreadable, and for a rollback
}

// Thinned counts what Vault.Thin has done.
type Thinned struct {
	Kept, Deleted int // backups
	DeletedLog    int // log files
}

// logCopy is a log file in a Store.
type logCopy struct {
	path, hour string
	last       uint64
}

// Thin prunes each cluster's files separately, by the rules of a server (rule.go, log_rule.go, ancestors.go). The files
// of a new server therefore never displace those of a lost one.
func (v *Vault) Thin(ctx context.Context) (done Thinned, err error) {
	estates, err := v.listEstates(ctx)
	if err != nil {
		return done, err
	}
	read := func(path string, read func(io.Reader) error) error { return v.Backups.Read(ctx, path, read) }

	remaining := maps.Clone(estates)
	for _, id := range newestFirst(estates) {
		if remaining[id] == nil { // it was pruned as an ancestor
			continue
		}
		delete(remaining, id)

		sound, failure := v.thinCluster(ctx, estates[id], nil, &done)
		err = errors.Join(err, failure)
		if !isReplaced(estates, id) { // otherwise the operator has already chosen which history to keep
			warnOfRollback(sound, v.Warn)
		}

		later := sound
		for _, ancestor := range ancestorsOf(sound, remaining, read) {
			delete(remaining, ancestor)
			kept, failure := v.thinCluster(ctx, estates[ancestor], later, &done)
			later, err = slices.Concat(kept, later), errors.Join(err, failure)
		}
	}
	return done, err
}

// isReplaced reports whether the backups of another cluster begin after the last one of id, as they do after a restore.
func isReplaced(estates map[string]*estate, id string) bool {
	own := estates[id].backups
	for _, other := range estates {
		if other.backups[0].at.After(own[len(own)-1].at) {
			return true
		}
	}
	return false
}

// listEstates returns the files of each cluster.
func (v *Vault) listEstates(ctx context.Context) (map[string]*estate, error) {
	names, err := v.Backups.List(ctx)
	if err != nil {
		return nil, err
	}
	var backups []*file
	for _, name := range names {
		if at, id, isBackup := backupjob.ParseFileName(path.Base(name)); isBackup {
			backups = append(backups, &file{path: name, at: at, cluster: id})
		}
	}

	log, err := listLog(ctx, v.Log)
	if err != nil {
		return nil, err
	}

	estates := estatesOf(backups, log, time.Now())
	if len(estates) == 0 {
		return nil, fmt.Errorf("%s %w", v.Backups, errNoCopies)
	}
	if len(log) == 0 {
		v.Warn(fmt.Errorf("%s contains no log files", v.Log))
	}
	return estates, nil
}

// listLog returns the log files of each cluster in store.
func listLog(ctx context.Context, store Store) (map[string][]logCopy, error) {
	names, err := store.List(ctx)
	log := make(map[string][]logCopy)
	for _, name := range names {
		hour := path.Base(path.Dir(name))
		_, isInHour := logfile.ParseHour(hour)
		if parsed, isLog := logfile.ParseName(path.Base(name)); isLog && isInHour {
			id := parsed.Cluster.String()
			log[id] = append(log[id], logCopy{path: name, hour: hour, last: parsed.Last})
		}
	}
	return log, err
}

// thinCluster prunes the files of one cluster, and returns the sound backups that it keeps. For later, see estate.prune.
func (v *Vault) thinCluster(ctx context.Context, e *estate, later []*file, done *Thinned) (sound []*file, _ error) {
	sound, err := e.prune(ctx, v.weighReadable(ctx, slices.Clone(e.backups), later), later, v.Backups, v.Log, done)
	if len(sound) == 0 && !e.hasExpired(later) {
		return nil, fmt.Errorf("no backup of the cluster %s in %s is reliable, so none of its files was deleted: check the "+
			"command that copies them", e.backups[0].cluster, v.Backups)
	}
	return sound, err
}

// weighReadable sets the worth of backups, and returns those that can be read. The others are neither deleted nor
// relied on, because the cause may be a passing one.
func (v *Vault) weighReadable(ctx context.Context, backups, later []*file) []*file {
	backups = slices.DeleteFunc(backups, func(f *file) bool { return !v.examine(ctx, f, f.readIndex) })
	for {
		weighBefore(backups, later)
		next := nextToCheck(backups)
		if next < 0 {
			return backups
		}

		backups[next].isChecked = true
		isReadable := v.examine(ctx, backups[next], func(content io.Reader) error {
			_, doubt := checkContent(content)
			return doubt
		})
		if !isReadable {
			backups = slices.Delete(backups, next, next+1)
		}
	}
}

// examine calls check with the content of f, which is doubtful if that fails.
func (v *Vault) examine(ctx context.Context, f *file, check func(io.Reader) error) (isReadable bool) {
	err := v.Backups.Read(ctx, f.path, check)
	if err != nil {
		f.isDoubtful = true
		v.Warn(fmt.Errorf("%s: %w; nothing is deleted in its favour", f.path, err))
	}
	return !isUnavailable(err)
}

// nextToCheck returns the position of an unchecked backup in whose favour other files would be deleted, or -1. Checking
// all of them would download the whole vault every day.
func nextToCheck(backups []*file) int {
	latest := furthest(withoutDoubtful(backups))
	return slices.IndexFunc(backups, func(f *file) bool {
		if f.isChecked || f.isDoubtful || f.worth == surplus {
			return false
		}
		layout := periods[f.worth].layout
		displaces := func(other *file) bool {
			return other.worth == surplus && other.at.Format(layout) == f.at.Format(layout)
		}
		return f == latest || slices.ContainsFunc(backups, displaces)
	})
}

// expiredCopies returns the paths of the files in log that are no longer needed beside backups. The end of the log
// always stays, because recovery would take a missing log for lost sales. For later, see newLogRule.
func expiredCopies(log []logCopy, backups, later []*file) (paths []string) {
	var hours []string
	var end uint64
	for _, each := range log {
		hours = append(hours, each.hour)
		end = max(end, each.last)
	}

	rule := newLogRule(backups, later, slices.Compact(hours), time.Now())
	for _, each := range log {
		if !rule.keepsWhole(each.hour) && each.last <= rule.covered && each.last < end {
			paths = append(paths, each.path)
		}
	}
	return paths
}
