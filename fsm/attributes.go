package fsm

import (
	"dems"
	"dems/cluster"
)

// attributes are what a manager sets of an event. They are a value without shared memory, so an
// assignment copies them. This file alone sets, stores, hashes and shows them; TestAttributes fails
// for a field that one of its functions leaves out.
type attributes struct {
	capacity uint32 // seats
}

// with returns the attributes after an addEvent. A new event starts from the zero attributes.
func (a attributes) with(command *dems.Command) attributes {
	a.capacity = command.Capacity
	return a
}

// valid reports whether a command can have set the attributes.
func (a *attributes) valid() bool { return a.capacity >= 1 && a.capacity <= dems.MaxCapacity }

// attributeFields are the attributes as snapshots have them.
func attributeFields(c *cluster.Codec, a *attributes) {
	cluster.Integer(c, &a.capacity, dems.MaxCapacity)
}

func (e *event) hash() hash {
	return hashOf(eventSeed, e.key.Order(), uint64(e.capacity)<<32|uint64(e.booked()), e.version)
}

func (e *event) view() dems.EventView {
	return dems.EventView{Key: e.key, Capacity: e.capacity, Booked: e.booked()}
}
