package dems

import (
	"encoding/base32"
	"strconv"
	"strings"
	"time"
)

// Ticket is one booked seat. Where it is part of something that names its event, its customer or its order,
// it leaves those out.
type Ticket struct {
	Number   uint64     `json:"ticket"` // never reused; Seat.Number is the same
	Code     TicketCode `json:"code,omitzero"`
	Event    EventKey   `json:"event,omitzero"`
	Customer UserID     `json:"customer,omitzero"`
	Category string     `json:"category,omitzero"`
	OrderID  string     `json:"orderID,omitzero"`

	CheckedIn time.Time `json:"checkedIn,omitzero"` // UTC, to the millisecond
	By        UserID    `json:"by,omitzero"`        // who checked it in; only the answers at the door have it
	Outside   bool      `json:"outside,omitzero"`   // it has been checked out since

	Place string `json:"place,omitzero"` // if the seat is numbered
	// Split says that the places of its party are not all neighbours. Schedules, bookings and a change of its place have it.
	Split bool `json:"split,omitzero"`

	TicketType string `json:"ticketType,omitzero"` // such as Child
}

// TicketCode is the secret that lets the holder of a ticket in. It belongs in no log. The zero TicketCode
// is none.
type TicketCode [16]byte

var ticketCodes = base32.StdEncoding.WithPadding(base32.NoPadding)

// forgedCode stands for a text that is no code, so that it is refused as any other unknown code is.
var forgedCode = TicketCode{15: 1}

// ParseTicketCode parses 26 letters and digits in either case. It ignores spaces and hyphens.
// No code has 0 or 1, so it reads them as O and I.
func ParseTicketCode(text string) (TicketCode, bool) {
	text = strings.Map(func(r rune) rune {
		switch {
		case isBlank(r), isDash(r):
			return -1
		case r == '0':
			return 'O'
		case r == '1':
			return 'I'
		}
		return r
	}, canonical(text))

	decoded, err := ticketCodes.DecodeString(text)
	if err != nil || len(decoded) != len(TicketCode{}) {
		return TicketCode{}, false
	}

	code := TicketCode(decoded)
	return code, code.String() == text // the last letter has bits to spare
}

// ScannedCode returns the code for a text that was scanned or typed at the door. For a text that is no
// code it returns one that no ticket has.
func ScannedCode(text string) TicketCode {
	code, valid := ParseTicketCode(text)
	if !valid || code == (TicketCode{}) {
		return forgedCode
	}
	return code
}

// String returns the 26 capitals and digits, or "" for no code.
func (c TicketCode) String() string { return string(c.AppendText(nil)) }

// AppendText appends the text of String.
func (c TicketCode) AppendText(dst []byte) []byte {
	if c == (TicketCode{}) {
		return dst
	}
	return ticketCodes.AppendEncode(dst, c[:])
}

// MarshalText returns the text of String.
func (c TicketCode) MarshalText() ([]byte, error) { return c.AppendText(nil), nil }

// UnmarshalText is the inverse of MarshalText.
func (c *TicketCode) UnmarshalText(text []byte) error {
	return unmarshal(c, text, ParseTicketCode, newError(MalformedRequest, "A code has 26 letters and digits."))
}

// TicketBody is a ticket in JSON.
type TicketBody struct {
	Number    uint64     `json:"ticket"`
	Code      TicketCode `json:"code,omitzero"`
	Customer  UserID     `json:"customerID,omitzero"`
	ID        EventID    `json:"eventID,omitzero"`
	Type      EventType  `json:"eventType,omitzero"`
	Category  string     `json:"category,omitzero"`
	OrderID   string     `json:"orderID,omitzero"`
	CheckedIn time.Time  `json:"checkedIn,omitzero"`
	By        UserID     `json:"by,omitzero"`
	TypeName  string     `json:"typeName,omitzero"` // if Type is OwnType
	Outside   bool       `json:"outside,omitzero"`
	Place     string     `json:"place,omitzero"`

	FormerPlaces PlaceList `json:"formerPlaces,omitzero"` // reseatTicket: the one that it has left
	Split        bool      `json:"split,omitzero"`        // see Ticket

	TicketType string `json:"ticketType,omitzero"`
}

// Body returns the ticket as clients see it.
func (t *Ticket) Body() TicketBody {
	return TicketBody{
		Number: t.Number, Code: t.Code, Customer: t.Customer, ID: t.Event.ID, Type: t.Event.Type,
		TypeName: t.Event.TypeName, Category: t.Category, OrderID: t.OrderID, CheckedIn: t.CheckedIn, By: t.By,
		Outside: t.Outside, Place: t.Place, Split: t.Split, TicketType: t.TicketType,
	}
}

// appendTickets appends the member tickets without codes, unless there are none.
func appendTickets(dst []byte, tickets []Ticket) []byte {
	if len(tickets) == 0 {
		return dst
	}
	return appendList(appendMemberName(dst, "tickets"), tickets, (*Ticket).appendJSON, nil)
}

func (t *Ticket) appendJSON(dst []byte) []byte { return append(t.appendMembers(dst), '}') }

// appendMembers appends the ticket as a JSON object that is still open.
func (t *Ticket) appendMembers(dst []byte) []byte {
	dst = strconv.AppendUint(append(dst, `{"ticket":`...), t.Number, 10)
	if t.Customer.Valid() {
		dst = append(t.Customer.AppendText(append(dst, `,"customerID":"`...)), '"')
	}
	if t.OrderID != "" {
		dst = appendWordMember(dst, "orderID", t.OrderID)
	}
	dst = appendInstantMember(dst, "checkedIn", t.CheckedIn)
	if t.Outside {
		dst = append(dst, `,"outside":true`...)
	}
	if t.Place != "" {
		dst = appendPlace(appendMemberName(dst, "place"), t.Place)
	}
	return appendTextMember(appendSplit(dst, t.Split), "ticketType", t.TicketType)
}
