// Package doorlist turns successive door lists of one event into updates.
//
// The nodes always return a complete list, because they don't record when a ticket changed. A front end compares each
// list with the previous one, and notes the version in which it first saw each ticket's current values. An update since
// a version consists of the tickets that were noted later.
//
// That is exact if the door's version is one that this front end has seen. If the door got it from another front end, a
// ticket may have changed and changed back between two lists that this one saw, and the update misses that. The door
// then finds a wrong checksum, and fetches the complete list. The checksum also catches a cluster that was rolled back.
//
// The package does no I/O, and starts no goroutine.
package doorlist

import (
	"cmp"
	"slices"

	"dems"
)

// minRemovals is how many removed tickets a List remembers, even if it has fewer valid ones.
const minRemovals = 1000

// List is one version of an event's door list, together with what has changed in the versions before it. It is never
// modified.
type List struct {
	version  uint64
	oldest   uint64 // the oldest version from which the list can make an update
	checksum uint32

	tickets []dems.DoorTicket // sorted by number
	changed []uint64          // for each ticket, the version in which it was first seen with its current values
	removed []removal
}

// removal is a ticket that was first missing in a version.
type removal struct{ number, version uint64 }

// Next returns the list that follows l, which may be nil. It takes over tickets, which must be sorted by number.
func (l *List) Next(version uint64, tickets []dems.DoorTicket) *List {
	if l == nil || version < l.version { // the version goes back only after a rollback or a restore
		l = &List{oldest: version}
	}
	next := &List{
		version: version, oldest: l.oldest, checksum: l.checksum,
		tickets: tickets, changed: make([]uint64, len(tickets)), removed: slices.Clip(l.removed),
	}

	old := 0 // the first ticket of l that has not been compared yet
	removeBelow := func(number uint64) {
		for ; old < len(l.tickets) && l.tickets[old].Number < number; old++ {
			next.checksum -= l.tickets[old].Checksum()
			next.removed = append(next.removed, removal{l.tickets[old].Number, version})
		}
	}
	for i := range tickets {
		ticket := &tickets[i]
		removeBelow(ticket.Number)

		isKnown := old < len(l.tickets) && l.tickets[old].Number == ticket.Number
		if isKnown && l.tickets[old] == *ticket {
			next.changed[i] = l.changed[old]
		} else {
			next.changed[i] = version
			next.checksum += ticket.Checksum()
			if isKnown {
				next.checksum -= l.tickets[old].Checksum()
			}
		}
		if isKnown {
			old++
		}
	}
	removeBelow(^uint64(0))

	// Without a limit, the removals would grow for as long as doors ask. This way, each door fetches one complete list.
	if len(next.removed) > max(len(tickets), minRemovals) {
		next.removed, next.oldest = nil, version
	}
	return next
}

// Len returns the number of valid tickets.
func (l *List) Len() int { return len(l.tickets) }

// Complete returns the complete list, without a time. The caller must not modify its tickets.
func (l *List) Complete() dems.DoorList {
	return dems.DoorList{Version: l.version, Complete: true, Count: len(l.tickets), Checksum: l.checksum, Tickets: l.tickets}
}

// Since returns the update for a door that has the given version, without a time. It reports false if the door needs the
// complete list instead.
func (l *List) Since(version uint64) (dems.DoorList, bool) {
	if version < l.oldest || version > l.version { // no list has version 0
		return dems.DoorList{}, false
	}

	update := dems.DoorList{Version: l.version, Count: len(l.tickets), Checksum: l.checksum}
	for i, changed := range l.changed {
		if changed > version {
			update.Tickets = append(update.Tickets, l.tickets[i])
		}
	}
	for _, r := range l.removed {
		// A ticket can come back, if it is moved to another event and then to this one again.
		if r.version > version && !l.has(r.number) {
			update.Removed = append(update.Removed, r.number)
		}
	}
	return update, true
}

func (l *List) has(number uint64) bool {
	_, found := slices.BinarySearchFunc(l.tickets, number, func(t dems.DoorTicket, number uint64) int {
		return cmp.Compare(t.Number, number)
	})
	return found
}
