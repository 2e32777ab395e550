package dems

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// Outcome says what a successful operation did.
type Outcome uint8

// The outcomes. Their numbers are stored in results, so append new ones and never renumber them.
const (
	NoOutcome Outcome = iota // reads and rejected requests
	Created
	Updated
	Removed
	Booked
	Cancelled
	Swapped
	Rebooked // a booking was moved because its event was removed
	Held
	Released
	Waiting
	Left // the customer left the waiting list
	CheckedIn
	Undone // a check-in was undone
	Replaced
	CheckedOut
	Reseated
	Erased  // a contact was erased
	Retyped // a ticket's type was set
	outcomeCount
)

var outcomeNames = [outcomeCount]string{"", "created", "updated", "removed", "booked", "cancelled",
	"swapped", "rebooked", "held", "released", "waiting", "left", "checkedIn", "undone", "replaced", "checkedOut",
	"reseated", "erased", "retyped"}

// Valid reports whether the outcome exists.
func (o Outcome) Valid() bool { return o < outcomeCount }

// String returns the outcome as clients see it.
func (o Outcome) String() string { return NameOf(outcomeNames[:], o) }

// Title returns the outcome capitalised, for use at the start of a sentence.
func (o Outcome) Title() string {
	name := o.String()
	return strings.ToUpper(name[:min(1, len(name))]) + name[min(1, len(name)):]
}

// parseOutcome returns the outcome with that name.
func parseOutcome(name string) (Outcome, bool) { return Named[Outcome](outcomeNames[:], name) }

func (o Outcome) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// EventView is an event as clients see it.
type EventView struct {
	Key      EventKey `json:"key"`
	Capacity uint32   `json:"capacity"`
	Booked   uint32   `json:"booked"`
	Held     uint32   `json:"held,omitzero"`
	Waiting  uint32   `json:"waiting,omitzero"`
	Revision uint64   `json:"revision,omitzero"` // 0 in changes that were made at feature level 1
	Details  *Details `json:"details,omitzero"`  // nil if none is set

	CheckedIn  uint32      `json:"checkedIn,omitzero"`
	ByCategory *ByCategory `json:"byCategory,omitzero"` // nil if it has no categories

	Outside  uint32 `json:"outside,omitzero"`  // checked-in tickets that have since been checked out
	Withheld uint32 `json:"withheld,omitzero"` // seats in the capacity that are blocked, or missing from the seating plan

	CapacityFollows bool `json:"capacityFollows,omitzero"` // the capacity is automatic rather than fixed
}

// Available returns the number of free seats.
func (e EventView) Available() uint32 { return e.Capacity - e.Booked - e.Held - e.Withheld }

// Affected describes what happened to one booking when its event was removed. Here, a booking is the set of seats that
// a customer has in one order and category.
type Affected struct {
	Customer UserID   `json:"customer"`
	Outcome  Outcome  `json:"outcome"`        // Rebooked or Cancelled
	Event    EventKey `json:"event,omitzero"` // the event that the booking was moved to
	// Party contains the first ticket number and the seat numbers at the new event. In a preview, it has no ticket
	// number. For a cancelled booking, it contains the seat numbers that the booking had.
	Party

	// Tickets keep their numbers when they are moved. The numbers are not necessarily consecutive. A change that was made
	// below feature level 4 has none of the following fields.
	Tickets  *[]uint64 `json:"tickets,omitzero"`  // oldest first
	Cause    Cause     `json:"cause,omitzero"`    // why the booking was cancelled
	Revision uint64    `json:"revision,omitzero"` // the order's new revision, if the order still exists; not set in previews

	// FormerPlaces contains each ticket's previous seat number. It is set if a moved ticket gets a different seat
	// number, or no longer has one.
	FormerPlaces PlaceList `json:"formerPlaces,omitzero"`

	Used *uint32 `json:"used,omitzero"` // the number of tickets that were checked in; nil in changes below feature level 7
}

