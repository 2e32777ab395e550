package quorum

import "time"

// Every write passes through the leader alone, so no vote shows that a leader drops or delays it. Instead, the followers
// time the writes that a front end finds slow. Stopwatch measures how late a write is, Complaints turns such delays into
// a follower's complaint, and Deposals remembers the leaders that a majority has complained about.

const (
	// SlowMargin is the delay from which a write counts as late.
	SlowMargin = 200 * time.Millisecond
	// FailureMargin is the delay from which a write counts as failed.
	FailureMargin = time.Second

	// allowanceFactor times a follower's own Effort is how long a correct leader may take.
	allowanceFactor = 3
	// writesPerCommit is how many consecutive disk writes an entry needs: the leader's, and then the follower's.
	writesPerCommit = 2
	// byteTime is how long one byte of an entry may take to cross the network and to be decoded: 10 MB a second.
	byteTime = 100 * time.Nanosecond
	// strainLimit is the allowance, without the network's share, from which a follower counts as strained.
	strainLimit = 100 * time.Millisecond
)

// Effort is what a follower knows about the cost of a write, from measurements that the leader's handling of writes
// cannot inflate.
type Effort struct {
	RoundTrip    time.Duration // of a packet to the leader
	Bytes        int           // of the write
	Disk         time.Duration // of a usual write to the follower's log, or of the running one if that is slower
	Execution    time.Duration // of the slowest recent or running execution of entries
	Pause        time.Duration // for which the follower's process has just been held up
	IsBacklogged bool          // committed entries are waiting for the follower's state machine
}

// Allowance returns how long a correct leader may take to get a write executed, on a machine like the follower's.
func (e Effort) Allowance() time.Duration {
	network := e.RoundTrip + time.Duration(e.Bytes)*byteTime
	return allowanceFactor * (network + writesPerCommit*e.Disk + e.Execution + e.Pause)
}

// Delay is the time that a leader has added to a write.
type Delay struct {
	Excess time.Duration // beyond the allowance; negative if the write is on time
	// IsStrained says that the follower was slow itself. The cluster is then probably overloaded, and another leader would
	// do no better.
	IsStrained bool
}

// Stopwatch times one write on a follower.
type Stopwatch struct {
	Started   time.Time     // when the follower gave the write to the leader
	Tolerance time.Duration // how long the operator allows any node to pause

	allowance  time.Duration // the largest since Started, because a write that was held up once stays late
	isStrained bool
	backlog    time.Time // when the current backlog was first seen; zero if there is none
}

// Read returns the delay of the write at now. The caller calls it regularly, with the follower's current effort.
func (s *Stopwatch) Read(now time.Time, effort Effort) Delay {
	// A backlog counts as one long execution. The allowance then grows faster than time passes, so a follower that may
	// have the write in its own queue never blames the leader.
	switch {
	case !effort.IsBacklogged:
		s.backlog = time.Time{}
	case s.backlog.IsZero():
		s.backlog = now
	default:
		effort.Execution = max(effort.Execution, now.Sub(s.backlog))
	}
	s.allowance = max(s.allowance, effort.Allowance())

	// Neither distance nor size is a sign of overload.
	effort.RoundTrip = 0
	effort.Bytes = 0
	s.isStrained = s.isStrained || effort.Allowance() >= strainLimit

	return Delay{Excess: now.Sub(s.Started) - s.allowance - s.Tolerance, IsStrained: s.isStrained}
}
