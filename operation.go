package dems

import (
	"cmp"
	"slices"
	"time"

	"dems/internal/feature"
	"dems/internal/field"
)

// Op is an operation. Describe returns its description.
type Op uint8

// The operations. Their numbers are stored in log entries, so append new ones and never renumber them.
const (
	AddEvent Op = iota + 1
	RemoveEvent
	ListEventAvailability
	BookEvent
	GetBookingSchedule
	CancelEvent
	SwapEvent
	GetEvent       // returns an event and its availability
	GetBooking     // returns one of a customer's bookings
	ListBookings   // returns a page of an event's bookings
	PreviewRemoval // returns what removeEvent would do now
	HoldSeat
	ReleaseHold
	JoinWaitlist
	LeaveWaitlist
	ListWaitlist // returns a page of an event's waiting list
	AddType      // adds an event type, or changes its label
	PutOrder
	GetOrder
	CancelOrder
	CancelTicket
	CheckIn
	UndoCheckIn
	GetTicket
	ReplaceTicket // issues a new ticket for a seat, optionally to another customer
	CheckOut
	PutPlan
	RemovePlan
	ReseatTicket // moves a ticket to another seat
	SetTicketType
	opCount
)

// NameOf returns the name of value in names, or "unknown" if it has none.
func NameOf[T ~uint8](names []string, value T) string {
	if int(value) >= len(names) {
		return "unknown"
	}
	return names[value]
}

// Named returns the value that has the given name in names, and reports whether there is one.
func Named[T ~uint8](names []string, name string) (T, bool) {
	at := slices.Index(names, name)
	return T(max(at, 0)), at >= 0 && name != "unknown"
}

// String returns the name of the operation, for example bookEvent.
func (o Op) String() string { return cmp.Or(o.description().Name, "unknown") }

func (o Op) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// ParseOp returns the operation with the given name, which is case-sensitive.
func ParseOp(name string) (Op, bool) {
	for op := range opCount {
		if descriptions[op].Name == name && op.Valid() {
			return op, true
		}
	}
	return 0, false
}

// BookingPolicy determines what happens to an event's bookings when the event is removed.
type BookingPolicy uint8

// The policies.
const (
	// RebookIfSafe is the policy of a request that specifies none. It is like Rebook, but fails with HasBookings if that
	// would cancel a paid ticket. Unless the request has a target, it also fails if a ticket has been used, or if the event
	// has a custom ID and is over. Below feature level 11, it is the same as Rebook.
	RebookIfSafe   BookingPolicy = iota
	CancelBookings               // cancel all bookings
	Refuse                       // reject the request if the event has bookings
	Archive                      // delete the bookings; the event must be over
	Rebook                       // move each booking to the next event of the same type in the city, or cancel it
	policyCount
)

var policyNames = [policyCount]string{"", "cancel", "refuse", "archive", "rebook"}

// Rebooks reports whether the policy moves bookings to other events.
func (p BookingPolicy) Rebooks() bool { return p == Rebook || p == RebookIfSafe }

// Valid reports whether the policy exists.
func (p BookingPolicy) Valid() bool { return p < policyCount }

// String returns rebook, cancel, refuse or archive, or "" for RebookIfSafe.
func (p BookingPolicy) String() string { return NameOf(policyNames[:], p) }

func (p BookingPolicy) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// ParseBookingPolicy returns the policy with the given name. An empty name means RebookIfSafe.
func ParseBookingPolicy(name string) (BookingPolicy, bool) {
	return Named[BookingPolicy](policyNames[:], name)
}

