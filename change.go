package dems

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Change is an entry in the change feed. It describes a successful operation or a timed change, such as a hold
// expiring, along with all of its consequences. To update your copy of the data, apply the operation first, then
// Affected, and then Effects.
//
// Its slices are shared, and must not be modified. Its JSON form doesn't mirror its fields, so decode it with
// ParseChange in package client.
type Change struct {
	ID Position
	// Command is the operation. For a cancellation, it always includes the event's type, and for addEvent, it has the
	// resulting capacity. A timed change has no operation and no user. From feature level 3, Party describes the seats
	// that were booked, held, waited for or given up, and an operation on a ticket includes the ticket's event and
	// customer.
	Command
	Timed    Timed
	Outcome  Outcome
	Position uint32     // joinWaitlist: the position on the waiting list
	Revision uint64     // addEvent: the event's new revision
	Expires  time.Time  // holdSeat and extendOffer
	Affected []Affected // removeEvent, in booking order
	Effects  []SeatEffect

	// Before is set, from feature level 3, if addEvent changed an event's dates, times or venue. It contains the
	// previous values of all those fields. Holders then lists the customers who have seats, first those with bookings
	// and then those with holds. From feature level 11, Waitlist lists those who were on the waiting list, in its order.
	Before   *Details
	Holders  []UserID
	Waitlist []UserID

	Title string // removeEvent: the event's title
	Date  Date   // removeEvent: the event's date

	// Orders contains the new state of the orders that the operation or expiry changed, without ticket codes. Dropped
	// lists the seats that were removed from them. Neither is set when an event is removed, because Affected, Archived
	// and Effects identify the orders. If putOrder took over another order, that order is listed second, and its seats
	// are in Effects.
	Orders    []Order
	Dropped   []Item
	CheckedIn time.Time // checkIn and checkOut: when the ticket was first checked in

	// Outside is set for a checkIn that arrived late, after the guest had left again. The ticket is used, but not inside.
	Outside bool

	Again  bool   // checkIn: the ticket was already used
	Inside uint32 // checkOut with all: the number of guests checked out
	// Replaced contains the number, customer and order of the ticket that replaceTicket invalidated. Command has the
	// same information for the new ticket.
	Replaced *Ticket

	FormerPlaces PlaceList // reseatTicket: the ticket's previous seat, if it moved
	// Exchanged contains the number, customer, order, check-in status and new seat of the other ticket in an exchange.
	Exchanged *Ticket

	Archived *Archived // removeEvent with the Archive policy; Affected is then empty

	TicketType string // operations on a ticket: its ticket type
	// Regrouped lists the parties whose seats were separated or brought together when addEvent assigned a new seating
	// plan. Their orders are in Orders. It is set from feature level 7.
	Regrouped []Regrouped

	// The remaining fields are not in the JSON form, so only front ends have them.

	RemovedDetails *Details // removeEvent: the event's details, if it had any
	FormerTickets  uint32   // putOrder: how many tickets the order had before; from feature level 10
}

// Regrouped is a booking or hold whose seats are no longer all next to each other, or now are.
type Regrouped struct {
	Customer UserID `json:"customerID"`
	Party
}

