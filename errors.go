package dems

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// Code says why a request was refused or failed. Clients decide by the code only. The zero Code
// means success.
type Code uint8

// The codes. Their numbers are part of the format of results and snapshots: append, never renumber.
const (
	OK Code = iota
	MalformedRequest
	InvalidUserID
	InvalidEventID
	InvalidEventType
	InvalidCapacity
	InvalidIdempotencyKey
	Unauthenticated
	ForbiddenRole
	ForbiddenCity
	ForbiddenCustomer
	EventNotFound
	NotBooked
	NotFound
	MethodNotAllowed
	PayloadTooLarge
	UnsupportedMediaType
	AlreadyBooked
	EventFull
	MonthlyLimit
	CapacityBelowBooked
	HasBookings
	AmbiguousEventType
	SameEvent
	IdempotencyKeyReused
	RateLimited
	Unavailable
	NoMajority
	Indeterminate
	Internal
	ForbiddenOrigin
	UpgradeBlocked
	UpgradeRequired
	UnsafeChange
	HistoryGone
	PreconditionFailed
	SalesClosed
	AlreadyHeld
	TooManyHolds
	NotHeld
	AlreadyWaiting
	SeatsAvailable
	WaitlistFull
	NotWaiting
	TooManyTypes
	TooManySeats
	UnknownCategory
	InOrder
	OrderNotFound
	UnknownTicket
	WrongEvent
	AlreadyCheckedIn
	NotCheckedIn
	NotInside
	UnknownPlan
	PlanNotFound
	PlanInUse
	TooManyPlans
	PlaceInUse
	UnknownPlace
	PlaceTaken
	NotTogether
	CommandFailed
	NotOver
	UnknownTicketType
	codeCount
)

