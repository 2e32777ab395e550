package fsm

import (
	"slices"

	"dems"
	"dems/internal/feature"
)

// checkBoxOffice checks revisions, holds, waiting lists and their timers.
func (m *Machine) checkBoxOffice() error {
	for _, e := range m.allEvents() {
		if err := m.checkClaims(e); err != nil {
			return err
		}
	}

	holds, waits := m.Claims()
	var err error
	m.customers.Scan(func(order uint64, c *customer) bool {
		holds -= c.holds.Len()
		waits -= c.waits.Len()
		if c.ownHolds() > dems.MaxHolds {
			err = broken("%s has %d holds", dems.UserIDFromOrder(order), c.ownHolds())
		}
		return err == nil
	})

	switch {
	case err != nil:
		return err
	case holds != 0 || waits != 0:
		return broken("events have %d holds and %d waits more than customers", holds, waits)
	case m.now.atLeast > m.now.atMost || m.now.version > m.index:
		return broken("the time is from %d to %d since %d", m.now.atLeast, m.now.atMost, m.now.version)
	}

	want := timersOf(&m.state)
	sameEnds := slices.Equal(m.timers.ends.Items(), want.ends.Items())
	if !sameEnds || !slices.Equal(m.timers.edges.Items(), want.edges.Items()) || m.timers.lists != want.lists {
		return broken("the timers are not those of the events")
	}
	return nil
}

func (m *Machine) checkClaims(e *event) error {
	switch {
	case (e.revision != 0) != feature.Has(m.Level(), feature.BoxOffice) || e.revision > m.lastRevision || e.captioned > e.version:
		return broken("%s has revision %d", e.key, e.revision)
	case e.booked()+e.held() > e.capacity:
		return broken("%s has %d bookings, %d holds and a capacity of %d", e.key, e.booked(), e.held(), e.capacity)
	case e.waiting() > 0 && !e.full() || e.waits.Len() > m.limits.waiting:
		return broken("%s has %d free seats, and %d are waiting", e.key, e.free(), e.waiting())
	}

	var err error
	e.holds.Scan(func(number uint64, h hold) bool {
		c := m.customer(h.user)
		indexed, _ := c.hold(e.key)
		if indexed != h || h.number != number || number > m.lastClaim || c.seated(e.key) != dems.AlreadyHeld {
			err = broken("hold %d of %s is impossible, or not in the index of %s", number, e.key, h.user)
		}
		return err == nil
	})
	e.waits.Scan(func(number uint64, user dems.UserID) bool {
		c := m.customer(user)
		indexed, _ := c.wait(e.key)
		if indexed != number || number > m.lastClaim || c.seated(e.key) != dems.OK {
			err = broken("wait %d for %s is impossible, or not in the index of %s", number, e.key, user)
		}
		return err == nil
	})
	return err
}
