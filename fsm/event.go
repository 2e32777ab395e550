package fsm

import (
	"iter"
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// eventTable gives each event a small number, by which customers, event indexes and timers refer to it. Numbers and
// seed are not part of the state. They differ between nodes, so no result may depend on them.
type eventTable struct {
	packed.Table[event]
	seed uint64 // of the hashes in event indexes; see lookupSeed
}

// at returns the event with number. An unknown number means that the state is corrupt, which the audit of the state
// detects. Until then, at returns an event with the zero key.
func (t *eventTable) at(number uint32) *event {
	if e := t.Get(number); e != nil {
		return e
	}
	return &event{}
}

// event is one event with its bookings, its holds and its waiting list.
type event struct {
	position
	number          uint32
	tag             uint64 // see eventTag
	generation      uint64 // Machine.pictures when it was created or copied; see openEvent
	version         uint64 // index of the last entry that touched it
	scheduleVersion uint64 // index of the last entry that changed what schedules show of it
	attributes
	bookings packed.Map[seat]    // by the number of the ticket
	checkIns packed.Map[checkIn] // likewise
	holds    packed.Map[hold]    // by number
	waits    packed.Map[wait]    // by number
	seating  *eventSeating       // nil without a plan
	types    *seatTypes          // nil while no seat has a ticket type
	dayEnded packed.Uint48       // when everybody was last checked out, in Unix milliseconds; from level 11 on

	isRecorded bool // it was created at level 11 or later, so its guest record is complete

	// The remaining fields are derived from those above.

	heldSeats uint32
	outside   uint32  // tickets that are checked out
	quotas    []quota // by name
	queues    waitQueues
}

func (e *event) booked() uint32 { return uint32(e.bookings.Len()) }

func (e *event) held() uint32 { return e.heldSeats }

func (e *event) waiting() uint32 { return uint32(e.waits.Len()) }

func (e *event) free() uint32 { return e.capacity - e.booked() - e.held() }

func (e *event) full() bool { return e.booked()+e.held() >= e.capacity }

// holdersOf returns the numbers of the customers who have a seat of an event, each once: first those who
// have booked, then those who hold.
func (s *state) holdersOf(e *event) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		var seen packed.Map[struct{}]
		// Set reports whether the customer was seen before, in which case it is skipped.
		visit := func(of seat) bool {
			customer := s.customerOf(of)
			return seen.Set(uint64(customer), struct{}{}) || yield(customer)
		}

		for _, booking := range e.bookings.All() {
			if !visit(booking) {
				return
			}
		}
		for _, h := range e.holds.All() {
			if !visit(h.seat) {
				return
			}
		}
	}
}

// find returns the state of the event's city, which must exist, and the event, or nil if there is
// none.
func (s *state) find(key dems.EventKey) (*cityState, *event) {
	state := s.city(key.ID.City)
	return state, s.findIn(state.eventIndex(typeOf(key)), key.ID)
}

// addEvent adds an event that does not exist. It returns the event open and without attributes.
func (m *Machine) addEvent(state *cityState, key dems.EventKey) *event {
	if m.events.Len() == 0 {
		m.events.seed = lookupSeed(m.sessions.open)
	}

	added := &event{position: position{key: key}, tag: eventTag(key), generation: m.pictures}
	added.isRecorded = feature.Has(m.Level(), feature.GuestRecords)
	added.number = m.events.Add(added)
	m.touchMembership(state, key).byID.Add(m.events.hashOf(key.ID), added.number)
	return added
}

// setAttributes replaces the attributes of an open event, and moves it to its new position.
func (m *Machine) setAttributes(state *cityState, e *event, next attributes) {
	former, rule := *e, m.endRule()
	if e.caption() != next.caption() {
		e.scheduleVersion = m.index
	}

	m.dropDetails(state, e)
	e.attributes = next
	e.start = e.startByAttributes()
	state.sum.add(e.detailsHash())
	m.timers.addWindow(e, rule)

	m.relist(state, e, m.events.listingsOf(&former, rule), m.events.listingsOf(e, rule))
	if former.start.month() != e.start.month() {
		m.changeMonth(&former, e)
	}
}

// dropDetails removes an event's details from the digest and the timers.
func (m *Machine) dropDetails(state *cityState, e *event) {
	state.sum.remove(e.detailsHash())
	m.timers.removeWindow(e, m.endRule())
}

// dropEvent removes an event with its check-ins and waits. The caller has already passed its tickets to forgetTickets,
// and its holds to forgetHold.
func (m *Machine) dropEvent(state *cityState, dropped *event) {
	for number, scan := range dropped.checkIns.All() {
		state.sum.remove(scan.hash(dropped, number))
	}
	for number, w := range dropped.waits.All() {
		m.forgetWait(state, dropped, number, w)
	}

	state.sum.remove(dropped.hash())
	state.sum.removeSum(dropped.placesSum(nil))
	state.sum.removeSum(dropped.typesSum(nil))
	m.dropDetails(state, dropped)
	m.timers.removeList(dropped)
	m.dropGuestRecord(dropped)

	from := m.touchMembership(state, dropped.key)
	from.unlist(m.events.listingsOf(dropped, m.endRule()))
	from.byID.Remove(m.events.hashOf(dropped.key.ID), dropped.number)
	m.events.Remove(dropped.number)
}

// touchMembership records that the event with key is being added or removed, and returns its event index for writing.
func (m *Machine) touchMembership(state *cityState, key dems.EventKey) *eventIndex {
	opened := m.openEventIndex(state, typeOf(key))
	opened.membership, state.changed = m.index, true
	m.touchType(opened.eventType)
	return opened
}

// current returns the up-to-date form of e. Since the caller found e, openEvent may have replaced it with a copy.
func (m *Machine) current(e *event) *event {
	if e.generation == m.pictures {
		return e
	}
	return m.events.at(e.number)
}

// openEvent returns e for writing, and copies it first if a snapshot or a picture shares it. It takes the event's hash
// out of the digest and its waiting list out of the timers, until closeEvent puts them back.
func (m *Machine) openEvent(state *cityState, e *event) *event {
	e = m.current(e)
	m.noteOversold(e, e.quotas)
	state.sum.remove(e.hash())
	m.timers.removeList(e)
	if e.generation == m.pictures {
		return e
	}

	opened := new(*e)
	opened.generation, opened.quotas = m.pictures, slices.Clone(e.quotas)
	opened.bookings.Share()
	opened.checkIns.Share()
	opened.holds.Share()
	opened.waits.Share()
	opened.queues = e.queues.share()
	opened.seating = e.seating.copy()
	if e.types != nil {
		opened.types = new(*e.types)
		opened.types.Share()
	}
	m.events.Replace(e.number, opened)
	return opened
}

// closeEvent completes a change that openEvent or addEvent began, and gives e a new version.
func (m *Machine) closeEvent(state *cityState, e *event) {
	e.version = m.index
	m.touchType(typeOf(e.key))
	state.sum.add(e.hash())
	m.timers.addList(e)
	m.noteOversold(e, nil)

	if e.booked()+e.held() > e.capacity && !m.isSalvaged {
		m.fail("%s has %d bookings, %d holds and a capacity of %d", e.key, e.booked(), e.held(), e.capacity)
	}
}
