package importer

import (
	"context"

	"dems"
	"dems/internal/importing/sheet"
)

// Releases before 0.13.0 have used another system's number, such as that of an attendee, as the customer ID. So the
// customer TORC:243 may be the guest of the row with the number 243, or a customer of the shop.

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
		e.hasOldNumbers = p.wasImportedByNumber(e)
		for _, g := range e.guests {
			if !g.isOpen() || !p.hasBookedNumber(g) {
				continue
			}

			switch stored := p.roster.contacts[g.written]; {
			case stored != nil && g.hasContact():
				if g.resembles(stored) {
					p.claimGuest(g, g.written)
				}
			case e.hasOldNumbers && p.isInherited(e.key) && !(p.storesContacts() && g.hasContact() && p.stateOf(g.as(g.written)).booked):
				p.claimGuest(g, g.written) // with a contact, a mistake would give this guest the tickets of another
			}
		}
	}
	return nil
}

// hasBookedNumber reports whether the customer with the number of g may be the guest of g.
func (p *Plan) hasBookedNumber(g *listedGuest) bool {
	number := g.as(g.written)
	return g.source == sheet.OthersNumber && p.isKnown(number) && p.mayClaim(g, g.written)
}

// wasImportedByNumber reports whether half of the guests of e are known under their numbers, or the two at either end of
// the list. At a new event, which can have such guests from an export, one guest is not enough.
func (p *Plan) wasImportedByNumber(e *eventGuests) bool {
	var isKnown []bool
	known := 0
	for _, g := range e.guests {
		hasNumber := p.hasBookedNumber(g) || g.source == sheet.OthersNumber && g.customer == g.written
		if hasNumber {
			known++
		}
		if hasNumber || g.isComing {
			isKnown = append(isKnown, hasNumber)
		}
	}

	last := len(isKnown) - 1
	if known < 2 {
		return known == 1 && last < 2 && p.isInherited(e.key)
	}
	return 2*known >= len(isKnown) || isKnown[0] && isKnown[1] || isKnown[last-1] && isKnown[last]
}

// mayBeNumberOf reports whether only the user can know if the customer with the number of g, a guest of e, is that guest.
// isProven says that other rows are booked under their numbers. Otherwise, a stranger's contact shows that she is not.
func (p *Plan) mayBeNumberOf(g *listedGuest, e *eventGuests, isProven bool) bool {
	isPlausible := (e.hasOldNumbers || p.isInherited(e.key)) && !isStranger(g.Contact, p.roster.contacts[g.written])
	return p.hasBookedNumber(g) && (isProven || isPlausible)
}