// Archived describes what was deleted when an event was removed with the Archive policy.
type Archived struct {
	Tickets uint32 `json:"tickets"`
	Used    uint32 `json:"used"` // how many of those tickets were checked in
	// Orders lists the orders that still exist because they have items for other events. Booked orders come first, in
	// booking order, followed by held orders.
	Orders []ShortenedOrder `json:"orders"`
}

// ShortenedOrder is an order whose items for an archived event were removed. It keeps its other items.
type ShortenedOrder struct {
	OrderKey
	Revision uint64 `json:"revision,omitzero"` // the new revision; not set in previews
}

// Cause explains why a booking was cancelled when its event was removed. It is either NoTarget, or the name of the Code
// with which the last alternative event rejected the booking.
type Cause string

// NoTarget means that there was no alternative event to move the booking to.
const NoTarget Cause = "no_target"

// Seat is one booked or held seat of an event.
type Seat struct {
	Number   uint64 `json:"number"` // a serial number across all bookings ever made
	Customer UserID `json:"customer"`

	Category  string    `json:"category,omitzero"`
	OrderID   string    `json:"orderID,omitzero"`
	CheckedIn time.Time `json:"checkedIn,omitzero"`
	Expires   time.Time `json:"expires,omitzero"` // for a held seat, whose Number is used only for sorting
	Outside   bool      `json:"outside,omitzero"`
	Place     string    `json:"place,omitzero"`
	Split     bool      `json:"split,omitzero"` // the party's seats aren't all next to each other

	TicketType string `json:"ticketType,omitzero"`
}

// Result is the result of one command. The operation determines which fields are set.
//
// If the command was rejected, only Code, Sequence and Replayed are always meaningful. Depending on the code, the
// result can also have Item, Tickets, the offending seat numbers or the event's ticket types in Party, or the ticket's
// actual event in Booking.
type Result struct {
	Code     Code    `json:"code,omitzero"`
	Outcome  Outcome `json:"outcome,omitzero"`
	Replayed bool    `json:"replayed,omitzero"` // this is the stored result of an earlier request with the same idempotency key
	// Sequence is the request's index in the Raft log. For a replayed result, it is the index of the original request.
	// For a read, it is an index at which the result holds, or 0.
	Sequence uint64 `json:"sequence,omitzero"`
	// Event is the event that the operation applies to. For removeEvent, it is the event as it was before the removal.
	Event EventView `json:"event,omitzero"`
	// Booking is the event of the booking, including its type, for bookEvent, cancelEvent and getBooking. For
	// swapEvent, it is the new event.
	Booking  EventKey    `json:"booking,omitzero"`
	Old      EventKey    `json:"old,omitzero"`      // swapEvent: the event of the cancelled booking
	Customer UserID      `json:"customer,omitzero"` // the customer who has the bookings
	Type     EventType   `json:"type,omitzero"`     // listEventAvailability, addType
	Affected []Affected  `json:"affected,omitzero"` // removeEvent and previewRemoval, in booking order
	Events   []EventView `json:"events,omitzero"`
	Bookings []EventKey  `json:"bookings,omitzero"`
	Seats    []Seat      `json:"seats,omitzero"` // listBookings, in booking order
	Next     uint64      `json:"next,omitzero"`  // listBookings, listWaitlist: the After value for the next page, if there is one
	// Holds contains the hold for holdSeat and releaseHold, or a schedule's holds in chronological order.
	Holds []Hold `json:"holds,omitzero"`
	// Waits contains the waiting-list entry for joinWaitlist and leaveWaitlist, a schedule's entries in chronological
	// order, or a page of entries for listWaitlist.
	Waits []Wait `json:"waits,omitzero"`
	// Released lists the holds and waiting-list entries that removeEvent removed, or that it would remove in
	// previewRemoval.
	Released []SeatEffect `json:"released,omitzero"`
	// Captions contains the caption of each event in a schedule that has one, without duplicates. It
	// also contains the captions of the events that a removed event's bookings are moved to.
	Captions []EventCaption `json:"captions,omitzero"`

	TypeName string `json:"typeName,omitzero"` // set if Type is OwnType
	Label    string `json:"label,omitzero"`    // addType: the type's current label

	// Party describes the seats that bookEvent or swapEvent booked, or that cancelEvent cancelled.
	Party Party  `json:"party,omitzero"`
	Order *Order `json:"order,omitzero"` // putOrder, getOrder and cancelOrder: the order after the operation
	New   bool   `json:"new,omitzero"`   // putOrder: the order was created
	Item  *int   `json:"item,omitzero"`  // putOrder: the index of the rejected item, counting from 0
	// For a schedule or getBooking, Tickets contains the tickets with their events and codes, grouped by event. For an
	// operation on a ticket, it contains that ticket, even if checkIn finds that it has already been checked in. For
	// replaceTicket, it contains the new ticket, followed by the number, customer and order of the old one. After an
	// exchange of seats, it contains the requested ticket, followed by the other one.
	Tickets []Ticket `json:"tickets,omitzero"`

	Again bool      `json:"again,omitzero"` // checkIn: the ticket was already used
	Count uint32    `json:"count,omitzero"` // checkOut with all: the guests who were inside; addEvent: ResultBody.SeatsOffSale
	Plans []Plan    `json:"plans,omitzero"` // the browsed plans, or the plan of putPlan or removePlan without its rows
	Map   *PlaceMap `json:"map,omitzero"`   // BrowsePlaces

	FormerPlaces PlaceList `json:"formerPlaces,omitzero"` // reseatTicket: the ticket's previous seat, if it moved

	Archived *Archived `json:"archived,omitzero"` // removeEvent and previewRemoval with the policy Archive
	// Version is the guest list's version, which listBookings returns. It increases whenever the
	// event or its seats change. It is 0 if the list was read in the middle of a log entry that changes it.
	Version uint64 `json:"version,omitzero"`
}