// members is the single list of a change's JSON fields, other than its command's, in the order in which they are
// written. Front ends encode changes with it, and the client decodes them with it. The Go type of each field determines
// its encoding.
//
// It has two modes. If isWanted is nil, it appends the JSON fields to dst. Otherwise, it returns a pointer to the
// struct field whose JSON name isWanted accepts. Passing each pointer to a callback would be simpler, but would make
// every Change escape to the heap.
func (c *Change) members(dst []byte, spill func([]byte) []byte, isWanted func(name string) bool) (_ []byte, wanted any) {
	member := func(name string, field any, isShown bool) {
		switch {
		case isWanted == nil && isShown:
			dst = c.appendMember(dst, name, field, spill)
		case isWanted != nil && isWanted(name):
			wanted = field
		}
	}
	isRemoval, isTakeover := c.Op == RemoveEvent, c.Op == PutOrder && len(c.Orders) > 1

	member("split", &c.Split, c.Split)
	member("capacityFollows", &c.CapacityFollows, c.CapacityFollows)
	member("outcome", &c.Outcome, c.Outcome != NoOutcome)
	member("revision", &c.Revision, c.Revision != 0)
	member("position", &c.Position, c.Position != 0)
	member("expires", &c.Expires, !c.Expires.IsZero())
	member("checkedIn", &c.CheckedIn, !c.CheckedIn.IsZero())
	member("place", (*ticketPlace)(&c.Command), c.isOnTicket())
	member("ticketType", &c.TicketType, c.TicketType != "")
	member("formerPlaces", &c.FormerPlaces, c.FormerPlaces != "")
	member("again", &c.Again, c.Again)
	member("outside", &c.Outside, c.Outside)
	member("count", &c.Inside, c.All)
	member("replaced", &c.Replaced, c.Replaced != nil)
	member("exchanged", &c.Exchanged, c.Exchanged != nil)
	member("order", &c.Orders, len(c.Orders) == 1 || isTakeover) // the first one
	member("orders", &c.Orders, len(c.Orders) > 1)
	member("dropped", &c.Dropped, len(c.Dropped) > 0)
	member("before", &c.Before, c.Before != nil)
	member("holders", &c.Holders, c.Before != nil)
	member("waitlist", &c.Waitlist, len(c.Waitlist) > 0)
	member("regrouped", &c.Regrouped, len(c.Regrouped) > 0)
	member("title", &c.Title, isRemoval)
	member("date", &c.Date, isRemoval)
	member("affected", &c.Affected, isRemoval)
	member("archived", &c.Archived, c.Archived != nil)
	member("effects", &c.Effects, len(c.Effects) > 0)
	return dst, wanted
}

// Member returns a pointer to the struct field that holds the named JSON field of the change, or nil if there is none.
// For the operation's parameters, use Command.Field.
func (c *Change) Member(name string) any {
	_, field := c.members(nil, nil, func(member string) bool { return member == name })
	return field
}

// ticketPlace is a view of a Command that represents the JSON field place in a change: the seat number of the ticket
// that the command acted on. That is stored in Places, and also in Place if the operation takes it as a parameter.
type ticketPlace Command

// UnmarshalText sets the seat number. p.Op must already be set.
func (p *ticketPlace) UnmarshalText(text []byte) error {
	p.Places = NewPlaceList(string(text))
	if p.Op.Parameters().Has(ParamPlace) {
		p.Place = string(text)
	}
	return nil
}

// Timed is the name of a change that was caused by the passage of time rather than by a request.
type Timed string

// The timed changes.
const (
	ExpireHold Timed = "expireHold"
	CloseSales Timed = "closeSales"
	OpenSales  Timed = "openSales" // sales opened, and customers on the waiting list got seats
	// ExtendOffer means that a waiting-list offer, whose email could not be sent in time, has a new deadline.
	ExtendOffer Timed = "extendOffer"
)

// Name returns the name of the operation or timed change.
func (c *Change) Name() string {
	if c.Timed != "" {
		return string(c.Timed)
	}
	return c.Op.String()
}

// SeenBy returns the part of the change that customer is allowed to see. It omits other customers' IDs, other users'
// idempotency keys, and the parameters of other customers' operations.
func (c *Change) SeenBy(customer UserID) Change {
	seen := *c
	if c.By != customer {
		seen.Key, seen.If = "", Precondition{}
	}
	if c.Customer != customer && c.Customer != (UserID{}) {
		seen = Change{ID: c.ID, Command: Command{Op: c.Op, Time: c.Time}, Timed: c.Timed, Outcome: c.Outcome}
	}

	if c.Replaced != nil && c.Replaced.Customer != c.Customer {
		c.showTransfer(&seen, customer)
	}
	if c.Exchanged != nil && c.Exchanged.Customer != c.Customer {
		c.showExchange(&seen, customer)
	}
	if c.FromOrder != nil && c.FromOrder.Customer != c.Customer {
		seen.FromOrder = nil
	}
	seen.Orders = kept(c.Orders, func(o Order) bool { return o.Customer == customer })
	seen.Affected = kept(c.Affected, func(a Affected) bool { return a.Customer == customer })
	seen.Effects = kept(c.Effects, func(e SeatEffect) bool { return e.Customer == customer })
	seen.Holders = kept(c.Holders, func(holder UserID) bool { return holder == customer })
	seen.Waitlist = kept(c.Waitlist, func(waiting UserID) bool { return waiting == customer })
	seen.Regrouped = kept(c.Regrouped, func(r Regrouped) bool { return r.Customer == customer })
	if c.Archived != nil {
		seen.Archived = new(*c.Archived)
		seen.Archived.Orders = kept(c.Archived.Orders, func(o ShortenedOrder) bool { return o.Customer == customer })
	}
	return seen
}

