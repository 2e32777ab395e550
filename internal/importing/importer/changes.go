package importer

import (
	"fmt"

	"dems"
	"dems/internal/field"
	"dems/internal/importing/sheet"
)

// Change is a value of an event that a step sets. An empty text stands for no value.
type Change struct {
	Field  dems.Parameter
	Before string
	After  string
}

// Changes returns the values that the step sets, with those that they replace.
func (s *Step) Changes() (changes []Change) {
	add := func(name dems.Parameter, before, after string) {
		if before != after {
			changes = append(changes, Change{name, before, after})
		}
	}

	if taken := s.Present.Booked + s.Present.Held; s.Expected == dems.Removed && s.Command.Op == dems.RemoveEvent && taken > 0 {
		add(dems.ParamBookings, fmt.Sprintf("%d booked and %d held seats", s.Present.Booked, s.Present.Held), "cancelled")
	}
	if s.changesCapacity() {
		before := s.Present.Capacity
		if s.Present.CapacityFollows && !s.needsAutoCapacity {
			before = 0
		}
		add(dems.ParamCapacity, sheet.SpellCapacity(before, s.Present.CapacityFollows),
			sheet.SpellCapacity(s.Command.Capacity, s.Command.CapacityFollows || s.needsAutoCapacity))
	}

	if s.Command.Patch == nil {
		return changes
	}

	before, after := s.Present.Body().Details, s.After()
	for p := range dems.ParameterSet(field.Parameters).All() {
		add(p, before.Text(p), after.Text(p))
	}
	return changes
}

// After returns the details that the step's event has afterwards, as far as they are known.
func (s *Step) After() dems.Details { return s.Command.Patch.Apply(s.Present.Body().Details) }

// changesCapacity reports whether the step changes the capacity of its event, or switches it between fixed and
// automatic.
func (s *Step) changesCapacity() bool {
	if s.Command.Capacity == 0 {
		return s.Command.CapacityFollows && !s.Present.CapacityFollows
	}
	return s.Command.Capacity != s.Present.Capacity || s.Present.CapacityFollows != s.needsAutoCapacity
}
