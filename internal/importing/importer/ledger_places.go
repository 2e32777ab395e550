package importer

import (
	"slices"

	"dems"
	"dems/internal/seating"
)

// This file has what the ledger does about numbered seats.

// withLayout returns a copy of s with the layout l, and with the categories and blocked places that the event
// has after command. If the cluster would reject the change, it returns the code and the places at fault.
func (s *stock) withLayout(l *layout, command *dems.Command, after *dems.Details) (stock, dems.Code, dems.PlaceList) {
	next := *s
	next.rules, next.layout = rulesOf(command.Event.ID, after), l
	if after.Plan != "" && (l == nil || after.Plan.City() != command.Event.ID.City) {
		return next, dems.UnknownPlan, ""
	}

	if l != nil {
		replaced := s.layout
		if command.Patch.Changes(dems.ParamCategories) {
			replaced = nil
		}

		var fit bool
		next.rules.categories, fit = l.addCategories(next.rules.categories, replaced)
		if !fit {
			return next, dems.UnknownCategory, ""
		}

		var lacking dems.PlaceList
		next.hall, lacking = s.moveInto(l)
		if lacking != "" || s.hasCountedSeatsOf(l) {
			return next, dems.PlaceInUse, lacking
		}
	}

	blocked, unknown := l.expandAll(after.Blocked)
	if unknown != "" {
		return next, dems.UnknownPlace, unknown
	}
	if blocked != nil { // a row can replace the list, but not clear it
		next.hall.SetBlocked(blocked)
	}
	return next, dems.OK, ""
}

// follow decides whether the capacity of next is automatic, and calculates it if so. Otherwise next keeps the capacity
// of s. The caller applies command.Capacity afterwards.
func (p *Plan) follow(s, next *stock, command *dems.Command) {
	onSale := func(of *stock) int { return int(of.layout.plan().SeatsWithin(of.rules.categories.All())) }
	isLifted := next.layout != nil && next.layout != s.layout && p.isLifted(s.capacity, onSale(s), onSale(next))

	next.capacity = s.capacity
	next.follows = command.Capacity == 0 && (command.CapacityFollows || s.follows || isLifted)
	if hasSeats := next.layout != nil || next.rules.categories != ""; next.follows && hasSeats {
		next.capacity = max(onSale(next), s.taken, 1)
	}
}

// moveInto returns a hall with the layout l in which the same places are taken as in s. If l lacks one of them, or has
// it in another category, it returns that place instead.
func (s *stock) moveInto(l *layout) (hall *seating.Hall, lacking dems.PlaceList) {
	if l == s.layout {
		return s.hall.Clone(), ""
	}

	hall = seating.NewHall(l.Plan)
	if s.layout == nil {
		return hall, ""
	}
	for _, place := range placesMarked(string(s.hall.AppendState(nil)), seating.LetterTaken) {
		same, found := l.findIn(s.layout.CategoryOf(place), s.layout.Name(place))
		if !found {
			return nil, dems.NewPlaceList(s.layout.Name(place))
		}
		hall.Take(same)
	}
	return hall, ""
}

// hasCountedSeatsOf reports whether unnumbered seats are taken that prevent the event from getting the layout l.
func (s *stock) hasCountedSeatsOf(l *layout) bool {
	for category, taken := range s.takenIn {
		if taken > 0 && l.has(category) && !s.layout.has(category) {
			return true
		}
	}
	return s.layout == nil && s.taken > 0
}

// placing is what an item would do to a hall.
type placing struct {
	hall         *seating.Hall // nil if the event has none
	freed, taken []seating.Place

	code    dems.Code
	atFault dems.PlaceList
}

// carryOut applies placings to their halls. It frees all places before it takes any: two items for one event free the
// same hold, so the second could otherwise free a place that the first has just taken.
func carryOut(placings []placing) {
	placings = slices.DeleteFunc(placings, func(c placing) bool { return c.hall == nil })
	for _, c := range placings {
		c.hall.Release(c.freed...)
	}
	for _, c := range placings {
		c.hall.Take(c.taken...)
	}
}

// placingOf works out which places item would take and free, or why it would be rejected.
func (p *Plan) placingOf(command *dems.Command, item dems.Item) placing {
	s := p.ledger.stocks[item.Event]
	if s == nil || s.hall == nil && item.Places == "" {
		return placing{}
	}

	byManager := p.manages(item.Event.ID.City)
	for _, hold := range p.ledger.holds[guest{item.Event, command.Customer}] {
		if hold.OrderID == "" {
			return s.findPlaces(insteadOf(hold, item, command), &hold, byManager)
		}
	}
	return s.findPlaces(item, nil, byManager)
}

// findPlaces is like placingOf for a known stock, which it does not change. hold is the hold that item replaces, or
// nil.
func (s *stock) findPlaces(item dems.Item, hold *dems.Party, byManager bool) placing {
	c := placing{hall: s.hall}
	var own []seating.Place
	if hold != nil {
		c.freed = s.layout.findAll(hold.Places)
		if hold.Category == item.Category {
			own = c.freed
		}
	}

	room := len(own)
	if item.Places != "" {
		room += s.pick(&c, item, own, byManager)
	} else if s.layout.has(item.Category) {
		c.taken = choose(seating.Usher{Hall: s.hall}, item, own)
		if c.taken == nil {
			c.code = dems.NotTogether
		}
	}

	if s.layout.has(item.Category) && int(item.Seats) > room+s.hall.Free(item.Category) {
		c.code, c.atFault = dems.EventFull, ""
	}
	return c
}

// pick enters the places that item specifies in c. own are the places that the customer holds. It returns how many of
// the picked places are blocked ones, which only a manager can book.
func (s *stock) pick(c *placing, item dems.Item, own []seating.Place, byManager bool) (blocked int) {
	var unknown, taken []string
	for name := range item.Places.All() {
		place, found := s.layout.findIn(item.Category, name)
		switch {
		case !found:
			unknown = append(unknown, name)
		case slices.Contains(own, place):
		case s.hall.IsTaken(place), s.hall.IsBlocked(place) && !byManager:
			taken = append(taken, name)
		case s.hall.IsBlocked(place):
			blocked++
		}
		c.taken = append(c.taken, place)
	}

	if unknown != nil {
		c.code, c.atFault = dems.UnknownPlace, dems.NewPlaceList(unknown...)
	} else if taken != nil {
		c.code, c.atFault = dems.PlaceTaken, dems.NewPlaceList(taken...)
	}
	return blocked
}

// choose returns the best places for item, or nil. own are the places of the hold that item confirms, if any.
func choose(usher seating.Usher, item dems.Item, own []seating.Place) []seating.Place {
	size := int(item.Seats)
	switch len(own) {
	case size:
		return own
	case 0:
		return usher.Best(item.Category, size, false)
	}
	return usher.BestInstead(own, item.Category, size, false, true)
}
