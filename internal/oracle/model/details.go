package model

import (
	"cmp"
	"time"

	"dems"
	"dems/internal/feature"
)

func (s State) add(c *dems.Command) (State, dems.Result) {
	e, outcome := event{key: c.Event}, dems.Created
	if before := s.find(c.Event); before != nil {
		e, outcome = *before, dems.Updated
	}
	former := e
	e.capacity, e.details = cmp.Or(c.Capacity, e.capacity), patched(&e, c.Patch)
	if !s.furnish(&e, &former, c) {
		return s, refused(dems.UnknownPlan)
	}

	moved := e
	canMove := s.postpone(&moved, &former, c)
	if canMove {
		e = moved
	}

	switch misfit, atFault := e.plan.Admits(former.plan, e.takenSeats(), valueOf(e.details).Blocked); {
	case e.capacity == 0:
		return s, refused(dems.InvalidCapacity)
	case canMove && e.hasEmptyWindow(), e.isMisdated():
		return s, refused(dems.MalformedRequest)
	case !canMove:
		return s, refused(dems.ClosesCannotMove)
	case misfit != dems.OK:
		return s, dems.Result{Code: misfit, Party: dems.Party{Places: atFault}}
	case e.isOverfull():
		return s, refused(dems.CapacityBelowBooked)
	}

	e.revision = s.nextOfEvent(e.revision)
	s = s.with(e).regroup(&e, former.plan)
	for _, p := range e.waits {
		switch {
		case !e.sells(p.category):
			s = s.dismiss(e.key, p.customer, dems.ReasonUnknownCategory)
		case p.seats > e.seatsPerCustomer():
			s = s.dismiss(e.key, p.customer, dems.ReasonTooManySeats)
		}
	}

	s = s.settle(e.key)
	return s, dems.Result{Outcome: outcome, Event: s.find(e.key).view(), Count: s.offSale(&e, &former, c)}
}

// postpone moves the end of sales of e along with its start, from level 11 on. former is the event before the addEvent c.
// It reports false if sales would then never be open again, or close after the event.
func (s State) postpone(e, former *event, c *dems.Command) bool {
	was, d := valueOf(former.details), valueOf(e.details)
	staysPut := was.Closes.IsZero() || instantOf(was.Closes) <= s.now || c.Patch.Changes(dems.ParamCloses)
	if !s.has(feature.MovingCloses) || staysPut || dayNumber(e.date()) == 0 {
		return true
	}

	wallStart := func(of *event, start dems.TimeOfDay) time.Time {
		if was.StartTime == 0 || d.StartTime == 0 {
			start = dems.NewTimeOfDay(0, 0)
		}
		wall, _ := time.Parse("2006-01-02 15:04", of.date().String()+" "+start.String())
		return wall
	}
	shift := wallStart(e, d.StartTime).Sub(wallStart(former, was.StartTime))
	if shift == 0 {
		return true
	}

	start, _ := time.Parse("2006-01-02 15:04", former.date().String()+" "+cmp.Or(was.StartTime, dems.NewTimeOfDay(0, 0)).String())
	middle := start.Add(s.wallEnd(former).Sub(start) / 2)
	hasEnd := func(d dems.Details) bool { return dayNumber(d.EndDate) != 0 || d.StartTime != 0 && d.EndTime != 0 }

	var stays bool
	results := map[int64]bool{} // the request is rejected unless all zones agree
	for _, zone := range s.possibleZones(e.key.ID.City) {
		wall, moved := was.Closes.Add(offsetAt(was.Closes, zone)), shift
		switch {
		case hasEnd(was) && wall.After(middle):
			moved = s.wallEnd(e).Sub(s.wallEnd(former))
		case hasEnd(d) && wall.After(start) && wall.Add(shift).After(s.wallEnd(e)):
			return false
		}

		d.Closes, stays = was.Closes, moved == 0
		if !stays {
			d.Closes = momentOf(wall.Add(moved), zone)
		}
		results[d.Closes.UnixMilli()] = true
	}

	e.details = &d
	return len(results) == 1 && (stays || instantOf(d.Closes) > s.now && d.Closes.After(d.Opens))
}

