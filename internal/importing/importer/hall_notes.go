package importer

import (
	"cmp"
	"fmt"
	"strings"

	"dems"
	"dems/internal/feature"
	"dems/internal/importing/sheet"
	"dems/internal/seating"
)

// This file has the warnings about an event's seats that import shares with demsctl event add.

// CountedNote returns a warning about the categories for which plan has no numbered seats, or "" if there are none.
func CountedNote(id dems.PlanID, plan *seating.Plan, categories dems.Categories) string {
	var counted []string
	for name := range categories.All() {
		if _, hasPlaces := plan.Category(name); !hasPlaces {
			counted = append(counted, name)
		}
	}
	if counted == nil {
		return ""
	}
	return fmt.Sprintf("the seating plan %s has no numbered seats for %s, so those seats are unnumbered, like a "+
		"standing area; for guests who need a numbered seat, such as children, use a ticket type instead", id, strings.Join(counted, ", "))
}

// UnsoldNote returns a warning if a fixed capacity is below the number of seats in plan and categories, or else "".
// plan may be nil.
func UnsoldNote(capacity uint32, plan *seating.Plan, categories dems.Categories) string {
	seats := plan.SeatsWithin(categories.All())
	if capacity >= seats {
		return ""
	}

	return fmt.Sprintf("the fixed capacity of %d leaves %d of %d seats unsold; set the capacity to auto to calculate "+
		"it from the seating plan and the categories",
		capacity, seats-capacity, seats)
}

// LiftedNote returns a warning that a seating plan raises a fixed capacity from stated to now, or "" if now is not
// higher.
func LiftedNote(stated, now uint32) string {
	if now <= stated {
		return ""
	}
	return fmt.Sprintf("the capacity of %d is now calculated from the seating plan, so %d seats are on sale; to "+
		"keep the limit, specify the capacity %[1]d together with the plan",
		stated, now)
}

// noteHalls warns of what the event rows do to categories and capacities.
func (p *Plan) noteHalls() {
	for t := range p.validTargets() {
		if t.concernsSeats() {
			before := viewOrNone(p.events.get(t.key))
			p.noteHall(t, &before, cmp.Or(p.halls.named[t.index], before.Details.Plan), p.halls.quotas[t.index])
		}
	}
}

func (t *target) concernsSeats() bool { return t.changesSeats || t.capacity != 0 }

// viewOrNone returns the view of e, or an empty one if e is nil.
func viewOrNone(e *packedEvent) dems.EventView {
	if e == nil {
		return dems.EventView{Details: new(dems.Details)}
	}
	return e.view()
}

// noteHall adds the warnings for the row t. id is the event's seating plan after the row, and given has the row's
// categories, or is "". It returns the categories that the event has afterwards.
func (p *Plan) noteHall(t *target, before *dems.EventView, id dems.PlanID, given dems.Categories) dems.Categories {
	l, former := p.halls.layouts[id], p.halls.layouts[before.Details.Plan]
	if id != "" && l == nil { // the row will be rejected
		return before.Details.Categories
	}

	categories, replaced := given, (*layout)(nil)
	if categories == "" {
		categories, replaced = before.Details.Categories, former
	}
	categories, _ = l.addCategories(categories, replaced)
	if note := CountedNote(id, l.plan(), categories); l != nil && t.changesSeats && note != "" {
		p.note("%s", note)
	}
	if note := p.capacityNote(t, before, former, l, categories); note != "" {
		p.note("%s: %s", t.key, note)
	}
	return categories
}

// capacityNote returns the warning about the event's capacity after the row t, or "". former is the event's layout
// before the row; l and categories are what it has afterwards. It sets t.capacity if more seats would go on sale without it.
func (p *Plan) capacityNote(t *target, before *dems.EventView, former, l *layout, categories dems.Categories) string {
	switch {
	case t.capacity != 0 && l == nil: // categories may well share a capacity
		return ""
	case t.capacity != 0:
		return UnsoldNote(t.capacity, l.plan(), categories)
	case t.hasCapacity || before.Capacity == 0 || before.CapacityFollows:
		return ""
	case p.liftsCapacity(before, former, l, categories):
		seats := l.plan().SeatsWithin(categories.All())
		if p.file.Format == sheet.NDJSON || seats <= before.Capacity { // a line is sent as it is
			return LiftedNote(before.Capacity, seats)
		}
		t.capacity = before.Capacity // below feature level 11, the cluster keeps it only if the command repeats it
	}
	return UnsoldNote(before.Capacity, l.plan(), categories)
}

// liftsCapacity reports whether replacing the layout former with l makes the event's capacity automatic. categories are
// those that the event has afterwards.
func (p *Plan) liftsCapacity(before *dems.EventView, former, l *layout, categories dems.Categories) bool {
	if l == nil || l == former {
		return false
	}
	onSaleBefore := former.plan().SeatsWithin(before.Details.Categories.All())
	return p.isLifted(int(before.Capacity), int(onSaleBefore), int(l.plan().SeatsWithin(categories.All())))
}

// isLifted reports whether a fixed capacity becomes automatic when a new layout changes the number of seats on sale from
// before to after. The capacity of a new event is 0.
func (p *Plan) isLifted(capacity, before, after int) bool {
	isKept := capacity != 0 && capacity < after && feature.Has(p.options.Catalogue.Level, feature.KeptCapacity)
	return capacity >= before && !isKept
}
