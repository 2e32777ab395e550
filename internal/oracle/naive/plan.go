// Package naive is a second implementation of the rules for numbered seats, for the model that judges the state
// machine. It is meant to be obviously right, and not to be fast: places are names, and every question searches the
// whole plan. It shares no code with the state machine or with package seating on purpose, and starts no goroutine.
package naive

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dems"
)

// Plan is the places of a hall, line by line. An event without a plan has the nil one.
type Plan []Place

// Place is a numbered seat.
type Place struct {
	Name, Category string

	rank   uint32
	row    int // the first line of its row
	aisles int // to its left
	offset int // from the middle of its row, in half places
}

// Parse returns the plan of some lines, or nil if a place occurs twice. Of ranges it knows only those of plain numbers.
func Parse(lines []dems.PlanRow) (plan Plan) {
	widths, aisles := make(map[int]int), make(map[int]int) // by row
	for _, line := range lines {
		row := slices.IndexFunc(lines, func(l dems.PlanRow) bool { return l.Section == line.Section && l.Row == line.Row })
		for word := range strings.FieldsSeq(strings.NewReplacer(",", " ", "|", " | ").Replace(line.Places)) {
			if word == "|" {
				aisles[row]++
				continue
			}

			for _, name := range expand(line.Section + "/" + line.Row + "/" + word) {
				if _, isTwice := plan.find(name); isTwice {
					return nil
				}
				plan = append(plan, Place{name, line.Category, max(line.Rank, 1), row, aisles[row], 2 * widths[row]})
				widths[row]++
			}
		}
	}

	for i := range plan {
		plan[i].offset -= widths[plan[i].row] - 1
	}
	return plan
}

// expand returns the names of a place or a range.
func expand(name string) (names []string) {
	label := strings.LastIndex(name, "/") + 1
	var first, last int
	if _, err := fmt.Sscanf(name[label:], "%d-%d", &first, &last); err != nil {
		return []string{name}
	}

	for number := min(first, last); number <= max(first, last); number++ {
		names = append(names, name[:label]+strconv.Itoa(number))
	}
	if first > last {
		slices.Reverse(names)
	}
	return names
}

// Names returns the places of a list, which may have ranges.
func Names(list dems.PlaceList) (names []string) {
	for name := range list.All() {
		if strings.Contains(name, "-") {
			names = append(names, expand(name)...)
		} else {
			names = append(names, name)
		}
	}
	return names
}

func (p Plan) find(name string) (Place, bool) {
	if at := slices.IndexFunc(p, func(place Place) bool { return place.Name == name }); at >= 0 {
		return p[at], true
	}
	return Place{}, false
}

func (p Plan) has(name, category string) bool {
	place, found := p.find(name)
	return found && place.Category == category
}

// Numbers reports whether the seats of a category have places.
func (p Plan) Numbers(category string) bool {
	return slices.ContainsFunc(p, func(place Place) bool { return place.Category == category })
}

// isLeftOf reports whether another place is the right neighbour of this one.
func (p Place) isLeftOf(other Place) bool {
	return p.row == other.row && p.aisles == other.aisles && p.offset+2 == other.offset
}

func (p Place) fromMiddle() int { return max(p.offset, -p.offset) }

// runs divides the wanted places into unbroken runs of neighbours.
func (p Plan) runs(isWanted func(Place) bool) (runs [][]Place) {
	for _, place := range p {
		if !isWanted(place) {
			continue
		}

		at := slices.IndexFunc(runs, func(run []Place) bool { return run[len(run)-1].isLeftOf(place) })
		if at < 0 {
			at, runs = len(runs), append(runs, nil)
		}
		runs[at] = append(runs[at], place)
	}
	return runs
}

// AreApart reports whether some places are not all side by side.
func (p Plan) AreApart(names []string) bool {
	return len(p.runsOf(names)) > 1
}

