package dems

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// Code identifies why a request was rejected or failed. Clients should base their decisions only on the code, not on
// the message. The zero Code means success.
type Code uint8

// The error codes. Their numbers are stored in results and snapshots, so append new ones and never renumber them.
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
	OtherCheckIn
	OfflineDoorsDisabled
	DoorListTooLarge
	ContactNotFound
	InvalidSignInCode
	NameRequired
	SeveralAccounts
	MailOff
	OutboxFull
	EventFinished
	AccountLimit
	ClosesCannotMove
	AmbiguousTickets
	codeCount
)

// codes contains each code's name, title and advice. No digest depends on this wording, because the city logs of
// feature level 1 use a separate copy of the messages.
var codes = [codeCount]struct{ name, title, advice string }{
	OK: {"ok", "Done", ""},
	MalformedRequest: {"malformed_request", "Malformed request",
		"The request is malformed. Correct it and send it again."},
	InvalidUserID: {"invalid_user_id", "Invalid user ID",
		"A user ID starts with one of the cluster's cities and then C (customer) or M (manager), followed by either four digits " +
			"or a colon and a name, such as TORC0001 or TORC:48213. Shops use IDs like TORS:name, and door scanners use IDs " +
			"like TORD:name."},
	InvalidEventID: {"invalid_event_id", "Invalid event ID",
		"An event ID starts with one of the cluster's cities. A custom ID continues with a colon and a name, such as " +
			"TOR:hamlet-0115. A short ID continues with M, A or E (morning, afternoon or evening) and a date in ddmmyy format, " +
			"such as TORM100519."},
	InvalidEventType: {"invalid_event_type", "Invalid event type",
		"The event type must be conference, seminar, tradeshow, or a type that a manager has added with demsctl type add."},
	InvalidCapacity: {"invalid_capacity", "Invalid capacity",
		"The capacity must be a whole number from 1 to 1000000."},
	InvalidIdempotencyKey: {"invalid_idempotency_key", "Invalid idempotency key",
		"An idempotency key must consist of 1 to 128 visible ASCII characters."},
	Unauthenticated: {"unauthenticated", "Unauthenticated",
		"The request does not identify a user. Send the Dems-User header."},
	ForbiddenRole: {"forbidden_role", "Wrong role",
		"Only managers can do this. Ask a manager in the event's city."},
	ForbiddenCity: {"forbidden_city", "Event in another city",
		"Managers can add and remove events only in their own city. Ask a manager in the event's city."},
	ForbiddenCustomer: {"forbidden_customer", "Wrong customer",
		"Customers can act only for themselves. To act for another customer, ask a manager."},
	EventNotFound: {"event_not_found", "No such event",
		"There is no event with that type and ID. List the events to see which ones exist."},
	NotBooked: {"not_booked", "Not booked",
		"The customer does not have that booking. Check the customer's schedule."},
	NotFound: {"not_found", "Not found",
		"Nothing is served under this address; /openapi.json lists what is."},
	MethodNotAllowed: {"method_not_allowed", "Method not allowed",
		"This URL does not support that method. The Allow header lists the methods that it supports."},
	PayloadTooLarge: {"payload_too_large", "Payload too large",
		"The request body is too large. Send a smaller one."},
	UnsupportedMediaType: {"unsupported_media_type", "Unsupported media type",
		"The media type is not supported. Send the body as application/json."},
	AlreadyBooked: {"already_booked", "Already booked",
		"The customer has already booked this event, so there is nothing more to do."},
	EventFull: {"event_full", "Event full",
		"All seats are taken. Choose another event, or try again after someone cancels."},
	MonthlyLimit: {"monthly_limit", "Monthly limit reached",
		"The customer has reached the monthly limit for events outside their home city. " +
			"Cancel one of those bookings, or choose an event in another month."},
	CapacityBelowBooked: {"capacity_below_booked", "Capacity below bookings",
		"The capacity cannot be lower than the number of booked seats. Choose a higher capacity."},
	HasBookings: {"has_bookings", "Event has bookings",
		"The event has bookings. To remove it anyway, use bookings=rebook or bookings=cancel."},
	AmbiguousEventType: {"ambiguous_event_type", "Ambiguous event type",
		"The customer has several bookings with that event ID. Specify the event type."},
	SameEvent: {"same_event", "Same event",
		"The old event and the new event are the same, so there is nothing to do."},
	IdempotencyKeyReused: {"idempotency_key_reused", "Idempotency key reused",
		"This idempotency key has already been used for a different request. Use a new key for each new request."},
	RateLimited: {"rate_limited", "Rate limited",
		"There are too many requests. Wait for the number of seconds in the Retry-After header, then retry."},
	Unavailable: {"unavailable", "Unavailable",
		"The request was not applied, because a majority of the nodes could not be reached. Retry later."},
	NoMajority: {"no_majority", "No majority",
		"The nodes disagree, and no result has a majority. Ask an operator to check the cluster."},
	Indeterminate: {"indeterminate", "Outcome unknown",
		"The request may or may not have been applied. To find out, retry it with the same idempotency key."},
	Internal: {"internal", "Internal error",
		"An internal error occurred in the front end. See the front end's log for details."},
	ForbiddenOrigin: {"forbidden_origin", "Origin not allowed",
		"Web pages from another origin are not allowed to do this. An operator can allow the origin with --cors-origins."},
	UpgradeBlocked: {"upgrade_blocked", "Upgrade blocked",
		"A server has not confirmed that it supports the new feature level. Run the new version on every node and front end."},
	UpgradeRequired: {"upgrade_required", "Upgrade required",
		"This request needs a higher feature level. An operator can raise the cluster's level with demsctl cluster upgrade --yes."},
	UnsafeChange: {"unsafe_change", "Unsafe change",
		"The change was rejected because it would put the cluster at risk. Check the cluster status with GET /v1/cluster."},
	HistoryGone: {"history_gone", "History no longer available",
		"The changes after that position are not available in this cluster. Start again from GET /v1/export."},
	PreconditionFailed: {"precondition_failed", "Precondition failed",
		"The event does not match the request's precondition, so nothing was changed. Read the event again."},
	SalesClosed: {"sales_closed", "Not on sale",
		"The event is not on sale. Either sales have not opened yet, they have closed, or the event is over."},
	AlreadyHeld: {"already_held", "Already held",
		"The customer already has a hold for this event. Book or release the held seat."},
	TooManyHolds: {"too_many_holds", "Too many holds",
		"The customer already has ten holds or held orders. Book or release one of them first."},
	NotHeld: {"not_held", "Not held",
		"The customer has no hold for this event. The hold may have expired."},
	AlreadyWaiting: {"already_waiting", "Already waiting",
		"The customer is already on the waiting list for this event. To wait for different seats, leave the list and join it again."},
	SeatsAvailable: {"seats_available", "Seats available",
		"The event has a free seat. Book it instead of joining the waiting list."},
	WaitlistFull: {"waitlist_full", "Waiting list full",
		"The waiting list has reached its limit of 100000 customers. Choose another event, or try again later."},
	NotWaiting: {"not_waiting", "Not waiting",
		"The customer is not on the waiting list for this event. Check the customer's schedule."},
	TooManyTypes: {"too_many_types", "Too many types",
		"A cluster can have at most 255 event types. Use one of the existing types, which GET /v1/types lists."},
	TooManySeats: {"too_many_seats", "Too many seats",
		"The customer would have more seats at this event than its seatsPerCustomer limit allows. Request fewer seats."},
	UnknownCategory: {"unknown_category", "Unknown category",
		"Specify one of the event's categories, which are shown in the list of events. " +
			"If the event has no categories, omit the category."},
	InOrder: {"in_order", "Seats are in an order",
		"The seats belong to an order, so they cannot be swapped. Update the order instead."},
	OrderNotFound: {"order_not_found", "No such order",
		"The customer has no order with that ID. If the order was held, it may have expired."},
	UnknownTicket: {"unknown_ticket", "Unknown ticket",
		"The ticket does not exist, or it has been cancelled or replaced."},
	WrongEvent: {"wrong_event", "Ticket for another event",
		"The ticket is valid, but for another event."},
	AlreadyCheckedIn: {"already_checked_in", "Already checked in",
		"The ticket has already been checked in."},
	NotCheckedIn: {"not_checked_in", "Not checked in",
		"The ticket is not checked in, or it is not for this event."},
	NotInside: {"not_inside", "Not inside",
		"The ticket has not been checked in, or it has already been checked out."},
	UnknownPlan: {"unknown_plan", "Unknown seating plan",
		"The event's city has no seating plan with that ID. Choose another plan, or upload this one first with demsctl plan put."},
	PlanNotFound: {"plan_not_found", "No such seating plan",
		"There is no seating plan with that ID, or the event has no seating plan. List the plans to see which ones exist."},
	PlanInUse: {"plan_in_use", "Seating plan in use",
		"The seating plan cannot be changed or removed while an event uses it. " +
			"Upload the new plan with a different ID, then assign it to the events."},
	TooManyPlans: {"too_many_plans", "Too many seating plans",
		"A cluster can have at most 4096 seating plans, with 10000000 seats in total. Remove a plan that no event uses."},
	PlaceInUse: {"place_in_use", "Seat in use",
		"Some seats that are already taken do not fit the new seating plan. They are missing from it, are in another category, " +
			"or were taken as unnumbered seats. Move or cancel them first."},
	UnknownPlace: {"unknown_place", "Unknown seat",
		"The event has no such seat in that category. Write each seat number as it appears in the seating plan, such as Stalls/A/7."},
	PlaceTaken: {"place_taken", "Seat taken",
		"One of the requested seats is taken or blocked. Choose another seat."},
	NotTogether: {"not_together", "No seats together",
		"There are enough free seats, but they are not next to each other. " +
			"Accept separate seats, choose specific seats, or request fewer."},
	CommandFailed: {"command_failed", "Command failed",
		"The request failed because of a bug in DEMS, and nothing was changed. Do not retry it, and tell the cluster's operator."},
	NotOver: {"not_over", "Event not over",
		"An event cannot be archived until 12:00 UTC on the day after its last date. To call the event off, use bookings=cancel."},
	UnknownTicketType: {"unknown_ticket_type", "Unknown ticket type",
		"Specify one of the event's ticket types, or omit the ticket type."},
	OtherCheckIn: {"other_check_in", "Different check-in",
		"The ticket's check-in is not the one specified in checkedIn, or its guest has returned since passedAt, so nothing " +
			"was changed. Another door may have scanned it since."},
	OfflineDoorsDisabled: {"offline_doors_disabled", "Offline doors disabled",
		"Doors are not allowed to keep lists of tickets. An operator can allow it with demsctl settings --offline-doors."},
	DoorListTooLarge: {"door_list_too_large", "Too many tickets for a door list",
		"The event has more than 100000 tickets, so its doors need a network connection for every scan."},
	ContactNotFound: {"contact_not_found", "No such contact",
		"No name or email address is stored for this customer. The contact may have been erased."},
	InvalidSignInCode: {"invalid_sign_in_code", "Invalid sign-in code",
		"The code is wrong, was already used, or has expired. Check it, or ask for a new one."},
	NameRequired: {"name_required", "Name required",
		"This address has no account yet. Send the request again with a name."},
	SeveralAccounts: {"several_accounts", "Several accounts",
		"This address has several accounts. Send the request again with the customerID of one."},
	MailOff: {"mail_off", "Email is off",
		"Email is not set up, or has been stopped. Ask an operator to check demsctl mail status."},
	OutboxFull: {"outbox_full", "Too many unsent messages",
		"Too many messages are waiting to be sent, so yours was not accepted. Try again later, with a new idempotency key."},
	EventFinished: {"event_finished", "Event has finished",
		"The event has finished, so its guests get no more messages."},
	AccountLimit: {"account_limit", "Daily limit reached",
		"This account or email address has reached a daily limit. Try again later, or ask the organiser to book for you."},
	ClosesCannotMove: {"closes_cannot_move", "Closing time cannot move",
		"The end of sales (closes) moves with the event's start, but it could then be in the past, before opens or after the event, so " +
			"nothing was changed. Set or clear closes in the same request. If the city has no time zone, setting one may also help."},
	AmbiguousTickets: {"ambiguous_tickets", "Ambiguous tickets",
		"The request does not show which tickets to keep, or which ticket gets which type. List the ticketTypes of the seats " +
			"to keep, including all used tickets. To cancel one ticket or change its type, use its ticket number."},
}