// Command is an operation together with its parsed parameters. Copies of a Command share no mutable data.
type Command struct {
	Op       Op        `json:"op"`
	Time     time.Time `json:"time,omitzero"`     // when the front end received it, in UTC with millisecond precision
	By       UserID    `json:"by,omitzero"`       // the user who made the request
	Key      string    `json:"key,omitempty"`     // idempotency key that the client sent, or ""
	Customer UserID    `json:"customer,omitzero"` // the customer, for operations that act on one
	// Event is the event to act on. For lists and addType, only the type is set. For a swap, it is the new event. For
	// cancelEvent and getBooking, the type is optional.
	Event    EventKey      `json:"event,omitzero"`
	OldEvent EventKey      `json:"oldEvent,omitzero"` // swaps only
	Capacity uint32        `json:"capacity,omitzero"` // addEvent only, in seats; 0 together with a Patch keeps the current capacity
	Bookings BookingPolicy `json:"bookings,omitzero"`
	Limit    int           `json:"limit,omitzero"`   // listBookings and listWaitlist: 1 to MaxPage
	After    uint64        `json:"after,omitzero"`   // listBookings and listWaitlist: the previous page's Next
	Seconds  uint32        `json:"seconds,omitzero"` // how long to hold: at least 1 for holdSeat; for putOrder, 0 books the order
	Patch    *Patch        `json:"patch,omitzero"`   // addEvent only; nil keeps all details; must not be modified
	If       Precondition  `json:"if,omitzero"`      // writes to events and orders
	Label    string        `json:"label,omitzero"`   // addType only; "" keeps the current label
	To       EventKey      `json:"to,omitzero"`      // removeEvent and previewRemoval: the event to move bookings to

	// Party contains the parameters seats, category, orderID, ticket, places, apart and ticketTypes, as far as the operation
	// takes them. Seats is 0 if the client sent neither seats nor places.
	Party
	Items    *[]Item    `json:"items,omitzero"`    // putOrder only; must not be modified
	OnlyHeld bool       `json:"onlyHeld,omitzero"` // cancelOrder and listBookings: state=held
	Code     TicketCode `json:"code,omitzero"`     // checkIn and checkOut
	All      bool       `json:"all,omitzero"`      // checkOut: check out everyone who is inside
	Plan     *Plan      `json:"plan,omitzero"`     // putPlan, and removePlan with only the ID set; must not be modified

	Place     string    `json:"place,omitzero"`     // reseatTicket
	FromOrder *OrderKey `json:"fromOrder,omitzero"` // putOrder: the held order to take over; must not be modified
	Exchange  bool      `json:"exchange,omitzero"`  // reseatTicket: exchange seats with the ticket that has Place

	Retyping *Retyping `json:"retyping,omitzero"` // setTicketType; must not be modified

	// CapacityFollows makes addEvent set an automatic capacity, which is calculated from the seating plan and the
	// categories. It corresponds to a capacity of null in the API, and Capacity must be 0. In a Change, it reports that
	// Capacity is automatic.
	CapacityFollows bool `json:"capacityFollows,omitzero"`

	// OverLimit exempts the items of a putOrder from seatsPerCustomer, if they are in the city of the manager who sends
	// it. The order does not store it.
	OverLimit bool `json:"overLimit,omitzero"`

	// UnlistedTypes lets the items of a putOrder have ticket types that their events do not list, if they are in the city
	// of the manager who sends it. The order does not store it.
	UnlistedTypes bool `json:"unlistedTypes,omitzero"`

	// Version makes removeEvent fail unless the event's guest list still has this Result.Version.
	Version uint64 `json:"version,omitzero"`

	// ScannedAt is for requests that a door scanner sends late. For checkIn, it is the
	// time of the scan, which becomes the ticket's CheckedIn. For checkOut and undoCheckIn, it is the parameter
	// checkedIn: the request fails with OtherCheckIn if the ticket's CheckedIn is a different time.
	ScannedAt time.Time `json:"scannedAt,omitzero"`

	// PassedAt is when the guest of a checkIn or checkOut passed the door. A checkOut fails with OtherCheckIn if the guest
	// has returned since. A checkIn records an admission that has already happened, so it succeeds even if the ticket is
	// inside. It requires feature level 11.
	PassedAt time.Time `json:"passedAt,omitzero"`

	// Payload has the encoded parameters of an internal operation (see Op.IsInternal), and must not be modified. It can
	// contain personal data, so it is never logged.
	Payload *[]byte `json:"-"`
}

