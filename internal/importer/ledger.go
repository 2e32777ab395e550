package importer

import (
	"cmp"
	"slices"

	"dems"
)

// ledger follows the seats through a dry run, so that it refuses what the cluster would. Its checks are those of the
// state machine, in their order; a property test compares the two.
type ledger struct {
	stocks map[dems.EventKey]*stock // of the events that rows book or give other categories, if they are known
	// more has what steps have given guests, beside what Plan.seatsOf says.
	more  map[guest]int
	holds map[guest][]dems.Party
	// abroad counts the events that the monthly limit bounds.
	abroad map[customerMonth]int
}

// stock is the seats of an event.
type stock struct {
	capacity, taken int
	takenIn         map[string]int // by category
	rules           rules
}

// rules are the details of an event that decide who gets a seat.
type rules struct {
	perCustomer int
	categories  dems.Categories
	month       int
}

type customerMonth struct {
	customer dems.UserID
	month    int
}

func rulesOf(id dems.EventID, details *dems.Details) rules {
	return rules{int(max(details.SeatsPerCustomer, 1)), details.Categories, cmp.Or(id.Date, details.Date).MonthNumber()}
}

// quota returns the seats of a category, and whether the event sells it. One with categories sells no seat without.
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
		rules: rulesOf(view.Key.ID, new(view.Body().Details)),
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
	if !p.options.HasCatalogue() {
		return dems.DefaultSettings().MonthlyLimit
	}
	return p.options.Catalogue.Settings.MonthlyLimit
}

// openLedger begins the ledger with the events that the plan has read. It returns the questions about what those do
// not show: other cities, the seats of categories, holds, and what counts towards the monthly limit.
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
		p.ledger.stocks[key] = newStock(view)
		return view.Held > 0
	}

	for t := range p.validTargets() {
		if t.hasCategories && p.booked[t.key] == nil && p.manages(t.city) {
			open(t.key)
		}
	}

	asked := new(guests)
	for key, booked := range p.booked {
		mayHaveHolds := open(key)
		for customer := range booked.all() {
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

// enterEvent enters a step that adds or changes an event, unless its categories have too few seats.
func (p *Plan) enterEvent(step *Step) dems.Code {
	key, after := step.Command.Event, step.After()
	s := p.ledger.stocks[key]
	if s == nil && p.booked[key] == nil {
		return dems.OK
	}
	if s == nil {
		s = newStock(dems.EventView{Key: key})
	}

	next := rulesOf(key.ID, &after)
	for category, taken := range s.takenIn {
		if seats, sold := next.quota(category); category != "" && taken > 0 && (!sold || seats < taken) {
			return dems.CapacityBelowBooked
		}
	}

	s.capacity, s.rules = cmp.Or(int(step.Command.Capacity), s.capacity), next
	p.ledger.stocks[key] = s
	return dems.OK
}

// seatChecks are the refusals of seats. Of those that the items of an order meet, the earliest counts.
var seatChecks = []dems.Code{
	dems.EventNotFound, dems.UnknownCategory, dems.AlreadyBooked, dems.AlreadyHeld, dems.TooManySeats, dems.EventFull,
	dems.MonthlyLimit,
}

// expect leaves the new seats of a step to be judged in its turn. Until then, the guest does not have those that
// compareBooking has counted on.
func (l *ledger) expect(step *Step, items []dems.Item) {
	step.newSeats = slices.Clone(items)
	if command := &step.Command; command.Op == dems.BookEvent {
		l.give(guest{command.Event, command.Customer}, -int(command.Count()))
	}
}

func (l *ledger) give(g guest, seats int) {
	if l.more[g] += seats; l.more[g] == 0 {
		delete(l.more, g)
	}
}

// enterSeats takes the new seats of a step, or returns its refusal.
func (p *Plan) enterSeats(step *Step) *dems.Error {
	l, command := p.ledger, &step.Command
	var undo []func()
	var refusal dems.Code
	var culprit dems.Item

	for _, item := range step.newSeats {
		g := guest{item.Event, command.Customer}
		code := dems.OK
		if s := l.stocks[item.Event]; s != nil {
			code = p.take(s, g, item, command, &undo)
		} else if !p.options.User.IsCustomer() { // who cannot look at events
			code = dems.EventNotFound
		}

		if code != dems.OK && (refusal == dems.OK || slices.Index(seatChecks, code) < slices.Index(seatChecks, refusal)) {
			refusal, culprit = code, item
		}
	}

	if refusal == dems.OK {
		return nil
	}

	for _, back := range slices.Backward(undo) {
		back()
	}
	item := indexOfItem(command.OrderItems(), culprit)
	return &dems.Error{Code: refusal, Detail: step.Explain(refusal, command.Advice(refusal), &item)}
}

// take enters the seats of an item whatever the rules say, adds how to undo that, and returns what they say. A hold
// outside orders is taken over.
func (p *Plan) take(s *stock, g guest, item dems.Item, command *dems.Command, undo *[]func()) dems.Code {
	l, isOrder := p.ledger, command.Op == dems.PutOrder
	add := func(category string, seats int) {
		s.taken, s.takenIn[category] = s.taken+seats, s.takenIn[category]+seats
		*undo = append(*undo, func() { s.taken, s.takenIn[category] = s.taken-seats, s.takenIn[category]-seats })
	}

	booked, held, holds := l.more[g], 0, l.holds[g]
	for _, lot := range p.seatsOf(g) {
		booked += int(lot.Count())
	}

	isKept := false
	for i, hold := range holds {
		if hold.OrderID != "" {
			held += int(hold.Count())
			continue
		}

		if !isOrder {
			item.Seats, item.Category = cmp.Or(command.Seats, hold.Count()), cmp.Or(item.Category, hold.Category)
		}
		isKept = item.Category == hold.Category && (item.Seats == hold.Count() || isOrder && item.Seats < hold.Count())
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

	switch quota, sold := s.rules.quota(item.Category); {
	case !sold && !isKept:
		return dems.UnknownCategory
	case !isOrder && booked > 0:
		return dems.AlreadyBooked
	case !isOrder && held > 0:
		return dems.AlreadyHeld
	case isKept:
		return dems.OK
	case booked+held+seats > s.rules.perCustomer:
		return dems.TooManySeats
	case s.taken > s.capacity || s.takenIn[item.Category] > quota:
		return dems.EventFull
	case isLimited && l.abroad[month] > *limit:
		return dems.MonthlyLimit
	}
	return dems.OK
}