// possibleZones returns the time zone of city, or a zone for every hour that it can be ahead of UTC if it has none.
func (s State) possibleZones(city dems.City) (zones []*time.Location) {
	if zone := s.zones[city]; zone != nil {
		return []*time.Location{zone}
	}
	for hours := -12; hours <= 14; hours++ {
		zones = append(zones, time.FixedZone("", hours*60*60))
	}
	return zones
}

// patched returns the details of an event with the fields that a patch names. It returns nil if none is
// set. An event with a short ID stores no date.
func patched(e *event, patch *dems.Patch) *dems.Details {
	if patch == nil {
		return e.details
	}

	d := valueOf(e.details)
	given := &patch.Details
	set := patch.Set
	replace(&d.Title, given.Title, set.Has(dems.ParamTitle))
	replace(&d.Venue, given.Venue, set.Has(dems.ParamVenue))
	replace(&d.Description, given.Description, set.Has(dems.ParamDescription))
	replace(&d.StartTime, given.StartTime, set.Has(dems.ParamStartTime))
	replace(&d.EndTime, given.EndTime, set.Has(dems.ParamEndTime))
	replace(&d.Opens, given.Opens, set.Has(dems.ParamOpens))
	replace(&d.Closes, given.Closes, set.Has(dems.ParamCloses))
	replace(&d.OfferSeconds, given.OfferSeconds, set.Has(dems.ParamOfferSeconds))
	replace(&d.Date, given.Date, patch.Changes(dems.ParamDate) && e.isOwn())
	replace(&d.EndDate, given.EndDate, patch.Changes(dems.ParamEndDate))
	replace(&d.SeatsPerCustomer, given.SeatsPerCustomer, patch.Changes(dems.ParamSeatsPerCustomer))
	replace(&d.Categories, given.Categories, patch.Changes(dems.ParamCategories))
	replace(&d.Paid, given.Paid, patch.Changes(dems.ParamPaid))
	replace(&d.Plan, given.Plan, patch.Changes(dems.ParamPlan))
	replace(&d.Blocked, given.Blocked, patch.Changes(dems.ParamBlocked))
	replace(&d.TicketTypes, given.TicketTypes, patch.Changes(dems.ParamTicketTypes))

	if d == (dems.Details{}) {
		return nil
	}
	return &d
}

func replace[T any](field *T, value T, isNamed bool) {
	if isNamed {
		*field = value
	}
}

// valueOf returns a copy of details that can be compared with ==, or zero details for nil.
func valueOf(details *dems.Details) dems.Details {
	if details == nil {
		return dems.Details{}
	}

	d := *details
	d.Opens, d.Closes = d.Opens.UTC(), d.Closes.UTC()
	return d
}

// withCaption appends the caption of the event, if it has one.
func (e *event) withCaption(captions []dems.EventCaption) []dems.EventCaption {
	d := valueOf(e.details)
	caption := dems.Caption{
		Title: d.Title, Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime, Date: d.Date, EndDate: d.EndDate,
	}
	if caption == (dems.Caption{}) {
		return captions
	}
	return append(captions, dems.EventCaption{Event: e.key, Caption: caption})
}

func (e *event) hasEmptyWindow() bool {
	d := valueOf(e.details)
	return !d.Opens.IsZero() && !d.Closes.IsZero() && !d.Opens.Before(d.Closes)
}

func (e *event) hasClosed(now instant) bool {
	return e.details != nil && !e.details.Closes.IsZero() && now >= instantOf(e.details.Closes)
}

func (s State) isOnSale(e *event) bool {
	hasOpened := e.details == nil || s.now >= instantOf(e.details.Opens)
	return hasOpened && !e.hasClosed(s.now) && !s.hasEnded(e)
}

func (e *event) isPaid() bool { return e.details != nil && e.details.Paid }

// needsPayment reports whether a user may not book, swap and cancel because the event is paid.
func (e *event) needsPayment(by dems.UserID) bool { return e.isPaid() && by.Role == dems.Customer }

// offerSeconds returns how long an offer lasts, or 0 if those who wait are booked.
func (e *event) offerSeconds() uint32 {
	seconds := valueOf(e.details).OfferSeconds
	if seconds == 0 && e.isPaid() {
		return 24 * 60 * 60
	}
	return seconds
}

func (e *event) seatsPerCustomer() int { return max(1, int(valueOf(e.details).SeatsPerCustomer)) }