// codes gives each code its name, its title and its advice. No digest depends on them: level 1 has
// its own copy of the sentences.
var codes = [codeCount]struct{ name, title, advice string }{
	OK: {"ok", "Done", ""},
	MalformedRequest: {"malformed_request", "Malformed request",
		"The request could not be read; correct it and send it again."},
	InvalidUserID: {"invalid_user_id", "Invalid user ID",
		"A user ID is a city of this cluster, C for a customer or M for a manager, and then four digits or a colon " +
			"and a name, as in TORC0001 or TORC:48213. A shop is TORS:name, and a door TORD:name."},
	InvalidEventID: {"invalid_event_id", "Invalid event ID",
		"An event ID is a city of this cluster, a colon and a name, as in TOR:hamlet-0115. Or it is a city, " +
			"then M, A or E for morning, afternoon or evening, and a date as ddmmyy, as in TORM100519."},
	InvalidEventType: {"invalid_event_type", "Invalid event type",
		"An event type is conference, seminar, tradeshow, or one that a manager has added with demsctl type add."},
	InvalidCapacity: {"invalid_capacity", "Invalid capacity",
		"A capacity is a whole number from 1 to 1000000."},
	InvalidIdempotencyKey: {"invalid_idempotency_key", "Invalid idempotency key",
		"An idempotency key has 1 to 128 visible ASCII characters."},
	Unauthenticated: {"unauthenticated", "Unauthenticated",
		"Say who is asking: send the header Dems-User."},
	ForbiddenRole: {"forbidden_role", "Wrong role",
		"This operation is for managers; ask one of the event's city."},
	ForbiddenCity: {"forbidden_city", "Another city's event",
		"Managers add and remove events of their own city only; ask a manager of the event's city."},
	ForbiddenCustomer: {"forbidden_customer", "Another customer",
		"Customers act for themselves only; ask a manager to act for another customer."},
	EventNotFound: {"event_not_found", "No such event",
		"No event of that type has that ID; list the events of the type to see which there are."},
	NotBooked: {"not_booked", "Not booked",
		"The customer has no such booking; look at the customer's schedule."},
	NotFound: {"not_found", "Not found",
		"Nothing is served under this address; /openapi.json lists what is."},
	MethodNotAllowed: {"method_not_allowed", "Method not allowed",
		"The Allow header lists the methods of this address."},
	PayloadTooLarge: {"payload_too_large", "Payload too large",
		"Send a smaller body."},
	UnsupportedMediaType: {"unsupported_media_type", "Unsupported media type",
		"Send the body as application/json."},
	AlreadyBooked: {"already_booked", "Already booked",
		"The customer has a booking of this event already; nothing needs to be done."},
	EventFull: {"event_full", "Event full",
		"Every seat is taken; choose another event or ask again after a cancellation."},
	MonthlyLimit: {"monthly_limit", "Monthly limit reached",
		"The customer has as many events outside the home city in that month as the limit allows; cancel one or " +
			"choose another month."},
	CapacityBelowBooked: {"capacity_below_booked", "Capacity below bookings",
		"More seats are booked than that; choose a capacity of at least the seats booked."},
	HasBookings: {"has_bookings", "Event has bookings",
		"The event has bookings; remove it with bookings=rebook or bookings=cancel."},
	AmbiguousEventType: {"ambiguous_event_type", "Ambiguous event type",
		"The customer has several bookings with that event ID; name the event type."},
	SameEvent: {"same_event", "Same event",
		"The old and the new event are the same; nothing needs to be done."},
	IdempotencyKeyReused: {"idempotency_key_reused", "Idempotency key reused",
		"This key was used for another request; use a new key for a new request."},
	RateLimited: {"rate_limited", "Rate limited",
		"Too many requests; wait as long as Retry-After says."},
	Unavailable: {"unavailable", "Unavailable",
		"The request was not applied because no majority of the nodes answers; send it again later."},
	NoMajority: {"no_majority", "No majority",
		"The nodes disagree and no answer has a majority; an operator has to look at the cluster."},
	Indeterminate: {"indeterminate", "Outcome unknown",
		"The request may have been applied; send it again with the same idempotency key to learn the outcome."},
	Internal: {"internal", "Internal error",
		"Something went wrong in the front end; its log has the details."},
	ForbiddenOrigin: {"forbidden_origin", "Foreign web page",
		"A web page of another origin may not do this; an operator can name the origin with --cors-origins."},
	UpgradeBlocked: {"upgrade_blocked", "Upgrade blocked",
		"A server has not confirmed that it supports the new level; run the new version on every node and front end."},
	UpgradeRequired: {"upgrade_required", "Upgrade required",
		"This needs a higher level of the cluster; an operator raises it with demsctl cluster upgrade --yes."},
	UnsafeChange: {"unsafe_change", "Unsafe change",
		"The change would endanger the cluster, and nothing was changed; look at GET /v1/cluster."},
	HistoryGone: {"history_gone", "History gone",
		"The cluster does not have the changes after that position; start again from GET /v1/export."},
	PreconditionFailed: {"precondition_failed", "Precondition failed",
		"The event is not as the request expects, and nothing was changed; read it again."},
	SalesClosed: {"sales_closed", "Not on sale",
		"The event is not on sale now: its sales have not opened yet or have ended, or the event is over."},
	AlreadyHeld: {"already_held", "Already held",
		"The customer holds a seat of this event already; book it or release it."},
	TooManyHolds: {"too_many_holds", "Too many holds",
		"The customer has ten holds or held orders; book or release one of them first."},
	NotHeld: {"not_held", "Not held",
		"The customer holds no seat of this event; the hold may have expired."},
	AlreadyWaiting: {"already_waiting", "Already waiting",
		"The customer is on the waiting list of this event already, and can wait only once; " +
			"to wait for other seats, leave the list and join it again."},
	SeatsAvailable: {"seats_available", "Seats available",
		"The event has a free seat; book it instead of waiting."},
	WaitlistFull: {"waitlist_full", "Waiting list full",
		"The waiting list has 100000 customers; choose another event or ask again later."},
	NotWaiting: {"not_waiting", "Not waiting",
		"The customer is not on the waiting list of this event; look at the customer's schedule."},
	TooManyTypes: {"too_many_types", "Too many types",
		"A cluster has at most 255 types; use one of those that GET /v1/types lists."},
	TooManySeats: {"too_many_seats", "Too many seats",
		"The customer would have more seats of this event than its seatsPerCustomer allows; ask for fewer."},
	UnknownCategory: {"unknown_category", "Unknown category",
		"Name one of the event's categories, which the list of events shows. If it has none, leave the category out."},
	InOrder: {"in_order", "Seats are in an order",
		"The seats belong to an order; exchange them by changing the order."},
	OrderNotFound: {"order_not_found", "No such order",
		"The customer has no order with that ID; a held order is gone once it has expired."},
	UnknownTicket: {"unknown_ticket", "Unknown ticket",
		"There is no such ticket, or it has been cancelled or replaced."},
	WrongEvent: {"wrong_event", "Ticket of another event",
		"The ticket is valid, but for another event."},
	AlreadyCheckedIn: {"already_checked_in", "Already checked in",
		"The ticket has been checked in before."},
	NotCheckedIn: {"not_checked_in", "Not checked in",
		"The ticket is not checked in, or is not one of this event."},
	NotInside: {"not_inside", "Not inside",
		"The ticket has not been checked in, or has been checked out already."},
	UnknownPlan: {"unknown_plan", "Unknown plan",
		"The event's city has no plan with that ID; name another one, or add it first with demsctl plan put."},
	PlanNotFound: {"plan_not_found", "No such plan",
		"No plan has that ID, or the event has no plan; list the plans to see which there are."},
	PlanInUse: {"plan_in_use", "Plan in use",
		"An event uses the plan, so it cannot be changed or removed; save the new plan under another ID, " +
			"and give that plan to the events."},
	TooManyPlans: {"too_many_plans", "Too many plans",
		"A cluster has at most 4096 plans, with 10000000 places together; remove one that no event uses."},
	PlaceInUse: {"place_in_use", "Place in use",
		"Some taken seats do not fit the new plan: it lacks their places or has them in another category, " +
			"or they were taken as unnumbered seats. Move or cancel them first."},
	UnknownPlace: {"unknown_place", "Unknown place",
		"The event has no such place in that category; name each place as its plan does, as in Stalls/A/7."},
	PlaceTaken: {"place_taken", "Place taken",
		"A place is taken or blocked; pick another one."},
	NotTogether: {"not_together", "No places together",
		"Enough places are free, but not side by side; accept places apart, pick places, or ask for fewer."},
	CommandFailed: {"command_failed", "Command failed",
		"The request has met a bug in DEMS and has changed nothing; do not repeat it, and tell the cluster's operator."},
	NotOver: {"not_over", "Event not over",
		"An event can be archived from 12:00 UTC on the day after its last date; to call it off, use bookings=cancel."},
	UnknownTicketType: {"unknown_ticket_type", "Unknown ticket type",
		"Name one of the ticket types that the event lists, or none."},
}

