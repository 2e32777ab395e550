package importer

import (
	"cmp"
	"slices"
	"time"

	"dems"
	"dems/internal/program/zone"
	"dems/internal/seating"
)

// ledger tracks the seats during a dry run, so that the dry run rejects what the cluster would. Its checks are those of
// the state machine, in the same order. Tests compare the two, and Plan.Doubt describes what the ledger does not track.
type ledger struct {
	stocks map[dems.EventKey]*stock // the known events that rows book, or whose seats rows change
	// more is added to the seats in Plan.seatsOf to get a guest's seats after the steps so far. It can be negative; see
	// expect.
	more  map[guest]int
	holds map[guest][]dems.Party
	// abroad counts each customer's events outside the home city, for the monthly limit.
	abroad map[customerMonth]int
	// awaited is the alphabetically first event in stocks that has a waiting list. The ledger does not track those
	// lists.
	awaited string
}

// stock is the seats of an event.
type stock struct {
	capacity, taken int
	follows         bool           // the capacity is automatic
	takenIn         map[string]int // by category
	rules           rules

	layout *layout // nil without numbered seats, as is hall
	hall   *seating.Hall
}

// rules are the details of an event that decide who gets a seat.
type rules struct {
	perCustomer   int
	categories    dems.Categories
	month         int
	opens, closes time.Time
	dates         dates
}

// dates are the details that decide when an event ends.
type dates struct {
	first, last dems.Date // its date and endDate
	start, end  dems.TimeOfDay
}

func (d dates) details() *dems.Details {
	return &dems.Details{Date: d.first, EndDate: d.last, StartTime: d.start, EndTime: d.end}
}

type customerMonth struct {
	customer dems.UserID
	month    int
}

func rulesOf(id dems.EventID, details *dems.Details) rules {
	return rules{
		perCustomer: int(max(details.SeatsPerCustomer, 1)), categories: details.Categories,
		month: cmp.Or(id.Date, details.Date).MonthNumber(), opens: details.Opens, closes: details.Closes,
		dates: dates{first: details.Date, last: details.EndDate, start: details.StartTime, end: details.EndTime},
	}
}

func (p *Plan) isOnSale(id dems.EventID, r rules) bool {
	now := p.options.Today
	hasClosed := !r.closes.IsZero() && !now.Before(r.closes)
	hasEnded := p.options.Catalogue.Settings.ClosesEventWhenOver(id) && p.isOver(dems.LastDayOf(id, r.dates.details()))
	return !now.Before(r.opens) && !hasClosed && !hasEnded && !p.isClosedAtEnd(id, r)
}

// All time zones lie between these offsets from UTC.
const minOffset, maxOffset = -12 * time.Hour, 14 * time.Hour

// isClosedAtEnd reports whether closeAtEnd has closed the sales of an event, by this machine's tz database.
func (p *Plan) isClosedAtEnd(id dems.EventID, r rules) bool {
	// The zone need not be loaded for an event that has not ended anywhere.
	now, name := p.options.Today, p.options.Catalogue.Zone(id.City)
	localEnd := dems.LocalEndOf(id, r.dates.details())
	if !p.options.Catalogue.Settings.ClosesAtEnd() || name == "" || !r.closes.IsZero() || localEnd.Sub(now) > maxOffset {
		return false
	}

	location, err := zone.Load(name)
	if err != nil {
		return false
	}
	_, offset := now.In(location).Zone()
	return localEnd.Sub(now) <= time.Duration(offset)*time.Second
}

// quota returns the seats of category, and whether the event sells it. The category "" is sold only by an event without
// categories.
func (r rules) quota(category string) (seats int, sold bool) {
	for name, seats := range r.categories.All() {
		if name == category {
			return int(seats), true
		}
	}
	return dems.MaxCapacity, category == "" && r.categories == ""
}

func newStock(view dems.EventView) *stock {
	s := &stock{
		capacity: int(view.Capacity), taken: int(view.Booked + view.Held), takenIn: make(map[string]int),
		follows: view.CapacityFollows,
		rules:   rulesOf(view.Key.ID, new(view.Body().Details)),
	}
	if view.ByCategory != nil {
		for _, category := range *view.ByCategory {
			s.takenIn[category.Name] = int(category.Booked + category.Held)
		}
	}
	return s
}

// monthlyLimit returns in how many events of a month a customer may have seats outside the home city, or nil.
func (p *Plan) monthlyLimit() *int {
	return p.options.Catalogue.Settings.MonthlyLimit
}

