package importer

import (
	"context"
	"iter"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// ContactCounts summarises the outcomes for the contacts in a file. It counts customers, not rows.
type ContactCounts struct {
	Created     int `json:"created"`
	Updated     int `json:"updated"`
	Unchanged   int `json:"unchanged"`
	Kept        int `json:"kept"`        // left as they are by --contact-changes keep
	Unconfirmed int `json:"unconfirmed"` // their rows are problems
}

// ContactChange is a contact as the import would store it. It is only for a preview, and must not be logged.
type ContactChange struct {
	sheet.Location
	Customer      dems.UserID  `json:"customerID"`
	Outcome       dems.Outcome `json:"outcome"`
	Name          string       `json:"name,omitzero"`
	Email         string       `json:"email,omitzero"`
	SignIn        bool         `json:"signIn,omitzero"`
	PreviousName  string       `json:"previousName,omitzero"`
	PreviousEmail string       `json:"previousEmail,omitzero"`
	Conflict      Conflict     `json:"conflict,omitzero"`

	Revision    uint64 `json:"-"` // of the stored contact, or 0
	Unconfirmed bool   `json:"-"` // it is not stored with the present options
}

// ContactReport is the part of a report that is about contacts.
type ContactReport struct {
	ContactCounts
	Changes []ContactChange `json:"changes,omitzero"`
}

// contactFate is what an import does with a listedGuest.
type contactFate uint8

const (
	contactWritten contactFate = iota
	contactUnchanged
	contactKept
	contactUnconfirmed
	contactSkipped // together with the rest of a party
)

func (p *Plan) fateOf(g *listedGuest) contactFate {
	switch {
	case !p.isConfirmed(g):
		return contactUnconfirmed
	case !p.hasValidRow(g):
		return contactSkipped
	case g.conflict != "" && p.options.ContactChanges == Keep:
		return contactKept
	case g.setsName() || g.setsAddress():
		return contactWritten
	}
	return contactUnchanged
}

// change returns the contact of g after the import. An empty cell keeps the stored value.
func (g *listedGuest) change() ContactChange {
	c := ContactChange{Customer: g.customer, Outcome: dems.Created, Conflict: g.conflict}
	if stored := g.stored; stored != nil {
		c.Outcome = dems.Updated
		c.Revision = stored.Revision
		c.SignIn = stored.SignIn
		c.Name, c.PreviousName = stored.Name, stored.Name
		c.Email, c.PreviousEmail = stored.Email, stored.Email
	}

	if g.setsName() {
		c.Name = g.Name
	}
	if g.setsAddress() {
		c.Email = g.Address.Typed
		c.SignIn = g.AddressIsInID && !g.isBorrowed // any other ID may be somebody else's in the next file
	}
	return c
}

// ContactChanges returns the contacts that the import stores, and those that await a confirmation, in the file's order.
func (p *Plan) ContactChanges() iter.Seq[ContactChange] {
	return func(yield func(ContactChange) bool) {
		for _, g := range p.listed {
			change, fate := g.change(), p.fateOf(g)
			change.Location = p.locate(g)
			change.Unconfirmed = fate == contactUnconfirmed
			if (fate == contactWritten || change.Unconfirmed) && !yield(change) {
				return
			}
		}
	}
}

// ContactCounts returns the expected counts, or nil if the import stores no contacts.
func (p *Plan) ContactCounts() *ContactCounts {
	if !p.storesContacts() {
		return nil
	}

	counts := new(ContactCounts)
	for _, g := range p.listed {
		switch p.fateOf(g) {
		case contactWritten:
			counts.done(g.stored == nil)
		case contactUnchanged:
			counts.Unchanged++
		case contactKept:
			counts.Kept++
		case contactUnconfirmed:
			counts.Unconfirmed++
		}
	}
	return counts
}

func (c *ContactCounts) done(isNew bool) {
	if isNew {
		c.Created++
	} else {
		c.Updated++
	}
}

// sendContacts stores the contacts. It must precede the bookings, because a ticket is emailed only to a customer who
// had an address when it was booked.
func (p *Plan) sendContacts(ctx context.Context, sender Sender, tally *Tally) error {
	tally.Contacts = p.ContactCounts()
	if tally.Contacts == nil {
		return nil
	}
	tally.Contacts.Created, tally.Contacts.Updated = 0, 0

	written := slices.DeleteFunc(slices.Clone(p.listed), func(g *listedGuest) bool { return p.fateOf(g) != contactWritten })
	for some := range slices.Chunk(written, contactsAtOnce) {
		writes := make([]dems.ContactWrite, len(some))
		for i, g := range some {
			c := g.change()
			writes[i] = dems.ContactWrite{
				Customer: c.Customer, Name: c.Name, Email: c.Email, SignIn: &c.SignIn, IfAbsent: g.stored == nil, IfRevision: c.Revision,
			}
		}

		codes, err := sender.WriteContacts(ctx, writes)
		for i, code := range codes {
			if code == "" {
				tally.Contacts.done(writes[i].IfAbsent)
			} else if err == nil {
				err = p.contactFailure(some[i], code)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// contactsAtOnce keeps a request within its size limit, even if JSON has to escape every character of the names.
const contactsAtOnce = 256

// contactFailure returns the error that stops an import. Booking g anyway could send the ticket to another person.
func (p *Plan) contactFailure(g *listedGuest, code string) error {
	return dems.Errorf(dems.PreconditionFailed, "The contact of %s (%s) was rejected with %s, so nobody was booked. "+
		"If somebody has changed it during the import, import the file again.", g.customer, p.locate(g), code)
}
