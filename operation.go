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

// The operations. Their numbers are part of the format of log entries: append, never renumber.
const (
	AddEvent Op = iota + 1
	RemoveEvent
	ListEventAvailability
	BookEvent
	GetBookingSchedule
	CancelEvent
	SwapEvent
	GetEvent       // availability of one event
	GetBooking     // one booking of a customer
	ListBookings   // a page of the bookings of an event
	PreviewRemoval // what removeEvent would do now
	HoldSeat
	ReleaseHold
	JoinWaitlist
	LeaveWaitlist
	ListWaitlist // a page of the waiting list of an event
	AddType      // adds a type, or gives it another label
	PutOrder
	GetOrder
	CancelOrder
	CancelTicket
	CheckIn
	UndoCheckIn
	GetTicket
	ReplaceTicket // gives a seat a new number and code, and perhaps another customer
	CheckOut
	PutPlan
	RemovePlan
	ReseatTicket // gives a ticket another place
	opCount
)

// NameOf returns the name of a value, or unknown if it does not exist.
func NameOf[T ~uint8](names []string, value T) string {
	if int(value) >= len(names) {
		return "unknown"
	}
	return names[value]
}

// Named returns the value with a name, if there is one.
func Named[T ~uint8](names []string, name string) (T, bool) {
	at := slices.Index(names, name)
	return T(max(at, 0)), at >= 0 && name != "unknown"
}

// String returns the name of the operation, for example bookEvent.
func (o Op) String() string { return cmp.Or(o.description().Name, "unknown") }

func (o Op) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// ParseOp returns the operation with that name; case counts.
func ParseOp(name string) (Op, bool) {
	for op := range opCount {
		if descriptions[op].Name == name && op.Valid() {
			return op, true
		}
	}
	return 0, false
}

// BookingPolicy says what to do with the bookings of an event that is removed.
type BookingPolicy uint8

// The policies.
const (
	Rebook         BookingPolicy = iota // move each to the next later event of the type in the city, or cancel it
	CancelBookings                      // cancel all
	Refuse                              // do not remove an event with bookings
	Archive                             // forget them; the event has to be over. It needs level 7
	policyCount
)

var policyNames = [policyCount]string{"rebook", "cancel", "refuse", "archive"}

// Valid reports whether the policy exists.
func (p BookingPolicy) Valid() bool { return p < policyCount }

// String returns rebook, cancel, refuse or archive.
func (p BookingPolicy) String() string { return NameOf(policyNames[:], p) }

func (p BookingPolicy) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// ParseBookingPolicy returns the policy with that name; "" is rebook.
func ParseBookingPolicy(name string) (BookingPolicy, bool) {
	policy, known := Named[BookingPolicy](policyNames[:], name)
	return policy, known || name == ""
}

// Command is an operation with parsed parameters. Copies share nothing mutable.
type Command struct {
	Op       Op        `json:"op"`
	Time     time.Time `json:"time,omitzero"`     // when the front end received it, UTC, to the millisecond
	By       UserID    `json:"by,omitzero"`       // the user who asks
	Key      string    `json:"key,omitempty"`     // idempotency key that the client sent, or ""
	Customer UserID    `json:"customer,omitzero"` // for whom, where the operation is for a customer
	// Event is the event; the type alone for lists and addType; the new event for swaps. For cancelEvent and
	// getBooking the type may be absent.
	Event    EventKey      `json:"event,omitzero"`
	OldEvent EventKey      `json:"oldEvent,omitzero"` // swaps only
	Capacity uint32        `json:"capacity,omitzero"` // addEvent only, in seats; 0 with a Patch keeps it
	Bookings BookingPolicy `json:"bookings,omitzero"`
	Limit    int           `json:"limit,omitzero"`   // listBookings and listWaitlist: 1 to MaxPage
	After    uint64        `json:"after,omitzero"`   // listBookings and listWaitlist: Next of the page before
	Seconds  uint32        `json:"seconds,omitzero"` // holdSeat: from 1; putOrder: those, or 0 to book
	Patch    *Patch        `json:"patch,omitzero"`   // addEvent only; nil changes no detail. It is never changed
	If       Precondition  `json:"if,omitzero"`      // writes of events and of orders
	Label    string        `json:"label,omitzero"`   // addType only; "" keeps it
	To       EventKey      `json:"to,omitzero"`      // removeEvent and previewRemoval: the one event to rebook to

	// Party has those of seats, category, orderID, ticket, places and apart that the operation takes. Seats
	// is 0 if the client left out both it and the places.
	Party
	Items    *[]Item    `json:"items,omitzero"`    // putOrder only. They are never changed
	OnlyHeld bool       `json:"onlyHeld,omitzero"` // cancelOrder and listBookings: state=held
	Code     TicketCode `json:"code,omitzero"`     // checkIn and checkOut
	All      bool       `json:"all,omitzero"`      // checkOut: everybody who is inside
	Plan     *Plan      `json:"plan,omitzero"`     // putPlan; removePlan has only its ID. It is never changed

	Place     string    `json:"place,omitzero"`     // reseatTicket
	Exchange  bool      `json:"exchange,omitzero"`  // reseatTicket: the ticket that has the place gets the former one
	FromOrder *OrderKey `json:"fromOrder,omitzero"` // putOrder: the held order that it takes over. It is never changed

	// CapacityFollows is the capacity null of addEvent, with Capacity 0: from now on the capacity follows the plan and
	// the categories. In a Change it says that the Capacity does so.
	CapacityFollows bool `json:"capacityFollows,omitzero"`

	// Version makes removeEvent go ahead only if the event's guest list still has this Result.Version.
	Version uint64 `json:"version,omitzero"`
}

