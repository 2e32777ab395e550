package dems

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"time"
)

// ResultBody is the JSON form of a successful operation's result, as front ends send it to clients. As in Result, the
// operation determines which fields are set.
type ResultBody struct {
	Outcome  Outcome        `json:"outcome,omitzero"`    // set for writes
	Event    EventBody      `json:"event,omitzero"`      // managers' operations; for a removal, the event as it was before
	Affected []AffectedBody `json:"affected,omitzero"`   // removeEvent, previewRemoval, in booking order
	Booking  BookingBody    `json:"booking,omitzero"`    // bookEvent, cancelEvent, getBooking
	Old      BookingBody    `json:"old,omitzero"`        // swapEvent: the cancelled booking
	New      BookingBody    `json:"new,omitzero"`        // swapEvent: the new booking
	Type     EventType      `json:"eventType,omitzero"`  // listEventAvailability
	Events   []EventBody    `json:"events,omitzero"`     // listEventAvailability, in chronological order
	Customer UserID         `json:"customerID,omitzero"` // getBookingSchedule
	// For getBookingSchedule, Bookings is in chronological order. For listBookings, it is in booking order, and
	// identifies only the customers, not the event.
	Bookings []BookingBody `json:"bookings,omitzero"`
	// Next is the after value for the next page of listBookings or listWaitlist. It is 0 on the last page.
	Next uint64 `json:"next,omitzero,string"`

	Hold     HoldBody     `json:"hold,omitzero"`     // holdSeat, releaseHold
	Wait     WaitBody     `json:"wait,omitzero"`     // joinWaitlist, leaveWaitlist
	Holds    []HoldBody   `json:"holds,omitzero"`    // getBookingSchedule
	Waits    []WaitBody   `json:"waits,omitzero"`    // getBookingSchedule, listWaitlist
	Released []EffectBody `json:"released,omitzero"` // removeEvent, previewRemoval: the holds and waiting-list entries removed

	// TypeName is set if Type is OwnType. In the API, the name appears in eventType, and front ends and package client
	// convert between the two forms.
	TypeName  string    `json:"typeName,omitzero"`
	NamedType NamedType `json:"type,omitzero"` // addType

	Order  *OrderBody  `json:"order,omitzero"`  // putOrder, getOrder, cancelOrder
	Ticket *TicketBody `json:"ticket,omitzero"` // operations on a ticket; for replaceTicket, the new ticket

	Again bool    `json:"again,omitzero"` // checkIn: the ticket was already used
	Count *uint32 `json:"count,omitzero"` // checkOut with all: the number of guests
	Plan  *Plan   `json:"plan,omitzero"`  // putPlan, removePlan: without its rows

	FormerPlaces PlaceList   `json:"formerPlaces,omitzero"` // reseatTicket: the ticket's previous seat, if it moved
	Exchanged    *TicketBody `json:"exchanged,omitzero"`    // reseatTicket: the other ticket in an exchange

	Archived *Archived `json:"archived,omitzero"` // removeEvent, previewRemoval: with the policy Archive
	Version  uint64    `json:"version,omitzero"`  // listBookings; see Result

	// SeatsOffSale is set if addEvent has assigned a seating plan and has kept a smaller fixed capacity. It is the number of
	// seats by which the plan and the categories exceed that capacity.
	SeatsOffSale uint32 `json:"seatsOffSale,omitzero"`
}

// PageBody is the JSON form of a page of events.
type PageBody struct {
	Events   []EventBody `json:"events"`        // in chronological order
	Sequence uint64      `json:"sequence"`      // the Raft log index at which the page was read
	Next     EventKey    `json:"next,omitzero"` // the after value for the next page; omitted on the last page
}

// PageBody converts the result of a Browse to the form that clients receive. If the result has more than limit events,
// there is another page.
func (r *Result) PageBody(limit int) PageBody {
	body := PageBody{Events: make([]EventBody, min(limit, len(r.Events))), Sequence: r.Sequence}
	for i := range body.Events {
		event := &r.Events[i]
		body.Events[i] = event.body()
		body.Events[i].Date, body.Events[i].Slot = event.Start().Date, event.Start().Slot
	}
	if len(r.Events) > limit {
		body.Next = r.Events[limit-1].Cursor()
	}
	return body
}

