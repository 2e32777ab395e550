package model

import (
	"maps"
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/oracle/naive"
)

// typeAt returns the ticket type of one of some seats, counted from 0, or "".
func typeAt(types dems.TicketTypes, at int) string {
	if types == "" {
		return ""
	}
	return slices.Collect(types.All())[at]
}

// typesOf returns the types of some seats as responses show them.
func typesOf(seats []dems.Seat) dems.TicketTypes {
	var names []string
	for _, s := range seats {
		names = append(names, s.TicketType)
	}
	return dems.NewTicketTypes(names...).OrNone()
}

// seatsIn returns the places and the types of some booked or held seats.
func (e *event) seatsIn(of seat) (seats []dems.Seat) {
	for _, t := range e.tickets(ofSeat(of)) {
		seats = append(seats, dems.Seat{Place: t.place, TicketType: t.kind})
	}
	h := e.holdOf(of)
	for at := range h.seats {
		seats = append(seats, dems.Seat{Place: h.place(at), TicketType: typeAt(h.types, at)})
	}
	return seats
}

// askedSeats returns a seat for each type that the claim asks for, with the place that it picks for that.
func (c claim) askedSeats() (seats []dems.Seat) {
	for at, name := range slices.Collect(c.asked.All()) {
		seats = append(seats, dems.Seat{Place: party{places: c.picked}.place(at), TicketType: name})
	}
	return seats
}

// asksOtherTypes reports whether the claim, which keeps its tickets and their places, changes the type of one.
func (s State) asksOtherTypes(c claim) bool {
	if s.has(feature.KeptTypes) && c.picked == "" && c.asked != "" {
		return !maps.Equal(kindsOf(c.askedSeats()), kindsOf(c.had[:c.booked]))
	}
	for at, asked := range c.askedSeats() {
		isSame := at < len(c.had) && c.had[at].TicketType == asked.TicketType
		if c.picked != "" {
			isSame = slices.Contains(c.had, asked)
		}
		if !isSame {
			return true
		}
	}
	return false
}

// asksUnlistedType reports whether more seats than before would have a type that their event does not list.
func (s State) asksUnlistedType(c claim) bool {
	for name := range c.asked.All() {
		isOther := func(one dems.Seat) bool { return one.TicketType != name }
		if !s.find(c.event).lists(name) && len(without(c.askedSeats(), isOther)) > len(without(c.had, isOther)) {
			return true
		}
	}
	return false
}

// withTypes gives the seats of a claim the types that it asks for. If it asks for none, those that had no ticket get
// the types of the seats that were held.
func (s State) withTypes(c claim) State {
	e := *s.find(c.event)
	seats := e.seatsIn(c.seat)
	open, given := seats[min(c.booked, len(seats)):], c.had[c.booked:]
	if c.asked != "" {
		open, given = seats, c.askedSeats()
	}
	if c.asked != "" && c.picked == "" && s.has(feature.KeptTypes) {
		given = c.keepHeldTypes(seats[len(c.stay):])
	}
	handOut(open, given)

	e.bookings, e.holds = slices.Clone(e.bookings), slices.Clone(e.holds)
	for i := range e.holds {
		if e.holds[i].seat == c.seat {
			e.holds[i].types = typesOf(seats)
		}
	}
	for i := range e.bookings {
		if e.bookings[i].seat == c.seat {
			e.bookings[i].kind, seats = seats[0].TicketType, seats[1:]
		}
	}
	return s.with(e)
}

// handOut gives the open seats the types of given: by seat number where possible, and otherwise in order.
func handOut(open, given []dems.Seat) {
	at := func(some []dems.Seat, place string) int {
		return slices.IndexFunc(some, func(one dems.Seat) bool { return one.Place == place && place != "" })
	}
	placeless := without(given, func(one dems.Seat) bool { return at(open, one.Place) >= 0 })
	for i := range open {
		if same := at(given, open[i].Place); same >= 0 {
			open[i].TicketType = given[same].TicketType
		} else if len(placeless) > 0 {
			open[i].TicketType, placeless = placeless[0].TicketType, placeless[1:]
		}
	}
}

