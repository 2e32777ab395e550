package admission

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// Pass is what one request holds. One goroutine uses it. The zero Pass can send an answer, without any limit.
type Pass struct {
	gate   *Gate
	who    Caller
	isLine bool
	slot   Limit // that a large answer needs
	held   [limitCount]*share
	turn   semaphore // nil unless it has its caller's turn

	long, bulk work
}

// ForLines returns a pass for the lines of the request's stream. It can be used again after each Close.
func (p *Pass) ForLines() Pass {
	lines := p.gate.Pass(p.who)
	lines.isLine = true
	return lines
}

// Enter counts the request towards some limits until Close. With a slot, it begins long work. A request that is
// refused holds nothing any more.
func (p *Pass) Enter(ctx context.Context, limits ...Limit) (err error) {
	for _, limit := range limits {
		row := &Limits[limit]
		if row.replaces != nil {
			p.release(row.replaces...)
			p.slot = none
		}

		if row.isSlot {
			p.slot, p.long.name = limit, p.who.Name
			err = p.beginLong(ctx)
		} else {
			err = p.take(ctx, limit, nil)
		}
		if err != nil {
			p.Close()
			if row.Patience == 0 {
				p.gate.noteRefusal(ctx, limit, p.who.Name)
			}
			return err
		}

		if limit == Consumers { // an export or a search must not hold back the changes of the same caller
			p.long.name += " changes"
		}
	}
	return nil
}

// During counts the request towards a limit while it does some work.
func (p *Pass) During(ctx context.Context, limit Limit, work func() error) error {
	if rate := Limits[limit].rate; rate != none {
		if err := p.gate.Count(ctx, rate, p.who.Name); err != nil {
			return err
		}
	}
	if err := p.take(ctx, limit, nil); err != nil {
		return err
	}
	defer p.release(limit)
	return work()
}

// Close gives back all that the request holds.
func (p *Pass) Close() {
	p.Pause() // the charge comes first, so that the caller's next long work rests
	for limit := range limitCount {
		p.release(limit)
	}
}

func (p *Pass) take(ctx context.Context, limit Limit, ready func(*share) error) (err error) {
	p.held[limit], err = p.gate.quotas[limit].take(ctx, p.who, ready)
	return err
}

func (p *Pass) release(limits ...Limit) {
	for _, limit := range limits {
		if s := p.held[limit]; s != nil {
			p.held[limit] = nil
			p.gate.quotas[limit].release(p.who, s)
		}
	}
}

// HasSlot reports whether the request holds a slot for a large answer.
func (p *Pass) HasSlot() bool { return p.held[p.slot] != nil }

// TakeSlot waits until the request may have a large answer.
func (p *Pass) TakeSlot(ctx context.Context) error { return p.takeSlot(ctx, nil) }

func (p *Pass) takeSlot(ctx context.Context, ready func(*share) error) error {
	if p.slot == none || p.HasSlot() {
		return nil
	}
	return p.During(ctx, Queued, func() error { return p.take(ctx, p.slot, ready) })
}

// beginLong takes a slot and begins long work. The requests of a caller take turns until their answers begin, so its
// work comes in short bursts. While the caller rests, the slot is left to others.
func (p *Pass) beginLong(ctx context.Context) error {
	p.release(Served) // it has little memory yet, and may wait long
	awaitTurn := func(s *share) {
		if p.turn == nil && s.turn.enter(ctx, maxCharge) { // it does not wait for a request that is stuck
			p.turn = s.turn
		}
	}

	if p.HasSlot() {
		awaitTurn(p.held[p.slot])
	}
	err := p.takeSlot(ctx, func(s *share) error {
		awaitTurn(s)
		return p.long.rest(ctx)
	})
	if err != nil {
		return err
	}
	return p.long.begin(ctx)
}

// Pause charges the work so far, and ends the turn. Making an answer is work, and waiting for the client is not.
func (p *Pass) Pause() {
	p.long.end()
	p.bulk.end()
	p.turn.leave()
	p.turn = nil
}

// Resume goes on with a long answer, once the caller has rested.
func (p *Pass) Resume(ctx context.Context) error { return p.long.begin(ctx) }

// Watch cuts the connection of a request with a slot off if the write that is about to begin takes too long while
// somebody waits. Callers call stop after the write. The connection is not touched afterwards, which HTTP/2 would answer
// with a panic.
func (p *Pass) Watch(connection *http.ResponseController) (stop func()) {
	var (
		all, own = &p.gate.quotas[p.slot], p.held[p.slot]
		mu       sync.Mutex
		timer    *time.Timer // nil once it is stopped
	)
	mu.Lock()
	defer mu.Unlock()

	timer = time.AfterFunc(StallTimeout, func() {
		mu.Lock()
		defer mu.Unlock()

		switch {
		case timer == nil:
		case all.waiting.Load()+own.waiting.Load() > 0:
			_ = connection.SetWriteDeadline(time.Unix(1, 0))
		default:
			timer.Reset(StallTimeout / 4)
		}
	})

	return func() {
		mu.Lock()
		defer mu.Unlock()

		timer.Stop()
		timer = nil
	}
}
