package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// Last season's spreadsheet would bring archived events back, and move this season's events of the same IDs into the
// past, where the next archive voids their tickets. So a plan warns of the former, and asks before the latter. It leaves
// out short IDs, because those of the examples and of older programmes are in the past.

var movePastFlag = sheet.Flag{Name: FlagPast, Value: movePast,
	Why: "moves those events into the past, so that the next archive voids their tickets"}

// pastEvents are the events with custom IDs that a plan would put into the past.
type pastEvents struct {
	created, moved examples

	lines map[dems.EventKey]pastLine // NDJSON lines that may end an event in the past; see countPastLines
}

// examples counts events, and names the first.
type examples struct {
	count int
	first string // the event and its row, for people
}

func (e *examples) add(format string, arguments ...any) {
	e.count++
	if e.count == 1 {
		e.first = fmt.Sprintf(format, arguments...)
	}
}

// String names the first event, and counts the others.
func (e *examples) String() string {
	switch e.count {
	case 1:
		return e.first
	case 2:
		return e.first + ", and 1 more event"
	}
	return fmt.Sprintf("%s, and %d more events", e.first, e.count-1)
}

// ending is what a row says about the last day of an event with a custom ID.
type ending struct {
	lastDay     dems.Date // not valid if the row has no date
	replacesEnd bool      // otherwise an event keeps its endDate
}

type pastLine struct {
	index    int
	location sheet.Location
	ending
}

// notes returns the warnings, the graver one first.
func (e *pastEvents) notes() (notes []string) {
	switch moved := e.moved; {
	case moved.count == 1:
		notes = append(notes, fmt.Sprintf("the import moves the existing event %s into the past, "+
			"where archiving voids its tickets; is this the file of an earlier season?", moved.first))
	case moved.count > 1:
		notes = append(notes, fmt.Sprintf("the import moves %d existing events, such as %s, into the past, "+
			"where archiving voids their tickets; is this the file of an earlier season?", moved.count, moved.first))
	}

	switch created := e.created; {
	case created.count == 1:
		notes = append(notes, fmt.Sprintf("the new event %s is already over; if it was archived, the import "+
			"brings it back", created.first))
	case created.count > 1:
		notes = append(notes, fmt.Sprintf("%d new events are already over, such as %s; if they were archived, the "+
			"import brings them back", created.count, created.first))
	}
	return notes
}

// Over returns how many events with custom IDs the plan would put into the past: new ones that are over, and existing
// ones that are not over and would be. Notes names the first of each kind.
func (p *Plan) Over() int { return p.past.created.count + p.past.moved.count }

// endingOf returns the ending of a row of a table.
func (p *Plan) endingOf(row *sheet.Row) ending {
	details := row.Details
	if row.LastDay.Compare(details.Date) > 0 {
		details.EndDate = row.LastDay
	}
	// The ID is a placeholder: any custom ID makes LastDayOf take the date from details.
	return ending{
		lastDay:     dems.LastDayOf(dems.EventID{Name: "any"}, &details),
		replacesEnd: row.LastDay.Valid() || row.Details.EndDate.Valid(),
	}
}

func (p *Plan) isOver(lastDay dems.Date) bool {
	return lastDay.Valid() && lastDay.Compare(dems.FirstDayNotOver(p.options.Today)) < 0
}

// countPast counts the event of a row if the row puts it into the past. before has its details, or is nil if it is
// new. It returns the question if the row moves an existing event there without the user's consent.
func (p *Plan) countPast(location sheet.Location, key dems.EventKey, end ending, before *dems.Details) *sheet.Problem {
	if !key.ID.IsOwn() || !p.manages(key.ID.City) {
		return nil
	}
	if before == nil {
		if p.isOver(end.lastDay) {
			p.past.created.add("%s in %s", key, location)
		}
		return nil
	}

	details := *before
	if p.isOver(dems.LastDayOf(key.ID, before)) || details.EndDate.Valid() && !end.replacesEnd {
		return nil
	}

	details.EndDate = dems.Date{}
	if !p.isOver(cmp.Or(end.lastDay, dems.LastDayOf(key.ID, &details))) {
		return nil
	}
	if p.options.MovesToPast {
		p.past.moved.add("%s of %s (%s)", key, details.Date, location)
		return nil
	}

	return &sheet.Problem{Location: location, Kind: "into the past", Answers: []sheet.Flag{movePastFlag},
		Cause: fmt.Sprintf("this moves the existing event %s of %s into the past, where archiving voids its tickets; is this "+
			"the file of an earlier season? If the date is correct, pass %s", key, details.Date, &movePastFlag)}
}

// seeLine notes a line of NDJSON after which its event may be over.
func (p *Plan) seeLine(row *sheet.Row) {
	c := &row.Command
	if c.Op != dems.AddEvent || !c.Event.ID.IsOwn() || !p.manages(c.Event.ID.City) {
		return
	}

	details := c.Patch.Apply(dems.Details{})
	end := ending{lastDay: dems.LastDayOf(c.Event.ID, &details), replacesEnd: c.Patch.Changes(dems.ParamEndDate)}
	if onlyClearsEnd := end.replacesEnd && !end.lastDay.Valid(); !onlyClearsEnd && !p.isOver(end.lastDay) {
		return
	}

	if p.past.lines == nil {
		p.past.lines = make(map[dems.EventKey]pastLine)
	}
	earlier := p.past.lines[c.Event]
	end = ending{cmp.Or(end.lastDay, earlier.lastDay), end.replacesEnd || earlier.replacesEnd}
	p.past.lines[c.Event] = pastLine{row.Index, row.Location, end}
}

// countPastLines compares the lines that seeLine has noted with the events of the cluster.
func (p *Plan) countPastLines(ctx context.Context, cluster Cluster) error {
	lines := p.past.lines
	p.past.lines = nil

	query := Query{Events: make(map[dems.EventKey]bool)}
	for key := range lines {
		if p.canRead(key) {
			query.Events[key] = false
		}
	}

	present := make(keyIndex[*packedEvent])
	err := p.readListed(ctx, cluster, query, func(line dems.ExportLine) error {
		if _, isNoted := lines[line.Event.Key]; isNoted && line.Kind == dems.ExportEvent {
			d := line.Event.Body().Details
			when := dems.Details{Date: d.Date, EndDate: d.EndDate, StartTime: d.StartTime, EndTime: d.EndTime}
			present.put(pack(dems.EventView{Key: line.Event.Key, Details: &when}))
		}
		return nil
	})
	if err != nil {
		return err
	}

	byLine := func(a, b dems.EventKey) int { return lines[a].location.Line - lines[b].location.Line }
	for _, key := range slices.SortedFunc(maps.Keys(lines), byLine) {
		var before *dems.Details
		if e := present.get(key); e != nil {
			before = e.view().Details
		}

		line := lines[key]
		if question := p.countPast(line.location, key, line.ending, before); question != nil {
			p.reject(line.index, question)
		}
	}
	return nil
}
