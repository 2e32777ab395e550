package cluster

import (
	"unicode/utf8"

	"dems"
)

// Contact is a contact as the nodes store it.
type Contact struct {
	dems.Contact
	// Address is the canonical form of Email. Front ends compute it, because punycode depends on Unicode tables.
	Address string
	// AddressIndex is the Revision at which Address or SignIn last changed. An account's token is valid only for one value.
	AddressIndex uint64
	// AddressSince is the last change in the history before the contact got an address. Correcting the address keeps it.
	AddressSince dems.Position
}

// ContactFields encodes or decodes a contact.
func ContactFields(c *Codec, contact *Contact) {
	c.User(&contact.Customer)
	contactTextFields(c, &contact.Name, &contact.Email, &contact.Address)
	c.Flag(&contact.SignIn)
	c.Flag(&contact.Undeliverable)
	c.Time(&contact.UpdatedAt)
	c.Uints(&contact.Revision, &contact.AddressIndex, &contact.AddressSince.Index)
	Integer(c, &contact.AddressSince.Offset, 1<<31-1)
}

func contactTextFields(c *Codec, name, email, address *string) {
	Text(c, name, dems.MaxContactNameBytes)
	Text(c, email, dems.MaxEmailBytes)
	Text(c, address, dems.MaxEmailBytes)
}

// ContactChange is the payload of the operations on contacts.
type ContactChange struct {
	Name, Email string
	Address     string // the canonical form of Email; for dems.MarkUndeliverable, the address that has failed
	SignIn      bool
	KeepsSignIn bool // SignIn is ignored
	If          dems.Precondition
	Before      dems.Date // see dems.ContactWrite
}

// ContactChangeFields encodes or decodes a ContactChange.
func ContactChangeFields(c *Codec, change *ContactChange) {
	contactTextFields(c, &change.Name, &change.Email, &change.Address)
	c.Flag(&change.SignIn)
	c.Flag(&change.KeepsSignIn)
	c.Flag(&change.If.Exists)
	c.Flag(&change.If.Absent)
	c.Uint(&change.If.Revision)
	c.Date(&change.Before)
}

// ContactSearch holds the parameters of a ContactQuery. The first of Text, Before, Address and Customers that is set
// selects the contacts. It has no user, so the front end must check who asks. It must never be logged.
type ContactSearch struct {
	// Text finds the contacts whose name and address contain each of its words, and any that have Address.
	Text string

	// Before finds a page of the contacts that pruning would erase, beginning after the ID After.
	Before dems.Date
	After  dems.UserID

	Address   string        // a canonical address; alone, it finds only accounts
	Customers []dems.UserID // at most dems.MaxPage
}

// Scans reports whether the search has to visit every contact.
func (s *ContactSearch) Scans() bool { return s.Text != "" || s.Before != dems.Date{} }

const (
	maxSearchBytes = dems.MaxEmailBytes * utf8.UTFMax
	minUserBytes   = 6
)

// ContactSearchFields encodes or decodes *search. When c is decoding, it first sets *search to a new ContactSearch.
func ContactSearchFields(c *Codec, search **ContactSearch) {
	s := pointee(c, search)
	Text(c, &s.Text, maxSearchBytes)
	c.Date(&s.Before)
	c.User(&s.After)
	Text(c, &s.Address, dems.MaxEmailBytes)
	List(c, &s.Customers, dems.MaxPage, minUserBytes, (*Codec).User)
}

// FoundContacts is the answer to a ContactQuery.
type FoundContacts struct {
	Contacts []Contact
	More     bool // more contacts match than one answer can have

	Cutoff ProofCutoff // of the address, if the search is for its accounts
}

// cutoffTag is that of FoundContacts.Cutoff.
const cutoffTag Tag = 1

// AppendFoundContacts appends the encoding of found to dst.
func AppendFoundContacts(dst []byte, found *FoundContacts) []byte {
	return Append(dst, found, foundContactsFields)
}

// DecodeFoundContacts is the inverse of AppendFoundContacts.
func DecodeFoundContacts(data []byte) (FoundContacts, error) {
	return Decode(data, "contacts", foundContactsFields)
}

func foundContactsFields(c *Codec, found *FoundContacts) {
	List(c, &found.Contacts, dems.MaxPage, minUserBytes, ContactFields)
	c.Flag(&found.More)

	list := c.Tagged()
	if list.Field(cutoffTag, found.Cutoff != ProofCutoff{}) {
		ProofCutoffFields(c, &found.Cutoff)
	}
	list.End()
}
