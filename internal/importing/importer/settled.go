package importer

import (
	"cmp"
	"slices"

	"dems"
)

// eventAfter returns the event of w as it will be after the import. It updates only the fields that identify an event.
func (p *Plan) eventAfter(w *wish) *event {
	view := dems.EventView{Key: w.key, Details: new(dems.Details)}
	if before := p.events.get(w.key); before != nil {
		view = before.view()
	}

	details := view.Details
	details.Date, details.StartTime = cmp.Or(w.date, details.Date), cmp.Or(w.start, details.StartTime)
	details.Title, details.Venue = cmp.Or(w.shownTitle, details.Title), cmp.Or(w.venue, details.Venue)
	return newEvent(view)
}

// rejectIfUnsettled rejects all rows of the day d if importing the valid ones would change how any of them is matched
// next time. Otherwise an ambiguous row could be skipped now and imported by the next run, on a guess that nobody has
// seen.
func (p *Plan) rejectIfUnsettled(d day, rows []*wish) {
	inDoubt := slices.IndexFunc(rows, func(w *wish) bool { return p.invalid[w.index] })
	if inDoubt < 0 || p.staysSettled(d, rows) {
		return
	}

	for _, w := range rows {
		if !p.invalid[w.index] {
			p.refuseTitle(w, "held", "it depends on "+rows[inDoubt].location.String()+
				" which event this row is; resolve that one first, or put IDs in an eventID column")
		}
	}
}

// staysSettled matches the rows of a day with the events as they will be, and reports whether the result is the same.
func (p *Plan) staysSettled(d day, rows []*wish) bool {
	next := &Plan{
		file: p.file, reading: p.reading, options: p.options, invalid: make([]bool, len(rows)), unclaimed: p.unclaimed,
		Causes: make(map[int]string), events: make(keyIndex[*packedEvent]), claims: make(keyIndex[*target]),
	}
	isUnclaimed := func(e *event) bool { return !p.isListed(e.Key) }
	m := &dayMatcher{Plan: next, events: p.filter(unpackAll(p.days[d]), isUnclaimed)}

	var again []*wish
	for i, w := range rows {
		if !p.invalid[w.index] {
			m.events = append(m.events, p.eventAfter(w))
		}

		fresh := *w
		fresh.index, fresh.key = i, w.key.WithID(dems.EventID{})
		again = append(again, &fresh)
	}
	for _, e := range m.events {
		next.events.put(pack(e.EventView))
	}

	m.rows = slices.Clone(again)
	m.matchPresent()
	m.rejectChangedTypes()
	return slices.EqualFunc(rows, again, func(w, fresh *wish) bool {
		return p.invalid[w.index] == next.invalid[fresh.index] && w.key == fresh.key
	})
}
