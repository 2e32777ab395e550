package dems

import (
	"slices"
	"strings"
)

// Description describes an operation. It is used by the parser, the permission check, the codec, both logs, the routes,
// the client and the low-space guard, and to generate openapi.json.
type Description struct {
	Name       string // the name in logs, and the operationId in OpenAPI
	Permission Permission
	Effect     Effect
	Level      uint8 // the feature level that it requires, if above 1

	// Parameters lists the operation's parameters. It also determines the bytes in log entries and city logs, so it
	// cannot change after a release, except for the parameters that Command.Extensions reports.
	Parameters ParameterSet
	Optional   ParameterSet // the parameters that a request can omit
	ofManagers ParameterSet // the Boolean parameters that only managers can set to true

	// Method and Path form the HTTP route. Path parameters appear in braces. The other parameters go in the body for
	// PUT and POST, and in the query string for other methods. Preconditions go in headers.
	Method, Path string
	Large        bool // the response is not paginated and can be large, so a front end builds few at a time

	// Lookup is the read that finds what the operation adds or removes.
	Lookup Op
	// Creates is the operation whose route is the URL of the resource that this operation creates for a ticket, such as
	// a check-in.
	Creates Op
	// OtherTicket is the name of the JSON field in a change that holds the result's second ticket.
	OtherTicket string

	rules  []Code          // the error codes that depend on the state
	advice map[Code]string // messages for the codes whose default advice does not fit this operation
}

// Effect describes how a successful operation affects the size of the state. Front ends use it to decide which requests
// to reject while the nodes are low on space.
type Effect uint8

// The effects.
const (
	Reads         Effect = iota + 1 // changes nothing
	Adds                            // makes the state larger
	AddsOrChanges                   // makes it larger unless Description.Lookup finds something
	Changes                         // keeps its size
	Removes                         // makes it smaller
)

