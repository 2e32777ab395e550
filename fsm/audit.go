package fsm

import (
	"cmp"
	"crypto/aes"

	"dems"
)

// The digest covers the records, but not what is derived from them: indexes, counts and caches. An audit compares those
// with the records. If you add a check to it or to the invariants, increase auditRevision in node/internal/state.

// SnapshotWithIndexes is like Snapshot, but the result also shares the indexes that m is using, so that its
// CheckInvariants finds damage to them. Only the heaps that rank the idempotency keys cannot be shared; CheckKeyRanks
// checks those. Only one such snapshot of m may be checked at a time.
func (m *Machine) SnapshotWithIndexes() *Snapshot {
	s := m.Snapshot()
	live := &Machine{state: s.state, limits: m.limits, timers: m.timers.copy(), tickets: m.tickets}
	m.tickets.events.Share()

	live.customers = m.customers
	live.customers.forgottenAt = s.customers.forgottenAt
	m.customers.byID.Share()
	m.customers.counts.foreign.Share()
	m.customers.counts.own.Share()

	live.orders = m.orders
	m.orders.byID.Share()
	live.contacts = m.contacts.recordsAndIndexes()

	live.keys.byOwner = m.keys.byOwner
	live.keys.seed = m.keys.seed
	m.keys.byOwner.Share()
	// The indexes of the key queues normally change in place. This marks them as shared, too.
	m.keys.audited = m.keys.generation
	m.keys.decodedUntil = cmp.Or(m.keys.decodedUntil, new(uint64))
	live.keys.decodedUntil = m.keys.decodedUntil

	s.live = live
	return s
}

// WithoutIndexes returns s as Machine.Snapshot would have taken it.
func (s *Snapshot) WithoutIndexes() *Snapshot { return &Snapshot{state: s.state} }

// ranksPerStep is how many ranks CheckKeyRanks checks in one call, which takes about a millisecond at most.
const ranksPerStep = 1024

// CheckKeyRanks checks a part of the heaps that decide whose idempotency key is forgotten next. They change in place, so
// no snapshot can share them. Begin with from = 0, and continue at next until that is 0. Apply may run between the calls.
func (m *Machine) CheckKeyRanks(from int) (next int, err error) {
	owners := m.keys.queues.Len()
	for by := range rankingCount {
		if ranked := m.keys.heaps[by].Len(); ranked != owners {
			return 0, broken("%d users have idempotency keys, and %d are ranked", owners, ranked)
		}
	}

	next = from + ranksPerStep
	if err := m.keys.checkRanks(from, next); err != nil || next >= owners {
		return 0, err
	}
	return next, nil
}

