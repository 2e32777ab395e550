package places

import (
	"context"
	"sync"
	"time"

	"dems"
	"dems/internal/wait"
)

const (
	// restRatio is how many times as long as its long work an identity rests. So it has a third of the time.
	restRatio = 2
	// minRest is the shortest rest. Shorter ones add up, because a timer would make them longer.
	minRest = 2 * time.Millisecond
	// maxCharge bounds what one step of work counts. So a rest ends before the nodes give up a stream.
	maxCharge = 3 * time.Second

	// Others are busy for busyTime once they have made busyWrites within that time. A front end orders fewer entries
	// for itself, and learns of those of other front ends every second.
	busyWrites = 10
	busyTime   = 2 * time.Second
)

// errCostly refuses a request whose time is over before its caller has rested.
var errCostly = dems.Errorf(dems.RateLimited,
	"This caller's earlier requests were costly, and others are booking; ask for less at once, or again later.")

// Pacer limits each identity by what its long work costs, while others write. Otherwise nobody
// rests. Its methods are safe for concurrent use.
type Pacer struct {
	written func() uint64

	mu       sync.Mutex
	accounts map[string]*account // of those who have not rested yet
	index    uint64              // of written at the time counted
	counted  time.Time
	busy     time.Time // until then
}

// account is the long work of an identity.
type account struct {
	charged time.Time // work until then is counted, so requests that overlap count once
	rested  time.Time // it may go on then
}

// NewPacer returns a pacer that gives way to some writes. The function counts them, as a log index does.
func NewPacer(written func() uint64) *Pacer {
	return &Pacer{written: written, accounts: map[string]*account{}, counted: time.Now()}
}

// For returns the work of one request of an identity. It has not begun.
func (p *Pacer) For(name string) Work { return Work{pacer: p, name: name} }

// isBusyLocked reports whether many writes are made.
func (p *Pacer) isBusyLocked(now time.Time) bool {
	index, passed := p.written(), now.Sub(p.counted)
	hasGrown := index > p.index && index-p.index >= busyWrites*uint64(1+passed/busyTime)
	if hasGrown {
		p.busy = now.Add(busyTime)
	}
	if hasGrown || passed >= busyTime {
		p.index, p.counted = index, now
	}
	return now.Before(p.busy)
}

// charge counts the work of an identity from some time until now.
func (p *Pacer) charge(name string, began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	if !p.isBusyLocked(now) {
		return
	}

	a := p.accounts[name]
	if a == nil {
		a = new(account)
		p.accounts[name] = a
		time.AfterFunc(busyTime, func() { p.forget(name) })
	}

	worked := min(now.Sub(began), now.Sub(a.charged), maxCharge)
	if start := now.Add(-worked); a.rested.Before(start) {
		a.rested = start
	}
	a.charged, a.rested = now, a.rested.Add((1+restRatio)*worked)
}

// forget drops an account once it has rested.
func (p *Pacer) forget(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if time.Now().Before(p.accounts[name].rested) {
		time.AfterFunc(busyTime, func() { p.forget(name) })
		return
	}
	delete(p.accounts, name)
}

// restOf returns how long an identity still has to rest.
func (p *Pacer) restOf(name string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	if a := p.accounts[name]; a != nil {
		return time.Until(a.rested)
	}
	return 0
}

// Work is the long work of one request, in steps. The zero Work is never paced.
type Work struct {
	pacer *Pacer
	name  string
	began time.Time // zero between steps
}

// Begin begins a step once the identity has rested, unless one has begun. It returns errCostly if ctx ends first.
func (w *Work) Begin(ctx context.Context) error {
	if w.pacer == nil || !w.began.IsZero() {
		return nil
	}
	if err := w.rest(ctx); err != nil {
		return err
	}

	w.began = time.Now()
	return nil
}

// rest waits until the identity has rested.
func (w *Work) rest(ctx context.Context) error {
	if w.pacer == nil {
		return nil
	}
	if rest := w.pacer.restOf(w.name); rest >= minRest && !wait.For(ctx, rest) {
		return errCostly
	}
	return nil
}

// End ends the step, if one has begun, and charges it.
func (w *Work) End() {
	if !w.began.IsZero() {
		w.pacer.charge(w.name, w.began)
	}
	w.began = time.Time{}
}

// Waive ends the step without a charge: it has turned out to be short work.
func (w *Work) Waive() { w.began = time.Time{} }