// Text returns a human-readable message that says what happened, or what to do if the command was rejected. It depends
// only on the command and the result, so all nodes log the same text.
func (r *Result) Text(command *Command) string { return string(r.AppendText(nil, command)) }

// AppendText appends the result of Text to dst. The text contains no characters that need escaping in JSON.
func (r *Result) AppendText(dst []byte, command *Command) []byte {
	if r.Code != OK {
		return append(dst, command.Advice(r.Code)...)
	}
	if r.Archived != nil {
		return r.appendArchived(dst)
	}

	switch command.Op {
	case AddEvent:
		dst = append(r.Event.Key.AppendText(dst), ' ')
		dst = append(append(dst, r.Outcome.String()...), " with capacity "...)
		return append(strconv.AppendUint(dst, uint64(r.Event.Capacity), 10), '.')
	case RemoveEvent:
		dst = append(r.Event.Key.AppendText(dst), " removed; "...)
		return append(strconv.AppendInt(dst, int64(len(r.Affected)), 10), " bookings affected."...)
	case PreviewRemoval:
		dst = append(r.Event.Key.AppendText(append(dst, "Removing "...)), " would affect "...)
		return append(strconv.AppendInt(dst, int64(len(r.Affected)), 10), " bookings."...)
	case BookEvent, GetBooking:
		return r.appendBooking(append(dst, "Booked "...))
	case CancelEvent:
		return r.appendBooking(append(dst, "Cancelled "...))
	case SwapEvent:
		dst = r.Old.AppendText(append(dst, "Swapped "...))
		return r.appendBooking(append(dst, " for "...))
	case ListEventAvailability:
		return append(strconv.AppendInt(dst, int64(len(r.Events)), 10), " events."...)
	case GetBookingSchedule:
		return append(strconv.AppendInt(dst, int64(len(r.Bookings)), 10), " bookings."...)
	case ListBookings:
		return append(strconv.AppendInt(dst, int64(len(r.Seats)), 10), " bookings."...)
	case GetEvent:
		dst = append(r.Event.Key.AppendText(dst), ": "...)
		dst = append(strconv.AppendUint(dst, uint64(r.Event.Available()), 10), " of "...)
		return append(strconv.AppendUint(dst, uint64(r.Event.Capacity), 10), " seats available."...)
	case HoldSeat:
		return appendSeat(append(dst, "Held "...), command.Event, command.Customer)
	case ReleaseHold:
		return appendSeat(append(dst, "Released "...), command.Event, command.Customer)
	case JoinWaitlist:
		return appendSeat(append(dst, "Joined the waiting list of "...), command.Event, command.Customer)
	case LeaveWaitlist:
		return appendSeat(append(dst, "Left the waiting list of "...), command.Event, command.Customer)
	case ListWaitlist:
		return append(strconv.AppendInt(dst, int64(len(r.Waits)), 10), " waiting."...)
	case CheckIn:
		return r.appendTicket(append(dst, "Checked in ticket "...))
	case UndoCheckIn:
		return r.appendTicket(append(dst, "Undid the check-in of ticket "...))
	case ReplaceTicket:
		dst = strconv.AppendUint(append(dst, "Replaced ticket "...), command.Ticket, 10)
		return r.appendTicket(append(dst, " with ticket "...))
	case CheckOut:
		if command.All {
			return append(strconv.AppendUint(append(dst, "Checked out "...), uint64(r.Count), 10), " tickets."...)
		}
		return r.appendTicket(append(dst, "Checked out ticket "...))
	case PutPlan, RemovePlan:
		dst = command.appendValue(append(dst, "Plan "...), ParamPlanID)
		return append(append(append(dst, ' '), r.Outcome.String()...), '.')
	case AddType:
		dst = append(append(dst, "Type "...), r.typeString()...)
		return append(append(append(dst, ' '), r.Outcome.String()...), '.')
	}

	switch done := cmp.Or(r.Outcome.Title(), "Found"); {
	case command.Op.Parameters().Has(ParamTicket):
		return r.appendTicket(append(append(dst, done...), " ticket "...))
	case command.Op.Parameters().Has(ParamOrderID):
		dst = command.appendValue(append(append(dst, done...), " order "...), ParamOrderID)
		return append(command.Customer.AppendText(append(dst, " for "...)), '.')
	}
	return dst
}

