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

// turns decides when each delivery may begin. Only the first in line watches the clock, and it wakes the next.
type turns struct {
	interval time.Duration // between the beginnings of two deliveries

	mu      sync.Mutex
	line    []*turn // by priority, and then by arrival
	running [Normal + 1]int
	next    time.Time // when the next delivery may begin
}

type turn struct {
	priority Priority
	wake     wait.Signal
	began    time.Time
	isUsed   bool // a message was passed to the transport
}

func newTurns(perMinute float64) *turns {
	if perMinute == 0 {
		return &turns{}
	}
	return &turns{interval: time.Duration(float64(time.Minute) / perMinute)}
}

// await returns a turn, which the caller must release. It returns nil if ctx is done first.
func (t *turns) await(ctx context.Context, priority Priority) *turn {
	own := t.join(priority)
	defer t.leave(own)

	for ctx.Err() == nil {
		pause := t.begin(own)
		if pause == 0 {
			return own
		}
		own.wake.Wait(ctx, pause)
	}
	return nil
}

func (t *turns) join(priority Priority) *turn {
	t.mu.Lock()
	defer t.mu.Unlock()

	at := len(t.line)
	for at > 0 && t.line[at-1].priority > priority {
		at--
	}
	own := &turn{priority: priority, wake: wait.NewSignal()}
	t.line = slices.Insert(t.line, at, own)
	return own
}

// begin starts the turn own and returns 0, or returns how long to wait before trying again.
func (t *turns) begin(own *turn) time.Duration {
	const untilWoken = time.Hour
	t.mu.Lock()
	defer t.mu.Unlock()

	isFull := t.running[Urgent]+t.running[Normal] == maxDeliveries
	isReserved := own.priority == Normal && t.running[Normal] == maxDeliveries-1
	if t.line[0] != own || isFull || isReserved {
		return untilWoken
	}
	if pause := time.Until(t.next); pause > 0 {
		return pause
	}

	own.began = time.Now()
	t.next = own.began.Add(t.interval)
	t.running[own.priority]++
	return 0
}

func (t *turns) leave(own *turn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.line = slices.DeleteFunc(t.line, func(other *turn) bool { return other == own })
	t.wakeFirstLocked()
}

func (t *turns) release(own *turn) {
	t.mu.Lock()
	defer t.mu.Unlock()

	isLatest := t.next.Equal(own.began.Add(t.interval))
	if !own.isUsed && isLatest {
		t.next = own.began
	}
	t.running[own.priority]--
	t.wakeFirstLocked()
}

func (t *turns) wakeFirstLocked() {
	if len(t.line) > 0 {
		t.line[0].wake.Set()
	}
}
