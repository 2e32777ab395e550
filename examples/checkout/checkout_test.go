package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/client"
	"dems/frontend/rest"
	"dems/test/cutproxy"
	"dems/test/testcluster"
)

const (
	webshop = "TORS:webshop"
	manager = "TORM0001"
	alice   = "TORC:alice"
	bob     = "TORC:bob"

	holdSeconds = 3
)

// theatre is a cluster of three nodes that asks for tokens, in the time of a bubble.
type theatre struct {
	t        *testing.T
	frontEnd http.Handler
	shop     *client.Client
	event    dems.EventKey // paid, with two seats in the stalls
}

func inTheatre(t *testing.T, test func(*theatre)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		core := testcluster.Start(t, testcluster.Config{}).Core("fe1")
		th := &theatre{t: t, frontEnd: rest.NewHandler(core, rest.Config{Verify: believe})}
		th.shop = th.as(webshop)

		th.stage("gala")
		test(th)
	})
}

// believe accepts the ID of a user as that user's token.
func believe(token string) (access.Identity, error) {
	identity := access.UserIdentity(user(token))
	identity.Expires = time.Now().Add(time.Hour)
	return identity, nil
}

func user(id string) dems.UserID {
	parsed, _ := dems.ParseUserID(id)
	return parsed
}

func (th *theatre) as(id string) *client.Client {
	return th.through(&cutproxy.Proxy{FrontEnd: th.frontEnd}, id)
}

func (th *theatre) through(transport http.RoundTripper, id string) *client.Client {
	api, err := client.New(client.Config{
		Endpoints: []string{"http://127.0.0.1"}, User: user(id), RoundTripper: transport,
		Token: func(dems.UserID) (string, error) { return id, nil },
	})
	th.want(nil, err)
	return api
}

// stage adds an event, which the next orders are for.
func (th *theatre) stage(name string) {
	th.t.Helper()
	id, _ := dems.ParseEventID("TOR:" + name)
	th.event = dems.EventKey{Type: dems.Seminar, ID: id}

	patch := dems.NewPatch(dems.Details{
		Date: dems.Date{Year: 31, Month: 5, Day: 16}, SeatsPerCustomer: 4, Categories: "stalls=2", Paid: true,
	})
	_, err := th.as(manager).Do(th.t.Context(), dems.Command{Op: dems.AddEvent, Event: th.event, Capacity: 2, Patch: patch})
	th.want(nil, err)
}

// order returns an order for all seats.
func (th *theatre) order(number, customer string) order {
	item := dems.Item{Event: th.event, Seats: 2, Category: "stalls"}
	return order{
		number: number, customer: user(customer), items: []dems.Item{item}, holdSeconds: holdSeconds,
		progress: new(progress),
	}
}

// step runs a step of the checkout, and fails unless it ends as wanted.
func (th *theatre) step(want error, step func(context.Context, *client.Client, order) error, o order) {
	th.t.Helper()
	th.want(want, step(th.t.Context(), th.shop, o))
}

func (th *theatre) want(want, got error) {
	th.t.Helper()
	if !errors.Is(got, want) {
		th.t.Fatalf("got the error %v, want %v", got, want)
	}
}

func (th *theatre) wantSeats(booked, held uint32) {
	th.t.Helper()
	found, err := th.shop.Do(th.t.Context(), dems.Command{Op: dems.GetEvent, Event: th.event})
	th.want(nil, err)

	if found.Event.Booked != booked || found.Event.Held != held {
		th.t.Fatalf("%d seats are booked and %d held, want %d and %d", found.Event.Booked, found.Event.Held, booked, held)
	}
}

// wantSold checks that an order has all seats, and that each ticket that is sent lets somebody in.
func (th *theatre) wantSold(o order) {
	th.t.Helper()
	th.wantSeats(2, 0)

	tickets := th.tickets(o)
	if len(tickets) != 2 {
		th.t.Fatalf("%d tickets are sent, want 2", len(tickets))
	}
	for _, ticket := range tickets {
		_, err := th.as("TORD:gate-1").CheckIn(th.t.Context(), th.event, ticket.Code.String())
		th.want(nil, err)
	}
}

