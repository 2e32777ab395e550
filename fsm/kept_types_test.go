package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

const ambiguous = "ambiguous_tickets"

// typedHallAt is typedHall at a later level. The event also has unnumbered seats, in the yard.
func typedHallAt(t *testing.T, level cluster.Level) scenario {
	s := typedHall(t)
	s.mustChange(raiseToLevel(level))
	s.ok(s.event("pan", 18, dems.Details{Categories: "yard=9"}))
	return s
}

// inRowC returns the names of places, such as "1 2", of typedHall.
func inRowC(places string) (names []string) {
	for number := range strings.FieldsSeq(places) {
		names = append(names, "/C/"+number)
	}
	return names
}

// wantTypesOrCode is wantTypes, or checks that command fails with the code want and changes nothing.
func (s scenario) wantTypesOrCode(command dems.Command, want string) {
	s.t.Helper()
	before := s.exportText()
	if result := s.try(command); result.Code == dems.OK {
		s.wantTypes(result, want)
	} else {
		s.wantText(result.Code, want)
		s.wantText(s.exportText(), before)
	}
}

// The tickets of had are numbered from 1. In a list of types, an empty name is a seat without one.
func TestKeptTicketsKeepTheirTypes(t *testing.T) {
	for name, c := range map[string]struct {
		had, put   string
		seats      int    // in the update, if it has no types
		used       uint64 // the ticket that is checked in, if any
		at10, at11 string
	}{
		"fewer seats, in another order":  {had: "Child,Adult,Adult", put: "Adult,Child", at10: "1 Adult, 2 Child", at11: "1 Child, 2 Adult"},
		"fewer seats, in the same order": {had: "Adult,Child,Adult", put: "Child,Adult", at10: "2 Child, 3 Adult", at11: "2 Child, 3 Adult"},
		"fewer seats without types":      {had: "Adult,Child", seats: 1, at10: "1 Adult", at11: ambiguous},
		"fewer seats, some untyped":      {had: ",Child", seats: 1, at10: "1", at11: ambiguous},
		"fewer seats of one type":        {had: "Child,Child", seats: 1, at10: "1 Child", at11: "1 Child"},
		"only the used ticket stays":     {had: "Adult,Child", seats: 1, used: 2, at10: "2 Child", at11: "2 Child"},
		"a used ticket and another":      {had: "Adult,Adult,Child", seats: 2, used: 1, at10: "1 Adult, 2 Adult", at11: ambiguous},
		"a used ticket is preferred":     {had: "Adult,Adult,Child", put: "Child,Adult", used: 2, at10: "2 Child, 3 Adult", at11: "2 Adult, 3 Child"},
		"a used ticket is left out":      {had: "Adult,Child", put: "Child", used: 1, at10: "1 Child", at11: ambiguous},
		"a type that no ticket has":      {had: "Adult,Child", put: "Student", at10: "1 Student", at11: ambiguous},
		"untyped tickets get types":      {had: ",,", put: "Adult,Child", at10: "1 Adult, 2 Child", at11: "1 Adult, 2 Child"},
		"more seats, in another order":   {had: "Child", put: "Adult,Child", at10: "1 Adult, 2 Child", at11: "1 Child, 2 Adult"},
		"more seats without types":       {had: "Adult,Child", seats: 3, at10: "1 Adult, 2 Child, 3", at11: "1 Adult, 2 Child, 3"},
		"only another order":             {had: "Adult,Child", put: "Child,Adult", at10: "1 Child, 2 Adult", at11: "1 Adult, 2 Child"},
		"one ticket is changed":          {had: "Adult,Adult", put: "Child,Adult", used: 1, at10: "1 Child, 2 Adult", at11: "1 Child, 2 Adult"},
		"a change and another order":     {had: "Child,Adult", put: "Adult,Student", at10: "1 Adult, 2 Student", at11: ambiguous},
	} {
		for level, want := range map[cluster.Level]string{cluster.Level10: c.at10, cluster.Level11: c.at11} {
			t.Run(fmt.Sprintf("%s at level %d", name, level), func(t *testing.T) {
				s := typedHallAt(t, level)
				put := func(types string, seats int) dems.Command {
					return s.withTicketTypes(s.bookOrder("ann/o1", fmt.Sprintf("pan*%d/yard", max(seats, typesOf(types).Len()))), types)
				}

				s.ok(put(c.had, 0))
				if c.used != 0 {
					s.ok(s.scan("pan", s.ticketCode("ann", c.used)))
				}
				s.wantTypesOrCode(put(c.put, c.seats), want)
			})
		}
	}
}

