package model

import (
	"cmp"
	"reflect"
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/oracle/naive"
)

// plan returns a plan, or nil.
func (s State) plan(id dems.PlanID) *dems.Plan {
	for _, p := range s.plans {
		if p.ID == id {
			return p
		}
	}
	return nil
}

func samePlan(a, b *dems.Plan) bool { return sameHall(a, b) && reflect.DeepEqual(a.Drawing, b.Drawing) }

func sameHall(a, b *dems.Plan) bool {
	return a.ID == b.ID && a.Name == b.Name && slices.Equal(a.Rows, b.Rows)
}

func (s State) uses(id dems.PlanID) bool {
	return slices.ContainsFunc(s.events, func(e *event) bool { return valueOf(e.details).Plan == id })
}

func planAnswer(p *dems.Plan, outcome dems.Outcome) dems.Result {
	shown := dems.Plan{ID: p.ID, Name: p.Name, Places: p.Places}
	return dems.Result{Outcome: outcome, Plans: []dems.Plan{shown}}
}

func (s State) putPlan(c *dems.Command) (State, dems.Result) {
	put := new(*c.Plan)
	put.Places = uint32(len(naive.Parse(put.Rows)))
	former, outcome := s.plan(put.ID), dems.Updated
	if former == nil {
		outcome = dems.Created
	} else if s.uses(put.ID) && !sameHall(former, put) {
		return s, refused(dems.PlanInUse)
	}

	sameName := func(a, b naive.Place) bool { return a.Name == b.Name }
	if put.Drawing == nil && former != nil && slices.EqualFunc(naive.Parse(put.Rows), naive.Parse(former.Rows), sameName) {
		put.Drawing = former.Drawing
	}
	if put.Drawing.IsEmpty() {
		put.Drawing = nil
	}
	isMisdrawn := put.Drawing != nil && len(put.Drawing.Positions) != int(put.Places)
	if put.Places == 0 || isMisdrawn {
		return s, refused(dems.MalformedRequest)
	}

	s.plans = append(slices.Clip(without(s.plans, func(p *dems.Plan) bool { return p == former })), put)
	slices.SortFunc(s.plans, func(a, b *dems.Plan) int { return cmp.Compare(a.ID, b.ID) })
	return s, planAnswer(put, outcome)
}

func (s State) removePlan(c *dems.Command) (State, dems.Result) {
	removed := s.plan(c.Plan.ID)
	switch {
	case removed == nil:
		return s, refused(dems.PlanNotFound)
	case s.uses(removed.ID):
		return s, refused(dems.PlanInUse)
	}

	s.plans = without(s.plans, func(p *dems.Plan) bool { return p == removed })
	return s, planAnswer(removed, dems.Removed)
}

// furnish sets the seating plan of e, and the categories and capacity that follow from it. former is the event before
// the addEvent c. It reports false if the event's city has no such plan.
func (s State) furnish(e, former *event, c *dems.Command) bool {
	e.plan = nil
	if id := valueOf(e.details).Plan; id != "" {
		if s.plan(id) == nil || id.City() != e.key.ID.City {
			return false
		}
		e.plan = naive.Parse(s.plan(id).Rows)
	}

	details, capacity := e.planned().Completed(former.planned(), c, s.has(feature.Ushering))
	e.details, e.capacity = nil, capacity
	if details != (dems.Details{}) {
		e.details = &details
	}
	if s.has(feature.StatedCapacity) {
		e.setCapacity(former, c, s.has(feature.KeptCapacity))
	}
	return true
}

func (e *event) hasOtherPlan(former *event) bool {
	return e.plan != nil && valueOf(e.details).Plan != valueOf(former.details).Plan
}

// offSale returns how many seats of its new plan e can't sell, because the addEvent c has kept the capacity of former.
func (s State) offSale(e, former *event, c *dems.Command) uint32 {
	if !s.has(feature.KeptCapacity) || !e.hasOtherPlan(former) || e.follows || c.Capacity != 0 {
		return 0
	}
	return max(e.planned().OnSale(), e.capacity) - e.capacity
}