// Extensions returns the parameters, including details and preconditions, that the command uses and that were added to
// its operation after the operation was first released.
func (c *Command) Extensions() ParameterSet {
	var set ParameterSet
	if c.Patch != nil {
		set = c.Patch.parameters()
	}
	if c.If.Exists || c.If.Revision != 0 {
		set = set.With(ParamIfMatch)
	}
	if c.If.Absent {
		set = set.With(ParamIfNoneMatch)
	}
	if c.hasTarget() {
		set = set.With(ParamTo)
	}
	if c.Seats != 0 {
		set = set.With(ParamSeats)
	}
	if c.Category != "" {
		set = set.With(ParamCategory)
	}
	if c.OnlyHeld {
		set = set.With(ParamState)
	}
	if c.Op == CheckIn && c.Ticket != 0 {
		set = set.With(ParamTicket)
	}
	if c.Places != "" {
		set = set.With(ParamPlaces)
	}
	if c.Apart {
		set = set.With(ParamApart)
	}
	if c.TicketTypes != "" {
		set = set.With(ParamSeatTypes)
	}
	if c.CapacityFollows {
		set = set.With(ParamCapacity)
	}
	if c.FromOrder != nil {
		set = set.With(ParamFromOrder)
	}
	if c.Plan != nil && c.Plan.Drawing != nil {
		set = set.With(ParamDrawing)
	}
	if c.Version != 0 {
		set = set.With(ParamVersion)
	}
	if c.OverLimit {
		set = set.With(ParamOverLimit)
	}
	if c.UnlistedTypes {
		set = set.With(ParamUnlistedTypes)
	}
	if !c.ScannedAt.IsZero() {
		set = set.With(c.scanParameter())
	}
	if !c.PassedAt.IsZero() {
		set = set.With(ParamPassedAt)
	}
	if c.ChecksHolder() {
		set = set.With(ParamCustomerID)
	}
	return set
}

// ChecksHolder reports whether the command cancels a ticket only if it belongs to Customer.
func (c *Command) ChecksHolder() bool { return c.Op == CancelTicket && c.Customer != UserID{} }

// scanParameter returns the parameter that ScannedAt holds in the command.
func (c *Command) scanParameter() Parameter {
	if c.Op == CheckIn {
		return ParamScannedAt
	}
	return ParamCheckedIn
}

// Level returns the feature level that the command requires.
func (c *Command) Level() uint8 {
	level := max(1, c.Op.description().Level)
	extensions := c.Extensions()
	for p := range (extensions &^ allDetails).All() {
		level = max(level, p.description().extends.Level())
	}
	if extensions&allDetails != 0 {
		level = max(level, c.Patch.level())
	}
	if c.hasOwnNames() {
		level = max(level, feature.Catalogue.Level())
	}

	isConditionalOrder := extensions&PreconditionParameters != 0 && c.Op.Parameters().Has(ParamOrderID)
	if isConditionalOrder || c.Seconds > MaxHoldSeconds {
		level = max(level, feature.Tickets.Level())
	}
	if c.asksForPlaces() {
		level = max(level, feature.Seating.Level())
	}
	if c.Bookings == Archive {
		level = max(level, feature.Seasons.Level())
	}
	if c.asksForTypes() {
		level = max(level, feature.TicketTypes.Level())
	}
	if c.OmitsPolicy() {
		level = max(level, feature.GuardedRemovals.Level())
	}
	return level
}

// OmitsPolicy reports whether the command is a removal, or a preview of one, with the policy RebookIfSafe.
func (c *Command) OmitsPolicy() bool {
	return c.Bookings == RebookIfSafe && c.Op.Parameters().Has(ParamBookings)
}

// asksForPlaces reports whether Places or Apart is set in the command or in one of its items.
func (c *Command) asksForPlaces() bool {
	items := c.OrderItems()
	for i := range items {
		if items[i].Places != "" || items[i].Apart {
			return true
		}
	}
	return c.Places != "" || c.Apart
}

