package mail

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"dems/internal/wait"
)

// Priority decides which waiting message goes next. Messages of the same priority go in order.
type Priority uint8

const (
	// SignIn is for messages to an address that somebody has just typed: sign-ins, and an operator's test. Their refused
	// recipients say nothing about the server.
	SignIn Priority = iota
	// Urgent is for other messages that expire, such as offers.
	Urgent
	// Normal is for the first attempt of all other messages.
	Normal
	// SignInRetry is for a sign-in whose recipient the server has deferred. Callers send one at a time, so it takes turns
	// with Normal messages: neither a stranger's addresses nor a mailing can stop the other.
	SignInRetry
	// Retry is for another message that has been refused before. A new refusal doesn't show that others would be refused.
	// It waits in line like Normal, but lets all others pass while the sender is backing off.
	Retry
)

// isTyped reports whether a stranger may have chosen the recipient.
func (p Priority) isTyped() bool { return p == SignIn || p == SignInRetry }

// maxDeliveries is the most deliveries that run simultaneously, because Microsoft 365 allows three connections. Other
// messages leave one of them free for sign-ins, since a server may take ten minutes to acknowledge each.
const maxDeliveries = 3

// pauses has, for each priority, how long a delivery waits after the previous refusal or attempt.
type pauses [Retry + 1]time.Duration

// newPauses returns the pauses of sign-ins, of other first attempts, and of retries. None may be shorter than the one
// before it, because its messages wait in line behind those.
func newPauses(signIn, first, retry time.Duration) pauses {
	return pauses{SignIn: signIn, Urgent: first, Normal: first, SignInRetry: first, Retry: retry}
}

// scheduler decides when each delivery may begin. Only the first in line watches the clock, and it wakes the next.
type scheduler struct {
	interval time.Duration // between the beginnings of two deliveries

	mu       sync.Mutex
	line     []*turn   // see join
	running  int       // deliveries
	signIns  int       // among the running deliveries
	next     time.Time // when the next delivery may begin
	pauses   pauses    // zero unless the sender is backing off
	pausedAt time.Time // when the pauses last began
}

// turn is one delivery, from when it joins the line until it is released.
type turn struct {
	priority      Priority
	wake          wait.Signal
	began         time.Time
	previousPause time.Time // scheduler.pausedAt before this turn began
	isUsed        bool      // a message was passed to the transport
}

func newScheduler(perMinute float64) *scheduler {
	if perMinute == 0 {
		return &scheduler{}
	}
	return &scheduler{interval: time.Duration(float64(time.Minute) / perMinute)}
}

// await returns a turn, which the caller must release. It returns nil if ctx is done first.
func (s *scheduler) await(ctx context.Context, priority Priority) *turn {
	own := s.join(priority)
	defer s.leave(own)

	for ctx.Err() == nil {
		pause := s.begin(own)
		if pause == 0 {
			return own
		}
		own.wake.Wait(ctx, pause)
	}
	return nil
}

func (s *scheduler) join(priority Priority) *turn {
	s.mu.Lock()
	defer s.mu.Unlock()

	at := len(s.line)
	switch priority {
	case SignIn, Urgent:
		for at > 0 && s.line[at-1].priority > priority {
			at--
		}
	case SignInRetry: // at the end of the line, a greylisted class would get too few turns during a mailing
		if first := slices.IndexFunc(s.line, func(other *turn) bool { return other.priority == Normal }); first >= 0 {
			at = first + 1
		}
	}
	own := &turn{priority: priority, wake: wait.NewSignal()}
	s.line = slices.Insert(s.line, at, own)
	return own
}

// firstLocked returns the turn that goes next, or nil if none may.
func (s *scheduler) firstLocked() *turn {
	var pausedRetry *turn
	for _, waiting := range s.line {
		if waiting.priority != Retry || s.pauses[Retry] == 0 {
			return waiting
		}
		// Its long pause must not hold up the first attempts.
		pausedRetry = cmp.Or(pausedRetry, waiting)
	}
	return pausedRetry
}

// begin starts the turn own and returns 0, or returns how long to wait before trying again.
func (s *scheduler) begin(own *turn) time.Duration {
	const untilWoken = time.Hour
	s.mu.Lock()
	defer s.mu.Unlock()

	isFull := s.running == maxDeliveries
	isReserved := own.priority != SignIn && s.running-s.signIns == maxDeliveries-1
	if s.firstLocked() != own || isFull || isReserved {
		return untilWoken
	}
	ownPause := s.pauses[own.priority]
	if pause := max(time.Until(s.next), time.Until(s.pausedAt.Add(ownPause))); pause > 0 {
		return pause
	}

	own.began = time.Now()
	own.previousPause = s.pausedAt
	s.next = own.began.Add(s.interval)
	if ownPause > 0 { // one message is enough to find out whether the server accepts them again
		s.pausedAt = own.began
	}
	s.running++
	if own.priority == SignIn {
		s.signIns++
	}
	return 0
}

// backOff replaces the pauses, and begins them now.
func (s *scheduler) backOff(next pauses) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pauses = next
	s.pausedAt = time.Now()
	s.wakeFirstLocked()
}

func (s *scheduler) leave(own *turn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.line = slices.DeleteFunc(s.line, func(other *turn) bool { return other == own })
	s.wakeFirstLocked()
}

func (s *scheduler) release(own *turn) {
	s.mu.Lock()
	defer s.mu.Unlock()

	isLatest := s.next.Equal(own.began.Add(s.interval))
	if !own.isUsed && isLatest {
		s.next = own.began
	}
	if !own.isUsed && s.pausedAt.Equal(own.began) {
		s.pausedAt = own.previousPause
	}

	s.running--
	if own.priority == SignIn {
		s.signIns--
	}
	s.wakeFirstLocked()
}

func (s *scheduler) wakeFirstLocked() {
	if first := s.firstLocked(); first != nil {
		first.wake.Set()
	}
}
