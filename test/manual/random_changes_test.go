//go:build linux

package manual

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/frontend"
	"dems/test/fakecluster"
	"dems/test/testscale"
)

// This file makes random changes of every kind, for the tests of the pages that explain the change feed.

// ticket is what a copy knows about a valid ticket.
type ticket struct {
	customer, event, order, category, place, ticketType string
	checkedIn                                           time.Time
	outside                                             bool
}

// exported is the state of the cluster according to an export.
type exported struct {
	tickets      map[uint64]ticket
	split        map[uint64]bool    // by ticket: its party doesn't sit together
	appointments map[string]string  // by event: when and where it is
	offers       map[[2]string]bool // by customer and event
}

// step is one command, or the passing of time, with all that it has caused.
type step struct {
	command       dems.Command
	changes       [][]byte // as the feed has them
	before, after exported
}

func (s *step) String() string { return string(bytes.Join(s.changes, []byte("\n"))) }

// randomSteps returns the steps of several clusters. It fails unless every kind of change is among them.
func randomSteps(t *testing.T) (steps []step) {
	t.Helper()
	succeeded := map[dems.Op]bool{}
	for seed := range uint64(testscale.Of(20, 200)) { // in a short run, and in a full one
		synctest.Test(t, func(t *testing.T) {
			b := newBoxOffice(t, seed)
			for range 250 {
				if s := b.step(); len(s.changes) > 0 {
					steps = append(steps, s)
					succeeded[s.command.Op] = true
				}
			}
		})
	}

	for op := dems.Op(1); op.Valid(); op++ {
		if op.Mutates() && !succeeded[op] {
			t.Fatalf("no %s has succeeded; add it to boxOffice.request", op)
		}
	}
	for name, pattern := range rareChanges {
		isRare := regexp.MustCompile(pattern).Match
		if !slices.ContainsFunc(steps, func(s step) bool { return slices.ContainsFunc(s.changes, isRare) }) {
			t.Fatalf("no random change is %s", name)
		}
	}
	return steps
}

// rareChanges are the variants of operations that the pages have rules for.
var rareChanges = map[string]string{
	"an expiry":                    `"op":"expireHold"`,
	"a released order":             `"op":"cancelOrder".*"outcome":"released"`,
	"a reduced order":              `"outcome":"booked".*"dropped"`,
	"a transfer out of an order":   `"replaced":.*"dropped"`,
	"an exchange of seats":         `"exchanged"`,
	"a re-entry":                   `"again":true`,
	"a check-out of everyone":      `"all":true`,
	"an archive with tickets":      `"archived":{"tickets":[1-9]`,
	"a rebooking of a used ticket": `"outcome":"rebooked"[^}]*"used":[1-9]`,
}

// boxOffice is a manager who makes requests for a few events and customers, so that they get in each other's way.
type boxOffice struct {
	t        *testing.T
	random   *rand.Rand
	cluster  *fakecluster.Cluster
	position dems.Position
	state    exported
	newest   uint64                   // the highest ticket number so far
	last     map[dems.Op]dems.Command // the last command of each kind that has succeeded
}

func newBoxOffice(t *testing.T, seed uint64) *boxOffice {
	time.Sleep(time.Until(time.Date(2031, 6, 1, 0, 0, 0, 0, time.UTC))) // in virtual time; one of the events' dates is over
	fake, err := fakecluster.NewCluster()
	if err == nil {
		_, err = fake.Change(t.Context(), cluster.Change{Kind: cluster.Raise})
	}
	if err != nil {
		t.Fatal(err)
	}
	return &boxOffice{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), cluster: fake, last: map[dems.Op]dems.Command{},
	}
}

func (b *boxOffice) step() step {
	s := step{before: b.state}
	if b.random.IntN(25) > 0 {
		s.command = b.do(b.request())
	} else {
		time.Sleep(2 * time.Second) // holds and offers last for one second, so they all expire
		if err := b.cluster.EndDue(); err != nil {
			b.t.Fatal(err)
		}
	}

	s.changes = b.newChanges()
	if len(s.changes) > 0 {
		b.state = b.export()
	}
	s.after = b.state
	return s
}

// do makes a request, and returns its command.
func (b *boxOffice) do(op dems.Op, parameters map[string]string) dems.Command {
	request := dems.Request{Op: op.String(), By: "TORM:maria"}
	for p := range op.Parameters().All() {
		if text, found := parameters[p.String()]; found {
			request.Give(p, text)
		}
	}
	command, err := dems.DefaultCities().Parse(request)
	if err != nil {
		b.t.Fatalf("%s %v: %v", op, parameters, err)
	}
	command.Time = time.Now().UTC()
	reply, err := b.cluster.Do(b.t.Context(), command)
	if err != nil {
		b.t.Fatalf("%s %v: %v", op, parameters, err)
	}
	if reply.Result.Code == dems.OK {
		b.last[op] = command
	}
	return command
}

