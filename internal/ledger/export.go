package ledger

import (
	"fmt"
	"maps"
	"slices"

	"dems"
)

// load adds a line of an export.
func (l *Ledger) load(line *dems.ExportLine) {
	key := line.Event.Key
	switch line.Kind {
	case dems.ExportType:
		l.labels[key.TypeString()] = line.Label
	case dems.ExportEvent:
		e := l.create(key)
		e.capacity, e.details = line.Event.Capacity, line.Event.Body().Details
		l.revisions[key] = line.Event.Revision
	case dems.ExportBooking:
		l.book(l.event(key), line.Customer)
	case dems.ExportHold:
		l.hold(l.event(key), line.Customer, hold{line.Expires, line.Offer})
	case dems.ExportWait:
		l.join(l.event(key), line.Customer, line.Position)
	}
}

// Event returns an event as clients see it, and the zero value if it does not exist.
func (l *Ledger) Event(key dems.EventKey) dems.EventView {
	e := l.events[key]
	if e == nil {
		return dems.EventView{}
	}

	view := dems.EventView{
		Key: key, Capacity: e.capacity, Booked: uint32(len(e.bookings)), Held: uint32(len(e.holds)),
		Waiting: uint32(len(e.waits)), Revision: l.revisions[key],
	}
	if e.details != (dems.Details{}) {
		view.Details = new(e.details)
	}
	return view
}

// lines returns the state as an export. Types, events and holds are in any order.
func (l *Ledger) lines() []dems.ExportLine {
	var lines []dems.ExportLine
	for name, label := range l.labels {
		of := dems.EventView{Key: dems.KeyOf(name, dems.EventID{})}
		if of.Key.Type == dems.OwnType || label != "" {
			lines = append(lines, dems.ExportLine{Kind: dems.ExportType, Event: of, Label: label})
		}
	}

	for key, e := range l.events {
		lines = append(lines, dems.ExportLine{Kind: dems.ExportEvent, Event: l.Event(key)})

		of := dems.EventView{Key: key}
		for _, customer := range e.bookings {
			lines = append(lines, dems.ExportLine{Kind: dems.ExportBooking, Event: of, Customer: customer})
		}
		for customer, h := range e.holds {
			lines = append(lines, dems.ExportLine{
				Kind: dems.ExportHold, Event: of, Customer: customer, Expires: h.expires, Offer: h.offer,
			})
		}
		for i, customer := range e.waits {
			lines = append(lines, dems.ExportLine{
				Kind: dems.ExportWait, Event: of, Customer: customer, Position: uint32(i + 1),
			})
		}
	}
	return lines
}

// Differences compares the ledger with an export, and describes each line that only one of them has.
// The order of each event's bookings counts.
func (l *Ledger) Differences(export []dems.ExportLine) []string {
	surplus := make(map[string]int)
	tally(surplus, l.lines(), 1)
	tally(surplus, export, -1)
	maps.DeleteFunc(surplus, func(_ string, count int) bool { return count == 0 })

	var differences []string
	for _, text := range slices.Sorted(maps.Keys(surplus)) {
		if surplus[text] > 0 {
			differences = append(differences, "the export lacks "+text)
		} else {
			differences = append(differences, "only the export has "+text)
		}
	}
	return differences
}

// tally adds a number to the count of each line.
func tally(counts map[string]int, lines []dems.ExportLine, number int) {
	booked := make(map[dems.EventKey]int)
	for i := range lines {
		text := lines[i].AppendJSON(nil)
		if lines[i].Kind == dems.ExportBooking {
			booked[lines[i].Event.Key]++
			text = fmt.Appendf(text, " as booking %d", booked[lines[i].Event.Key])
		}
		counts[string(text)] += number
	}
}
