package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/feature"

	"github.com/tidwall/btree"
)

// targets are the events to which the bookings of a removed event can move, with the seats that are left.
// An event that has no room for a shape is not tried for it again, unless a cart is released. Beyond that, a customer
// without holds and blocked places passes over no more events and months than it has seats.
type targets struct {
	state    *state
	removed  *event
	released releasedHolds
	found    []*target // in order, without those that stay full
	last     *target   // the latest so far, full or not
	shapes   btree.Map[string, *candidates]

	lastShape shape // of the last call of candidatesFor
	lastList  *candidates

	taken []*event // those that got a booking

	// From level 5 on, a target may have more room for one customer than for others: the seats that this customer
	// holds, and the blocked places that it keeps.
	reserved []*target   // those of found that have holds or blocked places
	carts    []seatGroup // the holds that give way to their customers' bookings

	// The series is the list from which more targets come.

	eventIndex *eventIndex // nil once the series has ended, or if there is none
	next       listing     // where it goes on
}

type target struct {
	event *event // from releasedHolds
	turn  int    // in found
	left  uint32
	most  uint32 // of one customer

	// leftIn has the seats that are left in the categories of the removed event, by their numbers there. It is 0
	// for those that this event does not sell.
	leftIn [dems.MaxCategories + 1]uint32

	// These count the seats that have arrived, and those among them that keep blocked places.
	arrived           uint32
	arrivedIn, keptIn [dems.MaxCategories + 1]uint32
}

// shape is how many seats a customer has in each category of the removed event.
type shape [dems.MaxCategories + 1]uint8

// candidates are the targets that had room for one shape when they were last tried.
type candidates struct {
	targets []*target // in order
	seen    int       // how many of those found were tried
}

// targetsAtOnce is how many events extend looks at.
const targetsAtOnce = 64

// targetsOf returns the targets of a removal. Unless the command names one, they are the later events of
// the type and the city that are on sale: for a short ID those with short IDs, for an own ID those with
// the same title. held is what the removal releases.
func (s *state) targetsOf(command *dems.Command, removed *event, held []seatGroup) (*targets, dems.Code) {
	t := &targets{state: s, removed: removed}
	if t.keepsTickets() {
		t.released = s.releasedBeside(removed, held)
	}

	switch {
	case command.To == removed.key:
		return nil, dems.SameEvent

	case command.To != dems.EventKey{}:
		_, named := s.find(command.To)
		if named == nil {
			return nil, dems.EventNotFound
		}
		t.add(named)

	case t.keepsTickets() && removed.key.ID.IsOwn() && removed.values().Title == "": // it is of no series
	case command.Bookings == dems.Rebook:
		city := removed.key.ID.City
		t.eventIndex, t.next = s.city(city).eventIndex(typeOf(removed.key)), removed.next(city, typeOf(removed.key))
		t.next.list = allList(false)
		if removed.key.ID.IsOwn() {
			t.next.list = s.events.titleList(removed.title())
		}
	}
	return t, dems.OK
}

// keepsTickets reports whether the removal follows the rules of level 4.
func (t *targets) keepsTickets() bool { return feature.Has(t.state.Level(), feature.Tickets) }

// add adds an event that is later than the others.
func (t *targets) add(e *event) {
	e = t.released.from(e)
	added := &target{event: e, turn: len(t.found), most: e.seatsPerCustomer()}
	if t.keepsTickets() {
		added.most = dems.MaxSeats
	}
	t.last = added

	if isReserved := e.held() > 0 || e.values().Blocked != ""; isReserved && t.state.hasPartySeating() {
		t.reserved = append(t.reserved, added)
	} else if e.full() {
		return
	}
	t.count(added)
	t.found = append(t.found, added)
}

// count works out the seats that a target has left.
func (t *targets) count(one *target) {
	e := one.event
	one.left = e.free() - one.arrived
	if e.sells(noCategory) {
		one.leftIn[noCategory] = e.freeWith(noCategory, one.keptIn[noCategory]) - one.arrivedIn[noCategory]
	}
	for _, q := range t.removed.quotas {
		one.leftIn[q.number] = e.freeWith(e.categoryNamed(q.name), one.keptIn[q.number]) - one.arrivedIn[q.number]
	}
}

// extend looks at more events of the series, and reports whether there were any.
func (t *targets) extend() bool {
	if t.eventIndex == nil {
		return false
	}

	looked := 0
	for e := range t.state.listed(t.eventIndex, t.next) {
		isOfSeries := !t.removed.key.ID.IsOwn() || e.title() == t.removed.title()
		wouldBeGivenAway := t.keepsTickets() && e.isPaid() && !t.removed.isPaid()
		if isOfSeries && !wouldBeGivenAway && t.state.isOnSale(e) {
			t.add(e)
		}

		looked++
		if looked == targetsAtOnce {
			t.next.start, t.next.name = e.start, nameAfter(e.key.ID.Name)
			return true
		}
	}

	t.eventIndex = nil
	return looked > 0
}

