package fsm

import (
	"iter"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"

	"github.com/zeebo/xxh3"
)

// A contact is a customer's name and email address. An account is a contact with signIn set, whose owner can sign in by
// email. The canonical address is the normalised form of the email address, which front ends compute, and by which
// accounts are looked up.

// contactTable has the names and addresses of customers. It is independent of customerTable, which forgets customers
// without seats. The numbers of the contacts, and thus their order, are not part of the replicated state.
type contactTable struct {
	packed.Table[contact]
	contactVersions

	// Snapshots do not have the remaining fields.

	byID     packed.Index
	accounts packed.Index // the contacts with signIn, by canonical address
	seed     uint64       // of the hashes in both; see lookupSeed
}

// contactVersions are the log indexes that reads of contacts report as their versions; see findContacts.
type contactVersions struct {
	changed uint64 // of the last change to any contact
	removed uint64 // of the last entry that erased a contact, took an account away from an address, or expired a cutoff
}

// contact is a cluster.Contact in 64 bytes and one string. It is never changed in place, because snapshots share it.
type contact struct {
	// text joins the name in the customer's ID, the name, the email address, and the canonical address. The last is left
	// out if it is just the email address in lowercase.
	text                           string
	idBytes, nameBytes, emailBytes uint8 // the lengths of the first three parts of text

	city          dems.City
	shortNumber   uint16 // of a short customer ID
	signIn        bool
	undeliverable bool
	sinceOffset   uint32 // with sinceIndex, cluster.Contact.AddressSince
	sinceIndex    uint64
	updated       uint64 // in Unix milliseconds
	revision      uint64 // see contactRevision
	addressIndex  uint64 // the revision at which the address or signIn last changed
}

func newContact(c *cluster.Contact) *contact {
	address := c.Address
	if address == lowerASCII(c.Email) {
		address = ""
	}
	return &contact{
		text:    c.Customer.Name + c.Name + c.Email + address,
		idBytes: uint8(len(c.Customer.Name)), nameBytes: uint8(len(c.Name)), emailBytes: uint8(len(c.Email)),
		city: c.Customer.City, shortNumber: c.Customer.Number, signIn: c.SignIn, undeliverable: c.Undeliverable,
		sinceOffset: c.AddressSince.Offset, sinceIndex: c.AddressSince.Index,
		updated: milliseconds(c.UpdatedAt), revision: c.Revision, addressIndex: c.AddressIndex,
	}
}

func (c *contact) id() dems.UserID {
	return dems.UserID{City: c.city, Role: dems.Customer, Number: c.shortNumber, Name: c.text[:c.idBytes]}
}

func (c *contact) name() string { return c.text[c.idBytes:][:c.nameBytes] }

// addresses returns the part of text that follows the name.
func (c *contact) addresses() string { return c.text[c.idBytes:][c.nameBytes:] }

func (c *contact) email() string { return c.addresses()[:c.emailBytes] }

// address returns the canonical address.
func (c *contact) address() string {
	if stored := c.addresses()[c.emailBytes:]; stored != "" {
		return stored
	}
	return lowerASCII(c.email())
}

// lowerASCII returns text with the letters A to Z in lowercase.
func lowerASCII(text string) string {
	var lower []byte
	for i := range len(text) {
		if b := text[i]; b >= 'A' && b <= 'Z' {
			if lower == nil {
				lower = []byte(text)
			}
			lower[i] = b - 'A' + 'a'
		}
	}
	if lower == nil {
		return text
	}
	return string(lower)
}

// view is the inverse of newContact. It returns the zero Contact if the receiver is nil.
func (c *contact) view() cluster.Contact {
	if c == nil {
		return cluster.Contact{}
	}
	return cluster.Contact{
		Contact: dems.Contact{
			Customer: c.id(), Name: c.name(), Email: c.email(), SignIn: c.signIn, Undeliverable: c.undeliverable,
			UpdatedAt: instant(c.updated), Revision: c.revision,
		},
		Address: c.address(), AddressIndex: c.addressIndex, AddressSince: dems.Position{Index: c.sinceIndex, Offset: c.sinceOffset},
	}
}

// revisionsPerEntry is how many contact revisions are reserved for each log entry. Each command of a batch needs its
// own, so it must be at least cluster.MaxStreamCommands.
const revisionsPerEntry = 2048

// contactRevision returns a number that identifies the current command. The log index alone would not, because one batch
// can erase a contact and store another under the same ID.
func (m *Machine) contactRevision() uint64 { return m.index*revisionsPerEntry + uint64(m.executing-1) }

// version returns the index of the last entry that changed c.
func (c *contact) version() uint64 { return c.revision / revisionsPerEntry }

func (c *contact) hash() hash {
	shape := uint64(c.idBytes) | uint64(c.nameBytes)<<8 | uint64(c.emailBytes)<<16
	if c.signIn {
		shape |= 1 << 24
	}
	if c.undeliverable {
		shape |= 1 << 25
	}
	return hashOf(contactSeed, dems.UserID{City: c.city, Number: c.shortNumber}.Order(), xxh3.HashString(c.text), shape,
		c.sinceIndex, uint64(c.sinceOffset), c.updated, c.revision, c.addressIndex)
}

