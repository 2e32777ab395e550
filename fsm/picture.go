package fsm

import (
	"dems"
	"dems/cluster"
)

// Picture is the events at one index. It shares memory with the machine, copy on write. Its methods
// only read and may run concurrently with everything.
type Picture struct {
	machine Machine // which has nothing but events
	last    dems.Position
}

// Picture takes a picture of the events. It takes about a microsecond for each city, however many
// events there are. After it, the first change of each event copies what it changes. No other
// method may run meanwhile.
func (m *Machine) Picture() *Picture {
	p := &Picture{last: m.history.LastChange(), machine: Machine{state: state{
		cities: m.cities, index: m.index, typeVersions: m.typeVersions, states: make([]cityState, len(m.states)),
	}}}
	for i := range m.states {
		p.machine.states[i] = cityState{city: m.states[i].city, events: copyEvents(&m.states[i].events)}
	}
	m.pictures++
	return p
}

// Index returns the log index at which the picture was taken.
func (p *Picture) Index() uint64 { return p.machine.index }

// LastChange returns the position of the last change that the picture shows.
func (p *Picture) LastChange() dems.Position { return p.last }

// List answers a query for all events of a type, as the machine did when the picture was taken.
func (p *Picture) List(q *cluster.Query) cluster.Answer { return p.machine.Query(q) }

// Browse returns a page of events and, if there are more, the first event of the next page. The
// version of the answer is the index of the picture.
func (p *Picture) Browse(b *dems.Browse) cluster.Answer {
	result := dems.Result{Sequence: p.Index()}
	first, last := b.Range()
	query := fold(b.Query)
	merge(p.machine.seek(b.City, b.Type, first), func(e *event) bool {
		if e.key.Order() > last {
			return false
		}
		if (!b.Available || !e.full()) && e.matches(query) {
			result.Events = append(result.Events, e.view())
		}
		return len(result.Events) <= b.Limit
	})
	return cluster.Answer{Version: p.Index(), Result: cluster.AppendResults(nil, []dems.Result{result})}
}