// asksForTypes reports whether an item of the command has ticket types.
func (c *Command) asksForTypes() bool {
	items := c.OrderItems()
	for i := range items {
		if items[i].TicketTypes != "" {
			return true
		}
	}
	return false
}

// hasTarget reports whether To is set. It checks only two fields, because it is called several times for every command
// and comparing the whole key is slow.
func (c *Command) hasTarget() bool { return c.To.Type != 0 || c.To.ID.City != City{} }

// hasOwnNames reports whether the command uses a custom ID or a custom event type.
func (c *Command) hasOwnNames() bool {
	return c.By.IsOwn() || c.Customer.IsOwn() || !c.Event.IsShort() || !c.OldEvent.IsShort()
}

// Advice returns the message to show if the nodes reject the command with code. It is the code's default advice, unless
// that would be misleading for this command.
func (c *Command) Advice(code Code) string {
	switch {
	case code == InvalidCapacity && c.Patch.Changes(ParamPlan) && c.Patch.Details.Plan != "":
		return "The seating plan and the other categories have more than 1000000 seats in total. Set a fixed capacity."
	case code == UnknownCategory && c.Op == AddEvent:
		return "An event can have at most 32 categories, including those in its seating plan."
	case code == UnknownPlace && c.Op == AddEvent:
		return "The blocked list contains a seat that is not in the event's seating plan, or its ranges overlap too much. " +
			"Correct the list."
	case code == HasBookings && c.OmitsPolicy() && c.hasTarget():
		return "The target event cannot take all the paid tickets, so nothing was removed. Choose another target, or use " +
			"bookings=rebook to cancel the tickets that do not fit."
	case code == HasBookings && c.OmitsPolicy():
		return "Nothing was removed, because that would cancel paid tickets, or because the event has used tickets or is over. " +
			"Use bookings=cancel to call the event off, bookings=rebook to move the bookings that can be moved and cancel the " +
			"others, or bookings=archive for a past event."
	case code == UnknownTicket && c.ChecksHolder():
		return "That customer has no ticket with this number, so nothing was cancelled. The ticket may have been cancelled, " +
			"replaced or transferred, or lost in a rollback."
	case code == PreconditionFailed && c.OrderID != "":
		return "The order does not match the request's precondition, so nothing was changed. Read the order again."
	case code == PreconditionFailed && c.Version != 0:
		return "The event or its guest list has changed since that version, so nothing was removed. Read the guest list again."
	case code == PlanInUse && c.Extensions().Has(ParamDrawing):
		return "While an event uses a seating plan, only its drawing can change, but this request also changes its name or rows. " +
			"Upload the plan with a new ID, then assign it to the events."
	case code == ForbiddenCity && c.Plan != nil:
		return "Managers can upload and remove seating plans only in their own city."
	case code == ForbiddenRole && c.isScanWithoutCode():
		return "Only a manager can check guests in or out without their ticket codes."
	case code == ForbiddenRole && c.OverLimit:
		return "Only managers can exceed seatsPerCustomer with overLimit."
	case code == ForbiddenRole && c.UnlistedTypes:
		return "Only managers can use unlistedTypes to sell ticket types that an event does not list."
	case code == ForbiddenRole && c.FromOrder != nil:
		return "Only shops and managers can take over an order with fromOrder."
	case c.Op.description().advice[code] != "":
		return c.Op.description().advice[code]
	case code == InvalidCapacity && (c.CapacityFollows || c.keepsCapacity() && c.Patch.Changes(ParamCategories)):
		return "A new event needs a seating plan, a capacity from 1 to 1000000, or categories together with a capacity of null " +
			"(auto). An automatic capacity needs a seating plan or categories with 1 to 1000000 seats in total."
	case code == InvalidCapacity && c.keepsCapacity():
		return "The event does not exist yet, so it needs a capacity from 1 to 1000000."
	case code == MalformedRequest && c.Op == AddEvent && c.Event.ID.IsOwn():
		return c.Patch.adviceForOwnEvent()
	case code == AlreadyBooked && c.OrderID != "":
		return "The order is already booked, so it cannot be held or released. Update it without holdSeconds, or cancel it " +
			"without state=held."
	case code == CapacityBelowBooked && c.Patch.Changes(ParamCategories):
		return "The event's capacity and each category's limit must be at least the number of seats that are already booked or held."
	case code == ForbiddenRole && c.By.IsDoor():
		return "The door role can only browse events and check tickets in and out."
	case code == ForbiddenRole && c.By.IsCustomer() && !c.Op.ForManagers():
		return "This is a paid event, so only shops and managers can book, swap and cancel. Ask the organiser."
	case code == ForbiddenCity && c.Op.description().Permission == DoorOfCity:
		return "Door staff and managers can check tickets in only for events in their own city."
	case code == AlreadyCheckedIn && c.Op != CheckIn:
		return "A ticket has been checked in, so only a manager in the event's city can cancel it."
	case code == EventNotFound && c.hasTarget():
		return "Either the event to be removed or the target event (the to parameter) does not exist."
	case code == SameEvent && c.hasTarget():
		return "The target event (the to parameter) is the event being removed. Choose a different target."
	case code == MalformedRequest && c.Patch != nil:
		return "opens must be earlier than closes. If you omit one of them, it keeps its current value."
	case code == MalformedRequest:
		if wrong := Cities(nil).refused(c, c.Op.Parameters()); wrong != 0 {
			return cmp.Or(firstChecked(wrong).description().advice, code.Advice())
		}
	}
	return code.Advice()
}