// typeAsked returns the type with which the claim picks the place of t, or else the type of t.
func (c claim) typeAsked(t ticket) string {
	if at := slices.Index(naive.Names(c.picked), t.place); at >= 0 {
		return typeAt(c.asked, at)
	}
	return t.kind
}

// seatByType moves each ticket whose place the claim gives up to a place that it picks with the ticket's type, while
// one is free. It changes the bookings of e.
func (c claim) seatByType(e *event) {
	for _, asked := range c.askedSeats() {
		mayMove := func(t ticket) bool {
			isLeaving := t.place != "" && !slices.Contains(naive.Names(c.picked), t.place)
			return t.seat == c.seat && isLeaving && t.kind == asked.TicketType
		}
		isFree := asked.Place != "" && !slices.Contains(e.placesIn(c.seat), asked.Place)
		if at := slices.IndexFunc(e.bookings, mayMove); at >= 0 && isFree {
			e.bookings[at].place = asked.Place
		}
	}
}

// leaving returns the indexes in all, in ascending order, of the tickets that a shrinking item loses from level 7 on.
//
// It ranks the item's tickets and keeps the first c.seats. Used tickets rank above all unused ones. Then it matters how
// the claim specifies a ticket: by seat number and ticket type, by seat number, by type, or not at all. Age breaks
// ties. For example, if Adult, Child, Adult shrinks to one Child, the second ticket stays unless another one is used.
func (c claim) leaving(all []ticket, of seat) (positions []int) {
	const (
		byBoth = iota
		byPlace
		byType
		displaced
		notNamed
		unused
	)

	ranks := map[int]int{} // the rank of each ticket, by index; the lowest ones stay
	for at, t := range all {
		if t.seat == of {
			positions, ranks[at] = append(positions, at), notNamed
			if slices.Contains(naive.Names(c.picked), t.place) {
				ranks[at] = byPlace
			}
		}
	}

	wanted := map[string]int{}
	for _, asked := range c.askedSeats() {
		if asked.Place == "" || !slices.ContainsFunc(positions, func(at int) bool { return all[at].place == asked.Place }) {
			wanted[asked.TicketType]++
		}
	}

	// If several tickets have a requested type, prefer a used one, then one whose position among the kept tickets
	// matches the type's position in the request, and then the oldest.
	for round := range 3 {
		for i, at := range positions {
			t := all[at]
			earlier := len(without(positions[:i], func(other int) bool { return ranks[other] == notNamed }))
			if ranks[at] == notNamed && wanted[t.kind] > 0 && []bool{t.isCheckedIn(), typeAt(c.asked, earlier) == t.kind, true}[round] {
				ranks[at] = byType
				wanted[t.kind]--
			}
		}
	}

	// A ticket that is asked for as it is comes first, unless used and older ones fill all seats of its type.
	var filled []string
	for _, at := range positions {
		if all[at].isCheckedIn() {
			filled = append(filled, c.typeAsked(all[at]))
		}
	}
	for _, at := range positions {
		t := all[at]
		if ranks[at] != byPlace || c.asked == "" || c.typeAsked(t) != t.kind {
			continue
		}

		ranks[at] = byBoth
		if !t.isCheckedIn() {
			filled = append(filled, t.kind)
			isOther := func(name string) bool { return name != t.kind }
			if len(without(filled, isOther)) > len(without(slices.Collect(c.asked.All()), isOther)) {
				ranks[at] = displaced
			}
		}
	}

	for _, at := range positions {
		if !all[at].isCheckedIn() {
			ranks[at] += unused
		}
	}
	slices.SortStableFunc(positions, func(a, b int) int { return ranks[a] - ranks[b] })
	return slices.Sorted(slices.Values(positions[min(c.seats, len(positions)):]))
}
