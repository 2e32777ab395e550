package resources

import (
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"dems/cluster"
)

const (
	// Interval is how often a node looks at its disk, its memory and its progress.
	Interval = time.Second
	// A resource is nearly used up when less than maxReserve and less than one part in reserveShare
	// is left. That is enough for what does not make the state grow, and for a snapshot.
	maxReserve   = 512 << 20
	reserveShare = 20
)

// Shortage remembers what is nearly used up. The status says it, so front ends refuse what makes the state grow.
// Its methods are safe for concurrent use.
type Shortage struct {
	Look   func() string // returns what is nearly used up now, as ShortOf does
	Logger *slog.Logger

	last atomic.Pointer[string]
}

// Note looks again.
func (s *Shortage) Note() {
	before, short := s.Last(), s.Look()
	s.last.Store(&short)
	if short != before {
		s.Logger.Warn("resource shortage changed", "short", short, "before", before)
	}
}

// Last returns what Note has found last, "" if nothing.
func (s *Shortage) Last() string {
	if last := s.last.Load(); last != nil {
		return *last
	}
	return ""
}

// ShortOf returns what is nearly used up where a data folder is, "" if nothing is.
func ShortOf(dir string) string {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err == nil && isScarce(disk.Bavail, disk.Blocks, uint64(disk.Bsize)) {
		if isScarce(2*disk.Bavail, disk.Blocks, uint64(disk.Bsize)) { // half of the reserve is used up
			return cluster.LogDisk
		}
		return "disk"
	}
	if ownMemory().isScarce() {
		return "memory"
	}
	return ""
}

// isScarce reports whether little is left of all there is, both counted in units of some bytes.
func isScarce(left, all, unit uint64) bool { return left*unit < min(all*unit/reserveShare, maxReserve) }
