package linearizability

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/drill/history"
)

var began = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

// office is one client of the real state machine at level 2, whose holds end late by up to a second.
type office struct {
	*world
	server     *server
	now        time.Duration
	revisions  map[dems.EventKey]uint64
	operations []history.Operation
	expired    int // holds
}

func newOffice(t *testing.T, seed uint64) *office { return newOfficeAt(t, seed, cluster.Level2) }

func newOfficeAt(t *testing.T, seed uint64, level cluster.Level) *office {
	o := &office{
		world: newWorld(0, rand.New(rand.NewPCG(seed, 2))), server: newServer(t),
		revisions: make(map[dems.EventKey]uint64),
	}
	o.customers = o.customers[:4]
	for i := range o.events {
		o.events[i].ID.Date.Month = 1 // so that customers reach the monthly limit
	}
	o.server.raise(level)
	return o
}

// pass lets time pass, and sometimes ends what is due by then.
func (o *office) pass(duration time.Duration, ends bool) {
	o.now += duration
	o.server.now = began.Add(o.now)
	if !ends {
		return
	}

	for fact := range cluster.Facts(o.server.applyWhole(&cluster.Entry{Kind: cluster.TimeEntry}).Facts) {
		if fact.Timed == dems.ExpireHold {
			o.expired++
		}
	}
}

func (o *office) do(command dems.Command) *history.Operation {
	o.pass(time.Millisecond, false)
	result := o.server.do(command)
	o.revisions[result.Event.Key] = result.Event.Revision

	o.operations = append(o.operations, history.Operation{
		Number: uint64(len(o.operations)) + 1, Call: o.now, Return: o.now, Sent: began.Add(o.now), Command: command,
		Outcome: history.Answered, Result: result,
	})
	return &o.operations[len(o.operations)-1]
}

// command returns a random command, often one of the box office.
func (o *office) command() dems.Command {
	c := o.world.command()
	switch c.Op {
	case dems.BookEvent:
		c.Op = pick(o.random, []dems.Op{
			dems.BookEvent, dems.BookEvent, dems.HoldSeat, dems.HoldSeat, dems.JoinWaitlist, dems.JoinWaitlist,
			dems.JoinWaitlist, dems.ReleaseHold, dems.LeaveWaitlist,
		})
		if c.Op == dems.HoldSeat {
			c.Seconds = pick(o.random, []uint32{1, 2, 30})
		}
	case dems.GetEvent:
		if o.random.IntN(2) == 0 {
			c.Op, c.Limit = dems.ListWaitlist, 2
		}
	case dems.RemoveEvent:
		if o.random.IntN(2) == 0 {
			c.If.Revision = o.revisions[c.Event]
		}
	case dems.AddEvent:
		past, future := began.AddDate(-1, 0, 0), began.AddDate(1, 0, 0)
		details := []dems.Details{
			{Title: "a", Description: "b"}, {OfferSeconds: 1}, {OfferSeconds: 2}, {Closes: past}, {Opens: future}, {},
		}
		cleared := []dems.Parameter{dems.ParamTitle, dems.ParamOfferSeconds, dems.ParamOpens, dems.ParamCloses}
		c.Patch = dems.NewPatch(pick(o.random, details), cleared[o.random.IntN(len(cleared)):]...)
		c.Capacity = pick(o.random, []uint32{0, 1, 1, 1, 2})
		c.If = pick(o.random, []dems.Precondition{
			{}, {}, {}, {}, {Absent: true}, {Exists: true}, {Revision: o.revisions[c.Event]},
		})
	}
	return c
}