func (b *boxOffice) pick(choices ...string) string { return choices[b.random.IntN(len(choices))] }

func (b *boxOffice) event() string { return b.pick("TOR:a", "TOR:b", "TOR:hall-a", "TOR:hall-b") }

func (b *boxOffice) place() string { return "Stalls/A/" + strconv.Itoa(1+b.random.IntN(6)) }

// operations lists some several times: those that create seats for the others, and those that rarely succeed.
var operations = []dems.Op{
	dems.AddEvent, dems.AddEvent, dems.AddEvent, dems.AddEvent, dems.PutOrder, dems.PutOrder, dems.PutOrder,
	dems.PutOrder, dems.PutOrder, dems.BookEvent, dems.BookEvent, dems.BookEvent, dems.JoinWaitlist, dems.JoinWaitlist,
	dems.CheckIn, dems.CheckIn, dems.ReseatTicket, dems.ReseatTicket, dems.SwapEvent, dems.SwapEvent, dems.PutPlan,
	dems.RemovePlan, dems.AddType, dems.RemoveEvent, dems.CancelEvent, dems.HoldSeat, dems.ReleaseHold,
	dems.LeaveWaitlist, dems.CancelOrder, dems.CancelTicket, dems.UndoCheckIn, dems.CheckOut, dems.ReplaceTicket,
	dems.SetTicketType,
}

// request returns an operation, and values for any parameters that it may have. Most requests are about a valid
// ticket, and its customer, event and order.
func (b *boxOffice) request() (dems.Op, map[string]string) {
	customers := []string{"TORC:ann", "TORC:bob", "TORC:cy", "TORC:di"}
	p := map[string]string{
		"customerID": b.pick(customers...), "eventType": "seminar", "eventID": b.event(), "orderID": b.pick("x", "y"),
		"seats": b.pick("1", "2", "3"), "place": b.place(), "exchange": "true", "planID": b.pick("TOR:p", "TOR:q"),
		"oldEventType": "seminar", "newEventType": "seminar", "newEventID": b.event(), "name": "Hall", "label": "Talks",
		"ticket": "999999", "seconds": "1", // no such ticket exists
	}
	op := operations[b.random.IntN(len(operations))]
	// Try to find a valid ticket among the 20 newest. Those in an order can't be swapped.
	for range 30 {
		number := b.newest - min(b.newest, b.random.Uint64N(20))
		if chosen, isValid := b.state.tickets[number]; isValid && (op != dems.SwapEvent || chosen.order == "") {
			p["ticket"] = strconv.FormatUint(number, 10)
			if b.random.IntN(3) > 0 {
				p["customerID"], p["eventID"] = chosen.customer, strings.TrimPrefix(chosen.event, "seminar/")
				if chosen.order != "" {
					p["orderID"] = chosen.order
				}
			}
			break
		}
	}
	p["oldEventID"] = p["eventID"]

	isVariant := b.random.IntN(3) == 0 // selects the less common form of an operation
	reuseTargetOf := func(earlier dems.Op) {
		if command, found := b.last[earlier]; found {
			p["customerID"], p["eventID"] = command.Customer.String(), command.Event.ID.String()
		}
	}
	switch op {
	case dems.BookEvent, dems.HoldSeat, dems.JoinWaitlist: // they fail for a customer who has seats
		p["customerID"] = b.pick(customers...)
		p["ticketTypes"] = map[string]string{"1": `["Child"]`, "2": `[null,"Adult"]`}[p["seats"]]
	case dems.SetTicketType: // always another type than before, so that the ticket has to be sent again
		number, _ := strconv.ParseUint(p["ticket"], 10, 64)
		p["ticketType"] = map[bool]string{true: "Child", false: "Adult"}[b.state.tickets[number].ticketType == "Adult"]
	case dems.CancelTicket: // with another customer, it would only fail
		number, _ := strconv.ParseUint(p["ticket"], 10, 64)
		if chosen, isValid := b.state.tickets[number]; isValid {
			p["customerID"] = chosen.customer
		}
	case dems.ReleaseHold:
		reuseTargetOf(dems.HoldSeat)
	case dems.LeaveWaitlist:
		reuseTargetOf(dems.JoinWaitlist)
	case dems.AddEvent:
		p["title"], p["seatsPerCustomer"], p["ticketTypes"] = "Hamlet", "6", `["Adult","Child"]`
		p["date"], p["venue"] = b.pick("2031-05-01", "2031-07-01", "2031-07-02"), b.pick("Studio", "Studio", "Barn")
		p["offerSeconds"] = b.pick("", "1")
		if strings.Contains(p["eventID"], "hall") {
			p["plan"] = p["planID"]
		} else {
			p["capacity"] = b.pick("4", "6")
		}
	case dems.PutPlan: // the aisle differs, so a change of plan separates parties
		p["rows"] = fmt.Sprintf(`[{"section":"Stalls","row":"A","places":%q}]`,
			map[string]string{"TOR:p": "1-6", "TOR:q": "1 | 2-3 | 4-6"}[p["planID"]])
	case dems.RemoveEvent:
		p["bookings"] = b.pick("rebook", "rebook", "cancel", "archive")
		if to := b.event(); p["bookings"] == "rebook" && to != p["eventID"] {
			p["to"] = "seminar/" + to
		}
	case dems.PutOrder:
		p["items"] = b.item(p["eventID"])
		if other := b.event(); other != p["eventID"] && b.random.IntN(4) == 0 {
			p["items"] += "," + b.item(other)
		}
		p["items"] = "[" + p["items"] + "]"
		if cartOwner := b.pick(customers...); isVariant {
			p["holdSeconds"] = "1"
		} else if cartOwner != p["customerID"] && b.random.IntN(5) == 0 {
			p["fromOrder"] = fmt.Sprintf(`{"customerID":%q,"orderID":"x"}`, cartOwner)
		}
	case dems.CheckIn, dems.UndoCheckIn, dems.CheckOut:
		if scan, found := b.last[dems.CheckIn]; found && b.random.IntN(2) == 0 {
			p["ticket"], p["eventID"] = strconv.FormatUint(scan.Ticket, 10), scan.Event.ID.String()
		}
		if op == dems.CheckOut && isVariant {
			delete(p, "ticket")
			p["all"] = "true"
		}
	case dems.ReplaceTicket:
		p["customerID"] = b.pick(customers...)
		if isVariant {
			delete(p, "customerID")
			delete(p, "orderID")
		}
	}
	return op, p
}