// descriptions is the table of operations. docs/internals/adding-an-operation.md shows how to extend it.
var descriptions = [opCount]Description{
	AddEvent: {
		Name:       "addEvent",
		Permission: ManagerOfCity,
		Effect:     AddsOrChanges,
		Parameters: setOf(ParamEventID, ParamEventType, ParamCapacity) | allDetails | PreconditionParameters,
		// The capacity can be omitted only if the request changes a detail.
		Optional: setOf(ParamCapacity) | allDetails | PreconditionParameters,
		Method:   "PUT",
		Path:     "/v1/events/{eventType}/{eventID}",
		Lookup:   GetEvent,
		rules: []Code{
			PreconditionFailed, UnknownPlan, UnknownCategory, ClosesCannotMove, PlaceInUse, UnknownPlace, CapacityBelowBooked,
		},
	},
	RemoveEvent: {
		Name:       "removeEvent",
		Permission: ManagerOfCity,
		Effect:     Removes,
		Parameters: setOf(ParamEventID, ParamEventType, ParamBookings, ParamTo, ParamVersion) | PreconditionParameters,
		Optional:   setOf(ParamBookings, ParamTo, ParamVersion) | PreconditionParameters,
		Method:     "DELETE",
		Path:       "/v1/events/{eventType}/{eventID}",
		Lookup:     GetEvent,
		rules:      []Code{PreconditionFailed, EventNotFound, SameEvent, HasBookings, NotOver},
	},
	ListEventAvailability: {
		Name:       "listEventAvailability",
		Permission: AnyManager,
		Effect:     Reads,
		Parameters: setOf(ParamEventType),
		Method:     "GET",
		Path:       "/v1/events/{eventType}",
		Large:      true,
	},
	BookEvent: {
		Name:       "bookEvent",
		Permission: CustomerOrManager,
		Effect:     Adds,
		Parameters: setOf(ParamCustomerID, ParamEventID, ParamEventType, ParamSeats, ParamCategory) | placeParameters,
		Optional:   setOf(ParamSeats, ParamCategory) | placeParameters,
		Method:     "POST",
		Path:       "/v1/customers/{customerID}/bookings",
		Lookup:     GetBooking,
		rules: []Code{
			EventNotFound, UnknownCategory, AlreadyBooked, AlreadyHeld, SalesClosed, TooManySeats, EventFull,
			UnknownPlace, PlaceTaken, NotTogether, MonthlyLimit, AmbiguousTickets,
		},
		advice: map[Code]string{AmbiguousTickets: ambiguousOffer},
	},
	GetBookingSchedule: {
		Name:       "getBookingSchedule",
		Permission: CustomerOrManager,
		Effect:     Reads,
		Parameters: setOf(ParamCustomerID),
		Method:     "GET",
		Path:       "/v1/customers/{customerID}/bookings",
	},
	CancelEvent: {
		Name:       "cancelEvent",
		Permission: CustomerOrManager,
		Effect:     Removes,
		Parameters: setOf(ParamCustomerID, ParamEventID, ParamEventType),
		Optional:   setOf(ParamEventType),
		Method:     "DELETE",
		Path:       "/v1/customers/{customerID}/bookings/{eventID}",
		Lookup:     GetBooking,
		rules:      []Code{AmbiguousEventType, NotBooked, AlreadyCheckedIn},
	},
	SwapEvent: {
		Name:       "swapEvent",
		Permission: CustomerOrManager,
		Effect:     Changes,
		Parameters: setOf(
			ParamCustomerID, ParamNewEventID, ParamNewEventType, ParamOldEventID, ParamOldEventType, ParamCategory,
			ParamApart,
		),
		Optional: setOf(ParamCategory, ParamApart),
		Method:   "POST",
		Path:     "/v1/customers/{customerID}/swaps",
		rules: []Code{
			NotBooked, InOrder, AlreadyCheckedIn, SameEvent, EventNotFound, UnknownCategory, AlreadyBooked, AlreadyHeld,
			SalesClosed, TooManySeats, EventFull, NotTogether, MonthlyLimit, AmbiguousTickets,
		},
		advice: map[Code]string{AmbiguousTickets: ambiguousOffer},
	},
	GetEvent: {
		Name:       "getEvent",
		Permission: ManagerOrShop,
		Effect:     Reads,
		Parameters: setOf(ParamEventID, ParamEventType),
		Method:     "GET",
		Path:       "/v1/events/{eventType}/{eventID}",
		rules:      []Code{EventNotFound},
	},
	GetBooking: {
		Name:       "getBooking",
		Permission: CustomerOrManager,
		Effect:     Reads,
		Parameters: setOf(ParamCustomerID, ParamEventID, ParamEventType),
		Optional:   setOf(ParamEventType),
		Method:     "GET",
		Path:       "/v1/customers/{customerID}/bookings/{eventID}",
		rules:      []Code{AmbiguousEventType, NotBooked},
	},
	ListBookings: {
		Name:       "listBookings",
		Permission: ManagerOfCity,
		Effect:     Reads,
		Parameters: setOf(ParamEventID, ParamEventType, ParamLimit, ParamAfter, ParamState),
		Optional:   setOf(ParamLimit, ParamAfter, ParamState),
		Method:     "GET",
		Path:       "/v1/events/{eventType}/{eventID}/bookings",
		rules:      []Code{EventNotFound},
	},
	PreviewRemoval: {
		Name:       "previewRemoval",
		Permission: ManagerOfCity,
		Effect:     Reads,
		Parameters: setOf(ParamEventID, ParamEventType, ParamBookings, ParamTo),
		Optional:   setOf(ParamBookings, ParamTo),
		Method:     "GET",
		Path:       "/v1/events/{eventType}/{eventID}/removal",
		Large:      true,
		rules:      []Code{EventNotFound, SameEvent, HasBookings, NotOver},
	},
	HoldSeat: {
		Name:       "holdSeat",
		Permission: CustomerOrManager,
		Effect:     Adds,
		Level:      2,
		Parameters: setOf(ParamCustomerID, ParamEventID, ParamEventType, ParamSeconds, ParamSeats, ParamCategory) |
			placeParameters,
		Optional: setOf(ParamSeconds, ParamSeats, ParamCategory) | placeParameters,
		Method:   "POST",
		Path:     "/v1/customers/{customerID}/holds",
		Lookup:   GetBookingSchedule,
		rules: []Code{
			EventNotFound, UnknownCategory, AlreadyBooked, AlreadyHeld, SalesClosed, TooManySeats, EventFull,
			UnknownPlace, PlaceTaken, NotTogether, MonthlyLimit, TooManyHolds,
		},
	},
	ReleaseHold: {
		Name:       "releaseHold",
		Permission: CustomerOrManager,
		Effect:     Removes,
		Level:      2,
		Parameters: setOf(ParamCustomerID, ParamEventID, ParamEventType),
		Method:     "DELETE",
		Path:       "/v1/customers/{customerID}/holds/{eventType}/{eventID}",
		Lookup:     GetBookingSchedule,
		rules:      []Code{NotHeld},
	},
	JoinWaitlist: {
		Name:       "joinWaitlist",
		Permission: CustomerOrManager,
		Effect:     Adds,
		Level:      2,
		Parameters: setOf(ParamCustomerID, ParamEventID, ParamEventType, ParamSeats, ParamCategory, ParamApart, ParamSeatTypes),
		Optional:   setOf(ParamSeats, ParamCategory, ParamApart, ParamSeatTypes),
		Method:     "POST",
		Path:       "/v1/customers/{customerID}/waits",
		Lookup:     GetBookingSchedule,
		rules: []Code{
			EventNotFound, UnknownCategory, AlreadyBooked, AlreadyHeld, AlreadyWaiting, SalesClosed, TooManySeats,
			SeatsAvailable, MonthlyLimit, WaitlistFull, UnknownTicketType,
		},
		advice: map[Code]string{
			TooManySeats: "The party is larger than seatsPerCustomer allows, or than the event could ever seat. " +
				"Request fewer seats, or accept seats that are not next to each other.",
			AlreadyBooked: "A customer who already has seats at an event cannot join its waiting list. " +
				"When more seats become free, add them to an order.",
		},
	},
	LeaveWaitlist: {
		Name:       "leaveWaitlist",
		Permission: CustomerOrManager,
		Effect:     Removes,
		Level:      2,
		Parameters: setOf(ParamCustomerID, ParamEventID, ParamEventType),
		Method:     "DELETE",
		Path:       "/v1/customers/{customerID}/waits/{eventType}/{eventID}",
		Lookup:     GetBookingSchedule,
		rules:      []Code{NotWaiting},
	},
	ListWaitlist: {
		Name:       "listWaitlist",
		Permission: ManagerOfCity,
		Effect:     Reads,
		Level:      2,
		Parameters: setOf(ParamEventID, ParamEventType, ParamLimit, ParamAfter),
		Optional:   setOf(ParamLimit, ParamAfter),
		Method:     "GET",
		Path:       "/v1/events/{eventType}/{eventID}/waits",
		rules:      []Code{EventNotFound},
	},
	AddType: {
		Name:       "addType",
		Permission: AnyManager,
		Effect:     Changes, // not Adds, because types are few and small
		Level:      3,
		Parameters: setOf(ParamEventType, ParamLabel),
		Optional:   setOf(ParamLabel),
		Method:     "PUT",
		Path:       "/v1/types/{eventType}",
		rules:      []Code{TooManyTypes},
	},
	PutOrder: {
		Name:       "putOrder",
		Permission: CustomerOrManager,
		Effect:     AddsOrChanges,
		Level:      3,
		Parameters: setOf(ParamCustomerID, ParamOrderID, ParamItems, ParamHoldSeconds, ParamFromOrder, ParamOverLimit) |
			setOf(ParamUnlistedTypes) | PreconditionParameters,
		Optional:   setOf(ParamHoldSeconds, ParamFromOrder, ParamOverLimit, ParamUnlistedTypes) | PreconditionParameters,
		ofManagers: setOf(ParamOverLimit, ParamUnlistedTypes),
		Method:     "PUT",
		Path:       "/v1/customers/{customerID}/orders/{orderID}",
		Lookup:     GetOrder,
		rules: []Code{
			InvalidEventID, InvalidEventType, AlreadyBooked, EventNotFound, UnknownCategory, AlreadyCheckedIn,
			SalesClosed, TooManySeats, EventFull, UnknownPlace, PlaceTaken, NotTogether, MonthlyLimit, TooManyHolds,
			PreconditionFailed, OrderNotFound, UnknownTicketType, AmbiguousTickets,
		},
		advice: map[Code]string{
			OrderNotFound: "The order in fromOrder does not exist or is not held. It may have expired, or been booked or taken " +
				"over by another order.",
		},
	},
	GetOrder: {
		Name:       "getOrder",
		Permission: CustomerOrManager,
		Effect:     Reads,
		Level:      3,
		Parameters: setOf(ParamCustomerID, ParamOrderID),
		Method:     "GET",
		Path:       "/v1/customers/{customerID}/orders/{orderID}",
		rules:      []Code{OrderNotFound},
	},
	CancelOrder: {
		Name:       "cancelOrder",
		Permission: CustomerOrManager,
		Effect:     Removes,
		Level:      3,
		Parameters: setOf(ParamCustomerID, ParamOrderID, ParamState) | PreconditionParameters,
		Optional:   setOf(ParamState) | PreconditionParameters,
		Method:     "DELETE",
		Path:       "/v1/customers/{customerID}/orders/{orderID}",
		Lookup:     GetOrder,
		rules:      []Code{PreconditionFailed, OrderNotFound, AlreadyBooked, AlreadyCheckedIn},
	},
	CancelTicket: {
		Name:       "cancelTicket",
		Permission: TicketHolder,
		Effect:     Changes, // not Removes, because cancelling one seat frees little space
		Level:      3,
		Parameters: setOf(ParamCustomerID, ParamTicket),
		Optional:   setOf(ParamCustomerID),
		Method:     "DELETE",
		Path:       "/v1/tickets/{ticket}",
		rules:      []Code{UnknownTicket, AlreadyCheckedIn},
	},
	CheckIn: {
		Name:       "checkIn",
		Permission: DoorOfCity,
		Effect:     Changes, // not Adds, so that guests are still admitted while the nodes are low on space
		Level:      3,
		Parameters: setOf(ParamEventID, ParamEventType, ParamTicket, ParamCode, ParamScannedAt, ParamPassedAt),
		Optional:   setOf(ParamTicket, ParamCode, ParamScannedAt, ParamPassedAt), // it needs either the ticket or the code
		Method:     "POST",
		Path:       "/v1/events/{eventType}/{eventID}/check-ins",
		Creates:    UndoCheckIn,
		rules:      []Code{EventNotFound, UnknownTicket, WrongEvent, AlreadyCheckedIn},
	},
	UndoCheckIn: {
		Name:       "undoCheckIn",
		Permission: DoorOfCity,
		Effect:     Changes,
		Level:      3,
		Parameters: setOf(ParamEventID, ParamEventType, ParamTicket, ParamCheckedIn),
		Optional:   setOf(ParamCheckedIn),
		Method:     "DELETE",
		Path:       "/v1/events/{eventType}/{eventID}/check-ins/{ticket}",
		rules:      []Code{EventNotFound, NotCheckedIn, OtherCheckIn},
	},
	GetTicket: {
		Name:       "getTicket",
		Permission: TicketHolder,
		Effect:     Reads,
		Level:      4,
		Parameters: setOf(ParamTicket),
		Method:     "GET",
		Path:       "/v1/tickets/{ticket}",
		rules:      []Code{UnknownTicket},
	},
	ReplaceTicket: {
		Name:        "replaceTicket",
		Permission:  TicketHolder,
		Effect:      Changes,
		Level:       4,
		Parameters:  setOf(ParamCustomerID, ParamOrderID, ParamTicket),
		Optional:    setOf(ParamCustomerID, ParamOrderID),
		Method:      "POST",
		Path:        "/v1/tickets/{ticket}/replacements",
		Creates:     GetTicket,
		OtherTicket: "replaced",
		rules:       []Code{UnknownTicket, AlreadyCheckedIn, AlreadyHeld, TooManySeats, MonthlyLimit},
		advice: map[Code]string{
			ForbiddenRole: "Only shops and managers can transfer a ticket. Customers can only get a new code for their " +
				"own tickets.",
			AlreadyCheckedIn: "The ticket has been used, so it cannot be replaced. If it was checked in by mistake, undo the " +
				"check-in first.",
			AlreadyHeld: "The recipient has a hold for this event, or the specified order is held rather than booked. " +
				"Book or release those seats first.",
			TooManySeats: "The recipient would have more seats than seatsPerCustomer allows, or the specified order is full.",
		},
	},
	CheckOut: {
		Name:       "checkOut",
		Permission: DoorOfCity,
		Effect:     Changes,
		Level:      4,
		Parameters: setOf(ParamEventID, ParamEventType, ParamTicket, ParamCode, ParamAll, ParamCheckedIn, ParamPassedAt),
		Optional:   setOf(ParamTicket, ParamCode, ParamAll, ParamCheckedIn, ParamPassedAt), // it needs one of the first three
		Method:     "POST",
		Path:       "/v1/events/{eventType}/{eventID}/check-outs",
		Creates:    UndoCheckIn,
		rules:      []Code{EventNotFound, UnknownTicket, WrongEvent, OtherCheckIn, NotInside},
	},
	PutPlan: {
		Name:       "putPlan",
		Permission: ManagerOfCity,
		Effect:     AddsOrChanges, // has no Lookup, so it always counts as adding: a replacement plan may be larger
		Level:      4,
		Parameters: planParameters,
		Optional:   setOf(ParamName, ParamDrawing),
		Method:     "PUT",
		Path:       "/v1/plans/{planID}",
		rules:      []Code{PlanInUse, TooManyPlans},
	},
	RemovePlan: {
		Name:       "removePlan",
		Permission: ManagerOfCity,
		Effect:     Changes, // Removes would need a Lookup, but plans are read with Browse, which is not an Op
		Level:      4,
		Parameters: setOf(ParamPlanID),
		Method:     "DELETE",
		Path:       "/v1/plans/{planID}",
		rules:      []Code{PlanNotFound, PlanInUse},
	},
	ReseatTicket: {
		Name:        "reseatTicket",
		Permission:  TicketHolder,
		Effect:      Changes,
		Level:       5,
		Parameters:  setOf(ParamTicket, ParamPlace, ParamExchange),
		Optional:    setOf(ParamExchange),
		ofManagers:  setOf(ParamExchange),
		Method:      "PUT",
		Path:        "/v1/tickets/{ticket}/place",
		OtherTicket: "exchanged",
		rules:       []Code{UnknownTicket, ForbiddenCity, UnknownPlace, PlaceTaken},
		advice: map[Code]string{
			ForbiddenRole: "Only managers can exchange the seats of two tickets. At a paid event, only shops and managers can " +
				"move a ticket to another seat.",
			ForbiddenCity: "Only a manager in the event's city can exchange the seats of two tickets.",
			UnknownPlace: "That seat does not exist in the ticket's category. Use a seat number from the seating plan, such as " +
				"Stalls/A/7, in the same category.",
			PlaceTaken: "The seat is booked, held or blocked. Choose another seat, or ask a manager to exchange the two seats " +
				"if it is booked.",
		},
	},
	SetTicketType: {
		Name:       "setTicketType",
		Permission: TicketHolder,
		Effect:     Changes,
		Level:      11,
		Parameters: setOf(ParamTicket, ParamTicketType),
		Method:     "PUT",
		Path:       "/v1/tickets/{ticket}/type",
		rules:      []Code{UnknownTicket, UnknownTicketType},
		advice: map[Code]string{
			ForbiddenRole: "Only shops and managers can change the type of a ticket for a paid event. " +
				"Door staff cannot change any ticket's type.",
		},
	},
}

