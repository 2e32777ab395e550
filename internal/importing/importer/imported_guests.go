package importer

import (
	"dems"
	"dems/internal/importing/sheet"
)

// importedGuests has the events with guests whose IDs an earlier import has generated. The value says whether the file
// has at least one of those guests.
type importedGuests map[dems.EventKey]bool

// add enters a guest whom the cluster has. inFile are the guests that the file has for the same event.
func (i importedGuests) add(g guest, inFile *guests) {
	if !i[g.event] && sheet.IsGenerated(g.customer) {
		_, i[g.event] = inFile.get(g.customer)
	}
}

// noteImportedGuests warns of a guest list that may have been imported before, with IDs from other columns. Generated
// IDs are hashes, so only the user can know whether these are the same people.
func (p *Plan) noteImportedGuests(imported importedGuests) {
	if p.file.Format == sheet.NDJSON {
		return
	}

	var unmatched examples
	for _, event := range sortedEvents(imported) {
		if !imported[event] {
			unmatched.add("%s", event)
		}
	}
	if unmatched.count > 0 {
		p.note("an earlier import has booked guests under generated IDs (%s), and this file has none of those IDs; "+
			"if they are the same people, identify them by the same columns as before, or they will be booked twice", &unmatched)
	}
}
