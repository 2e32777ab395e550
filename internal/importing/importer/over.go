package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// Last season's spreadsheet would bring archived events back, so a plan warns of new events that are over. It leaves out
// short IDs, because those of the examples and of older programmes are in the past.

// pastEvents are the events with own IDs that a plan would create although they are over.
type pastEvents struct {
	count int
	first string // the row and the event, for people

	lines map[dems.EventKey]sheet.Place // of NDJSON that put such events, until it is known which are new
}

func (e *pastEvents) add(place sheet.Place, key dems.EventKey) {
	if e.count++; e.count == 1 {
		e.first = fmt.Sprintf("%s in %s", key, place)
	}
}

// notes returns the warning, if there is one.
func (e *pastEvents) notes() []string {
	switch e.count {
	case 0:
		return nil
	case 1:
		return []string{fmt.Sprintf("the new event %s is over already; if it was archived, the import brings it back", e.first)}
	}
	return []string{fmt.Sprintf("%d new events are over already, such as %s; if they were archived, the import brings them back",
		e.count, e.first)}
}

// Over returns how many events with own IDs the plan would create although they are over. Notes names the first.
func (p *Plan) Over() int { return p.past.count }

// lastDayOf returns the last day that the event of a row has with an own ID.
func lastDayOf(row *sheet.Row) dems.Date {
	stated := dems.LastDayOf(dems.EventID{Name: "any"}, &row.Details)
	if row.LastDay.Compare(stated) > 0 {
		return row.LastDay
	}
	return stated
}

func (p *Plan) isOver(lastDay dems.Date) bool {
	return lastDay.Valid() && lastDay.Compare(dems.FirstDayNotOver(p.options.Today)) < 0
}

// seeLine notes a line of NDJSON that puts an event which is over.
func (p *Plan) seeLine(row *sheet.Row) {
	c := &row.Command
	if c.Op != dems.AddEvent || !c.Event.ID.IsOwn() || !p.manages(c.Event.ID.City) {
		return
	}
	if details := c.Patch.Apply(dems.Details{}); !p.isOver(dems.LastDayOf(c.Event.ID, &details)) {
		return
	}

	if p.past.lines == nil {
		p.past.lines = make(map[dems.EventKey]sheet.Place)
	}
	p.past.lines[c.Event] = row.Place
}

// countPastLines counts the lines that seeLine has noted, and whose events the cluster does not have.
func (p *Plan) countPastLines(ctx context.Context, cluster Cluster) error {
	query := Query{Events: make(map[dems.EventKey]bool)}
	for key := range p.past.lines {
		if p.canRead(key) {
			query.Events[key] = false
		}
	}

	err := p.readListed(ctx, cluster, query, func(line dems.ExportLine) error {
		delete(p.past.lines, line.Event.Key)
		return nil
	})
	if err != nil {
		return err
	}

	byLine := func(a, b dems.EventKey) int { return p.past.lines[a].Line - p.past.lines[b].Line }
	for _, key := range slices.SortedFunc(maps.Keys(p.past.lines), byLine) {
		p.past.add(p.past.lines[key], key)
	}
	p.past.lines = nil
	return nil
}
