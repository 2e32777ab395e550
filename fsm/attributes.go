package fsm

import (
	"dems"
	"dems/cluster"
	"dems/internal/ending"
	"dems/internal/field"

	"github.com/zeebo/xxh3"
)

// attributes are the properties of an event that a manager sets. They point only to immutable data, so an assignment is
// a safe copy. Only this file sets, stores, hashes and shows them; TestAttributes fails for a field that one of its
// functions leaves out.
type attributes struct {
	capacity uint32   // seats
	follows  bool     // the capacity is automatic, and follows the plan and the categories; otherwise it is fixed
	revision uint64   // 0 at level 1
	details  *details // nil if none is set
}

// details are an event's dems.Details, with the variants of them that reads need. They are immutable.
type details struct {
	dems.Details
	brief    *dems.Details // without the long texts; nil if nothing else is set
	browsed  *dems.Details // without the blocked places
	searched searchedText  // not part of the state
}

// shortening is the patch that clears the long texts, which unpaginated lists leave out.
var shortening = dems.NewPatch(dems.Details{}, field.Long[dems.Parameter]()...)

// newDetails returns nil if no detail is set.
func newDetails(d dems.Details) *details {
	if d == (dems.Details{}) {
		return nil
	}

	made := &details{Details: d, searched: searchedTextOf(&d)}

	// brief shares the memory of Details if there is no long text, and stays nil if there is nothing else.
	switch brief := shortening.Apply(d); brief {
	case d:
		made.brief = &made.Details
	case dems.Details{}:
	default:
		made.brief = new(brief)
	}

	made.browsed = &made.Details
	if d.Blocked != "" {
		made.browsed = new(d)
		made.browsed.Blocked = ""
	}
	return made
}

// values returns the details, zero if there are none.
func (a *attributes) values() dems.Details {
	if a.details == nil {
		return dems.Details{}
	}
	return a.details.Details
}

// with returns the attributes after command, an addEvent. It leaves the revision to the caller. A new event starts from
// the zero attributes.
func (a attributes) with(command *dems.Command) attributes {
	if command.Capacity != 0 {
		a.capacity, a.follows = command.Capacity, false
	}
	a.follows = a.follows || command.CapacityFollows
	if command.Patch != nil {
		values := command.Patch.Apply(a.values())
		if !command.Event.ID.IsOwn() {
			values.Date = dems.Date{} // a short ID contains the date
		}
		a.details = newDetails(values)
	}
	return a
}

// check returns the reason why the event with id cannot have these attributes, or OK. The details must have a date if
// id is a custom ID. They must have none if it is a short ID, which contains the date; the event must not end before
// that date.
func (a *attributes) check(id dems.EventID) dems.Code {
	isDated := a.details != nil && a.details.Date != dems.Date{}
	endsTooEarly := a.details != nil && a.details.EndDate != dems.Date{} && a.details.EndDate.Compare(id.Date) < 0

	switch {
	case a.capacity < 1 || a.capacity > dems.MaxCapacity:
		return dems.InvalidCapacity
	case a.details != nil && a.details.Validate() != nil:
		return dems.MalformedRequest
	case isDated != id.IsOwn() || endsTooEarly:
		return dems.MalformedRequest
	}
	return dems.OK
}

// shown returns the details for a dems.EventView, or nil if none is set.
func (a *attributes) shown() *dems.Details {
	if a.details == nil {
		return nil
	}
	return &a.details.Details
}

// title returns the event's title, or "". When an event with a custom ID is removed, its bookings can move to later
// events with the same title; see targetsOf.
func (a *attributes) title() string {
	if a.details == nil {
		return ""
	}
	return a.details.Title
}

// appointment returns the dates, the times and the venue.
func (a *attributes) appointment() dems.Details {
	values := a.values()
	return values.Appointment()
}

func (e *event) startByAttributes() eventStart { return startOf(dems.StartOf(e.key.ID, e.shown())) }

func (e *event) lastDay(rule ending.Rule) dayNumber { return dayOf(rule.LastDay(e.key.ID, e.shown())) }

func (a *attributes) caption() dems.Caption {
	if a.details == nil {
		return dems.Caption{}
	}
	return a.details.Caption()
}

// paidOfferSeconds is how long the offers of a paid event last, unless it says otherwise: a day.
const paidOfferSeconds = 24 * 60 * 60

// offerSeconds returns how long a freed seat is held for the first in line. 0 means that the seat is booked
// immediately, without an offer.
func (a *attributes) offerSeconds() uint32 {
	switch {
	case a.details == nil:
		return 0
	case a.details.Paid && a.details.OfferSeconds == 0:
		return paidOfferSeconds
	}
	return a.details.OfferSeconds
}