const ambiguousOffer = "The offered seats have different ticket types, and the request does not show which of them to keep. " +
	"Book all of them, or send an order that lists the ticketTypes to keep."

// Ops returns all operations in numerical order.
func Ops() []Op {
	all := make([]Op, 0, opCount-1)
	for op := Op(1); op < opCount; op++ {
		all = append(all, op)
	}
	return all
}

// Describe returns the description of the operation, or the zero Description if there is none.
func (o Op) Describe() Description { return *o.description() }

// description is Describe without the copy.
func (o Op) description() *Description {
	switch {
	case o < opCount:
		return &descriptions[o]
	case o.IsInternal():
		return &internalDescriptions[o-firstInternalOp]
	}
	return &descriptions[0]
}

// Valid reports whether the operation exists. An operation with an incomplete description is treated as nonexistent, so
// it is never parsed, decoded, executed or sent. Valid is also false if IsInternal is true.
func (o Op) Valid() bool {
	d := o.description()
	return d.Name != "" && d.Permission != 0 && d.Effect != 0 && d.Method != "" && d.Path != ""
}

// Parameters returns the parameters of the operation.
func (o Op) Parameters() ParameterSet { return o.description().Parameters }

// Mutates reports whether the operation can change the state.
func (o Op) Mutates() bool { return o.description().Effect > Reads }