// Valid reports whether the code exists.
func (c Code) Valid() bool { return c < codeCount }

// text returns c's entry in codes, or a placeholder if there is none.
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

// Title returns a short, human-readable title. It is the same for every error with this code.
func (c Code) Title() string { return c.text().title }

// Advice returns the default message for the code, which says what happened and what to do next.
func (c Code) Advice() string { return c.text().advice }

// Codes returns all codes except OK, in numerical order.
func Codes() []Code {
	all := make([]Code, 0, codeCount-1)
	for code := OK + 1; code < codeCount; code++ {
		all = append(all, code)
	}
	return all
}

// ParseCode returns the code with the given name, and reports whether there is one.
func ParseCode(name string) (Code, bool) {
	for code := OK; code < codeCount; code++ {
		if codes[code].name == name {
			return code, true
		}
	}
	return 0, false
}

// Error describes why a request was rejected or failed.
type Error struct {
	Code   Code
	Detail string // what happened and what to do; if empty, the code's advice applies
	Item   *int   // the index of the order item that was rejected, counting from 0
}

func (e *Error) Error() string {
	if e.Detail == "" {
		return e.Code.String() + ": " + e.Code.Advice()
	}
	return e.Code.String() + ": " + e.Detail
}

// Is reports whether target is the error's Code, so errors.Is(err, EventFull) works.
func (e *Error) Is(target error) bool { return target == e.Code }

