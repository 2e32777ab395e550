package node

import (
	"bytes"
	"context"
	"os"
	"strconv"
	"syscall"
	"time"

	"dems/cluster"
	"dems/internal/wait"
)

const (
	// resourcesInterval is how often a node looks at its disk and memory.
	resourcesInterval = time.Second
	// A resource is nearly used up when less than maxReserve and less than one part in reserveShare
	// is left. That is enough for what does not make the state grow, and for a snapshot.
	maxReserve   = 512 << 20
	reserveShare = 20
)

// watchResources notes what is nearly used up, until ctx ends. The status says it, so front ends
// refuse what makes the state grow.
func (r *replica) watchResources(ctx context.Context) {
	for {
		short := r.config.ShortOf()
		if before := r.short.Swap(&short); short != *before {
			r.config.Logger.Warn("resource shortage changed", "short", short, "before", *before)
		}
		if !wait.For(ctx, resourcesInterval) {
			return
		}
	}
}

// shortOf returns what is nearly used up where a data folder is, "" if nothing is.
func shortOf(dir string) string {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err == nil && isScarce(disk.Bavail, disk.Blocks, uint64(disk.Bsize)) {
		if isScarce(2*disk.Bavail, disk.Blocks, uint64(disk.Bsize)) { // half of the reserve is used up
			return cluster.LogDisk
		}
		return "disk"
	}
	const group = "/sys/fs/cgroup/memory."
	limit := readNumber(group+"max", "") // 0 without a limit
	used := readNumber(group+"current", "") - readNumber(group+"stat", "inactive_file")
	if isScarce(readNumber("/proc/meminfo", "MemAvailable:"), readNumber("/proc/meminfo", "MemTotal:"), 1<<10) ||
		isScarce(limit-min(used, limit), limit, 1) {
		return "memory"
	}
	return ""
}

// isScarce reports whether little is left of all there is, both counted in units of some bytes.
func isScarce(left, all, unit uint64) bool { return left*unit < min(all*unit/reserveShare, maxReserve) }

// readNumber returns the number after a word in a file of the kernel, 0 if there is none.
func readNumber(path, word string) uint64 {
	data, _ := os.ReadFile(path) // not there on every system
	if _, rest, found := bytes.Cut(data, []byte(word)); found {
		if fields := bytes.Fields(rest); len(fields) > 0 {
			number, _ := strconv.ParseUint(string(fields[0]), 10, 64) // or "max"
			return number
		}
	}
	return 0
}
