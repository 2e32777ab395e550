package linearizability

import (
	"time"

	"dems"
)

// meets reports whether an event, or nil for none, meets a precondition. Clients name only revisions
// that they have seen.
func meets(e *event, condition dems.Precondition) bool {
	if e == nil {
		return isMetByNone(condition)
	}
	return isMet(condition, e.revision, e.revised)
}

func isMetByNone(condition dems.Precondition) bool {
	return !condition.Exists && condition.Revision == 0
}

// isMet reports whether something that exists meets a precondition. It may have been revised since a revision was shown.
func isMet(condition dems.Precondition, shown uint64, isRevised bool) bool {
	isCurrent := condition.Revision == shown && !isRevised
	matches := condition.Revision == 0 || isCurrent
	return matches && !condition.Absent
}

// patched returns the details of an event with the fields that a patch names. It returns nil if none is
// set. An event with a short ID stores no date.
func patched(e *event, patch *dems.Patch) *dems.Details {
	if patch == nil {
		return e.details
	}

	d, given, set := valueOf(e.details), &patch.Details, patch.Set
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

// valueOf returns details that == compares. Those of nil are zero.
func valueOf(details *dems.Details) dems.Details {
	if details == nil {
		return dems.Details{}
	}

	d := *details
	d.Opens, d.Closes = d.Opens.UTC(), d.Closes.UTC()
	return d
}

func (e *event) caption() dems.Caption {
	d := valueOf(e.details)
	return dems.Caption{
		Title: d.Title, Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime, Date: d.Date, EndDate: d.EndDate,
	}
}

func (e *event) hasEmptyWindow() bool {
	d := valueOf(e.details)
	return !d.Opens.IsZero() && !d.Closes.IsZero() && !d.Opens.Before(d.Closes)
}

func (e *event) hasClosed(now time.Time) bool {
	return e.details != nil && !e.details.Closes.IsZero() && !now.Before(e.details.Closes)
}

func (e *event) isOnSale(now time.Time) bool {
	return e.details == nil || !now.Before(e.details.Opens) && !e.hasClosed(now)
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
