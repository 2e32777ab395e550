package importer

import (
	"context"

	"dems"
	"dems/internal/importing/sheet"
)

// Releases before 0.13.0 have used another system's number, such as that of an attendee, as the customer ID. So at an
// event of that time, the customer TORC:243 may be the guest of the row with the number 243, or a customer of the shop.

// matchNumbers decides the guests whom such a release has booked. matchPeople asks about the uncertain ones.
func (p *Plan) matchNumbers(ctx context.Context, cluster Cluster) error {
	var customers []dems.UserID
	for g := range p.roster.open() {
		if p.hasBookedNumber(g) {
			customers = append(customers, g.written)
		}
	}
	if len(customers) == 0 {
		return nil
	}
	if err := p.readContacts(ctx, cluster, customers); err != nil {
		return err
	}

	for _, e := range p.roster.events {
		isOldList := p.wasImportedByNumber(e)
		for _, g := range e.guests {
			// Such a release has not seen the rows that were added after it.
			isOldList = isOldList && !sheet.IsGenerated(g.customer)
			if !g.isOpen() || !p.hasBookedNumber(g) {
				continue
			}

			switch stored := p.roster.contacts[g.written]; {
			case stored != nil && g.hasContact():
				if g.resembles(stored) {
					p.claimGuest(g, g.written)
				}
			case isOldList && !(p.storesContacts() && g.hasContact() && p.stateOf(guest{g.event, g.written}).booked):
				p.claimGuest(g, g.written) // with a contact, a mistake would give this guest the tickets of another
			}
		}
	}
	return nil
}

// hasBookedNumber reports whether the customer with the number of g may be the guest of g.
func (p *Plan) hasBookedNumber(g *listedGuest) bool {
	number := guest{g.event, g.written}
	return g.source == sheet.OthersNumber && p.isInherited(g.event) && p.isKnown(number) && p.mayClaim(g, g.written)
}

// wasImportedByNumber reports whether the first of the guests of e, or half of them, have bookings under their numbers.
func (p *Plan) wasImportedByNumber(e *eventGuests) bool {
	coming, booked := 0, 0
	for _, g := range e.guests {
		isBooked := p.hasBookedNumber(g) || g.customer == g.written
		if isBooked && coming == 0 {
			return true
		}
		if isBooked {
			booked++
		}
		if isBooked || len(g.rows) > 0 {
			coming++
		}
	}
	return 2*booked >= coming
}

// mayBeNumberOf reports whether only the user can know if the customer with the number of g is that guest. A contact
// with another name and address shows that it is not, unless other rows of the list are booked under their numbers.
func (p *Plan) mayBeNumberOf(g *listedGuest, isOldList bool) bool {
	return p.hasBookedNumber(g) && (isOldList || !isStranger(g.Contact, p.roster.contacts[g.written]))
}