// openLedger creates the ledger from the events that the plan has read. It returns the queries for what is still
// unknown: the events of other cities, the taken seats of each category, holds, and what counts towards the monthly
// limit.
func (p *Plan) openLedger() (questions []dems.Command) {
	p.ledger = &ledger{
		stocks: make(map[dems.EventKey]*stock), more: make(map[guest]int), holds: make(map[guest][]dems.Party),
		abroad: make(map[customerMonth]int),
	}

	open := func(key dems.EventKey) (mayHaveHolds bool) {
		present := p.events.get(key)
		if present == nil || !p.manages(key.ID.City) {
			if !p.manages(key.ID.City) && !p.options.User.IsCustomer() {
				questions = append(questions, dems.Command{Op: dems.GetEvent, Event: key})
			}
			return !p.manages(key.ID.City)
		}

		view := present.view()
		if view.Details.Categories != "" && view.Booked+view.Held > 0 {
			questions = append(questions, dems.Command{Op: dems.GetEvent, Event: key})
		}
		p.ledger.open(view)
		return view.Held > 0
	}

	for t := range p.validTargets() {
		if t.changesSeats && p.booked[t.key] == nil && p.manages(t.city) {
			open(t.key)
		}
	}

	asked := new(guests)
	for key, booked := range p.booked {
		mayHaveHolds := open(key)
		for customer := range booked.listed() {
			_, isAsked := asked.get(customer)
			if !isAsked && (mayHaveHolds || key.IsForeign(customer) && p.monthlyLimit() != nil) {
				asked.set(customer, guestState{})
				questions = append(questions, dems.Command{Op: dems.GetBookingSchedule, Customer: customer})
			}
		}
	}
	return questions
}

// noteSchedule enters the holds of a customer, and the events outside the home city.
func (l *ledger) noteSchedule(customer dems.UserID, answer *Answer) {
	counted := make(map[dems.EventKey]bool)
	for i, seats := range slices.Concat(answer.Holds, answer.Bookings) {
		key := dems.KeyOf(seats.Type, seats.ID)
		if i < len(answer.Holds) {
			l.holds[guest{key, customer}] = append(l.holds[guest{key, customer}], seats.Party)
		}
		if key.IsForeign(customer) && !counted[key] {
			counted[key] = true
			l.abroad[customerMonth{customer, cmp.Or(key.ID.Date, seats.Date).MonthNumber()}]++
		}
	}
}

// enterEvent enters a step that adds or changes an event, or returns its rejection with the places at fault.
func (p *Plan) enterEvent(step *Step) (dems.Code, dems.PlaceList) {
	command, after := &step.Command, step.After()
	s := p.ledger.stocks[command.Event]
	if s == nil { // the event is new, or the row leaves its categories and places alone
		s = &stock{capacity: int(step.Present.Capacity), taken: int(step.Present.Booked + step.Present.Held)}
		if step.Expected == dems.Updated {
			after.Plan, after.Blocked = "", ""
		}
	}

	next, code, places := s.withLayout(p.halls.layouts[after.Plan], command, &after)
	if code != dems.OK {
		return code, places
	}
	p.follow(s, &next, command)

	next.capacity = cmp.Or(int(command.Capacity), next.capacity)
	if next.capacity < s.taken {
		return dems.CapacityBelowBooked, ""
	}
	if next.follows && (next.capacity == 0 || next.capacity > dems.MaxCapacity) {
		return dems.InvalidCapacity, ""
	}
	for category, taken := range s.takenIn {
		if seats, sold := next.rules.quota(category); category != "" && taken > 0 && (!sold || seats < taken) {
			return dems.CapacityBelowBooked, ""
		}
	}

	if p.booked[command.Event] != nil {
		if next.takenIn == nil {
			next.takenIn = make(map[string]int)
		}
		p.ledger.stocks[command.Event] = new(next)
	}
	return dems.OK, ""
}

// seatChecks are the codes with which seats are rejected, by precedence. If the items of an order fail with several,
// the earliest in this list is reported.
var seatChecks = []dems.Code{
	dems.EventNotFound, dems.UnknownCategory, dems.AlreadyBooked, dems.AlreadyHeld,
	dems.SalesClosed, dems.TooManySeats, dems.EventFull, dems.UnknownPlace, dems.PlaceTaken, dems.NotTogether, dems.MonthlyLimit,
}

// expect saves items, the new seats of step, for enterSeats to check when it is the step's turn. compareBooking has
// already added a booking's seats to Plan.seatsOf, so they are subtracted until then.
func (l *ledger) expect(step *Step, items []dems.Item) {
	step.newSeats = slices.Clone(items)
	if command := &step.Command; command.Op == dems.BookEvent {
		l.give(guest{command.Event, command.Customer}, -int(command.Count()))
	}
}

func (l *ledger) give(g guest, seats int) {
	l.more[g] += seats
	if l.more[g] == 0 {
		delete(l.more, g)
	}
}

