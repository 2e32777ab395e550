package resources

import (
	"syscall"

	"dems/cluster"
)

const (
	// diskFloor is the least reserve of a disk that is not tiny. It takes what arrives before the front ends know of
	// the shortage, and the cancellations after that.
	diskFloor = 64 << 20
	// snapshotCopies is how many snapshots are on the disk at once: two are kept while the next is written.
	snapshotCopies = 3
	// logHeadroom is what a snapshot always leaves to the Raft log.
	logHeadroom = 8 << 20
)

// Disk is the disk of a data folder. Its methods are safe for concurrent use.
type Disk struct {
	Dir          string
	NextSnapshot func() uint64 // estimates the bytes of a snapshot of the present state
	Snapshots    func() uint64 // returns the bytes of those on the disk, unfinished ones too
}

// Short returns "disk" if the reserve is touched, cluster.LogDisk if half of it is used up, and else "".
func (d *Disk) Short() string {
	left, all := space(d.Dir)
	return d.shortWith(left, all)
}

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

// IsLow reports whether the reserve is touched.
func (d *Disk) IsLow() bool { return d.Short() != "" }

// Fits reports whether some more bytes of a snapshot leave room for the Raft log.
func Fits(dir string, bytes int) bool {
	left, all := space(dir)
	return all == 0 || left >= uint64(bytes)+min(logHeadroom, reserve(all, diskFloor)/2)
}

// space returns the bytes of a folder's file system, 0 if they are not known.
func space(dir string) (left, all uint64) {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil {
		return 0, 0
	}
	return disk.Bavail * uint64(disk.Bsize), disk.Blocks * uint64(disk.Bsize)
}
