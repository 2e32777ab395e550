package fsm

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/oracle/model"
)

// modelMachine wraps the booking rules of package model, and adds what only a state machine has: idempotency keys,
// types, ticket codes, timers, facts and pages. It is meant to be obviously right, and shares no code with the machine.
type modelMachine struct {
	model.Observer
	state    model.State
	former   model.State     // before the last step
	contents *model.Contents // of state, or nil

	keys      []modelKey // in log order
	now       time.Time  // log time
	maxKeys   int
	catalogue modelCatalogue
	codes     map[uint64]dems.TicketCode // by ticket. They cannot be foreseen, so they are learnt from answers
}

type modelKey struct {
	owner   string // "" at level 1
	user    dems.UserID
	key     string
	request dems.Command // without key and time
	result  dems.Result
	stored  time.Time

	goesFirst bool // evicted first: from level 4 on, the key of a rejected request
}

func newModel(maxKeys int) *modelMachine {
	m := &modelMachine{maxKeys: maxKeys, catalogue: newModelCatalogue(), codes: map[uint64]dems.TicketCode{}}
	m.state, m.MaxWaiting = m.State(), comparedWaiting
	return m
}

func (m *modelMachine) has(f feature.Feature) bool { return feature.Has(m.state.Level(), f) }

func (m *modelMachine) step(next model.State) {
	m.former = m.state
	m.state = next
	m.contents = nil
}

func (m *modelMachine) all() *model.Contents {
	if m.contents == nil {
		m.contents = new(m.state.Contents())
	}
	return m.contents
}

// apply executes one command of the entry at an index.
func (m *modelMachine) apply(index uint64, command dems.Command) dems.Result {
	if command.Time.After(m.now) {
		m.now = command.Time
	}
	changes := !slices.ContainsFunc([]string{"get", "list", "preview"}, func(verb string) bool {
		return strings.HasPrefix(command.Op.String(), verb)
	})
	if m.catalogue.lacksType(command) { // this is not stored under the key
		return dems.Result{Code: dems.InvalidEventType, Sequence: index}
	}

	request := command
	request.Key, request.Time = "", time.Time{}
	if request.Bookings == dems.RebookIfSafe { // a retry may be sent after a raise
		request.Bookings = dems.Rebook
	}
	if request.Op != dems.SwapEvent { // malform can set OldEvent, but only a swap encodes it
		request.OldEvent = dems.EventKey{}
	}
	if changes && command.Key != "" {
		for _, known := range m.keys {
			if known.user == command.By && known.key == command.Key {
				if !reflect.DeepEqual(known.request, request) {
					return dems.Result{Code: dems.IdempotencyKeyReused, Sequence: index}
				}
				replayed := known.result
				replayed.Replayed = true
				return replayed
			}
		}
	}

	result := m.execute(command)
	result.Sequence = index

	if changes && command.Key != "" {
		owner := ""
		if m.has(feature.OwnedKeys) {
			owner = command.By.String()
		}
		goesFirst := m.has(feature.Tickets) && result.Code != dems.OK
		m.keys = append(m.keys, modelKey{owner, command.By, command.Key, request, result, m.now, goesFirst})
		if len(m.keys) > m.maxKeys {
			m.forgetKey()
		}
	}
	return result
}

// endOfBatch forgets the keys that are older than a day.
func (m *modelMachine) endOfBatch() {
	for len(m.keys) > 0 && m.now.Sub(m.keys[0].stored) > 24*time.Hour {
		m.keys = m.keys[1:]
	}
}

// forgetKey forgets the oldest key of the user who has most. Of several such users, it is the one with
// the oldest key, and then the first by ID. A thousand keys of a shop count as one. From level 4 on, the
// user's refusals go first.
func (m *modelMachine) forgetKey() {
	counts := map[string]int{}
	for _, k := range m.keys {
		if k.owner != "" && k.user.Role == dems.Shop {
			counts[k.owner]++
		} else {
			counts[k.owner] += 1000
		}
	}

	chosen := 0
	for i, k := range m.keys {
		best := m.keys[chosen]
		tie := counts[k.owner] == counts[best.owner] && k.stored.Equal(best.stored)
		if counts[k.owner] > counts[best.owner] || tie && k.owner < best.owner {
			chosen = i
		}
	}

	owner := m.keys[chosen].owner
	if at := slices.IndexFunc(m.keys, func(k modelKey) bool { return k.owner == owner && k.goesFirst }); at >= 0 {
		chosen = at
	}
	m.keys = slices.Delete(m.keys, chosen, chosen+1)
}