// runsOf returns the runs of some places, from front to back.
func (p Plan) runsOf(names []string) [][]Place {
	runs := p.runs(func(place Place) bool { return slices.Contains(names, place.Name) })
	slices.SortStableFunc(runs, func(a, b []Place) int { return a[0].row - b[0].row })
	return runs
}

// Event holds the parts of an event that depend on its seating plan.
type Event struct {
	Plan     Plan
	Details  dems.Details
	Capacity uint32
}

// seats returns the seats of each category. The plan overrules the details.
func (e Event) seats() map[string]uint32 {
	seats := maps.Collect(e.Details.Categories.All())
	maps.DeleteFunc(seats, func(category string, _ uint32) bool { return e.Plan.Numbers(category) })
	for _, place := range e.Plan {
		seats[place.Category]++
	}
	return seats
}

// OnSale returns the total seats of all categories. Unlike in seats, a quota in the details overrules the plan.
func (e Event) OnSale() uint32 {
	limited := e.seats()
	maps.Insert(limited, e.Details.Categories.All())
	return sum(limited)
}

func sum(seats map[string]uint32) (total uint32) {
	for _, count := range seats {
		total += count
	}
	return total
}

// Completed returns the details and the capacity of e, with the values that follow from its seating plan. former is the
// event before the addEvent c. keepsLimits is true from level 5 on, where a quota or capacity that was set below the
// plan's seats is kept.
func (e Event) Completed(former Event, c *dems.Command, keepsLimits bool) (dems.Details, uint32) {
	if e.Plan == nil && former.Plan == nil {
		return e.Details, e.Capacity
	}

	seats := e.seats()
	maps.DeleteFunc(seats, func(category string, _ uint32) bool {
		return former.Plan.Numbers(category) && !e.Plan.Numbers(category) && !c.Patch.Changes(dems.ParamCategories)
	})

	for category, given := range e.Details.Categories.All() {
		isOfFormerPlan := former.Plan.Numbers(category) && given == former.seats()[category]
		isLimit := c.Patch.Changes(dems.ParamCategories) || !isOfFormerPlan
		if keepsLimits && isLimit && given < seats[category] {
			seats[category] = given
		}
	}

	var parts []string
	for _, category := range slices.Sorted(maps.Keys(seats)) {
		if category != "" {
			parts = append(parts, fmt.Sprint(category, "=", seats[category]))
		}
	}
	e.Details.Categories = dems.Categories(strings.Join(parts, ","))

	if e.Plan == nil && !c.Patch.Changes(dems.ParamBlocked) {
		e.Details.Blocked = ""
	}

	followsSum := former.Capacity == former.OnSale()
	if c.Patch.Changes(dems.ParamPlan) {
		followsSum = !keepsLimits || former.Capacity >= sum(former.seats())
	}
	if e.Plan != nil && c.Capacity == 0 && followsSum {
		e.Capacity = sum(seats)
	}
	return e.Details, e.Capacity
}

// Admits checks whether an event with the taken and blocked seats can switch from the plan former to p. It returns OK,
// or an error code and the seats that caused it. It reads only Category and Place of taken.
func (p Plan) Admits(former Plan, taken []dems.Seat, blocked dems.PlaceList) (dems.Code, dems.PlaceList) {
	var lacking []string
	needsPlace := p != nil && former == nil && len(taken) > 0
	for _, seat := range taken {
		if seat.Place == "" {
			needsPlace = needsPlace || p.Numbers(seat.Category)
		} else if !p.has(seat.Place, seat.Category) {
			lacking = append(lacking, seat.Place)
		}
	}

	switch {
	case needsPlace || lacking != nil:
		return dems.PlaceInUse, dems.NewPlaceList(lacking...)
	case p == nil && blocked != "":
		return dems.UnknownPlace, blocked
	}

	for some := range blocked.All() {
		for _, name := range expand(some) {
			if _, found := p.find(name); !found {
				return dems.UnknownPlace, dems.PlaceList(some)
			}
		}
	}
	return dems.OK, ""
}
