package ledger

import (
	"slices"

	"dems"
	"dems/internal/feature"
)

func (l *Ledger) hasType(key dems.EventKey) bool {
	_, added := l.labels[key.TypeString()]
	return added || key.Type.Valid()
}

func (l *Ledger) putType(c *dems.Change) {
	if l.hasType(c.Event) != (c.Outcome == dems.Updated) {
		l.objectf("the type %s cannot be %s", c.Event.TypeString(), c.Outcome)
	}
	l.labels[c.Event.TypeString()] = c.Label
}

// create adds an event that has no seats yet.
func (l *Ledger) create(key dems.EventKey) *event {
	if !l.hasType(key) {
		l.objectf("the type of %s does not exist", key)
	}

	l.events[key] = newEvent(key)
	return l.event(key)
}

func (l *Ledger) put(c *dems.Change) {
	exists := l.events[c.Event] != nil
	if exists != (c.Outcome == dems.Updated) {
		l.objectf("%s cannot be %s", c.Event, c.Outcome)
	}
	if !exists {
		l.create(c.Event)
	}

	e := l.event(c.Event)
	if c.Revision <= l.revisions[c.Event] {
		l.objectf("%s gets revision %d after %d", c.Event, c.Revision, l.revisions[c.Event])
	}
	e.capacity = c.Capacity
	e.follows = c.CapacityFollows
	l.revisions[c.Event] = c.Revision

	details := c.Patch.Apply(e.details)
	if !c.Event.ID.IsOwn() {
		details.Date = dems.Date{} // its ID has it
	} else if details.Date == (dems.Date{}) {
		l.objectf("%s has no date", c.Event)
	}

	l.checkNotice(e, c, exists && details.Appointment() != e.details.Appointment())
	former := e.hall
	l.describe(e, details)
	l.checkRegrouped(e, former, c)
}

// checkNotice checks the notice that c must carry if it changes the date, time or venue of e (isMoved): the previous
// values and the customers with seats. There are no notices below level 3. Changes do not show the level, so a missing
// notice counts only if the event has a custom ID or type, which needs level 3.
func (l *Ledger) checkNotice(e *event, c *dems.Change, isMoved bool) {
	switch {
	case c.Before == nil && isMoved && !e.key.IsShort():
		l.objectf("the customers of %s are not told of its new date, time or venue", e.key)
	case c.Before == nil:
	case !isMoved || *c.Before != e.details.Appointment():
		l.objectf("%s has other former values, or keeps them", e.key)
	case !e.isSeated(c.Holders):
		l.objectf("the holders are not the %d customers who have a seat at %s", len(e.seated()), e.key)
	case len(c.Waitlist) == 0 && !feature.Has(l.level, feature.WaitingListMail):
	case !slices.EqualFunc(c.Waitlist, e.waits, func(named dems.UserID, w wait) bool { return named == w.customer }):
		l.objectf("the change does not name the %d customers who wait for %s", len(e.waits), e.key)
	}
}

// isSeated reports whether customers lists exactly those with a seat at e: first those with tickets, in booking order
// if that is known, and then those with holds, in any order.
func (e *event) isSeated(customers []dems.UserID) bool {
	seated := e.seated()
	if len(customers) != len(seated) {
		return false
	}

	booked := 0
	for booked < len(seated) && len(e.customers[seated[booked]].tickets) > 0 {
		booked++
	}

	if !e.knowsOrder() {
		booked = 0
	}

	customers = slices.Clone(customers)
	slices.SortFunc(customers[booked:], dems.UserID.Compare)
	slices.SortFunc(seated[booked:], dems.UserID.Compare)
	return slices.Equal(customers, seated)
}

