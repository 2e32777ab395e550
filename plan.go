package dems

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"dems/internal/seating"

	"github.com/go-json-experiment/json"
)

// PlanID identifies a plan. It is formed as an own ID of an event is, as in TOR:main.
type PlanID string

// ParsePlanID parses a city, a colon and a name, in either case.
func ParsePlanID(text string) (PlanID, bool) {
	id, valid := ParseEventID(text)
	if !valid || !id.IsOwn() {
		return "", false
	}
	return PlanID(id.String()), true
}

// Valid reports whether the ID is canonical.
func (p PlanID) Valid() bool { return p.City().Valid() && validEventName(string(p[len("TOR:"):])) }

// City returns the city of the plan, or the zero City for a malformed ID.
func (p PlanID) City() City {
	if len(p) < len("TOR:") || p[3] != ':' {
		return City{}
	}
	return City{p[0], p[1], p[2]}
}

// Plan is the numbered seats of a hall, which are called places. Its rows are shared, so they must not be changed.
type Plan struct {
	ID     PlanID    `json:"planID"`
	Name   string    `json:"name,omitzero"`
	Places uint32    `json:"places"`        // their number; only answers have it
	Rows   []PlanRow `json:"rows,omitzero"` // from front to back; lists of plans leave them out

	// Drawing needs level 6, and lists of plans leave it out. In a put, nil keeps the drawing if the places are
	// unchanged, and an empty one removes it.
	Drawing *Drawing `json:"drawing,omitzero"`
}

// PlanRow is one line of a plan. A further line of the same section and row continues that row.
type PlanRow struct {
	Section  string `json:"section,omitzero"`
	Row      string `json:"row,omitzero"`
	Category string `json:"category,omitzero"` // either all lines of a plan have one, or none
	Places   string `json:"places"`            // from left to right: labels, ranges, and | for an aisle, as in "9,7,5 | 1-4"
	Rank     uint32 `json:"rank,omitzero"`     // lower ones are sold first; 0 means 1
}

// PlaceMap says which places of an event are free.
type PlaceMap struct {
	Plan  PlanID `json:"plan"`
	State string `json:"state"` // a letter for each place, line by line: . free, x taken, # blocked
}

// Validate returns an *Error that names the first mistake in the rows or the drawing of the plan.
func (p *Plan) Validate() error {
	if refusal := checkRows(p.Rows); refusal != nil {
		return refusal
	}

	layout, err := seating.Compile(p.Rows)
	if err != nil {
		return newError(MalformedRequest, err.Error())
	}

	if !p.Drawing.IsEmpty() && len(p.Drawing.Positions) != layout.Len() {
		return Errorf(MalformedRequest, "The drawing has %d positions, and the rows have %d places; give one for each place.",
			len(p.Drawing.Positions), layout.Len())
	}
	return p.checkDrawing()
}

// rowsBytes returns the least size of rows in JSON.
func rowsBytes(rows []PlanRow) (size int) {
	for _, row := range rows {
		size += len(`{"places":""},`) + len(row.Section) + len(row.Row) + len(row.Category) + len(row.Places)
	}
	return size
}

// checkRows checks what package seating does not: the size of a plan, and the names of its categories.
func checkRows(rows []PlanRow) *Error {
	for i, row := range rows {
		if row.Category != "" && !ValidCategory(row.Category) {
			return newError(MalformedRequest, fmt.Sprintf("Line %d of rows: %s", i+1, wrongCategory))
		}
		if row.Rank > MaxPlaces {
			return newError(MalformedRequest, fmt.Sprintf("Line %d of rows: %s", i+1, wrongRank))
		}
	}

	if len(rows) == 0 || rowsBytes(rows) > MaxPlanBytes {
		return newError(MalformedRequest, wrongRows)
	}
	return nil
}

// parseRows gives the plan the rows of a JSON list, and checks the whole plan.
func (p *Plan) parseRows(text string) error {
	if err := json.Unmarshal([]byte(text), &p.Rows, json.RejectUnknownMembers(true)); err != nil {
		return explainRows(err)
	}
	for i := range p.Rows {
		p.Rows[i].Category = foldCategory(p.Rows[i].Category)
	}
	return p.Validate()
}

// explainRows returns the refusal of rows that could not be decoded. It names the line and its field, if it can.
func explainRows(err error) error {
	var path []string
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		path = slices.Collect(wrong.JSONPointer.Tokens())
	}
	if len(path) < 2 {
		return newError(MalformedRequest, wrongRows)
	}

	at, _ := strconv.Atoi(path[0])
	switch {
	case errors.Is(err, json.ErrUnknownName):
		return Errorf(MalformedRequest, "Line %d of rows has an unknown field %.40q. %s", at+1, path[1], wrongRows)
	case path[1] == "rank":
		return Errorf(MalformedRequest, "Line %d of rows: %s", at+1, wrongRank)
	}
	return Errorf(MalformedRequest, "Line %d of rows: %s must be a JSON string.", at+1, path[1])
}

func (r *PlanRow) appendJSON(dst []byte) []byte {
	members := appendTextMember(nil, "section", r.Section)
	members = appendTextMember(members, "row", r.Row)
	members = appendTextMember(members, "category", r.Category)
	members = appendTextMember(members, "places", r.Places)
	if r.Rank != 0 {
		members = appendNumberMember(members, "rank", uint64(r.Rank))
	}
	return appendObject(dst, members)
}
