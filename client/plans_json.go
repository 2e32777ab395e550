package client

import (
	"dems"

	"github.com/go-json-experiment/json"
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

	// A drawing with a member of a later version stays among the unknown ones, too. Null gives an empty one.
	if value, found := members["drawing"]; found {
		plan.Drawing = new(dems.Drawing)
		if json.Unmarshal(value, plan.Drawing, json.RejectUnknownMembers(true)) == nil {
			delete(members, "drawing")
		} else if json.Unmarshal(value, plan.Drawing) != nil {
			plan.Drawing = nil
		}
	}

	addOtherMembersOfAll(unknown, "/rows", rows)
	plan.Rows = convert(rows, (*rowBody).row)
	return &plan
}
