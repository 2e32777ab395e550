package fsm

import (
	"cmp"
	"slices"

	"dems/fsm/internal/packed"
	"dems/internal/seating"
)

// arrival is a booking of a removed event, and its move to a target that has a plan.
type arrival struct {
	*lot
	to *move
}

func (a arrival) categoryName() string { return a.event.quota(a.category).name }

func (a arrival) house() *house { return a.to.target.event.house }

func (a arrival) lacksPlaces() bool {
	return a.to.places == nil && a.house().plan.has(a.categoryName())
}

func (a arrival) take(places []seating.Place) {
	a.to.places = places
	a.house().openHall().Take(places...)
}

// company is arrivals that belong side by side: one, or from level 5 on those of an order that have been neighbours.
type company []arrival

// places returns those that the company has in its target so far.
func (c company) places() (places []seating.Place) {
	for _, a := range c {
		places = append(places, a.to.places...)
	}
	return places
}

// choosePlaces seats the bookings in their targets. Those that can keep their former places get them first.
// The targets have counted the seats, so the others find places, if not always together.
func (r *removal) choosePlaces(ushers bool) {
	var arrivals []arrival
	for i := range r.booked {
		if a := (arrival{&r.booked[i], &r.moves[i]}); a.to.target != nil && a.house() != nil {
			same, _ := a.house().samePlaces(a.lot, ushers)
			a.take(same)
			arrivals = append(arrivals, a)
		}
	}

	for _, c := range companies(arrivals, ushers) {
		slices.SortFunc(c, func(a, b arrival) int { return cmp.Compare(a.tickets[0], b.tickets[0]) })
		if len(c) > 1 && slices.ContainsFunc(c, arrival.lacksPlaces) {
			c.seatTogether()
		}
		c.seatRest(ushers)
	}
}

// samePlaces returns the places that a lot has at another event if it can have them all here, and how many of them are
// blocked. From level 5 on it can have those that both events block. The receiver may be nil.
func (h *house) samePlaces(l *lot, ushers bool) (same []seating.Place, blocked uint32) {
	former := l.places()
	if h == nil || len(former) == 0 {
		return nil, 0
	}

	same, lacking := h.plan.sameAs(l.event.plan(), former)
	if len(lacking) > 0 || slices.ContainsFunc(same, h.hall.IsTaken) {
		return nil, 0
	}
	for i, place := range same {
		switch {
		case !h.hall.IsBlocked(place):
		case ushers && l.event.house.hall.IsBlocked(former[i]):
			blocked++
		default:
			return nil, 0
		}
	}
	return same, blocked
}

// companies groups arrivals, oldest first.
func companies(arrivals []arrival, ushers bool) (all []company) {
	var ofOrder packed.Map[[]int] // indexes in all
	for i, a := range arrivals {
		all = append(all, arrivals[i:i+1:i+1])
		if !ushers || !a.inOrder || a.event.house == nil {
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
	return slices.DeleteFunc(all, func(c company) bool { return c == nil })
}

// wasBeside reports whether two arrivals have neighbouring places at the removed event.
func (a arrival) wasBeside(other arrival) bool {
	layout, these, those := a.event.plan().layout, a.places(), other.places()
	return len(layout.Runs(slices.Concat(these, those))) < len(layout.Runs(these))+len(layout.Runs(those))
}

// seatTogether seats a company of several categories side by side, if it can: around the places that it has kept, or
// else without them. It never gives up blocked ones, because the target has counted no free places for those.
func (c company) seatTogether() {
	var categories []string
	for _, a := range c {
		categories = append(categories, slices.Repeat([]string{a.categoryName()}, int(a.size()))...)
	}
	slices.Sort(categories)

	hall, kept := c[0].house().openHall(), c.places()
	usher := seating.Usher{Hall: hall}
	run := usher.Mixed(categories, kept)
	if run == nil && len(kept) > 0 && !slices.ContainsFunc(kept, hall.IsBlocked) {
		hall.Release(kept...)
		run = usher.Mixed(categories, nil)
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

// seatRest seats those of a company who have no places yet, near the others. It notes whether the company sits apart.
func (c company) seatRest(ushers bool) {
	hall, seats := c[0].house().openHall(), 0
	for _, a := range c {
		size := int(a.size())
		seats += size
		if others := c.places(); a.lacksPlaces() && len(others) > 0 {
			a.take(seating.Usher{Hall: hall}.Near(others, a.categoryName(), size, size))
		}
		if a.lacksPlaces() {
			a.take(hall.Chooser(ushers).Best(a.categoryName(), size, true))
		}
	}

	places := c.places()
	isApart := len(places) < seats || !hall.Plan().SideBySide(places)
	for _, a := range c {
		a.to.apart = isApart && a.to.places != nil
	}
}
