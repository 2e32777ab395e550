package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/cluster"
)

// Picture is a read-only view of the events at one log index. It shares memory with the machine, copy on write. Its
// methods only read and may run concurrently with everything.
type Picture struct {
	machine Machine // which has nothing but the level, the time, the catalogue, plans, events, orders, and the IDs of customers
	last    dems.Position
}

// Picture takes a picture of the events. It takes about a microsecond, however many events there are.
// After it, the first change of each event copies what it changes. No other method may run meanwhile.
func (m *Machine) Picture() *Picture {
	p := &Picture{last: m.history.LastChange(), machine: Machine{state: state{
		cities: m.cities, index: m.index, states: slices.Clone(m.states), events: m.events,
		customers: customerTable{Table: m.customers.Table}, orders: orderTable{Table: m.orders.Table},
		catalogue: m.catalogue.copy(), topology: m.topology, history: cluster.History{Raised: m.history.Raised},
		plans: m.plans, lastRevision: m.lastRevision, lastHoldOrWait: m.lastHoldOrWait, now: m.now,
	}}}
	p.machine.planChanges = m.planChanges
	m.share()
	return p
}

// Frozen is a read-only view of the state at one log index, with only what the queries passed to Freeze need. It shares
// memory with the machine, as a Picture does.
type Frozen struct{ machine *Machine }

// Freeze returns a view that can answer queries while Apply continues. It is meant only for queries whose cost grows
// with the state, for which Steps returns more than 1. It takes some microseconds. After it, the first change of each
// event copies what it changes, and so does that of each customer if a query reads customers. No other method may run
// meanwhile.
func (m *Machine) Freeze(queries []cluster.Query) Frozen {
	frozen := &m.Picture().machine
	frozen.limits, frozen.codes = m.limits, m.codes
	frozen.customers.seed = m.customers.seed

	for i := range queries {
		switch q := &queries[i]; {
		case q.Kind == cluster.RevocationsQuery:
			frozen.revocations = revocations{newest: m.revocations.newest, held: *m.revocations.held.Copy()}
		case q.Kind.ReadsContacts(), q.Kind == cluster.TicketQuery:
			m.freezeContacts(frozen, q)
		case q.Kind.ReadsOutbox():
			frozen.outbox, frozen.contacts = m.outbox.copy(), m.contacts.recordsAndIndexes()
		case q.Command.Op == dems.PreviewRemoval, q.Command.Op == dems.ListBookings: // both read the guests' bookings
			m.generation++ // from now on, m copies a customer before changing it
		case q.Command.Op == dems.GetBookingSchedule:
			m.generation++

			// The index of the customers changes in place, so the copy gets one with only those that it needs.
			c := m.customer(q.Command.Customer)
			if c != nil && frozen.customer(c.id) == nil {
				frozen.customers.byID.Add(m.customers.hashOf(c.id), c.number)
			}
		}
	}
	return Frozen{frozen}
}

// Query answers q as the machine would have when it was frozen. q must have been passed to Freeze, and take more than
// one step. Query may run concurrently with everything.
func (f Frozen) Query(q *cluster.Query) cluster.Answer { return f.machine.Query(q) }

// QueryPaced is like Query, but calls pause after every few thousand tickets of a search or a door list.
func (f Frozen) QueryPaced(q *cluster.Query, pause func()) cluster.Answer {
	paced := *f.machine
	paced.pace = &pace{pause: pause}
	return paced.Query(q)
}

// share makes the machine copy each event, and each part of the tables of events, customers and orders,
// before it next changes it.
func (m *Machine) share() {
	m.pictures++
	m.events.Share()
	m.customers.Share()
	m.orders.Share()
}

// Index returns the log index at which the picture was taken.
func (p *Picture) Index() uint64 { return p.machine.index }

// LastChange returns the position of the last change that the picture shows.
func (p *Picture) LastChange() dems.Position { return p.last }

// HasPlansOf reports whether m still has the same seating plans as the picture, and has assigned no other plan to an
// event since. m must not change meanwhile.
func (p *Picture) HasPlansOf(m *Machine) bool { return p.machine.planChanges == m.planChanges }

// List answers a query for all events of a type, as the machine did when the picture was taken.
// It rejects any other query.
func (p *Picture) List(q *cluster.Query) cluster.Answer {
	if !q.IsList() {
		return cluster.Answer{Result: cluster.AppendResults(nil, []dems.Result{{Code: dems.MalformedRequest}})}
	}
	return p.machine.Query(q)
}

// Browse returns a page of events and, if there are more, the first event of the next page. The
// version of the answer is the index of the picture.
func (p *Picture) Browse(b *dems.Browse) cluster.Answer { return p.browse(b, 1<<31-1) }

// BrowseBriefly is like Browse, but declines as soon as the page has cost more than a brief query may (briefSteps).
func (p *Picture) BrowseBriefly(b *dems.Browse) cluster.Answer {
	return p.browse(b, briefSteps*skippedPerStep)
}

// browse answers b, or declines once it has used up budget. Skipping an event costs 1, and listing one costs
// skippedPerStep.
func (p *Picture) browse(b *dems.Browse, budget int) cluster.Answer {
	result, fill := dems.Result{Sequence: p.Index()}, p.machine.browseEvents
	if b.Subject != dems.BrowseEvents {
		fill, budget = p.machine.browseSeating, budget/skippedPerStep // browseSeating counts in steps
	}

	if !fill(b, budget, &result) {
		return cluster.Answer{Declined: cluster.DeclinedLong}
	}
	return cluster.Answer{Version: p.Index(), Result: cluster.AppendResults(nil, []dems.Result{result})}
}

// browseEvents fills result with a page of events. It reports false if budget runs out first.
func (s *state) browseEvents(b *dems.Browse, budget int, result *dems.Result) bool {
	wanted := selection{
		city: b.City, eventType: typeID{b.Type, b.TypeName}, id: b.ID, shortOnly: b.ShortOnly,
		from: dayOf(b.From), until: dayOf(b.Until),
		after: position{b.After, startOf(b.After.Start())},
	}

	// Events that are over are not on sale, so the search skips the past. But from must not move beyond until, which
	// would select nothing: an event that began by until may still be running.
	if b.OnSale {
		first := s.now.firstDayNotOver()
		wanted.from = max(wanted.from, min(first, cmp.Or(wanted.until, first)))
	}

	query := s.eventQueryOf(b.Query)
	for e := range s.selected(wanted) {
		hasRoom, isOffered := !b.Available || e.available() > 0, !b.OnSale || s.isOffered(e)
		if hasRoom && isOffered && e.matches(&query) {
			result.Events = append(result.Events, e.browsedView())
			budget -= skippedPerStep
		} else {
			budget--
		}

		if len(result.Events) > b.Limit {
			break
		}
		if budget < 0 {
			return false
		}
	}
	return true
}
