package importer

import (
	"cmp"
	"fmt"
	"time"

	"dems"
	"dems/internal/importing/sheet"
	"dems/internal/program/zone"
)

// The closing time of an event follows its start. But a file that was exported before the event was postponed still has
// the old one, which would end sales early and empty the waiting list.

var closesAnswers = []sheet.Flag{
	{Name: FlagCloses, Value: string(MoveCloses), Why: "moves the closing times along with the starts; pass it whenever you " +
		"import this file, until you have corrected its closing times"},
	{Name: FlagCloses, Value: string(KeepCloses), Why: "closes sales at the times in the file, and their waiting lists end then"},
}

// shiftOfStart returns a positive number if t postpones the event with the details before, a negative one if t brings it
// forward, and otherwise 0.
func (t *target) shiftOfStart(before *dems.Details) (shift int) {
	if t.key.ID.IsOwn() && t.date.Valid() {
		shift = t.date.Compare(before.Date)
	}
	if t.startTime != 0 && before.StartTime != 0 {
		shift = cmp.Or(shift, cmp.Compare(t.startTime, before.StartTime))
	}
	return shift
}

// checkCloses returns the question if t changes the start of its event, but repeats the closing time in before, which is
// nil for a new event.
func (p *Plan) checkCloses(t *target, before *dems.Details) *sheet.Problem {
	if before == nil || before.Closes.IsZero() {
		return nil
	}

	moves, repeats := t.shiftOfStart(before) != 0, t.closes == before.Closes.UnixMilli()
	switch choice := p.options.Closes; {
	case moves && repeats && choice == "":
		problem := p.reading.Blame(t.location, "closes", before.Text(dems.ParamCloses), fmt.Sprintf("the start of %s changes, "+
			"but not the time at which its sales close: --closes move moves that time along, --closes keep leaves it", t.key))
		problem.Kind, problem.Answers = "unchanged closes", closesAnswers
		return problem
	case moves && t.closes == 0 && choice == "" && !before.Closes.After(p.options.Today):
		p.note("the sales of %s have closed, and stay closed although its start changes; to reopen them, set closes", t.key)
	case !moves && t.closes != 0 && !repeats && choice == MoveCloses:
		p.note("with --closes move, %s keeps its closing time, which differs from that in %s; to apply the file's time, "+
			"omit the flag", t.key, t.location)
	}
	return nil
}

// settleCloses sets the closing time in details, which the row of step has. cleared are its other changes. It reports false
// if that time should move, but the cluster would not let it.
func (p *Plan) settleCloses(step *Step, details *dems.Details, cleared []dems.Parameter) bool {
	before, id := step.Present.Details, step.Command.Event.ID
	if before.Closes.IsZero() {
		return true
	}

	t := target{key: step.Command.Event, date: details.Date, startTime: details.StartTime}
	direction, isGiven := t.shiftOfStart(before), !details.Closes.IsZero()
	switch p.options.Closes {
	case KeepCloses:
		details.Closes = cmp.Or(details.Closes, before.Closes)
		return true
	case MoveCloses:
		// A time that has not moved with the start is left over from before this move, or an earlier one.
		if isGiven && direction*details.Closes.Compare(before.Closes) > 0 {
			return true
		}
		details.Closes = time.Time{}
	default:
		if isGiven {
			return true
		}
	}

	// Sales that have closed stay closed unless the user says otherwise: the manager may have stopped them on purpose.
	if direction == 0 || !before.Closes.After(p.options.Today) && !isGiven {
		return true
	}

	after := dems.NewPatch(*details, cleared...).Apply(*before)
	location, earliest, latest := p.onClocks(before.Closes)
	shift, fits := dems.ClosingShift(id, before, &after, earliest, latest)

	// The time moves on the city's clocks, so sales that close at the start still do after a move from winter to summer.
	local := before.Closes.In(location)
	details.Closes = time.Date(local.Year(), local.Month(), local.Day(), local.Hour(), local.Minute()+int(shift/time.Minute),
		local.Second(), local.Nanosecond(), location).UTC()
	return shift == 0 || fits && details.Closes.After(p.options.Today) && details.Closes.After(after.Opens)
}

// onClocks returns the time zone of the manager's city, and the earliest and the latest time that its clocks can show at
// moment, as times in UTC. They differ only if the zone is unknown, and location is then UTC.
func (p *Plan) onClocks(moment time.Time) (location *time.Location, earliest, latest time.Time) {
	if name := p.options.Catalogue.Zone(p.options.User.City); p.location == nil && name != "" {
		p.location, _ = zone.Load(name)
	}
	if location = p.location; location == nil {
		return time.UTC, moment.Add(minOffset), moment.Add(maxOffset)
	}
	_, offset := moment.In(location).Zone()
	local := moment.Add(time.Duration(offset) * time.Second)
	return location, local, local
}
