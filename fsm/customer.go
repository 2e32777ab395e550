package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// customerTable gives each customer a small number, by which events refer to it. Like the numbers of events, these
// numbers are not part of the replicated state.
type customerTable struct {
	// Pictures share this table, but read only the customers' IDs, which never change. So a customer can be changed in
	// place after a picture is taken. It is copied only after Snapshot or Freeze has incremented Machine.generation.
	packed.Table[customer]

	// A customer with a custom ID is forgotten once it has no booking, hold or wait, but the version of its empty
	// schedule must never decrease. So custom IDs are divided into groups by their tags, and forgottenAt has, for each
	// group, the index of the last entry that forgot one of them. That index serves as the version of every unknown ID
	// in the group. forgottenAt is empty below level 3.
	forgottenAt []uint64

	// Snapshots and pictures do not have the remaining fields.

	byID packed.Index
	seed uint64 // of the hashes in byID; see lookupSeed

	counts seatCounts
}

// forgottenGroups is the length of forgottenAt. With few groups, other customers would keep changing the version of an
// empty schedule, and the nodes would rarely report the same version for a read.
const forgottenGroups = 4096

// customer indexes the bookings, holds and waits of one customer. The events store them, too. When none is left, a
// customer with a short ID is kept for the sake of its version, and one with a custom ID is forgotten.
type customer struct {
	id            dems.UserID
	number        uint32
	tag           uint64 // see userTag
	generation    uint64
	version       uint64                    // index of the last entry that touched it
	bookings      packed.Map[packed.Uint48] // seatKey → number of the ticket
	holdsAndWaits *holdsAndWaits            // nil if there are none, as most customers have
}

// holdsAndWaits has the holds and the waiting-list entries of one customer, by seatKey.
type holdsAndWaits struct {
	holds packed.Map[hold]
	waits packed.Map[packed.Uint48] // their numbers
}

// holds returns the customer's holds, which the caller must not change. The receiver may be nil.
func (c *customer) holds() *packed.Map[hold] {
	if c == nil || c.holdsAndWaits == nil {
		return &noHoldsOrWaits.holds
	}
	return &c.holdsAndWaits.holds
}

// waits returns the customer's waiting-list entries, which the caller must not change. The receiver may be nil.
func (c *customer) waits() *packed.Map[packed.Uint48] {
	if c == nil || c.holdsAndWaits == nil {
		return &noHoldsOrWaits.waits
	}
	return &c.holdsAndWaits.waits
}

var noHoldsOrWaits holdsAndWaits

// openHoldsAndWaits returns the holds and waits of c for writing. c must be open (see openCustomer).
func (c *customer) openHoldsAndWaits() *holdsAndWaits {
	if c.holdsAndWaits == nil {
		c.holdsAndWaits = new(holdsAndWaits)
	}
	return c.holdsAndWaits
}

// isIdle reports whether the customer has no booking, hold or wait.
func (c *customer) isIdle() bool { return c.entries() == 0 }

func (t *customerTable) hashOf(user dems.UserID) uint64 { return hashOfUser(t.seed, user) }

// add adds a customer that does not exist, without a version.
func (t *customerTable) add(user dems.UserID, generation uint64) *customer {
	added := &customer{id: user, tag: userTag(user), generation: generation}
	added.number = t.Add(added)
	t.byID.Add(t.hashOf(user), added.number)
	return added
}

// reseed rebuilds byID with seed.
func (t *customerTable) reseed(seed uint64, p *pace) {
	t.byID, t.seed = packed.Index{}, seed
	for number, c := range t.All() {
		t.byID.Add(t.hashOf(c.id), number)
		p.count()
	}
}

// at returns the customer with number. An unknown number means that the state is corrupt, which the audit of the state
// detects. Until then, at returns a customer with the zero ID.
func (t *customerTable) at(number uint32) *customer {
	if c := t.Get(number); c != nil {
		return c
	}
	return &customer{}
}

