package fsm

import (
	"fmt"
	"slices"

	"dems/internal/seating"
)

// Savepoint is a state to which a node can return after a command has hit a bug, which may leave the machine half
// changed. It shares memory with its machine, as a Snapshot does.
type Savepoint struct {
	machine Machine // which has no indexes
}

// Savepoint takes a savepoint, at the cost of Snapshot. No other method may run meanwhile.
func (m *Machine) Savepoint() *Savepoint {
	taken := m.Snapshot()
	return &Savepoint{Machine{state: taken.state, limits: m.limits, generation: m.generation, pictures: m.pictures}}
}

// Restore returns a new machine with the state of the savepoint. The savepoint's own machine must not run meanwhile.
//
// Restore builds only the indexes, and shares the records. It therefore checks the records first, and returns an error
// if a bug has changed them in place. The check does not cover the sorted lists of events that browsing uses, so damage
// to those lists is found only by the next check of the invariants.
func (p *Savepoint) Restore() (*Machine, error) {
	m := new(p.machine)
	if had, has := m.Digest(), m.Recompute(); has != had {
		return nil, fmt.Errorf("the savepoint had digest %s, and its records have %s", had, has)
	}
	if err := m.checkCounts(); err != nil {
		return nil, err
	}

	// This copies the lists that change in place and marks the rest as shared, so that m cannot change the savepoint.
	m.state = m.Snapshot().state
	m.share()
	// Snapshots that were taken after the savepoint may still read what the previous machine has appended to these
	// lists. Clipping them keeps m from overwriting that.
	m.failures, m.cluster.incidents = slices.Clip(m.failures), slices.Clip(m.cluster.incidents)

	m.keys = m.keys.indexed(lookupSeed(m.sessions.open))
	m.indexRecords()
	return m, nil
}

// checkCounts checks the taken seats and places of each event, and its wait queues. They are derived from its records,
// so the digest does not cover them.
func (m *Machine) checkCounts() error {
	for _, e := range m.events.All() {
		if err := m.checkQuotas(e); err != nil {
			return err
		}
		if err := m.checkWaitQueues(e); err != nil {
			return err
		}
		if e.seating != nil && !e.hasHallOfItsPlaces() {
			return broken("the places of %s are not those of its seats", e.key)
		}
	}
	return nil
}

// hasHallOfItsPlaces reports whether the hall of e equals one that is rebuilt from its tickets, holds and blocked places.
func (e *event) hasHallOfItsPlaces() bool {
	taken := make([]seating.Place, 0, e.seating.tickets.Len())
	for _, place := range e.seating.tickets.All() {
		taken = append(taken, seating.Place(place.Value()))
	}
	for _, places := range e.seating.holds.All() {
		taken = append(taken, places...)
	}

	anew := newEventSeating(e.plan())
	anew.block(e.values().Blocked)
	areFree := len(taken) == 0 || anew.openHall().Take(taken...)
	return areFree && anew.hall.Equal(e.seating.hall)
}

// indexed returns a table that can be searched and changed, with the keys of t, which is a result of copy.
func (t *keyTable) indexed(seed uint64) keyTable {
	made := keyTable{count: t.count, bytes: t.bytes, seed: seed}
	for _, shared := range t.queues.All() {
		q := shared.copy()
		q.generation, q.kept.index = made.generation, &keyIndex{seed: seed}
		for _, list := range q.lists() {
			last := &list.chunks[len(list.chunks)-1]
			last.records = slices.Clip(last.records) // later snapshots may read what was appended; see Savepoint.Restore
			list.reindex(seed, nil)
		}
		made.add(q)
	}
	return made
}
