package client

import (
	"dems"

	"github.com/go-json-experiment/json/jsontext"
)

// rowBody is a line of a plan in a change or in an export.
type rowBody struct {
	dems.PlanRow
	Other otherMembers `json:",embed"`
}

func (b *rowBody) row() dems.PlanRow { return b.PlanRow }

func (b rowBody) addOtherMembers(unknown *Unknown, at jsontext.Pointer) {
	unknown.addMembers(at, b.Other)
}

// takePlan removes the members of a plan from those of a change or of a line of an export.
func takePlan(members otherMembers, unknown *Unknown) *dems.Plan {
	var (
		plan dems.Plan
		rows []rowBody
	)
	takeMember(members, "planID", &plan.ID)
	takeMember(members, "name", &plan.Name)
	takeMember(members, "rows", &rows)

	addOtherMembersOfAll(unknown, "/rows", rows)
	plan.Rows = convert(rows, (*rowBody).row)
	return &plan
}
