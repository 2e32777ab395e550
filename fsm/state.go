package fsm

import (
	"iter"

	"dems"
	"dems/cluster"

	"github.com/tidwall/btree"
)

// state is the replicated state, the same on all nodes after the same entries. Its methods only
// read; a Snapshot has them, too.
type state struct {
	cities       dems.Cities
	index        uint64                       // last applied entry; during Apply, the one being applied
	clock        uint64                       // largest time of any command so far, in Unix milliseconds
	lastBooking  uint64                       // number of the newest booking; bookings are numbered in order
	states       []cityState                  // one for each of the cities, in their order
	customers    btree.Map[uint64, *customer] // by UserID.Order
	typeVersions [typeCount]uint64            // index of the last entry that touched any event of the type
	registry     registry
	sessions     sessionTable
	keys         keyTable
	cluster      membership
	revocations  revocations
	topology     cluster.Topology
	history      cluster.History
	boxOffice
	common sum // of the records that belong to no city
}

// Index returns the index of the last applied entry, 0 before the first.
func (s *state) Index() uint64 { return s.index }

// Clock returns the largest time of any command so far, in Unix milliseconds.
func (s *state) Clock() uint64 { return s.clock }

// Cities returns the cities of the cluster. The caller must not change them.
func (s *state) Cities() dems.Cities { return s.cities }

// BackupID returns the ID that a backup of this state has.
func (s *state) BackupID() cluster.BackupID {
	return cluster.BackupID{Index: s.index, Digest: s.Digest()}
}

// CityLog describes the level-1 records of one city's log. They are frozen at the raise, and History
// says whether they are still kept.
type CityLog struct {
	City    dems.City
	Records uint64         // their number
	Chain   cluster.Digest // the chain digest over them, see ChainRecord
}

// Logs describes the level-1 records of the city logs, in the order of the cities.
func (s *state) Logs() []CityLog {
	logs := make([]CityLog, len(s.states))
	for i := range s.states {
		logs[i] = CityLog{s.states[i].city, s.states[i].records, s.states[i].chain}
	}
	return logs
}

// CityLog returns the number of level-1 records in a city's log and the chain digest over them.
// Both are zero for a city that the cluster does not have.
func (s *state) CityLog(city dems.City) (records uint64, chain cluster.Digest) {
	if of := s.city(city); of != nil {
		return of.records, of.chain
	}
	return 0, cluster.Digest{}
}

// city returns the state of a city, or nil if the cluster does not have it.
func (s *state) city(city dems.City) *cityState {
	if i := s.cities.Index(city); i >= 0 {
		return &s.states[i]
	}
	return nil
}

// allEvents returns every event with its city, by city, then type, then order.
func (s *state) allEvents() iter.Seq2[*cityState, *event] {
	return func(yield func(*cityState, *event) bool) {
		more := true
		for i := range s.states {
			for _, eventType := range dems.EventTypes {
				s.states[i].events[eventType].Scan(func(_ uint64, e *event) bool {
					more = more && yield(&s.states[i], e)
					return more
				})
			}
		}
	}
}

// The functions below keep the digest up to date. A record is changed between open and close: open
// subtracts its old hash and copies the record if a snapshot shares it, close adds the new hash.

// cityState is the state that belongs to one city.
type cityState struct {
	city       dems.City
	events     [typeCount]btree.Map[uint64, *event] // by type, then EventKey.Order
	membership [typeCount]uint64                    // by type: index of the last entry that added or removed an event
	records    uint64                               // number of level-1 records in the city's log
	chain      cluster.Digest                       // chain digest over them
	sum        sum                                  // of the hashes of the city's records and head
	head       hash                                 // hash of the head that sum includes
	changed    bool                                 // the head has changed since then
}

// event is one event with its bookings, its holds and its waiting list.
type event struct {
	generation uint64
	version    uint64 // index of the last entry that touched it
	captioned  uint64 // index of the last entry that changed what schedules show of it
	key        dems.EventKey
	attributes
	bookings btree.Map[uint64, dems.UserID] // by booking number
	holds    btree.Map[uint64, hold]        // by number
	waits    btree.Map[uint64, dems.UserID] // by number
}

