package importer

import (
	"context"
	"maps"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// checkRecipients finds the new bookings whose IDs have another person's contact, in an import that stores no contacts.
// An emailed ticket cannot be taken back, so it rejects those rows if mail is on. Otherwise, it only warns.
func (p *Plan) checkRecipients(ctx context.Context, cluster Cluster) error {
	if !p.omitsContacts() {
		return nil
	}

	stored, err := readContacts(ctx, cluster, p.customersToBook())
	if err != nil || len(stored) == 0 {
		return err
	}
	strangers, err := p.findStrangers(stored)
	if err != nil {
		return err
	}

	var misnamed rowList
	for _, g := range strangers {
		if p.options.SendsMail && g.stored.Email != "" && p.options.ContactChanges != Keep {
			p.rejectGuest(g, nil, "this ID has a contact with another name or address, who would get the ticket by email: "+
				"give the row another ID, or correct the contact; --contact-changes keep books it anyway")
		} else {
			misnamed.add(g.rows[0].location)
		}
	}
	if misnamed.count > 0 {
		p.warn("the IDs in these rows have contacts with other names or addresses, under which the guests will be listed: %s", &misnamed)
	}
	p.rejectBrokenParties()
	return nil
}

// customersToBook returns the customers who are not known to have all the bookings that the file has for them.
func (p *Plan) customersToBook() []dems.UserID {
	customers := make(map[dems.UserID]bool)
	for _, guests := range p.booked {
		for customer, state := range guests.all() {
			if !state.booked {
				customers[customer] = true
			}
		}
	}
	return slices.Collect(maps.Keys(customers))
}

// findStrangers returns a guest for each row that differs from its customer's contact in stored. It omits the customers
// who also have a matching row, because their other rows are companions.
func (p *Plan) findStrangers(stored map[dems.UserID]*dems.Contact) ([]*listedGuest, error) {
	reading, err := p.readingWithContacts()
	if err != nil {
		return nil, err
	}

	var strangers []*listedGuest
	matched := make(map[dems.UserID]bool)
	for row, err := range reading.Rows() {
		if err != nil {
			return nil, err
		}

		switch customer := row.Command.Customer; {
		case stored[customer] == nil, row.Cancelled, row.Contact == (sheet.Contact{}), p.invalid[row.Index]:
		case isOtherPerson(row.Contact, stored[customer]):
			strangers = append(strangers, &listedGuest{
				customer: customer, stored: stored[customer], conflict: Differs,
				rows: []guestRow{{location: row.Location, index: row.Index}},
			})
		default:
			matched[customer] = true
		}
	}
	return slices.DeleteFunc(strangers, func(g *listedGuest) bool { return matched[g.customer] }), nil
}

// isOtherPerson compares the addresses if it can, because they decide who gets the ticket, and otherwise the names.
// If it can compare neither, nothing shows that they are the same person.
func isOtherPerson(row sheet.Contact, stored *dems.Contact) bool {
	if row.Address.Canonical != "" && stored.Email != "" {
		return row.Address.Canonical != canonicalAddress(stored)
	}
	return row.Name == "" || fold(row.Name) != fold(stored.Name)
}
