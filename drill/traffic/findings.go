package traffic

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"dems"
	"dems/drill/history"
	"dems/drill/report"
)

type finding int

const (
	lost finding = iota
	doubled
	oversold
	impossible
	findingCount
)

// invariants are what has to hold, one for each kind of finding.
var invariants = [findingCount]report.Invariant{
	lost: {Name: "lost", Meaning: "No acknowledged booking is missing. All bookings are read back at the end of the " +
		"drill."},
	doubled: {Name: "double-applied", Meaning: "No request took effect twice. However often a request is retried, " +
		"nobody gets a second seat, no ticket code is issued twice, and the same idempotency key returns the same " +
		"response."},
	oversold: {Name: "oversold", Meaning: "No event or category was oversold. Bookings and holds must never exceed the " +
		"capacity, and the booked seats must match the customers' schedules."},
	impossible: {Name: "impossible answers", Meaning: "Every response was valid. It must be readable, match its " +
		"request, be possible under the booking rules, and not report an internal error."},
}

// Findings returns what the direct checks have found. It is complete after Settle.
func (t *Traffic) Findings() []report.Invariant {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.findings[:])
}

// found adds a finding about an operation or a group.
func (t *Traffic) found(of finding, about fmt.Stringer, format string, arguments ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.findings[of].Break("%s: %s", about, fmt.Sprintf(format, arguments...))
}

// inspect makes the checks that need only the single response r. It runs before group.cut removes the events of other
// groups.
func (t *Traffic) inspect(k *task, r *dems.Result) {
	unique := k.group.unique != nil
	seen := make(map[dems.EventKey]bool)
	for _, view := range append(slices.Clone(r.Events), r.Event) {
		switch taken := view.Booked + view.Held; {
		case view.Booked > view.Capacity:
			t.found(oversold, k, "%s has %d bookings for %d seats", view.Key, view.Booked, view.Capacity)
		case taken > view.Capacity:
			t.found(oversold, k, "%s has %d bookings and holds for %d seats", view.Key, taken, view.Capacity)
		case taken < view.Capacity && view.Waiting > 0 && fitsAnybody(&view):
			t.found(impossible, k, "%s has a free seat, although %d customers are on its waiting list", view.Key, view.Waiting)
		}
		t.inspectCategories(k, &view)
		if seen[view.Key] {
			t.found(impossible, k, "the response lists %s twice", view.Key)
		}
		seen[view.Key] = true
	}
	clear(seen)
	for _, key := range r.Bookings {
		if seen[key] {
			t.found(doubled, k, "the schedule of %s has %s twice", r.Customer, key)
		}
		seen[key] = true
	}
	switch {
	case !unique || k.Command.Op != dems.BookEvent:
	case r.Code == dems.AlreadyBooked:
		t.found(doubled, k, "the response was already_booked, but no other request made this booking")
	case r.Code != dems.OK && r.Code != dems.EventFull:
		t.found(impossible, k, "the response was %s", r.Code)
	}
}

// inspectCodes checks that no code is issued twice, and that no ticket gets a second one.
func (t *Traffic) inspectCodes(k *task) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.issued == nil {
		t.issued, t.codes = make(map[dems.TicketCode]uint64), make(codes)
	}
	for number, code := range k.codes {
		if cmp.Or(t.issued[code], number) != number || cmp.Or(t.codes[number], code) != code {
			t.findings[doubled].Break("%s: ticket %d has a second code, or the code of another ticket", k, number)
		}
		t.issued[code], t.codes[number] = number, code
	}
}

// inspectCategories compares the seats that are taken of each category with those that it has.
func (t *Traffic) inspectCategories(k *task, view *dems.EventView) {
	if view.ByCategory == nil || view.Details == nil {
		return
	}

	seats := maps.Collect(view.Details.Categories.All())
	for _, category := range *view.ByCategory {
		if taken := category.Booked + category.Held; taken > seats[category.Name] {
			t.found(oversold, k, "%s has %d seats taken of %d in %s", view.Key, taken, seats[category.Name], category.Name)
		}
	}
}

// fitsAnybody reports whether any free seat of the event would suit any waiting customer. Only then is it an error to
// have both a free seat and a waiting list.
func fitsAnybody(view *dems.EventView) bool {
	details := cmp.Or(view.Details, &dems.Details{})
	isOpen := details.Opens.Before(time.Now())
	return isOpen && details.SeatsPerCustomer <= 1 && details.Categories == "" && details.Plan == ""
}

// conclude adds what follows from the final state of a group to the findings, once.
func (t *Traffic) conclude(g *group) {
	if g.concluded {
		return
	}
	g.concluded = true
	shown := make(map[dems.EventKey]int) // booked seats in schedules
	for _, customer := range g.customers {
		schedule := g.last[readSchedule(customer)]
		for _, ticket := range schedule.Tickets {
			shown[ticket.Event]++
		}
	}
	for _, key := range g.events {
		last := g.last[readEvent(key)].Event
		mayGrow := last.Held > 0 && last.Waiting > 0 // a hold may expire before the schedules are read
		if booked := int(last.Booked); booked != shown[key] && g.unsettled() == 0 && !mayGrow {
			t.found(oversold, g, "at the end %s has %d bookings, but schedules show %d", key, booked, shown[key])
		}
	}
	if g.unique != nil {
		t.concludeUnique(g)
	}
}

// concludeUnique looks for every booking of a unique group.
func (t *Traffic) concludeUnique(g *group) {
	var acknowledged, unknown, full int
	event := g.events[0]
	for _, k := range g.unique.booked {
		if k == nil {
			continue
		}
		there := slices.Contains(g.last[readSchedule(k.Command.Customer)].Bookings, event)
		switch code := k.Result.Code; {
		case k.Outcome == history.Unknown || code == dems.AlreadyBooked: // inspect has reported the latter
			unknown++
		case k.Outcome == history.Answered && code == dems.OK:
			acknowledged++
			if !there {
				t.found(lost, k, "at the end the schedule of %s has no such booking", k.Command.Customer)
			}
		case there:
			t.found(impossible, k, "at the end the booking exists, although it should not")
		case code == dems.EventFull:
			full++
		}
	}
	last := g.last[readEvent(event)]
	if last.Code != dems.OK {
		if acknowledged > 0 {
			t.found(lost, g, "at the end %s is gone, with %d acknowledged bookings", event, acknowledged)
		}
		return
	}
	booked := int(last.Event.Booked)
	if acknowledged > uniqueSeats {
		t.found(oversold, g, "at the end %d bookings of %s are acknowledged, but it has only %d seats", acknowledged, event,
			uniqueSeats)
	}
	if booked > acknowledged+unknown {
		t.found(doubled, g, "at the end %s has %d bookings, but only %d were acknowledged and %d are unknown",
			event, booked, acknowledged, unknown)
	}
	if full > 0 && booked < uniqueSeats {
		t.found(impossible, g, "at the end %d of %d seats of %s are taken, but %d bookings were rejected as if it were "+
			"full", booked, uniqueSeats, event, full)
	}
}
