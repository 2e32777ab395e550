package resources

import (
	"slices"

	"dems/internal/program/memory"
)

// memoryFloor is the least reserve of memory that is not tiny. Page cache counts as free, but a node needs some of it
// for its code and its Raft log, or it thrashes. The rest is for garbage, and for the copies during a snapshot.
const memoryFloor = 128 << 20

// isScarce reports whether the machine or one of the control groups has nearly no memory left.
func isScarce(meter *memory.Meter) bool { return hasLessThan(meter, 1) }

// IsMemoryTight reports whether this process has less than twice its reserve of memory left.
func IsMemoryTight() bool { return hasLessThan(memory.Own(), 2) }

// hasLessThan reports whether the machine or one of the control groups has less memory left than so many reserves.
func hasLessThan(meter *memory.Meter, reserves uint64) bool {
	return slices.ContainsFunc(meter.Pools(), func(pool memory.Pool) bool {
		return pool.Available < reserves*reserve(pool.Total, memoryFloor)
	})
}