// showTransfer adjusts seen for a ticket that was transferred between two customers. The old ticket and the dropped
// seats are visible only if customer is the previous holder.
func (c *Change) showTransfer(seen *Change, customer UserID) {
	seen.Replaced, seen.Dropped = nil, nil
	if c.Replaced.Customer == customer {
		seen.Event = c.Event
		seen.Replaced = c.Replaced
		seen.Dropped = c.Dropped
	}
}

// showExchange adjusts seen for an exchange of seats between two customers. Neither sees the other's ticket. If
// customer has the second ticket, the change is rewritten as if the request had been to move that one.
func (c *Change) showExchange(seen *Change, customer UserID) {
	seen.Exchanged = nil
	if t := c.Exchanged; t.Customer == customer {
		seen.By = c.By
		seen.Customer = customer
		seen.Event = c.Event
		seen.CheckedIn = t.CheckedIn
		seen.Party = Party{Seats: 1, Category: c.Category, OrderID: t.OrderID, Ticket: t.Number, Places: c.FormerPlaces}
		seen.Place = t.Place
		seen.Exchange = true
		seen.FormerPlaces = c.Places
		seen.Split = t.Split
		seen.TicketType = t.TicketType
	}
}

// kept returns a new slice with the elements of list for which keep returns true.
func kept[T any](list []T, keep func(T) bool) (some []T) {
	for _, element := range list {
		if keep(element) {
			some = append(some, element)
		}
	}
	return some
}

// ChangeFilter selects changes. Fields that are zero match all changes.
type ChangeFilter struct {
	City     City // the event's city
	Type     EventType
	ID       EventID
	Customer UserID
	TypeName string // set if Type is OwnType
	Op       Op
}

// IsZero reports whether the filter selects all changes.
func (f ChangeFilter) IsZero() bool { return f == ChangeFilter{} }

// Matches reports whether the change involves the selected customer at a selected event. Both conditions must apply to
// the same part of the change, so that customers cannot use filters to find out which events other customers were
// involved in.
func (f *ChangeFilter) Matches(c *Change) bool {
	if f.Op != 0 && f.Op != c.Op {
		return false
	}
	if c.Op == AddType { // a type belongs to every city
		return f.selects(UserID{}, c.Event.WithID(EventID{City: f.City})) && f.ID == EventID{}
	}

	if c.Plan != nil {
		return f.selects(UserID{}, EventKey{ID: EventID{City: c.Plan.ID.City()}})
	}
	if c.Replaced != nil && f.selects(c.Replaced.Customer, c.Event) {
		return true
	}
	if c.Exchanged != nil && f.selects(c.Exchanged.Customer, c.Event) {
		return true
	}
	if f.selects(c.Customer, c.Event) || c.Op == SwapEvent && f.selects(c.Customer, c.OldEvent) {
		return true
	}

	isItem := func(item Item) bool { return f.selects(c.Customer, item.Event) }
	if slices.ContainsFunc(c.OrderItems(), isItem) || slices.ContainsFunc(c.Dropped, isItem) {
		return true
	}

	isShortened := func(o ShortenedOrder) bool { return f.selects(o.Customer, c.Event) }
	if c.Archived != nil && slices.ContainsFunc(c.Archived.Orders, isShortened) {
		return true
	}

	isAffected := func(a Affected) bool {
		return f.selects(a.Customer, c.Event) || a.Outcome == Rebooked && f.selects(a.Customer, a.Event)
	}
	isEffect := func(e SeatEffect) bool { return f.selects(e.Customer, e.Event) }
	isHolder := func(holder UserID) bool { return f.selects(holder, c.Event) }
	isRegrouped := func(r Regrouped) bool { return isHolder(r.Customer) }
	return slices.ContainsFunc(c.Affected, isAffected) || slices.ContainsFunc(c.Effects, isEffect) ||
		slices.ContainsFunc(c.Holders, isHolder) || slices.ContainsFunc(c.Waitlist, isHolder) ||
		slices.ContainsFunc(c.Regrouped, isRegrouped)
}

