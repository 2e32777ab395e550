package importer

import (
	"iter"

	"dems"
)

// guests are the customers whom rows book for an event. Those with short IDs are kept apart, in a quarter of the
// memory. A nil *guests has none.
type guests struct {
	short map[shortCustomer]guestState
	own   map[dems.UserID]guestState
}

type shortCustomer struct {
	city   dems.City
	number uint16
}

type guestState struct {
	booked   bool // the cluster has a booking, or will have one after an earlier row
	detailed bool // a row says which seats
}

func (g *guests) get(customer dems.UserID) (state guestState, found bool) {
	switch {
	case g == nil:
	case customer.IsOwn():
		state, found = g.own[customer]
	default:
		state, found = g.short[shortCustomer{customer.City, customer.Number}]
	}
	return state, found
}

func (g *guests) set(customer dems.UserID, state guestState) {
	if customer.IsOwn() {
		g.own = withEntry(g.own, customer, state)
	} else {
		g.short = withEntry(g.short, shortCustomer{customer.City, customer.Number}, state)
	}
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
		for c, state := range g.short {
			if !yield(dems.UserID{City: c.city, Role: dems.Customer, Number: c.number}, state) {
				return
			}
		}
		for customer, state := range g.own {
			if !yield(customer, state) {
				return
			}
		}
	}
}