// EventBody is the JSON form of an event and its seat counts.
type EventBody struct {
	ID        EventID   `json:"eventID"`
	Type      EventType `json:"eventType"`
	City      City      `json:"city"`
	Date      Date      `json:"date,omitzero"` // like Slot, set for custom IDs, and for all events in browseEvents
	Slot      Slot      `json:"slot,omitzero"`
	Capacity  uint32    `json:"capacity"`
	Booked    uint32    `json:"booked"`
	Available uint32    `json:"available"`
	Held      uint32    `json:"held"`
	Waiting   uint32    `json:"waiting"`
	Revision  uint64    `json:"revision,omitzero"` // only addEvent increases it
	TypeName  string    `json:"typeName,omitzero"` // set if Type is OwnType
	Details

	CheckedIn  uint32      `json:"checkedIn"`
	ByCategory *ByCategory `json:"byCategory,omitzero"`
	Inside     uint32      `json:"inside"` // tickets that are checked in and not checked out

	CapacityFollows bool `json:"capacityFollows,omitzero"` // the capacity is automatic rather than fixed
}

// Key returns the event's type and ID.
func (e EventBody) Key() EventKey { return EventKey{Type: e.Type, TypeName: e.TypeName, ID: e.ID} }

// BookingBody is the JSON form of a booking.
type BookingBody struct {
	Customer UserID    `json:"customerID,omitzero"` // all operations except getBookingSchedule
	ID       EventID   `json:"eventID,omitzero"`    // like Type, set by all operations except listBookings
	Type     EventType `json:"eventType,omitzero"`
	City     City      `json:"city,omitzero"`     // like Caption, set by getBookingSchedule
	TypeName string    `json:"typeName,omitzero"` // set if Type is OwnType
	Caption
	Party

	Tickets   *[]TicketBody `json:"tickets,omitzero"`   // getBookingSchedule and getBooking
	CheckedIn time.Time     `json:"checkedIn,omitzero"` // listBookings
	Expires   time.Time     `json:"expires,omitzero"`   // listBookings, for held seats
	Outside   bool          `json:"outside,omitzero"`   // listBookings
	Place     string        `json:"place,omitzero"`     // listBookings

	TicketType string `json:"ticketType,omitzero"` // listBookings
}

// withTickets returns b with tickets added and its Party derived from them. Category and OrderID are each set only if
// all the tickets agree on the value.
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

	b.Tickets = &list
	b.Places = NewPlaceList(places...)
	b.TicketTypes = NewTicketTypes(types...).OrNone()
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

// Key returns the event's type and ID.
func (b BookingBody) Key() EventKey { return EventKey{Type: b.Type, TypeName: b.TypeName, ID: b.ID} }

func bookingOf(customer UserID, event EventKey) BookingBody {
	return BookingBody{Customer: customer, ID: event.ID, Type: event.Type, TypeName: event.TypeName}
}