// ForManagers reports whether the operation is available to managers but not to customers.
func (o Op) ForManagers() bool {
	permission := o.description().Permission
	return permission == AnyManager || permission == ManagerOrShop || o.ForOwnCity()
}

// ForOwnCity reports whether managers can use the operation only for events in their own city.
func (o Op) ForOwnCity() bool {
	permission := o.description().Permission
	return permission == ManagerOfCity || permission == DoorOfCity
}

// ForCustomer reports whether the operation needs a customer as a parameter.
func (o Op) ForCustomer() bool {
	return (o.Parameters() &^ o.description().Optional).Has(ParamCustomerID)
}

// Refusals returns, in numerical order, the codes with which the operation can be rejected because of its user,
// parameters, idempotency key or feature level, or because of the booking rules or a bug.
func (o Op) Refusals() []Code {
	if !o.Valid() {
		return nil
	}

	d := o.description()
	// Every operation lists UpgradeRequired, because a new feature level can add a parameter to any of them.
	codes := append([]Code{InvalidUserID, UpgradeRequired}, d.rules...)

	for p := range d.Parameters.All() {
		codes = append(codes, p.refusal())
	}

	codes = append(codes, ForbiddenRole)
	if d.Permission == CustomerOrManager {
		codes = append(codes, ForbiddenCustomer)
	}
	if o.ForOwnCity() {
		codes = append(codes, ForbiddenCity)
	}

	if o.Mutates() {
		codes = append(codes, InvalidIdempotencyKey, IdempotencyKeyReused, CommandFailed)
	}

	slices.Sort(codes)
	return slices.Compact(codes)
}

