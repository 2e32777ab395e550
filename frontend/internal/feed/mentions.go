package feed

import (
	"hash/maphash"
	"reflect"
	"slices"
	"time"

	"dems"
)

// mentions is a compact index of the customers, events and operations in the changes of one segment. A filtered request
// uses it to skip segments that cannot match, without fetching or decoding them.
//
// It consists of terms. A term is the 32-bit hash of a filter with a single condition, such as one customer or one
// city. A hash collision only causes a segment to be scanned needlessly.
type mentions struct {
	terms []uint32 // sorted, without duplicates

	last     dems.Position // of the segment's last change; zero if there is none
	lastTime time.Time     // of that change
}

// everyCity is a placeholder condition for changes that can match a filter by city although they have no event: new
// event types and seating plans. A segment that has the term for everyCity is never skipped because of a filter's city.
var everyCity dems.ChangeFilter

var termSeed = maphash.MakeSeed()

func termOf(condition dems.ChangeFilter) uint32 {
	return uint32(maphash.Comparable(termSeed, condition))
}

// conditionsOf splits filter into five filters with one condition each. If filter lacks a condition, that element is
// zero.
func conditionsOf(filter dems.ChangeFilter) [5]dems.ChangeFilter {
	return [...]dems.ChangeFilter{
		{Customer: filter.Customer}, {ID: filter.ID}, {Type: filter.Type, TypeName: filter.TypeName}, {City: filter.City},
		{Op: filter.Op},
	}
}

// mayMatch reports false only if no change of the segment matches filter.
func (m *mentions) mayMatch(filter *dems.ChangeFilter) bool {
	for _, condition := range conditionsOf(*filter) {
		isOfAnyCity := condition.City != dems.City{} && m.has(everyCity)
		if !condition.IsZero() && !isOfAnyCity && !m.has(condition) {
			return false
		}
	}
	return true
}

func (m *mentions) has(condition dems.ChangeFilter) bool {
	_, found := slices.BinarySearch(m.terms, termOf(condition))
	return found
}

func mentionsOf(changes []dems.Change) *mentions {
	m, found := new(mentions), new(termList)
	for i := range changes {
		change := &changes[i]
		searchChange(reflect.ValueOf(change).Elem(), found)
		found.addOp(change.Op)
		if change.Op == dems.AddType || change.Plan != nil {
			found.terms = append(found.terms, termOf(everyCity))
		}
		m.last, m.lastTime = change.ID, change.Time
	}

	slices.Sort(found.terms)
	m.terms = slices.Clone(slices.Compact(found.terms))
	return m
}

// termList collects terms. Consecutive values often have the same user, event or operation, so it remembers the last of
// each, and does not add it again.
type termList struct {
	terms []uint32
	user  dems.UserID
	event dems.EventKey
	op    dems.Op
}

func (l *termList) addOp(op dems.Op) {
	if op != 0 && op != l.op { // a timed change has none
		l.op, l.terms = op, append(l.terms, termOf(dems.ChangeFilter{Op: op}))
	}
}

func (l *termList) addUser(user *dems.UserID) {
	if user.IsCustomer() && *user != l.user {
		l.user, l.terms = *user, append(l.terms, termOf(dems.ChangeFilter{Customer: *user}))
	}
}

func (l *termList) addEvent(event *dems.EventKey) {
	if *event == l.event || *event == (dems.EventKey{}) {
		return
	}

	l.event = *event
	whole := dems.ChangeFilter{City: event.ID.City, Type: event.Type, TypeName: event.TypeName, ID: event.ID}
	for _, condition := range conditionsOf(whole) {
		if !condition.IsZero() {
			l.terms = append(l.terms, termOf(condition))
		}
	}
}

// A search adds the terms for all users and events in a value, which must be addressable, to a termList.
type search func(reflect.Value, *termList)

// searchChange is the search for a dems.Change. It is derived by reflection, and not from a list of fields. If a new
// field were missing from such a list, filtered requests would silently miss the changes that mention a customer only
// there.
var searchChange = searchFor(reflect.TypeFor[dems.Change]())

// searchFor returns the search for values of type t, or nil if t holds neither users nor events.
func searchFor(t reflect.Type) search {
	switch {
	case t == reflect.TypeFor[dems.UserID]():
		return func(v reflect.Value, l *termList) { l.addUser(v.Addr().Interface().(*dems.UserID)) }
	case t == reflect.TypeFor[dems.EventKey]():
		return func(v reflect.Value, l *termList) { l.addEvent(v.Addr().Interface().(*dems.EventKey)) }
	case t.Kind() == reflect.Struct:
		return searchForFields(t)
	case t.Kind() != reflect.Pointer && t.Kind() != reflect.Slice:
		return nil
	}

	inner := searchFor(t.Elem())
	switch {
	case inner == nil:
		return nil
	case t.Kind() == reflect.Pointer:
		return func(v reflect.Value, l *termList) {
			if !v.IsNil() {
				inner(v.Elem(), l)
			}
		}
	}
	return func(v reflect.Value, l *termList) {
		for i := range v.Len() {
			inner(v.Index(i), l)
		}
	}
}

func searchForFields(t reflect.Type) search {
	var indexes []int
	var searches []search
	for field := range t.Fields() {
		if !field.IsExported() {
			continue
		}
		if inner := searchFor(field.Type); inner != nil {
			indexes, searches = append(indexes, field.Index[0]), append(searches, inner)
		}
	}
	if searches == nil {
		return nil
	}

	return func(v reflect.Value, l *termList) {
		for i, inner := range searches {
			inner(v.Field(indexes[i]), l)
		}
	}
}
