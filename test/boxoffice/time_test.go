package boxoffice

import (
	"context"
	"fmt"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/internal/story"
)

var (
	event = dems.EventKey{Type: dems.Seminar, ID: dems.EventID{
		City: dems.City{'M', 'T', 'L'}, Slot: dems.Morning, Date: dems.Date{Year: 31, Month: 5, Day: 1},
	}}
	manager = dems.UserID{City: event.ID.City, Role: dems.Manager, Number: 1}
)

// office is a cluster of three nodes, led by n1, with a front end and an event of one seat.
type office struct {
	*story.Cluster
	t     *testing.T
	core  *frontend.Core
	ahead time.Duration // of the front end's clock
}

// clockSkews says how far the clock of each server is ahead. Servers that aren't listed have the correct time.
type clockSkews map[string]time.Duration

// run runs test in virtual time, on a new office.
func run(t *testing.T, clocks clockSkews, test func(*office)) {
	story.Run(t, func(t *testing.T) {
		o := &office{t: t, ahead: clocks["fe1"]}
		o.Cluster = story.Start(t, 3, func(config *node.Config) {
			ahead := clocks[string(config.ID)]
			config.Now = func() time.Time { return time.Now().Add(ahead) }
		})
		o.core = o.Core("fe1")

		o.want(dems.OK, dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 1})
		o.Eventually("n1 leads", func(ctx context.Context) error { return o.core.Transfer(ctx, "n1") })
		test(o)
	})
}

// want executes command, and checks the code of its result or error.
func (o *office) want(code dems.Code, command dems.Command) dems.Result {
	o.t.Helper()
	command.Time = time.Now().Add(o.ahead)
	reply, err := story.Ask(o.core, 5*time.Second, command)
	if got := max(reply.Result.Code, dems.CodeOf(err)); got != code { // dems.OK is zero, and at most one of them is another code
		o.t.Fatalf("%s: %v (%v), want %v", command.Op, got, err, code)
	}
	return reply.Result
}

func customerID(number uint16) dems.UserID {
	return dems.UserID{City: event.ID.City, Role: dems.Customer, Number: number}
}

// byCustomer returns a command for event from the customer with that number. A hold lasts 10 s.
func byCustomer(customer uint16, op dems.Op) dems.Command {
	user := customerID(customer)
	command := dems.Command{Op: op, By: user, Customer: user, Event: event}
	if op == dems.HoldSeat {
		command.Seconds = 10
	}
	return command
}

func (o *office) setDetails(details dems.Details) {
	o.t.Helper()
	o.want(dems.OK, dems.Command{Op: dems.AddEvent, By: manager, Event: event, Patch: dems.NewPatch(details)})
}

// seatCounts is how many seats of event are held, and how many customers are on its waiting list.
type seatCounts struct{ held, waiting uint32 }

// wantSeats waits until the time at, and then checks the event.
func (o *office) wantSeats(at time.Time, want seatCounts) {
	o.t.Helper()
	time.Sleep(time.Until(at))

	got := o.want(dems.OK, dems.Command{Op: dems.GetEvent, By: manager, Event: event}).Event
	if got.Held != want.held || got.Waiting != want.waiting {
		o.t.Fatalf("%d held and %d waiting, want %d and %d", got.Held, got.Waiting, want.held, want.waiting)
	}
}

// wrongMinorities are wrong clocks that leave a majority of the nodes right.
var wrongMinorities = map[string]clockSkews{
	"all right":            {},
	"leader ahead":         {"n1": time.Hour},
	"leader behind":        {"n1": -time.Hour},
	"leader a little fast": {"n1": 3 * time.Second},
	"follower ahead":       {"n2": time.Hour},
	"front end ahead":      {"fe1": 4 * time.Minute}, // at over 5 minutes, the leader would reject its entries
	"front end behind":     {"fe1": -time.Hour, "n3": -time.Hour},
}

// tolerance is how far from its due time the cluster may act in these tests.
const tolerance = 100 * time.Millisecond

func TestHoldsAndOffersEndOnTime(t *testing.T) {
	for name, clocks := range wrongMinorities {
		t.Run(name, func(t *testing.T) {
			run(t, clocks, func(o *office) {
				o.setDetails(dems.Details{OfferSeconds: 5})

				began := time.Now()
				expires := o.want(dems.OK, byCustomer(1, dems.HoldSeat)).Holds[0].Expires
				if lasts := expires.Sub(began); lasts < 10*time.Second || lasts > 10*time.Second+2*tolerance {
					o.t.Fatalf("a hold of 10 s lasts %v", lasts)
				}
				o.want(dems.OK, byCustomer(2, dems.JoinWaitlist))

				// When the hold expires, the seat is offered to customer 2, which holds it for another 5 s.
				o.wantSeats(expires.Add(-time.Millisecond), seatCounts{held: 1, waiting: 1})
				o.wantSeats(expires.Add(tolerance), seatCounts{held: 1, waiting: 0})
				o.wantSeats(expires.Add(5*time.Second-time.Millisecond), seatCounts{held: 1, waiting: 0})
				o.wantSeats(expires.Add(5*time.Second+2*tolerance), seatCounts{held: 0, waiting: 0})
			})
		})
	}
}

