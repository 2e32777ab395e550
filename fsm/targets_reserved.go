package fsm

import (
	"slices"

	"dems"
)

// This file has the room that a target has for one customer alone: its own carts, and the blocked places that it keeps.

// mayHaveReserved reports whether a customer holds seats anywhere, or has a blocked place in some groups.
func mayHaveReserved(c *customer, groups []seatGroup) bool {
	return c.holds().Len() > 0 || hasBlocked(groups)
}

func hasBlocked(groups []seatGroup) bool {
	return slices.ContainsFunc(groups, func(g seatGroup) bool {
		return g.event.seating != nil && slices.ContainsFunc(g.places(), g.event.seating.hall.IsBlocked)
	})
}

// chooseWithReserved returns the first target that takes a customer, and makes the customer's reserved room there free.
// usual is the first that takes it without such room. Both may be nil. A cart ends only if the booking would otherwise,
// because its customer may be paying for it.
func (t *targets) chooseWithReserved(usual *target, c *customer, groups []seatGroup, wanted *shape, seats uint32) *target {
	chosen, mayKeepPlaces := usual, hasBlocked(groups)
	for _, one := range t.reserved {
		if usual != nil && one.turn > usual.turn {
			break
		}
		own := uint32(c.seatsOf(one.event))
		mayHaveRoom := own > 0 || mayKeepPlaces || one.hasRoom(wanted, seats)
		if one.left+own < seats || !mayHaveRoom {
			continue
		}

		switch seen, carts := t.seenBy(one, c, groups); {
		case t.refusal(&seen, c, carts, wanted, seats) != dems.OK:
		case len(carts) == 0:
			*one = seen
			return one
		case chosen == nil:
			chosen = one
		}
	}

	if chosen != usual {
		var carts endedHolds
		*chosen, carts = t.seenBy(chosen, c, groups)
		t.release(carts, c, chosen)
	}
	return chosen
}

// seenBy returns a target with the room that it has for the groups of a customer, and the holds that end for that.
func (t *targets) seenBy(one *target, c *customer, groups []seatGroup) (seen target, carts endedHolds) {
	seen = *one
	if !t.state.hasPartySeating() {
		return seen, nil
	}

	e := t.state.events.at(one.event.number)
	for _, h := range c.holdsOf(e) {
		isIt := func(g *seatGroup) bool { return g.hold == h }
		if slices.ContainsFunc(t.released.of(c.number), isIt) || slices.ContainsFunc(carts, isIt) {
			continue
		}
		for _, g := range t.state.endingWith(e, h) {
			carts = append(carts, &g)
		}
	}
	if len(carts) > 0 {
		seen.event = carts.from(seen.event)
	}

	for i := range groups {
		_, blocked := seen.event.seating.samePlaces(&groups[i], true)
		seen.keptIn[groups[i].category] += blocked
	}
	t.count(&seen)
	return seen, carts
}

// release ends the carts of a customer, so that later customers get their seats. One target has counted them already.
func (t *targets) release(carts endedHolds, c *customer, counted *target) {
	for _, g := range carts {
		t.released.add(g, c.number)
		t.carts = append(t.carts, *g)
	}
	for _, one := range t.reserved {
		isHere := func(g *seatGroup) bool { return g.event.number == one.event.number }
		if one != counted && slices.ContainsFunc(carts, isHere) {
			one.event = carts.from(one.event)
			t.count(one)
		}
	}

	t.shapes.Clear()
	t.lastList = nil
}