func (f *ChangeFilter) selects(customer UserID, event EventKey) bool {
	return (f.Customer == customer || f.Customer == UserID{}) &&
		(f.City == event.ID.City || f.City == City{}) &&
		(f.Type == event.Type && f.TypeName == event.TypeName || f.Type == 0) &&
		(f.ID == event.ID || f.ID == EventID{})
}

// seatParameters are the parameters that identify the seats in the JSON of a timed change or an operation on a ticket.
var seatParameters = setOf(ParamCustomerID, ParamEventID, ParamEventType) | partyParameters

// AppendJSON appends the change to dst in the change feed's JSON format. Removing an event can affect a million
// bookings, so if spill is not nil, it is called between list elements to let the caller flush the buffer. It returns
// the buffer to continue appending to.
func (c *Change) AppendJSON(dst []byte, spill func([]byte) []byte) []byte {
	dst = append(c.ID.AppendText(append(dst, `{"id":"`...)), '"')
	dst = appendInstantMember(dst, "time", c.Time)
	dst = appendWordMember(dst, "op", c.Name())
	if c.By.Valid() {
		dst = append(c.By.AppendText(append(dst, `,"by":"`...)), '"')
	}
	dst = appendTextMember(dst, "key", c.Key)

	dst, _ = c.members(c.AppendMembers(dst, c.parameters()), spill, nil)
	return append(dst, '}')
}

func (c *Change) appendMember(dst []byte, name string, field any, spill func([]byte) []byte) []byte {
	switch field := field.(type) {
	case *bool:
		return strconv.AppendBool(appendMemberName(dst, name), *field)
	case *uint32:
		return appendNumberMember(dst, name, uint64(*field))
	case *uint64:
		return appendNumberMember(dst, name, *field)
	case *string:
		return appendTextMember(dst, name, *field)
	case *time.Time:
		return appendInstantMember(dst, name, *field)
	case *Date:
		return appendTextMember(dst, name, field.String())
	case *Outcome:
		return appendWordMember(dst, name, field.String())
	case *ticketPlace:
		return appendTextMember(dst, name, cmp.Or(string(field.Places), field.Place))
	case *PlaceList:
		return field.appendJSON(appendMemberName(dst, name))
	case **Details:
		return (*field).appendObject(appendMemberName(dst, name))
	case **Ticket:
		dst = (*field).appendMembers(appendMemberName(dst, name))
		if c.FormerPlaces != "" { // an exchange: this ticket's previous seat is the new seat of the command's ticket
			dst = appendFormerPlaces(dst, c.Places)
		}
		return append(dst, '}')
	case *[]Order:
		if name == "order" {
			return (*field)[0].appendJSON(appendMemberName(dst, name))
		}
		return appendList(appendMemberName(dst, name), *field, (*Order).appendJSON, spill)
	case *[]Item:
		return appendList(appendMemberName(dst, name), *field, (*Item).appendJSON, spill)
	case *[]UserID:
		return appendList(appendMemberName(dst, name), *field, appendHolder, spill)
	case *[]Regrouped:
		return appendList(appendMemberName(dst, name), *field, (*Regrouped).appendJSON, spill)
	case *[]Affected:
		return appendList(appendMemberName(dst, name), *field, c.appendAffected, spill)
	case **Archived:
		return (*field).appendJSON(appendMemberName(dst, name), spill)
	case *[]SeatEffect:
		return appendList(appendMemberName(dst, name), *field, (*SeatEffect).appendJSON, spill)
	}
	panic("dems: Change.appendMember lacks the type of " + name)
}