func (r *Result) appendArchived(dst []byte) []byte {
	verb := " archived with "
	if r.Outcome == NoOutcome {
		verb = " would be archived with "
	}

	dst = append(r.Event.Key.AppendText(dst), verb...)
	dst = append(strconv.AppendUint(dst, uint64(r.Archived.Tickets), 10), " tickets, "...)
	return append(strconv.AppendUint(dst, uint64(r.Archived.Used), 10), " of them used."...)
}

func (r *Result) typeString() string {
	return EventKey{Type: r.Type, TypeName: r.TypeName}.TypeString()
}

func (r *Result) appendTicket(dst []byte) []byte {
	if len(r.Tickets) == 0 {
		return append(dst, '.')
	}

	t := &r.Tickets[0]
	dst = strconv.AppendUint(dst, t.Number, 10)
	if !t.Event.Valid() || !t.Customer.Valid() {
		return append(dst, '.')
	}
	return appendSeat(append(dst, " of "...), t.Event, t.Customer)
}

// appendBooking appends the event and the customer.
func (r *Result) appendBooking(dst []byte) []byte { return appendSeat(dst, r.Booking, r.Customer) }

func appendSeat(dst []byte, event EventKey, customer UserID) []byte {
	dst = append(event.AppendText(dst), " for "...)
	return append(customer.AppendText(dst), '.')
}