// execute answers a command.
func (m *modelMachine) execute(c dems.Command) dems.Result {
	switch {
	case m.catalogue.lacksType(c):
		return refused(dems.InvalidEventType)
	case c.Op == dems.AddType:
		return m.catalogue.addType(c)
	case c.Code != dems.TicketCode{}:
		for number, code := range m.codes {
			if code == c.Code {
				c.Ticket = number
			}
		}
	}

	observed := m.Observer
	next, result := m.state.Do(&c)
	if result.Outcome == dems.NoOutcome {
		m.Observer = observed // a read or a rejection has no effects
	} else {
		m.step(next)
	}

	for _, t := range codedTickets(&result) {
		t.Code = m.codes[t.Number]
	}
	for i, e := range result.Events {
		result.Events[i] = listed(e, false)
	}
	if !m.has(feature.Orders) {
		clearParties(&result)
	}
	return result
}

func refused(code dems.Code) dems.Result { return dems.Result{Code: code} }

// codedTickets returns those tickets of a result that show their codes.
func codedTickets(result *dems.Result) (tickets []*dems.Ticket) {
	isRead := result.Outcome == dems.NoOutcome && result.Code == dems.OK
	for i := range result.Tickets {
		if isNew := result.Outcome == dems.Replaced && i == 0; isNew || isRead || result.Outcome == dems.Reseated || result.Outcome == dems.Retyped {
			tickets = append(tickets, &result.Tickets[i])
		}
	}
	for _, item := range cmp.Or(result.Order, &dems.Order{}).Items {
		for i := range item.Tickets {
			tickets = append(tickets, &item.Tickets[i])
		}
	}
	return tickets
}

// clearParties clears the fields that results have only from level 3 on.
func clearParties(r *dems.Result) {
	r.Party, r.Tickets = dems.Party{}, nil
	for i := range r.Affected {
		r.Affected[i].Party, r.Captions = dems.Party{}, nil
	}
	for i := range r.Holds {
		r.Holds[i].Party = dems.Party{}
	}
	for i := range r.Waits {
		r.Waits[i].Party = dems.Party{}
	}
	for i := range r.Released {
		r.Released[i].Party = dems.Party{}
	}
}

// stamp applies the time stamp of an entry. The model's time goes back only if the stamp is more than ten seconds
// behind it.
func (m *modelMachine) stamp(atLeast, atMost time.Time) {
	if m.AtLeast.Sub(atMost) > 10*time.Second {
		m.AtLeast = atLeast
	}
	m.AtLeast = later(m.AtLeast, atLeast)
	m.AtMost = later(m.AtLeast, atMost)
}

// after returns the expiry of a hold that begins now and lasts for seconds.
func (m *modelMachine) after(seconds uint32) time.Time {
	return m.AtMost.Add(time.Duration(seconds) * time.Second)
}

// ends returns everything that will expire, earliest first. The closing of a waiting list is represented as a hold
// without a customer, and precedes holds that expire at the same time.
func (m *modelMachine) ends() (ends []dems.Hold) {
	for _, e := range m.all().Events {
		if closes := shownDetails(e).Closes; !closes.IsZero() && e.Waiting > 0 {
			ends = append(ends, dems.Hold{Event: e.Key, Expires: closes})
		}
	}

	ends = append(ends, m.all().Holds...)
	slices.SortStableFunc(ends, func(a, b dems.Hold) int { return a.Expires.Compare(b.Expires) })
	return ends
}

func (m *modelMachine) nextDue() (time.Time, bool) {
	var times []time.Time
	for _, end := range m.ends() {
		times = append(times, end.Expires)
	}
	for _, e := range m.all().Events {
		for _, edge := range []time.Time{shownDetails(e).Opens, shownDetails(e).Closes} {
			if edge.After(m.AtLeast) {
				times = append(times, edge)
			}
		}
	}

	if len(times) == 0 {
		return time.Time{}, false
	}
	return slices.MinFunc(times, time.Time.Compare), true
}