// setCapacity applies the rules of level 6, where a capacity is either fixed or automatic. A fixed capacity becomes
// automatic when the event gets another plan, unless it was below the number of seats on sale. With keepsSmaller, it
// also stays if it is below the number of seats in the new plan.
func (e *event) setCapacity(former *event, c *dems.Command, keepsSmaller bool) {
	isLifted := e.hasOtherPlan(former) && former.capacity >= former.planned().OnSale()
	if keepsSmaller && former.capacity > 0 && former.capacity < e.planned().OnSale() {
		isLifted = false
	}

	e.capacity = cmp.Or(c.Capacity, former.capacity)
	e.follows = c.Capacity == 0 && (c.CapacityFollows || former.follows || isLifted)
	if hasSeats := e.plan != nil || e.categories() != ""; e.follows && hasSeats {
		e.capacity = max(1, e.planned().OnSale(), uint32(e.taken(anySeat)))
	}
}

// regroup notes the parties of e that a former plan had split and its present one has not, or the reverse. It revises
// their orders.
func (s State) regroup(e *event, former naive.Plan) State {
	if !s.has(feature.Regrouping) || former == nil || e.plan == nil {
		return s
	}

	parties := e.parties()
	for _, h := range e.holds {
		parties = append(parties, h.party)
	}

	var changed []ticket
	for _, p := range parties {
		shown := dems.Regrouped{Customer: p.customer, Party: p.shown()}
		shown.Split = s.isSplit(e.key, p.places)
		if p.places == "" || shown.Split == former.AreApart(naive.Names(p.places)) {
			continue
		}

		changed = append(changed, ticket{seat: p.seat})
		if s.observer != nil {
			s.observer.Regrouped = append(s.observer.Regrouped, shown)
		}
	}
	return s.tidy(changed...)
}

// isInSplitParty reports whether a ticket says that its party's places are not all neighbours.
func (s State) isInSplitParty(e *event, t ticket) bool {
	return t.place != "" && s.has(feature.SplitParties) && e.plan.AreApart(placesOf(e.tickets(ofSeat(t.seat))))
}

func (e *event) planned() naive.Event {
	return naive.Event{Plan: e.plan, Details: valueOf(e.details), Capacity: e.capacity}
}

// place returns the seat number of the party's seat with the index at, or "" if its seats are not numbered.
func (p party) place(at int) string {
	if p.places == "" {
		return ""
	}
	return naive.Names(p.places)[at]
}

func placesOf(tickets []ticket) (places []string) {
	for _, t := range tickets {
		if t.place != "" {
			places = append(places, t.place)
		}
	}
	return places
}

// placesIn returns the places of some booked or held seats.
func (e *event) placesIn(of seat) []string {
	return append(placesOf(e.tickets(ofSeat(of))), naive.Names(e.holdOf(of).places)...)
}

// takenSeats returns the booked seats, and then the held ones.
func (e *event) takenSeats() (seats []dems.Seat) {
	for _, t := range e.bookings {
		seats = append(seats, dems.Seat{
			Number: t.number, Customer: t.customer, Category: t.category, OrderID: t.order, Place: t.place,
			CheckedIn: t.brief().CheckedIn, Outside: t.isOutside, TicketType: t.kind,
		})
	}
	for _, h := range e.holds {
		for at := range h.seats {
			seats = append(seats, dems.Seat{
				Customer: h.customer, Category: h.category, OrderID: h.order, Place: h.place(at), Expires: h.due.time(),
				TicketType: typeAt(h.types, at),
			})
		}
	}
	return seats
}

func (e *event) hall() (hall naive.Hall) {
	if e.plan == nil {
		return hall
	}

	hall.Plan, hall.Blocked = e.plan, naive.Names(e.details.Blocked)
	for _, seat := range e.takenSeats() {
		hall.Taken = append(hall.Taken, seat.Place)
	}
	return hall
}

// hallOf is hall with the rules of the state's level.
func (s State) hallOf(e *event) naive.Hall {
	hall := e.hall()
	hall.Ushers = s.has(feature.Ushering)
	return hall
}

// isSplit reports whether responses say that some places of an event are not all neighbours.
func (s State) isSplit(key dems.EventKey, places dems.PlaceList) bool {
	return places != "" && s.has(feature.Ushering) && s.find(key).plan.AreApart(naive.Names(places))
}

// available is room without the blocked places, and 0 for what the event does not sell.
func (e *event) available(category string) int {
	switch {
	case !e.sells(category):
		return 0
	case e.plan.Numbers(category):
		return min(e.room(category), e.hall().Seats(category)-e.taken(inCategory(category)))
	}
	return e.room(category)
}

// withheld returns how many free seats of the capacity an event with a plan cannot sell.
func (e *event) withheld() uint32 {
	if e.plan == nil {
		return 0
	}

	seats := e.room("") - e.available("")
	for category := range e.categories().All() {
		seats -= e.available(category)
	}
	return uint32(max(0, seats))
}

