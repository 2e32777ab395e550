package admission

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// Pass records the limits that one request counts towards, and measures its long work. It is not safe for concurrent
// use. The zero Pass supports the methods for sending a response, and never limits them.
//
// Long work is work that is expensive for the nodes or the front end. It usually needs a slot, of which there are only
// a few. While others are writing, the caller is also charged for the time that it takes, and then has to pause (rest)
// before its next long work; see pacer.
type Pass struct {
	gate *Gate
	who  Caller
	// isLine is set if the pass comes from ForLines.
	isLine bool
	slot   Limit // the limit that provides this request's slot; none if it needs no slot
	// held has the caller's share of each limit that the request counts towards, and nil for the other limits.
	held [limitCount]*share
	turn semaphore // share.turn while the request holds it, and otherwise nil

	// long and bulk measure the request's work for the pacers Gate.long and Gate.bulk.
	long, bulk work
}

// ForLines returns a separate pass for executing the lines of the request's batch stream. That pass can be reused after
// each Close.
func (p *Pass) ForLines() Pass {
	lines := p.gate.Pass(p.who)
	lines.isLine = true
	return lines
}

// Enter counts the request towards each of limits, in order, until Close. It waits as long as each limit's Patience
// allows. Entering a limit that has slots also starts long work. If Enter returns an error, it has closed the pass.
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

		if limit == Consumers {
			// Throttle the change feed under a separate name, so that the same caller's exports and searches don't
			// delay it. For an export, the next limit restores the name.
			p.long.name += " changes"
		}
	}
	return nil
}

// During counts the request towards limit while it calls work.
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

// Close charges any unfinished work, and releases all limits that the request counts towards.
func (p *Pass) Close() {
	p.Pause() // charge before releasing the slot, so that the caller's next request sees its rest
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

// HasSlot reports whether the request holds a slot.
func (p *Pass) HasSlot() bool { return p.held[p.slot] != nil }

// TakeSlot waits for a slot, which allows the request to build a large response. It does nothing if the request already
// has one or needs none.
func (p *Pass) TakeSlot(ctx context.Context) error { return p.takeSlot(ctx, nil) }

func (p *Pass) takeSlot(ctx context.Context, ready func(*share) error) error {
	if p.slot == none || p.HasSlot() {
		return nil
	}
	return p.During(ctx, Queued, func() error { return p.take(ctx, p.slot, ready) })
}

// beginLong takes a slot and starts long work.
//
// A caller's requests do this one at a time: each holds the caller's turn until its response begins. The caller's work
// therefore comes in short bursts, with a rest after each. A request waits for its turn and its rest before it takes
// one of the front end's slots, so that other callers can use the slot in the meantime.
func (p *Pass) beginLong(ctx context.Context) error {
	p.release(Served) // the wait may be long and uses little memory, so let the caller's other requests run
	awaitTurn := func(s *share) {
		if p.turn == nil && s.turn.enter(ctx, maxCharge) { // if the holder is stuck, continue without the turn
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

// Pause charges the work so far, and releases the caller's turn. It is called before writing to the client, because
// generating a response counts as work, but waiting for the client doesn't.
func (p *Pass) Pause() {
	p.long.end()
	p.bulk.end()
	p.turn.leave()
	p.turn = nil
}

// Resume waits for the caller's rest to end, and then starts measuring long work, until the next Pause or Close.
func (p *Pass) Resume(ctx context.Context) error { return p.long.begin(ctx) }

// Watch guards the next write of a request that holds a slot. If the write takes longer than StallTimeout while another
// request is waiting for a slot, Watch aborts it by setting a deadline in the past.
//
// The caller must call stop after the write. Once stop has returned, connection is no longer used. That matters because
// HTTP/2 panics if it is used after the handler has returned.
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