// newError returns an *Error. If detail is empty, the code's advice applies.
func newError(code Code, detail string) *Error { return &Error{Code: code, Detail: detail} }

// Errorf returns an *Error with a formatted detail.
func Errorf(code Code, format string, args ...any) error {
	return newError(code, fmt.Sprintf(format, args...))
}

// CodeOf returns the code of err. It returns OK if err is nil, and Internal if err doesn't wrap an *Error.
func CodeOf(err error) Code {
	if err == nil {
		return OK
	}
	if coded, ok := errors.AsType[*Error](err); ok {
		return coded.Code
	}
	return Internal
}

// explain returns the error for text, an invalid value of the parameter p. Its detail says what is wrong.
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
		why = ": it must be a customer ID, such as TORC0001."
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

// invalid returns an error that says that value is not valid. why continues that sentence, so it begins with a colon.
// If why is empty, the code's advice is used.
func invalid(code Code, value, why string) *Error {
	if why == "" {
		why = misspelling(code, value) + ". " + code.Advice()
	}
	return newError(code, fmt.Sprintf("%.40q is not valid%s", value, why))
}

// misspelling explains why value is rejected although it may look correct, such as an ID with a Cyrillic letter or the
// capacity 10.0. The result begins with a colon, or is "" if there is no such explanation.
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

