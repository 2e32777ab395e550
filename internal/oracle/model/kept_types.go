package model

import (
	"maps"
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/oracle/naive"
)

// settled returns the claim with what it keeps of the customer's seats from level 11 on, and reports whether the request
// leaves no doubt about that. tickets are those that the claim's item had.
func (s State) settled(c claim, tickets []ticket) (_ claim, isClear bool) {
	switch {
	case !s.has(feature.KeptTypes):
		return c, true
	case c.asked != "":
		return c.matched(tickets)
	case len(tickets) >= c.seats:
		return c, c.dropsClearly(tickets)
	}

	// The held seats stay in this order: picked ones before the others, and among those, the cart's first.
	var tiers [4][]dems.Seat
	for i, held := range c.had[c.booked:] {
		tier := 0
		if !c.picks(held.Place) {
			tier += 2
		}
		if i >= c.inCart {
			tier++
		}
		tiers[tier] = append(tiers[tier], held)
	}

	c.had = slices.Clone(c.had[:c.booked])
	for _, tier := range tiers {
		room := c.seats - len(c.had)
		if room > 0 && room < len(tier) && len(kindsOf(tier)) > 1 {
			return c, false
		}
		c.had = append(c.had, tier[:min(room, len(tier))]...)
	}
	return c, true
}

func (c claim) picks(place string) bool { return slices.Contains(naive.Names(c.picked), place) }

// kindsOf counts the seats of each ticket type.
func kindsOf(seats []dems.Seat) map[string]int {
	counts := make(map[string]int)
	for _, one := range seats {
		counts[one.TicketType]++
	}
	return counts
}

// dropsClearly reports whether a claim without types has a reason for each ticket that it keeps instead of one of another
// type: only the kept one is used or picked, and the other one is not picked in vain.
func (c claim) dropsClearly(tickets []ticket) bool {
	if len(tickets) == c.seats {
		return true
	}

	leaving := c.leaving(tickets, c.seat)
	for at, kept := range tickets {
		for _, other := range leaving {
			lost := tickets[other]
			isPicked := c.picks(kept.place) && !c.picks(lost.place)
			isUsed := kept.isCheckedIn() && !lost.isCheckedIn() && (c.picks(kept.place) || !c.picks(lost.place))
			if !slices.Contains(leaving, at) && kept.kind != lost.kind && !isPicked && !isUsed {
				return false
			}
		}
	}
	return true
}

// matching says which ticket gets which of the seats that a claim asks for.
type matching struct {
	tickets []ticket
	asked   []dems.Seat
	seatOf  map[int]int // from an index of tickets to one of asked
}

// rest returns the indexes of the tickets without a seat, and of the seats without a ticket.
func (m matching) rest() (tickets, seats []int) {
	for t := range m.tickets {
		if _, has := m.seatOf[t]; !has {
			tickets = append(tickets, t)
		}
	}
	for a := range m.asked {
		if !slices.Contains(slices.Collect(maps.Values(m.seatOf)), a) {
			seats = append(seats, a)
		}
	}
	return tickets, seats
}

// match gives each ticket without a seat the first free one that suits it.
func (m matching) match(suits func(t, a int) bool) {
	tickets, _ := m.rest()
	for _, t := range tickets {
		_, seats := m.rest()
		if at := slices.IndexFunc(seats, func(a int) bool { return suits(t, a) }); at >= 0 {
			m.seatOf[t] = seats[at]
		}
	}
}

// matched is settled for a claim with types. It lists the types and the picked places in the order of the tickets that
// stay, followed by those of new seats.
func (c claim) matched(tickets []ticket) (claim, bool) {
	m := matching{tickets, c.askedSeats(), make(map[int]int)}
	shrinks, isByPosition := c.seats < len(tickets), c.picked == "" && c.seats >= len(tickets)
	isAlike := func(t, a int) bool { return tickets[t].kind == m.asked[a].TicketType }
	isThere := func(t, a int) bool {
		return isByPosition && t == a || c.picked != "" && tickets[t].place == m.asked[a].Place
	}

	// Tickets keep their types: first where they are, or in a shorter list in the same sequence, and then elsewhere.
	m.match(func(t, a int) bool {
		return isAlike(t, a) && (isThere(t, a) || shrinks && c.picked == "" && a == len(m.seatOf))
	})
	unmoved := len(m.seatOf)
	m.match(func(t, a int) bool { return isAlike(t, a) && !c.picks(tickets[t].place) })
	m.match(isAlike)

	// The others change their types. A list by position can do that or have another sequence, but not both.
	if isByPosition && len(m.seatOf) > unmoved && len(m.seatOf) < len(tickets) {
		return c, false
	}
	m.match(isThere)
	if !m.isRestClear(shrinks) {
		return c, false
	}
	m.match(func(int, int) bool { return true })
	if !m.spareUsed() {
		return c, false
	}

	var listed []dems.Seat
	for _, t := range slices.Sorted(maps.Keys(m.seatOf)) {
		c.stay, listed = append(c.stay, t), append(listed, m.asked[m.seatOf[t]])
	}
	_, added := m.rest()
	for _, a := range added {
		listed = append(listed, m.asked[a])
	}

	var names, places []string
	for _, one := range listed {
		names, places = append(names, one.TicketType), append(places, one.Place)
	}
	c.asked = dems.NewTicketTypes(names...)
	if c.picked != "" {
		c.picked = dems.NewPlaceList(places...)
	}
	return c, true
}

