package fsm

import (
	"iter"
	"math/bits"
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/ending"
)

// eventIndex finds the events of one type in one city by ID, title and day. It has only their numbers, so bookings do
// not change it.
type eventIndex struct {
	eventType  typeID
	membership uint64 // index of the last entry that added or removed an event
	generation uint64 // as for an event

	byID     packed.Index
	listings sortedSet[listing]
	counts   [listKinds]uint32 // of the listings, so that empty lists need no search
}

// listing is the entry of one event in one list. All lists of an event index share one B-tree, which is sorted by list
// and then chronologically.
type listing struct {
	list  list
	name  string // of a custom ID
	start eventStart
	event uint32
}

func (a listing) less(b listing) bool {
	switch {
	case a.list != b.list:
		return a.list < b.list
	case a.start != b.start:
		return a.start < b.start
	}
	return a.name < b.name
}

// list identifies a list of events. Its highest byte is its kind. An event index has these lists:
//
//   - for each title, the events with that title
//   - all events
//   - for each span of days, events that began before the span and last throughout it
//
// The last two exist once for short IDs and once for custom IDs.
//
// Spans find the events that are still running on a given day, without visiting all that began earlier. A span has 2^n
// days and begins at a multiple of 2^n. An event is listed in the fewest spans that make up its days after the first.
// For example, an event from day 2 to day 9 is in the spans 3, 4-7 and 8-9. A search for day 6 reads the one span of
// each size that contains that day: 6, 6-7, 4-7, 0-7 and so on. An event's spans do not overlap, so the search finds it
// exactly once.
type list uint64

// The kinds of list. Except for titleKind, each takes two numbers: kind for short IDs, and kind+1 for custom IDs.
const (
	titleKind = 0
	allKind   = 1
	spanKind  = 3 // of one day; those of 2, 4 and more days follow

	spanSizes = 16 // a dayNumber has 16 bits, so no span is longer than 2^15 days
	listKinds = spanKind + 2*spanSizes
	kindShift = 56
)

func listOf(kind int, own bool, rest uint64) list {
	if own {
		kind++
	}
	return list(uint64(kind)<<kindShift | rest)
}

func (l list) kind() int { return int(l >> kindShift) }

func allList(own bool) list { return listOf(allKind, own, 0) }

// spanList returns the list of the span of 2^size days that contains d. own selects the list for custom IDs.
func spanList(own bool, size int, d dayNumber) list {
	return listOf(spanKind+2*size, own, uint64(d>>size))
}

// titleList returns the list of the events with title. The list is identified by a hash, so in rare cases it also has
// events with another title.
func (t *eventTable) titleList(title string) list {
	return listOf(titleKind, false, packed.Hash(t.seed, 0, title)>>(64-kindShift))
}

// listingsOf returns the listings of e. A new event has none until setAttributes has set its start.
func (t *eventTable) listingsOf(e *event, rule ending.Rule) (listings []listing) {
	if e.start == 0 {
		return nil
	}

	add := func(l list) { listings = append(listings, listing{l, e.key.ID.Name, e.start, e.number}) }
	own := e.key.ID.IsOwn()
	add(t.titleList(e.title()))
	add(allList(own))

	for first, last := e.start.day()+1, e.lastDay(rule); first <= last; {
		// This is the largest span that can begin at first and does not extend beyond last.
		size := min(bits.TrailingZeros32(uint32(first)), bits.Len32(uint32(last-first+1))-1)
		add(spanList(own, size, first))
		first += 1 << size
	}
	return listings
}

func (m *Machine) newEventIndex(eventType typeID) *eventIndex {
	return &eventIndex{eventType: eventType, generation: m.pictures, listings: newSortedSet(listing.less)}
}

func (c *cityState) searchEventIndex(eventType typeID) (int, bool) {
	return searchType(c.eventIndexes, eventType, func(x *eventIndex) typeID { return x.eventType })
}

// eventIndex returns the event index of a type, or nil for a custom type of which the city never had an event.
func (c *cityState) eventIndex(eventType typeID) *eventIndex {
	at, found := c.searchEventIndex(eventType)
	if !found {
		return nil
	}
	return c.eventIndexes[at]
}

// membership returns the index of the last entry that added or removed an event of a type.
func (c *cityState) membership(eventType typeID) uint64 {
	if x := c.eventIndex(eventType); x != nil {
		return x.membership
	}
	return 0
}

// openEventIndex returns the event index of eventType for writing. It creates the index if there is none, and copies it
// if a snapshot or a picture shares it.
func (m *Machine) openEventIndex(state *cityState, eventType typeID) *eventIndex {
	if state.generation != m.pictures {
		state.eventIndexes, state.generation = slices.Clone(state.eventIndexes), m.pictures
	}

	at, found := state.searchEventIndex(eventType)
	if !found {
		state.eventIndexes = slices.Insert(state.eventIndexes, at, m.newEventIndex(eventType))
	}

	if shared := state.eventIndexes[at]; shared.generation != m.pictures {
		opened := new(*shared)
		opened.generation, opened.listings = m.pictures, treeOf(shared.listings).Copy()
		opened.byID.Share()
		state.eventIndexes[at] = opened
	}
	return state.eventIndexes[at]
}

// relist replaces the listings that e had before with those that it has after a change.
func (m *Machine) relist(state *cityState, e *event, before, after []listing) {
	if slices.Equal(before, after) {
		return
	}

	opened := m.openEventIndex(state, typeOf(e.key))
	opened.unlist(before)
	opened.list(after)
}

func (x *eventIndex) list(listings []listing) {
	for _, l := range listings {
		x.listings.Set(l)
		x.counts[l.list.kind()]++
	}
}

func (x *eventIndex) unlist(listings []listing) {
	for _, l := range listings {
		x.listings.Delete(l)
		x.counts[l.list.kind()]--
	}
}

// findIn returns the event with an ID, or nil. The event index may be nil.
func (s *state) findIn(index *eventIndex, id dems.EventID) *event {
	if index == nil {
		return nil
	}

	for number := range index.byID.Candidates(s.events.hashOf(id)) {
		if e := s.events.at(number); e.key.ID == id {
			return e
		}
	}
	return nil
}

// listed returns the events of from.list, beginning at from.
func (s *state) listed(index *eventIndex, from listing) iter.Seq[*event] {
	return func(yield func(*event) bool) {
		treeOf(index.listings).Ascend(from, func(l listing) bool { return l.list == from.list && yield(s.events.at(l.event)) })
	}
}

// allEvents returns every event with its city, in the order of snapshots: by city, then type, then short IDs before
// custom ones, then chronologically.
func (s *state) allEvents() iter.Seq2[*cityState, *event] {
	return func(yield func(*cityState, *event) bool) {
		for i := range s.states {
			for _, index := range s.states[i].eventIndexes {
				for _, own := range [...]bool{false, true} {
					for e := range s.listed(index, listing{list: allList(own)}) {
						if !yield(&s.states[i], e) {
							return
						}
					}
				}
			}
		}
	}
}
