package rotation

import (
	"cmp"
	"slices"
	"syscall"
	"time"
)

// space is the free and total size of a file system, in bytes. Some network file systems report only zeros.
type space struct {
	free, all uint64
	unused    uint64 // free plus the unused part of root's reserve, so it can grow while free stays at 0
}

func spaceOf(dir string) space {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil {
		return space{}
	}
	block := uint64(disk.Bsize)
	return space{free: uint64(disk.Bavail) * block, all: disk.Blocks * block, unused: disk.Bfree * block}
}

// share returns a twentieth of the disk, up to 512 MiB. The safety margins below are based on it.
func (s space) share() uint64 { return min(s.all/20, 512<<20) }

// leastFor returns the free space below which a node on this disk stops selling, if a backup has size bytes. That is
// the node's reserve, plus room for its next Raft snapshot, which is smaller than a backup.
func (s space) leastFor(size uint64) uint64 { return max(s.share(), min(s.all/3, 64<<20)) + size }

// wantedFor returns the free space that backups should leave for a node on this disk. It adds room for two more Raft
// snapshots to leastFor, and for the node's growth until the next rotation. A backup that is being saved may
// temporarily use size bytes of it.
func (s space) wantedFor(size uint64) uint64 {
	// Between Raft snapshots, the node overestimates the size of each of the next three by up to five times the 8 MiB
	// of new log entries: 3 × 5 × 8 = 120 MiB. On a tiny disk, that is more than s.share().
	return s.leastFor(size) + 2*size + max(s.share(), min(12*size, 120<<20))
}

// victims chooses which of files, the backups of one cluster, to delete in order to free missing bytes. It takes the
// least valuable first. areEnough is false if even all the dispensable ones would free too little.
func victims(files []*file, missing uint64) (chosen []*file, areEnough bool) {
	weigh(files)
	candidates := dispensable(files, time.Now())
	slices.SortStableFunc(candidates, func(a, b *file) int { return cmp.Compare(a.rank(), b.rank()) })

	for _, f := range candidates {
		if missing == 0 {
			break
		}
		chosen, missing = append(chosen, f), missing-min(missing, f.bytes)
	}
	return chosen, missing == 0
}

// dispensable returns the backups that may be deleted when the disk is full. It protects the newest one, the newest
// sound one by time and by index, and a sound one from today and from each of the previous seven days. It also skips
// those that have another hard link, because deleting them frees nothing.
//
// The days are counted back from now, and not among the days that have a backup. Otherwise, old backups would stay
// protected forever once no new one fits. If the clock is ahead, they lose their protection too early, but are still
// deleted last.
func dispensable(files []*file, now time.Time) []*file {
	var newestSound *file
	for _, f := range files {
		if !f.isDoubtful {
			newestSound = f
		}
	}

	latest := furthest(withoutDoubtful(files))
	firstDay := now.UTC().Truncate(24*time.Hour).AddDate(0, 0, 1-essentialDays)
	return slices.DeleteFunc(slices.Clone(files), func(f *file) bool {
		isOfThisWeek := f.worth == essential && !f.isDoubtful && !f.at.Before(firstDay)
		return f == files[len(files)-1] || f == newestSound || f == latest || isOfThisWeek || f.isLinked
	})
}

// isExpendable reports whether the backup is doubtful, or is not needed by the retention rule.
func (f *file) isExpendable() bool { return f.isDoubtful || f.worth == surplus }

// rank orders backups for deletion, lowest first. All expendable ones come before the others, and each group is ordered
// by worth.
func (f *file) rank() worth {
	if f.isExpendable() {
		return f.worth
	}
	return essential + f.worth
}
