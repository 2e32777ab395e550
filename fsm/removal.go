package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// removal is the plan of what happens to the seats of an event that is removed. It is made without changing the state, so
// a preview and the removal itself share it, and a rejection has nothing to undo.
type removal struct {
	booked []seatGroup // the bookings of the event, in the order of their oldest tickets
	moves  []move      // one for each of booked; none for an archive

	// held are the holds that end: those of the event, and then those that give way to their customers' bookings in the
	// targets. Each comes with the rest of its order, at whatever events. An archive ends only the holds of the event.
	held []seatGroup

	shortened []uint32 // an archive only: the numbers of the orders that continue without the event
}

// move says where a booking of a removed event goes.
type move struct {
	target *target // nil if it is cancelled
	cause  dems.Cause
	places []seating.Place // in the target
	apart  bool            // its party does not sit side by side there
}

func (m *Machine) operateRemoveEvent(command *dems.Command, result *dems.Result) dems.Code {
	// The preconditions come first, so a command that expects an event gets PreconditionFailed if there is none.
	state, removed := m.find(command.Event)
	if !removed.meets(command.If) || !removed.hasVersion(command.Version) {
		return dems.PreconditionFailed
	}
	if removed == nil {
		return dems.EventNotFound
	}

	plan, code := m.previewRemoval(command, removed, result)
	if code != dems.OK {
		return code
	}
	result.Outcome = dems.Removed
	m.applyRemoval(state, removed, &plan, result)
	return dems.OK
}

// applyRemoval carries out plan. It completes result, which previewRemoval has filled in, with ticket numbers and revisions.
//
// The tickets and holds of removed are only taken from their customers and orders. The event keeps them until dropEvent
// discards it whole.
func (m *Machine) applyRemoval(state *cityState, removed *event, plan *removal, result *dems.Result) {
	m.pending.effects = append(m.pending.effects, result.Released...)

	// Holds end first, because the plan may have given their seats to the bookings that move.
	for i := range plan.held {
		m.releaseForRemoval(state, removed, &plan.held[i])
	}

	isArchive := result.Archived != nil
	for i := range plan.booked {
		if isArchive || plan.moves[i].target == nil {
			m.forgetBooking(state, &plan.booked[i])
		} else {
			m.rebook(state, &plan.booked[i], &plan.moves[i], &result.Affected[i])
		}
	}

	m.reviseAffected(plan.booked, result.Affected)
	for i, number := range plan.shortened {
		result.Archived.Orders[i].Revision = m.revisionOf(m.revise(m.orders.at(number)))
	}

	// The hash of an order covers its events, so the event goes only after no order names it.
	m.dropEvent(state, removed)

	// Those who wait for other events get the released seats that the moved bookings have left over.
	for i := range plan.held {
		if e := plan.held[i].event; e != removed {
			m.updateWaitlist(e)
		}
	}
}

// releaseForRemoval ends one of the holds in removal.held.
func (m *Machine) releaseForRemoval(state *cityState, removed *event, g *seatGroup) {
	if g.event == removed { // the event is about to go, so its own lists need no update
		m.forgetHold(state, removed, g.hold)
	} else {
		m.unhold(g.event, g.hold)
	}

	if g.inOrder {
		m.replaceItem(g)
	}
}

// forgetBooking ends a booking of a removed event.
func (m *Machine) forgetBooking(state *cityState, g *seatGroup) {
	m.forgetTickets(state, g.event, g)
	if g.inOrder {
		m.replaceItem(g)
	}
}

// rebook moves the booking g of a removed event to its target, with its order, its category and its ticket types.
func (m *Machine) rebook(state *cityState, g *seatGroup, to *move, affected *dems.Affected) {
	m.forgetTickets(state, g.event, g)

	// The plan may have worked on a copy of the target, so the real event is looked up. It has its own category numbers.
	target := m.events.at(to.target.event.number)
	moved := g.seat.in(target.categoryNamed(affected.Category))
	m.endWait(target, m.customerOf(moved))

	if feature.Has(m.Level(), feature.Tickets) {
		// The tickets keep their numbers, so their printed codes stay valid.
		m.addTickets(target, moved, g.tickets, to.places)
		m.setTypes(seatGroup{event: target, tickets: g.tickets}, affected.TicketTypes)
		affected.Ticket = g.tickets[0]
	} else {
		// Below level 4 the customer gets new tickets, and there are neither places nor types.
		affected.Party = m.bookParty(target, moved, g.size(), nil)
	}
	if g.inOrder {
		m.replaceItem(g, item{target.number, moved.category})
	}
}

