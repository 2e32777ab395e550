package state

import (
	"context"
	"slices"
	"time"

	"dems/fsm"
)

// waitingRead is a call of Meet that is waiting for the first entry of the next period.
type waitingRead struct {
	period  time.Duration
	after   stamp // of the last entry that was applied when the read arrived
	inspect func(*fsm.Machine)
	done    chan struct{} // closed when inspect has returned
}

// ViewExclusively is View under the write lock. inspect may therefore call methods such as fsm.Machine.Freeze, which
// must not run concurrently with any other.
func (s *State) ViewExclusively(inspect func(*fsm.Machine)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	inspect(s.machine)
}

// Meet is ViewExclusively at an index that the other nodes are likely to choose too, so that their results can be
// compared however fast the state changes.
//
// The timestamps in the entries divide the log into periods of length period, which are the same on every node. Meet
// calls inspect right after the first entry of the next period is applied. If no entries are arriving, the nodes have
// the same state anyway, and inspect gets the current one. Either way, the state is at least as new as the call, which
// keeps reads linearizable.
//
// period must be at least a millisecond. If Meet returns an error, inspect has not been called and never will be.
func (s *State) Meet(ctx context.Context, period time.Duration, inspect func(*fsm.Machine)) error {
	s.mu.Lock()
	if time.Since(s.pictures.applied) >= period {
		defer s.mu.Unlock()
		inspect(s.machine)
		return nil
	}
	read := &waitingRead{period: period, after: s.pictures.stamp, inspect: inspect, done: make(chan struct{})}
	s.waitingReads = append(s.waitingReads, read)
	s.mu.Unlock()

	// While entries keep arriving, the next period begins within one period. The timeout allows another period for the
	// entry to reach this node.
	timeout := time.NewTimer(2 * period)
	defer timeout.Stop()
	select {
	case <-read.done:
		return nil
	case <-timeout.C:
	case <-ctx.Done():
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.Index(s.waitingReads, read)
	if at < 0 { // answerWaitingReadsLocked served the read before this goroutine got the lock
		return nil
	}
	s.waitingReads = slices.Delete(s.waitingReads, at, at+1)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	inspect(s.machine)
	return nil
}

// answerWaitingReadsLocked serves the waiting reads for which the entry that was just applied is in a new period.
func (s *State) answerWaitingReadsLocked() {
	s.waitingReads = slices.DeleteFunc(s.waitingReads, func(read *waitingRead) bool {
		if s.pictures.stamp.samePeriod(read.after, read.period) {
			return false
		}
		read.inspect(s.machine)
		close(read.done)
		return true
	})
}