// seated returns a waiting party with the best places, if there are any.
func seated(hall naive.Hall, p party) party {
	p.places, p.apart = dems.NewPlaceList(hall.Best(p.category, p.seats, p.apart)...), false
	return p
}

// couldFit reports whether a party would fit if no seat were taken or blocked.
func (e *event) couldFit(p party) bool {
	empty := event{capacity: e.capacity, plan: e.plan, details: &dems.Details{Categories: e.categories()}}
	return empty.fits(p)
}

// choose sets wanted.places to the seats that the claim gets. If it returns an error code, they are the seats that
// caused the error.
func (s State) choose(wanted *claim, c *dems.Command) dems.Code {
	by := c.By
	if s.has(feature.Ushering) && by.City != wanted.event.ID.City {
		by = dems.UserID{} // a manager of another city may not select blocked seats
	}

	code, places := s.hallOf(s.find(wanted.event)).Seat(naive.Want{
		By: by, Own: wanted.own, Booked: wanted.booked, Holds: c.Seconds > 0,
		Item: dems.Item{Seats: uint32(wanted.seats), Category: wanted.category, Places: wanted.picked, Apart: wanted.apart},
	})
	wanted.places, wanted.apart = dems.NewPlaceList(places...), false
	return code
}

// refusal returns the result for a claim that judge has rejected with code.
func (c claim) refusal(code dems.Code) dems.Result {
	result := refused(code)
	if code == dems.UnknownPlace || code == dems.PlaceTaken {
		result.Party.Places = c.places
	}
	return result
}

// reseat gives the tickets of a claim its places. Those that are new have none yet.
func (s State) reseat(one claim) State {
	if one.places == "" {
		return s
	}

	e := *s.find(one.event)
	e.bookings = slices.Clone(e.bookings)
	one.seatByType(&e)
	places := naive.Assign(e.placesIn(one.seat), naive.Names(one.places))
	if one.stay != nil && one.picked != "" { // claim.matched has put them in the order of the tickets
		places = naive.Names(one.picked)
	}
	for i, t := range e.bookings {
		if t.seat == one.seat {
			e.bookings[i].place, places = places[0], places[1:]
		}
	}
	return s.with(e)
}

// rehouse gives the bookings that a removal moves their places in the targets.
func (s State) rehouse(removed *event, all []dems.Affected) {
	former := slices.Clone(all)
	for _, target := range s.events {
		var arriving []*dems.Affected
		for i := range all {
			if all[i].Event == target.key {
				arriving = append(arriving, &all[i])
			}
		}
		s.hallOf(target).Rehouse(removed.hall(), arriving)
	}

	for i := range all {
		if all[i].Places != former[i].Places && s.has(feature.Ushering) {
			all[i].FormerPlaces = former[i].Places
		}
	}
}

// reseatTicket moves a ticket to another seat. In an exchange, the ticket on that seat moves to the vacated one.
func (s State) reseatTicket(c *dems.Command) (State, dems.Result) {
	e, t := s.namedTicket(c)
	switch {
	case e == nil:
		return s, refused(dems.UnknownTicket)
	case c.Exchange && c.By.City != e.key.ID.City:
		return s, refused(dems.ForbiddenCity)
	case e.needsPayment(c.By):
		return s, refused(dems.ForbiddenRole)
	}

	moved := append([]ticket{t}, e.tickets(func(other ticket) bool { return c.Exchange && other != t && other.place == c.Place })...)
	wanted := claim{event: e.key, party: party{seat: t.seat, seats: 1}, picked: dems.PlaceList(c.Place), own: placesOf(moved)}
	if code := s.choose(&wanted, c); code != dems.OK {
		return s, wanted.refusal(code)
	}

	result, changed := dems.Result{Outcome: dems.Reseated}, *e
	if t.place != c.Place {
		result.FormerPlaces = dems.PlaceList(t.place)
	}

	changed.bookings = slices.Clone(e.bookings)
	for i, one := range moved {
		at := slices.Index(e.bookings, one)
		changed.bookings[at].place = []string{c.Place, t.place}[i]
		result.Tickets = append(result.Tickets, changed.bookings[at].answer(e.key, dems.NoOutcome).Tickets...)
		result.Tickets[i].By = dems.UserID{}
	}
	for i, one := range moved {
		result.Tickets[i].Split = s.isInSplitParty(&changed, one)
	}
	return s.with(changed).tidy(moved...).settle(e.key), result
}