// enterSeats takes the new seats of a step, or returns its rejection.
func (p *Plan) enterSeats(step *Step) *dems.Error {
	l, command := p.ledger, &step.Command
	var undo []func()
	var refusal dems.Code
	var culprit dems.Item
	var atFault dems.PlaceList
	object := func(item dems.Item, code dems.Code, places dems.PlaceList) {
		if code != dems.OK && (refusal == dems.OK || slices.Index(seatChecks, code) < slices.Index(seatChecks, refusal)) {
			refusal = code
			culprit = item
			atFault = places
		}
	}

	placings := make([]placing, 0, 1)
	for _, item := range step.newSeats { // first, because take removes the holds that placingOf needs
		placings = append(placings, p.placingOf(command, item))
	}

	for i, item := range step.newSeats {
		g := guest{item.Event, command.Customer}
		code := dems.OK
		if s := l.stocks[item.Event]; s != nil {
			code = p.take(s, g, item, command, &undo)
		} else if !p.options.User.IsCustomer() { // a customer's dry run has read no events
			code = dems.EventNotFound
		}

		object(item, code, "")
		object(item, placings[i].code, placings[i].atFault)
	}

	if refusal == dems.OK {
		carryOut(placings)
		return nil
	}

	for _, back := range slices.Backward(undo) {
		back()
	}
	item := indexOfItem(command.OrderItems(), culprit)
	detail := p.adviseOnSeats(command, refusal, culprit) + namePlaces(atFault)
	return &dems.Error{Code: refusal, Detail: step.Explain(refusal, detail, &item)}
}

// insteadOf returns item as it is booked in place of hold. Except in an order, the hold supplies the number of seats
// and the category if the command omits them.
func insteadOf(hold dems.Party, item dems.Item, command *dems.Command) dems.Item {
	if command.Op != dems.PutOrder {
		item.Seats, item.Category = cmp.Or(command.Seats, hold.Count()), cmp.Or(item.Category, hold.Category)
	}
	return item
}

// take enters the seats of item in the ledger, and then returns the code with which the cluster would reject them, or
// OK. It enters them in either case, and appends the functions that revert this to undo. If the guest has a hold that
// is not part of an order, item replaces it.
func (p *Plan) take(s *stock, g guest, item dems.Item, command *dems.Command, undo *[]func()) dems.Code {
	l, isOrder := p.ledger, command.Op == dems.PutOrder
	add := func(category string, seats int) {
		s.taken, s.takenIn[category] = s.taken+seats, s.takenIn[category]+seats
		*undo = append(*undo, func() { s.taken, s.takenIn[category] = s.taken-seats, s.takenIn[category]-seats })
	}

	booked := l.more[g]
	for _, lot := range p.seatsOf(g) {
		booked += int(lot.Count())
	}

	holds := l.holds[g]
	held := 0
	// isKept means that item only confirms seats that the guest holds, so most checks do not apply.
	isKept := false
	for i, hold := range holds {
		if hold.OrderID != "" {
			held += int(hold.Count())
			continue
		}

		item = insteadOf(hold, item, command)
		isKept = item.Category == hold.Category && item.Seats <= hold.Count()
		add(hold.Category, -int(hold.Count()))
		l.holds[g], *undo = slices.Delete(slices.Clone(holds), i, i+1), append(*undo, func() { l.holds[g] = holds })
	}

	seats := int(item.Seats)
	add(item.Category, seats)
	l.give(g, seats)
	*undo = append(*undo, func() { l.give(g, -seats) })

	month, limit := customerMonth{g.customer, s.rules.month}, p.monthlyLimit()
	isLimited := limit != nil && g.event.IsForeign(g.customer)
	if isLimited && booked == 0 && len(holds) == 0 {
		l.abroad[month], *undo = l.abroad[month]+1, append(*undo, func() { l.abroad[month]-- })
	}

	perCustomer := s.rules.perCustomer
	if command.OverLimit && p.manages(g.event.ID.City) {
		perCustomer = dems.MaxSeats
	}

	switch quota, sold := s.rules.quota(item.Category); {
	case !sold && !isKept && !s.layout.has(item.Category):
		return dems.UnknownCategory
	case !isOrder && booked > 0:
		return dems.AlreadyBooked
	case !isOrder && held > 0:
		return dems.AlreadyHeld
	case isKept:
		return dems.OK
	case !p.options.User.IsManager() && !p.isOnSale(g.event.ID, s.rules):
		return dems.SalesClosed
	case booked+held+seats > perCustomer:
		return dems.TooManySeats
	case s.taken > s.capacity || s.takenIn[item.Category] > quota:
		return dems.EventFull
	case isLimited && l.abroad[month] > *limit:
		return dems.MonthlyLimit
	}
	return dems.OK
}
