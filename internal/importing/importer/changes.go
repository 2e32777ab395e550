package importer

import (
	"strconv"

	"dems"
	"dems/internal/field"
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

	if s.Command.Capacity != 0 {
		add(dems.ParamCapacity, spellCapacity(s.Present.Capacity), spellCapacity(s.Command.Capacity))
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

func spellCapacity(seats uint32) string {
	if seats == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(seats), 10)
}
