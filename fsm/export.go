package fsm

import (
	"iter"

	"dems"
	"dems/internal/feature"
)

// Export returns the events of city in chronological order, or those of all cities for the zero City. Each event is
// followed by its bookings, its holds and its waiting list, each oldest first. Before the events come the types that
// managers have added or labelled, and the seating plans.
func (s *Snapshot) Export(city dems.City) iter.Seq[dems.ExportLine] { return s.export(city) }

// Export is Snapshot.Export for a picture, which is cheaper to take and to keep.
func (p *Picture) Export(city dems.City) iter.Seq[dems.ExportLine] { return p.machine.export(city) }

func (s *state) export(city dems.City) iter.Seq[dems.ExportLine] {
	return func(yield func(dems.ExportLine) bool) {
		for _, t := range s.catalogue.types {
			line := dems.ExportLine{Kind: dems.ExportType, Event: dems.EventView{Key: t.id.key()}, Label: t.label}
			if (t.id.isOwn() || t.label != "") && !yield(line) {
				return
			}
		}

		for _, p := range s.plansOf(city) {
			if !yield(dems.ExportLine{Kind: dems.ExportPlan, Plan: p.whole()}) {
				return
			}
		}
		for e := range s.selected(selection{city: city}) {
			if !s.exportEvent(e, yield) {
				return
			}
		}
	}
}

// exportEvent yields the lines of an event, and reports whether more are wanted.
func (s *state) exportEvent(e *event, yield func(dems.ExportLine) bool) bool {
	if !yield(dems.ExportLine{Kind: dems.ExportEvent, Event: e.view()}) {
		return false
	}

	put := func(of seat, line dems.ExportLine) bool {
		line.Event.Key = e.key
		line.Customer = s.userOf(of)
		line.Revision = s.revisionOf(s.orderOf(of))
		line.Split = line.Split && feature.Has(s.Level(), feature.SplitParties)
		return yield(line)
	}

	for g := range s.chainTickets(e).all() {
		line := dems.ExportLine{Kind: dems.ExportBooking, Party: s.partyOf(&g)}
		if feature.Has(s.Level(), feature.Orders) {
			line.Tickets = new(g.appendTicketViews(nil, line.Places))
		}
		if !put(g.seat, line) {
			return false
		}
	}
	for _, h := range e.holds.All() {
		line := dems.ExportLine{Kind: dems.ExportHold, Expires: instant(h.expires), Offer: h.offer}
		line.Party = s.partyOf(new(h.group(e)))
		if !put(h.seat, line) {
			return false
		}
	}

	position := uint32(0)
	for number, w := range e.waits.All() {
		position++
		line := dems.ExportLine{Kind: dems.ExportWait, Position: position, Party: s.waitView(e, number, position).Party}
		if !put(w.seat(), line) {
			return false
		}
	}
	return true
}
