package fsm

import (
	"cmp"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
)

// Events are read into a list, in the order of the snapshot. They are put in their event indexes at the end,
// when they have their details.

// takeEventOrBooking reads the next record of an event block. Each event says how many booking records follow it, and
// in.bookings counts those down.
func (in *snapshotReader) takeEventOrBooking(c *cluster.Codec) error {
	if in.bookings > 0 {
		return in.takeBooking(c)
	}

	m := in.machine
	e := &event{}
	var bookings uint64
	eventFields(c, e, &bookings, in.level)
	if !e.key.Valid() || !m.cities.Has(e.key.ID.City) {
		return bad("an event with an invalid key")
	}

	e.tag, e.start = eventTag(e.key), e.startByAttributes()
	if in.event != nil && !precedesInSnapshot(in.event, e) {
		return bad("%s is out of order after %s", e.key, in.event.key)
	}

	e.number = m.events.Add(e)
	in.event = e
	in.bookings = bookings
	in.number = 0
	return nil
}

// precedesInSnapshot reports whether allEvents returns a before b.
func precedesInSnapshot(a, b *event) bool {
	return cmp.Or(
		a.compareCityAndType(b.key.ID.City, typeOf(b.key)),
		cmp.Compare(allList(a.key.ID.IsOwn()), allList(b.key.ID.IsOwn())), // short IDs come first
		compareEvents(a, b),
	) < 0
}

func (in *snapshotReader) takeBooking(c *cluster.Codec) error {
	var r bookingRecord
	number, err := in.readBooking(c, &r)
	if err != nil {
		return err
	}

	m, e := in.machine, in.event
	if !m.isCustomer(r.user) {
		return bad("a booking of nobody")
	}
	if number > m.lastBooking {
		return bad("a booking of %s with an impossible number", e.key)
	}

	holder := in.customer(r.user)
	booking, err := in.takeParty(e, holder, &r.party)
	if err != nil {
		return err
	}

	e.bookings.Set(number, booking)
	e.count(booking.category, 1, 0)
	if !m.tickets.add(number, e) {
		return bad("booking %d of %s exists twice", number, e.key)
	}
	if !addSeat(&holder.bookings, e.seatKey(r.user), packed.NewUint48(number)) {
		return bad("%s has too many tickets of %s", r.user, e.key)
	}
	return nil
}

// readBooking reads the next booking of the last event into r, and returns its number.
func (in *snapshotReader) readBooking(c *cluster.Codec, r *bookingRecord) (uint64, error) {
	bookingFields(c, r, in.level)

	number := in.number + r.step
	if number <= in.number || number > packed.Max48 {
		return 0, bad("a booking of %s with an impossible number", in.event.key)
	}
	if r.party.Seats != 1 {
		return 0, bad("booking %d of %s is not one seat", number, in.event.key)
	}

	in.number = number
	in.bookings--
	return number, nil
}

func (in *snapshotReader) takeRevision(c *cluster.Codec) error {
	var read event
	eventRevisionFields(c, &read)

	e, err := in.nextEvent(read.key, false)
	if err != nil {
		return err
	}

	if e.key.ID.IsOwn() { // its details came with the event; see eventFields
		return bad("%s has its details twice", e.key)
	}

	e.revision = read.revision
	e.details = read.details
	e.scheduleVersion = read.scheduleVersion
	return nil
}

func (in *snapshotReader) takeCustomer(c *cluster.Codec) error {
	m := in.machine
	var user dems.UserID
	var version uint64
	customerFields(c, &user, &version)
	if !m.isCustomer(user) || version == 0 {
		return bad("an impossible customer")
	}

	read := in.customer(user)
	if last := in.lastCustomer; last != nil && compareCustomers(last.tagged(), read.tagged()) >= 0 {
		return bad("%s is out of order", user)
	}
	read.version, in.lastCustomer = version, read
	return nil
}

// customer returns the customer of user for writing, and adds it if it is new.
func (in *snapshotReader) customer(user dems.UserID) *customer {
	m := in.machine
	if c := m.customer(user); c != nil {
		return c
	}

	if m.customers.Len() == 0 {
		m.customers.seed = in.hasher.Sum64() // users cannot predict it, and so cannot choose IDs that collide
	}
	return m.customers.add(user, m.generation)
}

func (s *state) isCustomer(user dems.UserID) bool {
	return user.IsCustomer() && isUser(user, s.cities)
}

// nextEvent returns the event with key, to which the current record refers. The records of each kind are in the same
// order as the events, which were numbered as they were read, so the search only moves forward. again says whether the
// next record may refer to the same event.
func (in *snapshotReader) nextEvent(key dems.EventKey, again bool) (*event, error) {
	for ; int(in.named) < in.machine.events.Len(); in.named++ {
		e := in.machine.events.Get(in.named)
		if e.key != key {
			continue
		}

		if !again {
			in.named++
		}
		return e, nil
	}
	return nil, bad("a record of an event that does not exist, or is out of order")
}

// index builds the lookup indexes, quotas and timers once the events are complete: before the first order, or
// else at the end. It seeds the indexes with the hash of the snapshot so far, which clients cannot know
// because it covers the session IDs.
func (in *snapshotReader) index() error {
	if in.indexed {
		return nil
	}
	in.indexed = true

	m := in.machine
	m.events.seed = in.hasher.Sum64()
	m.customers.reseed(m.events.seed, nil)
	m.orders.reseed(m.events.seed, nil)

	for number, e := range m.events.All() {
		if e.check(e.key.ID) != dems.OK {
			return bad("%s has a capacity of %d, or impossible details", e.key, e.capacity)
		}

		// So far, e has only the quotas that readCategory has added for its seats. Its details must list each of them.
		named := e.quotas
		e.quotas, _ = e.quotasFor(e.categories())
		for _, q := range named {
			if e.quota(q.number).name != q.name {
				return bad("%s lacks the category %q", e.key, q.name)
			}
		}

		index := m.openEventIndex(m.city(e.key.ID.City), typeOf(e.key))
		index.byID.Add(m.events.hashOf(e.key.ID), number)
		index.list(m.events.listingsOf(e, m.endRule()))
	}

	m.timers = timersOf(&m.state)
	return nil
}
