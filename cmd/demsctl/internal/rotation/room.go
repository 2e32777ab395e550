package rotation

import (
	"cmp"
	"slices"
	"syscall"
	"time"
)

// space is the bytes of a file system. Some on the network do not know them, and have zeros.
type space struct {
	free, all uint64
	unused    uint64 // free, and what is reserved for root: it also grows while free stays at 0
}

func spaceOf(dir string) space {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil {
		return space{}
	}
	block := uint64(disk.Bsize)
	return space{free: uint64(disk.Bavail) * block, all: disk.Blocks * block, unused: disk.Bfree * block}
}

// share is a twentieth of the disk, up to 512 MiB.
func (s space) share() uint64 { return min(s.all/20, 512<<20) }

// leastFor returns the free bytes below which a node on this disk stops selling, if its backups have size bytes. That is
// its reserve, and room for its next snapshot, which is smaller than a backup.
func (s space) leastFor(size uint64) uint64 { return max(s.share(), min(s.all/3, 64<<20)) + size }

// wantedFor returns the free bytes that backups leave to that node. It may keep two more snapshots, and it has to grow
// until the next rotation. A backup that is being saved may borrow its own size from them.
func (s space) wantedFor(size uint64) uint64 {
	// Between snapshots the node overestimates the next three, each by up to five times 8 MiB of entries. On a tiny disk
	// that is more than the share.
	return s.leastFor(size) + 2*size + max(s.share(), min(12*size, 120<<20))
}

// victims returns the backups of one cluster that have to go for missing bytes, or false if all that may go are too few.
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

// dispensable returns the backups that a full disk may lose. It keeps the newest one, the newest sound one, and a sound
// one of today and of each of the seven days before. Those are days of the calendar: while no new backup fits, the old
// ones must come free. If the clock is ahead, they come free too early, but are still the last to go. It also keeps
// those that have another hard link, because deleting them frees nothing.
func dispensable(files []*file, now time.Time) []*file {
	var newestSound *file
	for _, f := range files {
		if !f.isDoubtful {
			newestSound = f
		}
	}

	firstDay := now.UTC().Truncate(24*time.Hour).AddDate(0, 0, 1-essentialDays)
	return slices.DeleteFunc(slices.Clone(files), func(f *file) bool {
		isOfThisWeek := f.worth == essential && !f.isDoubtful && !f.at.Before(firstDay)
		return f == files[len(files)-1] || f == newestSound || isOfThisWeek || f.isLinked
	})
}

// isExpendable reports whether a backup is no sound one that the rule keeps.
func (f *file) isExpendable() bool { return f.isDoubtful || f.worth == surplus }

// rank orders the backups that a full disk loses: all doubtful ones go before the first sound one that the rule keeps.
func (f *file) rank() worth {
	if f.isExpendable() {
		return f.worth
	}
	return essential + f.worth
}
