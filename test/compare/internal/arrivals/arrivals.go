// Package arrivals is a whole sale. Signed-in visitors arrive, each over a new connection with TLS and HTTP/2, and wait
// until sales open. Then they all open the seat map and order one seat. Meanwhile a shop orders and a door scans.
//
// Every goroutine ends before Run returns.
package arrivals

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"dems/internal/wait"
	"dems/test/compare/internal/accounts"
	"dems/test/compare/internal/caller"
	"dems/test/internal/visit"
)

const (
	// clickSpan is the time within which all visitors open the seat map.
	clickSpan = time.Second
	// loadGrace is how long the sale is put off for pages that are still loading after the last arrival.
	loadGrace = 5 * time.Second

	// quietPause is the time between two guests of the shop and the door before the sale, when their own cost should
	// be small. salePause is that time during the sale, which is short and needs enough samples for a p99.
	quietPause, salePause = time.Second, 20 * time.Millisecond
	// newcomerPause replaces salePause for the shop and the door that connect again for each guest.
	newcomerPause = 250 * time.Millisecond

	// MostVisitors is the number of seats.
	MostVisitors = visit.Seats
)

// Phase is a part of the sale whose cost is measured.
type Phase string

const (
	// Waiting lasts from the arrival of the last visitor until sales open.
	Waiting Phase = "waiting"
	// Selling lasts from then until the last visitor sees a ticket.
	Selling Phase = "selling"
)

// Crowd describes the load.
type Crowd struct {
	Visitors  int
	Client    Client
	Recording visit.Recording // of the version that is measured
	Arrive    time.Duration   // the time within which all visitors arrive
	// Wait is the time from then until sales open. With 0, sales are open from the start, visitors order as soon as
	// they see the programme, and their wait counts from their arrival.
	Wait      time.Duration
	Choose    time.Duration // how long a visitor looks at the seat map before ordering
	Patience  time.Duration // how long visitors keep trying once sales are open
	Loops     int           // how many requests one customer's script keeps in flight during the sale
	Silent    int           // connections that come first, and send nothing
	Stalled   int           // connections that come first, and send only their ClientHello
	Distance  time.Duration // the visitors' round trip
	Addresses []string      // HOST:PORT with TLS; the visitors use them in turn
	Office    string        // an http:// URL of the same cluster, for the preparation and the audit
	Signer    caller.Signer
	Accounts  []accounts.Account // one for each visitor; nil if their tokens are from Signer
	// Crashed is closed if a front end exits. The visitors then stop trying.
	Crashed <-chan struct{}
	// Observe calls run, which plays one phase. All visitors stay connected until Observe returns.
	Observe func(phase Phase, run func()) error
}

// Result has sorted durations.
type Result struct {
	Seated, Failed []time.Duration // each visitor's wait
	Shown          []time.Duration // until each seated visitor sees the ticket
	Failure        error           // of one visitor who got no seat
	Connecting     time.Duration   // from the first arrival to the end of the last handshake

	WaitingRequests, SellingRequests int64 // of the visitors
	TurnedAway                       int64 // requests with a status that asks for a retry
	GivenUp                          int64 // requests for which a visitor did not wait any longer
	Lost                             int64 // requests whose connection was refused or closed
	Reloads, Reconnections           int
	Looped, LoopedAway               int64 // the script's requests, and those that were turned away

	BeforeSale, DuringSale Service
	Newcomers              Service // during the sale, with new connections for each guest
	Interruption           error   // of a request that a page makes in the background
}

// Run plays the sale, and checks that the cluster has booked what the visitors were told.
func (c *Crowd) Run(ctx context.Context) (result Result, err error) {
	office, manager := caller.NewConn(ctx, c.Office), c.Signer.Token(visit.Manager)
	defer office.Close()
	tonight := visit.Put{Path: tonightPath, Body: fmt.Sprintf(`{"date":%q,"capacity":100000}`, tomorrow())}
	for _, put := range append(visit.Programme(time.Now()), tonight) {
		if err := office.Ask(caller.NewRequest(http.MethodPut, put.Path, manager, put.Body), nil); err != nil {
			return result, err
		}
	}
	s, err := c.script(ctx)
	if err != nil {
		return result, err
	}

	whole := ctx
	ctx, cancel := context.WithCancel(ctx)
	a := c.gather(ctx, s)
	defer a.running.Wait()
	defer cancel()
	a.running.Go(func() {
		select {
		case <-c.Crashed:
		case <-time.After(c.Arrive + c.Wait + c.Choose + c.Patience):
		case <-ctx.Done():
		}
		cancel()
	})

	r, err := c.openConnections(ctx, &a.running)
	if err != nil {
		return result, err
	}
	if c.Wait > 0 {
		a.opens = time.Now().Add(c.Arrive + c.Wait).Truncate(time.Second)
		body := fmt.Sprintf(`{"opens":%q}`, a.opens.Format(time.RFC3339))
		if err := office.Ask(caller.NewRequest(http.MethodPut, visit.SalePath, manager, body), nil); err != nil {
			return result, err
		}
		if err := c.playWaiting(ctx, a, r, &result); err != nil {
			return result, err
		}
	}
	err = c.playSelling(ctx, a, r, &result)
	if err := cmp.Or(whole.Err(), err); err != nil {
		return result, err
	}

	result.count(a)
	office.Close() // it may have been idle for too long
	return result, audit(office, manager, &result)
}

