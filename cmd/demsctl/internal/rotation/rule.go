package rotation

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"dems/client"
	"dems/cluster"
	"dems/internal/stored/backupjob"
)

const (
	// The retention rule keeps the newest backups, and the last backup of each recent day and month. Only days and
	// months that have a backup count, so neither a long pause nor a wrong clock empties the directory.
	keptNewest = 48
	keptDays   = 30
	keptMonths = 12

	// essentialDays is how many of the newest daily backups are the last to be deleted when the disk is full.
	essentialDays = 8
)

// worth is the strongest reason for which the retention rule keeps a backup. When the disk is full, backups of the
// lowest worth are deleted first. New backups also replace those soonest.
type worth uint8

const (
	surplus   worth = iota // not kept
	hourly                 // one of the keptNewest newest; backups are normally taken every hour
	daily                  // the last of its day
	monthly                // the last of its month
	essential              // one of the essentialDays newest daily backups, or the one with the latest sales
)

// periods defines how many periods keep a backup, for each worth. Two backups are in the same period if layout formats
// their times identically. The layout for hourly includes seconds, so every backup is a separate period.
var periods = [...]struct {
	layout string
	count  int
}{
	hourly: {time.DateTime, keptNewest}, daily: {time.DateOnly, keptDays}, monthly: {"2006-01", keptMonths},
	essential: {time.DateOnly, essentialDays},
}

// file is a backup in a directory.
type file struct {
	path     string
	at       time.Time
	cluster  string // the cluster ID
	bytes    uint64
	isLinked bool // the file has another hard link, so deleting it frees no space

	// isDoubtful is set if the backup may be damaged or incomplete. Otherwise the backup is sound.
	isDoubtful bool
	isChecked  bool // if not, isDoubtful is not known yet
	worth      worth

	knownIndex *uint64 // see index
}

// index returns the index of the backup's last entry, or 0 if that cannot be read. Unlike the time in the name, it
// doesn't depend on a clock.
func (f *file) index() uint64 {
	if f.knownIndex == nil && readFile(f.path, f.readIndex) != nil {
		return 0
	}
	return *f.knownIndex
}

// headReaders have buffers of the size that ReadBackupID would otherwise allocate for each of hundreds of files.
var headReaders = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 64<<10) }}

func (f *file) readIndex(content io.Reader) error {
	buffered := headReaders.Get().(*bufio.Reader)
	defer headReaders.Put(buffered)
	buffered.Reset(content)

	id, err := client.ReadBackupID(buffered)
	f.knownIndex = &id.Index
	return err
}

// furthest returns the last of the files with the highest index, or nil if there are none.
func furthest(files []*file) (found *file) {
	for _, f := range files {
		if found == nil || f.index() >= found.index() {
			found = f
		}
	}
	return found
}

func withoutDoubtful(files []*file) []*file {
	return slices.DeleteFunc(slices.Clone(files), func(f *file) bool { return f.isDoubtful })
}

// endOfTime is later than the time in any name.
var endOfTime = time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)

// list returns the backups in dir, oldest first. It omits those dated after until. They are the result of a wrong
// clock, and the retention rule would keep them instead of the backups that really are the newest.
func list(dir string, until time.Time) ([]*file, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	var files []*file
	for _, entry := range entries {
		at, id, isBackup := backupjob.ParseFileName(entry.Name())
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

// ofCluster returns the files that belong to the cluster id. It returns none for the zero ID, because clusters
// without an ID cannot be told apart.
func ofCluster(files []*file, id string) []*file {
	if id == (cluster.ID{}).String() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(files), func(f *file) bool { return f.cluster != id })
}

// weigh sets the worth of files, the backups of one cluster.
func weigh(files []*file) { weighBefore(files, nil) }

// weighBefore is weigh for a cluster whose descendants have the sound backups later, which may be empty. The first pass
// covers all files, so a doubtful backup becomes surplus as newer ones arrive. The second pass rates the sound ones
// again without the others, so a doubtful backup never makes a sound one surplus.
func weighBefore(files, later []*file) {
	applyRule(files, later)
	applyRule(withoutDoubtful(files), later)
}

// applyRule sets the worth of files, which are followed by later. Both are sorted oldest first. The newest backup of a
// period represents it. For example, the last backup of 31 March represents both that day and March, and gets the
// higher worth.
func applyRule(files, later []*file) {
	var covered [len(periods)][]string // the periods that a newer backup already represents
	rate := func(f *file) (highest worth) {
		for w := hourly; w <= essential; w++ {
			period := f.at.Format(periods[w].layout)
			if len(covered[w]) < periods[w].count && !slices.Contains(covered[w], period) {
				covered[w], highest = append(covered[w], period), w
			}
		}
		return highest
	}

	for _, f := range slices.Backward(later) {
		rate(f)
	}
	for _, f := range slices.Backward(files) {
		f.worth = rate(f)
	}

	// The last backup stays even if a descendant's backups cover its periods. If the clock was behind, or the cluster was
	// rolled back, the one with the latest sales has an older name.
	if len(files) > 0 {
		files[len(files)-1].worth = essential
		furthest(files).worth = essential
	}
}

// removeSurplus deletes the files that the retention rule does not keep. They must all belong to one cluster.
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

// soundKept returns the files that are sound, and that the retention rule keeps. They must have been weighed.
func soundKept(files []*file) []*file {
	return slices.DeleteFunc(slices.Clone(files), (*file).isExpendable)
}

func (f *file) remove() error {
	if err := os.Remove(f.path); err != nil {
		return err
	}
	return f.removeMarks()
}
