package importer

import (
	"cmp"

	"dems"
	"dems/internal/field"
	"dems/internal/importing/sheet"
)

// checkEvents rejects the rows whose events are new and lack what a new event needs, and asks about the changes to
// existing events that the user may not intend.
func (p *Plan) checkEvents() {
	for t := range p.validTargets() {
		var problems []*sheet.Problem
		present := p.events.get(t.key)
		isNew := present == nil && p.manages(t.city)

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

		var before *dems.Details
		if present != nil {
			before = present.view().Details
		}
		if problems == nil {
			for _, question := range [...]*sheet.Problem{p.countPast(t.location, t.key, t.end, before), p.checkCloses(t, before)} {
				if question != nil {
					problems = append(problems, question)
				}
			}
		}

		if len(problems) > 0 {
			p.reject(t.index, problems...)
		} else if p.manages(t.city) {
			p.usedTypes[t.key.TypeName] = true
		}
	}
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
	if exists && !p.settleCloses(step, &details, cleared) {
		step.Refusal = &dems.Error{Code: dems.ClosesCannotMove, Detail: dems.ClosesCannotMove.Advice()}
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

	command.Capacity = cmp.Or(command.Capacity, p.claims.get(command.Event).capacity) // see capacityNote
	after := command.Patch.Apply(*present.Details)
	step.Expected, step.Unchanged = dems.Updated, !step.changesCapacity()
	for parameter := range dems.ParameterSet(field.Parameters).All() {
		step.Unchanged = step.Unchanged && after.Text(parameter) == present.Details.Text(parameter)
	}
}