// reviseAffected gives each order that a removal has changed, and has not ended, one new revision.
func (m *Machine) reviseAffected(groups []seatGroup, affected []dems.Affected) {
	if !feature.Has(m.Level(), feature.Tickets) {
		return
	}

	before := m.lastOrderRevision
	for i := range affected {
		if !groups[i].inOrder {
			continue
		}
		o := m.orders.Get(groups[i].owner.Value())

		// An order has one group for each category. Revisions come from one counter, so a higher one than before means
		// that an earlier group has revised the order. It is nil if it has lost its last item.
		if o != nil && o.revision.Value() <= before {
			o = m.revise(o)
		}
		affected[i].Revision = m.revisionOf(o)
	}
}

// previewRemoval plans the removal of an event, fills in result with what it would do, and changes nothing. It checks in
// this order: same event, existence of the target, bookings, size.
func (m *Machine) previewRemoval(command *dems.Command, removed *event, result *dems.Result) (removal, dems.Code) {
	if command.Bookings == dems.Archive {
		return m.previewArchive(removed, result)
	}

	held := m.heldWith(removed)
	targets, code := m.targetsOf(command, removed, held)
	if code != dems.OK {
		return removal{}, code
	}
	if command.Bookings == dems.Refuse && removed.booked()+removed.held() > 0 {
		return removal{}, dems.HasBookings
	}

	// The result names every booking, hold and wait, and its size is limited. This first check saves the search for
	// targets if it is too large in any case.
	plan := removal{booked: m.groups(removed), held: held}
	named := len(plan.booked) + len(plan.held) + removed.waits.Len()
	if named > m.limits.removedGroups {
		return removal{}, dems.HasBookings
	}

	// With the policy cancel there are no targets, so every booking is cancelled here.
	plan.moves = make([]move, len(plan.booked))
	m.chooseTargets(plan.booked, plan.moves, targets)
	if len(targets.carts) > 0 && feature.Has(m.Level(), feature.SecondTry) {
		// A cart that has ended for one customer may have left room for others whose turn had passed.
		m.chooseTargets(plan.booked, plan.moves, targets)
	}
	if command.OmitsPolicy() && m.needsPolicy(command, removed, &plan) {
		return removal{}, dems.HasBookings
	}
	plan.held = append(plan.held, targets.carts...)
	plan.choosePlaces(m.hasPartySeating())

	// Only now are the ended carts and the lengths of the place names known.
	affected := m.affected(&plan)
	released := m.released(plan.held, removed)
	if named+len(targets.carts)+placesAsGroups(affected, released) > m.limits.removedGroups {
		return removal{}, dems.HasBookings
	}

	result.Event = removed.view()
	result.Affected = affected
	result.Released = released
	if feature.Has(m.Level(), feature.Catalogue) {
		result.Captions = captionsOf(targets.taken)
	}
	return plan, dems.OK
}

// needsPolicy reports whether plan does something that a manager must ask for explicitly, because it can't be undone.
func (s *state) needsPolicy(command *dems.Command, removed *event, plan *removal) bool {
	isCancelled := func(to move) bool { return to.target == nil }
	if removed.isPaid() && slices.ContainsFunc(plan.moves, isCancelled) {
		return true
	}
	if command.To != (dems.EventKey{}) { // the manager has said where the tickets are to admit
		return false
	}

	// Tickets of a show that has taken place would admit to the next one, or be refunded. A short ID is exempt from the
	// test of its date, because such an event also sells after that date.
	isPast := removed.key.ID.IsOwn() && s.isOver(removed)
	return removed.checkIns.Len() > 0 || isPast && removed.booked() > 0
}

// previewArchive is previewRemoval for an event that is over, and whose seats are simply forgotten. Its result names no
// booking, and no more holds and waits than the event has, so it is never too large.
func (s *state) previewArchive(removed *event, result *dems.Result) (removal, dems.Code) {
	if !s.isOver(removed) {
		return removal{}, dems.NotOver
	}

	plan := removal{booked: s.groups(removed)}
	archived := &dems.Archived{Tickets: removed.booked(), Used: uint32(removed.checkIns.Len())}

	// listIfShortened reports whether a seat is in an order that also has other events, and lists each such order once.
	var listed packed.Map[struct{}]
	listIfShortened := func(of seat) bool {
		o := s.orderOf(of)
		if o == nil || !slices.ContainsFunc(o.items, func(i item) bool { return i.event != removed.number }) {
			return false
		}

		if wasListed := listed.Set(uint64(o.number), struct{}{}); !wasListed {
			key := dems.OrderKey{Customer: s.userOf(of), ID: o.id}
			archived.Orders = append(archived.Orders, dems.ShortenedOrder{OrderKey: key})
			plan.shortened = append(plan.shortened, o.number)
		}
		return true
	}
	for i := range plan.booked {
		listIfShortened(plan.booked[i].seat)
	}

	// A held order that continues is not reported as released, because consumers would take that for the end of all of it.
	var released []seatGroup
	for _, h := range removed.holds.All() {
		plan.held = append(plan.held, h.group(removed))
		if !listIfShortened(h.seat) {
			released = append(released, h.group(removed))
		}
	}

	result.Event = removed.view()
	result.Archived = archived
	result.Released = s.released(released, removed)
	return plan, dems.OK
}

