package fsm

import (
	"dems"
	"dems/cluster"
)

// The state forgets a name or an address immediately, but Raft's log and older snapshots still have it. This file tells
// the node when that is the case. Nothing in it affects the state or any result.

// noteReplacedContact records whether former has a name or an address that next, which may be nil, lacks.
func (m *Machine) noteReplacedContact(former, next *contact) {
	if !next.has(former.name(), former.email()) {
		m.discardsContact = true
	}
}

// noteRejectedContact records whether the rejected change has a name or an address that the contact of customer lacks.
// Nobody could erase that later. It may also belong to a contact that has been erased already.
func (m *Machine) noteRejectedContact(customer dems.UserID, change *cluster.ContactChange) {
	stored, _ := m.contacts.find(customer)
	if !stored.has(change.Name, change.Email) || change.Address != "" && stored.view().Address != change.Address {
		m.discardsContact = true
	}
}

// has reports whether c, which may be nil, has name and email. An empty argument always matches.
func (c *contact) has(name, email string) bool {
	hasName := name == "" || c != nil && c.name() == name
	return hasName && (email == "" || c != nil && c.email() == email)
}

// ContactsChanged returns the index of the last entry that may have changed a contact, or 0.
func (m *Machine) ContactsChanged() uint64 { return m.contacts.changed }

// HasLostAddress reports whether the state still has the hash of an address that an account has lost; see
// cutOffLostAddress.
func (m *Machine) HasLostAddress() bool {
	for _, stored := range m.cutoffs.Scan {
		if stored.Customer == (dems.UserID{}) {
			return true
		}
	}
	return false
}
