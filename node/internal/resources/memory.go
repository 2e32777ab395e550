package resources

import (
	"slices"

	"dems/internal/program/memory"
)

// memoryFloor is the minimum reserve of memory, except on a very small machine (see reserve). The page cache counts as
// free memory, but a node thrashes unless its code and its Raft log stay cached. The rest of the reserve is for
// garbage, and for data that is copied on write during a snapshot.
const memoryFloor = 128 << 20

// isScarce reports whether the machine, or one of the process's control groups, has less than its reserve of memory
// left.
func isScarce(meter *memory.Meter) bool { return hasLessThan(meter, 1) }

// IsMemoryTight reports whether this process has less than twice its reserve of memory left.
func IsMemoryTight() bool { return hasLessThan(memory.Own(), 2) }

// hasLessThan reports whether the available memory of the machine, or of one of the process's control groups, is less
// than reserves times its reserve.
func hasLessThan(meter *memory.Meter, reserves uint64) bool {
	return slices.ContainsFunc(meter.Pools(), func(pool memory.Pool) bool {
		return pool.Available < reserves*reserve(pool.Total, memoryFloor)
	})
}