// placesAsGroups converts the bytes of the place names and ticket types in a removal's result into a number of groups,
// so that limits.removedGroups covers them, too.
func placesAsGroups(affected []dems.Affected, released []dems.SeatEffect) int {
	const groupBytes = 256 // about the size of a group with the longest names

	size := 0
	for i := range affected {
		size += len(affected[i].Places) + len(affected[i].FormerPlaces) + len(affected[i].TicketTypes)
	}
	for i := range released {
		size += len(released[i].Places) + len(released[i].TicketTypes)
	}
	return size / groupBytes
}

// heldWith returns the holds of e, oldest first, each with the other items of its order. A held order ends as a whole.
func (s *state) heldWith(e *event) (groups []seatGroup) {
	for _, h := range e.holds.All() {
		// An order with several categories of e has several holds here. It is added once, with its first item of e.
		ending := s.endingWith(e, h)
		first := slices.IndexFunc(ending, func(g seatGroup) bool { return g.event == e })
		if first >= 0 && ending[first].hold == h {
			groups = append(groups, ending...)
		}
	}
	return groups
}

// chooseTargets fills in the move of each of booked that has no target yet. All seats of a customer move to the same
// event, and take their turn with the oldest.
func (m *Machine) chooseTargets(booked []seatGroup, moves []move, targets *targets) {
	var decided packed.Map[move] // by customer, for those with several groups

	for i := range booked {
		if moves[i].target != nil { // this is the second try, and the first has succeeded
			continue
		}

		g := &booked[i]
		c := m.customers.at(m.customerOf(g.seat))
		next, isDecided := decided.Get(uint64(c.number))
		switch {
		case isDecided:
			// An older group of the customer has taken the seats for this one, too, or has found none.
		case c.seatsOf(g.event) == int(g.size()):
			// This is the customer's only group, as for most, so nothing has to be collected or remembered.
			next = targets.take(c, booked[i:i+1])
		default:
			next = targets.take(c, c.bookedGroups(g.event))
			decided.Set(uint64(c.number), next)
		}

		// A booking that fails the second try as well keeps the cause from the first.
		failsAgain := next.target == nil && moves[i].cause != ""
		if !failsAgain {
			moves[i] = next
		}
		m.reportWork(targets.workOfMove(g, next.target))
	}
}

// affected returns what the result of a removal says about each of plan.booked.
func (s *state) affected(plan *removal) []dems.Affected {
	affected := make([]dems.Affected, len(plan.booked))
	for i := range plan.booked {
		g := &plan.booked[i]
		to := &plan.moves[i]
		a := &affected[i]
		a.Customer = s.userOf(g.seat)
		a.Outcome = dems.Cancelled
		a.Party = s.partyOf(g)

		// These two fields describe how the party is seated at its new event, so the values for the removed event don't apply.
		a.Split = false
		a.Apart = to.apart

		if to.target != nil {
			formerPlaces := a.Places
			a.Outcome = dems.Rebooked
			a.Event = to.target.event.key
			a.Places = to.target.event.plan().names(to.places)
			if a.Places != formerPlaces && s.hasPartySeating() {
				a.FormerPlaces = formerPlaces
			}
		}

		// Nodes vote on the bytes of results, so a field appears only from the level that has introduced it.
		if feature.Has(s.Level(), feature.Tickets) {
			a.Tickets = &g.tickets
			a.Cause = to.cause
		}
		if feature.Has(s.Level(), feature.Seasons) {
			a.Used = new(g.used())
		}
	}
	return affected
}

// released returns the holds and then the waits that end when an event is removed.
func (s *state) released(held []seatGroup, removed *event) (effects []dems.SeatEffect) {
	for i := range held {
		effects = append(effects, s.release(&held[i], dems.ReasonEventRemoved))
	}
	for number := range removed.waits.All() {
		effects = append(effects, s.waitEffect(removed, number, dems.Left, dems.ReasonEventRemoved))
	}
	return effects
}