// audit runs CheckInvariants, and also checks the derived data that CheckInvariants trusts. That data is correct in a
// machine that Restore has just built, but a bug or a memory fault can damage it in one that has been running.
func (m *Machine) audit() error {
	for _, check := range []func() error{
		m.auditTables, m.auditEvents, m.auditCustomers, m.CheckInvariants,
		m.auditKeys, m.auditPlans, m.auditCodeKeys, m.auditCachedHashes, m.auditRevocations,
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// container is one of the types of package packed.
type container interface{ IsSound() bool }

func areSound(containers ...container) bool {
	for _, c := range containers {
		if !c.IsSound() {
			return false
		}
	}
	return true
}

func (m *Machine) auditTables() error {
	tables := []container{
		&m.events, &m.tickets.events, &m.orders, &m.orders.byID, &m.keys.queues, &m.keys.byOwner,
		&m.customers, &m.customers.byID, &m.customers.counts.foreign, &m.customers.counts.own,
		&m.contacts, &m.contacts.byID, &m.contacts.accounts,
	}
	for i := range m.states {
		for at, index := range m.states[i].eventIndexes {
			if at < len(dems.EventTypes) && index.eventType != (typeID{kind: dems.EventTypes[at]}) {
				return broken("event index %d of %s is of another type", at, m.states[i].city)
			}
			tables = append(tables, &index.byID)
		}
	}

	for i, table := range tables {
		if !table.IsSound() {
			return broken("table %d, a %T, is miscounted", i, table)
		}
		m.pace.pause()
	}
	return nil
}

func (m *Machine) auditEvents() error {
	for _, e := range m.events.All() {
		m.pace.count()
		switch {
		case !e.key.Valid() || e.key != dems.KeyOf(e.key.TypeString(), e.key.ID):
			return broken("%s has a malformed key", e.key)
		case !areSound(&e.bookings, &e.checkIns, &e.holds, &e.waits),
			e.seating != nil && !areSound(&e.seating.tickets, &e.seating.holds),
			e.types != nil && !e.types.IsSound():
			return broken("a list of %s is miscounted or out of order", e.key)
		case e.details != nil && !e.details.hasRightCopies():
			return broken("the copies of the details of %s differ from them", e.key)
		}

		for i := range e.queues {
			q := &e.queues[i]
			if _, hasHead := q.numbers.Get(q.head); !hasHead || !q.numbers.IsSound() {
				return broken("the line of %s is miscounted, or lacks its head", e.key)
			}
		}
	}
	return nil
}

// hasRightCopies reports whether the forms of d for lists and searches follow from its values.
func (d *details) hasRightCopies() bool {
	want, none := newDetails(d.Details), new(dems.Details)
	return want != nil && d.searched == want.searched && *d.browsed == *want.browsed &&
		*cmp.Or(d.brief, none) == *cmp.Or(want.brief, none)
}

func (m *Machine) auditCustomers() error {
	for _, c := range m.customers.All() {
		m.pace.count()
		if !c.id.Valid() {
			return broken("%s has a malformed ID", c.id)
		}
		if !c.bookings.IsSound() || !c.holds().IsSound() || !c.waits().IsSound() {
			return broken("a list of %s is miscounted or out of order", c.id)
		}
	}
	return nil
}

// auditKeys checks the idempotency keys. It decodes only the results that were stored since its last successful run,
// because decoding them all would cause many garbage collections. If an older one has changed, the digest shows it.
//
// decodedUntil advances only on success, so that a bad result fails every later audit too. Nodes compare their audits
// to tell one damaged node from a bug that they all have. If this node passed its next audit, it would look healthy,
// and the others would look damaged.
func (m *Machine) auditKeys() error {
	results := &resultChecker{since: *m.keys.decodedUntil}
	for _, q := range m.keys.queues.All() {
		// kept has an index even while it is empty, and the invariants check only lists with keys.
		isKeptSound := q.kept.index.offsets.IsSound() && q.kept.index.offsets.Len() == q.kept.count
		if q.tag != userTag(q.owner) || !isKeptSound || q.refused != nil && !q.refused.index.offsets.IsSound() {
			return broken("the idempotency keys of %s are miscounted, or have another tag", q.owner)
		}

		var before *keyList
		for _, list := range q.lists() {
			if err := m.checkKeyRecords(q.owner, list, before, results); err != nil {
				return err
			}
			before = list
		}
	}
	*m.keys.decodedUntil = m.clock
	return nil
}

func (m *Machine) auditPlans() error {
	for _, p := range m.plans {
		want := newPlan(p.Plan)
		if want == nil || p.Places != want.Places || !p.layout.Equal(want.layout) || !p.empty.Equal(want.empty) {
			return broken("the layout of the plan %s is not that of its rows", p.ID)
		}
		m.pace.pause()
	}
	return nil
}

// auditCodeKeys tries each cipher in both directions, because it has separate round keys for them.
func (m *Machine) auditCodeKeys() error {
	for i, key := range m.codes.keys {
		want := newCodeKey(key.first, key.secret)
		if (key.block == nil) != (want.block == nil) {
			return broken("key %d of codes has a cipher or a secret, but not both", i)
		}
		if key.block == nil {
			continue
		}

		var plain, encrypted, wanted, decrypted [aes.BlockSize]byte
		want.block.Encrypt(wanted[:], plain[:])
		key.block.Encrypt(encrypted[:], plain[:])
		key.block.Decrypt(decrypted[:], wanted[:])
		if encrypted != wanted || decrypted != plain {
			return broken("the cipher of key %d of codes is not that of its secret", i)
		}
	}
	return nil
}

// auditCachedHashes checks the hashes that Apply will subtract from the digest, and that Recompute doesn't read.
func (m *Machine) auditCachedHashes() error {
	for i := range m.states {
		if city := &m.states[i]; city.head != city.headHash() {
			return broken("the head of %s has another hash", city.city)
		}
	}

	var cached sum
	for i := range m.sessions.open {
		s := &m.sessions.open[i]
		cached.add(s.hash())
		for j := range s.batches {
			if b := &s.batches[j]; b.number != 0 {
				cached.add(b.hash(s.id))
			}
		}
	}
	if cached != m.sessions.recompute() {
		return broken("the results of a batch have another digest")
	}
	return nil
}

func (m *Machine) auditRevocations() error {
	newest, areFound := uint64(0), true
	m.revocations.held.Scan(func(_ string, r *revocation) bool {
		newest = max(newest, r.index)
		found, _ := m.revocations.held.Get(r.Subject)
		areFound = found == r
		return areFound
	})
	if !areFound || newest != m.revocations.newest {
		return broken("a revocation is not found, or the newest is not that of index %d", m.revocations.newest)
	}
	return nil
}
