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

const (
	// recoverable is how far back any moment can be recovered.
	recoverable = 48 * time.Hour
	// keptLog is how long log files are kept. Recovery replays them from an earlier backup, and only one older backup
	// per day is kept, so the log must reach back at least a day further than recoverable.
	keptLog = recoverable + 26*time.Hour
	// maxAssumedBackup limits the guess for the size of a backup if none is known.
	maxAssumedBackup = 256 << 20
)

// Log prunes the log archive that continues a directory of backups. It deletes whole hours, and never the newest.
type Log struct {
	Dir     string
	Backups string // the directory of the backups; "" if it is unknown
	// Shortened is called with each hour that is deleted early, for lack of space.
	Shortened func(hour string)

	space func(dir string) space // nil: spaceOf
}

// Prune deletes the files of the cluster id that no recoverable moment needs. Like backups, the files from before a
// restore stay.
func (l *Log) Prune(id cluster.ID) error {
	keepFrom := time.Now().Add(-keptLog)
	// If backups have been failing, or the clock has jumped, recovery has to start from an even older one.
	if base := newestBefore(l.soundBackups(id), time.Now().Add(-recoverable)); base != nil && base.at.Before(keepFrom) {
		keepFrom = base.at
	}

	hours, err := l.hoursBefore(keepFrom)
	for _, hour := range hours {
		err = errors.Join(err, l.remove(hour, func(name logfile.Name) bool { return name.Cluster == id }))
	}
	return err
}

func newestBefore(files []*file, moment time.Time) *file {
	for _, f := range slices.Backward(files) {
		if f.at.Before(moment) {
			return f
		}
	}
	return nil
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

// shrink deletes the oldest hours until wanted bytes are free. It keeps those since the newest of backups, because all
// later files would be useless without them.
func (l *Log) shrink(backups []*file, wanted uint64) error {
	// Without a known backup, it assumes hourly ones.
	keepFrom := time.Now().Add(-time.Hour)
	if len(backups) > 0 {
		keepFrom = backups[len(backups)-1].at
	}

	hours, err := l.hoursBefore(keepFrom)
	for _, hour := range hours {
		if err != nil || l.measure().free >= wanted {
			break
		}
		l.Shortened(hour)
		err = l.remove(hour, func(logfile.Name) bool { return true })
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
	return slices.DeleteFunc(ofCluster(files, id.String()), func(f *file) bool { return f.isDoubtful })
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
func (l *Log) remove(hour string, matches func(logfile.Name) bool) error {
	dir := filepath.Join(l.Dir, hour)
	names, err := logfile.Names(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	for _, name := range names {
		if !matches(name) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, name.String())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	_ = os.Remove(dir) // fails if other files are left
	return nil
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
