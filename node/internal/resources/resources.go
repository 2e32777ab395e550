package resources

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/program/memory"
	"dems/internal/wait"
)

const (
	// Interval is how often a node checks its disk, its memory and its progress.
	Interval = time.Second
	// The disk and memory are checked as often as every hurriedInterval while the state grows quickly, which means by
	// hurriedBytes since the last check.
	hurriedInterval = 100 * time.Millisecond
	hurriedBytes    = 128 << 10
	// The reserve of a disk or of memory is 1/reserveShare of its size, but at most maxReserve. If that is less than
	// diskFloor or memoryFloor, it is raised to that minimum, but not above 1/floorShare of the size.
	maxReserve   = 512 << 20
	reserveShare = 20
	floorShare   = 3
)

// Shortage remembers which resource, if any, is nearly used up. The node reports that in its status, so that front ends
// can reject requests that would make the state grow. Its methods are safe for concurrent use.
type Shortage struct {
	Look          func() string // checks the resources, and returns a result like that of ShortOf
	IsMemoryTight func() bool   // reports whether to warn that memory is filling up; may be nil
	Logger        *slog.Logger

	last    atomic.Pointer[string]
	isTight atomic.Bool
	lasting condition.Condition // keeps a continuing shortage from being logged at every check
}

// Note checks the resources, stores the result for Last and Warnings, and logs a shortage or its end.
func (s *Shortage) Note() {
	before, short := s.Last(), s.Look()
	s.last.Store(&short)
	s.isTight.Store(short != "memory" && s.IsMemoryTight != nil && s.IsMemoryTight())

	if short == "" {
		s.lasting.Clear(s.Logger, "the node is no longer short of disk space or memory", "short", short, "before", before)
		return
	}

	what := "disk space"
	if short == "memory" {
		what = short
	}
	s.lasting.Report(s.Logger, slog.LevelWarn, "the node is nearly out of "+what+"; while a majority of the nodes is, "+
		"new bookings are rejected", "short", short, "before", before)
}

// Last returns the resource that was short at the last check, or "" if none was.
func (s *Shortage) Last() string {
	if last := s.last.Load(); last != nil {
		return *last
	}
	return ""
}

// Warnings returns a low_memory problem if memory is filling up, but is not short yet. Sales continue in that case.
func (s *Shortage) Warnings() []cluster.Problem {
	if !s.isTight.Load() {
		return nil
	}
	return []cluster.Problem{cluster.Problemf(cluster.LowMemory, "Its memory is filling up, and sales stop when it is "+
		"nearly full. Archive past events with demsctl event archive, or add memory.")}
}

// Run calls Note periodically until ctx is done. size estimates the size of the state in bytes.
func (s *Shortage) Run(ctx context.Context, size func() uint64) {
	s.Note()
	looked, sizeThen := time.Now(), size()

	for wait.For(ctx, hurriedInterval) {
		sizeNow := size()
		sizeThen = min(sizeThen, sizeNow)
		if time.Since(looked) >= Interval || sizeNow >= sizeThen+hurriedBytes {
			s.Note()
			looked, sizeThen = time.Now(), sizeNow
		}
	}
}

// ShortOf returns the result of disk.Short if that finds a shortage. Otherwise it returns "memory" if memory is nearly
// used up, or "".
func ShortOf(disk *Disk) string {
	if short := disk.Short(); short != "" {
		return short
	}
	if isScarce(memory.Own()) {
		return "memory"
	}
	return ""
}

// reserve returns the reserve for a resource of all bytes, with floor as the usual minimum. The reserve is left for
// work that does not make the state grow.
func reserve(all, floor uint64) uint64 {
	return max(min(all/reserveShare, maxReserve), min(all/floorShare, floor))
}
