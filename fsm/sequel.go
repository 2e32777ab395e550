package fsm

import (
	"cmp"
	"slices"
	"time"

	"dems"
	"dems/cluster"

	"github.com/zeebo/xxh3"
)

// Sequel is what other data shows about the revocations and erasures that followed a state. It is taken from a stored
// state, from log entries, or from both, and is much smaller than a state, because two states may not fit into memory.
//
// The data may be of any cluster: the same one, one that was restored or rolled back from it, or an unrelated one.
// Machine.Missed finds out how much the two have in common. The zero Sequel shows nothing.
type Sequel struct {
	// Cluster is the ID of the cluster that the data is of.
	Cluster cluster.ID
	// Origin is the index of the backup from which that cluster was restored, or 0 if there is none or it is unknown.
	Origin uint64
	// IsSameLog says that the data is known to be of the log from which the state for Missed results.
	IsSameLog bool

	revocations []cluster.Revocation
	erasures    []loggedErasure
	needs       uint64 // see Needs

	// The remaining fields describe the state of SetState. index is 0 without one.

	index, lastBooking uint64
	hasLostContacts    bool
	codes              codeKeys
	ancestry           []cluster.Digest
	oldestFact         factMark
	nodes              []registration
	contacts           []contactMark // sorted by customer
}

// loggedErasure is an eraseContact command in a log. It may have failed.
type loggedErasure struct {
	index     uint64
	at        time.Time
	customer  dems.UserID
	condition dems.Precondition
	before    dems.Date // set by pruning
}

func (e *loggedErasure) isConditional() bool {
	return e.condition.Absent || e.condition.Revision != 0 || e.before != dems.Date{}
}

// contactMark identifies one revision of a contact.
type contactMark struct {
	customer                      dems.UserID
	revision, updated, sinceIndex uint64
	name, address                 uint64 // hashes
}

func (c *contact) mark() contactMark {
	return contactMark{c.id(), c.revision, c.updated, c.sinceIndex, xxh3.HashString(c.name()), xxh3.HashString(c.address())}
}

// storedBy returns an index by which c existed, although it may have changed since.
func (c *contact) storedBy() uint64 {
	if c.addressIndex != 0 {
		return c.addressIndex / revisionsPerEntry
	}
	return c.version()
}

// factMark identifies a fact. Unrelated clusters don't have one with the same position and the same time.
type factMark struct {
	id dems.Position
	at uint64
}

// oldestFact returns the first fact of the history, or zero if there is none.
func (m *Machine) oldestFact() factMark {
	oldest := &m.history.Open
	if len(m.history.Sealed) > 0 {
		oldest = &m.history.Sealed[0]
	}
	if oldest.Records == 0 {
		return factMark{}
	}
	return factMark{oldest.First, milliseconds(oldest.Began)}
}

// AddRevocations adds revocations to s.
func (s *Sequel) AddRevocations(revocations ...cluster.Revocation) {
	s.revocations = append(s.revocations, revocations...)
}

// AddEntry adds the revocation or the erasures in data, the log entry at index, without executing it. It ignores an
// entry that cannot be decoded.
func (s *Sequel) AddEntry(index uint64, data []byte) {
	entry, err := cluster.DecodeEntry(data)
	if err != nil {
		return
	}
	if entry.Kind == cluster.RevocationEntry {
		s.AddRevocations(entry.Revocation)
	}
	if entry.Change.Kind == cluster.Raise {
		s.needs = max(s.needs, index)
	}

	for i := range entry.Batch.Commands {
		command := &entry.Batch.Commands[i]
		if command.Op != dems.EraseContact {
			continue
		}
		change, err := cluster.Decode(*command.Payload, "contact", cluster.ContactChangeFields)
		if err != nil || permitContactChange(command, &change) != dems.OK {
			continue
		}
		erasure := loggedErasure{index, command.Time, command.Customer, change.If, change.Before}
		s.erasures = append(s.erasures, erasure)
		if erasure.isConditional() {
			s.needs = max(s.needs, index)
		}
	}
}

