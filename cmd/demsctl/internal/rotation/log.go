package rotation

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"dems/cluster"
	"dems/internal/stored/logfile"
)

// maxAssumedBackup limits the guess for the size of a backup if none is known.
const maxAssumedBackup = 256 << 20

// Log prunes the log archive that continues a directory of backups. It never touches the newest hour.
type Log struct {
	Dir     string
	Backups string // the directory of the backups; "" if it is unknown
	// Shortened is called with each hour that is deleted early, for lack of space.
	Shortened func(hour string)

	space func(dir string) space // nil: spaceOf
}

// Prune deletes the files of the cluster id that no recoverable moment needs. Everything that no known backup
// covers stays. A Rotation prunes the files from before a restore.
func (l *Log) Prune(id cluster.ID) error {
	backups := l.checkedBackups(id)
	hours, err := logfile.Hours(l.Dir)
	if len(backups) == 0 || len(hours) == 0 {
		return err
	}

	rule := newLogRule(backups, nil, hours, time.Now())
	isCovered := func(name logfile.Name) bool { return name.Cluster == id && name.Last <= rule.covered }
	// The last hour shows where the archive continues, unless it is in the future.
	if last := len(hours) - 1; hours[last] <= rule.lastHour {
		hours = hours[:last]
	}
	for _, hour := range slices.DeleteFunc(hours, rule.keepsWhole) {
		_, failure := l.remove(hour, isCovered)
		err = errors.Join(err, failure)
	}
	return err
}

// MakeRoom returns an error if writing that many bytes could stop the sales of a node on the same disk, even after the
// oldest hours have been deleted.
func (l *Log) MakeRoom(id cluster.ID, bytes uint64) error {
	disk := l.measure()
	if disk.all == 0 {
		return nil
	}

	backups, size := l.soundBackups(id), min(disk.all/100, maxAssumedBackup)
	if len(backups) > 0 {
		size = backups[len(backups)-1].bytes
	}
	wanted := disk.wantedFor(size) + bytes
	if err := l.shrink(backups, wanted); err != nil {
		return err
	}

	// On a small disk, backups are deleted only until wanted bytes are free, so pausing at that mark would pause the log
	// nearly always. wanted includes at least disk.share() for the node's growth, and the log may use half of that.
	if free, needed := l.measure().free, wanted-disk.share()/2; free < needed {
		return fmt.Errorf("no space left for the log in %s: %d MiB are free, but %d are needed so that a node can keep "+
			"selling; enlarge the disk", l.Dir, free>>20, needed>>20+1)
	}
	return nil
}

// shrink deletes the oldest hours until wanted bytes are free. It keeps those since the newest of backups, and the
// files that continue any cluster's last backup, because all later files would be useless without them.
func (l *Log) shrink(backups []*file, wanted uint64) error {
	// Without a known backup, it assumes hourly ones.
	keepFrom := time.Now().Add(-time.Hour)
	if len(backups) > 0 {
		keepFrom = backups[len(backups)-1].at
	}

	latest := make(map[cluster.ID]*file)
	isDispensable := func(name logfile.Name) bool {
		base, isKnown := latest[name.Cluster]
		if !isKnown {
			base = furthest(l.checkedBackups(name.Cluster))
			latest[name.Cluster] = base
		}
		return base == nil || name.Last <= base.index()
	}

	hours, err := l.hoursBefore(keepFrom)
	for _, hour := range hours {
		if err != nil || l.measure().free >= wanted {
			break
		}
		var removed int
		if removed, err = l.remove(hour, isDispensable); removed > 0 {
			l.Shortened(hour)
		}
	}
	return err
}

func (l *Log) measure() space {
	if l.space == nil {
		return spaceOf(l.Dir)
	}
	return l.space(l.Dir)
}

// soundBackups returns the backups of the cluster id that are not marked as doubtful, oldest first.
func (l *Log) soundBackups(id cluster.ID) []*file {
	files, _ := list(l.Backups, time.Now()) // the directory does not exist before the first backup
	return withoutDoubtful(ofCluster(files, id.String()))
}

// checkedBackups is like soundBackups, but verifies those without a mark. Use it before deleting any log.
func (l *Log) checkedBackups(id cluster.ID) []*file {
	files := l.soundBackups(id)
	for _, f := range files {
		f.checkOnce()
	}
	return withoutDoubtful(files)
}

// hoursBefore returns the hours that ended before moment, except the newest, which shows where the archive continues.
func (l *Log) hoursBefore(moment time.Time) ([]string, error) {
	hours, err := logfile.Hours(l.Dir)
	if len(hours) == 0 {
		return nil, err
	}
	count, _ := slices.BinarySearch(hours[:len(hours)-1], logfile.HourOf(moment))
	return hours[:count], err
}

// remove deletes the files of hour for which matches is true, and then the directory if it is empty. A rotation and
// the continuous backup may both be doing that, so missing files are no error.
func (l *Log) remove(hour string, matches func(logfile.Name) bool) (removed int, err error) {
	dir := filepath.Join(l.Dir, hour)
	names, err := logfile.Names(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}

	for _, name := range names {
		if !matches(name) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, name.String())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return removed, err
		}
		removed++
	}
	_ = os.Remove(dir) // fails if other files are left
	return removed, nil
}

// shrinkLog deletes the oldest log until wanted bytes are free, if it shares the disk with the backups.
func (r *Rotation) shrinkLog(wanted uint64) error {
	var logs, backups syscall.Stat_t
	if syscall.Stat(r.LogDir, &logs) != nil || syscall.Stat(r.Dir, &backups) != nil || logs.Dev != backups.Dev {
		return nil
	}

	log := &Log{Dir: r.LogDir, Backups: r.Dir, space: func(string) space { return r.space(r.Dir) }}
	log.Shortened = func(string) { r.hasLost = true }
	return log.shrink(log.soundBackups(r.cluster), wanted)
}
