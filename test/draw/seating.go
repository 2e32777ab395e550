package draw

import (
	"fmt"
	"strings"

	"pgregory.net/rapid"

	"dems"
)

// section draws a name with characters that JSON, HTML and spreadsheets treat specially.
func section(t *rapid.T) string {
	return rapid.SampledFrom([]string{"", "Stalls", `="東" <é>\`}).Draw(t, "section")
}

// Places draws so many different places.
func Places(t *rapid.T, count uint32) dems.PlaceList {
	places, section := make([]string, count), section(t)
	for i := range places {
		places[i] = fmt.Sprintf("%s/A/%d", section, i+1)
	}
	return dems.NewPlaceList(places...)
}

// Place draws one place.
func Place(t *rapid.T) string { return string(Places(t, 1)) }

// maybePlaces draws the places of some seats, or none.
func maybePlaces(t *rapid.T, seats uint32) dems.PlaceList {
	return Maybe(t, "places", func(t *rapid.T) dems.PlaceList { return Places(t, seats) })
}

// PlanID draws the ID of a plan.
func PlanID(t *rapid.T) dems.PlanID {
	return dems.PlanID(City(t).String() + ":" + eventNames.Draw(t, "plan"))
}

// Plan draws a plan as answers have it.
func Plan(t *rapid.T) dems.Plan {
	category := Maybe(t, "category", Category)
	return dems.Plan{ID: PlanID(t), Name: strings.TrimSpace(Maybe(t, "name", Text)), Places: 9, Rows: []dems.PlanRow{
		{Section: section(t), Row: "A", Category: category, Places: "5,3,1 | 2,4"},
		{Section: section(t), Category: category, Places: "4-1", Rank: rapid.Uint32Range(0, 3).Draw(t, "rank")},
	}}
}

func placeMap(t *rapid.T) *dems.PlaceMap {
	return &dems.PlaceMap{Plan: PlanID(t), State: rapid.StringMatching("[.x#]{1,9}").Draw(t, "state")}
}