// isRestClear reports whether it doesn't matter which of the remaining tickets gets which of the remaining seats. In an
// item that shrinks, such a ticket must not have a type to lose.
func (m matching) isRestClear(shrinks bool) bool {
	had, wanted := make(map[string]bool), make(map[string]bool)
	tickets, seats := m.rest()
	for _, t := range tickets {
		for _, a := range seats {
			had[m.tickets[t].kind], wanted[m.asked[a].TicketType] = true, true
		}
	}

	if shrinks {
		delete(had, "")
		return len(had) == 0
	}
	return len(had) <= 1 || len(wanted) <= 1
}

// spareUsed lets used tickets stay instead of the newest unused ones of their types. It reports whether afterwards
// either all used tickets stay, or only used ones.
func (m matching) spareUsed() bool {
	unusedThatStay := func() []int {
		return without(slices.Sorted(maps.Keys(m.seatOf)), func(t int) bool { return m.tickets[t].isCheckedIn() })
	}

	leaving, _ := m.rest()
	losesUsed := false
	for _, used := range without(leaving, func(t int) bool { return !m.tickets[t].isCheckedIn() }) {
		alike := without(unusedThatStay(), func(t int) bool { return m.tickets[t].kind != m.tickets[used].kind })
		if len(alike) == 0 {
			losesUsed = true
			continue
		}

		m.seatOf[used] = m.seatOf[slices.Max(alike)]
		delete(m.seatOf, slices.Max(alike))
	}
	return !losesUsed || len(unusedThatStay()) == 0
}

// keepHeldTypes returns the types that a claim without picked places asks for, with the places of the held seats that can
// keep theirs. added are its seats that had no ticket. If one of those has to change its type, no type gets a place.
func (c claim) keepHeldTypes(added []dems.Seat) []dems.Seat {
	given := c.askedSeats()
	for _, held := range c.had[c.booked:] {
		if held.Place == "" || !slices.ContainsFunc(added, func(one dems.Seat) bool { return one.Place == held.Place }) {
			continue
		}

		at := slices.Index(given[len(c.stay):], dems.Seat{TicketType: held.TicketType})
		if at < 0 {
			return c.askedSeats()
		}
		given[len(c.stay)+at].Place = held.Place
	}
	return given
}

// inherited returns the types of seats that are booked outside of orders: those of the offer that they take over, and then
// those of the other swapped tickets, as far as their new event lists them. booked has its places.
func (s State) inherited(booked claim, swapped []ticket) dems.TicketTypes {
	seats := make([]dems.Seat, booked.seats)
	for i := range seats {
		seats[i].Place = booked.place(i)
	}

	passed := make([]dems.Seat, len(swapped))
	for i, t := range swapped {
		if s.find(booked.event).lists(t.kind) {
			passed[i].TicketType = t.kind
		}
	}
	if typesOf(passed) == "" {
		handOut(seats, booked.had)
		return typesOf(seats)
	}

	// Each offered type replaces the same type. Those that are too many go: first the empty ones, and then the last.
	given := without(booked.had, func(one dems.Seat) bool { return one.TicketType == "" })
	for _, offered := range given {
		if at := slices.Index(passed, dems.Seat{TicketType: offered.TicketType}); at >= 0 {
			passed = slices.Delete(passed, at, at+1)
		}
	}
	for len(given)+len(passed) > len(seats) {
		at := slices.Index(passed, dems.Seat{})
		if at < 0 {
			at = len(passed) - 1
		}
		passed = slices.Delete(passed, at, at+1)
	}
	handOut(seats, slices.Concat(given, passed))
	return typesOf(seats)
}

// lists reports whether a seat of e can get the ticket type name, which may be "".
func (e *event) lists(name string) bool {
	return name == "" || slices.Contains(slices.Collect(valueOf(e.details).TicketTypes.All()), name)
}

// unknownType returns the rejection of a ticket type that e doesn't list.
func (e *event) unknownType() dems.Result {
	return dems.Result{Code: dems.UnknownTicketType, Party: dems.Party{TicketTypes: valueOf(e.details).TicketTypes}}
}

func (s State) setTicketType(c *dems.Command) (State, dems.Result) {
	e, t := s.namedTicket(c)
	switch name := c.Retyping.TicketType; {
	case e == nil:
		return s, refused(dems.UnknownTicket)
	case e.needsPayment(c.By):
		return s, refused(dems.ForbiddenRole)
	case name != t.kind && !e.lists(name):
		return s, e.unknownType()
	}

	t.kind = c.Retyping.TicketType
	result := t.answer(e.key, dems.Retyped)
	result.Tickets[0].By, result.Tickets[0].Split = dems.UserID{}, s.isInSplitParty(e, t)
	return s.withTicket(e, t).tidy(t), result
}