// Needs returns the index that the state for SetState should have reached, according to the entries that were added.
// Only such a state shows whether their conditional erasures succeeded, and from which clusters theirs descends.
func (s *Sequel) Needs() uint64 { return s.needs }

// SetState adds the state of m to s, which keeps no large part of it.
func (s *Sequel) SetState(m *Machine) {
	s.AddRevocations(m.Revocations()...)
	s.index = m.index
	s.lastBooking = m.lastBooking
	s.hasLostContacts = m.contacts.removed != 0
	s.codes = m.codes
	s.ancestry = m.Ancestry()
	s.oldestFact = m.oldestFact()
	s.nodes = slices.Clone(m.registry.nodes)
	s.Cluster = cmp.Or(s.Cluster, m.topology.Cluster)

	s.contacts = make([]contactMark, 0, m.contacts.Len())
	for _, c := range m.contacts.All() {
		s.contacts = append(s.contacts, c.mark())
	}
	slices.SortFunc(s.contacts, func(a, b contactMark) int { return a.customer.Compare(b.customer) })
}

// markOf returns the contact that the state of s has for the customer of c, and reports whether there is one.
func (s *Sequel) markOf(c *contact) (mark contactMark, found bool) {
	byCustomer := func(mark contactMark, customer dems.UserID) int { return mark.customer.Compare(customer) }
	at, found := slices.BinarySearchFunc(s.contacts, c.id(), byCustomer)
	if found {
		mark = s.contacts[at]
	}
	return mark, found
}

// has reports whether the state of s has c at the same revision.
func (s *Sequel) has(c *contact) bool {
	theirs, _ := s.markOf(c)
	return theirs == c.mark()
}

// IsEmpty reports whether s shows no revocation and no erasure, whichever state it is compared with.
func (s *Sequel) IsEmpty() bool {
	return len(s.revocations) == 0 && len(s.erasures) == 0 && !s.hasLostContacts
}

// Missed returns the revocations and erasures that sequels show and m lacks.
func (m *Machine) Missed(sequels ...*Sequel) (missed CarryOver) {
	for _, s := range sequels {
		missed.Revocations = append(missed.Revocations, s.revocations...)
		missed.Contacts = append(missed.Contacts, m.erasedIn(s)...)
	}
	return m.Outstanding(missed)
}

// MissedBefore returns the erasures that m lacks, and that only earlier show. Those are the sequels of data that restores
// have set aside, newest first, and current is that of the data which has replaced them.
//
// Newer data has the last word, because an operator may have undone a revocation or an erasure on purpose. So an erasure
// counts only if all newer states are known, and lack the contact, as after the restore of a backup that was too old.
func (m *Machine) MissedBefore(current *Sequel, earlier ...*Sequel) (missed CarryOver) {
	newer := []*Sequel{current}
	for _, s := range earlier {
		for _, c := range m.contactsAt(m.erasedIn(s)) {
			mayKeep := func(later *Sequel) bool {
				_, found := later.markOf(c)
				return found || later.index == 0
			}
			if !slices.ContainsFunc(newer, mayKeep) {
				missed.Contacts = append(missed.Contacts, c.revision)
			}
		}
		newer = append(newer, s)
	}
	return missed
}

// erasedIn returns the revisions of the contacts of m that s has erased. When in doubt, it leaves a contact alone: an
// operator can erase it again, but nobody could bring it back.
func (m *Machine) erasedIn(s *Sequel) (revisions []uint64) {
	shared := m.sharedWith(s)
	if shared == 0 && !m.isRelatedTo(s) {
		return nil // the same customer ID may be another person there
	}

	// Only an erasure removes a contact from a state.
	for _, c := range m.contacts.All() {
		if s.hasLostContacts && c.storedBy() <= min(shared, s.index) && s.lacks(c) {
			revisions = append(revisions, c.revision)
		}
	}

	for i := range s.erasures {
		erasure := &s.erasures[i]
		c, _ := m.contacts.find(erasure.customer)
		switch {
		case c == nil, erasure.index <= shared: // m has executed it, so c was stored afterwards
		case shared < m.index && milliseconds(erasure.at) <= c.updated: // the indexes of different logs can't be compared
		case m.hasSucceeded(erasure, c, s):
			revisions = append(revisions, c.revision)
		}
	}
	return revisions
}

