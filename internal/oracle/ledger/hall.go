package ledger

import (
	"slices"

	"dems"
	"dems/internal/seating"
)

// plan is an uploaded seating plan. Package seating parses its rows, but the ledger tracks the taken seats and finds
// the gaps itself.
type plan struct {
	dems.Plan
	layout *seating.Plan
	runs   map[string][][]seating.Place // of neighbours, by category
}

// hall is the places of an event that has a plan.
type hall struct {
	*plan
	takers  []int          // occupants of each seat; in the middle of a change there may be several
	blocked []bool         // likewise by place
	free    map[string]int // by category
	longest map[string]int // cache of longestGap, by category
}

func (l *Ledger) putPlan(put *dems.Plan) {
	former := l.plans[put.ID]
	if former != nil && former.Name == put.Name && slices.Equal(former.Rows, put.Rows) {
		former.Drawing = former.drawingAfter(put, former.layout)
		return
	}
	l.removePlan(put.ID)

	layout, err := seating.Compile(put.Rows)
	if err != nil {
		l.objectf("the plan %s is impossible: %v", put.ID, err)
		return
	}

	p := &plan{Plan: *put, layout: layout, runs: make(map[string][][]seating.Place)}
	p.Drawing = former.drawingAfter(put, layout)
	for _, row := range layout.Rows() {
		first := 0
		for i, place := range row.Places {
			if i+1 == len(row.Places) || !layout.Together(row.Places[i:i+2]) {
				category := layout.CategoryOf(place)
				p.runs[category], first = append(p.runs[category], row.Places[first:i+1]), i+1
			}
		}
	}
	l.plans[put.ID] = p
}

// drawingAfter returns the plan's drawing after put is uploaded over p, which may be nil. An upload without a drawing
// keeps the old one if layout has the same seats in the same order. An empty drawing removes it.
func (p *plan) drawingAfter(put *dems.Plan, layout *seating.Plan) *dems.Drawing {
	if !put.Drawing.IsEmpty() {
		return put.Drawing
	}
	if put.Drawing != nil || p == nil || p.layout.Len() != layout.Len() {
		return nil
	}

	for place := range seating.Place(layout.Len()) {
		if p.layout.Name(place) != layout.Name(place) {
			return nil
		}
	}
	return p.Drawing
}

func (l *Ledger) removePlan(id dems.PlanID) {
	for _, e := range l.events {
		if e.details.Plan == id {
			l.objectf("the plan %s changes while an event has it", id)
		}
	}
	delete(l.plans, id)
}

// changePlan follows a putPlan or a removePlan.
func (l *Ledger) changePlan(c *dems.Change) {
	switch {
	case c.Plan == nil:
		l.objectf("it does not have its plan")
	case (l.plans[c.Plan.ID] == nil) != (c.Outcome == dems.Created):
		l.objectf("the plan %s cannot be %s", c.Plan.ID, c.Outcome)
	case c.Op == dems.PutPlan:
		l.putPlan(c.Plan)
	default:
		l.removePlan(c.Plan.ID)
	}
}

// furnish rebuilds e.hall from the plan and the blocked seats in e.details, and marks the booked and held seats as
// taken.
func (l *Ledger) furnish(e *event) {
	e.hall = nil
	if p := l.plans[e.details.Plan]; p != nil {
		e.hall = l.newHall(p, e.details.Blocked)
	} else if e.details.Plan != "" {
		l.objectf("the plan %s of %s does not exist", e.details.Plan, e.key)
	}

	for _, p := range e.customers {
		for _, t := range p.tickets {
			l.occupy(e, t.party(), 1)
		}
		for _, h := range p.holds {
			l.occupy(e, h.Party, 1)
		}
	}
}

func (l *Ledger) newHall(p *plan, blocked dems.PlaceList) *hall {
	h := &hall{
		plan: p, takers: make([]int, p.layout.Len()), blocked: make([]bool, p.layout.Len()),
		free: make(map[string]int), longest: make(map[string]int),
	}
	for name := range blocked.All() {
		places, found := p.layout.Expand(name)
		if !found {
			l.objectf("the plan %s lacks %q, which is blocked", p.ID, name)
		}
		for _, place := range places {
			h.blocked[place] = true
		}
	}

	for place := range seating.Place(p.layout.Len()) {
		if h.isFree(place) {
			h.free[p.layout.CategoryOf(place)]++
		}
	}
	return h
}

