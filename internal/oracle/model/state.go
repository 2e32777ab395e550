package model

import (
	"fmt"
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/oracle/naive"
)

// State is some events, who has booked them, the orders, and the cluster's settings. It is a value: operations return
// another one. The zero State is empty, and has the rules of levels 1 to 3.
type State struct {
	events   []*event // in chronological order
	orders   []*order // in the order of their last putOrder
	settings settings
	plans    []*dems.Plan // by ID
	level    uint8
	zones    map[dems.City]*time.Location // never changed in place

	now      instant   // of the present step
	observer *Observer // nil for a drill, and while a rule tries something out
}

// event is an event with its bookings. It is never changed.
type event struct {
	key      dems.EventKey
	capacity uint32
	follows  bool          // the capacity is automatic
	bookings []ticket      // in booking order
	holds    []hold        // by number, customer, order and category
	waits    []party       // the first is next
	details  *dems.Details // nil if none is set
	revision revision
	plan     naive.Plan // as its details name it
	dayEnded instant    // when everybody was last checked out; see State.orderingTime
}

func (s State) find(key dems.EventKey) *event {
	for _, e := range s.events {
		if e.key == key {
			return e
		}
	}
	return nil
}

// with returns the state with e added, or in place of the event with the same key.
func (s State) with(e event) State {
	if former := s.find(e.key); former != nil && former.details == e.details { // same date, so same position
		s.events = slices.Clone(s.events)
		s.events[slices.Index(s.events, former)] = &e
		return s
	}

	s = s.without(e.key)
	at, _ := slices.BinarySearchFunc(s.events, &e, compareEvents)
	s.events = slices.Insert(s.events, at, &e)
	return s
}

// without returns the state without the event key. Its slice of events is always a new copy.
func (s State) without(key dems.EventKey) State {
	s.events = slices.DeleteFunc(slices.Clone(s.events), func(e *event) bool { return e.key == key })
	return s
}

// Equal reports whether two states are the same. Equal states usually share most of their events, so it compares the
// pointers first.
func (s State) Equal(other State) bool {
	if s.level != other.level || !maps.Equal(s.zones, other.zones) || !slices.EqualFunc(s.plans, other.plans, samePlan) {
		return false
	}
	if s.settings != other.settings || !slices.EqualFunc(s.orders, other.orders, (*order).equal) {
		return false
	}

	return slices.EqualFunc(s.events, other.events, func(a, b *event) bool {
		return a == b || a.key == b.key && a.capacity == b.capacity && slices.Equal(a.bookings, b.bookings) &&
			slices.Equal(a.holds, b.holds) && slices.Equal(a.waits, b.waits) &&
			valueOf(a.details) == valueOf(b.details) && a.revision == b.revision && a.follows == b.follows
	})
}

// Hash returns a number that equal states share. Concurrent bookings leave a state for each of their orderings, and
// without it a search compares each of them with all others.
func (s State) Hash(seed maphash.Seed) (sum uint64) {
	for _, e := range s.events {
		sum = 31*sum + uint64(e.capacity)
		for _, t := range e.bookings {
			sum = 31*sum + maphash.Comparable(seed, t.customer)
		}
		for _, h := range e.holds {
			sum = 37*sum + maphash.Comparable(seed, h)
		}
		for _, p := range e.waits {
			sum = 41*sum + maphash.Comparable(seed, p.customer)
		}
	}
	return sum
}

// String returns the events with who has booked them, in booking order, who holds and who waits.
func (s State) String() string {
	if len(s.events) == 0 {
		return "no events"
	}
	var list []string
	for _, e := range s.events {
		text := fmt.Sprintf("%s %d of %d", e.key, len(e.bookings), e.capacity)
		if e.isOwn() {
			text += fmt.Sprintf(" on %s as %q", e.date(), valueOf(e.details).Title)
		}
		if categories := e.categories(); categories != "" {
			text += fmt.Sprintf(" (%s)", categories)
		}
		if len(e.bookings) > 0 {
			text += fmt.Sprintf(" %v", e.bookings)
		}
		if len(e.holds) > 0 {
			text += fmt.Sprintf(", held %v", e.holds)
		}
		if len(e.waits) > 0 {
			text += fmt.Sprintf(", waiting %v", e.waits)
		}
		list = append(list, text)
	}
	if s.settings.isNamed && s.settings.monthlyLimit == math.MaxInt {
		list = append(list, "no monthly limit")
	} else if s.settings.isNamed {
		list = append(list, fmt.Sprint("monthly limit ", s.settings.monthlyLimit))
	}
	return strings.Join(list, "; ")
}

// Waiting returns the length of all waiting lists together.
func (s State) Waiting() (parties int) {
	for _, e := range s.events {
		parties += len(e.waits)
	}
	return parties
}
