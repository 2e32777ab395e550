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

func (b movedBooking) categoryName() string { return b.event.quota(b.category).name }

func (b movedBooking) targetSeating() *eventSeating { return b.to.target.event.seating }

// lacksPlaces reports whether b needs places in its target and has none yet. A category that is only counted needs none.
func (b movedBooking) lacksPlaces() bool {
	return b.to.places == nil && b.targetSeating().plan.has(b.categoryName())
}

func (b movedBooking) take(places []seating.Place) {
	b.to.places = places
	b.targetSeating().openHall().Take(places...)
}

// adjacentBookings are moved bookings that should sit side by side. That is a single booking, or from level 5 on those of
// one order that were neighbours at the removed event, such as a wheelchair user and a companion in two categories.
type adjacentBookings []movedBooking

// places returns the places that the bookings have been given in their target so far.
func (party adjacentBookings) places() (places []seating.Place) {
	for _, b := range party {
		places = append(places, b.to.places...)
	}
	return places
}

// choosePlaces seats the bookings whose targets have a seating plan. It takes the places in the targets' copies of their
// halls, so the state does not change. The targets have counted the seats, so everybody finds places, if not always
// together.
func (r *removal) choosePlaces(hasPartySeating bool) {
	// Those who can keep their places get them first, before an older booking is given one of them.
	var bookings []movedBooking
	for i := range r.booked {
		b := movedBooking{&r.booked[i], &r.moves[i]}
		if b.to.target == nil || b.targetSeating() == nil {
			continue
		}

		same, _ := b.targetSeating().samePlaces(b.seatGroup, hasPartySeating)
		b.take(same)
		bookings = append(bookings, b)
	}

	for _, party := range groupAdjacent(bookings, hasPartySeating) {
		slices.SortFunc(party, func(x, y movedBooking) int { return cmp.Compare(x.tickets[0], y.tickets[0]) })

		// Several categories need one search for all of them. A single booking is seated side by side anyway.
		if len(party) > 1 && slices.ContainsFunc(party, movedBooking.lacksPlaces) {
			party.seatTogether()
		}
		party.seatRest(hasPartySeating)
	}
}

// samePlaces returns the places in s with the same names and category as the places of g, which is at another event,
// and how many of them are blocked. It returns nil unless g can have them all. The receiver may be nil.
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
		if !s.hall.IsBlocked(place) {
			continue
		}

		// A place that both events block, such as a wheelchair space, was the guest's despite the block. From level 5 on
		// the guest keeps it. One that only this event blocks is kept back for another reason.
		mayKeep := hasPartySeating && g.event.seating.hall.IsBlocked(former[i])
		if !mayKeep {
			return nil, 0
		}
		blocked++
	}
	return same, blocked
}

// groupAdjacent divides bookings into those that should sit side by side, oldest first.
func groupAdjacent(bookings []movedBooking, hasPartySeating bool) (all []adjacentBookings) {
	var ofOrder packed.Map[[]int] // for each order, the indexes of its bookings in all
	for i, b := range bookings {
		all = append(all, bookings[i:i+1:i+1]) // each begins alone
		canHaveNeighbours := hasPartySeating && b.inOrder && b.event.seating != nil
		if !canHaveNeighbours {
			continue
		}

		// A booking may have sat between two earlier ones, and so link them. Each set is merged into the next older one
		// that the booking touches, and leaves nil behind.
		earlier, _ := ofOrder.Get(uint64(b.owner.Value()))
		own := i
		for _, at := range slices.Backward(earlier) {
			if slices.ContainsFunc(all[at], b.wasBeside) {
				all[at] = append(all[at], all[own]...)
				all[own] = nil
				own = at
			}
		}
		ofOrder.Set(uint64(b.owner.Value()), append(earlier, i))
	}
	return slices.DeleteFunc(all, func(party adjacentBookings) bool { return party == nil })
}

// wasBeside reports whether two bookings have neighbouring places at the removed event.
func (b movedBooking) wasBeside(other movedBooking) bool {
	layout := b.event.plan().layout
	these := b.places()
	those := other.places()

	// A run is a stretch of adjacent places. Combining the two lists reduces the number of runs exactly when two runs touch.
	return len(layout.Runs(slices.Concat(these, those))) < len(layout.Runs(these))+len(layout.Runs(those))
}

// seatTogether seats bookings of several categories side by side. If it finds no such places, it changes nothing.
func (party adjacentBookings) seatTogether() {
	var categories []string // of each seat
	for _, b := range party {
		categories = append(categories, slices.Repeat([]string{b.categoryName()}, int(b.size()))...)
	}
	slices.Sort(categories)

	// The first choice is a run around the places that some of them have kept.
	hall := party[0].targetSeating().openHall()
	chooser := seating.Usher{Hall: hall}
	kept := party.places()
	run := chooser.Mixed(categories, kept)

	// The second is a run anywhere, for which the kept places count as free. Blocked ones are never given up, because
	// the target has counted no free places for those seats.
	mayGiveUpKept := len(kept) > 0 && !slices.ContainsFunc(kept, hall.IsBlocked)
	if run == nil && mayGiveUpKept {
		hall.Release(kept...)
		run = chooser.Mixed(categories, nil)
		hall.Take(kept...)
	}
	if run == nil {
		return
	}

	// Each booking gets the places of its category. If it has exactly those, each of its tickets stays where it is.
	for _, b := range party {
		isOther := func(p seating.Place) bool { return hall.Plan().CategoryOf(p) != b.categoryName() }
		own := slices.DeleteFunc(slices.Clone(run), isOther)
		if !slices.Equal(own, slices.Sorted(slices.Values(b.to.places))) {
			hall.Release(b.to.places...)
			b.take(own)
		}
	}
}

// seatRest seats the bookings that have no places yet, and notes whether they all sit side by side.
func (party adjacentBookings) seatRest(hasPartySeating bool) {
	hall := party[0].targetSeating().openHall()
	seats := 0
	for _, b := range party {
		size := int(b.size())
		seats += size

		// The first choice is one gap near the others. Failing that, any places are better than a cancellation.
		if others := party.places(); b.lacksPlaces() && len(others) > 0 {
			b.take(seating.Usher{Hall: hall}.Near(others, b.categoryName(), size, size))
		}
		if b.lacksPlaces() {
			b.take(hall.Chooser(hasPartySeating).Best(b.categoryName(), size, true))
		}
	}

	// There are fewer places than seats if the target only counts one of the categories. Such a booking is not marked.
	places := party.places()
	isApart := len(places) < seats || !hall.Plan().SideBySide(places)
	for _, b := range party {
		b.to.apart = isApart && b.to.places != nil
	}
}
