package importer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
)

// A generated ID is a hash, so a corrected name or address gives a guest a second ID, and a second seat. This file
// compares the guests who are new to an event with the imported ones that the file no longer has.

// trait is a name or an address of a guest at an event.
type trait struct {
	event         dems.EventKey
	name, address string
}

// traitsOf returns the traits of a guest, the most specific first.
func traitsOf(event dems.EventKey, name, address string) []trait {
	all := []trait{{event, fold(name), address}, {event: event, address: address}, {event: event, name: fold(name)}}
	return slices.DeleteFunc(all, func(t trait) bool { return t.name == "" && t.address == "" })
}

var (
	sameGuestFlag = sheet.Flag{Name: FlagSimilar, Value: string(Update),
		Why: "a guess: treats these rows as corrections, so the guests keep their IDs and seats; use add instead if they are " +
			"other people, who need their own seats"}
	otherGuestFlag = sheet.Flag{Name: FlagSimilar, Value: string(Add),
		Why: "a guess: books these rows as additional guests; use update instead if they are corrections"}
)

// readAbsentGuests reads the contacts of the imported guests whom the file lacks.
func (p *Plan) readAbsentGuests(ctx context.Context, cluster Cluster) (err error) {
	var customers []dems.UserID
	for _, list := range p.imported.events {
		customers = append(customers, list.absent...)
	}
	p.imported.contacts, err = readContacts(ctx, cluster, customers)
	return err
}

// absentByTrait indexes the contacts that readAbsentGuests has read.
func (p *Plan) absentByTrait() map[trait][]*dems.Contact {
	absent := make(map[trait][]*dems.Contact)
	for event, list := range p.imported.events {
		for _, customer := range list.absent {
			if stored := p.imported.contacts[customer]; stored != nil {
				for _, t := range traitsOf(event, stored.Name, canonicalAddress(stored)) {
					absent[t] = append(absent[t], stored)
				}
			}
		}
	}
	return absent
}

// findCorrectedGuests returns the existing ID for each generated one that is known to be the same guest. It rejects the
// rows for which only the user can know that.
func (p *Plan) findCorrectedGuests(absent map[trait][]*dems.Contact) map[dems.UserID]dems.UserID {
	same, rivals := make(map[dems.UserID]dems.UserID), make(map[*dems.Contact]int)
	recognised := make(map[*dems.Contact]bool)
	similar := make(map[*listedGuest][]*dems.Contact)
	for _, g := range p.listed {
		found := p.similarGuests(g, absent)
		if len(found) == 0 {
			continue
		}

		rivals[found[0]]++
		if g.isIdenticalTo(found[0]) && !recognised[found[0]] { // a relative in an earlier row must not cost the guest their ID
			recognised[found[0]] = true
			same[g.customer] = found[0].Customer
		} else if p.options.Similar != Add {
			similar[g] = found
		}
	}

	for _, g := range p.listed {
		switch found := similar[g]; {
		case found == nil:
		case p.options.Similar == Update && len(found) == 1 && rivals[found[0]] == 1:
			same[g.customer] = found[0].Customer
		default:
			p.rejectSimilarGuest(g, found[0])
		}
	}
	return same
}

// isIdenticalTo reports whether g has the name and the address of stored. This is how a corrected file is recognised the
// next time, when the contact has been corrected too.
func (g *listedGuest) isIdenticalTo(stored *dems.Contact) bool {
	return g.Address.Typed != "" && g.Address.Canonical == canonicalAddress(stored) && fold(g.Name) == fold(stored.Name)
}

// similarGuests returns the absent guests who have the most in common with g, if g would get a new booking.
func (p *Plan) similarGuests(g *listedGuest, absent map[trait][]*dems.Contact) []*dems.Contact {
	if len(absent) == 0 || g.KeepsID {
		return nil
	}

	var found []*dems.Contact
	for _, row := range g.rows {
		if state, _ := p.booked[row.event].get(g.customer); state.booked { // another ID would book this row again
			return nil
		}
		for _, t := range traitsOf(row.event, g.Name, g.Address.Canonical) {
			if found == nil {
				found = absent[t]
			}
		}
	}
	return found
}

func (p *Plan) rejectSimilarGuest(g *listedGuest, other *dems.Contact) {
	g.conflict = SimilarGuest
	g.stored = other

	fix, choices := &otherGuestFlag, "--similar update treats the row as a correction, --similar add books another guest"
	switch list := p.imported.events[g.rows[0].event]; {
	case p.options.Similar == Update:
		fix, choices = nil, "several guests match, so first correct the stored contact to be the same as the row"
	case list != nil && list.isInFile: // it is a new version of the same list
		fix = &sameGuestFlag
	}
	p.rejectGuest(g, fix, fmt.Sprintf("this guest has the name or the address of %s, who is booked but is not in the file: %s",
		other.Customer, choices))
}

// noteAbsentGuests warns of imported guests whose IDs the file lacks, and lists the rows that may be the same people.
func (p *Plan) noteAbsentGuests() error {
	if !p.imported.differs {
		return nil
	}

	for row, err := range p.reading.Rows() {
		if err != nil {
			return err
		}
		event := p.eventOf(row)
		state, isWanted := p.booked[event].get(row.Command.Customer)
		if list := p.imported.events[event]; list != nil && isWanted && !state.booked && !row.Cancelled && !p.invalid[row.Index] {
			list.added.add(row.Location)
		}
	}

	for _, event := range sortedEvents(p.imported.events) {
		list := p.imported.events[event]
		if len(list.absent) == 0 {
			continue
		}

		p.noteKeptSeats(event, list.absent)
		if list.added.count > 0 {
			p.note("these rows are new guests of %s: %s; if one has only a corrected name or address, that guest gets a second "+
				"seat, so cancel the old booking in the guest list, or as in: demsctl cancel %[1]s --customer %[3]s",
				event, &list.added, list.absent[0])
		}
	}
	return nil
}

func (p *Plan) noteKeptSeats(event dems.EventKey, absent []dems.UserID) {
	p.note("these guests of %s are no longer in the file or no longer coming, but keep their seats: %s", event, p.describeAbsent(absent))
}

// describeAbsent lists the first of the absent guests. Only a preview has their names, because the notes of a
// scheduled import end up in a log.
func (p *Plan) describeAbsent(absent []dems.UserID) string {
	showsNames := p.options.DryRun && !p.options.HidesNames

	var texts []string
	for _, customer := range absent[:min(len(absent), maxListedGuests)] {
		text := customer.String()
		if stored := p.imported.contacts[customer]; showsNames && stored != nil && stored.Name != "" {
			text += " " + sheet.Excerpt(stored.Name)
		}
		texts = append(texts, text)
	}

	if len(absent) > len(texts) {
		return strings.Join(texts, ", ") + " and others"
	}
	return strings.Join(texts, ", ")
}

// rowList counts rows, and lists the first ones.
type rowList struct {
	count int
	first []string
}

func (l *rowList) add(location sheet.Location) { l.addText(location.String()) }

// addGuest adds the first row of g with the customer ID, for advice that needs the ID.
func (l *rowList) addGuest(g *listedGuest) {
	l.addText(fmt.Sprintf("%s (%s)", g.rows[0].location, g.storedID()))
}

func (l *rowList) addText(text string) {
	l.count++
	if l.count <= maxListedGuests {
		l.first = append(l.first, text)
	}
}

func (l *rowList) String() string {
	if more := l.count - len(l.first); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(l.first, ", "), more)
	}
	return strings.Join(l.first, ", ")
}
