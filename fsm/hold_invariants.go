package fsm

import (
	"slices"

	"dems"
	"dems/internal/feature"
)

// checkHoldsAndWaits checks revisions, holds, waiting lists and their timers.
func (m *Machine) checkHoldsAndWaits() error {
	for _, e := range m.events.All() {
		m.pace.count()
		if err := m.checkHoldsAndWaitsOf(e); err != nil {
			return err
		}
	}

	holds, waits := m.Claims() // the totals of all events, which must equal those of all customers
	for _, c := range m.customers.All() {
		m.pace.count()
		holds -= c.holds().Len()
		waits -= c.waits().Len()
		if m.countedHolds(c) > dems.MaxHolds {
			return broken("%s has %d holds", c.id, m.countedHolds(c))
		}
	}

	switch {
	case holds != 0 || waits != 0:
		return broken("events have %d holds and %d waits more than customers", holds, waits)
	case m.now.atLeast > m.now.atMost || m.now.version > m.index:
		return broken("the time is from %d to %d since %d", m.now.atLeast, m.now.atMost, m.now.version)
	}

	want := timersOf(&m.state)
	sameEnds := slices.Equal(m.timers.ends.Items(), want.ends.Items())
	sameWindows := slices.Equal(m.timers.edges.Items(), want.edges.Items()) &&
		slices.Equal(m.timers.showEnds.Items(), want.showEnds.Items())
	if !sameEnds || !sameWindows || m.timers.lists != want.lists {
		return broken("the timers are not those of the events")
	}
	if counts := seatCountsOf(&m.customers, m.pace); !counts.equal(&m.customers.counts) {
		return broken("the counts of seats are not those of the customers")
	}
	return nil
}

func (m *Machine) checkHoldsAndWaitsOf(e *event) error {
	switch {
	case (e.revision != 0) != feature.Has(m.Level(), feature.BoxOffice) || e.revision > m.lastRevision || e.scheduleVersion > e.version:
		return broken("%s has revision %d", e.key, e.revision)
	case e.booked()+e.held() > e.capacity:
		return broken("%s has %d bookings, %d holds and a capacity of %d", e.key, e.booked(), e.held(), e.capacity)
	}

	for number, h := range e.holds.All() {
		c, err := m.checkSeat(e, h.seat, true)
		if err != nil {
			return err
		}

		_, isIndexed := findSeat(c.holds(), e.seatKey(c.id), h)
		// A hold in an order cannot be a waiting-list offer. Any other hold must account for all the customer's seats at e.
		isOrderItem, isStandalone := h.inOrder && !h.offer, !h.inOrder && c.seatsOf(e) == int(h.seats)
		isPossible := h.seats > 0 && (isOrderItem || isStandalone)
		if !isIndexed || !isPossible || h.number != number || number > m.lastHoldOrWait {
			return broken("hold %d of %s is impossible, or not in the index of %s", number, e.key, c.id)
		}
	}
	for number, w := range e.waits.All() {
		m.pace.count()
		c := m.customers.at(w.customer.Value())
		indexed, _ := c.wait(e)
		if indexed != number || number > m.lastHoldOrWait || c.duplicateRefusal(e) != dems.OK {
			return broken("wait %d for %s is impossible, or not in the index of %s", number, e.key, c.id)
		}
	}
	return m.checkWaitQueues(e)
}
