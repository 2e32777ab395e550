package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// Ticket types are text that travels with a seat. Only putOrder gives them, so a seat that has one is in an order.

// seatTypes has a list for each ticket and each hold of an event that has any type, with one entry for each seat.
type seatTypes = packed.Map[dems.TicketTypes]

// ticketKey and holdKey are the keys of seatTypes.
func ticketKey(number uint64) uint64 { return number << 1 }

func holdKey(number uint64) uint64 { return number<<1 | 1 }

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

// types returns those of the lot in the order of its places, or none if no seat has one.
func (l *lot) types() dems.TicketTypes {
	if l.event.types == nil {
		return ""
	}
	if l.isHeld() {
		types, _ := l.event.types.Get(holdKey(l.hold.number))
		return types
	}
	return dems.NewTicketTypes(l.typeNames()...).OrNone()
}

// typeNames returns the type of each seat of the lot, with "" for none.
func (l *lot) typeNames() []string {
	names := make([]string, l.size())
	if l.isHeld() {
		copy(names, slices.Collect(l.types().All()))
	}
	for i, number := range l.tickets {
		names[i] = l.event.typeOfTicket(number)
	}
	return names
}

// setTypes gives each seat of a lot its entry of types, or none if that is empty.
func (m *Machine) setTypes(l lot, types dems.TicketTypes) {
	l.event, types = m.current(l.event), types.OrNone()
	if l.types() == types {
		return
	}

	state := m.city(l.event.key.ID.City)
	l.event = m.openEvent(state, l.event)
	l.forgetTypes(state)

	record := func(key uint64, some dems.TicketTypes) {
		if some.OrNone() != "" {
			l.event.addTypes(key, some)
			state.sum.add(typesHash(l.event, key, some))
		}
	}
	if l.isHeld() {
		record(holdKey(l.hold.number), types)
	} else {
		for i, name := range slices.Collect(types.All()) {
			record(ticketKey(l.tickets[i]), dems.NewTicketTypes(name))
		}
	}
	m.closeEvent(state, l.event)
}

// addTypes adds a record to an open event. It shares the text with the event's list if it can.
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

// forgetTypes removes the types of a lot from its open event.
func (l *lot) forgetTypes(state *cityState) {
	e := l.event
	if e.types == nil {
		return
	}

	forget := func(key uint64) {
		if types, found := e.types.Delete(key); found {
			state.sum.remove(typesHash(e, key, types))
		}
	}
	if l.isHeld() {
		forget(holdKey(l.hold.number))
	}
	for _, number := range l.tickets {
		forget(ticketKey(number))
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

// checkTypes checks that the seatTypes of e are those of seats in orders.
func (m *Machine) checkTypes(e *event) error {
	hasTypes := e.types != nil || e.listedTypes() != ""
	if hasTypes && !feature.Has(m.Level(), feature.TicketTypes) {
		return broken("%s has ticket types at level %d", e.key, m.Level())
	}

	for key, types := range e.typeRecords {
		m.pace.count()
		number := key >> 1
		l, _ := e.ticket(number)
		if key == holdKey(number) {
			h, _ := e.holds.Get(number)
			l = h.lot(e)
		}

		if !l.inOrder || types.OrNone() == "" || !types.Fit(l.size()) {
			return broken("%s has ticket types that fit no seats of an order", e.key)
		}
	}
	return nil
}
