package fsm

import (
	"container/heap"
	"iter"
	"slices"

	"dems"

	"github.com/tidwall/btree"
)

// selection says which events a list, a page or an export has. Its zero fields select everything.
type selection struct {
	city        dems.City
	eventType   typeID
	id          dems.EventID
	shortOnly   bool
	from, until dayNumber // an event must run on at least one day of this range, which includes both ends
	after       position  // of the last event of the page before
}

// selected returns the events that q selects, in chronological order.
//
// They are spread over several sorted lists in each event index. selected merges those with a heap that has one listIterator
// for each list. So after a few searches in each index, it visits only events that it returns.
func (s *state) selected(q selection) iter.Seq[*event] {
	if q.until == 0 {
		q.until = ^dayNumber(0)
	}
	if q.id != (dems.EventID{}) {
		return slices.Values(s.selectedByID(&q))
	}

	return func(yield func(*event) bool) {
		iterators := seekLists(s, &q)
		heap.Init(&iterators)

		for len(iterators) > 0 && iterators[0].at.start.day() <= q.until {
			if !yield(s.events.at(iterators[0].at.event)) {
				return
			}

			if iterators[0].advance() {
				heap.Fix(&iterators, 0)
			} else {
				heap.Pop(&iterators)
			}
		}
	}
}

// eventIndexes returns the selected event indexes, by city and then by type.
func (s *state) eventIndexes(q *selection) iter.Seq2[dems.City, *eventIndex] {
	return func(yield func(dems.City, *eventIndex) bool) {
		for i := range s.states {
			state := &s.states[i]
			if q.from > q.until || q.city != (dems.City{}) && q.city != state.city {
				continue
			}

			for _, index := range state.eventIndexes {
				isWanted := q.eventType == typeID{} || q.eventType == index.eventType
				isHidden := q.shortOnly && index.eventType.isOwn()
				if isWanted && !isHidden && !yield(state.city, index) {
					return
				}
			}
		}
	}
}

func (s *state) selectedByID(q *selection) (events []*event) {
	if q.shortOnly && q.id.IsOwn() {
		return nil
	}

	for _, index := range s.eventIndexes(q) {
		e := s.findIn(index, q.id)
		if e != nil && e.lastDay(s.endRule()) >= q.from && e.start.day() <= q.until && e.compare(&q.after) > 0 {
			events = append(events, e)
		}
	}

	slices.SortFunc(events, compareEvents)
	return events
}

// seekLists returns an iterator for each list that may have selected events, positioned at the first of them. It is not
// a method of state, because its result would then make btree's generic types reachable from Machine, which slows
// builds; see sortedSet.
func seekLists(s *state, q *selection) (iterators iteratorHeap) {
	rank := 0
	for city, index := range s.eventIndexes(q) {
		rank++
		resumed := q.after.next(city, index.eventType)

		for _, own := range [...]bool{false, true} {
			if own && q.shortOnly {
				continue
			}

			// The list of all events supplies those that begin on q.from or later.
			beginning := listing{start: eventStart(q.from) << dayShift}
			if beginning.less(resumed) {
				beginning = resumed
			}
			iterators.add(index, rank, allList(own), beginning)

			// Events that began earlier and are still running on q.from are in the span lists. Exactly one span of each
			// size contains that day; see list.
			for size := range spanSizes {
				iterators.add(index, rank, spanList(own, size, q.from), resumed)
			}
		}
	}
	return iterators
}

// next returns the listing from which the events after a begin in the event index of city and eventType. Events with
// the same start are ordered by city, type and name.
func (a *position) next(city dems.City, eventType typeID) listing {
	switch order := a.compareCityAndType(city, eventType); {
	case order < 0: // this index sorts after a, so its events with the same start are still to come
		return listing{start: a.start}
	case order > 0: // it sorts before a, so they have been passed
		return listing{start: a.start + 1}
	}
	return listing{start: a.start, name: nameAfter(a.key.ID.Name)}
}

// nameAfter returns the smallest string that sorts after name.
func nameAfter(name string) string { return name + "\x00" }

// listIterator steps through one list of an event index.
type listIterator struct {
	at   listing // the current event
	rank int     // of the event index, by city and type; it orders events with the same start
	rest btree.IterG[listing]
}

// advance goes to the next event, and reports whether the list has one.
func (it *listIterator) advance() bool {
	if !it.rest.Next() || it.rest.Item().list != it.at.list {
		return false
	}

	it.at = it.rest.Item()
	return true
}

// iteratorHeap implements heap.Interface, with the earliest current event on top.
type iteratorHeap []*listIterator

// add adds an iterator for the list l, at its first event that is not before from. It adds none if there is no such event.
func (h *iteratorHeap) add(index *eventIndex, rank int, l list, from listing) {
	if index.counts[l.kind()] == 0 {
		return
	}

	from.list = l
	added := &listIterator{rank: rank, rest: treeOf(index.listings).Iter()}
	if added.rest.Seek(from) && added.rest.Item().list == l {
		added.at = added.rest.Item()
		*h = append(*h, added)
	}
}

func (h *iteratorHeap) Len() int { return len(*h) }

func (h *iteratorHeap) Less(i, j int) bool {
	a, b := (*h)[i], (*h)[j]
	switch {
	case a.at.start != b.at.start:
		return a.at.start < b.at.start
	case a.rank != b.rank:
		return a.rank < b.rank
	}
	return a.at.name < b.at.name
}

func (h *iteratorHeap) Swap(i, j int) { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }

func (h *iteratorHeap) Push(added any) { *h = append(*h, added.(*listIterator)) }

func (h *iteratorHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