// Lookup returns the read that finds what the command adds or removes. Its Op is 0 if there is none.
func (c *Command) Lookup() Command {
	lookup := Command{Op: c.Op.description().Lookup, Time: c.Time, By: c.By, Customer: c.Customer}
	if lookup.Op != GetBookingSchedule {
		lookup.Event, lookup.OrderID = c.Event, c.OrderID
	}
	return lookup
}

// ParameterLocations specifies which part of an HTTP request carries each of an operation's parameters.
type ParameterLocations struct {
	Path, Query, Body ParameterSet
	Header            ParameterSet // see Precondition.Headers
}

// route is an operation's path template, parsed in advance so that each request doesn't have to parse it.
type route struct {
	segments  []segment
	locations ParameterLocations
}

// segment is the part of a path after a slash: a parameter, or else fixed text.
type segment struct {
	parameter Parameter
	text      string
}

var routes = func() (all [opCount]route) {
	for _, op := range Ops() {
		all[op] = parseRoute(op.description())
	}
	return all
}()

func parseRoute(d *Description) route {
	var r route
	for _, text := range strings.Split(d.Path, "/")[1:] {
		next := segment{text: text}
		for p := range d.Parameters.All() {
			if text == "{"+p.String()+"}" {
				next = segment{parameter: p}
				r.locations.Path = r.locations.Path.With(p)
			}
		}
		r.segments = append(r.segments, next)
	}

	r.locations.Header = d.Parameters & PreconditionParameters

	others := d.Parameters &^ r.locations.Path &^ r.locations.Header
	if d.Method == "PUT" || d.Method == "POST" {
		r.locations.Body = others
	} else {
		r.locations.Query = others
	}
	return r
}

func (o Op) route() *route {
	if !o.Valid() {
		return &routes[0]
	}
	return &routes[o]
}

// Locations returns which part of an HTTP request carries each of the operation's parameters.
func (o Op) Locations() ParameterLocations { return o.route().locations }

// Target returns the path and the query of the HTTP request for a command that
// Cities.CheckParameters accepts. It returns "" for an operation that does not exist.
func (c *Command) Target() string {
	r := c.Op.route()
	target := make([]byte, 0, 128)

	for _, s := range r.segments {
		target = append(target, '/')
		if s.parameter != 0 {
			target = c.appendValue(target, s.parameter)
		} else {
			target = append(target, s.text...)
		}
	}

	separator := byte('?')
	for p := range r.locations.Query.All() {
		value := c.appendValue(make([]byte, 0, 32), p)
		if len(value) == 0 {
			continue
		}

		target = append(target, separator)
		target = append(target, p.String()...)
		target = append(target, '=')
		target = append(target, value...)
		separator = '&'
	}
	return string(target)
}