// hash is zero until the first contact is stored, so the lower feature levels keep their digests.
func (v contactVersions) hash() hash {
	if v == (contactVersions{}) {
		return hash{}
	}
	return hashOf(contactVersionsSeed, v.changed, v.removed)
}

func (t *contactTable) recompute(p *pace) (total sum) {
	total.add(t.contactVersions.hash())
	for _, c := range t.All() {
		total.add(c.hash())
		p.count()
	}
	return total
}

// find returns the contact of customer and its number. The contact is nil if there is none.
func (t *contactTable) find(customer dems.UserID) (*contact, uint32) {
	for number := range t.byID.Candidates(hashOfUser(t.seed, customer)) {
		if c := t.Get(number); c != nil && c.id() == customer {
			return c, number
		}
	}
	return nil, 0
}

func (t *contactTable) hashOfAddress(address string) uint64 { return packed.Hash(t.seed, 0, address) }

// accountsOf returns the accounts with a canonical address, in an order that differs between nodes.
func (t *contactTable) accountsOf(address string) iter.Seq[*contact] {
	return func(yield func(*contact) bool) {
		for number := range t.accounts.Candidates(t.hashOfAddress(address)) {
			if c := t.Get(number); c != nil && c.address() == address && !yield(c) {
				return
			}
		}
	}
}

// countAccounts returns how many accounts have the canonical address. It stops counting when the count equals most.
func (t *contactTable) countAccounts(address string, most int) (count int) {
	for range t.accountsOf(address) {
		count++
		if count == most {
			break
		}
	}
	return count
}

func (t *contactTable) addToIndexes(c *contact, number uint32) {
	t.byID.Add(hashOfUser(t.seed, c.id()), number)
	if c.signIn {
		t.accounts.Add(t.hashOfAddress(c.address()), number)
	}
}

// reseed rebuilds the indexes with seed.
func (t *contactTable) reseed(seed uint64, p *pace) {
	t.byID = packed.Index{}
	t.accounts = packed.Index{}
	t.seed = seed
	for number, c := range t.All() {
		t.addToIndexes(c, number)
		p.count()
	}
}

// records returns a copy of t without its indexes. They share memory, copy on write.
func (t *contactTable) records() contactTable {
	t.Share()
	return contactTable{Table: t.Table, contactVersions: t.contactVersions}
}

// recordsAndIndexes is like records, but the copy can be searched.
func (t *contactTable) recordsAndIndexes() contactTable {
	t.Share()
	t.byID.Share()
	t.accounts.Share()
	return *t
}

// setContact replaces the contact of customer with next, or erases it if next is nil.
func (m *Machine) setContact(customer dems.UserID, next *contact) {
	t := &m.contacts
	m.common.remove(t.contactVersions.hash())
	t.changed = m.index

	if former, number := t.find(customer); former != nil {
		m.noteReplacedContact(former, next)
		m.common.remove(former.hash())
		t.Remove(number)
		t.byID.Remove(hashOfUser(t.seed, customer), number)
		if former.signIn {
			t.accounts.Remove(t.hashOfAddress(former.address()), number)
		}
		// A lookup that used to find this contact no longer does, so it cannot take its new version from the contact.
		if next == nil || former.signIn && next.addressIndex != former.addressIndex {
			t.removed = m.index
		}
	}

	if next != nil {
		// The indexes are empty, so their seed can change without a rebuild.
		if t.Len() == 0 {
			t.seed = lookupSeed(m.sessions.open)
		}
		t.addToIndexes(next, t.Add(next))
		m.common.add(next.hash())
	}
	m.common.add(t.contactVersions.hash())
}

// checkContacts checks the contacts and their indexes. Its errors reach logs, so they show only IDs.
func (m *Machine) checkContacts() error {
	t, accounts := &m.contacts, 0
	for number, c := range t.All() {
		m.pace.count()
		if !isUser(c.id(), m.cities) || !isPossibleContact(new(c.view())) || c.version() > t.changed {
			return broken("the contact of %s is impossible", c.id())
		}
		if found, _ := t.find(c.id()); found != c || c.signIn && !t.listsAccount(c, number) {
			return broken("the contact of %s is not found", c.id())
		}
		if c.signIn {
			accounts++
		}
	}

	if t.byID.Len() != t.Len() || t.accounts.Len() != accounts || t.removed > t.changed || t.changed > m.index {
		return broken("%d contacts of version %d are miscounted, or too new", t.Len(), t.changed)
	}
	return nil
}

func (t *contactTable) listsAccount(c *contact, number uint32) bool {
	for candidate := range t.accounts.Candidates(t.hashOfAddress(c.address())) {
		if candidate == number {
			return true
		}
	}
	return false
}