// item returns an item of an order, as JSON.
func (b *boxOffice) item(event string) string {
	seats := 1 + b.random.IntN(3)
	item := map[string]any{"eventType": "seminar", "eventID": event, "seats": seats}

	var types, places []string
	for _, place := range b.random.Perm(6)[:seats] { // both seating plans have six seats
		types = append(types, b.pick("Adult", "Child"))
		places = append(places, "Stalls/A/"+strconv.Itoa(1+place))
	}
	if b.random.IntN(2) == 0 {
		item["ticketTypes"] = types
	}
	if b.random.IntN(2) == 0 && strings.Contains(event, "hall") {
		item["places"] = places
	}

	text, err := json.Marshal(item)
	if err != nil {
		b.t.Fatal(err)
	}
	return string(text)
}

func (b *boxOffice) newChanges() (changes [][]byte) {
	page, err := b.cluster.Changes(b.t.Context(), frontend.ChangesQuery{Start: frontend.StartAfter, After: b.position, Limit: 1000})
	if err != nil {
		b.t.Fatal(err)
	}
	for change, err := range page.Changes {
		if err != nil {
			b.t.Fatal(err)
		}
		changes = append(changes, change.AppendJSON(nil, nil))
	}
	b.position = page.End
	return changes
}

func (b *boxOffice) export() exported {
	var text bytes.Buffer
	if err := b.cluster.Export(b.t.Context(), dems.City{}, func(frontend.Export) (io.Writer, error) { return &text, nil }); err != nil {
		b.t.Fatal(err)
	}

	state := exported{map[uint64]ticket{}, map[uint64]bool{}, map[string]string{}, map[[2]string]bool{}}
	for text := range bytes.Lines(text.Bytes()) {
		line, err := client.ParseExportLine(text)
		if err != nil {
			b.t.Fatal(err)
		}

		event, customer := line.Event.Key.String(), line.Customer.String()
		switch {
		case line.Kind == dems.ExportEvent:
			state.appointments[event] = fmt.Sprint(line.Event.Details.Date, line.Event.Details.Venue)
		case line.Kind == dems.ExportHold && line.Offer:
			state.offers[[2]string{customer, event}] = true
		case line.Kind == dems.ExportBooking:
			for _, t := range *line.Tickets {
				state.tickets[t.Number] = ticket{customer, event, line.OrderID, line.Category, t.Place, t.TicketType, t.CheckedIn, t.Outside}
				state.split[t.Number] = line.Split
				b.newest = max(b.newest, t.Number)
			}
		}
	}
	return state
}