// judge reports whether value is wrong as a user ID, event ID or event type, depending on code. For any other code,
// wrong is true. why is a reason to pass to invalid, or "" if there is nothing to add to the code's advice. If c is
// nil, every city is accepted.
func (c Cities) judge(code Code, value string) (why string, wrong bool) {
	var city City
	valid := false
	switch code {
	case InvalidUserID:
		var user UserID
		user, valid = ParseUserID(value)
		city = user.City
		if _, name, own := cutOwn(value); own && !validUserName(name) {
			return misspelling(code, value) + ": the name after the colon must be 1 to 64 characters from A-Z a-z 0-9 . _ - : |", true
		}
	case InvalidEventID:
		var event EventID
		event, valid = ParseEventID(value)
		city = event.City
		if _, name, own := cutOwn(value); own && !validEventName(strings.Map(lowerASCII, name)) {
			return misspelling(code, value) + ": the name after the colon must be 1 to 64 characters from a-z 0-9 . _ -", true
		}
		if date := event.Date; !valid && city.Valid() && event.Slot != 0 {
			return fmt.Sprintf(": the date 20%02d-%02d-%02d does not exist.", date.Year, date.Month, date.Day), true
		}
	case InvalidEventType:
		_, valid = parseAnyType(value)
		if !valid && misspelling(code, value) == "" {
			return ": a type name must consist of 2 to 32 letters and digits. " + code.Advice(), true
		}
	}
	if !valid || city == (City{}) || c == nil || c.Has(city) {
		return "", !valid
	}
	return fmt.Sprintf(": the cluster has no city %s. Its cities are %s.", city, c.codes()), true
}

// codes lists the cities for a message, such as "MTL, OTW, TOR".
func (c Cities) codes() string {
	known := make([]string, len(c))
	for i, named := range c {
		known[i] = named.City.String()
	}
	return strings.Join(known, ", ")
}
