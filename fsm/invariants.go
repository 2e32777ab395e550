package fsm

import (
	"fmt"

	"dems"
	"dems/cluster"
)

// CheckInvariants looks for contradictions in the state, for example more bookings than seats, or a
// booking that the customer does not have. It takes about 0.3 µs a booking.
func (m *Machine) CheckInvariants() error {
	booked, err := m.checkEvents()
	if err != nil {
		return err
	}
	indexed, err := m.checkCustomers()
	if err != nil {
		return err
	}
	if booked != indexed {
		return broken("%d bookings, but %d in the customer index", booked, indexed)
	}
	if err := m.checkBoxOffice(); err != nil {
		return err
	}
	if err := m.checkHistory(); err != nil {
		return err
	}
	if err := m.checkKeys(); err != nil {
		return err
	}
	for _, list := range [][]registration{m.registry.nodes, m.registry.frontEnds} {
		for i := range list {
			r := &list[i]
			if !cluster.ValidName(r.ID) || r.index == 0 || r.index > m.index || i > 0 && list[i-1].ID >= r.ID {
				return broken("the registration of %s is impossible or out of order", r.ID)
			}
		}
	}
	if err := m.checkSessions(); err != nil {
		return err
	}
	if err := m.checkTopology(); err != nil {
		return err
	}
	return m.checkCluster()
}

func broken(format string, arguments ...any) error {
	return fmt.Errorf("%w: %s", errInvariant, fmt.Sprintf(format, arguments...))
}

// checkEvents checks every event and returns the number of bookings.
func (m *Machine) checkEvents() (int, error) {
	var err error
	bookings := 0
	for i := range m.states {
		state := &m.states[i]
		for eventType := range state.events {
			state.events[eventType].Scan(func(order uint64, e *event) bool {
				bookings += e.bookings.Len()
				if order != e.key.Order() || int(e.key.Type) != eventType || e.key.ID.City != state.city {
					err = broken("%s is in the wrong place", e.key)
				} else {
					err = m.checkEvent(e)
				}
				return err == nil
			})
			if err == nil && max(state.membership[eventType], m.typeVersions[eventType]) > m.index {
				err = broken("a version of %s is above the index", state.city)
			}
			if err != nil {
				return 0, err
			}
		}
	}
	return bookings, nil
}

func (m *Machine) checkEvent(e *event) error {
	switch {
	case e.attributes.check() != dems.OK:
		return broken("%s has a capacity of %d, or impossible details", e.key, e.capacity)
	case e.bookings.Len() > int(e.capacity):
		return broken("%s has %d bookings and a capacity of %d", e.key, e.bookings.Len(), e.capacity)
	case e.version == 0 || e.version > m.index || e.version > m.typeVersions[e.key.Type]:
		return broken("%s has version %d", e.key, e.version)
	}
	var err error
	e.bookings.Scan(func(number uint64, user dems.UserID) bool {
		if held, found := m.customer(user).number(e.key); !found || held != number {
			err = broken("booking %d of %s is not in the index of %s", number, e.key, user)
		} else if number == 0 || number > m.lastBooking {
			err = broken("booking %d of %s has an impossible number", number, e.key)
		}
		return err == nil
	})
	return err
}

// checkCustomers checks every customer and returns the number of bookings.
func (m *Machine) checkCustomers() (int, error) {
	var err error
	bookings := 0
	m.customers.Scan(func(order uint64, c *customer) bool {
		user := dems.UserIDFromOrder(order)
		bookings += c.bookings.Len()
		if c.version == 0 || c.version > m.index {
			err = broken("%s has version %d", user, c.version)
		} else {
			err = c.checkLimit(user)
		}
		return err == nil
	})
	return bookings, err
}

func (c *customer) checkLimit(user dems.UserID) error {
	var err error
	month := -1
	check := func(order uint64) bool {
		key, none := dems.EventKeyFromOrder(order), dems.EventKey{}
		if !key.IsForeign(user) || key.ID.Date.MonthNumber() == month {
			return true
		}

		month = key.ID.Date.MonthNumber()
		foreign := foreignInMonth(&c.bookings, user, key, none) + foreignInMonth(&c.holds, user, key, none)
		if foreign > dems.MaxForeignBookingsPerMonth {
			err = broken("%s has %d foreign bookings in the month of %s", user, foreign, key)
		}
		return err == nil
	}

	c.bookings.Scan(func(order, _ uint64) bool { return check(order) })
	c.holds.Scan(func(order uint64, _ hold) bool { return check(order) })
	return err
}

func (m *Machine) checkSessions() error {
	stored := 0
	for i := range m.sessions.open {
		s := &m.sessions.open[i]
		if s.id == 0 || i > 0 && m.sessions.open[i-1].id >= s.id || s.used == 0 || s.used > m.index {
			return broken("session %d is out of order", s.id)
		}
		for j := range s.batches {
			b := &s.batches[j]
			stored += len(b.results)
			inside := s.batch(b.number) == b && !s.tooOld(b.number) && b.number <= s.highest && b.index <= s.used
			if b.number != 0 && !inside {
				return broken("batch %d of session %d is out of its window", b.number, s.id)
			}
		}
	}
	if stored != m.sessions.storedBytes {
		return broken("%d bytes of results, counted as %d", stored, m.sessions.storedBytes)
	}
	return nil
}

func (m *Machine) checkKeys() error {
	t := &m.keys
	var err error
	count, size := 0, 0
	t.queues.Scan(func(_ uint64, q *keyQueue) bool {
		count += q.count
		size += q.bytes
		err = m.checkKeyQueue(q)
		return err == nil
	})
	if err != nil {
		return err
	}

	if count != t.count || size != t.bytes || count > m.limits.keys {
		return broken("%d idempotency keys of %d bytes, counted as %d of %d", count, size, t.count, t.bytes)
	}
	for by := range rankingCount {
		ranked := t.heaps[by].queues
		for i, q := range ranked {
			if len(ranked) != t.queues.Len() || q.ranks[by] != i || by.precedes(q, ranked[max(0, i-1)/2]) {
				return broken("the idempotency keys of %s are out of order", dems.UserIDFromOrder(q.owner))
			}
		}
	}
	return nil
}

func (m *Machine) checkKeyQueue(q *keyQueue) error {
	var err error
	count, size, last := 0, 0, q.since
	q.each(func(record keyRecord) bool {
		count++
		size += len(record.whole)

		found, ok := q.find(record.name)
		if !ok || &found.whole[0] != &record.whole[0] {
			err = broken("idempotency key %d is not found", count)
		} else if record.time < last || record.time > m.clock || count == 1 && record.time != last {
			err = broken("idempotency key %d was stored at %d, not from %d to %d", count, record.time, last, m.clock)
		}
		last = record.time
		return err == nil
	})

	switch {
	case err != nil:
		return err
	case count != q.index.entries.Len():
		return broken("%d idempotency keys and %d in their index", count, q.index.entries.Len())
	case count == 0 || count != q.count || size != q.bytes:
		return broken("%d idempotency keys of %d bytes, counted as %d of %d", count, size, q.count, q.bytes)
	}
	return nil
}