// inOrder returns the customers in an order that all nodes share: by tag, then by ID.
func (t *customerTable) inOrder() []taggedCustomer {
	all := make([]taggedCustomer, 0, t.Len())
	for _, c := range t.All() {
		all = append(all, c.tagged())
	}

	slices.SortFunc(all, compareCustomers)
	return all
}

// taggedCustomer has the tag beside the pointer, so sorting millions does not follow the pointers.
type taggedCustomer struct {
	tag      uint64
	customer *customer
}

func (c *customer) tagged() taggedCustomer { return taggedCustomer{c.tag, c} }

func compareCustomers(a, b taggedCustomer) int {
	if a.tag != b.tag {
		return cmp.Compare(a.tag, b.tag)
	}
	return a.customer.id.Compare(b.customer.id)
}

// customer returns a customer, or nil if the state has none with that ID.
func (m *Machine) customer(user dems.UserID) *customer {
	for number := range m.customers.byID.Candidates(m.customers.hashOf(user)) {
		if c := m.customers.at(number); c.id == user {
			return c
		}
	}
	return nil
}

// customerVersion returns the version of the bookings, holds and waits of user. c is the user's customer, or nil.
func (m *Machine) customerVersion(user dems.UserID, c *customer) uint64 {
	switch {
	case c != nil:
		return c.version
	case user.IsOwn():
		return m.customers.forgottenAt[userTag(user)%forgottenGroups]
	}
	return 0
}

// ensureCustomer returns the customer number of user. c is the result of m.customer(user); if it is nil, the
// customer is added.
func (m *Machine) ensureCustomer(user dems.UserID, c *customer) uint32 {
	if c != nil {
		return c.number
	}
	// byID is empty, so its seed can change without a rebuild.
	if m.customers.Len() == 0 {
		m.customers.seed = lookupSeed(m.sessions.open)
	}

	c = m.customers.add(user, m.generation)
	m.city(user.City).sum.add(c.hash())
	return c.number
}

// openCustomer returns the customer with number for writing, and copies it first if a snapshot shares it. It also
// returns the sum of the customer's home city, from which it has subtracted the customer's hash. The caller passes both
// to closeCustomer.
func (m *Machine) openCustomer(number uint32) (*customer, *sum) {
	c := m.customers.Get(number)
	if c == nil {
		m.fail("there is no customer %d", number)
		return &customer{}, &sum{}
	}

	home := &m.city(c.id.City).sum
	home.remove(c.hash())
	if c.generation == m.generation {
		return c, home
	}

	opened := new(*c)
	opened.generation = m.generation
	opened.bookings.Share()
	if c.holdsAndWaits != nil {
		opened.holdsAndWaits = new(*c.holdsAndWaits)
		opened.holdsAndWaits.holds.Share()
		opened.holdsAndWaits.waits.Share()
	}
	m.customers.Replace(number, opened)
	return opened, home
}

// closeCustomer completes a change that openCustomer began. It gives c a new version, and adds its hash to home.
func (m *Machine) closeCustomer(c *customer, home *sum) {
	c.version = m.index
	home.add(c.hash())

	if c.holds().Len()+c.waits().Len() == 0 {
		c.holdsAndWaits = nil
	}
	if c.id.IsOwn() && c.isIdle() {
		m.idle = append(m.idle, c.number)
	}
}

// touchCustomer gives a customer a new version, because something that its reads show has changed.
func (m *Machine) touchCustomer(number uint32) { m.closeCustomer(m.openCustomer(number)) }

// forgetIdle forgets the customers with custom IDs that the entry has left with nothing. It comes last, so
// a number stands for the same customer throughout an entry.
func (m *Machine) forgetIdle() {
	t := &m.customers
	for _, number := range m.idle {
		c := t.Get(number)
		if c == nil || !c.isIdle() {
			continue
		}

		m.city(c.id.City).sum.remove(c.hash())
		t.byID.Remove(t.hashOf(c.id), number)
		t.Remove(number)

		group := c.tag % forgottenGroups
		m.common.remove(t.forgottenHash(group))
		t.forgottenAt[group] = m.index
		m.common.add(t.forgottenHash(group))
	}
	m.idle = nil
}
