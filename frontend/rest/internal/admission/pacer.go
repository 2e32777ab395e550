package admission

import (
	"context"
	"sync"
	"time"

	"dems"
	"dems/internal/wait"
)

const (
	// restRatio is the length of a caller's pause (its rest) relative to the expensive work before it. After one second
	// of such work, a caller waits for two seconds, so it works for at most a third of the time.
	restRatio = 2
	// minRest is the shortest rest that a caller actually waits for. Shorter ones accumulate, because timers are too
	// imprecise for them.
	minRest = 2 * time.Millisecond
	// maxCharge is the most that one step of work is charged. It keeps rests short enough that a node doesn't time out
	// while it is streaming a backup or an export to the resting request.
	maxCharge = 3 * time.Second
	// forgetPeriod is how often the pacer checks whether an account's rest is over, so that it can be deleted.
	forgetPeriod = 2 * time.Second
)

// errCostly is the error for a request whose deadline passes before its caller's rest is over.
var errCostly = dems.Errorf(dems.RateLimited,
	"While other users are booking, the limit on expensive requests is 1/%d of the time for one caller. "+
		"Request less data at once, or retry later.",
	1+restRatio)

// pacer throttles callers by the time that their expensive work takes. After such work, a caller must rest: its next
// expensive work waits for restRatio times that duration. Work is charged only while isBusy reports that others are
// writing. A pacer is safe for concurrent use.
type pacer struct {
	isBusy func() bool

	mu       sync.Mutex
	accounts map[string]*account // by caller name; deleted after the rest is over
}

// account records the recent work of one caller.
type account struct {
	charged time.Time // work before this time has been charged, so overlapping requests count once
	rested  time.Time // when the caller's rest ends
}

// newPacer returns a pacer. isBusy reports whether others are writing, and is called when work begins and ends.
func newPacer(isBusy func() bool) *pacer {
	return &pacer{isBusy: isBusy, accounts: map[string]*account{}}
}

// charge charges the caller called name for its work from began until now, and extends its rest accordingly.
func (p *pacer) charge(name string, began time.Time) {
	if !p.isBusy() {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	now, a := time.Now(), p.accountLocked(name)
	worked := min(now.Sub(began), now.Sub(a.charged), maxCharge)
	// The work and its rest together take 1+restRatio times the work. They start when the work started or, if an
	// earlier rest was still running then, when that rest ends.
	if start := now.Add(-worked); a.rested.Before(start) {
		a.rested = start
	}
	a.charged, a.rested = now, a.rested.Add((1+restRatio)*worked)
}

// throttle implements Gate.Throttle. Unlike with charge, concurrent requests are each charged in full. They therefore proceed one
// after another, except that no wait exceeds restRatio*maxCharge.
func (p *pacer) throttle(ctx context.Context, name string, cost time.Duration) error {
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

// accountLocked returns the account for name, and creates it if necessary.
func (p *pacer) accountLocked(name string) *account {
	if p.accounts[name] == nil {
		p.accounts[name] = new(account)
		time.AfterFunc(forgetPeriod, func() { p.forget(name) })
	}
	return p.accounts[name]
}

// forget deletes the account for name if its rest is over. Otherwise, it schedules another attempt.
func (p *pacer) forget(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if time.Now().Before(p.accounts[name].rested) {
		time.AfterFunc(forgetPeriod, func() { p.forget(name) })
		return
	}
	delete(p.accounts, name)
}

// restOf returns the remaining rest of the caller called name. The result is zero or negative if there is none.
func (p *pacer) restOf(name string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	if a := p.accounts[name]; a != nil {
		return time.Until(a.rested)
	}
	return 0
}

// work measures the expensive work of one request for a pacer. The work consists of steps, each from a call of begin to
// a call of end or waive. The zero value is never throttled.
type work struct {
	pacer *pacer
	name  string
	began time.Time // zero between steps
}

// begin waits for the caller's rest to end, and starts a step. It does nothing if a step is already running. It returns
// errCostly if ctx is done first.
func (w *work) begin(ctx context.Context) error {
	if w.pacer == nil || !w.began.IsZero() {
		return nil
	}
	if err := w.rest(ctx); err != nil {
		return err
	}

	w.pacer.isBusy() // take a sample of the log index now, so that end can detect writes during the step
	w.began = time.Now()
	return nil
}

// rest waits for the caller's rest to end. It returns errCostly if ctx is done first.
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

// waive ends the step without charging it, for work that turned out to be cheap.
func (w *work) waive() { w.began = time.Time{} }
