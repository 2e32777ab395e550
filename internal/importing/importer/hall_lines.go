package importer

import (
	"context"
	"maps"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// This file produces the warnings of hall_notes.go for NDJSON. Unlike the rows of a table, several lines may change the
// same event, and an earlier line may upload its seating plan. The lines are therefore simulated in order.

// targetOfLine returns the target of a line that sets the seats of an event in the manager's city, or nil.
func (p *Plan) targetOfLine(row *sheet.Row) *target {
	c := &row.Command
	if c.Op != dems.AddEvent || !p.manages(c.Event.ID.City) {
		return nil
	}

	t := p.targetOf(&sheet.Row{Command: *c, Details: c.Patch.Apply(dems.Details{})})
	if !t.concernsSeats() && !t.hasCapacity {
		return nil
	}
	return &t
}

// seeSeatsOfLine notes the event of a line for noteHallsOfLines.
func (p *Plan) seeSeatsOfLine(row *sheet.Row) {
	t := p.targetOfLine(row)
	if t == nil {
		return
	}

	if p.halls.ofLines == nil {
		p.halls.ofLines = make(map[dems.EventKey]bool)
	}
	p.halls.ofLines[t.key] = p.halls.ofLines[t.key] || t.changesSeats
}

// noteHallsOfLines is like noteHalls, for NDJSON. It only produces warnings, so it stops without an error if the
// layouts exceed Options.MaxKeptBytes. It keeps none of them afterwards.
func (p *Plan) noteHallsOfLines(ctx context.Context, cluster Cluster) error {
	events, mayWarn, err := p.readEventsOfLines(ctx, cluster)
	if err != nil || !mayWarn {
		return err
	}

	keptBytes := p.keptBytes
	err = p.followLines(ctx, cluster, events)
	if p.checkKept() != nil {
		err = nil
	}

	clear(p.halls.layouts)
	p.keptBytes = keptBytes
	return err
}

// readEventsOfLines returns the events that seeSeatsOfLine has noted, with no details but their seating plans and
// categories. mayWarn is false if the lines set only capacities and no event has a seating plan.
func (p *Plan) readEventsOfLines(ctx context.Context, cluster Cluster) (events keyIndex[*packedEvent], mayWarn bool, err error) {
	noted := p.halls.ofLines
	p.halls.ofLines = nil

	query := Query{Events: make(map[dems.EventKey]bool)}
	for key := range noted {
		if p.canRead(key) {
			query.Events[key] = false
		}
	}

	events, mayWarn = make(keyIndex[*packedEvent]), slices.Contains(slices.Collect(maps.Values(noted)), true)
	err = p.readListed(ctx, cluster, query, func(line dems.ExportLine) error {
		if _, isNoted := noted[line.Event.Key]; isNoted && line.Kind == dems.ExportEvent {
			view, details := line.Event, line.Event.Body().Details
			view.Details = &dems.Details{Plan: details.Plan, Categories: details.Categories}
			events.put(pack(view))
			mayWarn = mayWarn || details.Plan != ""
		}
		return nil
	})
	return events, mayWarn, err
}

// followLines adds the warnings for each line, and applies the line to events, so that later lines see its effect.
func (p *Plan) followLines(ctx context.Context, cluster Cluster, events keyIndex[*packedEvent]) error {
	for row, err := range p.reading.Rows() {
		switch {
		case err != nil:
		case p.invalid[row.Index]:
		case row.Command.Op == dems.PutPlan:
			err = p.keepLayout(row.Command.Plan)
		default:
			if t := p.targetOfLine(row); t != nil {
				err = p.followLine(ctx, cluster, t, &row.Command, events)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *Plan) followLine(ctx context.Context, cluster Cluster, t *target, c *dems.Command, events keyIndex[*packedEvent]) error {
	before := viewOrNone(events.get(t.key))
	id := c.Patch.Apply(*before.Details).Plan
	for _, id := range []dems.PlanID{before.Details.Plan, id} {
		if _, isAsked := p.halls.layouts[id]; !isAsked && id != "" && p.manages(id.City()) {
			p.halls.layouts[id] = nil
			if err := p.readLayout(ctx, cluster, id); err != nil {
				return err
			}
		}
	}

	given := c.Patch.Apply(dems.Details{}).Categories
	if given == "" && c.Patch.Changes(dems.ParamCategories) {
		before.Details.Categories = ""
	}

	after := dems.EventView{Key: t.key, Capacity: t.capacity, Details: &dems.Details{Plan: id}}
	after.Details.Categories = p.noteHall(t, &before, id, given)
	former := p.halls.layouts[before.Details.Plan]
	if !t.hasCapacity && !p.liftsCapacity(&before, former, p.halls.layouts[id], after.Details.Categories) {
		after.Capacity, after.CapacityFollows = before.Capacity, before.CapacityFollows
	}
	events.put(pack(after))
	return nil
}