// lacks reports whether the state of s has no contact for the customer of c, or one that was stored after c was erased.
func (s *Sequel) lacks(c *contact) bool {
	theirs, found := s.markOf(c)
	if !found {
		return true
	}
	// A correction keeps sinceIndex. It changes only if the contact has had no address in between.
	own := c.mark()
	return c.email() != "" && theirs.sinceIndex != own.sinceIndex && theirs.name != own.name && theirs.address != own.address
}

// hasSucceeded reports whether erasure has erased c in the cluster of s.
func (m *Machine) hasSucceeded(erasure *loggedErasure, c *contact, s *Sequel) bool {
	switch {
	case erasure.index <= s.index && s.has(c): // it was only a retry, whose result was replayed
		return false
	case !erasure.isConditional():
		return true
	case erasure.index <= s.index:
		return s.lacks(c)
	}
	// A gap in the log or a bug keeps the entry from being executed, so the condition is tried on the known revisions.
	holds := erasure.condition.Holds(c.revision) || erasure.condition.Revision > c.revision
	return holds && (erasure.before == dems.Date{} || erasure.before.Valid() && m.isPrunable(c, erasure.before))
}

// isRelatedTo reports whether m and s are of the same cluster, or have a common ancestor.
func (m *Machine) isRelatedTo(s *Sequel) bool {
	ancestry := m.Ancestry()
	hasSameFirstKey := len(ancestry) > 0 && len(s.ancestry) > 0 && ancestry[0] == s.ancestry[0]
	// A restore drops the key of a cluster that has issued no ticket, but keeps its history.
	hasSameFirstFact := s.oldestFact != factMark{} && s.oldestFact == m.oldestFact()
	return m.isSameCluster(s) || hasSameFirstKey || hasSameFirstFact
}

func (m *Machine) isSameCluster(s *Sequel) bool {
	return m.topology.HasID() && m.topology.Cluster == s.Cluster
}

// sharedWith returns an index up to which the logs of m and s have the same entries. It may be too low.
func (m *Machine) sharedWith(s *Sequel) (index uint64) {
	mayContinue := s.index >= m.index && (m.isSameCluster(s) || s.Origin >= m.index && m.isRelatedTo(s))
	if s.IsSameLog || mayContinue && !m.hasDivergedFrom(s) {
		return m.index
	}

	// A revision has the index of its entry, and no other log has one with the same time in milliseconds.
	for _, c := range m.contacts.All() {
		if s.has(c) {
			index = max(index, c.version())
		}
	}
	return index
}

// hasDivergedFrom reports whether the state of s shows that it doesn't continue m, as after a rollback. It would
// then lack contacts that it has never had.
func (m *Machine) hasDivergedFrom(s *Sequel) bool {
	// Each leader has its own salt, so another log has another code for the same ticket number.
	last := m.lastBooking
	if s.lastBooking < last || s.codes.markOf(last) != m.codes.markOf(last) || s.codes.keyOf(last).secret != m.codes.keyOf(last).secret {
		return true
	}

	// A node registers at each start, including the one after a rollback.
	for i := range s.nodes {
		theirs := &s.nodes[i]
		isKnown := func(own registration) bool { return own.index == theirs.index && own.Time.Equal(theirs.Time) }
		if theirs.index <= m.index && !slices.ContainsFunc(m.registry.nodes, isKnown) {
			return true
		}
	}

	for _, theirs := range s.contacts {
		c, _ := m.contacts.find(theirs.customer)
		if theirs.revision/revisionsPerEntry <= m.index && (c == nil || c.mark() != theirs) {
			return true
		}
	}
	return false
}
