package importer

import (
	"iter"
	"slices"

	"dems"
)

// guests are the customers of an event whom the plan is about. Those with short IDs are kept apart, in a third of the
// memory. A nil *guests has none.
type guests struct {
	short map[shortCustomer]guestState
	own   []namedGuests
}

// namedGuests are the guests with custom IDs that share a city and a role. They are keyed by name alone, which is
// smaller and faster than the whole ID.
type namedGuests struct {
	city   dems.City
	role   dems.Role
	states map[string]guestState
}

// groupOf returns the index of customer's group in g.own, or -1.
func (g *guests) groupOf(customer dems.UserID) int {
	return slices.IndexFunc(g.own, func(n namedGuests) bool { return n.city == customer.City && n.role == customer.Role })
}

type shortCustomer struct {
	city   dems.City
	number uint16
}

type guestState struct {
	booked   bool // the cluster has a booking, or will have one after an earlier row
	listed   bool // a row books the guest
	answered bool // isAnswer is true of such a row
	detailed bool // a row says which seats
	claimed  bool // a guest of the roster is this customer
	lookedUp bool // the event is in another city, and the plan has asked for the booking
}

func (p *Plan) stateOf(g guest) guestState {
	state, _ := p.booked[g.event].get(g.customer)
	return state
}

// watch makes the plan read the event key and its bookings, if key is valid.
func (p *Plan) watch(key dems.EventKey) {
	if p.booked[key] == nil && key.Valid() {
		p.booked[key] = new(guests)
	}
}

// updateState calls update with the state of g, unless its event is not valid.
func (p *Plan) updateState(g guest, update func(*guestState)) {
	p.watch(g.event)
	if guests := p.booked[g.event]; guests != nil {
		state, _ := guests.get(g.customer)
		update(&state)
		guests.set(g.customer, state)
	}
}

func (g *guests) get(customer dems.UserID) (state guestState, found bool) {
	switch {
	case g == nil:
	case customer.IsOwn():
		if at := g.groupOf(customer); at >= 0 {
			state, found = g.own[at].states[customer.Name]
		}
	default:
		state, found = g.short[shortCustomer{customer.City, customer.Number}]
	}
	return state, found
}

func (g *guests) set(customer dems.UserID, state guestState) {
	if !customer.IsOwn() {
		g.short = withEntry(g.short, shortCustomer{customer.City, customer.Number}, state)
		return
	}

	at := g.groupOf(customer)
	if at < 0 {
		at, g.own = len(g.own), append(g.own, namedGuests{city: customer.City, role: customer.Role})
	}
	g.own[at].states = withEntry(g.own[at].states, customer.Name, state)
}

func withEntry[K comparable](states map[K]guestState, key K, state guestState) map[K]guestState {
	if states == nil {
		states = make(map[K]guestState)
	}
	states[key] = state
	return states
}

func (g *guests) all() iter.Seq2[dems.UserID, guestState] {
	return func(yield func(dems.UserID, guestState) bool) {
		if g == nil {
			return
		}
		for c, state := range g.short {
			if !yield(dems.UserID{City: c.city, Role: dems.Customer, Number: c.number}, state) {
				return
			}
		}
		for _, group := range g.own {
			for name, state := range group.states {
				if !yield(dems.UserID{City: group.city, Role: group.role, Name: name}, state) {
					return
				}
			}
		}
	}
}

// listed is like all, for the customers whom rows book.
func (g *guests) listed() iter.Seq2[dems.UserID, guestState] {
	return func(yield func(dems.UserID, guestState) bool) {
		for customer, state := range g.all() {
			if state.listed && !yield(customer, state) {
				return
			}
		}
	}
}

// areBooked reports whether all listed customers have bookings.
func (g *guests) areBooked() bool {
	for _, state := range g.listed() {
		if !state.booked {
			return false
		}
	}
	return true
}