// customer is the bookings, holds and waits of one customer, which the events have, too. A customer
// that ever had one is kept for its version.
type customer struct {
	planted    plantedCount // empty unless a bug is planted
	generation uint64
	version    uint64                    // index of the last entry that touched it
	bookings   btree.Map[uint64, uint64] // EventKey.Order → booking number
	holds      btree.Map[uint64, hold]   // by EventKey.Order
	waits      btree.Map[uint64, uint64] // EventKey.Order → number of the wait
}

func (e *event) booked() uint32 { return uint32(e.bookings.Len()) }

func (e *event) held() uint32 { return uint32(e.holds.Len()) }

func (e *event) waiting() uint32 { return uint32(e.waits.Len()) }

func (e *event) free() uint32 { return e.capacity - e.booked() - e.held() }

func (e *event) full() bool { return e.booked()+e.held() >= e.capacity }

// find returns the state of the event's city, which must exist, and the event, or nil if there is
// none.
func (m *Machine) find(key dems.EventKey) (*cityState, *event) {
	state := m.city(key.ID.City)
	found, _ := state.events[key.Type].Get(key.Order())
	return state, found
}

// customer returns a customer, or nil if it never had a booking, a hold or a wait.
func (m *Machine) customer(user dems.UserID) *customer {
	found, _ := m.customers.Get(user.Order())
	return found
}

// number returns the number of the customer's booking of an event. The receiver may be nil.
func (c *customer) number(key dems.EventKey) (uint64, bool) {
	if c == nil {
		return 0, false
	}
	return c.bookings.Get(key.Order())
}

// withinLimit reports whether the monthly limit allows another booking or hold, as if the booking of
// except were cancelled. The receiver may be nil.
func (c *customer) withinLimit(user dems.UserID, key, except dems.EventKey) bool {
	if c == nil || !key.IsForeign(user) {
		return true
	}
	if c.planted.reached(user, key) {
		return false
	}

	foreign := foreignInMonth(&c.bookings, user, key, except) + foreignInMonth(&c.holds, user, key, except)
	return foreign < dems.MaxForeignBookingsPerMonth
}

// foreignInMonth counts a customer's foreign events in the month of an event, but for one.
func foreignInMonth[T any](events *btree.Map[uint64, T], user dems.UserID, key, except dems.EventKey) (count int) {
	month, first := key.ID.Date.MonthNumber(), dems.EventKey{ID: dems.EventID{Date: key.ID.Date}}
	first.ID.Date.Day = 0

	events.Ascend(first.Order(), func(order uint64, _ T) bool {
		other := dems.EventKeyFromOrder(order)
		if other.ID.Date.MonthNumber() != month {
			return false
		}
		if other.IsForeign(user) && other != except {
			count++
		}
		return true
	})
	return count
}

// addEvent adds an event that does not exist. It returns the event open and without attributes.
func (m *Machine) addEvent(state *cityState, key dems.EventKey) *event {
	added := &event{generation: m.pictures, key: key}
	state.events[key.Type].Set(key.Order(), added)
	m.touchMembership(state, key.Type)
	return added
}

// setAttributes replaces the attributes of an open event.
func (m *Machine) setAttributes(state *cityState, e *event, next attributes) {
	if e.caption() != next.caption() {
		e.captioned = m.index
	}

	m.dropDetails(state, e)
	e.attributes = next
	state.sum.add(e.detailsHash())
	for _, edge := range e.edges() {
		m.timers.edges.Set(edge)
	}
}

// dropDetails removes an event's details from the digest and the timers.
func (m *Machine) dropDetails(state *cityState, e *event) {
	state.sum.remove(e.detailsHash())
	for _, edge := range e.edges() {
		m.timers.edges.Delete(edge)
	}
}

// dropEvent removes an event from its city. The caller then removes its bookings, holds and waits from
// the customers.
func (m *Machine) dropEvent(state *cityState, dropped *event) {
	state.sum.remove(dropped.hash())
	m.dropDetails(state, dropped)
	m.timers.removeList(dropped)
	state.events[dropped.key.Type].Delete(dropped.key.Order())
	m.touchMembership(state, dropped.key.Type)
}

