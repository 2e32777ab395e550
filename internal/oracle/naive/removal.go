package naive

import (
	"slices"

	"dems"
)

// Keeps reports whether booking, which is moved here from the hall from, can keep its seat numbers.
func (h Hall) Keeps(from Hall, booking dems.Party) bool {
	if h.Ushers {
		h.Blocked = except(h.Blocked, from.Blocked)
	}
	code, _ := h.pick(Want{Item: dems.Item{Category: booking.Category}}, Names(booking.Places))
	return code == dems.OK
}

// Rehouse assigns seats in h to the bookings that a removal moves there, and sets Apart for those that are split.
// bookings must be oldest first, and have their seats in the hall from.
func (h Hall) Rehouse(from Hall, bookings []*dems.Affected) {
	parties := h.parties(from, bookings)
	for _, b := range bookings {
		if !h.Keeps(from, b.Party) {
			b.Places = ""
		}
	}

	lacksPlaces := func(b *dems.Affected) bool { return b.Places == "" && h.Numbers(b.Category) }
	for _, party := range parties {
		if len(party) > 1 && slices.ContainsFunc(party, lacksPlaces) {
			h.with(bookings).seatTogether(party)
		}

		for _, b := range party {
			if others := placesOf(party...); lacksPlaces(b) && others != nil {
				b.Places = dems.NewPlaceList(h.with(bookings).near(others, b.Category, int(b.Seats), int(b.Seats))...)
			}
			if lacksPlaces(b) {
				b.Places = dems.NewPlaceList(h.with(bookings).Best(b.Category, int(b.Seats), true)...)
			}
		}

		stands := func(b *dems.Affected) bool { return b.Places == "" }
		isApart := h.AreApart(placesOf(party...)) || slices.ContainsFunc(party, stands)
		for _, b := range party {
			b.Apart = isApart && !stands(b)
		}
	}
}

func placesOf(bookings ...*dems.Affected) (names []string) {
	for _, b := range bookings {
		names = append(names, Names(b.Places)...)
	}
	return names
}

func (h Hall) with(bookings []*dems.Affected) Hall {
	h.Taken = slices.Concat(h.Taken, placesOf(bookings...))
	return h
}

// parties groups the bookings that are to be seated together. From level 5 on, those are bookings of one order that
// were adjacent in from. Below it, each booking is a party of its own.
func (h Hall) parties(from Hall, bookings []*dems.Affected) (parties [][]*dems.Affected) {
	runs := func(some ...*dems.Affected) int { return len(from.runsOf(placesOf(some...))) }
	for _, first := range bookings {
		if slices.Contains(slices.Concat(parties...), first) {
			continue
		}

		party := []*dems.Affected{first}
		for i := 0; i < len(party) && h.Ushers; i++ {
			for _, b := range bookings {
				isOfOrder := b.Customer == first.Customer && b.OrderID == first.OrderID
				if isOfOrder && !slices.Contains(party, b) && runs(party[i], b) < runs(party[i])+runs(b) {
					party = append(party, b)
				}
			}
		}
		slices.SortFunc(party, func(a, b *dems.Affected) int { return slices.Index(bookings, a) - slices.Index(bookings, b) })
		parties = append(parties, party)
	}
	return parties
}

// seatTogether seats a party of several categories side by side, if it can. It first tries to include the seats that
// the party has kept. Failing that, it gives them up, unless one of them is blocked.
func (h Hall) seatTogether(party []*dems.Affected) {
	var categories []string
	for _, b := range party {
		categories = append(categories, slices.Repeat([]string{b.Category}, int(b.Seats))...)
	}
	slices.Sort(categories)

	kept := placesOf(party...)
	run := h.mixed(categories, kept)
	if run == nil && slices.Equal(except(kept, h.Blocked), kept) {
		h.Taken = except(h.Taken, kept)
		run = h.mixed(categories, nil)
	}

	for _, b := range party {
		own := slices.DeleteFunc(slices.Clone(run), func(name string) bool { return !h.has(name, b.Category) })
		if len(except(own, placesOf(b))) > 0 {
			b.Places = dems.NewPlaceList(own...)
		}
	}
}
