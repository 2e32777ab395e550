package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// checkEvents checks every event and every event index, and returns the number of bookings.
func (m *Machine) checkEvents() (bookings int, err error) {
	if max(m.lastBooking, m.lastHoldOrWait) > packed.Max48 {
		return 0, broken("the last booking has number %d, and the last hold or wait %d", m.lastBooking, m.lastHoldOrWait)
	}

	listings := 0
	for number, e := range m.events.All() {
		m.pace.count()
		if err := m.checkEvent(number, e); err != nil {
			return 0, err
		}

		count, err := m.checkListed(e)
		if err != nil {
			return 0, err
		}
		bookings, listings = bookings+e.bookings.Len(), listings+count
	}
	return bookings, m.checkEventIndexes(listings)
}

func (m *Machine) checkEvent(number uint32, e *event) error {
	ofType := m.catalogue.find(typeOf(e.key))
	values := e.values()
	needsCatalogue := !e.key.IsShort() || values.EndDate != dems.Date{}
	needsOrders := values.SeatsPerCustomer != 0 || values.Categories != "" || values.Paid

	switch {
	case !m.cities.Has(e.key.ID.City) || ofType == nil:
		return broken("%s is of an unknown city or type", e.key)
	case needsCatalogue && !feature.Has(m.Level(), feature.Catalogue),
		needsOrders && !feature.Has(m.Level(), feature.Orders):
		return broken("%s cannot exist at level %d", e.key, m.Level())
	case e.check(e.key.ID) != dems.OK:
		return broken("%s has a capacity of %d, or impossible details", e.key, e.capacity)
	case e.number != number || e.tag != eventTag(e.key) || e.start != e.startByAttributes():
		return broken("%s has another number, tag or place", e.key)
	case e.bookings.Len() > int(e.capacity):
		return broken("%s has %d bookings and a capacity of %d", e.key, e.bookings.Len(), e.capacity)
	case e.version == 0 || e.version > m.index || e.version > ofType.version:
		return broken("%s has version %d", e.key, e.version)
	}

	for number, booking := range e.bookings.All() {
		c, err := m.checkSeat(e, booking, false)
		if err != nil {
			return err
		}

		if _, found := findSeat(&c.bookings, e.seatKey(c.id), packed.NewUint48(number)); !found {
			return broken("booking %d of %s is not in the index of %s", number, e.key, c.id)
		}
		low, isIndexed := m.tickets.events.Get(number) // the index has only the low 16 bits of the event's number
		if number == 0 || number > m.lastBooking || !isIndexed || low != uint16(e.number) {
			return broken("booking %d of %s has an impossible number, or is not found by it", number, e.key)
		}
	}
	return m.checkTypes(e)
}

// checkListed checks that an event is in its event index, and returns the number of its listings.
func (m *Machine) checkListed(e *event) (int, error) {
	state, found := m.find(e.key)
	if found != e {
		return 0, broken("%s is not found, or exists twice", e.key)
	}

	listings := m.events.listingsOf(e, m.endRule())
	for _, want := range listings {
		if listed, _ := state.eventIndex(typeOf(e.key)).listings.Get(want); listed != want {
			return 0, broken("%s is missing in a list", e.key)
		}
	}
	return len(listings), nil
}

// checkEventIndexes checks that the event indexes have no surplus entries. listings is how many listings all events
// should have together.
func (m *Machine) checkEventIndexes(listings int) error {
	events := m.events.Len()
	for i := range m.states {
		for _, index := range m.states[i].eventIndexes {
			// A custom type gets its index with its first event in the city, which sets membership.
			isUnused := index.eventType.isOwn() && index.membership == 0
			if isUnused || index.membership > m.index || m.catalogue.find(index.eventType) == nil {
				return broken("%s has version %d of the type %s", m.states[i].city, index.membership, index.eventType.key())
			}

			var counts [listKinds]uint32
			treeOf(index.listings).Scan(func(l listing) bool {
				// min keeps a corrupt kind from causing a panic.
				counts[min(l.list.kind(), listKinds-1)]++
				return true
			})
			if counts != index.counts {
				return broken("the lists of %s in %s are miscounted", index.eventType.key(), m.states[i].city)
			}
			events, listings = events-index.byID.Len(), listings-index.listings.Len()
		}
	}

	if events != 0 || listings != 0 {
		return broken("the cities have %d events and %d listings too many", -events, -listings)
	}
	return nil
}

