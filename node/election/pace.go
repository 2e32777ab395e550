package election

import (
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

const (
	// recentWrites is how many of the last writes show how fast a disk is. Less than fewWrites say nothing
	// about a follower.
	recentWrites = 8
	fewWrites    = 4
	// A disk is slow once more than half of these have taken slowWrite or longer, for slowSpell. It is fast
	// again when at most a quarter have. So neither a hiccup nor a disk near the limit changes much.
	slowWrite = 100 * time.Millisecond
	slowSpell = 3 * time.Second
	// A follower is faster than its leader if its slowest recent write, with the way there and back, is
	// fasterFactor times as fast as the leader's usual one.
	fasterFactor = 3
	// A follower whose disk holds entries up for busyWrite gets one message at a time.
	busyWrite = 2 * slowWrite
	// An idle disk that was slow is tried again after trialRest times its last write, and at least
	// minTrialRest. So few writes have to wait for a trial.
	trialRest    = 5
	minTrialRest = 250 * time.Millisecond
)

// durations are those of the last writes, oldest first.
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

// slow returns how many of the writes were slow, and how long these took together.
func (d durations) slow() (count int, sum time.Duration) {
	for _, took := range d {
		if took >= slowWrite {
			count, sum = count+1, sum+took
		}
	}
	return count, sum
}

// pace is how fast this node's disk writes. The zero value knows no write.
type pace struct {
	recent    durations
	slowSince time.Time // zero unless most writes are slow
	isSlow    bool
}

// add notes a write that has just ended.
func (p *pace) add(now time.Time, took time.Duration) {
	p.recent.add(took)

	switch count, sum := p.recent.slow(); {
	case count <= recentWrites/4:
		p.slowSince, p.isSlow = time.Time{}, false
	case count <= len(p.recent)/2:
	case p.slowSince.IsZero():
		p.slowSince = now.Add(-sum)
		fallthrough
	default:
		p.isSlow = p.isSlow || now.Sub(p.slowSince) >= slowSpell
	}
}

// rest returns how long the disk may be idle before it is tried. It reports false if the disk is known
// to be fast.
func (p *pace) rest() (rest time.Duration, isInDoubt bool) {
	if p.recent.slowest() < slowWrite {
		return 0, false
	}
	return max(trialRest*p.recent.last(), minTrialRest), true
}

// tryDisk writes to an idle disk that was slow, until the node is to stop. Otherwise an idle cluster
// would never learn that the disk is fast again, and would keep its long timeouts.
func (m *Member) tryDisk(log raft.LogStore) {
	for wait.For(m.config.Work, m.watchdog.untilTrial()) {
		if m.watchdog.untilTrial() <= 0 {
			// No entry has index 0, but the store commits as for any write. It reports a failure itself.
			_ = m.watchdog.write(func() error { return log.DeleteRange(0, 0) })
		}
	}
}

// followerPaces are the times that followers take to store this node's entries. A leader measures them
// itself, so they are known of every version. It is safe for concurrent use.
type followerPaces struct {
	mu   sync.Mutex
	term uint64
	of   map[raft.ServerID]followerPace // in that term
}

type followerPace struct {
	recent    durations     // with the way there and back
	roundTrip time.Duration // of the last heartbeat, which waits for no disk
}

// note takes the answer to a request that was sent at some time.
func (f *followerPaces) note(
	id raft.ServerID, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse, sent time.Time,
) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if !response.Success || request.Term < f.term {
		return
	}
	if request.Term > f.term || f.of == nil {
		f.term, f.of = request.Term, make(map[raft.ServerID]followerPace)
	}

	follower := f.of[id]
	switch {
	case len(request.Entries) > 0:
		follower.recent.add(time.Since(sent))
	case request.PrevLogEntry == 0:
		follower.roundTrip = time.Since(sent)
	}
	f.of[id] = follower
}

// isBusy reports whether a follower's last entries have waited long for its disk.
func (f *followerPaces) isBusy(id raft.ServerID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	follower := f.of[id]
	return follower.recent.last()-follower.roundTrip >= busyWrite
}

// least returns the least time that a follower took for its last few entries, 0 if it has stored fewer.
// Single slow answers say nothing about its disk: the network may have been cut.
func (f *followerPaces) least(id raft.ServerID) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()

	recent := f.of[id].recent
	if len(recent) < fewWrites {
		return 0
	}
	return min(slices.Min(recent[len(recent)-fewWrites:]), longestWrite)
}

// within returns those of some members that vote, and have stored their last entries of a term within a time each.
// The times of a node's former incarnations do not count: they are as old as its replacement.
func (f *followerPaces) within(term uint64, limit time.Duration, members []cluster.Member) (nodes []cluster.NodeID) {
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, member := range members {
		recent := f.of[ServerID(cluster.Incarnation{Node: member.ID, Number: member.Incarnation})].recent
		isFast := f.term == term && len(recent) >= fewWrites && recent.slowest() <= limit
		if isFast && member.Suffrage == cluster.Voter {
			nodes = append(nodes, member.ID)
		}
	}
	return nodes
}

// SlowDisk returns how long a write to the Raft log usually takes if this node's disk is slow, else 0.
func (m *Member) SlowDisk() time.Duration {
	if m == nil {
		return 0
	}
	return m.watchdog.slowDisk()
}

// FasterFollowers returns the followers that write much faster than this node, if it leads and its disk
// is slow.
func (m *Member) FasterFollowers() []cluster.NodeID {
	usual := m.SlowDisk()
	if usual == 0 || !m.IsLeader() {
		return nil
	}

	members := Members(m.raft.GetConfiguration().Configuration())
	return m.transport.followers.within(m.Term(), usual/fasterFactor, members)
}
