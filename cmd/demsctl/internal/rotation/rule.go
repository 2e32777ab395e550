package rotation

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"dems/cluster"
	"dems/internal/stored/backupname"
)

const (
	// The rule keeps the last backup of each of so many seconds, days and months. Only periods with a backup count, so
	// neither a long pause nor a wrong clock empties the folder.
	keptNewest, keptDays, keptMonths = 48, 30, 12
	// The backups of the last essentialDays days that have one are the last that a full disk loses.
	essentialDays = 8
)

// worth says why the rule keeps a backup. A full disk loses the lowest first, which is also the soonest replaced.
type worth uint8

const (
	surplus worth = iota
	hourly
	daily
	monthly
	essential
)

var periods = [...]struct {
	layout string
	count  int
}{
	hourly: {time.DateTime, keptNewest}, daily: {time.DateOnly, keptDays}, monthly: {"2006-01", keptMonths},
	essential: {time.DateOnly, essentialDays},
}

// file is a backup in a folder.
type file struct {
	path     string
	at       time.Time
	cluster  string // its ID
	bytes    uint64
	isLinked bool // the file has another name, too

	// isDoubtful says that it may be less than it should be. Such a backup never takes the place of a sound one.
	isDoubtful bool
	isChecked  bool // if not, isDoubtful is not known yet
	worth      worth
}

// list returns the backups in dir, oldest first. It leaves out those that are dated after until: a clock was or is
// wrong, and they would displace today's.
func list(dir string, until time.Time) ([]*file, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	var files []*file
	for _, entry := range entries {
		at, id, isBackup := backupname.Parse(entry.Name())
		if !isBackup || at.After(until) || !entry.Type().IsRegular() {
			continue
		}
		info, err := entry.Info()
		if err != nil {
			return nil, err
		}

		f := &file{path: filepath.Join(dir, entry.Name()), at: at, cluster: id, bytes: uint64(info.Size())}
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			f.isLinked = stat.Nlink > 1
		}
		f.readMark()
		files = append(files, f)
	}
	return files, nil
}

// ofCluster returns those of files that are known to be of one cluster. Clusters without an ID cannot be told apart.
func ofCluster(files []*file, id string) []*file {
	if id == (cluster.ID{}).String() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(files), func(f *file) bool { return f.cluster != id })
}

// weigh sets the worth of the backups of one cluster. Sound ones are compared only with each other. Doubtful ones are
// compared with all, so they go as sound ones follow.
func weigh(files []*file) {
	applyRule(files)
	applyRule(slices.DeleteFunc(slices.Clone(files), func(f *file) bool { return f.isDoubtful }))
}

func applyRule(files []*file) {
	var covered [len(periods)][]string // the periods that have their backup
	for _, f := range slices.Backward(files) {
		f.worth = surplus
		for w := hourly; w <= essential; w++ {
			period := f.at.Format(periods[w].layout)
			if len(covered[w]) < periods[w].count && !slices.Contains(covered[w], period) {
				covered[w], f.worth = append(covered[w], period), w
			}
		}
	}
}

// removeSurplus deletes the backups of one cluster that the rule does not keep, and returns how many those were.
func removeSurplus(files []*file) (removed int, err error) {
	weigh(files)
	for _, f := range files {
		if f.worth != surplus {
			continue
		}
		if err := f.remove(); err != nil {
			return removed, err
		}
		removed++
	}
	return removed, nil
}

func (f *file) remove() error {
	if err := os.Remove(f.path); err != nil {
		return err
	}
	return f.removeMarks()
}