// take takes seats for all the groups of a customer in the first target where it can book them.
func (t *targets) take(c *customer, groups []seatGroup) move {
	var wanted shape
	seats := uint32(0)
	for i := range groups {
		wanted[groups[i].category] += uint8(groups[i].size())
		seats += groups[i].size()
	}

	chosen := t.first(c, &wanted, seats)
	if len(t.reserved) > 0 && mayHaveReserved(c, groups) {
		chosen = t.chooseWithReserved(chosen, c, groups, &wanted, seats)
	}
	if chosen != nil {
		t.takeOf(chosen, &wanted, seats)
		return move{target: chosen}
	}
	if !t.keepsTickets() {
		return move{}
	}

	for t.extend() { // first may have stopped before the last target
	}
	if t.last == nil {
		return move{cause: dems.NoTarget}
	}
	last, carts := t.seenBy(t.last, c, groups)
	return move{cause: dems.Cause(t.refusal(&last, c, carts, &wanted, seats).String())}
}

// refusal returns why a target does not take a customer who gives up some carts, or OK. It checks in the order of
// a booking: category, duplicate, capacity, monthly limit.
func (t *targets) refusal(one *target, c *customer, carts endedHolds, wanted *shape, seats uint32) dems.Code {
	e, ended := one.event, slices.Concat(t.released.of(c.number), carts)
	for number, count := range wanted {
		if count > 0 && !e.sells(e.categoryNamed(t.removed.quota(category(number)).name)) {
			return dems.UnknownCategory
		}
	}
	if code := ended.duplicateRefusal(c, e); code != dems.OK {
		return code
	}
	if !one.hasRoom(wanted, seats) {
		return dems.EventFull
	}
	if !t.withinLimit(c, e, ended) {
		return dems.MonthlyLimit
	}
	return dems.OK
}

// first returns the first target where a customer can book some seats, or nil.
func (t *targets) first(c *customer, wanted *shape, seats uint32) *target {
	if limit, limited := t.state.catalogue.monthlyLimit(); limited && limit == 0 && t.removed.key.IsForeign(c.id) {
		return nil // in every month
	}

	list, ended := t.candidatesFor(wanted), t.released.of(c.number)
	for at := 0; at < len(list.targets) || t.addCandidate(list); {
		next := list.targets[at]
		switch {
		case !next.hasRoom(wanted, seats):
			copy(list.targets[1:], list.targets[:at]) // those before it are few, and those after it may be many
			list.targets = list.targets[1:]
		case !t.withinLimit(c, next.event, ended):
			at = list.afterMonthOf(next.event)
		case ended.duplicateRefusal(c, next.event) != dems.OK:
			at++
		default:
			return next
		}
	}
	return nil
}

func (t *targets) candidatesFor(wanted *shape) *candidates {
	if t.lastList != nil && t.lastShape == *wanted { // most customers have what the one before has
		return t.lastList
	}

	name := string(wanted[:])
	list, found := t.shapes.Get(name)
	if !found {
		list = new(candidates)
		t.shapes.Set(name, list)
	}

	t.lastShape, t.lastList = *wanted, list
	return list
}

// addCandidate adds the next target to a list, and reports whether there was one.
func (t *targets) addCandidate(list *candidates) bool {
	for list.seen == len(t.found) {
		if !t.extend() {
			return false
		}
	}

	list.targets = append(list.targets, t.found[list.seen])
	list.seen++
	return true
}

// afterMonthOf returns the index of the first candidate in a later month than an event.
func (l *candidates) afterMonthOf(e *event) int {
	at, _ := slices.BinarySearchFunc(l.targets, e.start.month()+1, func(t *target, month int) int {
		return cmp.Compare(t.event.start.month(), month)
	})
	return at
}

// withinLimit reports whether the monthly limit allows a customer an event instead of the removed one.
func (t *targets) withinLimit(c *customer, e *event, ended endedHolds) bool {
	more := 1 - ended.fewerEventsLike(c, e)
	if t.removed.countsWith(e, c.id) {
		more--
	}
	return t.state.withinLimit(c.id, c, e, more)
}

func (t *target) hasRoom(wanted *shape, seats uint32) bool {
	for c, count := range wanted {
		if uint32(count) > t.leftIn[c] {
			return false
		}
	}
	return seats <= min(t.left, t.most)
}

func (t *targets) takeOf(chosen *target, wanted *shape, seats uint32) {
	if chosen.arrived == 0 {
		t.taken = append(t.taken, chosen.event)
	}

	chosen.left -= seats
	chosen.arrived += seats
	for c, count := range wanted {
		chosen.leftIn[c] -= uint32(count)
		chosen.arrivedIn[c] += uint32(count)
	}
}
