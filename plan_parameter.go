package dems

import (
	"cmp"
	"strings"
)

// The parameters of plans and places. parameter.go has their table, and the others.

// plan returns the plan of the command, or the zero one.
func (c *Command) plan() Plan {
	if c.Plan == nil {
		return Plan{}
	}
	return *c.Plan
}

// parsePlanValue is parseValue for those of these parameters that are given. Catalogue.Parse reads the rows.
func (c *Command) parsePlanValue(p Parameter, text string) (ok bool) {
	if planParameters.Has(p) && c.Plan == nil {
		c.Plan = new(Plan)
	}

	switch p {
	case ParamPlanID:
		c.Plan.ID, ok = ParsePlanID(text)
	case ParamName:
		c.Plan.Name, ok = strings.TrimFunc(text, isBlank), true
	case ParamRows:
		ok = true
	case ParamPlaces:
		c.Places, ok = ParsePlaceList(text)
		c.Seats = cmp.Or(c.Seats, uint32(c.Places.Len()))
		isEmptyChoice := c.Seats == 0 && text != ""
		ok = ok && !isEmptyChoice
	case ParamApart:
		c.Apart, ok = parseFlag(cmp.Or(text, "false"))
	}
	return ok
}

// acceptsPlanValue is accepts for these parameters.
func (c Cities) acceptsPlanValue(command *Command, p Parameter) bool {
	switch p {
	case ParamPlanID:
		id := command.plan().ID
		return id.Valid() && c.allow(id.City())
	case ParamName:
		return validText(command.plan().Name, MaxTitleCharacters, "")
	case ParamRows:
		return checkRows(command.plan().Rows) == nil
	case ParamPlaces:
		return command.Places.CanPick(command.Seats)
	}
	return p == ParamApart
}

// appendPlanValue is appendValue for these parameters, but for the name.
func (c *Command) appendPlanValue(dst []byte, p Parameter) []byte {
	switch {
	case p == ParamPlanID && c.plan().ID.Valid():
		return append(dst, c.Plan.ID...)
	case p == ParamRows && len(c.plan().Rows) > 0:
		return appendList(dst, c.Plan.Rows, (*PlanRow).appendJSON, nil)
	case p == ParamPlaces && c.Places != "":
		return c.Places.appendJSON(dst)
	case p == ParamApart && c.Apart:
		return append(dst, "true"...)
	}
	return dst
}
