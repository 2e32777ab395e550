package fsm

import "dems"

// CheckInvariants returns the Breach for which Restore would reject the snapshot, or nil. It calls pause after every
// few thousand records.
//
// A snapshot normally has no indexes. The check builds them as Restore does, but shares the records with the machine.
// After SnapshotWithIndexes, it audits the machine's own indexes instead, so a Breach may concern only them.
func (s *Snapshot) CheckInvariants(pause func()) error {
	if s.live != nil {
		m := *s.live
		m.pace = &pace{pause: pause}
		return m.audit()
	}

	m := &Machine{state: s.state, limits: defaultLimits(), pace: &pace{pause: pause}}
	if err := m.checkStoredKeys(); err != nil {
		return err
	}
	m.keys = keyTable{}
	m.indexRecords()
	return m.CheckInvariants()
}

// indexRecords builds the indexes of customers, orders, contacts, timers and tickets, which a snapshot lacks.
func (m *Machine) indexRecords() {
	seed := lookupSeed(m.sessions.open)
	m.customers.reseed(seed, m.pace)
	m.orders.reseed(seed, m.pace)
	m.contacts.reseed(seed, m.pace)
	m.customers.counts, m.timers = seatCountsOf(&m.customers, m.pace), timersOf(&m.state)
	for _, e := range m.events.All() {
		for number := range e.bookings.All() {
			m.tickets.add(number, e)
			m.pace.count()
		}
	}
}

// checkStoredKeys is checkKeys for a table without indexes. It indexes one list at a time, which saves memory.
func (m *Machine) checkStoredKeys() error {
	seed, results := lookupSeed(m.sessions.open), new(resultChecker)
	if m.keys.count > m.limits.keys {
		return broken("%d idempotency keys", m.keys.count)
	}

	for _, q := range m.keys.queues.All() {
		var before *keyList
		for _, shared := range q.lists() {
			list := new(*shared)
			list.reindex(seed, m.pace)

			if err := m.checkKeyRecords(q.owner, list, before, results); err != nil {
				return err
			}
			if err := m.checkKeyList(list); err != nil {
				return err
			}
			before = list
		}
	}
	return nil
}

// checkKeyRecords checks that the results in list can be read, and that none of its keys is also in other, which may be nil.
func (m *Machine) checkKeyRecords(owner dems.UserID, list, other *keyList, results *resultChecker) error {
	areValid := list.each(func(record keyRecord) bool {
		m.pace.count()
		_, isInBoth := other.find(record.name)
		return !isInBoth && (record.time < results.since || results.check(record.result) == nil)
	})
	if !areValid {
		return broken("an idempotency key of %s is stored twice, or its result cannot be read", owner)
	}
	return nil
}

// reindex builds a new index for q, which must not be empty.
func (q *keyList) reindex(seed uint64, p *pace) {
	q.index = &keyIndex{seed: seed}
	offset := q.chunks[0].offset
	q.each(func(record keyRecord) bool {
		q.index.offsets.Add(q.index.hash(record.name), offset)
		offset += uint32(len(record.whole))
		p.count()
		return true
	})
}