func (h *hall) isFree(place seating.Place) bool { return h.takers[place] == 0 && !h.blocked[place] }

func (e *event) isNumbered(category string) bool {
	return e.hall != nil && e.hall.runs[category] != nil
}

// occupy adds takers, which is 1 or -1, to the occupants of each of party's numbered seats.
func (l *Ledger) occupy(e *event, party dems.Party, takers int) {
	wanted := 0
	if e.isNumbered(party.Category) {
		wanted = int(party.Count())
	}
	if party.Places.Len() != wanted {
		l.objectf("seats of %s have the places %q, and need %d", e.key, party.Places, wanted)
		return
	}

	h := e.hall
	for name := range party.Places.All() {
		place, found := h.layout.Find(name)
		if !found || h.layout.CategoryOf(place) != party.Category {
			l.objectf("%s has no place %q in the category %q", e.key, name, party.Category)
			continue
		}

		if h.isFree(place) {
			h.free[party.Category]--
		}
		h.takers[place] += takers
		if h.isFree(place) {
			h.free[party.Category]++
		}
		l.touched[e].takers[place] += takers
		delete(h.longest, party.Category)
	}
}

// splits reports whether the named places are not all neighbours. The receiver may be nil.
func (h *hall) splits(names dems.PlaceList) bool {
	if h == nil || names.Len() < 2 {
		return false
	}
	places, unknown := h.layout.ExpandAll(names.All())
	return unknown == nil && !h.layout.SideBySide(places) // occupy objects to unknown places
}

// checkRegrouped checks that a change names exactly the parties that are split in the former hall of e and not in its
// present one, or the reverse, and their orders. Below level 7 it names none.
func (l *Ledger) checkRegrouped(e *event, former *hall, c *dems.Change) {
	if len(c.Regrouped) == 0 {
		return
	}

	var want []dems.Regrouped
	for _, line := range l.appendSeats(nil, e) {
		if line.Split != former.splits(line.Places) {
			want = append(want, dems.Regrouped{Customer: line.Customer, Party: line.Party})
		}
	}

	for _, r := range want {
		isNamed := func(o dems.Order) bool { return o.Customer == r.Customer && o.ID == r.OrderID }
		if !slices.Contains(c.Regrouped, r) || r.OrderID != "" && !slices.ContainsFunc(c.Orders, isNamed) {
			l.objectf("%s is not told that %q is split or joined", r.Customer, r.Places)
		}
	}
	if len(want) != len(c.Regrouped) {
		l.objectf("%d parties of %s are split or joined, and %d are named", len(want), e.key, len(c.Regrouped))
	}
}

// longestGap returns how many can sit together in a category.
func (h *hall) longestGap(category string) int {
	longest, isKnown := h.longest[category]
	if isKnown {
		return longest
	}

	for _, run := range h.runs[category] {
		gap := 0
		for _, place := range run {
			gap++
			if !h.isFree(place) {
				gap = 0
			}
			longest = max(longest, gap)
		}
	}
	h.longest[category] = longest
	return longest
}

// inspectPlaces checks the places that a step has taken.
func (l *Ledger) inspectPlaces(e *event, before *baseline) {
	isChange := l.by != dems.UserID{}
	for place, added := range before.takers {
		switch h := e.hall; {
		case h.takers[place] > 1:
			l.objectf("the place %q of %s is taken twice", h.layout.Name(place), e.key)
		case added > 0 && h.blocked[place] && isChange && !l.by.IsManager():
			l.objectf("the place %q of %s is blocked, and %s is no manager", h.layout.Name(place), e.key, l.by)
		}
	}
}

// withheld returns how many free seats of the capacity an event with a plan cannot sell.
func (e *event) withheld() uint32 {
	if e.hall == nil {
		return 0
	}

	left := e.room("")
	for category := range e.categories {
		left += e.room(category)
	}
	return uint32(max(0, e.free()-left))
}

// seatOf returns one seat of a party, counted from 0.
func seatOf(party dems.Party, at int) dems.Party {
	seat := dems.Party{Category: party.Category, OrderID: party.OrderID}
	if places := slices.Collect(party.Places.All()); at < len(places) {
		seat.Places = dems.PlaceList(places[at])
	}
	if types := slices.Collect(party.TicketTypes.All()); at < len(types) {
		seat.TicketTypes = typeOf(types[at])
	}
	return seat
}
