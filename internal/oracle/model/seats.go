package model

import (
	"cmp"
	"fmt"
	"slices"

	"dems"
)

// seat identifies the customer, order and category of a seat. The order and the category may be "".
type seat struct {
	customer dems.UserID
	order    string
	category string
}

func seatOf(customer dems.UserID, p dems.Party) seat { return seat{customer, p.OrderID, p.Category} }

func anySeat(seat) bool { return true }

func (s seat) compare(other seat) int {
	a, b := s.customer, other.customer
	return cmp.Or(
		slices.Compare(a.City[:], b.City[:]), cmp.Compare(a.Number, b.Number), cmp.Compare(a.Name, b.Name),
		cmp.Compare(s.order, other.order), cmp.Compare(s.category, other.category),
	)
}

func (s seat) String() string {
	text := s.customer.String()
	if s.category != "" {
		text += " in " + s.category
	}
	if s.order != "" {
		text += " of order " + s.order
	}
	return text
}

// party is a number of seats with the same customer, order and category.
type party struct {
	seat
	seats  int
	places dems.PlaceList   // of seats that are taken
	apart  bool             // of seats that are asked for
	types  dems.TicketTypes // of seats that are taken or waited for, if one has any
}

// partyOf returns what a command asks for outside of orders.
func partyOf(c *dems.Command) party {
	return party{seat: seat{customer: c.Customer, category: c.Category}, seats: max(1, int(c.Seats)), apart: c.Apart}
}

func (p party) shown() dems.Party {
	return dems.Party{Seats: uint32(p.seats), Category: p.category, OrderID: p.order, Places: p.places, TicketTypes: p.types}
}

func (p party) effect(key dems.EventKey, outcome dems.Outcome, reason dems.Reason) dems.SeatEffect {
	return dems.SeatEffect{Customer: p.customer, Event: key, Outcome: outcome, Reason: reason, Party: p.shown()}
}

func (p party) String() string {
	if p.places != "" {
		return fmt.Sprintf("%s for %s", p.places, p.seat)
	}
	if p.seats == 1 {
		return p.seat.String()
	}
	return fmt.Sprintf("%d seats for %s", p.seats, p.seat)
}

// without returns a list without some elements. It does not change the list.
func without[T any](list []T, isLeftOut func(T) bool) []T {
	if !slices.ContainsFunc(list, isLeftOut) {
		return list
	}
	return slices.DeleteFunc(slices.Clone(list), isLeftOut)
}

// booked, held and taken count some seats of the event.
func (e *event) booked(which func(seat) bool) (seats int) {
	for i := range e.bookings {
		if which(e.bookings[i].seat) {
			seats++
		}
	}
	return seats
}

func (e *event) held(which func(seat) bool) (seats int) {
	for i := range e.holds {
		if which(e.holds[i].seat) {
			seats += e.holds[i].seats
		}
	}
	return seats
}

func (e *event) taken(which func(seat) bool) int { return e.booked(which) + e.held(which) }

func inCategory(name string) func(seat) bool { return func(s seat) bool { return s.category == name } }

func (e *event) seatsOf(customer dems.UserID) int {
	return e.taken(func(s seat) bool { return s.customer == customer })
}

func (e *event) bookedBy(customer dems.UserID) bool {
	return slices.ContainsFunc(e.bookings, ofCustomer(customer))
}

// duplicate returns the rejection of a customer who has seats already.
func (e *event) duplicate(customer dems.UserID) dems.Code {
	if e.bookedBy(customer) {
		return dems.AlreadyBooked
	}
	return dems.AlreadyHeld
}

func (e *event) categories() dems.Categories {
	if e.details == nil {
		return ""
	}
	return e.details.Categories
}

// quota returns the seats of a category, and false if the event lacks it.
func (e *event) quota(category string) (int, bool) {
	for name, seats := range e.categories().All() {
		if name == category {
			return int(seats), true
		}
	}
	return 0, false
}

// sells reports whether e sells seats in category. "" stands for seats without a category.
func (e *event) sells(category string) bool {
	_, exists := e.quota(category)
	isPlain := category == "" && e.categories() == ""
	return exists || isPlain || e.plan.Numbers(category)
}

// room returns how many more seats the event has for a category, or for none. It is negative if too many are taken.
func (e *event) room(category string) int {
	free := int(e.capacity) - e.taken(anySeat)
	if category == "" {
		return free
	}

	seats, _ := e.quota(category)
	return min(free, seats-e.taken(inCategory(category)))
}

