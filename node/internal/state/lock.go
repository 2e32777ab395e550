package state

import (
	"sync"

	"dems"
)

// stateLock is a sync.RWMutex with an additional "paused" mode. During a pause, the writer still excludes everyone
// else, but they wait on a channel instead of the mutex.
//
// The mode exists for tests that use testing/synctest, whose fake clock does not advance while any goroutine is blocked
// on a mutex. A writer that waits for its peers or a timer would otherwise wait forever.
type stateLock struct {
	mu     sync.RWMutex
	paused chan struct{} // closed at the end of a pause; nil without one
}

func (l *stateLock) Lock() {
	for l.mu.Lock(); l.paused != nil; l.mu.Lock() {
		paused := l.paused
		l.mu.Unlock()
		<-paused
	}
}

func (l *stateLock) RLock() {
	for l.mu.RLock(); l.paused != nil; l.mu.RLock() {
		paused := l.paused
		l.mu.RUnlock()
		<-paused
	}
}

func (l *stateLock) Unlock()  { l.mu.Unlock() }
func (l *stateLock) RUnlock() { l.mu.RUnlock() }

// PauseLocked begins a pause. The caller holds the lock for writing, and calls resume before Unlock.
func (l *stateLock) PauseLocked() (resume func()) {
	l.paused = make(chan struct{})
	l.mu.Unlock()

	return func() {
		l.mu.Lock()
		close(l.paused)
		l.paused = nil
	}
}

// Pausing wraps halfway, a test's hook for Applier.Halfway, so that it runs during a pause of the state's lock. The
// hook can then block to simulate a hang, without stopping the test's fake clock.
func (s *State) Pausing(halfway func(*dems.Command)) func(*dems.Command) {
	return func(command *dems.Command) {
		defer s.mu.PauseLocked()()
		halfway(command)
	}
}
