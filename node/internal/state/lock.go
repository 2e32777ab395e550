package state

import (
	"sync"

	"dems"
)

// stateLock is a sync.RWMutex whose writer can have all others wait for a channel instead. It does so while it waits
// for its peers, because the virtual time of tests stands still as long as a goroutine waits for a mutex.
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

// Pausing returns an Applier.Halfway that calls halfway in a pause. So a test can hang in it.
func (s *State) Pausing(halfway func(*dems.Command)) func(*dems.Command) {
	return func(command *dems.Command) {
		defer s.mu.PauseLocked()()
		halfway(command)
	}
}
