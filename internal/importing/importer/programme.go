package importer

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/field"
	"dems/internal/importing/sheet"
)

// checkNewEvents rejects the rows whose events are new and lack what a new event needs. It counts the events
// that the other rows put into the past.
func (p *Plan) checkNewEvents() {
	var stillClosing examples
	for t := range p.validTargets() {
		var problems []*sheet.Problem
		isNew := p.events.get(t.key) == nil && p.manages(t.city)

		if isNew && !t.hasCapacity && !t.hasPlan && p.options.Capacity == 0 {
			problem := p.reading.Blame(t.location, "capacity", "",
				"the event is new and needs a capacity: add one to the row, or pass --capacity")
			problem.Fix = &sheet.CapacityFlag
			problems = append(problems, problem)
		}
		if isNew && !t.date.Valid() {
			problem := p.reading.Blame(t.location, "eventID", t.key.ID.Name, "there is no event with this ID, and a new one needs a date")
			problem.Fix = p.reading.DateFlag
			problems = append(problems, problem)
		}

		if len(problems) > 0 {
			p.reject(t.index, problems...)
			continue
		}

		if p.manages(t.city) {
			p.usedTypes[t.key.TypeName] = true
		}
		p.countPast(t.location, t.key, t.end, p.events.get(t.key))
		if p.leavesClosingTime(t, p.events.get(t.key)) {
			stillClosing.add("%s in %s", t.key, t.location)
		}
	}

	if stillClosing.count > 0 {
		p.note("the date changes, but not the time at which sales close, for %s", &stillClosing)
	}
}

// leavesClosingTime reports whether t moves the event present to another day without changing its closing time. present
// is nil if the event is new.
func (p *Plan) leavesClosingTime(t *target, present *packedEvent) bool {
	if present == nil || !t.key.ID.IsOwn() || !t.date.Valid() {
		return false
	}
	before := present.view().Details
	stays := t.closes == before.Closes.UnixMilli() || t.closes == 0 && !p.canMove(before.Closes)
	return t.date != before.Date && !before.Closes.IsZero() && stays
}

// putEvent completes the step of an event row. w is nil only if the row has an ID.
func (p *Plan) putEvent(step *Step, row *sheet.Row, w *wish) {
	command, present := &step.Command, &step.Present
	exists, named := present.Details != nil, w == nil || w.named

	details, cleared := row.Details, row.Zeros
	if !command.Event.ID.IsOwn() {
		details.Date = dems.Date{}
	}

	// An end date that the times imply is stored where it can be, but it is no reason to change an event.
	laterDay := row.LastDay.Compare(row.Details.Date) > 0
	hasOther := exists && present.Details.EndDate.Valid() && present.Details.EndDate != row.LastDay
	switch {
	case laterDay && (hasOther || !exists):
		details.EndDate = row.LastDay
	case row.LastDay.Valid() && hasOther:
		cleared = append(cleared, dems.ParamEndDate)
	}

	// Setting the same seating plan again would reset the event's capacity. The cluster adds the seating plan's
	// categories to those of the row, so the same is done here, before the row is compared with the event.
	if exists && details.Plan == present.Details.Plan {
		details.Plan = ""
	}
	if l := p.layoutAfter(command.Event); l != nil && details.Categories != "" {
		if all, fit := l.addCategories(details.Categories, nil); fit {
			details.Categories = all
		}
	}
	command.Patch = dems.NewPatch(details, cleared...)

	if !exists {
		step.Expected = dems.Created
		if details.Plan == "" && !command.CapacityFollows {
			command.Capacity = cmp.Or(command.Capacity, p.options.Capacity)
		}
		command.If.Absent = !named // somebody may take the ID meanwhile
		return
	}

	after := command.Patch.Apply(*present.Details)
	step.Expected, step.Unchanged = dems.Updated, !step.changesCapacity()
	for parameter := range dems.ParameterSet(field.Parameters).All() {
		step.Unchanged = step.Unchanged && after.Text(parameter) == present.Details.Text(parameter)
	}
}

// seeCancelledEvent takes a row of a programme that a cell calls off.
func (p *Plan) seeCancelledEvent(*sheet.Row) {}

var (
	updateFlag = sheet.Flag{Name: FlagSimilar, Value: string(Update),
		Why: "changes the similar events, whose customers keep their seats; use add instead if they are different events"}
	addFlag = sheet.Flag{Name: FlagSimilar, Value: string(Add),
		Why: "creates new events, and the similar ones stay on sale; use update instead if they are the same, but " +
			"an event cannot change its type, and one with a short ID cannot change its slot: add the new one, then remove " +
			"the old one with --to"}
	// undecidedFlag is offered as a choice, but never advised.
	undecidedFlag = sheet.Flag{Name: FlagSimilar}
)

const mixedSimilarNote = "some similar rows seem to be events that have moved, and others may be new events, but one " +
	"choice applies to the whole file: if they are not all the same kind, import the moved events from a separate file first"

// resemblance says how a row is similar to an event.
type resemblance uint8

const (
	moved       resemblance = iota // it has the event's title, so --similar add would put that show on sale twice
	retitled                       // it may be another show, whose seats --similar update would give to the event's customers
	unmatchable                    // --similar update cannot match it, and leaves it as a problem
	resemblances
)

// similarRows describes all rows that are similar to events, because --similar applies to the whole file.
type similarRows struct {
	has    [resemblances]bool
	groups []*Group
}

func (s *similarRows) isMixed() bool { return s.has[moved] && s.has[retitled] }

// adviseSimilar enters a similar row, and advises the value of --similar that harms none of those rows.
func (p *Problems) adviseSimilar(problem *sheet.Problem, kind resemblance) {
	s := &p.similar
	s.has[kind] = true
	if group := p.groups[keyOf(problem)]; group != nil && !slices.Contains(s.groups, group) {
		s.groups = append(s.groups, group)
	}

	for _, group := range s.groups {
		switch {
		case s.isMixed():
			group.fix = &undecidedFlag
		case s.has[moved]:
			group.fix = &updateFlag
		default:
			group.fix = &addFlag
		}
	}
}