// checkCustomers checks every customer and returns the number of bookings.
func (m *Machine) checkCustomers() (bookings int, err error) {
	t, hasCatalogue := &m.customers, feature.Has(m.Level(), feature.Catalogue)
	for number, c := range t.All() {
		m.pace.count()
		switch {
		case c.number != number || c.tag != userTag(c.id) || m.customer(c.id) != c:
			return 0, broken("%s is not found, or has another number or tag", c.id)
		case c.version == 0 || c.version > m.index:
			return 0, broken("%s has version %d", c.id, c.version)
		case c.id.IsOwn() && (!hasCatalogue || c.isIdle()): // forgetIdle removes idle ones after each entry
			return 0, broken("%s is kept with nothing, or at level %d", c.id, m.Level())
		}

		// From level 3 on, a new date or a lower limit may leave a customer beyond the limit.
		if !hasCatalogue && c.exceedsLimit() {
			return 0, broken("%s has too many foreign bookings in a month", c.id)
		}
		bookings += c.bookings.Len()
	}

	if t.byID.Len() != t.Len() {
		return 0, broken("%d customers, and %d in their index", t.Len(), t.byID.Len())
	}
	if (len(t.forgottenAt) > 0) != hasCatalogue || hasCatalogue && slices.Max(t.forgottenAt) > m.index {
		return 0, broken("the versions of forgotten customers are missing or above the index")
	}
	return bookings, nil
}

// exceedsLimit reports whether the customer is beyond the default monthly limit in some month.
func (c *customer) exceedsLimit() bool {
	exceeds := func(seatKey uint64) bool {
		return seatKey&foreignSeat != 0 && c.countForeignEvents(int(seatKey>>monthShift)) > dems.DefaultMonthlyLimit
	}

	for seatKey := range c.bookings.All() {
		if exceeds(seatKey) {
			return true
		}
	}
	for seatKey := range c.holds().All() {
		if exceeds(seatKey) {
			return true
		}
	}
	return false
}

// checkCatalogue checks the types, the zones and the settings.
func (m *Machine) checkCatalogue() error {
	c := &m.catalogue
	if (c.version != 0) != feature.Has(m.Level(), feature.Catalogue) || max(c.version, c.lastTouched()) > m.index {
		return broken("the catalogue has version %d, and its types up to %d", c.version, c.lastTouched())
	}

	for i, t := range c.types {
		isInOrder := i < len(dems.EventTypes) && t.id == typeID{kind: dems.EventTypes[i]}
		if i >= len(dems.EventTypes) {
			isInOrder = t.id.isOwn() && c.types[i-1].id.compare(t.id) < 0
		}

		adding := dems.Command{Op: dems.AddType, Event: t.id.key(), Label: t.label}
		if !isInOrder || m.cities.CheckParameters(&adding) != dems.OK {
			return broken("type %d is malformed or out of order", i)
		}
	}

	for i, zone := range c.zones {
		at := m.cities.Index(zone.City)
		if at < 0 || i > 0 && m.cities.Index(c.zones[i-1].City) >= at {
			return broken("zone %d is of no city, or out of order", i)
		}
	}

	fitsLevel := (c.settings.CloseWhenOver != nil) == feature.Has(m.Level(), feature.Seasons) &&
		(c.settings.CloseAtEnd != nil) == feature.Has(m.Level(), feature.ShowEnds) &&
		(c.settings.OfflineDoors != nil) == feature.Has(m.Level(), feature.OfflineDoors) &&
		(c.settings.CloseCustomWhenOver != nil) == feature.Has(m.Level(), feature.CustomClosing)
	if c.settings.Validate() != nil || !fitsLevel {
		return broken("the settings are impossible")
	}
	return nil
}
