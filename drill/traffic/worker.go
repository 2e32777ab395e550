package traffic

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"dems"
	"dems/client"
	"dems/drill/history"
	"dems/internal/wait"
)

const (
	maxBehind     = 100 * time.Millisecond // the most delay that pace makes up for, to avoid a burst after an outage
	repeatOf      = 16                     // one in this many writes is sent again, as if its response was lost
	maxImpossible = 3                      // a client stops retrying after this many invalid responses
)

// pace spreads operations evenly over time.
type pace struct {
	interval time.Duration // 0: no pause

	mu   sync.Mutex
	next time.Time
}

// wait waits until the next operation may begin. It reports whether ctx has not ended.
func (p *pace) wait(ctx context.Context) bool {
	p.mu.Lock()
	now := time.Now()
	start := p.next
	if earliest := now.Add(-maxBehind); start.Before(earliest) {
		start = earliest
	}
	p.next = start.Add(p.interval)
	p.mu.Unlock()
	if p.interval == 0 || !start.After(now) {
		return ctx.Err() == nil
	}
	return wait.For(ctx, start.Sub(now))
}

// backoff is the pause after a failure. It doubles from 10 ms to half a second.
type backoff time.Duration

func (b *backoff) Reset() { *b = 0 }

// Wait pauses, and reports whether ctx has not ended.
func (b *backoff) Wait(ctx context.Context) bool {
	*b = min(max(2*(*b), backoff(10*time.Millisecond)), backoff(500*time.Millisecond))
	return wait.For(ctx, time.Duration(*b))
}

// worker is one client. One goroutine at a time uses it.
type worker struct {
	*Traffic
	number  int
	random  *rand.Rand
	keys    int
	backoff backoff

	frontEnd *client.Client // in place of Config.API, if it is set
}

// task is one operation with all its attempts. One goroutine at a time uses it.
type task struct {
	*history.Pending
	group      *group
	impossible int // invalid responses so far

	code  dems.TicketCode // of a scan; the history has the number of the ticket in its place
	codes codes           // of the response
}

// perform records command in the history, and sends it with pursue. Sometimes it then sends a write again, to check
// that a retry gets the same response.
func (w *worker) perform(u until, g *group, command dems.Command) *task {
	if command.Op.Mutates() {
		w.keys++
		command.Key = fmt.Sprintf("%s-%d-%d", w.prefix, w.number, w.keys)
	}

	k := &task{group: g, code: command.Code}
	command.Code = dems.TicketCode{}
	k.Pending = w.Recorder.Begin(g.number, w.number, command)
	if k.Number >= w.MaxOperations {
		w.full(ErrFull)
	}
	w.pursue(u, k)
	if command.Op == dems.AddEvent && k.Outcome == history.Answered && k.Result.Code == dems.OK {
		g.opened.Store(true)
	}
	isKept := k.Result.Code == dems.OK || !w.KeysAreFull
	if k.Outcome == history.Answered && command.Op.Mutates() && w.random.IntN(repeatOf) == 0 && isKept {
		w.repeat(u.calls, k)
	}
	return k
}

// pursue retries k until its outcome is known. If it has to give up, it leaves k to its group to be settled later.
func (w *worker) pursue(u until, k *task) {
	for {
		w.ask(u.calls, k)
		if k.Outcome == history.Answered {
			w.backoff.Reset()
			return
		}
		goesOn := w.backoff.Wait(u.begin)
		if k.Outcome == history.Failed {
			return
		}
		if !goesOn || k.impossible >= maxImpossible {
			k.group.leave(k)
			return
		}
	}
}

// send makes one attempt at an operation.
func (w *worker) send(ctx context.Context, k *task) attempt {
	command := k.Command
	// Managers scan by ticket number instead of by code.
	if goesByNumber := command.By.IsManager() && command.Ticket != 0; !goesByNumber {
		command.Code = k.code
	}
	return exchange(ctx, cmp.Or(w.frontEnd, w.API), &command)
}

// ask makes one attempt at k, checks the response, and records it in the history.
func (w *worker) ask(ctx context.Context, k *task) {
	got := w.send(ctx, k)
	if got.problem != "" {
		k.impossible++
		w.found(impossible, k, "%s", got.problem)
	}
	if got.outcome == history.Answered {
		w.inspect(k, &got.result)
		got.result, k.codes = k.group.cut(got.result), got.codes
	}
	k.Settle(got.outcome, got.result, got.err)
	w.inspectCodes(k)
}

// repeat sends an answered operation again under its key. The response must be the same.
func (w *worker) repeat(ctx context.Context, k *task) {
	got := w.send(ctx, k)
	again, first := k.group.cut(got.result), k.Result
	again.Replayed, first.Replayed = false, false
	if first.Code != dems.OK { // a rejection is not always ordered by the log
		again.Sequence, first.Sequence = 0, 0
	}
	if got.problem != "" {
		w.found(impossible, k, "on a retry: %s", got.problem)
	} else if got.outcome == history.Answered && history.JSON(again) != history.JSON(first) {
		w.found(doubled, k, "a retry with the same idempotency key returned %s", history.JSON(got.result))
	} else if got.outcome == history.Answered && !maps.Equal(got.codes, k.codes) {
		w.found(doubled, k, "a retry with the same idempotency key returned different ticket codes")
	}
}

// finish learns the outcome of every operation of a group, reads the group's final state and checks it. It reports
// whether the state could be read. One client does all of it, one request after the other, which leaves few orderings
// to check.
func (w *worker) finish(u until, g *group) bool {
	for _, k := range g.take() {
		k.impossible = 0
		w.pursue(u, k)
	}
	for _, read := range g.lastReads() {
		for attempt := 0; !g.keep(read, w.perform(u, g, read)); attempt++ {
			if u.begin.Err() != nil || attempt == maxImpossible {
				return false
			}
		}
	}
	w.conclude(g)
	return true
}

func (w *worker) clear(ctx context.Context, g *group) error {
	// Settle unknown operations first. An addEvent that took effect after the cleanup would leave its event behind.
	for _, k := range g.take() {
		w.ask(ctx, k)
		if k.Outcome == history.Unknown {
			g.leave(k)
		}
	}
	for _, event := range g.events {
		remove := dems.Command{Op: dems.RemoveEvent, Event: event, Bookings: dems.CancelBookings}
		if err := w.remove(ctx, event.ID.City, remove); err != nil {
			return fmt.Errorf("%s: %w", event, err)
		}
	}
	for _, plan := range g.plans {
		remove := dems.Command{Op: dems.RemovePlan, Plan: &dems.Plan{ID: plan.ID}}
		if err := w.remove(ctx, plan.ID.City(), remove); err != nil {
			return fmt.Errorf("%s: %w", plan.ID, err)
		}
	}
	return nil
}

// remove has a manager of a city remove an event or a plan, unless it is gone already.
func (w *worker) remove(ctx context.Context, city dems.City, removal dems.Command) error {
	for attempt := 1; ; attempt++ {
		_, err := w.API.As(manager(city, 1)).Do(ctx, removal)
		code := dems.CodeOf(err)
		if code == dems.OK || code == dems.EventNotFound || code == dems.PlanNotFound {
			return nil
		}

		// These errors are temporary, so they are retried until ctx ends.
		passes := code == dems.Unavailable || code == dems.Indeterminate
		if isHopeless := !passes && attempt >= maxImpossible; isHopeless || !w.backoff.Wait(ctx) {
			return err
		}
	}
}

func manager(city dems.City, number uint16) dems.UserID {
	return dems.UserID{City: city, Role: dems.Manager, Number: number}
}