func (e *event) fits(p party) bool {
	if p.seats > e.room(p.category) {
		return false
	}
	return !e.plan.Numbers(p.category) || seated(e.hall(), p).places != ""
}

// mayHaveFreed reports whether the waiting list has to be checked after a customer went from had to kept seats. With a
// seating plan it always has, because moving to other seats can open a gap.
func (e *event) mayHaveFreed(had, kept int) bool { return kept < had || e.plan != nil }

// isOverfull reports whether the event or a category has fewer seats than are taken.
func (e *event) isOverfull() bool {
	return e.taken(func(s seat) bool { return e.room(s.category) < 0 }) > 0
}

func (e *event) byCategory() *dems.ByCategory {
	if e.categories() == "" {
		return nil
	}

	var views dems.ByCategory
	for name := range e.categories().All() {
		views = append(views, dems.CategoryView{
			Name: name, Booked: uint32(e.booked(inCategory(name))), Held: uint32(e.held(inCategory(name))),
			Available: uint32(e.available(name)),
		})
	}
	return &views
}

// claim is the seats that a request wants of one event and category.
type claim struct {
	event dems.EventKey
	party
	kept     int // how many of the seats were already booked or held; no rule rejects these
	received int // how many of kept come from another customer; per-customer limits still apply

	picked dems.PlaceList
	own    []string // the places that the customer had before
	booked int      // how many of them have tickets

	asked dems.TicketTypes
	had   []dems.Seat // the seats that the customer had before: the booked ones, those of a cart, and the others

	inCart int   // how many of had are those of a cart
	stay   []int // from level 11 on, if it asks for types: which of its tickets stay, counted from 0
}

func (c claim) isNew() bool { return c.seats > c.kept }

// judgeAlone judges a claim outside of orders, beside which the customer may have no other seats of the event.
func (s State) judgeAlone(c *dems.Command, wanted *claim) dems.Code {
	switch e := s.find(wanted.event); {
	case wanted.isNew() && !e.sells(wanted.category):
		return dems.UnknownCategory
	case e.seatsOf(c.Customer) > 0:
		return e.duplicate(c.Customer)
	}

	claims := []claim{*wanted}
	code, _ := s.judge(c, claims)
	*wanted = claims[0]
	return code
}

// seatChecks are the rejections of judge, in the order of its checks.
var seatChecks = []dems.Code{
	dems.SalesClosed, dems.TooManySeats, dems.EventFull, dems.UnknownPlace, dems.PlaceTaken, dems.NotTogether,
	dems.MonthlyLimit,
}

// judge makes the seatChecks, and assigns numbered seats to claims. s must lack the seats that the request gives up or
// keeps. The kept seats are counted first, and then the new ones in the order of claims. It returns the earliest check
// that fails and the index of the first claim that fails it, or OK and -1.
func (s State) judge(c *dems.Command, claims []claim) (code dems.Code, at int) {
	s.observer = nil
	for _, one := range claims {
		s = s.book(one.event, party{seat: one.seat, seats: one.kept - one.received})
		// Received seats are booked without a customer for now. They use up capacity, but count towards the customer's
		// limits only when their claim is checked.
		s = s.book(one.event, party{seat: seat{category: one.category}, seats: one.received})
	}

	refusals := make([]dems.Code, len(claims))
	for i, one := range claims {
		if one.received > 0 {
			s = s.unbook(one.event, ofSeat(seat{category: one.category}))
		}
		s = s.book(one.event, party{seat: one.seat, seats: one.seats - one.kept + one.received})

		e := s.find(one.event)
		isExempt := c.OverLimit && c.By.City == e.key.ID.City
		refusals[i] = s.choose(&claims[i], c)
		switch {
		case !one.isNew() && one.received == 0:
		case one.isNew() && c.By.Role != dems.Manager && !s.isOnSale(e):
			refusals[i] = dems.SalesClosed
		case e.seatsOf(one.customer) > 100, e.seatsOf(one.customer) > e.seatsPerCustomer() && !isExempt:
			refusals[i] = dems.TooManySeats
		case one.isNew() && e.room(one.category) < 0:
			refusals[i] = dems.EventFull
		case s.ExceedsLimit(one.customer, e.key):
			refusals[i] = cmp.Or(refusals[i], dems.MonthlyLimit)
		}
	}

	for _, code := range seatChecks {
		if at := slices.Index(refusals, code); at >= 0 {
			return code, at
		}
	}
	return dems.OK, -1
}
