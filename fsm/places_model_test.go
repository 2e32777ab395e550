package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/naive"
)

// Plans and places in the model. Package naive chooses the places.

func (m *model) planOf(id dems.PlanID) (dems.Plan, bool) {
	for _, plan := range m.plans {
		if plan.ID == id {
			return plan, true
		}
	}
	return dems.Plan{}, false
}

func (m *model) uses(id dems.PlanID) bool {
	return slices.ContainsFunc(m.sorted(), func(e modelEvent) bool { return e.details.Plan == id })
}

func withoutRows(plans ...dems.Plan) (short []dems.Plan) {
	for _, plan := range plans {
		plan.Rows = nil
		short = append(short, plan)
	}
	return short
}

func (m *model) putPlan(plan dems.Plan) dems.Result {
	plan.Places = uint32(len(naive.Parse(plan.Rows)))
	former, found := m.planOf(plan.ID)
	isSame := former.Name == plan.Name && slices.Equal(former.Rows, plan.Rows)
	switch {
	case m.uses(plan.ID) && !isSame:
		return refused(dems.PlanInUse)
	case plan.Places == 0:
		return refused(dems.MalformedRequest)
	}

	m.plans = append(without(m.plans, func(p *dems.Plan) bool { return p.ID == plan.ID }), plan)
	slices.SortFunc(m.plans, func(a, b dems.Plan) int { return cmp.Compare(a.ID, b.ID) })
	if found {
		return dems.Result{Outcome: dems.Updated, Plans: withoutRows(plan)}
	}
	return dems.Result{Outcome: dems.Created, Plans: withoutRows(plan)}
}

func (m *model) removePlan(id dems.PlanID) dems.Result {
	plan, found := m.planOf(id)
	switch {
	case !found:
		return refused(dems.PlanNotFound)
	case m.uses(id):
		return refused(dems.PlanInUse)
	}

	m.plans = without(m.plans, func(p *dems.Plan) bool { return p.ID == id })
	return dems.Result{Outcome: dems.Removed, Plans: withoutRows(plan)}
}

// browseSeating answers a request for plans, or for the map of an event.
func (m *model) browseSeating(b dems.Browse) dems.Result {
	if b.Subject == dems.BrowsePlaces {
		e, found := m.events[dems.EventKey{Type: b.Type, TypeName: b.TypeName, ID: b.ID}.String()]
		switch {
		case !found:
			return refused(dems.EventNotFound)
		case e.plan == nil:
			return refused(dems.PlanNotFound)
		}
		return dems.Result{Map: &dems.PlaceMap{Plan: e.details.Plan, State: m.hall(e).State()}}
	}

	if b.Plan == "" {
		isWanted := func(p *dems.Plan) bool { return b.City == dems.City{} || string(p.ID[:3]) == b.City.String() }
		return dems.Result{Plans: withoutRows(those(m.plans, isWanted)...)}
	}
	if plan, found := m.planOf(b.Plan); found {
		return dems.Result{Plans: []dems.Plan{plan}}
	}
	return refused(dems.PlanNotFound)
}

// withPlan completes what an addEvent makes of an event. It reports false if its city lacks the plan.
func (m *model) withPlan(before, e modelEvent, c dems.Command) (modelEvent, bool) {
	plan, found := m.planOf(e.details.Plan)
	e.plan = naive.Parse(plan.Rows)

	former := naive.Event{Plan: before.plan, Details: before.details, Capacity: before.capacity}
	e.details, e.capacity = naive.Event{Plan: e.plan, Details: e.details, Capacity: e.capacity}.Completed(former, &c)
	isOfCity := found && string(plan.ID[:3]) == e.city()
	return e, isOfCity || e.details.Plan == ""
}

// listedView returns an event without its blocked places.
func (m *model) listedView(e modelEvent) dems.EventView {
	view := m.view(e)
	if view.Details != nil {
		view.Details.Blocked = ""
	}
	return view
}

func placesOf(seats []dems.Ticket) (places []string) {
	for _, seat := range seats {
		if seat.Place != "" {
			places = append(places, seat.Place)
		}
	}
	return places
}

// eachPlace returns the place of each seat of a party. It is "" for seats that are only counted.
func eachPlace(party dems.Party) []string {
	places := make([]string, party.Count())
	copy(places, naive.Names(party.Places))
	return places
}

func (m *model) hall(e modelEvent) naive.Hall {
	if e.plan == nil {
		return naive.Hall{}
	}
	return naive.Hall{Plan: e.plan, Taken: placesOf(m.takenAt(e.key)), Blocked: naive.Names(e.details.Blocked)}
}

// room returns how many more seats of a category can be sold.
func (m *model) room(e modelEvent, category string) uint32 {
	seats, taken := e.categories()[category], m.takenAt(e.key)
	switch {
	case !e.sells(category):
		return 0
	case e.plan.Numbers(category):
		seats = uint32(m.hall(e).Seats(category))
	case category == "":
		seats = e.capacity
	}

	alike := those(taken, func(seat *dems.Ticket) bool { return seat.Category == category })
	return uint32(max(0, min(int(e.capacity)-len(taken), int(seats)-len(alike))))
}

func (m *model) available(e modelEvent) uint32 {
	seats := m.room(e, "")
	for category := range e.categories() {
		seats += m.room(e, category)
	}
	return min(seats, e.capacity-uint32(len(m.takenAt(e.key))))
}

// bestFor returns a waiting party as it would be seated, and whether it fits.
func (m *model) bestFor(e modelEvent, party dems.Party) (dems.Party, bool) {
	if !m.fits(e, party) {
		return party, false
	}

	places := m.hall(e).Best(party.Category, int(party.Count()), party.Apart)
	party.Places, party.Apart = dems.NewPlaceList(places...), false
	return party, places != nil || !e.plan.Numbers(party.Category)
}

func (m *model) canServe(e modelEvent, party dems.Party) bool {
	_, fits := m.bestFor(e, party)
	return fits
}

// couldServe reports whether a party would fit if no seat were taken or blocked.
func (e modelEvent) couldServe(party dems.Party) bool {
	e.details.Blocked = ""
	return new(model).canServe(e, party)
}

// judgePlaces adds the check of places to the outcome of the other checks. It returns the earlier refusal with the
// places at fault, or OK with the places of the want.
func (m *model) judgePlaces(others dems.Code, w naive.Want) (dems.Code, dems.PlaceList) {
	code, places := m.hall(m.events[w.Event.String()]).Seat(w)
	comesFirst := code != dems.OK && others == dems.MonthlyLimit
	if others == dems.OK || comesFirst {
		return code, dems.NewPlaceList(places...)
	}
	return others, ""
}

// seatAlone is judgePlaces for a command outside of orders, which may take the place of a hold. Its result has the
// party, or is the refusal.
func (m *model) seatAlone(others dems.Code, c dems.Command, party dems.Party, hold dems.Hold) dems.Result {
	w := naive.Want{By: c.By, Item: dems.Item{
		Event: c.Event, Seats: party.Count(), Category: party.Category, Places: c.Places, Apart: c.Apart,
	}}
	if hold.Category == party.Category {
		w.Own = naive.Names(hold.Places)
	}

	code, places := m.judgePlaces(others, w)
	if code != dems.OK {
		party = dems.Party{}
	}
	party.Places, party.Apart = places, false
	return dems.Result{Code: code, Party: party}
}
