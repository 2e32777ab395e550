package importer

import (
	"fmt"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
)

// namesakes collects the rows that get the generated ID of an earlier row, although they may be other people.
type namesakes struct {
	distinction *sheet.Distinction // nil if no column tells rows apart
	rows        rowList
}

// warning returns "" if there are no such rows.
func (n *namesakes) warning() string {
	if n.rows.count == 0 {
		return ""
	}
	return fmt.Sprintf("these rows get the same ID as an earlier row, and add no seat, although the column %s tells them apart: %s; "+
		"if they are different people, also pass %s; if the list is already imported, put these rows in a separate file, and "+
		"identify them by that column alone", sheet.Excerpt(n.distinction.Heading), &n.rows, &n.distinction.Flag)
}

// rejectSharedID rejects a row that has the ID of g, but describes another person.
func (p *Plan) rejectSharedID(row *sheet.Row, g *listedGuest) {
	remedy, fix := "give them different IDs", p.reading.MorePeople()
	if len(p.knownPeople) > 0 {
		// Another column would also change the IDs of the guests who are already booked.
		fix = nil
		p.sharesImportedID = true
		if others := without(p.reading.PeopleThatDiffer(row.Contact, g.Contact), p.knownPeople); len(others) > 0 {
			remedy = "move the new guest to " + separateFile(others)
		}
	}

	p.reject(row.Index, &sheet.Problem{
		Location: row.Location, Value: g.customer.String(), Kind: "shared ID", Fix: fix,
		Cause: fmt.Sprintf("%s has the same customer ID, but another name or address, so the two would become one guest: "+
			"if they are different people, %s; otherwise, remove the outdated row", g.rows[0].location, remedy),
	})
}

// rejectGuestsBookedSeparately rejects the rows that would store an imported guest's contact under another guest's ID.
// That happens if a separate file is imported again with the columns of the main list.
func (p *Plan) rejectGuestsBookedSeparately(absent map[trait][]*dems.Contact) {
	if p.options.ContactChanges == Apply {
		return
	}

	for _, g := range p.listed {
		isKept := g.conflict != "" && p.options.ContactChanges == Keep
		writesContact := (g.setsName() || g.setsAddress()) && !isKept
		if !writesContact || g.KeepsID || g.conflict == SimilarGuest {
			continue
		}
		other := p.bookedSeparately(g, absent)
		if other == nil {
			continue
		}

		p.sharesImportedID = true
		g.conflict = "" // there is nothing to confirm
		p.rejectRowsOf(g, "booked separately", nil, fmt.Sprintf("this guest already has the ID %s, and would replace another guest: "+
			"import this guest's rows with the same person columns as before", other.Customer))
	}
}

// bookedSeparately returns the contact under which g has a booking at an event where g's ID has one too, or nil.
func (p *Plan) bookedSeparately(g *listedGuest, absent map[trait][]*dems.Contact) *dems.Contact {
	for _, row := range g.rows {
		state, _ := p.booked[row.event].get(g.customer)
		found := absent[trait{row.event, fold(g.Name), g.Address.Canonical}]
		if state.booked && len(found) > 0 && g.isIdenticalTo(found[0]) {
			return found[0]
		}
	}
	return nil
}

// separateFile explains how to add guests to an imported list whose columns cannot tell them from its other guests. Without
// --similar add, they could be taken for corrections of those guests.
func separateFile(people []sheet.Flag) string {
	return fmt.Sprintf("a separate file, and for that file replace the person columns with %s %s", joinFlags(people), &otherGuestFlag)
}

func joinFlags(flags []sheet.Flag) string {
	var words []string
	for _, flag := range flags {
		words = append(words, flag.String())
	}
	return strings.Join(words, " ")
}