// complete fills in the side effects that the history should record in fact for the model's last step.
func (m *modelMachine) complete(fact *cluster.Fact) {
	fact.Effects = m.Effects
	if !m.has(feature.Orders) {
		clearParties(&dems.Result{Released: fact.Effects})
		return
	}

	switch c := &fact.Command; {
	case c.Op == dems.AddEvent && fact.Result.Outcome == dems.Updated:
		m.announce(fact)
		fact.Orders, _ = m.changedOrders()
		fact.Regrouped = m.Regrouped
	case c.Op == dems.PutPlan && m.has(feature.DroppedDrawings) && isDrawn(m.former, c.Plan.ID) && fact.Result.Code == dems.OK:
		if !isDrawn(m.state, c.Plan.ID) {
			c.Plan.Drawing = new(dems.Drawing) // an empty drawing records that it was dropped
		}
	case c.Op == dems.CancelEvent: // it lists the seats by their oldest tickets
		fact.Orders, _ = m.changedOrders()
		for _, group := range grouped(seatsAt(m.former, fact.Result.Booking, false)) {
			if seat := group[0]; seat.Customer == c.Customer && seat.OrderID != "" {
				item := dems.Item{Event: fact.Result.Booking, Seats: uint32(len(group)), Category: seat.Category}
				fact.Dropped = append(fact.Dropped, item)
			}
		}
	case c.Op != dems.RemoveEvent: // a removal lists the changed orders in its result instead
		fact.Orders, fact.Dropped = m.changedOrders()
	}

	if c := &fact.Command; c.Op == dems.PutOrder && fact.Result.Code == dems.OK && m.has(feature.Outbox) {
		for _, item := range orderIn(m.former, c.Customer, c.OrderID).Items {
			fact.FormerTickets += uint32(len(item.Tickets))
		}
	}
	// The seats of a cart that was taken over are reported in Effects, so they are removed from the end of Dropped.
	if from := fact.Command.FromOrder; from != nil && fact.Result.Code == dems.OK {
		cart := orderIn(m.former, from.Customer, from.ID)
		fact.Dropped = append([]dems.Item(nil), fact.Dropped[:len(fact.Dropped)-len(cart.Items)]...)
	}
}

func isDrawn(s model.State, id dems.PlanID) bool {
	return slices.ContainsFunc(s.Contents().Plans, func(p *dems.Plan) bool { return p.ID == id && p.Drawing != nil })
}

// announce adds an event's previous date, times and venue to fact, and the customers who have seats or wait, if an
// update changes them.
func (m *modelMachine) announce(fact *cluster.Fact) {
	appointment := func(d dems.Details) dems.Details {
		return dems.Details{Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime, Date: d.Date, EndDate: d.EndDate}
	}

	event := fact.Command.Event
	before := appointment(shownDetails(readAsManager(m.former, dems.Command{Op: dems.GetEvent, Event: event}).Event))
	if before != appointment(shownDetails(fact.Result.Event)) {
		fact.Before = &before
		fact.Holders = distinct(takenAt(m.former, event), func(seat dems.Seat) dems.UserID { return seat.Customer })
		if m.has(feature.WaitingListMail) {
			for _, w := range readAsManager(m.former, dems.Command{Op: dems.ListWaitlist, Event: event, Limit: dems.MaxPage}).Waits {
				fact.Waitlist = append(fact.Waitlist, w.Customer)
			}
		}
	}
}

// changedOrders returns the orders that the last step has changed, and the seats that they have lost.
func (m *modelMachine) changedOrders() (orders []dems.Order, lost []dems.Item) {
	for _, o := range m.Orders {
		before, after := orderIn(m.former, o.Customer, o.ID), orderIn(m.state, o.Customer, o.ID)
		if after.Items == nil {
			after.State = map[dems.Outcome]dems.Outcome{dems.Held: dems.Released, dems.Booked: dems.Cancelled}[before.State]
		}
		orders = append(orders, after)

		for _, item := range itemsOf(before) {
			if at := indexOfItem(itemsOf(after), item.Event, item.Category); at >= 0 {
				item.Seats -= min(item.Seats, after.Items[at].Seats)
			}
			item.Places, item.TicketTypes = "", ""
			if item.Seats > 0 {
				lost = append(lost, item)
			}
		}
	}
	return orders, lost
}

// endStep forgets the consequences of the last command or timed change.
func (m *modelMachine) endStep() {
	m.Effects = nil
	m.Orders = nil
	m.Regrouped = nil
}
