package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"dems"
)

// randomCommands draws commands about so few events, customers and orders that they keep getting in each other's way.
type randomCommands struct {
	*rand.Rand
	site     *site
	atLevel3 bool // events can have neither seating plans nor ticket types
}

var (
	randomEvents = []dems.EventKey{
		seminar("TORM080531"), seminar("TORA200531"), seminar("TOR:past"), seminar("TOR:later"), seminar("TOR:latest"),
		seminar("MTLE210531"), seminar("MTL:past"), seminar("VANM220531"),
	}
	randomCustomers = []string{"TORC0001", "TORC0002", "TORC:Ann.B", "MTLC0001", "MTLC:48213", "OTWC0001"}
	randomTitles    = []string{"Hamlet", `Rock 'n' "Roll"`, "'); drop table tickets; --", "東京 $1 ? {rows} {id}", ""}
)

func pick[T any](r *randomCommands, from ...T) T { return from[r.IntN(len(from))] }

func (r *randomCommands) oneIn(n int) bool { return r.IntN(n) == 0 }

func (r *randomCommands) event() dems.EventKey { return pick(r, randomEvents...) }

func (r *randomCommands) customer() dems.UserID { return user(pick(r, randomCustomers...)) }

func (r *randomCommands) orderID() string { return pick(r, "1042", "cart", "gift") }

func (r *randomCommands) place() string {
	return fmt.Sprintf("Stalls/%s/%d", pick(r, "A", "B"), 1+r.IntN(4))
}

// pause returns the time until the next command. Some pauses let holds expire, and cross midnight in one city or another.
func (r *randomCommands) pause() time.Duration {
	if r.oneIn(12) {
		return time.Duration(r.IntN(9*3600)) * time.Second
	}
	return time.Duration(r.IntN(3000)) * time.Millisecond
}

// next returns a command for the state in export. Operations that are usually rejected are drawn more often.
func (r *randomCommands) next(export []dems.ExportLine) dems.Command {
	op := pick(r, dems.Ops()...)
	switch {
	case r.oneIn(4):
		op = dems.PutOrder
	case r.oneIn(4):
		op = pick(r, dems.AddEvent, dems.AddEvent, dems.RemoveEvent, dems.BookEvent, dems.SwapEvent, dems.JoinWaitlist, dems.ReseatTicket, dems.CheckIn)
	case !op.Mutates():
		return r.next(export)
	}

	c := dems.Command{Op: op}
	booking, hold, wait := r.line(export, dems.ExportBooking), r.line(export, dems.ExportHold), r.line(export, dems.ExportWait)
	switch op {
	case dems.ReseatTicket, dems.RemoveEvent:
		booking = r.line(only(export, func(line dems.ExportLine) bool { return line.Places != "" || r.atLevel3 }), dems.ExportBooking)
	case dems.SwapEvent:
		booking = r.line(only(export, func(line dems.ExportLine) bool { return line.OrderID == "" }), dems.ExportBooking)
	}
	ticket := uint64(1)
	if booking.Tickets != nil {
		ticket = pick(r, *booking.Tickets...).Number
	}

	switch op {
	case dems.AddEvent:
		r.addEvent(&c)
		switch soon := r.site.now.Add(time.Second); {
		case wait.Kind == "":
		case r.oneIn(4): // the waiting list gets its seats when sales open again
			c.Event, c.Capacity, c.Patch = wait.Event.Key, 20, dems.NewPatch(dems.Details{Opens: soon}, dems.ParamCloses)
		case r.oneIn(4): // it ends when they close
			c.Event, c.Capacity, c.Patch = wait.Event.Key, 0, dems.NewPatch(dems.Details{Closes: soon}, dems.ParamOpens)
		case r.oneIn(4): // it gets offers
			c.Event, c.Capacity, c.Patch = wait.Event.Key, 20, dems.NewPatch(dems.Details{OfferSeconds: 60})
		}
	case dems.RemoveEvent:
		c.Event, c.Bookings = r.event(), pick(r, dems.Rebook, dems.Rebook, dems.CancelBookings, dems.Archive, dems.Archive)
		if booking.Kind != "" && (r.oneIn(4) || r.atLevel3) { // few commands are at level 3, where rebooking differs
			c.Event, c.Bookings, c.To = booking.Event.Key, dems.Rebook, r.event()
		}
	case dems.AddType:
		c.Event, c.Label = dems.EventKey{Type: dems.OwnType, TypeName: "play"}, pick(r, "Play", "Theatre")
	case dems.PutPlan, dems.RemovePlan:
		r.plan(&c)
	case dems.BookEvent, dems.HoldSeat, dems.JoinWaitlist:
		item := r.item(export)
		if op == dems.JoinWaitlist {
			isFull := func(line dems.ExportLine) bool { return line.Event.Booked+line.Event.Held+1 >= line.Event.Capacity }
			item = r.item(only(export, isFull))
		}
		c.Customer, c.Event, c.Seats, c.Category = r.customer(), item.Event, item.Seats, item.Category
		if op == dems.HoldSeat {
			c.Seconds = 60
		}
		if op == dems.JoinWaitlist {
			c.TicketTypes = item.TicketTypes
		}
	case dems.SwapEvent:
		item := r.item(export)
		c.Customer, c.OldEvent, c.Event, c.Category = booking.Customer, booking.Event.Key, item.Event, item.Category
	case dems.CancelEvent:
		c.Customer, c.Event = booking.Customer, booking.Event.Key
	case dems.ReleaseHold:
		c.Customer, c.Event = hold.Customer, hold.Event.Key
	case dems.LeaveWaitlist:
		c.Customer, c.Event = wait.Customer, wait.Event.Key
	case dems.PutOrder:
		r.putOrder(&c, export, pick(r, booking, hold))
	case dems.CancelOrder:
		line := pick(r, booking, hold)
		c.Customer, c.OrderID = line.Customer, line.OrderID
	case dems.CancelTicket:
		c.Ticket = ticket
	case dems.ReplaceTicket:
		c.Ticket, c.Customer, c.OrderID = ticket, pick(r, dems.UserID{}, r.customer()), pick(r, "", r.orderID())
	case dems.ReseatTicket:
		c.Ticket, c.Place, c.Exchange = ticket, r.place(), !r.oneIn(3)
	case dems.SetTicketType:
		c.Ticket, c.Retyping = ticket, &dems.Retyping{TicketType: pick(r, "Adult", "Child's", "")}
	case dems.CheckIn, dems.UndoCheckIn, dems.CheckOut:
		c.Event, c.Ticket = booking.Event.Key, ticket
		if op == dems.CheckOut && r.oneIn(4) {
			c.Ticket, c.All = 0, true
		}
	default:
		r.site.t.Fatalf("the test cannot draw %s", op)
	}
	return c
}

