package client

import (
	"encoding/json/jsontext"
	"encoding/json/v2"

	"dems"
)

// rowBody is a row of a seating plan in a change or an export.
type rowBody struct {
	dems.PlanRow
	Other otherMembers `json:",embed"`
}

func (b *rowBody) row() dems.PlanRow { return b.PlanRow }

func (b rowBody) addOtherMembers(unknown *Unknown, at jsontext.Pointer) {
	unknown.addMembers(at, b.Other)
}

// takePlan decodes a seating plan from members, the remaining JSON fields of a change or an export line, and deletes
// the fields that it has decoded.
func takePlan(members otherMembers, unknown *Unknown) *dems.Plan {
	var (
		plan dems.Plan
		rows []rowBody
	)
	takeMember(members, "planID", &plan.ID)
	takeMember(members, "name", &plan.Name)
	takeMember(members, "rows", &rows)

	// If the drawing has fields from a newer version, decode the known ones, but also leave it in members so that it is
	// reported as unknown. A drawing of null decodes as an empty Drawing.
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