func tomorrow() string { return time.Now().AddDate(0, 0, 1).Format(time.DateOnly) }

// playWaiting lets the visitors arrive and wait.
func (c *Crowd) playWaiting(ctx context.Context, a *audience, r *regulars, result *Result) (err error) {
	result.BeforeSale = r.during(ctx, quietPause, func() {
		a.spread(ctx, c.Arrive, func(v *visitor, moment time.Time) { v.arrival <- moment })
		a.awaitLoaded(ctx)

		err = c.Observe(Waiting, func() {
			before := a.tally.sent.Load()
			wait.For(ctx, c.Wait)
			result.WaitingRequests = a.tally.sent.Load() - before
		})
	})
	return err
}

// playSelling lets the visitors order. If there was no waiting, they also arrive now.
func (c *Crowd) playSelling(ctx context.Context, a *audience, r *regulars, result *Result) error {
	span, signal := clickSpan, func(v *visitor, moment time.Time) { v.click <- moment }
	if c.Wait == 0 {
		span = c.Arrive
		signal = func(v *visitor, moment time.Time) {
			v.arrival <- moment
			v.click <- moment
		}
	}

	sell := func() {
		before := a.tally.sent.Load()
		a.spread(ctx, span, signal)
		a.confirmed.Wait()
		result.SellingRequests = a.tally.sent.Load() - before
	}

	newcomers := c.regulars(ctx, &a.running, "new")
	newcomers.areNew = true
	return c.Observe(Selling, func() {
		var looped tally
		result.Newcomers = newcomers.during(ctx, newcomerPause, func() {
			result.DuringSale = r.during(ctx, salePause, func() { c.whileLooping(ctx, &looped, sell) })
		})
		result.Looped = looped.sent.Load()
		result.LoopedAway = looped.turnedAway.Load()
	})
}

// regulars returns a shop and a door with name in their IDs.
func (c *Crowd) regulars(ctx context.Context, readers *sync.WaitGroup, name string) *regulars {
	return &regulars{
		shop: regular{newLink(ctx, readers, c.Addresses[0], 0), c.Signer.Token("TORS:" + name)},
		door: regular{newLink(ctx, readers, c.Addresses[0], 0), c.Signer.Token("TORD:" + name)},
	}
}

// openConnections opens the silent and the stalled connections, and those of the shop and the door.
func (c *Crowd) openConnections(ctx context.Context, readers *sync.WaitGroup) (*regulars, error) {
	for i := range c.Silent {
		if _, err := dial(ctx, crowdDialer(), c.Addresses[i%len(c.Addresses)]); err != nil {
			return nil, err
		}
	}
	for i := range c.Stalled {
		if err := stall(ctx, c.Addresses[i%len(c.Addresses)]); err != nil {
			return nil, err
		}
	}

	r := c.regulars(ctx, readers, "main")
	var first Calls
	r.shop.ask(ctx, &first, http.MethodGet, "/v1/identity", "")
	r.door.ask(ctx, &first, http.MethodGet, "/v1/identity", "")
	return r, first.Failure
}

func (r *Result) count(a *audience) {
	for _, v := range a.visitors {
		reloads, reconnections := v.tab.restarts()
		r.Reloads += reloads
		r.Reconnections += reconnections
		if v.err == nil {
			r.Connecting = max(r.Connecting, v.connected.Sub(a.visitors[0].arrived))
			r.Seated = append(r.Seated, v.waited)
			r.Shown = append(r.Shown, v.shown)
		} else {
			r.Failed = append(r.Failed, v.waited)
			r.Failure = v.err
		}
	}
	slices.Sort(r.Seated)
	slices.Sort(r.Shown)
	slices.Sort(r.Failed)

	r.TurnedAway = a.tally.turnedAway.Load()
	r.GivenUp = a.tally.givenUp.Load()
	r.Lost = a.tally.lost.Load()
	if failure := a.pollFailure.Load(); failure != nil {
		r.Interruption = *failure
	}
}

// audit fails if a seat was promised, and is not booked. A visitor without a response may have one, too.
func audit(office *caller.Conn, token string, result *Result) error {
	var answer struct{ Event struct{ Booked int } }
	if err := office.Ask(caller.Get(visit.SalePath, token), &answer); err != nil {
		return err
	}
	if answer.Event.Booked < len(result.Seated) {
		return fmt.Errorf("%d visitors have a seat, and %d are booked", len(result.Seated), answer.Event.Booked)
	}
	return nil
}
