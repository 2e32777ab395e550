package mail

import (
	"context"
	"slices"
	"sync"
	"time"

	"dems/internal/wait"
)

// Priority decides which waiting message goes next. Messages of the same priority go in order.
type Priority uint8

const (
	// Urgent is for messages that expire, such as sign-ins and offers.
	Urgent Priority = iota
	// Normal is for all other messages.
	Normal
)

// maxDeliveries is the most deliveries that run simultaneously, because Microsoft 365 allows three connections. Normal
// messages leave one of them free for urgent ones.
const maxDeliveries = 3

// scheduler decides when each delivery may begin. Only the first in line watches the clock, and it wakes the next.
type scheduler struct {
	interval time.Duration // between the beginnings of two deliveries

	mu      sync.Mutex
	line    []*turn // by priority, and then by arrival
	running [Normal + 1]int
	next    time.Time // when the next delivery may begin
}

// turn is one delivery, from when it joins the line until it is released.
type turn struct {
	priority Priority
	wake     wait.Signal
	began    time.Time
	isUsed   bool // a message was passed to the transport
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
	for at > 0 && s.line[at-1].priority > priority {
		at--
	}
	own := &turn{priority: priority, wake: wait.NewSignal()}
	s.line = slices.Insert(s.line, at, own)
	return own
}

// begin starts the turn own and returns 0, or returns how long to wait before trying again.
func (s *scheduler) begin(own *turn) time.Duration {
	const untilWoken = time.Hour
	s.mu.Lock()
	defer s.mu.Unlock()

	isFull := s.running[Urgent]+s.running[Normal] == maxDeliveries
	isReserved := own.priority == Normal && s.running[Normal] == maxDeliveries-1
	if s.line[0] != own || isFull || isReserved {
		return untilWoken
	}
	if pause := time.Until(s.next); pause > 0 {
		return pause
	}

	own.began = time.Now()
	s.next = own.began.Add(s.interval)
	s.running[own.priority]++
	return 0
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
	s.running[own.priority]--
	s.wakeFirstLocked()
}

func (s *scheduler) wakeFirstLocked() {
	if len(s.line) > 0 {
		s.line[0].wake.Set()
	}
}
