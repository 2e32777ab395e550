package fsm

import (
	"fmt"

	"dems"
	"dems/cluster"
)

// Resum recomputes the stored digest from the records. The digest is normally updated only by commands, so it doesn't
// reflect damage to memory. After Resum, this node's votes do, and the other nodes can notice the damage. It reports
// whether the digest changed. No other method may run meanwhile.
func (m *Machine) Resum() bool {
	before := m.Digest()
	for i := range m.sessions.open {
		s := &m.sessions.open[i]
		for j := range s.batches {
			if b := &s.batches[j]; b.results != nil {
				b.digest = cluster.DigestOf(b.results)
			}
		}
	}
	m.resum()
	return m.Digest() != before
}

// Corrupt makes the state wrong, for drills. It skips some ticket numbers and, if it can, raises the capacity of one
// event by a seat; seed chooses both. It returns a description of what clients may see.
//
// The digest matches the changed records and no invariant is broken, so only other nodes can notice. No call undoes
// another, and two nodes with different seeds hardly ever agree. No other method may run meanwhile.
func (m *Machine) Corrupt(seed uint64) string {
	// The 1 makes every seed change the state, even if no capacity can be raised.
	m.lastBooking += 1 + seed%(1<<18)
	state, e := m.chooseEvent(seed)
	// A capacity above the maximum would break an invariant, and so could a free seat while somebody is waiting.
	if e == nil || e.capacity == dems.MaxCapacity || e.waiting() > 0 {
		return fmt.Sprintf("the last booking has number %d", m.lastBooking)
	}
	e = m.openEvent(state, e)
	e.capacity++
	state.sum.add(e.hash()) // instead of closeEvent, which would also change the event's version
	return fmt.Sprintf("%s has a capacity of %d instead of %d", e.key, e.capacity, e.capacity-1)
}

// chooseEvent returns an event that the seed chooses and its city, or nil if there are no events.
func (m *Machine) chooseEvent(seed uint64) (*cityState, *event) {
	before := seed % uint64(max(1, m.events.Len()))
	for state, e := range m.allEvents() {
		if before == 0 {
			return state, e
		}
		before--
	}
	return nil, nil
}
