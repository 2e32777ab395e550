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
	// Interval is how often a node looks at its disk, its memory and its progress.
	Interval = time.Second
	// It also looks after hurriedInterval if the state may have grown by hurriedBytes.
	hurriedInterval = 100 * time.Millisecond
	hurriedBytes    = 128 << 10
	// The reserve of a resource is one part in reserveShare, at most maxReserve. It is raised to the resource's
	// floor, but not beyond one part in floorShare.
	maxReserve   = 512 << 20
	reserveShare = 20
	floorShare   = 3
)

// Shortage remembers what is nearly used up. The status says it, so front ends refuse what makes the state grow.
// Its methods are safe for concurrent use.
type Shortage struct {
	Look          func() string // returns what is nearly used up now, as ShortOf does
	IsMemoryTight func() bool   // nil: it never is
	Logger        *slog.Logger

	last    atomic.Pointer[string]
	isTight atomic.Bool
	lasting condition.Condition
}

// Note looks again.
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

// Last returns what Note has found last, "" if nothing.
func (s *Shortage) Last() string {
	if last := s.last.Load(); last != nil {
		return *last
	}
	return ""
}

// Warnings returns the problem of a node whose memory is about to run short. It stops no sale.
func (s *Shortage) Warnings() []cluster.Problem {
	if !s.isTight.Load() {
		return nil
	}
	return []cluster.Problem{cluster.Problemf(cluster.LowMemory, "Its memory is filling up, and sales stop when it is "+
		"nearly full. Archive past events with demsctl event archive, or add memory.")}
}

// Run keeps looking until ctx ends. Size estimates the bytes of the state.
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

// ShortOf returns what is nearly used up on the machine of a disk, "" if nothing is.
func ShortOf(disk *Disk) string {
	if short := disk.Short(); short != "" {
		return short
	}
	if isScarce(memory.Own()) {
		return "memory"
	}
	return ""
}

// reserve returns how many of all bytes are kept for what does not make the state grow.
func reserve(all, floor uint64) uint64 {
	return max(min(all/reserveShare, maxReserve), min(all/floorShare, floor))
}