// TestBoxOfficeAgainstStateMachine shows that the model explains the real state machine, whenever its
// holds end.
func TestBoxOfficeAgainstStateMachine(t *testing.T) {
	codes, expired, offers := map[dems.Code]int{}, 0, 0
	for seed := range uint64(30 / shortening) {
		o := newOffice(t, seed)
		for range 1000 {
			o.pass(time.Duration(o.random.IntN(50))*time.Millisecond, o.random.IntN(10) == 0)
			result := o.do(o.command()).Result

			codes[result.Code]++
			if slices.ContainsFunc(result.Holds, func(h dems.Hold) bool { return h.Offer }) {
				offers++
			}
		}
		expired += o.expired

		if found := Check(t.Context(), o.operations, Options{}); found.Violations != nil || found.Undecided != nil {
			t.Fatalf("seed %d: %v %v", seed, found.Violations, found.Undecided)
		}
	}

	if expired == 0 || offers == 0 {
		t.Errorf("%d holds have expired, and %d answers show an offer", expired, offers)
	}
	for _, code := range []dems.Code{
		dems.PreconditionFailed, dems.SalesClosed, dems.AlreadyHeld, dems.NotHeld, dems.AlreadyWaiting, dems.NotWaiting,
		dems.SeatsAvailable, dems.MonthlyLimit, dems.InvalidCapacity, dems.MalformedRequest,
	} {
		if codes[code] == 0 && shortening == 1 {
			t.Errorf("%s was never answered", code)
		}
	}
}

// TestBoxOfficeViolations alters one answer of a story in which a hold expires and the first of two in
// line gets an offer.
func TestBoxOfficeViolations(t *testing.T) {
	late := began.Add(time.Hour)
	const put, hold, join, offer, event = 0, 1, 3, 4, 5
	for name, alter := range map[string]func(operations []history.Operation){
		"":                        func([]history.Operation) {},
		"the hold ends early":     func(o []history.Operation) { o[hold].Result.Holds[0].Expires = late },
		"the hold is too short":   func(o []history.Operation) { o[hold].Result.Holds[0].Expires = began },
		"the offer is too short":  func(o []history.Operation) { o[offer].Result.Holds[0].Expires = o[offer].Sent },
		"the position is wrong":   func(o []history.Operation) { o[join].Result.Waits[0].Position = 1 },
		"the offer is lost":       func(o []history.Operation) { o[event].Result.Event.Held = 0 },
		"the revision changes":    func(o []history.Operation) { o[event].Result.Event.Revision++ },
		"the details are lost":    func(o []history.Operation) { o[event].Result.Event.Details = nil },
		"a precondition is unmet": func(o []history.Operation) { o[put].Command.If.Exists = true },
		"the first is overtaken": func(o []history.Operation) {
			second := o[join].Command.Customer
			o[offer].Command.By, o[offer].Command.Customer = second, second
			o[offer].Result.Customer, o[offer].Result.Holds[0].Customer = second, second
		},
	} {
		o := newOffice(t, 1)
		key := o.events[0]
		manager := dems.UserID{City: key.ID.City, Role: dems.Manager}
		asks := func(op dems.Op, customer int, seconds uint32) dems.Command {
			return dems.Command{Op: op, By: manager, Customer: o.customers[customer], Event: key, Seconds: seconds}
		}

		patch := dems.NewPatch(dems.Details{OfferSeconds: 60})
		o.do(dems.Command{Op: dems.AddEvent, By: manager, Event: key, Capacity: 1, Patch: patch})
		o.do(asks(dems.HoldSeat, 0, 1))
		o.do(asks(dems.JoinWaitlist, 1, 0))
		o.do(asks(dems.JoinWaitlist, 2, 0))
		o.pass(time.Second, true)
		o.do(dems.Command{Op: dems.GetBookingSchedule, By: manager, Customer: o.customers[1]})
		o.do(dems.Command{Op: dems.GetEvent, By: manager, Event: key})

		alter(o.operations)
		found := Check(t.Context(), o.operations, Options{})
		if (len(found.Violations) > 0) != (name != "") || found.Undecided != nil {
			t.Errorf("%q: %v %v", name, found.Violations, found.Undecided)
		}
	}
}
