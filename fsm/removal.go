package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// removal is what happens to the seats of an event that is removed. It is planned on the state before.
type removal struct {
	booked []seatGroup // in the order of their oldest tickets
	moves  []move      // of each of these
	held   []seatGroup // the holds of the event, then those of its guests in their targets, each with its whole order

	// An archive has no moves, and held has only the holds of the event. These orders go on without the event.
	shortened []uint32
}

// move says where a booking of a removed event goes.
type move struct {
	target *target // nil if it is cancelled
	cause  dems.Cause
	places []seating.Place // in the target
	apart  bool            // its party does not sit side by side there
}

func (m *Machine) operateRemoveEvent(command *dems.Command, result *dems.Result) dems.Code {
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
	m.effects = append(m.effects, result.Released...)

	for i := range plan.held {
		m.releaseForRemoval(state, removed, &plan.held[i])
	}
	for i := range plan.booked {
		if result.Archived != nil || plan.moves[i].target == nil {
			m.forgetBooking(state, &plan.booked[i])
		} else {
			m.rebook(state, &plan.booked[i], &plan.moves[i], &result.Affected[i])
		}
	}
	m.reviseAffected(plan.booked, result.Affected)
	for i, number := range plan.shortened {
		result.Archived.Orders[i].Revision = m.revisionOf(m.revise(m.orders.at(number)))
	}
	m.dropEvent(state, removed)

	for i := range plan.held {
		if e := plan.held[i].event; e != removed {
			m.updateWaitlist(e)
		}
	}
	return dems.OK
}