// forbidsSelfService reports whether user may not book, swap or cancel. At a paid event, customers have to go
// through a shop, which takes and refunds the payment.
func (a *attributes) forbidsSelfService(user dems.UserID) bool {
	return a.isPaid() && user.IsCustomer()
}

func (a *attributes) isPaid() bool { return a.details != nil && a.details.Paid }

func (a *attributes) seatsPerCustomer() uint32 {
	if a.details == nil {
		return 1
	}
	// 0 means that the limit is not set, and the default is one seat.
	return max(a.details.SeatsPerCustomer, 1)
}

func (a *attributes) categories() dems.Categories {
	if a.details == nil {
		return ""
	}
	return a.details.Categories
}

// opens returns when sales open, in Unix milliseconds, if that is set.
func (a *attributes) opens() (uint64, bool) {
	if a.details == nil || a.details.Opens.IsZero() {
		return 0, false
	}
	return milliseconds(a.details.Opens), true
}

// closes returns when sales close, in Unix milliseconds, if that is set.
func (a *attributes) closes() (uint64, bool) {
	if a.details == nil || a.details.Closes.IsZero() {
		return 0, false
	}
	return milliseconds(a.details.Closes), true
}

// onSale reports whether now, in Unix milliseconds, lies in the sales window.
func (a *attributes) onSale(now uint64) bool {
	opens, _ := a.opens()
	closes, set := a.closes()
	return now >= opens && (!set || now < closes)
}

// edges returns a timer for the opening of sales and one for their closing, each only if that time is set.
func (e *event) edges() (edges []timer) {
	if opens, set := e.opens(); set {
		edges = append(edges, timer{time: opens, event: e.number})
	}
	if closes, set := e.closes(); set {
		edges = append(edges, timer{time: closes, event: e.number})
	}
	return edges
}

// attributeFields is the snapshot codec of the attributes that exist at level 1.
func attributeFields(c *cluster.Codec, a *attributes) {
	cluster.CapacityFields(c, &a.capacity, &a.follows)
}

// revisionFields is the snapshot codec of the attributes that level 2 adds.
func revisionFields(c *cluster.Codec, a *attributes) {
	values := a.values()
	c.Uint(&a.revision)
	cluster.DetailsFields(c, &values)
	if c.Reading() {
		a.details = newDetails(values)
	}
}

// hash covers all of the event but its details and the elements of its lists.
func (e *event) hash() hash {
	seats := uint64(e.capacity)<<32 | uint64(e.booked())
	if e.follows {
		seats |= 1 << 63
	}
	if e.isRecorded {
		seats |= 1 << 62
	}
	// Only events at level 1 have no revision. That level does not hash the fields that later levels have added.
	if e.revision == 0 {
		return hashOf(eventSeed, e.tag, seats, e.version)
	}

	holdsAndWaits := uint64(e.held())<<32 | uint64(e.waiting())
	h := hashOf(eventSeed, e.tag, seats, e.version, holdsAndWaits, e.revision, e.scheduleVersion)
	if dayEnded := e.dayEnded.Value(); dayEnded != 0 {
		return hashOf(eventSeed, h.Hi, h.Lo, dayEnded)
	}
	return h
}

// detailsHash returns the hash of the details, or zero if there are none. They are a separate record of the digest, so
// that a booking does not have to hash them again.
func (e *event) detailsHash() hash {
	if e.details == nil {
		return hash{}
	}

	encoded := cluster.Append(nil, &e.details.Details, cluster.DetailsFields)
	return xxh3.Hash128Seed(encoded, seedFor(detailsSeed, e.tag))
}

func (e *event) view() dems.EventView {
	view := dems.EventView{
		Key: e.key, Capacity: e.capacity, Booked: e.booked(), Held: e.held(), Waiting: e.waiting(),
		Revision: e.revision, Details: e.shown(), CheckedIn: uint32(e.checkIns.Len()), ByCategory: e.byCategory(),
		Outside: e.outside, CapacityFollows: e.follows,
	}
	if e.seating != nil {
		view.Withheld = e.free() - e.available()
	}
	return view
}

// browsedView returns the view for pages of events, which omit the blocked places.
func (e *event) browsedView() dems.EventView {
	view := e.view()
	if e.details != nil {
		view.Details = e.details.browsed
	}
	return view
}

// briefView returns the view for unpaginated lists, which omit the long texts.
func (e *event) briefView() dems.EventView {
	view := e.view()
	if e.details != nil {
		view.Details = e.details.brief
	}
	return view
}
