package memory

import "math"

const (
	// A budget leaves one part in headroomShare of a pool free, within these bounds. That is two and a half times a
	// node's reserve. A node raises the alarm when less than twice its reserve is free, and stops selling below one.
	headroomShare = 8
	leastHeadroom = 320 << 20
	mostHeadroom  = 1280 << 20

	// On a machine that is too full for that headroom, a budget is one part in fullShare of what others don't use.
	fullShare = 3
)

// Budget returns how many bytes this process can use in total, and still leave room for a node on the same machine. It
// follows what other processes and the kernel use, but not what this process uses. It is math.MaxInt64 if memory can't
// be measured.
func (m *Meter) Budget() int64 {
	own, budget := m.used(), uint64(math.MaxInt64)
	for _, pool := range m.Pools() {
		usable := min(own+pool.Available, pool.Total)
		headroom := min(max(pool.Total/headroomShare, leastHeadroom), mostHeadroom)
		budget = min(budget, max(usable-min(usable, headroom), usable/fullShare))
	}
	return int64(budget)
}
