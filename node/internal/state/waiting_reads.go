package state

import (
	"context"
	"slices"
	"time"

	"dems/fsm"
)

// waitingRead is a read that waits for the first entry of the next period. All nodes find the same entry, so they
// answer for the same index however fast the state changes.
type waitingRead struct {
	period  time.Duration
	after   stamp // of the last entry when the read came
	inspect func(*fsm.Machine)
	done    chan struct{} // closed when look has returned
}

// ViewExclusively calls look with the state. Unlike View it excludes all others, so look may freeze the state.
func (s *State) ViewExclusively(inspect func(*fsm.Machine)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	inspect(s.machine)
}

// Meet is ViewExclusively after the first entry of the next period. If no entry comes for a period, other nodes have this
// state too, and look gets it. Either way the state is not older than the call, which keeps reads linearizable.
//
// The period has at least a millisecond. After an error, look is not called any more.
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

	// If entries go on, the next period begins within one. The second allows for their way to this node.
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
	if at < 0 { // an entry has answered it at the last moment
		return nil
	}
	s.waitingReads = slices.Delete(s.waitingReads, at, at+1)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	inspect(s.machine)
	return nil
}

// answerWaitingReadsLocked answers the reads whose period the last entry has ended.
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