func (th *theatre) tickets(o order) (sent []dems.TicketBody) {
	th.t.Helper()
	ctx, cancel := context.WithTimeout(th.t.Context(), 5*time.Second)
	defer cancel()

	th.want(nil, sendTickets(ctx, th.shop, o, func(_ dems.Position, ticket dems.TicketBody) {
		sent = append(sent, ticket)
	}))
	return sent
}

// outlastHold moves the bubble's clock beyond the end of a hold.
func (th *theatre) outlastHold() {
	th.t.Helper()
	time.Sleep((holdSeconds + 2) * time.Second)
}

// crash ends a shop at one of its requests: before it is sent, or before its answer is read.
type crash struct {
	http.RoundTripper
	requests int // that are answered before
	arrives  bool
	end      context.CancelFunc
}

func (c *crash) RoundTrip(request *http.Request) (*http.Response, error) {
	c.requests--
	if c.requests >= 0 {
		return c.RoundTripper.RoundTrip(request)
	}

	if c.arrives && request.Context().Err() == nil {
		if answer, err := c.RoundTripper.RoundTrip(request); err == nil {
			answer.Body.Close()
		}
	}
	c.end()
	return nil, context.Canceled
}

// crashIn runs the whole program until a crash, and reports whether it has come that far.
func (th *theatre) crashIn(o order, requests int, arrives bool) bool {
	ctx, cancel := context.WithCancel(th.t.Context())
	defer cancel()

	o.progress = new(progress) // the crash loses it
	proxy := &cutproxy.Proxy{FrontEnd: th.frontEnd}
	api := th.through(&crash{RoundTripper: proxy, requests: requests, arrives: arrives, end: cancel}, webshop)
	if checkout(ctx, api, o) == nil {
		_ = sendTickets(ctx, api, o, mail) // the crash is its error
	}
	return ctx.Err() != nil
}

func TestCrashAtEachStep(t *testing.T) {
	for _, test := range []struct {
		name     string
		decline  bool
		requests int
	}{{"paid", false, 4}, {"declined", true, 2}} {
		t.Run(test.name, func(t *testing.T) {
			inTheatre(t, func(th *theatre) {
				for moment := range 2 * test.requests {
					name := fmt.Sprint("crash-", moment)
					th.stage(name)
					o := th.order(name, alice)
					o.decline = test.decline
					if !th.crashIn(o, moment/2, moment%2 == 1) {
						th.t.Fatalf("the shop has ended before %s", name)
					}

					if o.decline {
						th.step(errDeclined, checkout, o)
						th.wantSeats(0, 0)
					} else {
						th.step(nil, checkout, o)
						th.wantSold(o)
					}
				}
			})
		})
	}
}

func TestCrashAfterPayingLastsUntilSoldOut(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		o, other := th.order("1", alice), th.order("1", bob)
		th.crashIn(o, 1, false)
		th.outlastHold()
		th.step(nil, checkout, other)

		th.step(errRefund, checkout, o)
		th.wantSold(other)
	})
}

// TestFailedHoldIsNoRefusal has a front end fail in every way after which the seats may be held, or still be free.
func TestFailedHoldIsNoRefusal(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		for code, status := range map[dems.Code]int{
			dems.Unavailable: http.StatusServiceUnavailable, dems.NoMajority: http.StatusServiceUnavailable,
			dems.Indeterminate: http.StatusGatewayTimeout, dems.RateLimited: http.StatusTooManyRequests,
			dems.Internal: http.StatusInternalServerError,
		} {
			failing := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(status)
				fmt.Fprintf(w, `{"code":%q}`, code)
			})

			err := hold(th.t.Context(), th.through(&cutproxy.Proxy{FrontEnd: failing}, webshop), th.order("1", alice))
			th.want(code, err)
			if !strings.HasPrefix(err.Error(), "run this order again") {
				th.t.Errorf("after %s: %v", code, err)
			}
		}
	})
}