// Request is an operation as the client sent it, before any validation. It has a field for every parameter of every
// operation.
type Request struct {
	Op                       string
	By                       string
	CustomerID               string
	EventID, EventType       string
	NewEventID, NewEventType string
	OldEventID, OldEventType string
	Capacity                 string // as a JSON number, or null
	Bookings                 string
	City, From, Until        string
	Available, Limit, After  string
	Key                      string
	KeyGiven                 bool // the client sent an idempotency key, even an empty one

	Title, Venue, Description string
	StartTime, EndTime        string
	Opens, Closes             string
	OfferSeconds, Seconds     string // as JSON numbers
	IfMatch, IfNoneMatch      string
	Query                     string // the q parameter of browseEvents
	Label, To                 string

	OrderID, Category, State, Code string
	Items                          string // as a JSON list
	HoldSeconds, Seats, Ticket     string // as JSON numbers

	PlanID, Name string
	Rows, Places string // as JSON lists
	Apart, All   string // true or false

	Place     string
	Exchange  string // true or false
	FromOrder string // as a JSON object
	Drawing   string // as a JSON object, or null

	SeatTypes  string // the parameter ticketTypes of joinWaitlist, as a JSON list
	TicketType string

	Version string // as a JSON number
	OnSale  string // for browseEvents: true or false

	OverLimit, UnlistedTypes string // true or false

	ScannedAt, CheckedIn, PassedAt string // in RFC 3339 format

	// later holds the event details after the first eight. Use Field and Give to access them.
	later [field.Later]struct {
		text  string
		given bool
	}

	// Given contains the parameters that the client sent. It distinguishes an omitted parameter from an empty or null
	// one. An empty detail clears the field, and an empty capacity is rejected.
	Given ParameterSet
}

// Parse checks a request's syntax and returns the corresponding command, with no Time set. It checks the user, the
// customer, event IDs, event types, the capacity and then all other parameters, in that order. It ignores parameters
// that the operation doesn't take. Any error is an *Error. It recognises only the three built-in event types. For
// custom types, use Catalogue.Parse.
func (c Cities) Parse(r Request) (Command, error) {
	catalogue := Catalogue{Cities: c}
	return catalogue.Parse(r)
}

