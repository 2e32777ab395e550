package importer

import (
	"context"
	"fmt"
	"slices"
	"unsafe"

	"dems"
)

// The type is part of an event's key, so a row whose type was corrected matches no event, and would put its show on sale
// a second time. This file compares the rows of new events with the existing events of other types.

// likeness is a set of values that a row and an event are unlikely to share by chance. The other fields are zero.
type likeness struct {
	id           dems.EventID
	date         dems.Date
	start        dems.TimeOfDay
	title, venue string
}

// likenesses returns those of an event or a row on date. id is zero for comparisons with rows that have no ID.
func (i identity) likenesses(id dems.EventID, date dems.Date) (all []likeness) {
	if id.IsOwn() { // such an event can change its title or its date
		all = append(all, likeness{id: id, date: date})
		date = dems.Date{}
	}
	if i.title != "" {
		all = append(all, likeness{id: id, date: date, title: i.title})
	}
	if i.start != 0 && i.venue != "" { // a film and a concert often start at the same time, but not in the same room
		all = append(all, likeness{id: id, date: date, start: i.start, venue: i.venue})
	}
	return all
}

// hashOfID is like hashOf, but ignores the type.
func hashOfID(key dems.EventKey) uint64 { return hashOf(dems.EventKey{ID: key.ID}) }

// keepOtherType keeps an event that no row can claim, if it has the date or the ID of a row.
func (s *eventSearch) keepOtherType(view dems.EventView) error {
	mayMatter := s.dates[view.Start().Date] || s.ids[hashOfID(view.Key)]
	if !mayMatter || !s.manages(view.Key.ID.City) || s.otherTypes.get(view.Key) != nil {
		return nil
	}

	details := view.Body().Details
	view.Details = &dems.Details{Date: details.Date, StartTime: details.StartTime, Title: details.Title, Venue: details.Venue}
	e := pack(view)
	s.otherTypes.put(e)
	s.keptBytes += int(unsafe.Sizeof(*e)) + len(e.details)
	return s.checkKept()
}

// readOtherTypes asks for the ID of each new event under all other types.
func (s *eventSearch) readOtherTypes(ctx context.Context) error {
	var types []dems.EventKey
	for _, builtIn := range dems.EventTypes {
		types = append(types, dems.EventKey{Type: builtIn})
	}
	for _, custom := range s.options.Catalogue.Types {
		key, _ := s.options.Catalogue.ParseType(custom.Name)
		types = append(types, key)
	}

	wanted := make(map[dems.EventKey]bool)
	for _, t := range s.targets {
		// With more than maxListed keys, readListed reads all events anyway.
		if !s.ids[hashOfID(t.key)] || s.events.get(t.key) != nil || len(wanted) > maxListed {
			continue
		}
		for _, other := range types {
			if key := other.WithID(t.key.ID); key != t.key && s.canRead(key) {
				wanted[key] = false
			}
		}
	}
	return s.readListed(ctx, s.cluster, Query{Events: wanted}, s.keep)
}

// indexUnclaimed fills p.unclaimed. All rows must have had their chance to claim an existing event.
func (p *Plan) indexUnclaimed() {
	if p.options.Similar == Add {
		return
	}

	var events []*packedEvent
	for _, index := range []keyIndex[*packedEvent]{p.events, p.otherTypes} {
		for _, e := range index {
			if !p.isListed(e.key) && p.manages(e.key.ID.City) {
				events = append(events, e)
			}
		}
	}
	slices.SortFunc(events, func(a, b *packedEvent) int { return a.key.Compare(b.key) })

	p.unclaimed = make(map[likeness][]*packedEvent)
	for _, packed := range events {
		e := packed.event()
		for _, like := range append(e.likenesses(e.Key.ID, e.day.date), e.likenesses(dems.EventID{}, e.day.date)...) {
			p.unclaimed[like] = append(p.unclaimed[like], packed)
		}
	}
}

// rejectChangedTypes calls rejectChangedType for the rows that have found no event.
func (m *dayMatcher) rejectChangedTypes() {
	for _, w := range m.rows {
		m.rejectChangedType(w)
	}
	m.sweep()
}

// rejectChangedTypesWithIDs calls rejectChangedType for the rows that have the ID of a new event. It reads the rows
// again, because the plan does not keep their titles.
func (p *Plan) rejectChangedTypesWithIDs() error {
	if len(p.unclaimed) == 0 {
		return nil
	}

	for row, err := range p.reading.Rows() {
		if err != nil {
			return err
		}

		key := row.Command.Event
		if p.isImported(key) && p.claims.get(key).index == row.Index && p.events.get(key) == nil {
			p.rejectChangedType(p.newWish(row))
		}
	}
	return nil
}

// rejectChangedType rejects the row of a new event if it is like an event of another type that the file does not list.
func (p *Plan) rejectChangedType(w *wish) {
	if !p.manages(w.city) {
		return
	}

	for _, like := range w.likenesses(w.key.ID, w.date) {
		at := slices.IndexFunc(p.unclaimed[like], func(e *packedEvent) bool { return !e.key.SameType(w.key) })
		if at < 0 {
			continue
		}

		e := p.unclaimed[like][at].event()
		cause := fmt.Sprintf("this row (%s) is similar to %s, with %d of its seats taken: an event's type cannot change, so "+
			"keep the type %s, or add a new event and then remove the old one, moving its bookings; --similar add creates "+
			"the new one", w, e, e.Booked+e.Held, e.Key.TypeString())

		p.refuse(&w.target, "eventType", w.key.TypeString(), "other type", cause, addAnswer...)
		return
	}
}
