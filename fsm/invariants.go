package fsm

import "dems/cluster"

// CheckInvariants looks for contradictions in the state, for example more bookings than seats, or a
// booking that the customer does not have. The error is a Breach. It takes about 0.3 µs a booking.
func (m *Machine) CheckInvariants() error {
	if err := m.checkCatalogue(); err != nil {
		return err
	}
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
	if err := m.checkHoldsAndWaits(); err != nil {
		return err
	}
	if err := m.checkOrders(booked); err != nil {
		return err
	}
	if err := m.checkSeating(); err != nil {
		return err
	}
	if err := m.checkContacts(); err != nil {
		return err
	}
	if err := m.checkOutbox(); err != nil {
		return err
	}
	if err := m.checkGuests(); err != nil {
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
	if err := m.checkFailures(); err != nil {
		return err
	}
	return m.checkCluster()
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
	count, size := 0, 0
	for number, q := range t.queues.All() {
		if q.count() == 0 || q.number != number || t.queue(q.owner) != q || t.byOwner.Len() != t.queues.Len() {
			return broken("the idempotency keys of %s are not found", q.owner)
		}
		for _, list := range q.lists() {
			if err := m.checkKeyList(list); err != nil {
				return err
			}
		}
		count, size = count+q.count(), size+q.bytes()
	}

	if count != t.count || size != t.bytes || count > m.limits.keys {
		return broken("%d idempotency keys of %d bytes, counted as %d of %d", count, size, t.count, t.bytes)
	}
	return t.checkRanks(0, t.queues.Len())
}

// checkRanks checks the elements in [from, until) of each heap, as far as they exist. A snapshot has none.
func (t *keyTable) checkRanks(from, until int) error {
	for by := range rankingCount {
		ranked := t.heaps[by].queues
		for i := from; i < min(until, len(ranked)); i++ {
			q := ranked[i]
			belongs := len(ranked) == t.queues.Len() && t.heaps[by].by == by && t.queues.Get(q.number) == q
			// In a heap, no queue precedes its parent, which is at (i-1)/2.
			if !belongs || q.ranks[by] != i || by.precedes(q, ranked[max(0, i-1)/2]) {
				return broken("the idempotency keys of %s are out of order", q.owner)
			}
		}
	}
	return nil
}

func (m *Machine) checkKeyList(q *keyList) error {
	var err error
	count := 0
	size := 0
	last := q.since
	q.each(func(record keyRecord) bool {
		m.pace.count()
		count++
		size += len(record.whole)

		// The index must lead to this very record, and not to another one with the same name.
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
	case count != q.index.offsets.Len():
		return broken("%d idempotency keys and %d in their index", count, q.index.offsets.Len())
	case count == 0 || count != q.count || size != q.bytes:
		return broken("%d idempotency keys of %d bytes, counted as %d of %d", count, size, q.count, q.bytes)
	}
	return nil
}