// Parse is like Cities.Parse, but also recognises custom event types.
func (c *Catalogue) Parse(r Request) (Command, error) {
	op, known := ParseOp(r.Op)
	if !known {
		return Command{}, newError(MalformedRequest, "There is no operation with that name.")
	}

	by, valid := ParseUserID(r.By)
	if !valid || !c.Cities.Has(by.City) {
		return Command{}, c.Cities.explainUser(r.By)
	}

	command := Command{Op: op, By: by, Key: r.Key}
	var wrong ParameterSet
	for p := range op.Parameters().All() {
		text, value := p.fields(&r, &command)
		if *text == "" {
			text = &parameters[p].fallback
		}
		isGiven := *text != "" || r.gives(p)
		if isGiven && !command.parseValue(p, value, *text) {
			wrong = wrong.With(p)
		}
	}

	wrong |= c.Cities.refused(&command, op.Parameters()&^setOf(ParamItems, ParamRows)) | c.unknownTypes(&command)
	if wrong != 0 {
		p := firstChecked(wrong)
		if p == field.LaterParameter {
			p = r.wrongLaterDetail(command.Event.ID, command.Patch.Details)
		}
		if p == ParamDate && command.Patch.Details.Date.Valid() { // it is well formed, so it differs from the date in a short ID
			return Command{}, newError(MalformedRequest, field.FixedDateAdvice(command.Event.ID))
		}
		if p == ParamTo && command.canMoveTo() { // the target is well formed, so the error is that its type does not exist
			return Command{}, c.Cities.explain(ParamEventType, command.To.TypeName)
		}
		return Command{}, c.Cities.explain(p, *r.Field(p))
	}

	if op.Parameters().Has(ParamItems) {
		items, refusal := c.parseItems(r.Items)
		if refusal != nil {
			return Command{}, refusal
		}
		command.Items = &items
	}
	if isDrawn := r.Drawing != "" || r.gives(ParamDrawing); isDrawn && op == PutPlan {
		var err error
		if command.Plan.Drawing, err = ParseDrawing(r.Drawing); err != nil {
			return Command{}, err
		}
	}
	if op.Parameters().Has(ParamRows) {
		if err := command.Plan.parseRows(r.Rows); err != nil {
			return Command{}, err
		}
	}

	if (r.KeyGiven || r.Key != "") && !ValidKey(r.Key) {
		return Command{}, newError(InvalidIdempotencyKey, "")
	}
	return command, nil
}

// wrongLaterDetail returns the first invalid detail after the first eight, or 0. It has to check them again, because
// they share one bit in a ParameterSet.
func (r *Request) wrongLaterDetail(id EventID, parsed Details) Parameter {
	for p := range laterDetails.All() {
		if !parsed.parse(p, *r.Field(p)) || !parsed.acceptsFor(id, p) {
			return p
		}
	}
	return 0
}

// firstChecked returns the parameter in wrong whose error is reported. Customer and event IDs take precedence, and
// otherwise the lowest number does.
func firstChecked(wrong ParameterSet) Parameter {
	identifiers := wrong & setOf(ParamCustomerID, ParamEventID, ParamNewEventID, ParamOldEventID)
	for p := range cmp.Or(identifiers, wrong).All() {
		return p
	}
	return 0
}

// ValidKey reports whether an idempotency key has 1 to MaxKeyBytes visible ASCII characters.
func ValidKey(key string) bool {
	for i := range len(key) {
		if key[i] <= ' ' || key[i] > '~' {
			return false
		}
	}
	return len(key) >= 1 && len(key) <= MaxKeyBytes
}

// Check checks a command's syntax in the same order as Parse, and returns the code of the first check that fails. The
// state machine calls it for every command.
func (c Cities) Check(command *Command) Code {
	if !command.Op.Valid() {
		return MalformedRequest
	}
	if !command.By.Valid() || !c.Has(command.By.City) {
		return InvalidUserID
	}

	code := c.checkValues(command, command.Op.Parameters())
	switch {
	case code != OK:
		return code
	case !command.Bookings.Valid(), command.Extensions()&^command.Op.Parameters() != 0:
		return MalformedRequest
	case command.Key != "" && !ValidKey(command.Key):
		return InvalidIdempotencyKey
	}
	return OK
}

