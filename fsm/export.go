package fsm

import (
	"iter"

	"dems"
)

// Export returns the events of a city in chronological order, or those of all cities for the zero
// City. Each is followed by its bookings, holds and waits, these in the order in which they were made.
func (s *Snapshot) Export(city dems.City) iter.Seq[dems.ExportLine] { return s.export(city) }

// Export is Snapshot.Export for a picture, which is cheaper to take and to keep.
func (p *Picture) Export(city dems.City) iter.Seq[dems.ExportLine] { return p.machine.export(city) }

func (s *state) export(city dems.City) iter.Seq[dems.ExportLine] {
	return func(yield func(dems.ExportLine) bool) {
		merge(s.seek(city, 0, 0), func(e *event) bool { return e.export(yield) })
	}
}

// export yields the lines of an event, and reports whether more are wanted.
func (e *event) export(yield func(dems.ExportLine) bool) bool {
	more := yield(dems.ExportLine{Kind: dems.ExportEvent, Event: e.view()})
	put := func(line dems.ExportLine) bool {
		line.Event.Key = e.key
		more = more && yield(line)
		return more
	}

	e.bookings.Scan(func(_ uint64, user dems.UserID) bool {
		return put(dems.ExportLine{Kind: dems.ExportBooking, Customer: user})
	})
	e.holds.Scan(func(_ uint64, h hold) bool {
		expires := instant(h.expires)
		return put(dems.ExportLine{Kind: dems.ExportHold, Customer: h.user, Expires: expires, Offer: h.offer})
	})

	position := uint32(0)
	e.waits.Scan(func(_ uint64, user dems.UserID) bool {
		position++
		return put(dems.ExportLine{Kind: dems.ExportWait, Customer: user, Position: position})
	})
	return more
}