// Each order starts as "1 Adult /C/1, 2 Adult /C/2, 3 Child /C/3".
func TestTicketsFollowTheirTypesToPickedPlaces(t *testing.T) {
	for name, c := range map[string]struct {
		places, types string
		used          uint64
		at10, at11    string
	}{
		"the party shifts": {
			places: "2 3 4", types: "Adult,Adult,Child",
			at10: "1 Child /C/4, 2 Adult /C/2, 3 Adult /C/3", at11: "1 Adult /C/3, 2 Adult /C/2, 3 Child /C/4",
		},
		"the child closes the gap": {
			places: "1 2", types: "Adult,Child", at10: "1 Adult /C/1, 2 Child /C/2", at11: "1 Adult /C/1, 3 Child /C/2",
		},
		"the ticket at a place is changed": {
			places: "2 3", types: "Student,Child", at10: "2 Student /C/2, 3 Child /C/3", at11: "2 Student /C/2, 3 Child /C/3",
		},
		"places say who stays":     {places: "3 2", at10: "2 Adult /C/2, 3 Child /C/3", at11: "2 Adult /C/2, 3 Child /C/3"},
		"new places say nothing":   {places: "8 9", at10: "1 Adult /C/8, 2 Adult /C/9", at11: ambiguous},
		"a used ticket displaces":  {places: "2 3", used: 1, at10: "1 Adult /C/3, 2 Adult /C/2", at11: ambiguous},
		"new places and new types": {places: "7 8 9", types: "Student,,Student", at10: "1 Student /C/7, 2  /C/8, 3 Student /C/9", at11: ambiguous},
	} {
		for level, want := range map[cluster.Level]string{cluster.Level10: c.at10, cluster.Level11: c.at11} {
			t.Run(fmt.Sprintf("%s at level %d", name, level), func(t *testing.T) {
				s := typedHallAt(t, level)
				put := func(places, types string) dems.Command {
					return s.withTicketTypes(s.bookOrder("ann/o1", fmt.Sprint("pan*", len(inRowC(places)))), types, inRowC(places)...)
				}

				s.ok(put("1 2 3", "Adult,Adult,Child"))
				if c.used != 0 {
					s.ok(s.scan("pan", s.ticketCode("ann", c.used)))
				}
				s.wantTypesOrCode(put(c.places, c.types), want)
			})
		}
	}
}

// The cart holds an Adult at /C/1 and a Child at /C/2. It is confirmed, or taken over by another order.
func TestHeldSeatsKeepTheirTypes(t *testing.T) {
	for name, c := range map[string]struct {
		seats         int
		places, types string
		at10, at11    string
	}{
		"one seat without types": {seats: 1, at10: "1 Child /C/2", at11: ambiguous},
		"one seat by its place":  {seats: 1, places: "2", at10: "1 Child /C/2", at11: "1 Child /C/2"},
		"another order":          {seats: 2, types: "Child,Adult", at10: "1 Child /C/1, 2 Adult /C/2", at11: "1 Adult /C/1, 2 Child /C/2"},
		"another type":           {seats: 2, types: "Student,Adult", at10: "1 Student /C/1, 2 Adult /C/2", at11: "1 Student /C/1, 2 Adult /C/2"},
	} {
		for level, want := range map[cluster.Level]string{cluster.Level10: c.at10, cluster.Level11: c.at11} {
			for _, order := range []string{"ann/cart", "bob/o1"} {
				t.Run(fmt.Sprintf("%s in %s at level %d", name, order, level), func(t *testing.T) {
					s := typedHallAt(t, level)
					s.ok(s.withTicketTypes(s.holdOrder("ann/cart", time.Minute, "pan*2"), "Adult,Child", inRowC("1 2")...))

					command := s.withTicketTypes(s.bookOrder(order, fmt.Sprint("pan*", c.seats)), c.types, inRowC(c.places)...)
					if command.OrderID != "cart" {
						command.FromOrder = &dems.OrderKey{Customer: s.user("ann"), ID: "cart"}
					}
					s.wantTypesOrCode(s.by(testShop, command), want)
				})
			}
		}
	}
}

