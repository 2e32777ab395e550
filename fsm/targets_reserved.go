package fsm

import (
	"slices"

	"dems"
)

// When a booking moves, its target may have room that is reserved for this customer alone: the seats that the customer
// holds there (its carts), and blocked places that it also has at the removed event. This file accounts for that room.

// mayHaveReserved reports whether c holds seats anywhere, or has a blocked place in groups.
func mayHaveReserved(c *customer, groups []seatGroup) bool {
	return c.holds().Len() > 0 || hasBlocked(groups)
}

func hasBlocked(groups []seatGroup) bool {
	return slices.ContainsFunc(groups, func(g seatGroup) bool {
		return g.event.seating != nil && slices.ContainsFunc(g.places(), g.event.seating.hall.IsBlocked)
	})
}

// chooseWithReserved returns the target for the groups of c when the room that is reserved for c counts, too, and makes
// that room free there. usual is the first target that takes c without such room. It may be nil, and so may the result.
//
// The first target that takes c without ending a cart wins. A cart ends only if the booking would otherwise be cancelled,
// because its customer may be paying for it right now.
func (t *targets) chooseWithReserved(
	usual *target, c *customer, groups []seatGroup, wanted *seatsByCategory, seats uint32,
) *target {
	mayKeepPlaces := hasBlocked(groups)
	var endingCarts *target // the first target that takes c if its carts there end

	for _, one := range t.reserved {
		if usual != nil && one.index > usual.index {
			break // usual is earlier than the rest
		}

		// seenBy is expensive, so targets that cannot have enough room are skipped without it.
		own := uint32(c.seatsOf(one.event))
		mayHaveRoom := own > 0 || mayKeepPlaces || one.hasRoom(wanted, seats)
		if one.left+own < seats || !mayHaveRoom {
			continue
		}

		seen, carts := t.seenBy(one, c, groups)
		if t.refusal(&seen, c, carts, wanted, seats) != dems.OK {
			continue
		}
		if len(carts) == 0 {
			*one = seen // which counts the blocked places that c keeps as room
			return one
		}
		if endingCarts == nil {
			endingCarts = one
		}
	}

	if usual != nil || endingCarts == nil {
		return usual
	}

	seen, carts := t.seenBy(endingCarts, c, groups)
	*endingCarts = seen
	t.release(carts, c, endingCarts)
	return endingCarts
}

// seenBy returns a copy of the target one with the room that it has for the groups of c, and the holds that have to end
// for that. It changes nothing.
func (t *targets) seenBy(one *target, c *customer, groups []seatGroup) (seen target, carts endedHolds) {
	seen = *one
	if !t.state.hasPartySeating() { // below level 5, every customer sees the same room
		return seen, nil
	}

	// one.event may be a copy, and the holds that end must refer to the real event.
	e := t.state.events.at(one.event.number)
	for _, h := range c.holdsOf(e) {
		// A hold must not be counted twice. The removal may release it already, or it is in the order of an earlier one.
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

	// Blocked places are not free, but a guest who has one at the removed event can keep it.
	for i := range groups {
		_, blocked := seen.event.seating.samePlaces(&groups[i], true)
		seen.keptIn[groups[i].category] += blocked
	}
	t.count(&seen)
	return seen, carts
}

// release plans the release of carts, which belong to c, so that later customers can get their seats. counted is the
// target whose free seats include them already.
func (t *targets) release(carts endedHolds, c *customer, counted *target) {
	for _, g := range carts {
		t.released.add(g, c.number)
		t.carts = append(t.carts, *g)
	}

	// A cart can have seats at other targets, too, which get that room now.
	for _, one := range t.reserved {
		isHere := func(g *seatGroup) bool { return g.event.number == one.event.number }
		if one != counted && slices.ContainsFunc(carts, isHere) {
			one.event = carts.from(one.event)
			t.count(one)
		}
	}

	// Targets that have left the lists of candidates for lack of room may have some again.
	t.candidates.Clear()
	t.lastCandidates = nil
}
