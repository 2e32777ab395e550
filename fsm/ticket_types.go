package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// A seat stores the name of its ticket type, and no reference to the event's list of types. It thus keeps its type if
// that list changes, or if the seat is rebooked to an event that does not offer the type. Below level 11, only putOrder
// assigns types, so a seat that has one is in an order.

// seatTypes maps the tickets, holds and waits of one event to their ticket types, with one type for each seat. Those
// without any type are left out.
type seatTypes = packed.Map[dems.TicketTypes]

// ticketKey and holdKey return keys of seatTypes. A ticket and a hold can have the same number, so the lowest
// bit tells them apart.
func ticketKey(number uint64) uint64 { return number << 1 }

func holdKey(number uint64) uint64 { return number<<1 | 1 }

// waitKey can be the same as holdKey, because holds and waits take their numbers from one counter.
func waitKey(number uint64) uint64 { return holdKey(number) }

// listedTypes returns the ticket types that an event offers.
func (a *attributes) listedTypes() dems.TicketTypes {
	if a.details == nil {
		return ""
	}
	return a.details.TicketTypes
}

// typeOfTicket returns the type of a ticket, or "".
func (e *event) typeOfTicket(number uint64) string {
	if e.types == nil {
		return ""
	}
	one, _ := e.types.Get(ticketKey(number))
	for name := range one.All() {
		return name
	}
	return ""
}

// typesOfWait returns the types that a wait asks for, or "".
func (e *event) typesOfWait(number uint64) dems.TicketTypes {
	if e.types == nil {
		return ""
	}
	types, _ := e.types.Get(waitKey(number))
	return types
}

// types returns the ticket types of g in the order of its seats, or "" if no seat has one.
func (g *seatGroup) types() dems.TicketTypes {
	if g.event.types == nil {
		return ""
	}
	if g.isHeld() {
		types, _ := g.event.types.Get(holdKey(g.hold.number))
		return types
	}
	return dems.NewTicketTypes(g.typeNames()...).OrNone()
}

// typeNames returns the type of each seat of the group, with "" for none.
func (g *seatGroup) typeNames() []string {
	names := make([]string, g.size())
	if g.isHeld() {
		copy(names, slices.Collect(g.types().All()))
	}
	for i, number := range g.tickets {
		names[i] = g.event.typeOfTicket(number)
	}
	return names
}

// setTypes assigns types to the seats of g, in order. If types is empty, it removes their types.
func (m *Machine) setTypes(g seatGroup, types dems.TicketTypes) {
	g.event, types = m.current(g.event), types.OrNone()
	if g.types() == types {
		return
	}

	state := m.city(g.event.key.ID.City)
	g.event = m.openEvent(state, g.event)
	g.forgetTypes(state)

	if g.isHeld() {
		g.event.recordTypes(state, holdKey(g.hold.number), types)
	} else {
		for i, name := range slices.Collect(types.All()) {
			g.event.recordTypes(state, ticketKey(g.tickets[i]), dems.NewTicketTypes(name))
		}
	}
	m.closeEvent(state, g.event)
}

// recordTypes stores types under key in the open event e and in the digest, unless no seat has a type.
func (e *event) recordTypes(state *cityState, key uint64, types dems.TicketTypes) {
	if types.OrNone() != "" {
		e.addTypes(key, types)
		state.sum.add(typesHash(e, key, types))
	}
}

// addTypes stores types under key in e, which must be open. If the same text occurs in the event's list of ticket
// types, it stores that substring instead, so that the seats share its memory.
func (e *event) addTypes(key uint64, types dems.TicketTypes) {
	for rest := e.listedTypes(); len(rest) >= len(types) && types != ""; rest = rest[1:] {
		if same := rest[:len(types)]; same == types {
			types = same
			break
		}
	}

	if e.types == nil {
		e.types = new(seatTypes)
	}
	e.types.Set(key, types)
}

// forgetTypes removes the types of a group from its open event.
func (g *seatGroup) forgetTypes(state *cityState) {
	if g.isHeld() {
		g.event.forgetTypes(state, holdKey(g.hold.number))
	}
	for _, number := range g.tickets {
		g.event.forgetTypes(state, ticketKey(number))
	}
}

// forgetTypes is the inverse of recordTypes.
func (e *event) forgetTypes(state *cityState, key uint64) {
	if e.types == nil {
		return
	}

	if types, found := e.types.Delete(key); found {
		state.sum.remove(typesHash(e, key, types))
	}
	if e.types.Len() == 0 {
		e.types = nil
	}
}

// typeRecords yields the event's seatTypes in their order.
func (e *event) typeRecords(yield func(key uint64, types dems.TicketTypes) bool) {
	if e.types != nil {
		e.types.All()(yield)
	}
}

func typesHash(e *event, key uint64, types dems.TicketTypes) hash {
	return hashOf(ticketTypesSeed, e.tag, key, xxh3.HashString(string(types)))
}

// typesSum is the sum of the event's seatTypes.
func (e *event) typesSum(p *pace) (total sum) {
	for key, types := range e.typeRecords {
		total.add(typesHash(e, key, types))
		p.count()
	}
	return total
}

// checkTypes checks that the seatTypes of e are those of its seats and waits, and below level 11 of seats in orders.
func (m *Machine) checkTypes(e *event) error {
	hasTypes := e.types != nil || e.listedTypes() != ""
	if hasTypes && !feature.Has(m.Level(), feature.TicketTypes) {
		return broken("%s has ticket types at level %d", e.key, m.Level())
	}

	for key, types := range e.typeRecords {
		m.pace.count()
		number := key >> 1
		g, _ := e.ticket(number)
		if key == holdKey(number) {
			h, _ := e.holds.Get(number)
			g = h.group(e)
		}

		seats := g.size()
		if w, isWait := e.waits.Get(number); isWait && key == waitKey(number) {
			seats = uint32(w.seats)
		}

		mayHaveTypes := g.inOrder || feature.Has(m.Level(), feature.WaitingTypes)
		if !mayHaveTypes || types.OrNone() == "" || !types.Fit(seats) {
			return broken("%s has ticket types that fit no seats", e.key)
		}
	}
	return nil
}