func TestOrderIsRunAgainWithoutItsKeys(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		o := th.order("1", alice)
		_, err := th.shop.PutOrder(th.t.Context(), o.customer, o.number, o.items, 0)
		th.want(nil, err)

		th.step(nil, checkout, o)
		th.wantSold(o)
	})
}

func TestPaymentFailsLate(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		first, second := th.order("1", alice), th.order("2", alice)
		th.step(nil, hold, first)
		th.outlastHold()
		th.step(nil, hold, second)

		th.step(nil, paymentFailed, first)
		th.wantSeats(0, 2)

		th.step(nil, paymentSucceeded, second)
		th.step(nil, paymentFailed, first)
		th.step(nil, paymentFailed, second) // of a card that was tried before
		th.wantSold(second)
	})
}

func TestPaymentIsReportedTwice(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		o := th.order("1", alice)
		th.step(nil, checkout, o)
		first := th.tickets(o)

		th.step(nil, paymentSucceeded, o)
		th.wantSeats(2, 0)
		if !slices.Equal(th.tickets(o), first) {
			th.t.Error("the second report has changed the tickets")
		}

		// It does not bring back an order that was cancelled.
		_, err := th.shop.CancelOrder(th.t.Context(), o.customer, o.number)
		th.want(nil, err)
		th.step(nil, paymentSucceeded, o)
		th.wantSeats(0, 0)
	})
}

func TestPaymentSucceedsAfterExpiry(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		late, lucky := th.order("1", alice), th.order("2", bob)
		th.step(nil, hold, lucky)
		th.outlastHold()
		th.step(nil, hold, late)
		th.outlastHold()
		th.wantSeats(0, 0)

		th.step(nil, paymentSucceeded, lucky)
		th.step(errRefund, paymentSucceeded, late)
		th.wantSold(lucky)

		// A second report books nothing for a payment that was refunded.
		_, err := th.as(manager).CancelOrder(th.t.Context(), lucky.customer, lucky.number)
		th.want(nil, err)
		th.step(errRefund, paymentSucceeded, late)
		th.wantSeats(0, 0)
	})
}

func TestCustomerComesWithOffer(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		first, o := th.order("1", bob), th.order("2", alice)
		th.step(nil, hold, first)
		th.step(dems.EventFull, checkout, th.order("0", alice))

		_, err := th.as(alice).WaitForSeats(th.t.Context(), o.customer, o.items[0])
		th.want(nil, err)
		th.step(nil, paymentFailed, first)
		th.wantSeats(0, 2)

		// The offer is nobody else's, and gives no seat without paying.
		th.step(dems.EventFull, checkout, th.order("3", bob))
		_, err = th.as(alice).BookSeats(th.t.Context(), o.customer, o.items[0])
		th.want(dems.ForbiddenRole, err)

		th.step(nil, checkout, o)
		th.wantSold(o)
	})
}

func TestPaymentDoesNotConfirmAnotherCart(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		o := th.order("1", alice)
		th.step(nil, hold, o)

		fewer := []dems.Item{{Event: th.event, Seats: 1, Category: "stalls"}}
		_, err := th.shop.PutOrder(th.t.Context(), o.customer, o.number, fewer, holdSeconds)
		th.want(nil, err)

		th.step(errRefund, paymentSucceeded, o)
		th.wantSeats(0, 1)
	})
}

func TestLateReportWithoutItsKeyUndoesNoRefund(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		o := th.order("1", alice)
		th.step(nil, hold, o)
		booked, err := th.shop.PutOrder(th.t.Context(), o.customer, o.number, o.items, 0)
		th.want(nil, err)

		_, err = th.shop.CancelTicketOf(th.t.Context(), o.customer, booked.Order.Items[0].Tickets[0].Number)
		th.want(nil, err)
		th.step(nil, paymentSucceeded, o)
		th.wantSeats(1, 0)

		_, err = th.shop.CancelOrder(th.t.Context(), o.customer, o.number)
		th.want(nil, err)
		th.step(nil, paymentSucceeded, o)
		th.wantSeats(0, 0)
	})
}