func (m *Machine) touchMembership(state *cityState, eventType dems.EventType) {
	state.membership[eventType] = m.index
	state.changed = true
	m.typeVersions[eventType] = m.index
}

// openEvent returns the event to change: the event itself, or a copy if a snapshot or a picture
// shares it.
func (m *Machine) openEvent(state *cityState, e *event) *event {
	state.sum.remove(e.hash())
	m.timers.removeList(e)
	if e.generation == m.pictures {
		return e
	}

	opened := &event{
		generation: m.pictures, version: e.version, captioned: e.captioned, key: e.key, attributes: e.attributes,
		bookings: *e.bookings.Copy(), holds: *e.holds.Copy(), waits: *e.waits.Copy(),
	}
	state.events[e.key.Type].Set(e.key.Order(), opened)
	return opened
}

func (m *Machine) closeEvent(state *cityState, e *event) {
	e.version = m.index
	m.typeVersions[e.key.Type] = m.index
	state.sum.add(e.hash())
	m.timers.addList(e)

	if e.booked()+e.held() > e.capacity {
		m.fail("%s has %d bookings, %d holds and a capacity of %d", e.key, e.booked(), e.held(), e.capacity)
	}
}

// openCustomer returns the customer to change: the customer itself, a copy if a snapshot shares it,
// or a new one if c is nil.
func (m *Machine) openCustomer(home *cityState, user dems.UserID, c *customer) *customer {
	if c != nil {
		home.sum.remove(c.hash(user))
		if c.generation == m.generation {
			return c
		}
	}
	opened := &customer{generation: m.generation}
	if c != nil {
		opened.bookings, opened.planted = *c.bookings.Copy(), c.planted
		opened.holds, opened.waits = *c.holds.Copy(), *c.waits.Copy()
	}
	m.customers.Set(user.Order(), opened)
	return opened
}

func (m *Machine) closeCustomer(home *cityState, user dems.UserID, c *customer) {
	c.version = m.index
	home.sum.add(c.hash(user))
}

// book adds a booking that the rules allow. c is the customer, nil if there is none yet. It returns the
// event, which may be a copy.
func (m *Machine) book(state *cityState, e *event, user dems.UserID, c *customer) *event {
	m.lastBooking++
	number, order := m.lastBooking, e.key.Order()
	e = m.openEvent(state, e)
	e.bookings.Set(number, user)
	m.closeEvent(state, e)
	state.sum.add(bookingHash(order, number, user))
	home := m.city(user.City)
	c = m.openCustomer(home, user, c)
	if _, replaced := c.bookings.Set(order, number); replaced {
		m.fail("%s booked %s twice", user, e.key)
	}
	home.sum.add(indexHash(order, number, user))
	c.planted.add(user, e.key)
	m.closeCustomer(home, user, c)
	return e
}

// unbook removes a booking from the event and the customer. The seat goes to the first in line,
// so a command does this last.
func (m *Machine) unbook(key dems.EventKey, number uint64, user dems.UserID, c *customer) {
	state, e := m.find(key)
	if e == nil {
		m.fail("%s holds a booking of %s, which does not exist", user, key)
		return
	}
	e = m.openEvent(state, e)
	if holder, found := e.bookings.Delete(number); !found || holder != user {
		m.fail("booking %d of %s is not that of %s", number, key, user)
	}
	m.closeEvent(state, e)
	state.sum.remove(bookingHash(key.Order(), number, user))
	m.unindex(key, number, user, c)
	m.settle(state, e)
}

// unindex removes a booking from the customer only.
func (m *Machine) unindex(key dems.EventKey, number uint64, user dems.UserID, c *customer) *customer {
	order, home := key.Order(), m.city(user.City)
	c = m.openCustomer(home, user, c)
	if held, found := c.bookings.Delete(order); !found || held != number {
		m.fail("%s does not hold booking %d of %s", user, number, key)
	}
	home.sum.remove(indexHash(order, number, user))
	m.closeCustomer(home, user, c)
	return c
}