// only returns the lines of export that meet a condition.
func only(export []dems.ExportLine, meets func(dems.ExportLine) bool) []dems.ExportLine {
	return slices.DeleteFunc(slices.Clone(export), func(line dems.ExportLine) bool { return !meets(line) })
}

// line returns a line of some kind, or an empty one if there is none.
func (r *randomCommands) line(export []dems.ExportLine, kind dems.ExportKind) (found dems.ExportLine) {
	seen := 0
	for _, line := range export {
		if line.Kind == kind {
			if seen++; r.oneIn(seen) {
				found = line
			}
		}
	}
	return found
}

func (r *randomCommands) plan(c *dems.Command) {
	c.Plan = &dems.Plan{ID: pick[dems.PlanID](r, "TOR:narrow", "TOR:wide", "TOR:spare")}
	if c.Op == dems.PutPlan {
		places := map[bool]string{true: "1-2 | 3-4", false: "1-4"}[c.Plan.ID == "TOR:wide"]
		c.Plan.Rows = []dems.PlanRow{{Section: "Stalls", Row: "A", Places: places}, {Section: "Stalls", Row: "B", Places: places}}
	}
}

func (r *randomCommands) addEvent(c *dems.Command) {
	c.Event, c.Capacity = r.event(), uint32(4+r.IntN(10))
	details := dems.Details{SeatsPerCustomer: 5, Title: pick(r, randomTitles...), Venue: pick(r, "", "Hall")}
	if c.Event.ID.IsOwn() {
		details.Date = dems.Date{Year: 31, Month: 6, Day: uint8(1 + r.IntN(20))}
		if c.Event.ID.Name == "past" {
			details.Date.Month = 4
		}
		details.EndDate = pick(r, dems.Date{}, details.Date)
	}
	if r.oneIn(2) {
		details.StartTime, details.EndTime = dems.NewTimeOfDay(r.IntN(12), 30), dems.NewTimeOfDay(22, 0)
	}

	switch r.IntN(7) {
	case 0, 1, 2:
		if c.Event.ID.City == toronto && !r.atLevel3 {
			details.Plan = pick[dems.PlanID](r, "TOR:narrow", "TOR:wide")
		}
	case 3:
		details.Categories, _ = dems.ParseCategories("stalls=4,circle=4")
	case 4:
		details.OfferSeconds = 60
	case 5:
		details.Closes = r.site.now.Add(time.Minute)
	}
	if r.oneIn(2) && !r.atLevel3 {
		details.TicketTypes = dems.NewTicketTypes("Adult", "Child's")
	}

	cleared := pick(r, dems.ParamTitle, dems.ParamVenue, dems.ParamStartTime, dems.ParamEndDate, dems.ParamPlan, dems.ParamCloses, dems.ParamCloses)
	c.Patch = dems.NewPatch(details, cleared)
}

// item returns some seats that an existing event offers.
func (r *randomCommands) item(export []dems.ExportLine) dems.Item {
	return r.itemOf(r.line(export, dems.ExportEvent).Event)
}

func (r *randomCommands) itemOf(event dems.EventView) dems.Item {
	item, details := dems.Item{Event: event.Key, Seats: uint32(1 + r.IntN(3))}, event.Body().Details
	if details.Categories != "" {
		item.Category = pick(r, "stalls", "circle")
	}
	if details.Plan != "" && r.oneIn(3) {
		item.Seats, item.Places = 1, dems.NewPlaceList(r.place())
	}
	if details.TicketTypes != "" && !r.oneIn(4) {
		for range item.Seats {
			item.TicketTypes += dems.NewTicketTypes(pick(r, "Adult", "Child's", ""))
		}
	}
	return item
}

// putOrder creates an order, updates that of existing, or takes it over.
func (r *randomCommands) putOrder(c *dems.Command, export []dems.ExportLine, existing dems.ExportLine) {
	c.Customer, c.OrderID = r.customer(), r.orderID()
	items := []dems.Item{r.item(export)}

	if existing.OrderID != "" && r.oneIn(2) {
		for _, line := range export {
			if line.Kind == dems.ExportEvent && line.Event.Key == existing.Event.Key {
				items[0] = r.itemOf(line.Event)
			}
		}
		if existing.Kind == dems.ExportHold && r.oneIn(3) {
			c.FromOrder = &dems.OrderKey{Customer: existing.Customer, ID: existing.OrderID}
		} else {
			c.Customer, c.OrderID = existing.Customer, existing.OrderID
		}
	}

	if r.oneIn(2) {
		items = append(items, r.item(export))
	}
	c.Items, c.Seconds = &items, pick[uint32](r, 0, 600)
	c.OverLimit = !r.atLevel3 && r.oneIn(4)
}