// fullPan returns a scenario whose event pan is sold out to bob, and in which ann waits for an Adult and a Child.
func fullPan(t *testing.T, offerSeconds uint32) scenario {
	s := level7Scenario(t)
	s.mustChange(raiseToLevel(cluster.Level11))
	s.ok(s.event("pan", 2, dems.Details{TicketTypes: typesOf("Adult,Child"), OfferSeconds: offerSeconds}), s.seats(dems.BookEvent, "bob", "pan*2"))

	s.wantText(s.wantCode(dems.UnknownTicketType, s.waitFor("ann", "Adult,Dog")).Party.TicketTypes, "Adult, Child")
	s.wantText(s.ok(s.waitFor("ann", "Adult,Child")).Waits[0].TicketTypes, "Adult, Child")
	s.restore()
	return s
}

func (s scenario) waitFor(customer, types string) dems.Command {
	command := s.seats(dems.JoinWaitlist, customer, fmt.Sprint("pan*", typesOf(types).Len()))
	command.TicketTypes = typesOf(types)
	return command
}

func (s scenario) retype(by string, ticket uint64, name string) dems.Command {
	command := s.ticket(dems.SetTicketType, by, ticket)
	command.Retyping = &dems.Retyping{TicketType: name}
	return command
}

// bookedTypes returns the types of the customer's tickets.
func (s scenario) bookedTypes(customer string) dems.TicketTypes {
	schedule, _ := s.schedule(customer)
	return schedule.Body(dems.GetBookingSchedule).Bookings[0].TicketTypes
}

func TestAWaitingPartyIsBookedWithItsTypes(t *testing.T) {
	s := fullPan(t, 0)
	s.ok(s.event("pan", omitCapacity, dems.Details{TicketTypes: typesOf("Adult")}), s.seats(dems.CancelEvent, "bob", "pan"))
	s.wantText(s.bookedTypes("ann"), "Adult, Child")

	s.ok(s.event("lear", 2, dems.Details{TicketTypes: typesOf("Child")}), s.swap("ann", "pan", "lear"))
	s.wantText(s.bookedTypes("ann"), `[null,"Child"]`) // lear has no Adult
}

func TestAnOfferHasTheTypesOfItsWait(t *testing.T) {
	for _, inOrder := range []bool{false, true} {
		s := fullPan(t, 600)
		s.ok(s.seats(dems.CancelEvent, "bob", "pan"))
		s.restore()

		accept := func(seats string) dems.Command {
			if inOrder {
				return s.bookOrder("ann/o1", seats)
			}
			return s.seats(dems.BookEvent, "ann", seats)
		}
		s.wantCode(dems.AmbiguousTickets, accept("pan*1"))
		s.ok(accept("pan*2"))
		s.wantText(s.bookedTypes("ann"), "Adult, Child")
	}
}

