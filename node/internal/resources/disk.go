package resources

import (
	"syscall"

	"dems/cluster"
)

const (
	// diskFloor is the minimum reserve, except on a very small disk (see reserve). It has room for the writes that
	// arrive before the front ends learn of the shortage, and for the cancellations that they still accept afterwards.
	diskFloor = 64 << 20
	// snapshotCopies is how many Raft snapshots can be on the disk together: two are kept while the next is written.
	snapshotCopies = 3
	// logHeadroom is how much space writing a snapshot must leave free for the Raft log. It is less on a very small
	// disk.
	logHeadroom = 8 << 20
)

// Disk is the file system that holds a data directory. Its methods are safe for concurrent use.
type Disk struct {
	Dir          string
	NextSnapshot func() uint64 // estimates the size of a Raft snapshot of the current state, in bytes
	Snapshots    func() uint64 // returns the total size of the snapshots on disk, including unfinished ones
}

// Short returns "disk" if the free space is less than the reserve plus the space that future snapshots will need. It
// returns cluster.LogDisk if less than half of the reserve is free, and "" if there is no shortage.
func (d *Disk) Short() string {
	left, all := space(d.Dir)
	return d.shortWith(left, all)
}

// shortWith is Short for a file system with all bytes, of which left are free. Existing snapshots count towards the
// space for snapshotCopies, because new ones replace them.
func (d *Disk) shortWith(left, all uint64) string {
	wanted, snapshots := reserve(all, diskFloor), snapshotCopies*d.NextSnapshot()
	switch {
	case all == 0 || left >= wanted+snapshots:
		return ""
	case left < wanted/2:
		return cluster.LogDisk
	case left < wanted+snapshots-min(snapshots, d.Snapshots()):
		return "disk"
	}
	return ""
}

// IsLow reports whether Short finds any shortage.
func (d *Disk) IsLow() bool { return d.Short() != "" }

// Fits reports whether bytes more of a snapshot can be written to dir, and still leave room for the Raft log.
func Fits(dir string, bytes int) bool {
	left, all := space(dir)
	return all == 0 || left >= uint64(bytes)+min(logHeadroom, reserve(all, diskFloor)/2)
}

// space returns the free and total bytes of the file system that holds dir. Both are 0 if they are unknown.
func space(dir string) (left, all uint64) {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil {
		return 0, 0
	}
	return disk.Bavail * uint64(disk.Bsize), disk.Blocks * uint64(disk.Bsize)
}
