package fsm

import (
	"slices"

	"dems"
	"dems/cluster"
)

// Picture is the events at one index. It shares memory with the machine, copy on write. Its methods
// only read and may run concurrently with everything.
type Picture struct {
	machine Machine // which has nothing but the level, the catalogue, events, orders, and the IDs of customers
	last    dems.Position
}

// Picture takes a picture of the events. It takes about a microsecond, however many events there are.
// After it, the first change of each event copies what it changes. No other method may run meanwhile.
func (m *Machine) Picture() *Picture {
	p := &Picture{last: m.history.LastChange(), machine: Machine{state: state{
		cities: m.cities, index: m.index, states: slices.Clone(m.states), events: m.events,
		customers: customerTable{Table: m.customers.Table}, orders: orderTable{Table: m.orders.Table},
		catalogue: m.catalogue.copy(), topology: m.topology, history: cluster.History{Raised: m.history.Raised},
	}}}
	m.share()
	return p
}

// share makes the machine copy what it changes of the events, and of the tables of customers and orders.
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

// List answers a query for all events of a type, as the machine did when the picture was taken.
// It refuses any other query.
func (p *Picture) List(q *cluster.Query) cluster.Answer {
	if !q.IsList() {
		return cluster.Answer{Result: cluster.AppendResults(nil, []dems.Result{{Code: dems.MalformedRequest}})}
	}
	return p.machine.Query(q)
}

// Browse returns a page of events and, if there are more, the first event of the next page. The
// version of the answer is the index of the picture.
func (p *Picture) Browse(b *dems.Browse) cluster.Answer {
	wanted := selection{
		city: b.City, eventType: typeID{b.Type, b.TypeName}, id: b.ID, shortOnly: b.ShortOnly,
		from: dayOf(b.From), until: dayOf(b.Until),
		after: position{b.After, placeOf(b.After.Place())},
	}

	result := dems.Result{Sequence: p.Index()}
	query := fold(b.Query)
	for e := range p.machine.selected(wanted) {
		if (!b.Available || !e.full()) && e.matches(query) {
			result.Events = append(result.Events, e.view())
		}
		if len(result.Events) > b.Limit {
			break
		}
	}
	return cluster.Answer{Version: p.Index(), Result: cluster.AppendResults(nil, []dems.Result{result})}
}