// Valid reports whether the code exists.
func (c Code) Valid() bool { return c < codeCount }

// text returns what codes has for the code.
func (c Code) text() struct{ name, title, advice string } {
	if c >= codeCount {
		return struct{ name, title, advice string }{"unknown", "Unknown", ""}
	}
	return codes[c]
}

// String returns the code as clients see it, for example event_full.
func (c Code) String() string { return c.text().name }

func (c Code) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// Error returns the code's name, so that a Code can be the target of errors.Is. Operations return
// an *Error, never a Code.
func (c Code) Error() string { return c.String() }

// Title returns a short title for people. It is the same for every error with the code.
func (c Code) Title() string { return c.text().title }

// Advice returns a sentence that says what to do.
func (c Code) Advice() string { return c.text().advice }

// Codes returns every code but OK, in the order of their numbers.
func Codes() []Code {
	all := make([]Code, 0, codeCount-1)
	for code := OK + 1; code < codeCount; code++ {
		all = append(all, code)
	}
	return all
}

// ParseCode returns the code with a name.
func ParseCode(name string) (Code, bool) {
	for code := OK; code < codeCount; code++ {
		if codes[code].name == name {
			return code, true
		}
	}
	return 0, false
}

// Error is a refusal or a failure.
type Error struct {
	Code   Code
	Detail string // what to do; if empty, the code's advice
	Item   *int   // the item of an order that was refused, counted from 0
}

func (e *Error) Error() string {
	if e.Detail == "" {
		return e.Code.String() + ": " + e.Code.Advice()
	}
	return e.Code.String() + ": " + e.Detail
}

