package dems

import (
	"errors"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// ResultBody is the result of a successful operation in JSON: what front ends answer and clients
// read. Which fields are set depends on the operation, as in Result.
type ResultBody struct {
	Outcome  Outcome        `json:"outcome,omitzero"`    // of an operation that changes something
	Event    EventBody      `json:"event,omitzero"`      // of operations for managers; before a removal
	Affected []AffectedBody `json:"affected,omitzero"`   // removeEvent, previewRemoval, in booking order
	Booking  BookingBody    `json:"booking,omitzero"`    // bookEvent, cancelEvent, getBooking
	Old      BookingBody    `json:"old,omitzero"`        // swapEvent: the event given up
	New      BookingBody    `json:"new,omitzero"`        // swapEvent: the event booked instead
	Type     EventType      `json:"eventType,omitzero"`  // listEventAvailability
	Events   []EventBody    `json:"events,omitzero"`     // listEventAvailability, in chronological order
	Customer UserID         `json:"customerID,omitzero"` // getBookingSchedule
	// Bookings are in chronological order (getBookingSchedule), or in booking order and have the
	// customers only (listBookings).
	Bookings []BookingBody `json:"bookings,omitzero"`
	// Next is the value of after for the next page, 0 on the last page (listBookings, listWaitlist).
	Next uint64 `json:"next,omitzero,string"`

	Hold     HoldBody     `json:"hold,omitzero"`     // holdSeat, releaseHold
	Wait     WaitBody     `json:"wait,omitzero"`     // joinWaitlist, leaveWaitlist
	Holds    []HoldBody   `json:"holds,omitzero"`    // getBookingSchedule
	Waits    []WaitBody   `json:"waits,omitzero"`    // getBookingSchedule, listWaitlist
	Released []EffectBody `json:"released,omitzero"` // removeEvent, previewRemoval: holds and waits that end

	// TypeName is set if Type is OwnType. The API has it as eventType, which front ends and package client
	// translate.
	TypeName  string    `json:"typeName,omitzero"`
	NamedType NamedType `json:"type,omitzero"` // addType

	Order  *OrderBody  `json:"order,omitzero"`  // putOrder, getOrder, cancelOrder
	Ticket *TicketBody `json:"ticket,omitzero"` // operations on one ticket; for replaceTicket the new one

	Again bool    `json:"again,omitzero"` // checkIn: the ticket had been checked out
	Count *uint32 `json:"count,omitzero"` // checkOut of all
	Plan  *Plan   `json:"plan,omitzero"`  // putPlan, removePlan: without its rows

	FormerPlaces PlaceList   `json:"formerPlaces,omitzero"` // reseatTicket: the one that has been left, if any
	Exchanged    *TicketBody `json:"exchanged,omitzero"`    // reseatTicket: the ticket that has that place now

	Archived *Archived `json:"archived,omitzero"` // removeEvent, previewRemoval: with the policy Archive
	Version  uint64    `json:"version,omitzero"`  // listBookings, from level 7 on; see Result
}

// PageBody is a page of events in JSON.
type PageBody struct {
	Events   []EventBody `json:"events"`        // in chronological order
	Sequence uint64      `json:"sequence"`      // log index at which the page holds
	Next     EventKey    `json:"next,omitzero"` // value of after for the next page; absent on the last page
}

// PageBody returns the answer to Browse as clients see it. A result with more events than a page
// has means that there is another page.
func (r *Result) PageBody(limit int) PageBody {
	body := PageBody{Events: make([]EventBody, min(limit, len(r.Events))), Sequence: r.Sequence}
	for i := range body.Events {
		event := &r.Events[i]
		body.Events[i] = event.body()
		body.Events[i].Date, body.Events[i].Slot = event.Place().Date, event.Place().Slot
	}
	if len(r.Events) > limit {
		body.Next = r.Events[limit-1].Cursor()
	}
	return body
}

// EventBody is an event with its seats.
type EventBody struct {
	ID        EventID   `json:"eventID"`
	Type      EventType `json:"eventType"`
	City      City      `json:"city"`
	Date      Date      `json:"date,omitzero"` // of own IDs, and of all in browseEvents, as is Slot
	Slot      Slot      `json:"slot,omitzero"`
	Capacity  uint32    `json:"capacity"`
	Booked    uint32    `json:"booked"`
	Available uint32    `json:"available"`
	Held      uint32    `json:"held"`
	Waiting   uint32    `json:"waiting"`
	Revision  uint64    `json:"revision,omitzero"` // from level 2 on; only addEvent raises it
	TypeName  string    `json:"typeName,omitzero"` // if Type is OwnType
	Details

	CheckedIn  uint32      `json:"checkedIn"`
	ByCategory *ByCategory `json:"byCategory,omitzero"`
	Inside     uint32      `json:"inside"` // checked in, and not checked out since

	CapacityFollows bool `json:"capacityFollows,omitzero"` // the plan and the categories; else it is stated
}

// Key returns what identifies the event.
func (e EventBody) Key() EventKey { return EventKey{Type: e.Type, TypeName: e.TypeName, ID: e.ID} }

// BookingBody is a booked event.
type BookingBody struct {
	Customer UserID    `json:"customerID,omitzero"` // all but getBookingSchedule
	ID       EventID   `json:"eventID,omitzero"`    // all but listBookings, as is Type
	Type     EventType `json:"eventType,omitzero"`
	City     City      `json:"city,omitzero"`     // getBookingSchedule, as is Caption
	TypeName string    `json:"typeName,omitzero"` // if Type is OwnType
	Caption
	Party

	Tickets   *[]TicketBody `json:"tickets,omitzero"`   // getBookingSchedule and getBooking, from level 3 on
	CheckedIn time.Time     `json:"checkedIn,omitzero"` // listBookings
	Expires   time.Time     `json:"expires,omitzero"`   // listBookings of holds
	Outside   bool          `json:"outside,omitzero"`   // listBookings
	Place     string        `json:"place,omitzero"`     // listBookings

	TicketType string `json:"ticketType,omitzero"` // listBookings
}

// withTickets returns the booking with its tickets. It has a category or an order if they all have the same.
func (b BookingBody) withTickets(tickets []Ticket) BookingBody {
	if len(tickets) == 0 {
		return b
	}

	b.Party = Party{Seats: uint32(len(tickets)), Category: tickets[0].Category, OrderID: tickets[0].OrderID}
	list := make([]TicketBody, len(tickets))
	var places, types []string
	for i, t := range tickets {
		types = append(types, t.TicketType)
		b.Split = b.Split || t.Split
		t.Event = EventKey{}
		list[i] = t.Body()
		if t.Place != "" {
			places = append(places, t.Place)
		}

		if t.Category != b.Category {
			b.Category = ""
		}
		if t.OrderID != b.OrderID {
			b.OrderID = ""
		}
	}

	b.Tickets, b.Places, b.TicketTypes = &list, NewPlaceList(places...), NewTicketTypes(types...).OrNone()
	return b
}

// body returns the seat as a line of a guest list.
func (s *Seat) body() BookingBody {
	body := BookingBody{
		Customer: s.Customer, Party: Party{Category: s.Category, OrderID: s.OrderID, Split: s.Split},
		CheckedIn: s.CheckedIn, Expires: s.Expires, Outside: s.Outside, Place: s.Place, TicketType: s.TicketType,
	}
	if s.Expires.IsZero() {
		body.Ticket = s.Number
	}
	return body
}

// Key returns what identifies the event.
func (b BookingBody) Key() EventKey { return EventKey{Type: b.Type, TypeName: b.TypeName, ID: b.ID} }

func bookingOf(customer UserID, event EventKey) BookingBody {
	return BookingBody{Customer: customer, ID: event.ID, Type: event.Type, TypeName: event.TypeName}
}

// AffectedBody is one booking of a removed event.
type AffectedBody struct {
	Customer UserID  `json:"customerID"`
	Outcome  Outcome `json:"outcome"`          // Rebooked or Cancelled
	ID       EventID `json:"eventID,omitzero"` // the event that a rebooked one moved to
	// Type is that of the event, if the removed one had another.
	Type     EventType `json:"eventType,omitzero"`
	TypeName string    `json:"typeName,omitzero"` // if Type is OwnType
	Title    string    `json:"title,omitzero"`    // of the event, from level 3 on
	Date     Date      `json:"date,omitzero"`     // of the event, if it has an own ID
	Party

	// From level 4 on; see Affected.
	Tickets  *[]uint64 `json:"tickets,omitzero"`
	Cause    Cause     `json:"cause,omitzero"`
	Revision uint64    `json:"revision,omitzero"`

	FormerPlaces PlaceList `json:"formerPlaces,omitzero"`
	Used         *uint32   `json:"used,omitzero"` // from level 7 on
}

// affectedBodies returns the bookings of a removed event, each with the title of its new event.
func (r *Result) affectedBodies() []AffectedBody {
	captions := r.captions()

	return bodies(r.Affected, func(a *Affected) AffectedBody {
		caption := captions[a.Event]
		body := AffectedBody{
			Customer: a.Customer, Outcome: a.Outcome, ID: a.Event.ID, Title: caption.Title, Date: caption.Date,
			Party: a.Party, Tickets: a.Tickets, Cause: a.Cause, Revision: a.Revision, FormerPlaces: a.FormerPlaces,
			Used: a.Used,
		}
		if !a.Event.SameType(r.Event.Key) {
			body.Type, body.TypeName = a.Event.Type, a.Event.TypeName
		}
		return body
	})
}

func (r *Result) captions() map[EventKey]Caption {
	captions := make(map[EventKey]Caption, len(r.Captions))
	for _, c := range r.Captions {
		captions[c.Event] = c.Caption
	}
	return captions
}

// Body returns the result of an operation as clients see it.
func (r *Result) Body(op Op) ResultBody {
	body := ResultBody{Outcome: r.Outcome}
	switch op {
	case AddEvent, GetEvent:
		body.Event = r.Event.body()
	case ListBookings:
		body.Event, body.Bookings, body.Next = r.Event.body(), bodies(r.Seats, (*Seat).body), r.Next
		body.Version = r.Version
	case RemoveEvent, PreviewRemoval:
		body.Event, body.Affected = r.Event.body(), r.affectedBodies()
		body.Released, body.Archived = bodies(r.Released, (*SeatEffect).Body), r.Archived
	case ListEventAvailability:
		body.Type, body.TypeName, body.Events = r.Type, r.TypeName, make([]EventBody, len(r.Events))
		for i := range r.Events {
			body.Events[i] = r.Events[i].body()
			body.Events[i].Details = shortening.Apply(body.Events[i].Details)
		}
	case GetBookingSchedule:
		r.fillSchedule(&body)
	case SwapEvent:
		body.Old = bookingOf(UserID{}, r.Old)
		body.New = bookingOf(UserID{}, r.Booking)
		body.New.Party = r.Party
	case BookEvent, CancelEvent, GetBooking:
		body.Booking = bookingOf(r.Customer, r.Booking)
		body.Booking.Party = r.Party
		body.Booking = body.Booking.withTickets(r.Tickets)
	case HoldSeat, ReleaseHold:
		if len(r.Holds) > 0 {
			body.Hold = r.Holds[0].Body()
		}
	case JoinWaitlist, LeaveWaitlist:
		if len(r.Waits) > 0 {
			body.Wait = r.Waits[0].Body()
		}
	case ListWaitlist:
		body.Event, body.Next = r.Event.body(), r.Next
		body.Waits = bodies(r.Waits, func(w *Wait) WaitBody {
			return WaitBody{Customer: w.Customer, Position: w.Position, Party: w.Party}
		})
	case AddType:
		body.NamedType = NamedType{Name: r.typeString(), Label: r.Label}
	}

	switch takes := op.Parameters().Has; {
	case takes(ParamTicket) && len(r.Tickets) > 0:
		r.fillTicket(&body, op)
	case takes(ParamAll):
		body.Count = new(r.Count)
	case takes(ParamOrderID) && r.Order != nil:
		body.Order = new(r.Order.Body())
	case takes(ParamPlanID) && len(r.Plans) > 0:
		body.Plan = &r.Plans[0]
	}
	return body
}

// fillTicket adds the ticket of an operation to a body, and one that has made way, each with the place that it has left.
func (r *Result) fillTicket(body *ResultBody, op Op) {
	body.Ticket, body.Again = new(r.Tickets[0].Body()), r.Again
	body.FormerPlaces, body.Ticket.FormerPlaces = r.FormerPlaces, r.FormerPlaces
	if len(r.Tickets) > 1 && op.Parameters().Has(ParamExchange) {
		body.Exchanged = new(r.Tickets[1].Body())
		body.Exchanged.FormerPlaces = PlaceList(body.Ticket.Place)
	}
}

// fillSchedule adds a customer's bookings, holds and waits to a body, each with its caption.
func (r *Result) fillSchedule(body *ResultBody) {
	captions := r.captions()

	tickets := make(map[EventKey][]Ticket, len(r.Bookings))
	for _, t := range r.Tickets {
		tickets[t.Event] = append(tickets[t.Event], t)
	}

	body.Customer = r.Customer
	body.Bookings = bodies(r.Bookings, func(event *EventKey) BookingBody {
		booking := bookingOf(UserID{}, *event)
		booking.City, booking.Caption = event.ID.City, captions[*event]
		return booking.withTickets(tickets[*event])
	})

	body.Holds = bodies(r.Holds, (*Hold).Body)
	for i := range r.Holds {
		body.Holds[i].Caption = captions[r.Holds[i].Event]
	}

	body.Waits = bodies(r.Waits, (*Wait).Body)
	for i := range r.Waits {
		body.Waits[i].Caption = captions[r.Waits[i].Event]
	}
}

// bodies converts a list. The result is never nil, so JSON shows it.
func bodies[T, B any](list []T, body func(*T) B) []B {
	converted := make([]B, len(list))
	for i := range list {
		converted[i] = body(&list[i])
	}
	return converted
}

// Body returns the event as clients see it.
func (e EventView) Body() EventBody { return e.body() }

func (e *EventView) body() EventBody {
	body := EventBody{
		ID: e.Key.ID, Type: e.Key.Type, TypeName: e.Key.TypeName, City: e.Key.ID.City,
		Capacity: e.Capacity, Booked: e.Booked, Available: e.Available(),
		Held: e.Held, Waiting: e.Waiting, Revision: e.Revision, CheckedIn: e.CheckedIn, ByCategory: e.ByCategory,
		Inside: e.CheckedIn - e.Outside, CapacityFollows: e.CapacityFollows,
	}
	if e.Details != nil {
		body.Details = *e.Details
	}
	if e.Key.ID.IsOwn() {
		body.Date, body.Slot = e.Place().Date, e.Place().Slot
	}
	return body
}

// Problem is a refusal or a failure in JSON, as RFC 9457 has it.
type Problem struct {
	Type     string `json:"type"`
	Title    string `json:"title"`
	Status   int    `json:"status,omitzero"` // of HTTP; 0 where no front end answered
	Detail   string `json:"detail"`          // a sentence that says what to do
	Code     string `json:"code"`
	Sequence uint64 `json:"sequence,omitzero"` // the log index that ordered the request; 0 where it is not known

	Item *int `json:"item,omitzero"` // the item of an order that was refused, counted from 0
	// Ticket, CheckedIn and By say which ticket checkIn has found checked in, since when, and by whom.
	Ticket    uint64    `json:"ticket,omitzero"`
	CheckedIn time.Time `json:"checkedIn,omitzero"`
	By        UserID    `json:"by,omitzero"`

	// Places are those that are unknown, taken or in use: the first 100.
	Places PlaceList `json:"places,omitzero"`
	// EventType and EventID name the event of a ticket that was shown at another one, from level 4 on.
	EventType string  `json:"eventType,omitzero"`
	EventID   EventID `json:"eventID,omitzero"`

	// TicketTypes are those that the event lists, if the request has named another.
	TicketTypes TicketTypes `json:"ticketTypes,omitzero"`
}

// With returns the problem with what a refusal by the nodes says beside its code.
func (p Problem) With(r *Result) Problem {
	p.Item, p.Places = r.Item, r.Party.Places
	if r.Code == UnknownTicketType {
		p.TicketTypes, p.Detail = r.Party.TicketTypes, r.Party.TicketTypes.adviceOnListed()
	}
	if r.Code == WrongEvent && r.Booking.Valid() {
		p.EventType, p.EventID = r.Booking.TypeString(), r.Booking.ID
		p.Detail = "The ticket is valid, but for another event: " + r.Booking.String() + "."
	}
	if r.Code == AlreadyCheckedIn && len(r.Tickets) > 0 {
		p.Ticket, p.CheckedIn, p.By = r.Tickets[0].Number, r.Tickets[0].CheckedIn, r.Tickets[0].By
	}
	return p
}

// Problem returns the code as clients see it. Without a detail it gives the code's advice.
func (c Code) Problem(status int, detail string) Problem {
	if detail == "" {
		detail = c.Advice()
	}
	return Problem{Type: "urn:dems:error:" + c.String(), Title: c.Title(), Status: status, Detail: detail,
		Code: c.String()}
}

// The API has the name of a type in one member, eventType. Bodies have it in two fields, Type and
// TypeName, and the methods below translate. They are those of encoding/json/v2 alone: with MarshalJSON, a
// program's struct that embeds a body would lose its own fields. So encoding/json writes an own type as
// "eventType":"(own)","typeName":"play", and reads only that.

// typed is a body whose two fields are hidden by the one member.
type typed[B any] struct {
	Body   *B     `json:",embed"`
	Name   string `json:"eventType,omitzero"`
	Hidden string `json:"typeName,omitzero"`
}

// marshalTyped writes a body that has an own type. It leaves the others to the encoder.
func marshalTyped[B any](encoder *jsontext.Encoder, body *B, typeName string) error {
	if typeName == "" {
		return errors.ErrUnsupported
	}
	return json.MarshalEncode(encoder, &typed[B]{Body: body, Name: typeName})
}

// unmarshalTyped reads a body, and sets the two fields of its type.
func unmarshalTyped[B any](decoder *jsontext.Decoder, body *B, eventType *EventType, typeName *string) error {
	read := typed[B]{Body: body}
	if err := json.UnmarshalDecode(decoder, &read); err != nil || read.Name == "" {
		return err
	}

	var key EventKey
	if err := key.unmarshalType(read.Name); err != nil {
		return err
	}
	*eventType, *typeName = key.Type, key.TypeName
	return nil
}

// MarshalJSONTo writes the body as the API has it.
func (e *EventBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain EventBody
	return marshalTyped(encoder, (*plain)(e), e.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (e *EventBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain EventBody
	const absent = MaxCapacity + 1

	e.Inside = absent
	err := unmarshalTyped(decoder, (*plain)(e), &e.Type, &e.TypeName)
	if e.Inside == absent { // a front end before 0.4.0 has answered, so nobody can have stepped out
		e.Inside = e.CheckedIn
	}
	if e.ID.IsOwn() {
		e.Details.Date = e.Date
	}
	return err
}

// MarshalJSONTo writes the body as the API has it.
func (b *BookingBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain BookingBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *BookingBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain BookingBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (b *AffectedBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain AffectedBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *AffectedBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain AffectedBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (h *HoldBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain HoldBody
	return marshalTyped(encoder, (*plain)(h), h.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (h *HoldBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain HoldBody
	return unmarshalTyped(decoder, (*plain)(h), &h.Type, &h.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (w *WaitBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain WaitBody
	return marshalTyped(encoder, (*plain)(w), w.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (w *WaitBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain WaitBody
	return unmarshalTyped(decoder, (*plain)(w), &w.Type, &w.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (e *EffectBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain EffectBody
	return marshalTyped(encoder, (*plain)(e), e.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (e *EffectBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain EffectBody
	return unmarshalTyped(decoder, (*plain)(e), &e.Type, &e.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (b *ItemBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain ItemBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *ItemBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain ItemBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (b *TicketBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain TicketBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *TicketBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain TicketBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}