// parameters returns the parameters of the command that appear in the change's JSON.
func (c *Change) parameters() ParameterSet {
	switch {
	case c.Plan != nil:
		return planParameters
	case c.Event == EventKey{} && c.OrderID == "": // SeenBy has removed the parameters of another customer's operation
		return 0
	case c.isOnTicket():
		// The change has the field checkedIn instead of a late scan's time, which may have been clamped.
		hidden := placeParameters | 1<<ParamScannedAt | 1<<ParamCheckedIn
		return (seatParameters | c.Op.LoggedParameters()&c.Op.description().Optional) &^ hidden
	case c.Timed != "":
		return seatParameters
	case c.Revision != 0: // an event was written: show its resulting capacity, even if that is not a parameter
		return c.Op.Parameters().With(ParamCapacity)
	}

	// Leaving out unset parameters is only an optimisation. Most changes lack these, and AppendMembers would write each
	// name only to remove it again.
	set := c.Op.LoggedParameters() | partyParameters
	if c.OrderID == "" {
		set &^= 1 << ParamOrderID
	}
	if c.Category == "" {
		set &^= 1 << ParamCategory
	}
	if c.If == (Precondition{}) && c.FromOrder == nil {
		set &^= PreconditionParameters | 1<<ParamFromOrder
	}
	if !c.OverLimit {
		set &^= 1 << ParamOverLimit
	}
	if !c.UnlistedTypes {
		set &^= 1 << ParamUnlistedTypes
	}
	if c.Op == CancelEvent { // consumers know the types of the cancelled tickets, so the feed doesn't repeat them
		set &^= 1 << ParamSeatTypes
	}
	return set
}

func (c *Change) isOnTicket() bool { return c.Op.Parameters().Has(ParamTicket) }

// appendObject appends the details that are set as a JSON object.
func (d *Details) appendObject(dst []byte) []byte {
	command := Command{Patch: NewPatch(*d)}
	return appendObject(dst, command.AppendMembers(nil, allDetails))
}

// appendObject appends a JSON object to dst. members contains its encoded fields, each preceded by a comma.
func appendObject(dst, members []byte) []byte {
	return append(append(append(dst, '{'), bytes.TrimPrefix(members, []byte{','})...), '}')
}

func appendHolder(holder *UserID, dst []byte) []byte {
	return append(holder.AppendText(append(dst, '"')), '"')
}

func (r *Regrouped) appendJSON(dst []byte) []byte {
	dst = append(r.Customer.AppendText(append(dst, `{"customerID":"`...)), '"')
	return append(r.Party.appendMembers(dst), '}')
}

func (c *Change) appendAffected(a *Affected, dst []byte) []byte {
	dst = append(a.Customer.AppendText(append(dst, `{"customerID":"`...)), '"')
	dst = appendWordMember(dst, "outcome", a.Outcome.String())
	if a.Outcome == Rebooked {
		dst = append(a.Event.ID.AppendText(append(dst, `,"eventID":"`...)), '"')
	}
	if a.Outcome == Rebooked && !a.Event.SameType(c.Event) {
		dst = appendWordMember(dst, "eventType", a.Event.TypeString())
	}
	dst = appendFormerPlaces(a.Party.appendMembers(dst), a.FormerPlaces)
	if a.Tickets != nil {
		dst = appendList(appendMemberName(dst, "tickets"), *a.Tickets, appendNumber, nil)
	}
	if a.Cause != "" {
		dst = appendWordMember(dst, "cause", string(a.Cause))
	}
	if a.Used != nil {
		dst = appendNumberMember(dst, "used", uint64(*a.Used))
	}
	return append(appendRevision(dst, a.Revision), '}')
}

func (a *Archived) appendJSON(dst []byte, spill func([]byte) []byte) []byte {
	dst = strconv.AppendUint(append(dst, `{"tickets":`...), uint64(a.Tickets), 10)
	dst = appendNumberMember(dst, "used", uint64(a.Used))
	return append(appendList(appendMemberName(dst, "orders"), a.Orders, (*ShortenedOrder).appendJSON, spill), '}')
}

func (o *ShortenedOrder) appendJSON(dst []byte) []byte {
	return append(appendRevision(o.appendMembers(dst), o.Revision), '}')
}

func appendNumber(number *uint64, dst []byte) []byte { return strconv.AppendUint(dst, *number, 10) }

// appendRevision appends the JSON field revision, unless revision is 0.
func appendRevision(dst []byte, revision uint64) []byte {
	if revision == 0 {
		return dst
	}
	return appendNumberMember(dst, "revision", revision)
}

func (e *SeatEffect) appendJSON(dst []byte) []byte {
	dst = append(e.Customer.AppendText(append(dst, `{"customerID":"`...)), '"')
	dst = appendEventMembers(dst, e.Event)
	dst = appendWordMember(dst, "outcome", e.Outcome.String())
	dst = appendWordMember(dst, "reason", e.Reason.String())
	dst = e.Party.appendMembers(dst)
	return append(appendInstantMember(dst, "expires", e.Expires), '}')
}