// CheckParameters is the part of Check that covers the operation, the customer, the events, the capacity and the
// details. If there are no cities in the list, it accepts any city.
func (c Cities) CheckParameters(command *Command) Code {
	if !command.Op.Valid() {
		return MalformedRequest
	}
	return c.checkValues(command, command.Op.Parameters()&^setOf(ParamBookings, ParamLimit, ParamSeconds))
}

// checkValues returns the error code for the first invalid parameter of command in set, or OK.
func (c Cities) checkValues(command *Command, set ParameterSet) Code {
	wrong := c.refused(command, set)
	if wrong == 0 {
		return OK
	}
	return firstChecked(wrong).refusal()
}

// refused returns the parameters in set whose values in command are invalid.
func (c Cities) refused(command *Command, set ParameterSet) ParameterSet {
	set &^= command.unused() & command.Op.description().Optional

	var wrong ParameterSet
	for p := range set.All() {
		if !c.accepts(command, p) {
			wrong = wrong.With(p)
		}
	}
	return wrong
}

// Permission specifies who can request an operation. The zero Permission allows nobody.
type Permission uint8

// The permissions.
const (
	CustomerOrManager Permission = iota + 1 // the customer that the operation is for, any manager, or any shop
	AnyManager
	ManagerOfCity // a manager in the event's city
	ManagerOrShop
	DoorOfCity   // a door scanner or a manager in the event's city
	TicketHolder // the customer who has the ticket, any manager, or any shop
)

var permissionNames = []string{
	"nobody", "the customer, or any manager or shop", "any manager", "a manager of the event's city",
	"any manager or shop", "a door or a manager of the event's city", "the ticket's customer, or any manager or shop",
}

// String returns the permission in words.
func (p Permission) String() string { return NameOf(permissionNames, p) }

// Permit checks the caller's role and city and the customer, as far as that is possible from the command alone. It
// rejects anything that no permission explicitly allows.
func (c *Command) Permit() Code {
	by := c.By
	forAll := by.IsManager() || by.IsShop()
	if c.FromOrder != nil && !forAll {
		return ForbiddenRole
	}
	for flag := range c.Op.description().ofManagers.All() {
		if *c.Field(flag).(*bool) && !by.IsManager() {
			return ForbiddenRole
		}
	}

	switch c.Op.description().Permission {
	case CustomerOrManager:
		if by.IsCustomer() && by != c.Customer {
			return ForbiddenCustomer
		}
		return codeOfRole(forAll || by.IsCustomer())
	// Only the state machine knows whose ticket it is, so only the role is checked here.
	case TicketHolder:
		return codeOfRole(forAll || by.IsCustomer())
	case AnyManager:
		return codeOfRole(by.IsManager())
	case ManagerOrShop:
		return codeOfRole(forAll)
	case ManagerOfCity:
		return c.codeOfCity(by.IsManager())
	case DoorOfCity:
		isScanningDoor := by.IsDoor() && !c.isScanWithoutCode()
		return c.codeOfCity(by.IsManager() || isScanningDoor)
	}
	return ForbiddenRole
}

func codeOfRole(allowed bool) Code {
	if !allowed {
		return ForbiddenRole
	}
	return OK
}

// codeOfCity returns OK if hasRole is true and the user is in the city of the command's event or seating plan.
// Otherwise, it returns ForbiddenRole or ForbiddenCity.
func (c *Command) codeOfCity(hasRole bool) Code {
	city := c.Event.ID.City
	if c.Op.Parameters().Has(ParamPlanID) {
		city = c.plan().ID.City()
	}

	if hasRole && c.By.City != city {
		return ForbiddenCity
	}
	return codeOfRole(hasRole)
}

// isScanWithoutCode reports whether the command is a check-in or check-out that uses ticket or all instead of code.
func (c *Command) isScanWithoutCode() bool {
	return c.Op.Parameters().Has(ParamCode) && (c.Ticket != 0 || c.All)
}