func TestASwapOntoAnOfferKeepsTheOtherTypes(t *testing.T) {
	for _, c := range []struct{ tickets, offer, want string }{
		{"Adult,Child,Child", "Adult", "Adult, Child, Child"},
		{"Adult,Child", "Child", "Child, Adult"},
		{"Adult,Child", ",Child", "Child, Adult"},
		{",Child", "Adult", "Adult, Child"},
		{"Adult,Child", "Student", "Student, Adult"},
		{"Adult,Adult", "Child,Child", "Child, Child"},
	} {
		s := level7Scenario(t)
		s.mustChange(raiseToLevel(cluster.Level11))
		details := dems.Details{TicketTypes: typesOf("Adult,Child,Student"), OfferSeconds: 600}
		s.ok(s.event("pan", 3, details), s.seats(dems.BookEvent, "bob", "pan*3"), s.event("lear", 3, details),
			s.seats(dems.BookEvent, "ann", fmt.Sprint("lear*", typesOf(c.tickets).Len())))
		for i, name := range strings.Split(c.tickets, ",") {
			s.ok(s.retype(testManager, uint64(4+i), name)) // bob has the first three
		}

		s.ok(s.waitFor("ann", c.offer), s.seats(dems.CancelEvent, "bob", "pan"), s.swap("ann", "lear", "pan"))
		s.wantText(s.bookedTypes("ann"), c.want)
	}
}

func TestATicketOutsideOrdersGetsAType(t *testing.T) {
	s := fullPan(t, 0)
	code := s.ticketCode("bob", 2)
	s.wantCode(dems.UnknownTicket, s.retype("ann", 2, "Child"))
	s.wantCode(dems.UnknownTicketType, s.retype(testManager, 2, "Dog"))

	s.ok(s.event("pan", omitCapacity, dems.Details{Paid: true}))
	s.wantCode(dems.ForbiddenRole, s.retype("bob", 2, "Child"))
	s.ok(s.retype(testManager, 2, "Child"))
	s.restore()
	s.wantText(s.ok(s.scan("pan", code)).Tickets[0].TicketType, "Child")
	s.wantText(s.view("pan").Waiting, "1") // ann has not got the seat in between

	s.ok(s.retype(testManager, 2, ""))
	s.wantText(s.bookedTypes("bob"), "")
}

func TestWaitingTypesNeedLevel11(t *testing.T) {
	s := typedHallAt(t, cluster.Level10)
	s.ok(s.seats(dems.BookEvent, "bob", "pan*9"))
	s.wantCode(dems.UpgradeRequired, s.waitFor("ann", "Child"))
	s.wantCode(dems.UpgradeRequired, s.retype(testManager, 1, "Child"))
}