// describe replaces the details of an event. Its seats count in the month of its new date.
func (l *Ledger) describe(e *event, details dems.Details) {
	seated := e.seated()
	for _, customer := range seated {
		l.count(e, customer, -1)
	}

	former := e.details
	e.details, e.categories = details, make(map[string]int)
	for name, seats := range details.Categories.All() {
		e.categories[name] = int(seats)
	}
	if details.Plan != former.Plan || details.Blocked != former.Blocked {
		l.furnish(e)
	}
	if details.Opens.IsZero() || details.Opens.After(former.Opens) {
		e.mayAwaitOpening = !details.Opens.IsZero()
	}

	for _, customer := range seated {
		l.count(e, customer, 1)
	}
}

// displace applies c, the removal of e, to the bookings of e: it moves, cancels or archives them.
func (l *Ledger) displace(e *event, c *dems.Change) {
	isCaptioned := c.Date != dems.Date{} || !e.key.IsShort() // removals have a title and a date from level 3 on
	if isCaptioned && (c.Title != e.details.Title || c.Date != e.chronology().Date) {
		l.objectf("%s has another title or date", e.key)
	}

	if c.Archived != nil {
		l.archive(e, c)
		return
	}

	bookings := e.bookings()
	if !e.knowsOrder() {
		turn := func(b booking) int {
			return slices.IndexFunc(c.Affected, func(a dems.Affected) bool {
				return a.Customer == b.customer && isSame(a.Party, b.party())
			})
		}
		slices.SortFunc(bookings, func(a, b booking) int { return turn(a) - turn(b) })
	}

	targets := make(map[dems.UserID]dems.EventKey)
	for i, one := range c.Affected {
		if i >= len(bookings) {
			l.objectf("%s has not booked %s", one.Customer, e.key)
			continue
		}

		b := bookings[i]
		if b.customer != one.Customer {
			l.objectf("%s is moved before %s, who booked earlier", one.Customer, b.customer)
		} else if !isSame(b.party(), one.Party) {
			l.objectf("%s has %+v at %s, and is told of %+v", one.Customer, b.party(), e.key, one.Party)
		}
		if one.FormerPlaces != "" && one.FormerPlaces != b.party().Places {
			l.objectf("%s had other places at %s than %q", one.Customer, e.key, one.FormerPlaces)
		}
		if !b.hasNumbers(one.Tickets) {
			l.objectf("%s has other tickets at %s than %v", one.Customer, e.key, *one.Tickets)
		}
		if one.Used != nil && *one.Used != countUsed(b.tickets) {
			l.objectf("%s has not used %d tickets at %s", one.Customer, *one.Used, e.key)
		}
		if target, moved := targets[one.Customer]; moved && target != one.Event {
			l.objectf("the seats of %s do not stay together", one.Customer)
		}
		targets[one.Customer] = one.Event

		for _, t := range b.tickets {
			l.cancel(e, b.customer, t)
		}
		if one.Outcome != dems.Rebooked {
			continue
		}

		target := l.event(one.Event)
		if !e.mayMoveTo(target, c.To) {
			l.objectf("%s is moved to %s, which is no replacement for %s", one.Customer, target.key, e.key)
		}
		l.moveIn(target, &one)
	}
}

// mayMoveTo reports whether removing e may move bookings to target. named is the target that the request specified, or
// zero.
func (e *event) mayMoveTo(target *event, named dems.EventKey) bool {
	if named != (dems.EventKey{}) {
		return target.key == named
	}

	isAlike := target.key.SameType(e.key) && target.key.ID.City == e.key.ID.City
	isLater := target.key.At(target.chronology()).Compare(e.key.At(e.chronology())) > 0
	if e.key.ID.IsOwn() {
		return isAlike && isLater && target.details.Title == e.details.Title
	}
	return isAlike && isLater && !target.key.ID.IsOwn()
}

// drop forgets a removed event. Its change has to name everybody who had a booking, hold or waiting-list entry.
func (l *Ledger) drop(key dems.EventKey) {
	if e := l.events[key]; e != nil && len(e.customers) > 0 {
		l.objectf("%d customers of %s are not told of its removal", len(e.customers), key)
	}
	delete(l.events, key)
}
