package fsm

import (
	"iter"

	"dems"
	"dems/fsm/internal/packed"
)

// eventTable gives each event a small number, by which customers, shelves and timers name it. Numbers
// and seed are not part of the state. They differ between nodes, so no result may depend on them.
type eventTable struct {
	packed.Table[event]
	seed uint64 // of the hashes in shelves; see secret
}

// at returns the event with a number. Only damage makes a number that no event has. The audit of the
// state finds that, and until then it is an event with the zero key.
func (t *eventTable) at(number uint32) *event {
	if e := t.Get(number); e != nil {
		return e
	}
	return &event{}
}

// event is one event with its bookings, its holds and its waiting list.
type event struct {
	position
	number     uint32
	tag        uint64 // see eventTag
	generation uint64
	version    uint64 // index of the last entry that touched it
	captioned  uint64 // index of the last entry that changed what schedules show of it
	attributes
	bookings packed.Map[seat] // by booking number
	holds    packed.Map[hold] // by number
	waits    packed.Map[seat] // by number
}

// seat is a booking or a wait as its event has it. Two more bytes would fit into its entry.
type seat struct{ customer packed.Uint32 }

func seatOf(customer uint32) seat { return seat{packed.NewUint32(customer)} }

func (e *event) booked() uint32 { return uint32(e.bookings.Len()) }

func (e *event) held() uint32 { return uint32(e.holds.Len()) }

func (e *event) waiting() uint32 { return uint32(e.waits.Len()) }

func (e *event) free() uint32 { return e.capacity - e.booked() - e.held() }

func (e *event) full() bool { return e.booked()+e.held() >= e.capacity }

// holders returns the numbers of the customers who have a seat: first the booked ones, then the held.
func (e *event) holders() iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for _, booking := range e.bookings.All() {
			if !yield(booking.customer.Value()) {
				return
			}
		}
		for _, h := range e.holds.All() {
			if !yield(h.customer) {
				return
			}
		}
	}
}

// find returns the state of the event's city, which must exist, and the event, or nil if there is
// none.
func (s *state) find(key dems.EventKey) (*cityState, *event) {
	state := s.city(key.ID.City)
	return state, s.findOn(state.shelf(typeOf(key)), key.ID)
}

// addEvent adds an event that does not exist. It returns the event open and without attributes.
func (m *Machine) addEvent(state *cityState, key dems.EventKey) *event {
	if m.events.Len() == 0 {
		m.events.seed = secret(m.sessions.open)
	}

	added := &event{position: position{key: key}, tag: eventTag(key), generation: m.pictures}
	added.number = m.events.Add(added)
	m.touchMembership(state, key).byID.Add(m.events.hashOf(key.ID), added.number)
	return added
}

// setAttributes replaces the attributes of an open event, and moves it to its new place.
func (m *Machine) setAttributes(state *cityState, e *event, next attributes) {
	former := *e
	if e.caption() != next.caption() {
		e.captioned = m.index
	}

	m.dropDetails(state, e)
	e.attributes = next
	e.place = e.placeByAttributes()
	state.sum.add(e.detailsHash())
	for _, edge := range e.edges() {
		m.timers.edges.Set(edge)
	}

	m.relist(state, &former, e)
	if former.place.month() != e.place.month() {
		m.changeMonth(&former, e)
	}
}

// dropDetails removes an event's details from the digest and the timers.
func (m *Machine) dropDetails(state *cityState, e *event) {
	state.sum.remove(e.detailsHash())
	for _, edge := range e.edges() {
		m.timers.edges.Delete(edge)
	}
}

// dropEvent removes an event with its bookings, holds and waits.
func (m *Machine) dropEvent(state *cityState, dropped *event) {
	for number, booking := range dropped.bookings.All() {
		m.forgetBooking(state, dropped, number, booking.customer.Value())
	}
	for _, h := range dropped.holds.All() {
		m.forgetHold(state, dropped, h)
	}
	for number, wait := range dropped.waits.All() {
		m.forgetWait(state, dropped, number, wait.customer.Value())
	}

	state.sum.remove(dropped.hash())
	m.dropDetails(state, dropped)
	m.timers.removeList(dropped)

	from := m.touchMembership(state, dropped.key)
	from.unlist(m.events.listingsOf(dropped))
	from.byID.Remove(m.events.hashOf(dropped.key.ID), dropped.number)
	m.events.Remove(dropped.number)
}

// touchMembership notes that an event is added or removed, and returns its shelf to change.
func (m *Machine) touchMembership(state *cityState, key dems.EventKey) *shelf {
	opened := m.openShelf(state, typeOf(key))
	opened.membership, state.changed = m.index, true
	m.touchType(opened.eventType)
	return opened
}

// openEvent returns the event to change: the event itself, or a copy if a snapshot or a picture
// shares it.
func (m *Machine) openEvent(state *cityState, e *event) *event {
	state.sum.remove(e.hash())
	m.timers.removeList(e)
	if e.generation == m.pictures {
		return e
	}

	opened := new(*e)
	opened.generation = m.pictures
	opened.bookings.Share()
	opened.holds.Share()
	opened.waits.Share()
	m.events.Replace(e.number, opened)
	return opened
}

func (m *Machine) closeEvent(state *cityState, e *event) {
	e.version = m.index
	m.touchType(typeOf(e.key))
	state.sum.add(e.hash())
	m.timers.addList(e)

	if e.booked()+e.held() > e.capacity {
		m.fail("%s has %d bookings, %d holds and a capacity of %d", e.key, e.booked(), e.held(), e.capacity)
	}
}