// TestKeptTypesAgainstModel is TestTicketTypesAgainstModel for clusters that are raised to level 11, with a third event
// that is usually sold out.
func TestKeptTypesAgainstModel(t *testing.T) {
	wanted := situations([]string{
		"a ticket changes its type", "a newer ticket is kept because of its type", "tickets keep their types in another order",
		"a ticket outside orders gets a type",
	}, cluster.Level11, cluster.Level11, map[string][]string{
		"putOrder":             {ambiguous},
		"bookEvent":            {ambiguous},
		"joinWaitlist":         {"unknown_ticket_type"},
		"setTicketType":        {"unknown_ticket_type", "forbidden_role"},
		"a waiting type is":    {"booked", "held", "left"},
		"a type stays through": {"bookEvent", "swapEvent", "a confirmation", "a takeover"},
	})

	runComparisons(t, minSeeds(2), wanted, func(t *testing.T, seed uint64) *comparison {
		c := newComparison(t, seed)
		c.leaveLevel1(cluster.Level10)
		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsPlaces = true
		c.drawsTypes = true
		c.script = c.allPlans()
		for round := range 40 {
			if round == 3 {
				c.applyRaise(cluster.Level11)
				c.closeCustomWhenOver(false) // the events are in 2019
			}
			c.steps(1)
			for range 15 {
				c.auditKeptTypes(c.timed([]dems.Command{c.atTypedEvenings()})[0])
				if c.first.Level() >= cluster.Level11 {
					c.auditKeptTypes(c.timed([]dems.Command{c.atSoldOutEvening()})[0])
				}
			}
			if round%20 == 10 {
				c.restore()
			}
		}
		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

// atSoldOutEvening returns a command for an event with a waiting list, or one that sets the type of any ticket.
func (c *comparison) atSoldOutEvening() dems.Command {
	var s scenario
	name, customer := c.anyWord("full-1", "full-1", "full-2"), c.anyWord("dee", "eve", "fay", "gus")
	seats := fmt.Sprint(name, "*", 1+c.random.IntN(2))
	anyType := func() string { return c.anyWord("Adult", "Adult", "Child", "Child", "", "=1+1") }

	switch roll := c.random.IntN(100); {
	case roll < 6 || !c.model.exists(s.item(name).Event):
		details := dems.Details{Title: "Full", Date: days[3], TicketTypes: typesOf("Adult,Child"), OfferSeconds: 600 * c.random.Uint32N(2)}
		return s.event(name, 3, details, dems.ParamOfferSeconds)
	case roll < 20:
		t := c.anyTicket()
		return s.retype(c.senderFor(t.Customer).String(), t.Number, anyType())
	case roll < 45:
		command := s.seats(dems.JoinWaitlist, customer, seats)
		for range command.Seats * min(c.random.Uint32N(6), 1) {
			command.TicketTypes += dems.NewTicketTypes(anyType())
		}
		return command
	case roll < 70:
		return s.seats(dems.BookEvent, customer, seats)
	case roll < 76:
		return c.withTypes(s.bookOrder(customer+"/w", seats))
	case roll < 82:
		return s.swap(customer, name, c.anyWord("full-1", "full-2"))
	}

	command := s.seats(anyOf(c, []dems.Op{dems.CancelEvent, dems.CancelEvent, dems.ReleaseHold, dems.LeaveWaitlist}), customer, name)
	command.Seats = 0
	return command
}

// auditKeptTypes is auditTypes, and also checks the promise of level 11 without the model.
func (c *comparison) auditKeptTypes(command dems.Command) {
	c.t.Helper()
	former := orderIn(c.model.state, command.Customer, command.OrderID)
	for _, change := range c.auditTypes(command) {
		note := func(what string, happened bool) {
			if happened {
				c.happened[what]++
			}
		}

		note("a ticket outside orders gets a type", change.Op == dems.SetTicketType && change.TicketType != "" && change.OrderID == "")
		note("a type stays through "+change.Name(), change.TicketTypes != "")
		note("a waiting type is left", change.Op == dems.LeaveWaitlist && change.TicketTypes != "")
		for _, effect := range change.Effects {
			note("a waiting type is "+effect.Outcome.String(), effect.Reason == dems.ReasonWaitlist && effect.TicketTypes != "")
		}

		for i, asked := range change.OrderItems() {
			is := change.Orders[0].Items[i]
			if same := indexOfItem(itemsOf(former), is.Event, is.Category); same >= 0 && c.first.Level() >= cluster.Level11 {
				c.checkKeptTypes(former.Items[same].Tickets, is.Tickets)
				note("tickets keep their types in another order", asked.Places == "" && asked.TicketTypes.OrNone() != is.TicketTypes && asked.TicketTypes != "")
			}
		}
	}
}

// checkKeptTypes fails if a ticket has given up a type that another ticket has gained, as in a swap of types, or if a
// ticket was cancelled while another one gained its type.
func (c *comparison) checkKeptTypes(before, after []dems.Ticket) {
	hasAsItWas := func(tickets []dems.Ticket, t dems.Ticket) bool {
		return slices.ContainsFunc(tickets, func(other dems.Ticket) bool { return other.Number == t.Number && other.TicketType == t.TicketType })
	}
	for _, lost := range before {
		for _, gained := range after {
			if lost.TicketType == gained.TicketType && !hasAsItWas(after, lost) && !hasAsItWas(before, gained) {
				c.t.Errorf("the type %q has passed from ticket %d to ticket %d", lost.TicketType, lost.Number, gained.Number)
			}
		}
	}
}
