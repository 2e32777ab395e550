package feed

import (
	"hash/maphash"
	"reflect"
	"slices"
	"time"

	"dems"
)

// mentions says which customers and events the changes of a segment name, in about four bytes for each. A filtered
// request passes over the segments that cannot match, without fetching or decoding them.
type mentions struct {
	terms []uint32 // sorted hashes of filters with one condition each

	last     dems.Position // of the last change; zero if there is none
	lastTime time.Time
}

// everyCity is the term of changes that have no event, and match filters of a city all the same.
var everyCity dems.ChangeFilter

var termSeed = maphash.MakeSeed()

func termOf(condition dems.ChangeFilter) uint32 {
	return uint32(maphash.Comparable(termSeed, condition))
}

// conditionsOf splits filter into filters with one condition each. Those that filter does not have are zero.
func conditionsOf(filter dems.ChangeFilter) [4]dems.ChangeFilter {
	return [...]dems.ChangeFilter{
		{Customer: filter.Customer}, {ID: filter.ID}, {Type: filter.Type, TypeName: filter.TypeName}, {City: filter.City},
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
		if change.Op == dems.AddType || change.Plan != nil {
			found.terms = append(found.terms, termOf(everyCity))
		}
		m.last, m.lastTime = change.ID, change.Time
	}

	slices.Sort(found.terms)
	m.terms = slices.Clone(slices.Compact(found.terms))
	return m
}

// termList collects terms. It leaves out a user or an event that it has just had.
type termList struct {
	terms []uint32
	user  dems.UserID
	event dems.EventKey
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

// search adds all users and events in an addressable value to a list.
type search func(reflect.Value, *termList)

// searchChange goes by the type, and not by a list of fields. A field that such a list forgot would hide changes from
// their customers.
var searchChange = searchFor(reflect.TypeFor[dems.Change]())

// searchFor returns nil for a type that holds neither users nor events.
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