// Extensions returns the details, the preconditions and the other parameters that the command uses and
// that its operation did not have from the beginning.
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
	return set
}

// Level returns the level that a cluster needs for the command.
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
	return level
}

// asksForPlaces reports whether the command or one of its items has places or apart.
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

// hasTarget reports whether To is set. Every command is asked several times, and comparing whole keys is slow.
func (c *Command) hasTarget() bool { return c.To.Type != 0 || c.To.ID.City != City{} }

// hasOwnNames reports whether the command has an own ID or an own type.
func (c *Command) hasOwnNames() bool {
	return c.By.IsOwn() || c.Customer.IsOwn() || !c.Event.IsShort() || !c.OldEvent.IsShort()
}

// Advice returns what to do about a refusal of the command by the nodes. It is the code's advice,
// unless that would mislead.
func (c *Command) Advice(code Code) string {
	switch {
	case code == InvalidCapacity && c.Patch.Changes(ParamPlan) && c.Patch.Details.Plan != "":
		return "The seating plan and the other categories have more than 1000000 seats in total. Set a fixed capacity."
	case code == UnknownCategory && c.Op == AddEvent:
		return "An event can have at most 32 categories, including those in its seating plan."
	case code == UnknownPlace && c.Op == AddEvent:
		return "The blocked list contains a seat that is not in the event's seating plan, or its ranges overlap too much. " +
			"Correct the list."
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
		return "This is a paid event, so only shops and managers can book, swap and cancel. " +
			"Customers can hold seats and join the waiting list."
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

// Request is an operation as a client wrote it. Nothing is checked. It has many fields because each
// parameter of any operation is one.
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
	KeyGiven                 bool // the client sent a key, perhaps an empty one

	Title, Venue, Description string
	StartTime, EndTime        string
	Opens, Closes             string
	OfferSeconds, Seconds     string // as JSON numbers
	IfMatch, IfNoneMatch      string
	Query                     string // q of browseEvents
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

	Version string // as a JSON number
	OnSale  string // of browseEvents: true or false

	// later has the details after the first eight. Field and Give reach them.
	later [field.Later]struct {
		text  string
		given bool
	}

	// Given has the parameters that the client sent. It matters for those whose text is empty, as that
	// of null is: such a detail is cleared, and such a capacity is refused.
	Given ParameterSet
}

// Parse checks the syntax of a request and returns the command, without a time. It checks the user,
// the customer, event IDs, event types, the capacity and the rest, in this order. It ignores
// parameters that the operation does not have. The error is always an *Error.
// It knows only the three types; Catalogue.Parse knows own ones, too.
func (c Cities) Parse(r Request) (Command, error) {
	catalogue := Catalogue{Cities: c}
	return catalogue.Parse(r)
}

// Parse is Cities.Parse for a cluster that may have own types.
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
		if p == ParamTo && command.canMoveTo() { // only its type is unknown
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

// wrongLaterDetail returns the first of the later details that is wrong. A set does not tell them apart.
func (r *Request) wrongLaterDetail(id EventID, parsed Details) Parameter {
	for p := range laterDetails.All() {
		if !parsed.parse(p, *r.Field(p)) || !parsed.acceptsFor(id, p) {
			return p
		}
	}
	return 0
}

// firstChecked returns the parameter whose refusal is the answer if several are wrong.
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

// Check checks the syntax of a command in the order of Parse and returns the code of the first
// check that fails. The state machine calls it for every command.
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

// CheckParameters is the part of Check about the operation, the customer, the events, the
// capacity and the details. Without cities it accepts every city.
func (c Cities) CheckParameters(command *Command) Code {
	if !command.Op.Valid() {
		return MalformedRequest
	}
	return c.checkValues(command, command.Op.Parameters()&^setOf(ParamBookings, ParamLimit, ParamSeconds))
}

// checkValues returns the refusal of the first wrong parameter in a set, or OK.
func (c Cities) checkValues(command *Command, set ParameterSet) Code {
	wrong := c.refused(command, set)
	if wrong == 0 {
		return OK
	}
	return firstChecked(wrong).refusal()
}

// refused returns the parameters of a set whose values are not valid.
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

// Permission says who may request an operation. The zero Permission allows nobody.
type Permission uint8

// The permissions.
const (
	CustomerOrManager Permission = iota + 1 // the customer that the operation names, any manager, or any shop
	AnyManager
	ManagerOfCity // of the event's city
	ManagerOrShop
	DoorOfCity   // a door or a manager of the event's city
	TicketHolder // the customer who has the ticket, any manager, or any shop
)

var permissionNames = []string{
	"nobody", "the customer, or any manager or shop", "any manager", "a manager of the event's city",
	"any manager or shop", "a door or a manager of the event's city", "the ticket's customer, or any manager or shop",
}

// String returns the permission in words.
func (p Permission) String() string { return NameOf(permissionNames, p) }

// Permit checks role, city and customer, as far as the command alone decides. It refuses whatever no
// permission allows.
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

// isScanWithoutCode reports whether the command checks in or out by number, or all at once.
func (c *Command) isScanWithoutCode() bool {
	return c.Op.Parameters().Has(ParamCode) && (c.Ticket != 0 || c.All)
}
