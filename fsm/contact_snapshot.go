package fsm

import (
	"cmp"
	"slices"

	"dems/cluster"
	"dems/internal/feature"
)

// This file writes and reads the contacts in a snapshot. Restore calls the take methods, which store a record in the
// machine. ReadOutline calls passContact, which only hashes it.

func contactVersionsFields(c *cluster.Codec, v *contactVersions) { c.Uints(&v.changed, &v.removed) }

// writeContacts writes the contacts in the order of their revisions, which are unique.
func (o *snapshotWriter) writeContacts(t *contactTable) {
	if t.changed == 0 {
		return
	}
	o.record(contactVersionsBlock, func(c *cluster.Codec) { contactVersionsFields(c, &t.contactVersions) })

	type numbered struct {
		revision uint64
		number   uint32
	}
	all := make([]numbered, 0, t.Len())
	for number, c := range t.All() {
		all = append(all, numbered{c.revision, number})
	}
	slices.SortFunc(all, func(a, b numbered) int { return cmp.Compare(a.revision, b.revision) })

	for _, next := range all {
		if o.err != nil {
			return
		}
		record := t.Get(next.number).view()
		o.record(contactBlock, func(c *cluster.Codec) { cluster.ContactFields(c, &record) })
	}
}

func (in *snapshotReader) takeContactVersions(c *cluster.Codec) error {
	t := &in.machine.contacts
	isRepeated := t.changed != 0
	contactVersionsFields(c, &t.contactVersions)
	if isRepeated || t.changed == 0 || !feature.Has(in.level, feature.Contacts) {
		return bad("impossible versions of contacts at level %d", in.level)
	}

	// Seed the indexes with the hash of the snapshot so far. Users cannot predict it, and so cannot choose addresses
	// that collide.
	t.seed = in.hasher.Sum64()
	return nil
}

func (in *snapshotReader) readContact(c *cluster.Codec) (*contact, error) {
	var record cluster.Contact
	cluster.ContactFields(c, &record)
	if record.Revision <= in.lastContact || !record.Customer.IsCustomer() || in.machine.contacts.changed == 0 {
		return nil, bad("the contact of %s is out of order", record.Customer)
	}

	in.lastContact = record.Revision
	return newContact(&record), nil
}

func (in *snapshotReader) takeContact(c *cluster.Codec) error {
	read, err := in.readContact(c)
	if t := &in.machine.contacts; err == nil {
		t.addToIndexes(read, t.Add(read))
	}
	return err
}

func (in *outlineReader) passContact(c *cluster.Codec) error {
	read, err := in.readContact(c)
	if err == nil {
		in.passed.add(read.hash())
	}
	return err
}
