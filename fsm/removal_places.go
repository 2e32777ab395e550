package fsm

import (
	"cmp"
	"slices"

	"dems/fsm/internal/packed"
	"dems/internal/seating"
)

// movedBooking is a booking of a removed event, and its move to a target that has a plan.
type movedBooking struct {
	*seatGroup
	to *move
}

func (a movedBooking) categoryName() string { return a.event.quota(a.category).name }

func (a movedBooking) targetSeating() *eventSeating { return a.to.target.event.seating }

func (a movedBooking) lacksPlaces() bool {
	return a.to.places == nil && a.targetSeating().plan.has(a.categoryName())
}

func (a movedBooking) take(places []seating.Place) {
	a.to.places = places
	a.targetSeating().openHall().Take(places...)
}

// adjacentBookings is arrivals that belong side by side: one, or from level 5 on those of an order that have been neighbours.
type adjacentBookings []movedBooking

// places returns those that the bookings have in their target so far.
func (c adjacentBookings) places() (places []seating.Place) {
	for _, a := range c {
		places = append(places, a.to.places...)
	}
	return places
}

// choosePlaces seats the bookings in their targets. Those that can keep their former places get them first.
// The targets have counted the seats, so the others find places, if not always together.
func (r *removal) choosePlaces(hasPartySeating bool) {
	var bookings []movedBooking
	for i := range r.booked {
		if a := (movedBooking{&r.booked[i], &r.moves[i]}); a.to.target != nil && a.targetSeating() != nil {
			same, _ := a.targetSeating().samePlaces(a.seatGroup, hasPartySeating)
			a.take(same)
			bookings = append(bookings, a)
		}
	}

	for _, c := range groupAdjacent(bookings, hasPartySeating) {
		slices.SortFunc(c, func(a, b movedBooking) int { return cmp.Compare(a.tickets[0], b.tickets[0]) })
		if len(c) > 1 && slices.ContainsFunc(c, movedBooking.lacksPlaces) {
			c.seatTogether()
		}
		c.seatRest(hasPartySeating)
	}
}

// samePlaces returns the places that a group has at another event if it can have them all here, and how many of them are
// blocked. From level 5 on it can have those that both events block. The receiver may be nil.
func (s *eventSeating) samePlaces(g *seatGroup, hasPartySeating bool) (same []seating.Place, blocked uint32) {
	former := g.places()
	if s == nil || len(former) == 0 {
		return nil, 0
	}

	same, lacking := s.plan.sameAs(g.event.plan(), former)
	if len(lacking) > 0 || slices.ContainsFunc(same, s.hall.IsTaken) {
		return nil, 0
	}
	for i, place := range same {
		switch {
		case !s.hall.IsBlocked(place):
		case hasPartySeating && g.event.seating.hall.IsBlocked(former[i]):
			blocked++
		default:
			return nil, 0
		}
	}
	return same, blocked
}

// groupAdjacent groups arrivals, oldest first.
func groupAdjacent(bookings []movedBooking, hasPartySeating bool) (all []adjacentBookings) {
	var ofOrder packed.Map[[]int] // indexes in all
	for i, a := range bookings {
		all = append(all, bookings[i:i+1:i+1])
		if !hasPartySeating || !a.inOrder || a.event.seating == nil {
			continue
		}

		// It may link several companies. Each joins the next older one.
		earlier, _ := ofOrder.Get(uint64(a.owner.Value()))
		own := i
		for _, at := range slices.Backward(earlier) {
			if slices.ContainsFunc(all[at], a.wasBeside) {
				all[at], all[own] = append(all[at], all[own]...), nil
				own = at
			}
		}
		ofOrder.Set(uint64(a.owner.Value()), append(earlier, i))
	}
	return slices.DeleteFunc(all, func(c adjacentBookings) bool { return c == nil })
}

// wasBeside reports whether two bookings have neighbouring places at the removed event.
func (a movedBooking) wasBeside(other movedBooking) bool {
	layout, these, those := a.event.plan().layout, a.places(), other.places()
	return len(layout.Runs(slices.Concat(these, those))) < len(layout.Runs(these))+len(layout.Runs(those))
}

// seatTogether seats a company of several categories side by side, if it can: around the places that it has kept, or
// else without them. It never gives up blocked ones, because the target has counted no free places for those.
func (c adjacentBookings) seatTogether() {
	var categories []string
	for _, a := range c {
		categories = append(categories, slices.Repeat([]string{a.categoryName()}, int(a.size()))...)
	}
	slices.Sort(categories)

	hall, kept := c[0].targetSeating().openHall(), c.places()
	chooser := seating.Usher{Hall: hall}
	run := chooser.Mixed(categories, kept)
	if run == nil && len(kept) > 0 && !slices.ContainsFunc(kept, hall.IsBlocked) {
		hall.Release(kept...)
		run = chooser.Mixed(categories, nil)
		hall.Take(kept...)
	}
	if run == nil {
		return
	}

	for _, a := range c {
		isOther := func(p seating.Place) bool { return hall.Plan().CategoryOf(p) != a.categoryName() }
		own := slices.DeleteFunc(slices.Clone(run), isOther)
		if !slices.Equal(own, slices.Sorted(slices.Values(a.to.places))) {
			hall.Release(a.to.places...)
			a.take(own)
		}
	}
}

// seatRest seats the bookings that have no places yet, near the others. It notes whether the company sits apart.
func (c adjacentBookings) seatRest(hasPartySeating bool) {
	hall, seats := c[0].targetSeating().openHall(), 0
	for _, a := range c {
		size := int(a.size())
		seats += size
		if others := c.places(); a.lacksPlaces() && len(others) > 0 {
			a.take(seating.Usher{Hall: hall}.Near(others, a.categoryName(), size, size))
		}
		if a.lacksPlaces() {
			a.take(hall.Chooser(hasPartySeating).Best(a.categoryName(), size, true))
		}
	}

	places := c.places()
	isApart := len(places) < seats || !hall.Plan().SideBySide(places)
	for _, a := range c {
		a.to.apart = isApart && a.to.places != nil
	}
}