// releaseForRemoval ends a hold of a removed event, or of another one in the same order.
func (m *Machine) releaseForRemoval(state *cityState, removed *event, g *seatGroup) {
	if g.event == removed {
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

// rebook moves a group of a removed event to its target, with its order, its category and its ticket types.
// From level 4 on, the tickets keep their numbers, and so their codes.
func (m *Machine) rebook(state *cityState, g *seatGroup, to *move, affected *dems.Affected) {
	m.forgetTickets(state, g.event, g)

	target := m.events.at(to.target.event.number)
	moved := g.seat.in(target.categoryNamed(affected.Category))
	m.endWait(target, m.customerOf(moved))
	if feature.Has(m.Level(), feature.Tickets) {
		m.addTickets(target, moved, g.tickets, to.places)
		m.setTypes(seatGroup{event: target, tickets: g.tickets}, affected.TicketTypes)
		affected.Ticket = g.tickets[0]
	} else {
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
		if o != nil && o.revision.Value() <= before {
			o = m.revise(o)
		}
		affected[i].Revision = m.revisionOf(o)
	}
}

// previewRemoval fills in what the removal of an event would do, and changes nothing. It checks in this
// order: same event, existence of the target, bookings, size.
func (m *Machine) previewRemoval(command *dems.Command, removed *event, result *dems.Result) (removal, dems.Code) {
	if command.Bookings == dems.Archive {
		return m.previewArchive(removed, result)
	}

	held := m.heldWith(removed)
	later, code := m.targetsOf(command, removed, held)
	if code != dems.OK {
		return removal{}, code
	}
	if command.Bookings == dems.Refuse && removed.booked()+removed.held() > 0 {
		return removal{}, dems.HasBookings
	}

	plan := removal{booked: m.groups(removed), held: held}
	groups := len(plan.booked) + len(plan.held) + removed.waits.Len()
	if groups > m.limits.removedGroups {
		return removal{}, dems.HasBookings
	}
	plan.moves = make([]move, len(plan.booked))
	m.chooseTargets(plan.booked, plan.moves, later)
	if len(later.carts) > 0 && feature.Has(m.Level(), feature.SecondTry) { // their seats may take those who were cancelled
		m.chooseTargets(plan.booked, plan.moves, later)
	}
	plan.held = append(plan.held, later.carts...)
	plan.choosePlaces(m.hasPartySeating())
	affected, released := m.affected(&plan), m.released(plan.held, removed)
	if groups+len(later.carts)+placesAsGroups(affected, released) > m.limits.removedGroups {
		return removal{}, dems.HasBookings
	}

	result.Event, result.Affected, result.Released = removed.view(), affected, released
	if feature.Has(m.Level(), feature.Catalogue) {
		result.Captions = captionsOf(later.taken)
	}
	return plan, dems.OK
}

// previewArchive is previewRemoval for an event whose seats are forgotten. It names no booking, and no more holds and
// waits than the event has, so its result is never too large.
func (s *state) previewArchive(removed *event, result *dems.Result) (removal, dems.Code) {
	if !s.isOver(removed) {
		return removal{}, dems.NotOver
	}

	plan := removal{booked: s.groups(removed)}
	archived := &dems.Archived{Tickets: removed.booked(), Used: uint32(removed.checkIns.Len())}

	var listed packed.Map[struct{}]
	isOther := func(i item) bool { return i.event != removed.number }
	shorten := func(of seat) (goesOn bool) {
		o := s.orderOf(of)
		goesOn = o != nil && slices.ContainsFunc(o.items, isOther)
		if goesOn && !listed.Set(uint64(o.number), struct{}{}) {
			key := dems.OrderKey{Customer: s.userOf(of), ID: o.id}
			archived.Orders = append(archived.Orders, dems.ShortenedOrder{OrderKey: key})
			plan.shortened = append(plan.shortened, o.number)
		}
		return goesOn
	}
	for i := range plan.booked {
		shorten(plan.booked[i].seat)
	}

	// A held order that goes on is not among the released ones, because consumers take that for the end of all of it.
	var ending []seatGroup
	for _, h := range removed.holds.All() {
		plan.held = append(plan.held, h.group(removed))
		if !shorten(h.seat) {
			ending = append(ending, h.group(removed))
		}
	}

	result.Event, result.Archived, result.Released = removed.view(), archived, s.released(ending, removed)
	return plan, dems.OK
}

// placesAsGroups returns how many groups with the longest names take as many bytes as the places and the ticket types of a
// removal.
func placesAsGroups(affected []dems.Affected, released []dems.SeatEffect) int {
	const groupBytes = 256

	size := 0
	for i := range affected {
		size += len(affected[i].Places) + len(affected[i].FormerPlaces) + len(affected[i].TicketTypes)
	}
	for i := range released {
		size += len(released[i].Places) + len(released[i].TicketTypes)
	}
	return size / groupBytes
}

// heldWith returns the holds of an event in their order, each with the other items of its order.
func (s *state) heldWith(e *event) (groups []seatGroup) {
	for _, h := range e.holds.All() {
		ending := s.endingWith(e, h)
		first := slices.IndexFunc(ending, func(g seatGroup) bool { return g.event == e })
		if first >= 0 && ending[first].hold == h {
			groups = append(groups, ending...)
		}
	}
	return groups
}

// chooseTargets fills in the move of each group that has no target yet. A customer's seats move together, when the turn of
// the oldest comes. A group that is cancelled again keeps its first cause.
func (m *Machine) chooseTargets(groups []seatGroup, chosen []move, later *targets) {
	var together packed.Map[move] // by customer, for those with several groups

	for i := range groups {
		if chosen[i].target != nil {
			continue
		}

		c := m.customers.at(m.customerOf(groups[i].seat))
		target, isChosen := together.Get(uint64(c.number))

		switch {
		case isChosen:
		case c.seatsOf(groups[i].event) == int(groups[i].size()):
			target = later.take(c, groups[i:i+1])
		default:
			target = later.take(c, c.bookedGroups(groups[i].event))
			together.Set(uint64(c.number), target)
		}
		if target.target != nil || chosen[i].cause == "" {
			chosen[i] = target
		}
		m.reportWork(later.workOfMove(&groups[i], target.target))
	}
}

func (s *state) affected(plan *removal) []dems.Affected {
	affected := make([]dems.Affected, len(plan.booked))
	for i := range plan.booked {
		g, a := &plan.booked[i], &affected[i]
		a.Customer, a.Outcome, a.Party = s.userOf(g.seat), dems.Cancelled, s.partyOf(g)

		to := &plan.moves[i]
		a.Apart, a.Split = to.apart, false
		if to.target != nil {
			e, former := to.target.event, a.Places
			a.Outcome, a.Event, a.Places = dems.Rebooked, e.key, e.plan().names(to.places)
			if a.Places != former && s.hasPartySeating() {
				a.FormerPlaces = former
			}
		}
		if feature.Has(s.Level(), feature.Tickets) {
			a.Tickets, a.Cause = &g.tickets, to.cause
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
	for _, w := range removed.waits.All() {
		effects = append(effects, s.waitEffect(removed, w, dems.Left, dems.ReasonEventRemoved))
	}
	return effects
}