// Is reports whether target is the error's Code, so errors.Is(err, EventFull) works.
func (e *Error) Is(target error) bool { return target == e.Code }

// newError returns an Error. Without a detail it has the code's advice.
func newError(code Code, detail string) *Error { return &Error{Code: code, Detail: detail} }

// Errorf returns an *Error with a formatted detail.
func Errorf(code Code, format string, args ...any) error {
	return newError(code, fmt.Sprintf(format, args...))
}

// CodeOf returns the code of an error: OK for nil, and Internal if it wraps no *Error.
func CodeOf(err error) Code {
	if err == nil {
		return OK
	}
	if coded, ok := errors.AsType[*Error](err); ok {
		return coded.Code
	}
	return Internal
}

// explain returns the error for a parameter whose text is not valid. Its detail names the cause.
func (c Cities) explain(p Parameter, text string) *Error {
	code := p.refusal()
	switch {
	case code == MalformedRequest:
		return newError(code, p.description().advice)
	case text == "":
		return newError(code, p.String()+" is missing. "+code.Advice())
	}

	why, wrong := c.judge(code, text)
	if !wrong && p == ParamCustomerID {
		why = ": a customer is asked for, as in TORC0001."
	}
	return invalid(code, text, why)
}

// explainUser returns the error for a request whose user is not valid.
func (c Cities) explainUser(text string) *Error {
	if text == "" {
		return newError(InvalidUserID, "")
	}

	why, _ := c.judge(InvalidUserID, text)
	return invalid(InvalidUserID, text, why)
}

// invalid returns an error that names a value and why it is not valid. Without a reason it has the
// code's advice.
func invalid(code Code, value, why string) *Error {
	if why == "" {
		why = misspelling(code, value) + ". " + code.Advice()
	}
	return newError(code, fmt.Sprintf("%.40q is not valid%s", value, why))
}

// misspelling returns why a value that may look right is refused, or "".
func misspelling(code Code, value string) string {
	for _, r := range strings.TrimFunc(value, isBlank) {
		if r > unicode.MaxASCII {
			return fmt.Sprintf(": its character %U is not ASCII", r)
		}
	}

	_, err := strconv.ParseFloat(value, 64)
	if code == InvalidCapacity && err == nil && strings.ContainsAny(value, ".eE") {
		return ": it has a decimal point or an exponent"
	}
	return ""
}

// judge reports whether a value is wrong, and why, if more is wrong than its form. Without cities
// it accepts every city.
func (c Cities) judge(code Code, value string) (why string, wrong bool) {
	var city City
	valid := false
	switch code {
	case InvalidUserID:
		var user UserID
		user, valid = ParseUserID(value)
		city = user.City
		if _, name, own := cutOwn(value); own && !validUserName(name) {
			return misspelling(code, value) + ": after the colon come 1 to 64 of A-Z a-z 0-9 . _ - : |", true
		}
	case InvalidEventID:
		var event EventID
		event, valid = ParseEventID(value)
		city = event.City
		if _, name, own := cutOwn(value); own && !validEventName(strings.Map(lowerASCII, name)) {
			return misspelling(code, value) + ": after the colon come 1 to 64 of a-z 0-9 . _ -", true
		}
		if date := event.Date; !valid && city.Valid() && event.Slot != 0 {
			return fmt.Sprintf(": there is no day 20%02d-%02d-%02d.", date.Year, date.Month, date.Day), true
		}
	case InvalidEventType:
		_, valid = parseAnyType(value)
		if !valid && misspelling(code, value) == "" {
			return ": the name of a type has 2 to 32 letters and digits. " + code.Advice(), true
		}
	}
	if !valid || city == (City{}) || c == nil || c.Has(city) {
		return "", !valid
	}
	return fmt.Sprintf(": the cluster has no city %s, but %s.", city, c.codes()), true
}

// codes returns the three letters of each city, as a list in a sentence.
func (c Cities) codes() string {
	known := make([]string, len(c))
	for i, named := range c {
		known[i] = named.City.String()
	}
	return strings.Join(known, ", ")
}
