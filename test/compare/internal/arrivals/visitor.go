package arrivals

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"dems/internal/wait"
	"dems/test/internal/visit"
)

// audience is all visitors of one sale. Its wait groups each count the visitors who have not reached a stage, or failed.
type audience struct {
	visitors []visitor
	tally    tally

	prepared  sync.WaitGroup // has a token, and keys for the handshake
	loaded    sync.WaitGroup // sees the programme
	confirmed sync.WaitGroup // sees the ticket
	running   sync.WaitGroup // counts goroutines, which end with the context

	pollFailure atomic.Pointer[error] // of any visitor
}

// visitor is one customer. The channels each deliver one moment; a wait counts from then, even if the load is late.
type visitor struct {
	arrival, click chan time.Time

	arrived, connected time.Time
	waited             time.Duration // from the click to the order's response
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
	t := &tab{
		script: s, tally: &a.tally, background: &a.running, etags: map[string]string{},
		customer: fmt.Sprint("TORC:visitor-", number), seat: visit.SeatOf(number),
	}
	t.token = c.Signer.Token(t.customer)

	t.conn, v.err = connect(ctx, &a.running, c.Addresses[number%len(c.Addresses)], c.Distance, func() {
		a.prepared.Done()
		v.arrived = receive(ctx, v.arrival)
	})
	if v.err == nil {
		v.connected = time.Now()
		v.err = t.load(ctx)
	}
	a.loaded.Done()
	if v.err != nil {
		v.waited = time.Since(v.arrived)
		return
	}

	var hasBooked atomic.Bool
	report := func(err error) { a.pollFailure.Store(&err) }
	t.poll(ctx, func() visit.Poll {
		if hasBooked.Load() {
			return s.BookedPoll
		}
		return s.WaitingPoll
	}, report)

	clicked := receive(ctx, v.click)
	v.err = t.play(ctx, s.MapOpening, retryTimeout)
	if v.err == nil && c.Choose > 0 {
		choosing, stop := context.WithTimeout(ctx, c.Choose)
		t.poll(choosing, func() visit.Poll { return s.MapPoll }, report)
		<-choosing.Done()
		stop()
		clicked = clicked.Add(c.Choose) // that time is not spent waiting
	}
	if v.err == nil {
		v.err = t.play(ctx, s.Order, retryTimeout)
	}
	v.waited = time.Since(clicked)
	if v.err != nil {
		return
	}

	hasBooked.Store(true)
	if err := t.play(ctx, s.Confirmation, retryTimeout); err != nil {
		report(err)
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
