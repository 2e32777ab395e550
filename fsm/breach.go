package fsm

import (
	"bytes"
	"fmt"

	"dems"
	"dems/internal/feature"
)

// Breach is the error of a state that breaks an invariant. Its text may name customers and orders.
type Breach struct {
	Event dems.EventKey // zero if the breach is not that of one event
	text  string
}

func (b *Breach) Error() string { return fmt.Sprintf("%v: %s", errInvariant, b.text) }

func (b *Breach) Unwrap() error { return errInvariant }

// broken returns a Breach with the formatted text. If one of arguments is a dems.EventKey, it becomes Breach.Event.
func broken(format string, arguments ...any) error {
	breach := &Breach{text: fmt.Sprintf(format, arguments...)}
	for _, argument := range arguments {
		if key, isEvent := argument.(dems.EventKey); isEvent {
			breach.Event = key
		}
	}
	return breach
}

// RaiseOversold raises each capacity and category that has sold more than it has, so that every ticket and hold
// stays. It describes each change. It changes the state without an entry, so it is only for a state that becomes a
// backup. No other method may run meanwhile.
func (m *Machine) RaiseOversold() (changes []string) {
	var oversold []*event
	for _, e := range m.allEvents() {
		if _, raised := e.withRoom(); len(raised) > 0 {
			oversold, changes = append(oversold, e), append(changes, raised...)
		}
	}

	for _, e := range oversold {
		next, _ := e.withRoom()
		if feature.Has(m.Level(), feature.BoxOffice) {
			m.lastRevision++
			next.revision = m.lastRevision
		}

		state := m.city(e.key.ID.City)
		e = m.openEvent(state, e)
		e.quotas, _ = e.quotasFor(next.categories())
		m.setAttributes(state, e, next)
		m.closeEvent(state, e)
	}
	return changes
}

// withRoom returns the attributes of e with the capacity and the categories raised to fit the seats that are taken.
// raised has a sentence for each number that it had to raise.
func (e *event) withRoom() (next attributes, raised []string) {
	next = e.attributes
	if taken := e.booked() + e.held(); taken > e.capacity {
		next.capacity = taken
		raised = append(raised, fmt.Sprintf("%s was oversold: its capacity is raised from %d to %d",
			e.key, e.capacity, taken))
	}

	var categories [][]byte
	for name, seats := range e.categories().All() {
		taken := e.quota(e.categoryNamed(name)).taken()
		if taken > seats {
			raised = append(raised, fmt.Sprintf("%s was oversold: its category %s is raised from %d to %d",
				e.key, name, seats, taken))
		}
		categories = append(categories, fmt.Appendf(nil, "%s=%d", name, max(seats, taken)))
	}

	values := e.values()
	if all := dems.Categories(bytes.Join(categories, []byte(","))); all != values.Categories {
		values.Categories = all
		next.details = newDetails(values)
	}
	return next, raised
}
