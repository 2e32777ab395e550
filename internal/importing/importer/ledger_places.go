package importer

import (
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/seating"
)

// This file has what the ledger does about numbered seats.

// ushers reports whether places follow the rules of level 5.
func (p *Plan) ushers() bool { return feature.Has(p.options.Level, feature.Ushering) }

// withLayout returns the stock with the layout, the categories, the capacity and the blocked places that an event has
// after a step, or the refusal of these with the places at fault. The stock itself stays as it is.
func (s *stock) withLayout(
	l *layout, command *dems.Command, after *dems.Details, ushers bool,
) (stock, dems.Code, dems.PlaceList) {
	next := *s
	next.rules, next.layout = rulesOf(command.Event.ID, after), l
	if after.Plan != "" && (l == nil || after.Plan.City() != command.Event.ID.City) {
		return next, dems.UnknownPlan, ""
	}

	if l != nil {
		if code := s.countPlaces(&next, command, ushers); code != dems.OK {
			return next, code, ""
		}

		var lacking dems.PlaceList
		if next.hall, lacking = s.moveInto(l); lacking != "" || s.hasCountedSeatsOf(l) {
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

// follow gives the next stock the capacity that it has without one in the command, from level 6 on.
func (s *stock) follow(next *stock, command *dems.Command) {
	onSale := func(of *stock) int { return int(of.layout.plan().SeatsWithin(of.rules.categories.All())) }
	isLifted := next.layout != nil && next.layout != s.layout && s.capacity >= onSale(s)

	next.capacity = s.capacity
	next.follows = command.Capacity == 0 && (command.CapacityFollows || s.follows || isLifted)
	if hasSeats := next.layout != nil || next.rules.categories != ""; next.follows && hasSeats {
		next.capacity = max(onSale(next), s.taken, 1)
	}
}

// countPlaces gives the next stock the categories and the capacity that follow from its layout.
func (s *stock) countPlaces(next *stock, command *dems.Command, ushers bool) dems.Code {
	l, replaced := next.layout, s.layout
	if command.Patch.Changes(dems.ParamCategories) {
		replaced = nil
	}

	var fit bool
	if next.rules.categories, fit = l.addCategories(next.rules.categories, replaced, ushers); !fit {
		return dems.UnknownCategory
	}

	followsPlan := s.capacity == int(l.SeatsWithin(s.rules.categories.All()))
	if command.Patch.Changes(dems.ParamPlan) {
		followsPlan = !ushers || s.capacity >= int(s.layout.plan().SeatsWith(s.rules.categories.All()))
	}
	if followsPlan {
		next.capacity = int(l.SeatsWithin(next.rules.categories.All()))
	}
	if command.Capacity == 0 && next.capacity > dems.MaxCapacity {
		return dems.InvalidCapacity
	}
	return dems.OK
}

// moveInto returns a hall of a layout with the places that are taken, or the first one that the layout lacks.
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

// hasCountedSeatsOf reports whether seats without places keep the event from getting a layout.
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

// carryOut frees before it takes, since two items of one event free the same hold.
func carryOut(placings []placing) {
	placings = slices.DeleteFunc(placings, func(c placing) bool { return c.hall == nil })
	for _, c := range placings {
		c.hall.Release(c.freed...)
	}
	for _, c := range placings {
		c.hall.Take(c.taken...)
	}
}

// placingOf judges the places of one of a command's items.
func (p *Plan) placingOf(command *dems.Command, item dems.Item) placing {
	s := p.ledger.stocks[item.Event]
	if s == nil || s.hall == nil && item.Places == "" {
		return placing{}
	}

	isLocal := p.options.User.City == item.Event.ID.City || !p.ushers()
	byManager := p.options.User.IsManager() && isLocal
	for _, hold := range p.ledger.holds[guest{item.Event, command.Customer}] {
		if hold.OrderID == "" {
			return s.findPlaces(insteadOf(hold, item, command), &hold, byManager, p.ushers())
		}
	}
	return s.findPlaces(item, nil, byManager, p.ushers())
}

// findPlaces judges the places of an item, and changes nothing. The hold is the one that the item takes over, or nil.
func (s *stock) findPlaces(item dems.Item, hold *dems.Party, byManager, ushers bool) placing {
	c := placing{hall: s.hall}
	var own []seating.Place
	if hold != nil {
		if c.freed = s.layout.findAll(hold.Places); hold.Category == item.Category {
			own = c.freed
		}
	}

	room := len(own)
	if item.Places != "" {
		room += s.pick(&c, item, own, byManager)
	} else if s.layout.has(item.Category) {
		if c.taken = choose(s.hall.Chooser(ushers), item, own); c.taken == nil {
			c.code = dems.NotTogether
		}
	}

	if s.layout.has(item.Category) && int(item.Seats) > room+s.hall.Free(item.Category) {
		c.code, c.atFault = dems.EventFull, ""
	}
	return c
}

// pick enters the places that an item names. It returns how many of them only a manager gets.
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

// choose returns the best places for an item, or nil. The item confirms the hold that has the own places.
func choose(chooser seating.Chooser, item dems.Item, own []seating.Place) []seating.Place {
	size := int(item.Seats)
	switch len(own) {
	case size:
		return own
	case 0:
		return chooser.Best(item.Category, size, false)
	}
	return chooser.BestInstead(own, item.Category, size, false, true)
}
