package election

import (
	"slices"
	"time"

	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

const (
	// recentWrites is how many of the last writes are used to judge the speed of a disk.
	recentWrites = 8
	// A disk counts as slow once more than half of its recent writes have taken at least slowWrite, for a period of
	// slowSpell. It counts as fast again when at most a quarter of them have. The gap between the two keeps a brief
	// delay, or a disk near the limit, from switching between fast and slow.
	slowWrite = 100 * time.Millisecond
	slowSpell = 3 * time.Second
	// An idle disk with a slow recent write gets a timing write after timingRest times the duration of its last write,
	// but no sooner than minTimingRest. Few real writes therefore have to wait for one.
	timingRest    = 5
	minTimingRest = 250 * time.Millisecond
)

// durations holds the durations of up to recentWrites writes, oldest first.
type durations []time.Duration

func (d *durations) add(took time.Duration) {
	if len(*d) == recentWrites {
		*d = slices.Delete(*d, 0, 1)
	}
	*d = append(*d, took)
}

func (d durations) slowest() time.Duration {
	if len(d) == 0 {
		return 0
	}
	return slices.Max(d)
}

func (d durations) last() time.Duration {
	if len(d) == 0 {
		return 0
	}
	return d[len(d)-1]
}

func (d durations) median() time.Duration { return slices.Sorted(slices.Values(d))[len(d)/2] }

// slow returns how many of the writes were slow, and how long those took together.
func (d durations) slow() (count int, sum time.Duration) {
	for _, took := range d {
		if took >= slowWrite {
			count, sum = count+1, sum+took
		}
	}
	return count, sum
}

// pace tracks how fast this node's disk writes. The zero value has seen no write.
type pace struct {
	recent    durations
	slowSince time.Time // when the current period of mostly slow writes began, or zero
	isSlow    bool      // that period has lasted for slowSpell
}

// add records a write that has ended at now.
func (p *pace) add(now time.Time, took time.Duration) {
	p.recent.add(took)

	switch count, sum := p.recent.slow(); {
	case count <= recentWrites/4:
		p.slowSince, p.isSlow = time.Time{}, false
	case count <= len(p.recent)/2: // between the two thresholds, nothing changes
	case p.slowSince.IsZero():
		p.slowSince = now.Add(-sum) // the slow writes so far count towards the period
		fallthrough
	default:
		p.isSlow = p.isSlow || now.Sub(p.slowSince) >= slowSpell
	}
}

// rest returns how long the disk may be idle before it gets a timing write. isInDoubt is false if all recent writes
// were fast, so that none is needed.
func (p *pace) rest() (rest time.Duration, isInDoubt bool) {
	if p.recent.slowest() < slowWrite {
		return 0, false
	}
	return max(timingRest*p.recent.last(), minTimingRest), true
}

// tryDisk makes timing writes to an idle disk that was slow, until the node stops. Otherwise an idle cluster would
// never learn that the disk is fast again, and would keep its long timeouts.
func (m *Member) tryDisk(log raft.LogStore) {
	for wait.For(m.config.Work, m.watchdog.untilTimingWrite()) {
		if m.watchdog.untilTimingWrite() <= 0 {
			m.makeTimingWrite(log)
		}
	}
}

// makeTimingWrite makes a timing write: it has the watchdog measure a write to log that changes nothing.
func (m *Member) makeTimingWrite(log raft.LogStore) {
	// No entry has index 0, so this deletes nothing, but the store syncs as for any write. The store reports a failure
	// to the node itself.
	_ = m.watchdog.write(func() error { return log.DeleteRange(0, 0) })
}

// SlowDisk returns how long a write to the Raft log usually takes if this node's disk is slow, and otherwise 0.
func (m *Member) SlowDisk() time.Duration {
	if m == nil {
		return 0
	}
	return m.watchdog.slowDisk()
}
