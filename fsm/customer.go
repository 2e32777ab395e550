package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// customerTable gives each customer a small number, by which events name it. Like those of events, the
// numbers are not part of the state.
type customerTable struct {
	// Pictures share the table, and read nothing of a customer but its ID. So only Snapshot and Freeze make
	// the machine copy a customer.
	packed.Table[customer]

	// forgottenAt has, for each group of own IDs, the index of the last entry that forgot one of them. It
	// stands in for their versions, which must never fall. It is empty before level 3.
	forgottenAt []uint64

	// Copies do not have the rest.

	byID packed.Index
	seed uint64 // of its hashes; see secret

	counts seatCounts
}

// forgottenGroups is the length of forgottenAt. With many groups, the version of an empty schedule
// rarely changes while the nodes are asked for it.
const forgottenGroups = 4096

// customer is the bookings, holds and waits of one customer, which the events have, too. Without any, a
// customer with a short ID is kept for its version, and one with an own ID is forgotten.
type customer struct {
	id            dems.UserID
	number        uint32
	tag           uint64 // see userTag
	generation    uint64
	version       uint64                    // index of the last entry that touched it
	bookings      packed.Map[packed.Uint48] // seatKey → number of the ticket
	holdsAndWaits *holdsAndWaits            // nil if there are none, as most customers have
}

// holdsAndWaits has those of one customer, by seatKey.
type holdsAndWaits struct {
	holds packed.Map[hold]
	waits packed.Map[packed.Uint48] // their numbers
}

// holds returns the customer's holds, only to read. The receiver may be nil.
func (c *customer) holds() *packed.Map[hold] {
	if c == nil || c.holdsAndWaits == nil {
		return &noHoldsOrWaits.holds
	}
	return &c.holdsAndWaits.holds
}

// waits returns the customer's waits, only to read. The receiver may be nil.
func (c *customer) waits() *packed.Map[packed.Uint48] {
	if c == nil || c.holdsAndWaits == nil {
		return &noHoldsOrWaits.waits
	}
	return &c.holdsAndWaits.waits
}

var noHoldsOrWaits holdsAndWaits

// openHoldsAndWaits returns the holds and waits of an open customer to change.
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

// reseed builds the index anew.
func (t *customerTable) reseed(seed uint64, p *pace) {
	t.byID, t.seed = packed.Index{}, seed
	for number, c := range t.All() {
		t.byID.Add(t.hashOf(c.id), number)
		p.count()
	}
}

// at returns the customer with a number. Only damage makes a number that nobody has. The audit of the
// state finds that, and until then it is a customer with the zero ID.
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

// customerVersion returns the version of what a user has. c is the user's customer, or nil.
func (m *Machine) customerVersion(user dems.UserID, c *customer) uint64 {
	switch {
	case c != nil:
		return c.version
	case user.IsOwn():
		return m.customers.forgottenAt[userTag(user)%forgottenGroups]
	}
	return 0
}

// ensureCustomer returns the number of a user's customer c. If c is nil, it adds the customer.
func (m *Machine) ensureCustomer(user dems.UserID, c *customer) uint32 {
	if c != nil {
		return c.number
	}
	if m.customers.Len() == 0 {
		m.customers.seed = secret(m.sessions.open)
	}

	c = m.customers.add(user, m.generation)
	m.city(user.City).sum.add(c.hash())
	return c.number
}

// openCustomer returns the customer with a number to change, and the sum that has its records. That is
// the customer itself, or a copy if a snapshot shares it.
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

// touchCustomer notes that what a customer sees has changed.
func (m *Machine) touchCustomer(number uint32) { m.closeCustomer(m.openCustomer(number)) }

// forgetIdle forgets the customers with own IDs that the entry has left with nothing. It comes last, so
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
