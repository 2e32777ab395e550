package admission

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
	// forgetPeriod is how often an account is looked at until it has rested.
	forgetPeriod = 2 * time.Second
)

// errCostly refuses a request whose time is over before its caller has rested.
var errCostly = dems.Errorf(dems.RateLimited,
	"While other users are booking, the limit on expensive requests is 1/%d of the time for one caller. "+
		"Request less data at once, or retry later.",
	1+restRatio)

// pacer limits each identity by what its long work costs, while others write. Otherwise nobody
// rests. Its methods are safe for concurrent use.
type pacer struct {
	isBusy func() bool

	mu       sync.Mutex
	accounts map[string]*account // of those who have not rested yet
}

// account is the long work of an identity.
type account struct {
	charged time.Time // work until then is counted, so requests that overlap count once
	rested  time.Time // it may go on then
}

// newPacer returns a pacer. It calls isBusy when work begins and ends, which reports whether others write.
func newPacer(isBusy func() bool) *pacer {
	return &pacer{isBusy: isBusy, accounts: map[string]*account{}}
}

// charge counts the work of an identity from some time until now.
func (p *pacer) charge(name string, began time.Time) {
	if !p.isBusy() {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	now, a := time.Now(), p.accountLocked(name)
	worked := min(now.Sub(began), now.Sub(a.charged), maxCharge)
	if start := now.Add(-worked); a.rested.Before(start) {
		a.rested = start
	}
	a.charged, a.rested = now, a.rested.Add((1+restRatio)*worked)
}

// pay charges an identity for work whose cost is known, and waits until it has rested, or returns the error of ctx.
// Each payment counts, so requests that come together go on one after the other, until the wait is the longest rest.
func (p *pacer) pay(ctx context.Context, name string, cost time.Duration) error {
	if !p.isBusy() {
		return nil
	}

	p.mu.Lock()
	a := p.accountLocked(name)
	rest := min(max(time.Until(a.rested), 0)+(1+restRatio)*cost, restRatio*maxCharge)
	a.rested = time.Now().Add(rest)
	p.mu.Unlock()

	wait.For(ctx, rest)
	return ctx.Err()
}

// accountLocked returns the account of an identity, which it opens if there is none.
func (p *pacer) accountLocked(name string) *account {
	if p.accounts[name] == nil {
		p.accounts[name] = new(account)
		time.AfterFunc(forgetPeriod, func() { p.forget(name) })
	}
	return p.accounts[name]
}

// forget drops an account once it has rested.
func (p *pacer) forget(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if time.Now().Before(p.accounts[name].rested) {
		time.AfterFunc(forgetPeriod, func() { p.forget(name) })
		return
	}
	delete(p.accounts, name)
}

// restOf returns how long an identity still has to rest.
func (p *pacer) restOf(name string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	if a := p.accounts[name]; a != nil {
		return time.Until(a.rested)
	}
	return 0
}

// work is the long work of one request, in steps. The zero work is never paced.
type work struct {
	pacer *pacer
	name  string
	began time.Time // zero between steps
}

// begin begins a step once the identity has rested, unless one has begun. It returns errCostly if ctx ends first.
func (w *work) begin(ctx context.Context) error {
	if w.pacer == nil || !w.began.IsZero() {
		return nil
	}
	if err := w.rest(ctx); err != nil {
		return err
	}

	w.pacer.isBusy() // so that it sees what is written during the step
	w.began = time.Now()
	return nil
}

// rest waits until the identity has rested.
func (w *work) rest(ctx context.Context) error {
	if w.pacer == nil {
		return nil
	}
	if rest := w.pacer.restOf(w.name); rest >= minRest && !wait.For(ctx, rest) {
		return errCostly
	}
	return nil
}

// end ends the step, if one has begun, and charges it.
func (w *work) end() {
	if !w.began.IsZero() {
		w.pacer.charge(w.name, w.began)
	}
	w.began = time.Time{}
}

// waive ends the step without a charge: it has turned out to be short work.
func (w *work) waive() { w.began = time.Time{} }
