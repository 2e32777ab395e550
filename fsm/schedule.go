package fsm

import (
	"slices"

	"dems"
	"dems/internal/feature"
)

// readSchedule fills a customer's schedule in and returns its version.
func (m *Machine) readSchedule(user dems.UserID, result *dems.Result) (version uint64) {
	result.Customer = user
	c := m.customer(user)
	if c == nil {
		return 0
	}

	result.Bookings, version = c.schedule(), c.version
	if !feature.Has(m.Level(), feature.BoxOffice) {
		return version
	}

	// A customer has an event in at most one of its lists.
	show := func(key dems.EventKey) *event {
		_, e := m.find(key)
		if e == nil { // only damage does this, and the audit of the state finds it
			return &event{}
		}

		version = max(version, e.captioned)
		if caption := e.caption(); caption != (dems.Caption{}) {
			result.Captions = append(result.Captions, dems.EventCaption{Event: key, Caption: caption})
		}
		return e
	}

	for _, key := range result.Bookings {
		show(key)
	}
	c.holds.Scan(func(order uint64, h hold) bool {
		key := dems.EventKeyFromOrder(order)
		show(key)
		result.Holds = append(result.Holds, h.view(key))
		return true
	})
	c.waits.Scan(func(order, number uint64) bool {
		key := dems.EventKeyFromOrder(order)
		e := show(key)
		version = max(version, e.version) // others move the customer up
		result.Waits = append(result.Waits, dems.Wait{Customer: user, Event: key, Position: e.position(number)})
		return true
	})

	slices.SortFunc(result.Captions, func(a, b dems.EventCaption) int { return a.Event.Compare(b.Event) })
	return version
}

func (c *customer) schedule() []dems.EventKey {
	schedule := make([]dems.EventKey, 0, c.bookings.Len())
	c.bookings.Scan(func(order, _ uint64) bool {
		schedule = append(schedule, dems.EventKeyFromOrder(order))
		return true
	})
	return schedule
}