func appendList[T any](dst []byte, list []T, element func(*T, []byte) []byte, spill func([]byte) []byte) []byte {
	dst = append(dst, '[')
	for i := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = element(&list[i], dst)
		if spill != nil {
			dst = spill(dst)
		}
	}
	return append(dst, ']')
}

// appendMemberName begins a JSON field by appending ,"name": to dst. In this package's names, "member" is the JSON
// standard's term for a field of an object.
func appendMemberName(dst []byte, name string) []byte {
	return append(append(append(dst, `,"`...), name...), `":`...)
}

// appendWordMember appends a JSON field whose value is the string word, which must not need escaping.
func appendWordMember(dst []byte, name, word string) []byte {
	return append(append(append(appendMemberName(dst, name), '"'), word...), '"')
}

// appendTextMember appends a JSON field whose value is text, escaped as necessary. It omits the field if text is empty.
func appendTextMember(dst []byte, name, text string) []byte {
	if text == "" {
		return dst
	}
	return appendQuoted(appendMemberName(dst, name), text)
}

func appendNumberMember(dst []byte, name string, number uint64) []byte {
	return strconv.AppendUint(appendMemberName(dst, name), number, 10)
}

// appendInstantMember appends a JSON field whose value is t in UTC. It omits the field if t is zero.
func appendInstantMember(dst []byte, name string, t time.Time) []byte {
	if t.IsZero() {
		return dst
	}
	return append(t.UTC().AppendFormat(append(appendMemberName(dst, name), '"'), time.RFC3339Nano), '"')
}

func appendEventMembers(dst []byte, event EventKey) []byte {
	dst = append(event.ID.AppendText(append(dst, `,"eventID":"`...)), '"')
	return appendWordMember(dst, "eventType", event.TypeString())
}

// MarshalJSON returns the change in the change feed's JSON format. To decode it, use ParseChange in package client.
func (c Change) MarshalJSON() ([]byte, error) { return c.AppendJSON(nil, nil), nil }

// Position is a position in the change feed, written as two numbers, such as 812.17. The zero Position, written 0, is
// the very beginning.
type Position struct {
	Index  uint64 // the index of the Raft log entry
	Offset uint32 // the change's position within that entry
}

// ParsePosition parses the format that String returns, ignoring surrounding spaces.
func ParsePosition(text string) (Position, bool) {
	text = canonical(text)
	if text == "0" {
		return Position{}, true
	}

	indexText, offsetText, _ := strings.Cut(text, ".")
	index, indexErr := strconv.ParseUint(indexText, 10, 64)
	offset, offsetErr := strconv.ParseUint(offsetText, 10, 32)
	if indexErr != nil || offsetErr != nil {
		return Position{}, false
	}
	return Position{Index: index, Offset: uint32(offset)}, true
}

// IsZero reports whether the position is the beginning.
func (p Position) IsZero() bool { return p == Position{} }

// Compare orders positions from the earliest change to the latest.
func (p Position) Compare(other Position) int {
	if p.Index != other.Index {
		return cmp.Compare(p.Index, other.Index)
	}
	return cmp.Compare(p.Offset, other.Offset)
}

// String returns Index and Offset separated by a dot, or "0" for the zero Position.
func (p Position) String() string { return string(p.AppendText(nil)) }

// AppendText appends the text of String to dst.
func (p Position) AppendText(dst []byte) []byte {
	dst = strconv.AppendUint(dst, p.Index, 10)
	if p.IsZero() {
		return dst
	}
	return strconv.AppendUint(append(dst, '.'), uint64(p.Offset), 10)
}

// MarshalText returns the text of String.
func (p Position) MarshalText() ([]byte, error) { return p.AppendText(nil), nil }

// UnmarshalText is the inverse of MarshalText.
func (p *Position) UnmarshalText(text []byte) error {
	return unmarshal(p, text, ParsePosition, newError(MalformedRequest, "A position must be two numbers separated by a dot, such "+
		"as 812.17, or 0."))
}

// ExportKind specifies what a line of an export describes.
type ExportKind string

