package pages

import (
	"dems"
	"dems/internal/seating"
)

// Expand is the Key.Query that requests a seating plan together with a list of all its seats.
const Expand = "expand=true"

type expandedPlan struct {
	Plan   dems.Plan `json:"plan"`
	Places []place   `json:"places"` // in the same order as the characters of dems.PlaceMap.State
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