// AffectedBody is the JSON form of what happened to one booking when its event was removed.
type AffectedBody struct {
	Customer UserID  `json:"customerID"`
	Outcome  Outcome `json:"outcome"`          // Rebooked or Cancelled
	ID       EventID `json:"eventID,omitzero"` // the event that the booking was moved to
	// Type is the new event's type, if it differs from the removed event's.
	Type     EventType `json:"eventType,omitzero"`
	TypeName string    `json:"typeName,omitzero"` // set if Type is OwnType
	Title    string    `json:"title,omitzero"`    // the new event's title
	Date     Date      `json:"date,omitzero"`     // the new event's date, if it has a custom ID
	Party

	// For the following fields, see Affected.
	Tickets  *[]uint64 `json:"tickets,omitzero"`
	Cause    Cause     `json:"cause,omitzero"`
	Revision uint64    `json:"revision,omitzero"`

	FormerPlaces PlaceList `json:"formerPlaces,omitzero"`
	Used         *uint32   `json:"used,omitzero"`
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

// Body converts the result of op to the form that clients receive.
func (r *Result) Body(op Op) ResultBody {
	body := ResultBody{Outcome: r.Outcome}
	switch op {
	case AddEvent:
		body.Event = r.Event.body()
		body.SeatsOffSale = r.Count
	case GetEvent:
		body.Event = r.Event.body()
	case ListBookings:
		body.Event = r.Event.body()
		body.Bookings = bodies(r.Seats, (*Seat).body)
		body.Next = r.Next
		body.Version = r.Version
	case RemoveEvent, PreviewRemoval:
		body.Event, body.Affected = r.Event.body(), r.affectedBodies()
		body.Released, body.Archived = bodies(r.Released, (*SeatEffect).Body), r.Archived
	case ListEventAvailability:
		body.Type = r.Type
		body.TypeName = r.TypeName
		body.Events = make([]EventBody, len(r.Events))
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

// fillTicket adds the ticket that op acted on to body. If op exchanged two seats, it also adds the other ticket, whose
// previous seat is the one that the first ticket has now.
func (r *Result) fillTicket(body *ResultBody, op Op) {
	body.Ticket, body.Again = new(r.Tickets[0].Body()), r.Again
	body.FormerPlaces, body.Ticket.FormerPlaces = r.FormerPlaces, r.FormerPlaces
	if len(r.Tickets) > 1 && op.Parameters().Has(ParamExchange) {
		body.Exchanged = new(r.Tickets[1].Body())
		body.Exchanged.FormerPlaces = PlaceList(body.Ticket.Place)
	}
}

// fillSchedule adds a customer's bookings, holds and waiting-list entries to body, each with its event's caption.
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

// bodies converts each element of list with body. The result is never nil, so that an empty list appears in JSON as []
// instead of being omitted.
func bodies[T, B any](list []T, body func(*T) B) []B {
	converted := make([]B, len(list))
	for i := range list {
		converted[i] = body(&list[i])
	}
	return converted
}

// Body converts the event to the form that clients receive.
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
		body.Date, body.Slot = e.Start().Date, e.Start().Slot
	}
	return body
}

// Problem is the JSON form of an error, as defined by RFC 9457.
type Problem struct {
	Type     string `json:"type"`
	Title    string `json:"title"`
	Status   int    `json:"status,omitzero"` // the HTTP status; 0 if no front end responded
	Detail   string `json:"detail"`          // what happened and what to do next
	Code     string `json:"code"`
	Sequence uint64 `json:"sequence,omitzero"` // the request's index in the Raft log; 0 if not known

	Item *int `json:"item,omitzero"` // the index of the order item that was rejected, counting from 0
	// If checkIn fails with AlreadyCheckedIn, Ticket, CheckedIn and By report which ticket it is, when it was checked
	// in, and by whom. They are also set for OtherCheckIn.
	Ticket    uint64    `json:"ticket,omitzero"`
	CheckedIn time.Time `json:"checkedIn,omitzero"`
	By        UserID    `json:"by,omitzero"`

	// Places lists the seat numbers that are unknown, taken or in use, up to the first 100.
	Places PlaceList `json:"places,omitzero"`
	// If a ticket was scanned at the wrong event, EventType and EventID identify the event that it is valid for.
	EventType string  `json:"eventType,omitzero"`
	EventID   EventID `json:"eventID,omitzero"`

	// TicketTypes lists the event's valid ticket types, if the request specified a different one.
	TicketTypes TicketTypes `json:"ticketTypes,omitzero"`
}

// With returns the problem with the additional details from r, a result that the nodes rejected.
func (p Problem) With(r *Result) Problem {
	p.Item, p.Places = r.Item, r.Party.Places
	if r.Code == UnknownTicketType {
		p.TicketTypes, p.Detail = r.Party.TicketTypes, r.Party.TicketTypes.adviceOnListed()
	}
	if r.Code == WrongEvent && r.Booking.Valid() {
		p.EventType, p.EventID = r.Booking.TypeString(), r.Booking.ID
		p.Detail = "The ticket is valid, but for another event: " + r.Booking.String() + "."
	}
	if (r.Code == AlreadyCheckedIn || r.Code == OtherCheckIn) && len(r.Tickets) > 0 {
		p.Ticket = r.Tickets[0].Number
		p.CheckedIn = r.Tickets[0].CheckedIn
		p.By = r.Tickets[0].By
	}
	return p
}

// Problem returns the error that clients receive for the code. If detail is empty, it uses the code's advice.
func (c Code) Problem(status int, detail string) Problem {
	if detail == "" {
		detail = c.Advice()
	}
	return Problem{Type: "urn:dems:error:" + c.String(), Title: c.Title(), Status: status, Detail: detail,
		Code: c.String()}
}

// In the API, an event type is one JSON field, eventType. The body structs store it in two fields, Type and TypeName,
// and the methods below convert between these forms.
//
// They work only for encoding/json/v2. The methods are promoted to any application's struct that embeds a body, and
// encoding/json would omit that struct's other fields if it used them. As a consequence, encoding/json writes a custom type
// as "eventType":"(own)","typeName":"play", and reads only that form.

// isOldJSON reports whether options are those of encoding/json.
func isOldJSON(options json.Options) bool {
	isSet, _ := json.GetOption(options, jsonv1.CallMethodsWithLegacySemantics)
	return isSet
}

// typed wraps a body to shadow two of its JSON fields: Name replaces eventType, and Hidden suppresses typeName.
type typed[B any] struct {
	Body   *B     `json:",embed"`
	Name   string `json:"eventType,omitzero"`
	Hidden string `json:"typeName,omitzero"`
}

// marshalTyped encodes body with the custom type typeName as its eventType. If typeName is empty, it returns
// errors.ErrUnsupported, which makes the encoder fall back to its default encoding.
func marshalTyped[B any](encoder *jsontext.Encoder, body *B, typeName string) error {
	if typeName == "" || isOldJSON(encoder.Options()) {
		return errors.ErrUnsupported
	}
	return json.MarshalEncode(encoder, &typed[B]{Body: body, Name: typeName})
}

// unmarshalTyped decodes body, and splits the JSON field eventType into *eventType and *typeName.
func unmarshalTyped[B any](decoder *jsontext.Decoder, body *B, eventType *EventType, typeName *string) error {
	if isOldJSON(decoder.Options()) {
		return errors.ErrUnsupported
	}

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

// MarshalJSONTo encodes the body in the API's JSON format.
func (e *EventBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain EventBody
	return marshalTyped(encoder, (*plain)(e), e.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (e *EventBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain EventBody
	err := unmarshalTyped(decoder, (*plain)(e), &e.Type, &e.TypeName)
	if e.ID.IsOwn() {
		e.Details.Date = e.Date
	}
	return err
}

// MarshalJSONTo encodes the body in the API's JSON format.
func (b *BookingBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain BookingBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *BookingBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain BookingBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}

// MarshalJSONTo encodes the body in the API's JSON format.
func (b *AffectedBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain AffectedBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *AffectedBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain AffectedBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}

// MarshalJSONTo encodes the body in the API's JSON format.
func (h *HoldBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain HoldBody
	return marshalTyped(encoder, (*plain)(h), h.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (h *HoldBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain HoldBody
	return unmarshalTyped(decoder, (*plain)(h), &h.Type, &h.TypeName)
}

// MarshalJSONTo encodes the body in the API's JSON format.
func (w *WaitBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain WaitBody
	return marshalTyped(encoder, (*plain)(w), w.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (w *WaitBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain WaitBody
	return unmarshalTyped(decoder, (*plain)(w), &w.Type, &w.TypeName)
}

// MarshalJSONTo encodes the body in the API's JSON format.
func (e *EffectBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain EffectBody
	return marshalTyped(encoder, (*plain)(e), e.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (e *EffectBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain EffectBody
	return unmarshalTyped(decoder, (*plain)(e), &e.Type, &e.TypeName)
}

// MarshalJSONTo encodes the body in the API's JSON format.
func (b *ItemBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain ItemBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *ItemBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain ItemBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}

// MarshalJSONTo encodes the body in the API's JSON format.
func (b *TicketBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain TicketBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *TicketBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain TicketBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}