// The kinds of export line.
const (
	ExportEvent   ExportKind = "event"
	ExportBooking ExportKind = "booking"
	ExportHold    ExportKind = "hold"
	ExportWait    ExportKind = "wait"
	ExportType    ExportKind = "type"
	ExportPlan    ExportKind = "plan"
)

// Op returns the operation that would create what the line describes, or 0 for an unknown kind.
func (k ExportKind) Op() Op {
	switch k {
	case ExportEvent:
		return AddEvent
	case ExportBooking:
		return BookEvent
	case ExportHold:
		return HoldSeat
	case ExportWait:
		return JoinWaitlist
	case ExportType:
		return AddType
	case ExportPlan:
		return PutPlan
	}
	return 0
}

// ExportLine is one line of an export. It describes an event type, seating plan, event, booking, hold or waiting-list
// entry. The types that managers have added or labelled come first, followed by the seating plans. After that, each
// event is followed by its bookings, holds and waiting-list entries, in their original order.
type ExportLine struct {
	Kind     ExportKind
	Event    EventView // other kinds of line set only Key; for a type, the Key has no ID
	Customer UserID    // all kinds except events and types
	Expires  time.Time // holds
	Offer    bool      // holds: it is a waiting-list offer
	Position uint32    // waiting-list entries: 1 is next in line
	Label    string    // types

	// Party contains the seats, category and order of a booking, hold or waiting-list entry. A customer has a separate
	// line for each order and category. Bookings are sorted by their oldest ticket.
	Party
	Tickets *[]Ticket // bookings: Number, CheckedIn, Outside, Place and TicketType

	Revision uint64 // bookings and holds in an order: the order's revision
	Plan     *Plan  // seating plans, which set no other field
}

// AppendJSON appends the line to dst in the export's JSON format, without a line break.
func (l *ExportLine) AppendJSON(dst []byte) []byte {
	dst = append(append(append(dst, `{"kind":"`...), l.Kind...), '"')
	dst = appendWordMember(dst, "op", l.Kind.Op().String())
	if l.Kind == ExportPlan {
		command := Command{Plan: l.Plan}
		return append(command.AppendMembers(dst, planParameters), '}')
	}
	if l.Kind == ExportType {
		dst = appendWordMember(dst, "eventType", l.Event.Key.TypeString())
		return append(appendTextMember(dst, "label", l.Label), '}')
	}

	if l.Kind != ExportEvent {
		dst = append(l.Customer.AppendText(append(dst, `,"customerID":"`...)), '"')
	}
	dst = appendEventMembers(dst, l.Event.Key)
	dst = l.Party.appendMembers(dst)
	dst = appendRevision(dst, l.Revision)

	switch l.Kind {
	case ExportEvent:
		dst = l.Event.appendExported(dst)
	case ExportBooking:
		if l.Tickets != nil {
			dst = appendTickets(dst, *l.Tickets)
		}
	case ExportHold:
		dst = appendInstantMember(dst, "expires", l.Expires)
		if l.Offer {
			dst = append(dst, `,"offer":true`...)
		}
	case ExportWait:
		dst = appendNumberMember(dst, "position", uint64(l.Position))
	}
	return append(dst, '}')
}

func (e *EventView) appendExported(dst []byte) []byte {
	dst = appendNumberMember(dst, "capacity", uint64(e.Capacity))
	dst = appendIf(dst, e.CapacityFollows, `,"capacityFollows":true`)
	if e.Details != nil {
		command := Command{Patch: NewPatch(*e.Details)}
		dst = command.AppendMembers(dst, allDetails)
	}

	dst = appendNumberMember(dst, "booked", uint64(e.Booked))
	dst = appendNumberMember(dst, "held", uint64(e.Held))
	dst = appendNumberMember(dst, "waiting", uint64(e.Waiting))
	if e.CheckedIn != 0 {
		dst = appendNumberMember(dst, "checkedIn", uint64(e.CheckedIn))
	}
	if e.Outside != 0 {
		dst = appendNumberMember(dst, "outside", uint64(e.Outside))
	}
	return appendNumberMember(dst, "revision", e.Revision)
}

// MarshalJSON returns the line in the export's JSON format. To decode it, use ParseExportLine in package client.
func (l ExportLine) MarshalJSON() ([]byte, error) { return l.AppendJSON(nil), nil }
