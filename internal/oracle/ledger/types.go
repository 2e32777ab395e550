package ledger

import (
	"cmp"
	"maps"
	"slices"

	"dems"
)

// typeOf returns the list of ticket types for a single seat of the type name, which may be "". nameOf is its inverse.
func typeOf(name string) dems.TicketTypes { return dems.NewTicketTypes(name).OrNone() }

func nameOf(one dems.TicketTypes) string {
	for name := range one.All() {
		return name
	}
	return ""
}

func typesOf(tickets ...*ticket) dems.TicketTypes {
	var names []string
	for _, t := range tickets {
		names = append(names, t.kind)
	}
	return dems.NewTicketTypes(names...).OrNone()
}

// seatNamedBy returns the seat of a change that is about one ticket.
func seatNamedBy(c *dems.Change) dems.Party {
	seat := c.Party
	seat.TicketTypes = typeOf(c.TicketType)
	return seat
}

// countTypes returns how many seats have each type.
func countTypes(lists ...dems.TicketTypes) map[string]int {
	counts := make(map[string]int)
	for _, types := range lists {
		for name := range types.All() {
			counts[name]++
		}
	}
	delete(counts, "")
	return counts
}

// checkTypes checks the types that a putOrder gives an item, before its former seats are gone.
func (l *Ledger) checkTypes(c *dems.Change, asked dems.Item, item *dems.OrderItem) {
	e := l.event(item.Event)
	had, seats := e.broughtTypes(c, item.Category)
	has, listed := countTypes(item.TicketTypes), countTypes(e.details.TicketTypes)
	isExempt := c.UnlistedTypes && c.By.IsManager() && c.By.City == e.key.ID.City
	for name, count := range has {
		if isOffered := asked.TicketTypes != "" && (listed[name] > 0 || isExempt); count > had[name] && !isOffered {
			l.objectf("a seat of %s gets the type %q", e.key, name)
		}
	}

	if asked.TicketTypes != "" {
		// From level 11 on, tickets keep their types in whatever order a request lists them. Picked places get theirs.
		isAsAsked := maps.Equal(has, countTypes(asked.TicketTypes))
		wanted := dems.Party{Places: asked.Places, TicketTypes: asked.TicketTypes}
		for at, place := range slices.Collect(asked.Places.All()) {
			i := max(0, slices.Index(slices.Collect(item.Places.All()), place))
			isAsAsked = isAsAsked && seatOf(dems.Party{Places: item.Places, TicketTypes: item.TicketTypes}, i) == seatOf(wanted, at)
		}
		if !isAsAsked {
			l.objectf("the seats of %s have other types than were asked for", e.key)
		}
		return
	}

	if int(item.Seats) >= seats && !maps.Equal(has, had) {
		l.objectf("the order %s loses ticket types at %s", c.OrderID, e.key)
	}
	for _, told := range item.Tickets {
		if t := e.ticket(c.Customer, told.Number); t != nil && t.kind != told.TicketType {
			l.objectf("ticket %d changes its type", t.number)
		}
	}
}

// broughtTypes counts the types and the seats that the order of a putOrder, and the order and the plain hold that it
// takes over, have of a category.
func (e *event) broughtTypes(c *dems.Change, category string) (types map[string]int, seats int) {
	tickets := e.ticketsIn(&c.Orders[0], category)
	lists, seats := []dems.TicketTypes{typesOf(tickets...)}, len(tickets)

	for _, key := range []*dems.OrderKey{{Customer: c.Customer, ID: c.OrderID}, c.FromOrder, {Customer: c.Customer}} {
		if key == nil {
			continue
		}
		if at := e.holdOf(key.Customer, dems.Party{OrderID: key.ID, Category: category}); at >= 0 && e.of(key.Customer).holds[at].Category == category {
			h := e.of(key.Customer).holds[at]
			lists, seats = append(lists, h.TicketTypes), seats+int(h.Count())
		}
	}
	return countTypes(lists...), seats
}

// retype gives a ticket another type.
func (l *Ledger) retype(e *event, c *dems.Change) {
	t := cmp.Or(e.ticket(c.Customer, c.Ticket), e.ticket(c.Customer, 0))
	if t != nil && t.kind != c.TicketType {
		if c.TicketType != "" && countTypes(e.details.TicketTypes)[c.TicketType] == 0 {
			l.objectf("ticket %d gets the type %q", c.Ticket, c.TicketType)
		}
		t.kind = c.TicketType
	}

	l.namedTicket(e, c.Customer, seatNamedBy(c))
	if c.OrderID != "" && len(c.Orders) != 1 {
		l.objectf("the order %s of %s changes, and is not named", c.OrderID, c.Customer)
	}
}

// keepsByType reports whether an item that is updated to asked keeps its tickets as level 11 does: no unused one instead
// of a used one, and of each type as many as it can.
func keepsByType(tickets []*ticket, stays func(*ticket) bool, asked dems.Item) bool {
	kept := slices.DeleteFunc(slices.Clone(tickets), func(t *ticket) bool { return !stays(t) })
	keepsUnused := slices.ContainsFunc(kept, func(t *ticket) bool { return !t.isUsed() })
	has, wanted := countTypes(typesOf(kept...)), countTypes(asked.TicketTypes)

	isMissed := func(t *ticket) bool { return !stays(t) && (t.isUsed() && keepsUnused || has[t.kind] < wanted[t.kind]) }
	return len(kept) == min(len(tickets), int(asked.Seats)) && !slices.ContainsFunc(tickets, isMissed)
}

// repeatedSeats returns the tickets that asked specifies exactly, by seat number and current ticket type. The value is
// false if used or older tickets take up all requested seats of that type.
func repeatedSeats(tickets []*ticket, asked dems.Item) map[*ticket]bool {
	names := slices.Collect(asked.TicketTypes.All())
	left := make(map[string]int)
	typeAt := make(map[string]string)
	for at, place := range slices.Collect(asked.Places.All()) {
		typeAt[place] = names[at]
		left[names[at]]++
	}

	for _, t := range tickets {
		switch name, isPicked := typeAt[t.place]; {
		case !t.isUsed():
		case isPicked:
			left[name]--
		default:
			left[t.kind]--
		}
	}

	hasSeat := make(map[*ticket]bool)
	for _, t := range tickets {
		if name, isPicked := typeAt[t.place]; isPicked && name == t.kind {
			hasSeat[t] = t.isUsed() || left[name] > 0
			if !t.isUsed() {
				left[name]--
			}
		}
	}
	return hasSeat
}

// namedByType returns a predicate for the tickets that asked specifies only by ticket type, and not by seat number. If
// several tickets have a requested type, it prefers the used ones, and then those that stay.
func namedByType(tickets []*ticket, stays func(*ticket) bool, asked dems.Item) func(*ticket) bool {
	wanted, picked := make(map[string]int), slices.Collect(asked.Places.All())
	for at, name := range slices.Collect(asked.TicketTypes.All()) {
		if picked == nil || !slices.ContainsFunc(tickets, func(t *ticket) bool { return t.place == picked[at] }) {
			wanted[name]++
		}
	}

	named := make(map[*ticket]bool)
	for _, isPreferred := range []func(*ticket) bool{(*ticket).isUsed, stays, func(*ticket) bool { return true }} {
		for _, t := range slices.Backward(tickets) { // newest first: an older one may stay just because it is older
			if !named[t] && !slices.Contains(picked, t.place) && wanted[t.kind] > 0 && isPreferred(t) {
				named[t] = true
				wanted[t.kind]--
			}
		}
	}
	return func(t *ticket) bool { return named[t] }
}