func TestWindowsGoByTheMajority(t *testing.T) {
	for name, clocks := range wrongMinorities {
		t.Run(name, func(t *testing.T) {
			run(t, clocks, func(o *office) {
				opens := time.Now().Add(5 * time.Second)
				closes := opens.Add(5 * time.Second)
				o.setDetails(dems.Details{Opens: opens, Closes: closes})

				time.Sleep(time.Until(opens.Add(-2 * tolerance)))
				o.want(dems.SalesClosed, byCustomer(1, dems.BookEvent))
				time.Sleep(time.Until(opens.Add(tolerance)))
				o.want(dems.OK, byCustomer(1, dems.BookEvent))
				o.want(dems.OK, byCustomer(2, dems.JoinWaitlist))

				// The waiting list is cleared when sales close.
				o.wantSeats(closes.Add(-2*time.Millisecond), seatCounts{held: 0, waiting: 1})
				o.wantSeats(closes.Add(tolerance), seatCounts{held: 0, waiting: 0})
				o.want(dems.SalesClosed, byCustomer(2, dems.JoinWaitlist))
			})
		})
	}
}

func TestFarNodeOutvotesAWrongClock(t *testing.T) {
	// A leader normally waits 100 ms for the last clock, but up to 700 ms if the other two disagree.
	for _, roundTrip := range []time.Duration{140 * time.Millisecond, 450 * time.Millisecond} {
		for _, clocks := range []clockSkews{{"n2": time.Hour}, {"n2": -time.Hour}, {"n1": -time.Hour}} {
			t.Run(fmt.Sprint(roundTrip, clocks), func(t *testing.T) {
				run(t, clocks, func(o *office) {
					o.Network.SetLink(o.Address("n1"), o.Address("n3"), faultnet.Link{Delay: roundTrip / 2})
					o.Network.SetLink(o.Address("n3"), o.Address("n1"), faultnet.Link{Delay: roundTrip / 2})
					o.setDetails(dems.Details{Opens: time.Now().Add(3 * time.Second)})
					o.want(dems.SalesClosed, byCustomer(1, dems.HoldSeat))
					time.Sleep(6 * time.Second) // sales open, and the leader's readings of the other clocks expire

					began := time.Now()
					o.want(dems.OK, byCustomer(1, dems.HoldSeat))
					o.wantSeats(began.Add(10*time.Second), seatCounts{held: 1, waiting: 0})
					o.wantSeats(began.Add(12*time.Second), seatCounts{held: 0, waiting: 0}) // the distance may delay the expiry a little
				})
			})
		}
	}
}

// With only two clocks that disagree, the leader can't tell which is correct. A hold may then expire late, but never
// early.
func TestHoldEndsLateWithoutARightMajority(t *testing.T) {
	for name, clocks := range map[string]clockSkews{"ahead": {"n1": 20 * time.Second}, "behind": {"n1": -20 * time.Second}} {
		t.Run(name, func(t *testing.T) {
			run(t, clocks, func(o *office) {
				o.KillNode("n3")

				began := time.Now()
				o.want(dems.OK, byCustomer(1, dems.HoldSeat))
				o.wantSeats(began.Add(10*time.Second), seatCounts{held: 1, waiting: 0})
				o.wantSeats(began.Add(31*time.Second), seatCounts{held: 0, waiting: 0}) // 10 s, the 20 s between the clocks, and 1 s of slack
			})
		})
	}
}

func TestNextLeaderEndsTheHold(t *testing.T) {
	run(t, nil, func(o *office) {
		expires := o.want(dems.OK, byCustomer(1, dems.HoldSeat)).Holds[0].Expires
		time.Sleep(time.Until(expires.Add(-2 * time.Second)))
		o.KillNode("n1")

		o.wantSeats(expires.Add(-tolerance), seatCounts{held: 1, waiting: 0})
		o.wantSeats(expires.Add(time.Second), seatCounts{held: 0, waiting: 0})
	})
}

// TestFirstBatchAfterAnOutageHasTheTime has sales close while no node runs. The next leader has not
// applied the window yet when the booking arrives.
func TestFirstBatchAfterAnOutageHasTheTime(t *testing.T) {
	run(t, nil, func(o *office) {
		o.setDetails(dems.Details{Closes: time.Now().Add(5 * time.Second)})
		for _, id := range o.IDs() {
			o.KillNode(id)
		}

		time.Sleep(10 * time.Second)
		for _, id := range o.IDs() {
			o.StartNode(id)
		}
		o.want(dems.SalesClosed, byCustomer(1, dems.BookEvent))
	})
}

// An idle cluster writes no log entries to keep time, except for the one that makes the hold expire.
func TestNothingIsOrderedUntilSomethingIsDue(t *testing.T) {
	run(t, nil, func(o *office) {
		expires := o.want(dems.OK, byCustomer(1, dems.HoldSeat)).Holds[0].Expires
		time.Sleep(time.Second)
		before := o.Status("n1").Applied

		time.Sleep(time.Until(expires.Add(-tolerance)))
		during := o.Status("n1").Applied
		time.Sleep(10 * time.Second)

		if after := o.Status("n1").Applied; during != before || after != before+1 {
			o.t.Errorf("index %d, then %d while the seat is held, and %d afterwards", before, during, after)
		}
	})
}

func TestOnlyTheLeaderSaysTheTime(t *testing.T) {
	run(t, nil, func(o *office) {
		later := time.Now().Add(time.Minute)
		stamp := cluster.Time{AtLeast: later, AtMost: later}
		batch := cluster.Batch{Session: 1, Number: 1, Commands: []dems.Command{byCustomer(1, dems.BookEvent)}}

		o.wantRefusal(cluster.Entry{Kind: cluster.TimeEntry, Time: stamp})
		o.wantRefusal(cluster.Entry{Kind: cluster.BatchEntry, Batch: batch, Time: stamp})
	})
}

// wantRefusal proposes entry directly to the leader, and checks that it is rejected.
func (o *office) wantRefusal(entry cluster.Entry) {
	o.t.Helper()

	_, err := o.Node("n1").Propose(o.t.Context(), cluster.AppendEntry(nil, &entry))
	if cluster.KindOf(err) != cluster.BadRequest {
		o.t.Errorf("the leader answers an entry of kind %d with %v", entry.Kind, err)
	}
}
