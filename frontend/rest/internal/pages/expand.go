package pages

import (
	"dems"
	"dems/internal/seating"
)

// Expand is the query of a Key that asks for a plan with each of its places.
const Expand = "expand=true"

type expandedPlan struct {
	Plan   dems.Plan `json:"plan"`
	Places []place   `json:"places"` // in the order of a map's letters
}

type place struct {
	Name        string `json:"place"`
	Category    string `json:"category,omitzero"`
	AisleBefore bool   `json:"aisleBefore,omitzero"`
}

func expand(plan dems.Plan) (*expandedPlan, error) {
	hall, err := seating.Compile(plan.Rows)
	if err != nil {
		return nil, err
	}

	places := make([]place, hall.Len())
	for i := range seating.Place(hall.Len()) {
		places[i] = place{Name: hall.Name(i), Category: hall.CategoryOf(i), AisleBefore: hall.AisleBefore(i)}
	}
	return &expandedPlan{Plan: plan, Places: places}, nil
}
