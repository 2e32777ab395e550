package arrivals

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems/internal/wait"
	"dems/test/internal/visit"
)

// planMargin is how long before the sale a page has asked for the seating plan, at the latest.
const planMargin = 3 * time.Second

// audience is all visitors of one sale. Its wait groups each count the visitors who have not reached a stage, or failed.
type audience struct {
	visitors []visitor
	tally    tally
	opens    time.Time // when sales open; set before the first arrival

	prepared  sync.WaitGroup // has a token, and keys for the handshake
	loaded    sync.WaitGroup // sees the programme
	confirmed sync.WaitGroup // has the ticket, and an updated programme
	running   sync.WaitGroup // counts goroutines, which end with the context

	pollFailure atomic.Pointer[error] // of any visitor
}

// visitor is one customer. The channels each deliver one moment; a wait counts from then, even if the load is late.
type visitor struct {
	arrival, click chan time.Time
	tab            *tab

	arrived, connected time.Time
	waited             time.Duration // from the click to the order's response, without the time to choose
	shown              time.Duration // the same, until the page shows the ticket
	err                error
}

// gather starts the visitors, and returns when each is prepared.
func (c *Crowd) gather(ctx context.Context, s *script) *audience {
	a := &audience{visitors: make([]visitor, c.Visitors)}
	a.prepared.Add(c.Visitors)
	a.loaded.Add(c.Visitors)
	a.confirmed.Add(c.Visitors)

	for number := range a.visitors {
		a.visitors[number] = visitor{arrival: make(chan time.Time, 1), click: make(chan time.Time, 1)}
		a.running.Go(func() { c.attend(ctx, s, a, number) })
	}
	a.prepared.Wait()
	return a
}

// attend is the whole visit of one customer. The connection and the polls outlast it.
func (c *Crowd) attend(ctx context.Context, s *script, a *audience, number int) {
	defer a.confirmed.Done()
	v := &a.visitors[number]
	address := c.Addresses[number%len(c.Addresses)]
	t := &tab{
		link: newLink(ctx, &a.running, address, c.Distance).inCrowd(), spare: newLink(ctx, &a.running, address, c.Distance).inCrowd(),
		script: s, tally: &a.tally, background: &a.running, etags: map[string]string{},
		customer: fmt.Sprint("TORC:visitor-", number), seat: visit.SeatOf(number),
	}
	if c.Accounts == nil {
		t.token = c.Signer.Token(t.customer)
	} else {
		t.customer = c.Accounts[number].Customer
		t.token = c.Accounts[number].Token
	}
	v.tab = t

	<-t.link.connect(func() {
		a.prepared.Done()
		v.arrived = receive(ctx, v.arrival)
	}).greeted
	v.connected = time.Now()
	v.err = t.load(ctx)
	a.loaded.Done()
	if v.err != nil {
		v.waited = time.Since(v.arrived)
		return
	}

	var hasBooked atomic.Bool
	t.poll(ctx, time.Now(), func() visit.Poll {
		if hasBooked.Load() {
			return s.BookedPoll
		}
		return s.WaitingPoll
	}, a.report)

	c.buy(ctx, v, t.prepare(ctx, a.opens), a.report)
	if v.err != nil {
		return
	}
	hasBooked.Store(true)
	if len(s.Confirmation) > 0 {
		a.report(t.play(ctx, s.Confirmation[1:]))
	}
}

// prepare plays the preparation at a random moment before opens. The function that it returns gives the step that
// opens the seat map, which includes the preparation unless that has succeeded.
func (t *tab) prepare(ctx context.Context, opens time.Time) func() visit.Step {
	var isPrepared atomic.Bool
	if len(t.script.Preparation) > 0 {
		t.background.Go(func() {
			for !isPrepared.Load() && time.Until(opens) > planMargin {
				if !wait.For(ctx, rand.N(max(time.Until(opens)-planMargin, retryInterval))) {
					return
				}
				isPrepared.Store(t.try(t.script.Preparation) == nil)
			}
		})
	}

	return func() visit.Step {
		opening := slices.Clone(t.script.MapOpening)
		if !isPrepared.Load() {
			for _, round := range t.script.Preparation {
				opening[0].Requests = slices.Concat(opening[0].Requests, round.Requests)
			}
		}
		return opening
	}
}

// buy waits for the visitor's click, and returns when the ticket is shown. It sets the results in v.
func (c *Crowd) buy(ctx context.Context, v *visitor, mapOpening func() visit.Step, report func(error)) {
	t := v.tab
	clicked := receive(ctx, v.click)
	v.err = t.play(ctx, mapOpening())
	if v.err != nil {
		v.waited = time.Since(clicked)
		return
	}

	mapIsOpen, closeMap := context.WithCancel(ctx)
	defer closeMap()
	t.poll(mapIsOpen, clicked, func() visit.Poll { return t.script.MapPoll }, report)
	if c.Choose > 0 {
		wait.For(ctx, c.Choose)
	}

	if t.script.MapRestsDuringOrder {
		closeMap()
	}
	v.err = t.play(ctx, t.script.Order)
	v.waited = time.Since(clicked) - c.Choose
	if v.err == nil {
		v.err = t.awaitQRCode(ctx)
	}
	if v.err == nil && len(t.script.Confirmation) > 0 {
		report(t.play(ctx, t.script.Confirmation[:1]))
	}
	v.shown = time.Since(clicked) - c.Choose
}

// awaitLoaded waits until all visitors see the programme. Sales don't wait for those whom a full server turns away.
func (a *audience) awaitLoaded(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, loadGrace)
	a.running.Go(func() {
		defer cancel()
		a.loaded.Wait()
	})
	<-ctx.Done()
}

// report keeps err as the failure of a request that a visitor's seat does not depend on, unless it is nil.
func (a *audience) report(err error) {
	if err != nil {
		a.pollFailure.Store(&err)
	}
}

func receive(ctx context.Context, moments <-chan time.Time) time.Time {
	select {
	case moment := <-moments:
		return moment
	case <-ctx.Done():
		return time.Now()
	}
}

// spread calls signal for each visitor, at moments that are spread evenly over span.
func (a *audience) spread(ctx context.Context, span time.Duration, signal func(*visitor, time.Time)) {
	began := time.Now()
	for i := range a.visitors {
		moment := began.Add(span * time.Duration(i) / time.Duration(len(a.visitors)))
		if left := time.Until(moment); left > 0 && !wait.For(ctx, left) {
			return
		}
		signal(&a.visitors[i], moment)
	}
}
