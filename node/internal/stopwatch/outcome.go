package stopwatch

import (
	"context"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// stallTime is the response time from which a leader counts as having stalled.
	stallTime = quorum.FailureMargin / 2
	// hangTime is how long after the cure a call must still be open to count as hanging.
	hangTime = 4 * time.Second
)

// conclude finds out what the end of the term of t has shown, given that the task of t was overdue.
func (j *Judge) conclude(ctx context.Context, t *timer) {
	if !j.isCured(ctx, t) {
		return
	}
	j.setOutcome(t, cluster.Cured)

	// A leader that always responded promptly was running, and didn't do its work. One that never responds hangs. In
	// between, it has stalled once or was overloaded, which can happen to any machine.
	wait.Signal(t.responded).Wait(ctx, hangTime+j.config.Tolerance)
	if wait.IsClosed(t.responded) && t.wasHeldUp {
		return
	}

	// A node that doesn't respond at all may be frozen or cut off.
	if _, err := j.ask(ctx, t.leader.Leader, cluster.Complaint{}); err == nil {
		j.setOutcome(t, cluster.ProvenFaulty)
	}
}

func (j *Judge) setOutcome(t *timer, outcome cluster.DeposalOutcome) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.deposals.Conclude(t.leader, outcome)
}

// isCured reports whether a later leader gets the task of t done promptly. A slow success is no cure: if all nodes
// delayed writes, each deposal would then justify the next.
func (j *Judge) isCured(ctx context.Context, t *timer) bool {
	member := j.config.Raft.Member()
	ctx, cancel := context.WithTimeout(ctx, j.timerLife())
	defer cancel()

	term, watch := member.Term(), quorum.Stopwatch{Started: time.Now()}
	for wait.Signal(t.done).Wait(ctx, readInterval) {
		leader := member.Leader()
		if leader == "" || member.Term() != term {
			term = member.Term()
			watch = quorum.Stopwatch{Started: time.Now()}
		}

		// Entries reach the next leader without this timer's help, but nobody else repeats a question. A node that has
		// become the leader takes its own answer for granted.
		if t.isOnlyAQuestion && leader == j.config.Self {
			t.finish("")
		} else if t.isOnlyAQuestion && leader != t.leader.Leader {
			_ = j.attempt(ctx, t, leader) // the next round tries again
		}

		delay := watch.Read(time.Now(), j.effort(t, leader))
		if t.isDone() {
			return delay.Excess < quorum.FailureMargin && leader != t.leader.Leader
		}
	}
	return false
}
