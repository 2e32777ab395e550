package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/feature"

	"github.com/tidwall/btree"
)

// targets are the events to which the bookings of a removed event can move, with the seats that each has left while the
// removal is planned.
//
// A removal can have a million bookings and many later events, so not every pair is tried. Events are looked at only
// when the earlier ones do not suffice, and one that has no room for a seatsByCategory is not tried for it again,
// unless a cart is released. Otherwise a target is skipped only because the customer already has seats there, or has
// reached the monthly limit in its month. So the cost for one customer depends on that customer's seats, and not on the
// number of events. The exception is a customer with holds or blocked places; see targets_reserved.go.
type targets struct {
	state    *state
	removed  *event
	released releasedHolds
	found    []*target // in order, without those that stay full
	last     *target   // the latest so far, full or not
	taken    []*event  // those that have got a booking

	candidates     btree.Map[string, *candidates] // by the bytes of a seatsByCategory
	lastWanted     seatsByCategory                // of the last call of candidatesFor
	lastCandidates *candidates                    // its result

	// From level 5 on, a target may have more room for one customer than for others: the seats that this customer
	// holds, and the blocked places that it keeps.
	reserved []*target   // those of found that have holds or blocked places
	carts    []seatGroup // the holds that give way to their customers' bookings

	// The series is the list of later events from which extend adds more targets.
	eventIndex *eventIndex // nil once the series has ended, or if there is none
	next       listing     // where it continues
}

// target is an event that can take bookings, with the room that the plan has left in it so far.
type target struct {
	event *event // as it is once the releasedHolds have ended; it may be a copy
	index int    // its index in targets.found
	left  uint32 // free seats
	most  uint32 // the most seats that one customer may bring

	// leftIn has the seats that are left in the categories of the removed event, by their numbers there. It is 0
	// for those that this event does not sell.
	leftIn [dems.MaxCategories + 1]uint32

	// These count the seats that the plan has moved here, and those among them that keep blocked places.
	arrived           uint32
	arrivedIn, keptIn [dems.MaxCategories + 1]uint32
}

// seatsByCategory is how many seats a customer has in each category of the removed event.
type seatsByCategory [dems.MaxCategories + 1]uint8

// candidates are the targets that had room for one seatsByCategory when they were last tried.
type candidates struct {
	targets []*target // in order
	seen    int       // how many of targets.found have been added to this list
}

// targetsAtOnce is how many events extend looks at.
const targetsAtOnce = 64

// targetsOf returns the targets of a removal. Unless the command names one, they are the later events of
// the type and the city that are on sale: for a short ID those with short IDs, for a custom ID those with
// the same title. held is what the removal releases.
func (s *state) targetsOf(command *dems.Command, removed *event, held []seatGroup) (*targets, dems.Code) {
	t := &targets{state: s, removed: removed}
	if t.keepsTickets() {
		t.released = s.releasedElsewhere(removed, held)
	}

	isUntitled := removed.key.ID.IsOwn() && removed.values().Title == ""
	switch {
	case command.To == removed.key:
		return nil, dems.SameEvent

	case command.To != dems.EventKey{}:
		// The manager has chosen the only target. It may be earlier, or not on sale.
		_, named := s.find(command.To)
		if named == nil {
			return nil, dems.EventNotFound
		}
		t.add(named)

	case !command.Bookings.Rebooks():
		// Nothing is to move, so there are no targets.

	case isUntitled && t.keepsTickets():
		// Events without a title have nothing in common, so from level 4 on they are not a series.

	default:
		t.beginSeries()
	}
	return t, dems.OK
}

// beginSeries makes extend start at the first event after the removed one.
func (t *targets) beginSeries() {
	key := t.removed.key
	t.eventIndex = t.state.city(key.ID.City).eventIndex(typeOf(key))
	t.next = t.removed.next(key.ID.City, typeOf(key))
	if key.ID.IsOwn() {
		t.next.list = t.state.events.titleList(t.removed.title())
	} else {
		t.next.list = allList(false)
	}
}

// keepsTickets reports whether the removal follows the rules from level 4 on, under which moved tickets keep
// their numbers.
func (t *targets) keepsTickets() bool { return feature.Has(t.state.Level(), feature.Tickets) }

// add adds e as a target. It must be later than all targets so far.
func (t *targets) add(e *event) {
	e = t.released.from(e)
	added := &target{event: e, index: len(t.found), most: e.seatsPerCustomer()}
	if t.keepsTickets() { // from level 4 on, nobody loses a booking to the target's seatsPerCustomer
		added.most = dems.MaxSeats
	}
	t.last = added

	hasReservedRoom := t.state.hasPartySeating() && (e.held() > 0 || e.values().Blocked != "")
	switch {
	case hasReservedRoom: // even if it is full, it may take the customers for whom that room is reserved
		t.reserved = append(t.reserved, added)
	case e.full(): // it can take nobody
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
		one.leftIn[noCategory] = e.freeWithBlocked(noCategory, one.keptIn[noCategory]) - one.arrivedIn[noCategory]
	}
	for _, q := range t.removed.quotas {
		one.leftIn[q.number] = e.freeWithBlocked(e.categoryNamed(q.name), one.keptIn[q.number]) - one.arrivedIn[q.number]
	}
}

