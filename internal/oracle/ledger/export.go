package ledger

import (
	"fmt"
	"maps"
	"slices"

	"dems"
)

// load adds a line of an export.
func (l *Ledger) load(line *dems.ExportLine) {
	if line.Revision != 0 {
		l.orderRevisions[orderKey{line.Customer, line.OrderID}] = line.Revision
	}

	key := line.Event.Key
	switch line.Kind {
	case dems.ExportPlan:
		l.putPlan(line.Plan)
	case dems.ExportType:
		l.labels[key.TypeString()] = line.Label
	case dems.ExportEvent:
		e := l.create(key)
		e.capacity = line.Event.Capacity
		e.follows = line.Event.CapacityFollows
		l.revisions[key] = line.Event.Revision
		l.describe(e, line.Event.Body().Details)
	case dems.ExportBooking:
		for i, t := range ticketsOf(line) {
			e := l.event(key)
			e.checkIn(l.issue(e, line.Customer, seatOf(line.Party, i), t.Number), t.CheckedIn, t.Outside)
		}
	case dems.ExportHold:
		l.hold(l.event(key), line.Customer, hold{Party: line.Party, expires: line.Expires, offer: line.Offer})
	case dems.ExportWait:
		l.join(l.event(key), wait{line.Customer, line.Party}, line.Position)
	}
}

// ticketsOf returns the tickets of a booking. Below level 3 it has one, whose number is not known.
func ticketsOf(line *dems.ExportLine) []dems.Ticket {
	if line.Tickets == nil {
		return []dems.Ticket{{}}
	}
	return *line.Tickets
}

// Event returns an event as clients see it, and the zero value if it does not exist.
func (l *Ledger) Event(key dems.EventKey) dems.EventView {
	e := l.events[key]
	if e == nil {
		return dems.EventView{}
	}

	view := dems.EventView{
		Key: key, Capacity: e.capacity, CapacityFollows: e.follows, Booked: uint32(e.booked), Held: uint32(e.held),
		Waiting: uint32(len(e.waits)), Revision: l.revisions[key], CheckedIn: uint32(e.checkedIn),
		Outside: uint32(e.outside), Withheld: e.withheld(),
	}
	if e.details != (dems.Details{}) {
		view.Details = new(e.details)
	}
	if len(e.categories) > 0 {
		view.ByCategory = new(e.byCategory())
	}
	return view
}

func (e *event) byCategory() (views dems.ByCategory) {
	for name := range e.details.Categories.All() {
		views = append(views, dems.CategoryView{
			Name: name, Booked: uint32(e.taken[name].booked), Held: uint32(e.taken[name].held),
			Available: uint32(max(0, e.room(name))),
		})
	}
	return views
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

	for _, p := range l.plans {
		lines = append(lines, dems.ExportLine{Kind: dems.ExportPlan, Plan: &p.Plan})
	}
	for key, e := range l.events {
		lines = append(lines, dems.ExportLine{Kind: dems.ExportEvent, Event: l.Event(key)})
		lines = l.appendSeats(lines, e)
	}
	return lines
}

// appendSeats appends the lines of an event's bookings, holds and waiting-list entries.
func (l *Ledger) appendSeats(lines []dems.ExportLine, e *event) []dems.ExportLine {
	add := func(customer dems.UserID, party dems.Party, line dems.ExportLine) {
		line.Event.Key, line.Customer = e.key, customer
		line.Party = dems.Party{Seats: party.Count(), Category: party.Category, OrderID: party.OrderID}
		line.Places, line.Apart = party.Places, party.Apart && line.Kind == dems.ExportWait
		line.Split, line.TicketTypes = e.hall.splits(party.Places), party.TicketTypes
		line.Revision = l.orderRevisions[orderKey{customer, party.OrderID}]
		lines = append(lines, line)
	}

	for _, b := range e.bookings() {
		var tickets []dems.Ticket
		for _, t := range b.tickets {
			tickets = append(tickets, dems.Ticket{
				Number: t.number, CheckedIn: t.checkedIn, Outside: t.outside, Place: t.place, TicketType: t.kind,
			})
		}
		add(b.customer, b.party(), dems.ExportLine{Kind: dems.ExportBooking, Tickets: &tickets})
	}
	for customer, p := range e.customers {
		for _, h := range p.holds {
			add(customer, h.Party, dems.ExportLine{Kind: dems.ExportHold, Expires: h.expires, Offer: h.offer})
		}
	}
	for i, w := range e.waits {
		add(w.customer, w.Party, dems.ExportLine{Kind: dems.ExportWait, Position: uint32(i + 1)})
	}
	return lines
}

// Differences compares the ledger with an export, and describes each line that only one of them has.
// The order of each event's bookings counts.
func (l *Ledger) Differences(export []dems.ExportLine) []string {
	// Exports have split from level 6 on. No change tells the level, so the export has to show it.
	lines := l.lines()
	if !slices.ContainsFunc(export, func(line dems.ExportLine) bool { return line.Split || line.Event.CapacityFollows }) {
		for i := range lines {
			lines[i].Split = false
		}
	}

	surplus := make(map[string]int)
	l.tally(surplus, lines, 1)
	l.tally(surplus, l.comparable(export), -1)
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

// comparable returns a copy of export in the form that Ledger.lines produces: every line has a seat count, and every
// booking has tickets. It clears the ticket numbers that the ledger cannot know, because changes of level 2 have none.
func (l *Ledger) comparable(export []dems.ExportLine) []dems.ExportLine {
	export = slices.Clone(export)
	for i := range export {
		line := &export[i]
		if line.Customer != (dems.UserID{}) {
			line.Seats = line.Count()
		}
		if line.Revision == 1 && l.orderRevisions[orderKey{line.Customer, line.OrderID}] == 0 {
			line.Revision = 0 // set by the raise to level 4, which is not in the change feed
		}
		if line.Kind != dems.ExportBooking {
			continue
		}

		tickets := slices.Clone(ticketsOf(line))
		e := l.events[line.Event.Key]
		if e != nil && line.OrderID == "" && len(tickets) == 1 && e.ticket(line.Customer, 0) != nil {
			tickets[0].Number = 0
		}
		line.Tickets = &tickets
	}
	return export
}

// tally adds number to counts for each of lines. The key is the line's JSON, plus its position for a booking whose
// position is known.
func (l *Ledger) tally(counts map[string]int, lines []dems.ExportLine, number int) {
	isUnordered := make(map[dems.EventKey]bool)
	for key, e := range l.events {
		isUnordered[key] = !e.knowsOrder()
	}

	booked := make(map[dems.EventKey]int)
	for i := range lines {
		text := lines[i].AppendJSON(nil)
		if lines[i].Kind == dems.ExportBooking && !isUnordered[lines[i].Event.Key] {
			booked[lines[i].Event.Key]++
			text = fmt.Appendf(text, " as booking %d", booked[lines[i].Event.Key])
		}
		counts[string(text)] += number
	}
}