// extend looks at more events of the series, and reports whether there were any.
func (t *targets) extend() bool {
	if t.eventIndex == nil {
		return false
	}

	looked := 0
	for e := range t.state.listed(t.eventIndex, t.next) {
		// The list of a title is found by a hash, so it can have events with another title.
		isOfSeries := !t.removed.key.ID.IsOwn() || e.title() == t.removed.title()
		// The guests of a free event have not paid, so they do not get the seats of a paid one.
		wouldBeGivenAway := t.keepsTickets() && e.isPaid() && !t.removed.isPaid()
		if isOfSeries && !wouldBeGivenAway && t.state.isOnSale(e) {
			t.add(e)
		}

		looked++
		if looked == targetsAtOnce { // the next call continues directly after e
			t.next.start = e.start
			t.next.name = nameAfter(e.key.ID.Name)
			return true
		}
	}

	t.eventIndex = nil
	return looked > 0
}

// take finds the first target where c can book all of groups, and counts their seats as taken there. If there is none,
// the move has no target, and from level 4 on a cause.
func (t *targets) take(c *customer, groups []seatGroup) move {
	var wanted seatsByCategory
	seats := uint32(0)
	for i := range groups {
		wanted[groups[i].category] += uint8(groups[i].size())
		seats += groups[i].size()
	}

	// t.first considers only the seats that are free for everybody. With its own holds or blocked places, c may fit
	// into another target.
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

	// The cause is the reason why the last target of the series rejects c, and t.first may have stopped before that one.
	for t.extend() {
	}
	if t.last == nil {
		return move{cause: dems.NoTarget}
	}
	last, carts := t.seenBy(t.last, c, groups)
	return move{cause: dems.Cause(t.refusal(&last, c, carts, &wanted, seats).String())}
}

// refusal returns why c cannot book the wanted seats at the target one even after carts are released, or OK. It checks
// in the order of a booking: category, duplicate, capacity, monthly limit.
func (t *targets) refusal(one *target, c *customer, carts endedHolds, wanted *seatsByCategory, seats uint32) dems.Code {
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

// first returns the first target where c can book the wanted seats without reserved room, or nil.
func (t *targets) first(c *customer, wanted *seatsByCategory, seats uint32) *target {
	// With a monthly limit of 0, no month has room for a customer of another city, so the search is pointless.
	limit, isLimited := t.state.catalogue.monthlyLimit()
	if isLimited && limit == 0 && t.removed.key.IsForeign(c.id) {
		return nil
	}

	list := t.candidatesFor(wanted)
	ended := t.released.of(c.number)
	for at := 0; at < len(list.targets) || t.addCandidate(list); {
		next := list.targets[at]
		switch {
		case !next.hasRoom(wanted, seats):
			// Targets only fill up, so no later customer with the same seats fits either, and it leaves the list. The few
			// targets before it are shifted, not the many after it. The index at then belongs to the following one.
			copy(list.targets[1:], list.targets[:at])
			list.targets = list.targets[1:]
		case !t.withinLimit(c, next.event, ended):
			// The monthly limit rules out the rest of that month, but only for this customer.
			at = list.afterMonthOf(next.event)
		case ended.duplicateRefusal(c, next.event) != dems.OK:
			// This customer has seats there already.
			at++
		default:
			return next
		}
	}
	return nil
}

// candidatesFor returns the list of candidates for wanted, and begins one if there is none.
func (t *targets) candidatesFor(wanted *seatsByCategory) *candidates {
	if t.lastCandidates != nil && t.lastWanted == *wanted { // most customers have what the one before has
		return t.lastCandidates
	}

	name := string(wanted[:])
	list, found := t.candidates.Get(name)
	if !found {
		list = new(candidates)
		t.candidates.Set(name, list)
	}

	t.lastWanted = *wanted
	t.lastCandidates = list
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

// afterMonthOf returns the index of the first candidate in a later month than e.
func (l *candidates) afterMonthOf(e *event) int {
	at, _ := slices.BinarySearchFunc(l.targets, e.start.month()+1, func(t *target, month int) int {
		return cmp.Compare(t.event.start.month(), month)
	})
	return at
}

// withinLimit reports whether the monthly limit allows c to have e instead of the removed event, once the holds in ended
// are gone.
func (t *targets) withinLimit(c *customer, e *event, ended endedHolds) bool {
	more := 1 - ended.fewerEventsLike(c, e)
	if t.removed.countsWith(e, c.id) { // it is in the same month, and makes way for e
		more--
	}
	return t.state.withinLimit(c.id, c, e, more)
}

func (t *target) hasRoom(wanted *seatsByCategory, seats uint32) bool {
	for c, count := range wanted {
		if uint32(count) > t.leftIn[c] {
			return false
		}
	}
	return seats <= min(t.left, t.most)
}

// takeOf counts the wanted seats as taken in chosen.
func (t *targets) takeOf(chosen *target, wanted *seatsByCategory, seats uint32) {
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
