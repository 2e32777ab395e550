package dems

import (
	"encoding/base32"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Ticket is a ticket for one booked seat. If the enclosing value already identifies the event, customer or order, the
// ticket omits those fields.
type Ticket struct {
	Number   uint64     `json:"ticket"` // the same as Seat.Number; needs 64 bits; reused after restoring a backup below level 9
	Code     TicketCode `json:"code,omitzero"`
	Event    EventKey   `json:"event,omitzero"`
	Customer UserID     `json:"customer,omitzero"`
	Category string     `json:"category,omitzero"`
	OrderID  string     `json:"orderID,omitzero"`

	CheckedIn time.Time `json:"checkedIn,omitzero"` // in UTC with millisecond precision
	By        UserID    `json:"by,omitzero"`        // the user who checked it in; set only in responses to scans
	Outside   bool      `json:"outside,omitzero"`   // the ticket has since been checked out

	Place string `json:"place,omitzero"` // the seat number, for a numbered seat
	// Split reports that the party's seats aren't all next to each other. It is set in schedules and bookings, and when
	// the ticket is moved to another seat.
	Split bool `json:"split,omitzero"`

	TicketType string `json:"ticketType,omitzero"` // such as Child
}

// HasTicketOfOther reports whether the result is about a ticket that belongs to someone other than customer.
func (r *Result) HasTicketOfOther(customer UserID) bool {
	return len(r.Tickets) > 0 && r.Tickets[0].Customer != customer
}

// TicketCode is the secret code that admits a ticket's holder. Never write it to a log. The zero TicketCode means no
// code.
type TicketCode [16]byte

var ticketCodes = base32.StdEncoding.WithPadding(base32.NoPadding)

// forgedCode replaces scanned text that is not a valid code, so that it is rejected like any other unknown code.
var forgedCode = TicketCode{15: 1}

// ParseTicketCode parses 26 letters and digits in either case, ignoring spaces and hyphens. Codes never contain the
// digits 0 and 1, so it reads them as the letters O and I.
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
	// 26 characters hold 130 bits, and decoding ignores the last two. Comparing the text leaves one spelling per code.
	return code, code.String() == text
}

// ScannedCode returns the code in text that was scanned or typed at the door. If text is not a valid code, it returns a
// code that matches no ticket.
func ScannedCode(text string) TicketCode {
	code, valid := ParseTicketCode(text)
	if !valid || code == (TicketCode{}) {
		return forgedCode
	}
	return code
}

// String returns the code as 26 uppercase letters and digits, or "" for the zero TicketCode.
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
	return unmarshal(c, text, ParseTicketCode, newError(MalformedRequest, "A ticket code must consist of 26 letters and digits."))
}

// TicketBody is the JSON form of a ticket.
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
	TypeName  string     `json:"typeName,omitzero"` // set if Type is OwnType
	Outside   bool       `json:"outside,omitzero"`
	Place     string     `json:"place,omitzero"`

	FormerPlaces PlaceList `json:"formerPlaces,omitzero"` // reseatTicket: the ticket's previous seat
	Split        bool      `json:"split,omitzero"`        // see Ticket

	TicketType string `json:"ticketType,omitzero"`
}

// Body converts the ticket to the form that clients receive.
func (t *Ticket) Body() TicketBody {
	return TicketBody{
		Number: t.Number, Code: t.Code, Customer: t.Customer, ID: t.Event.ID, Type: t.Event.Type,
		TypeName: t.Event.TypeName, Category: t.Category, OrderID: t.OrderID, CheckedIn: t.CheckedIn, By: t.By,
		Outside: t.Outside, Place: t.Place, Split: t.Split, TicketType: t.TicketType,
	}
}

// appendTickets appends the JSON field tickets, without ticket codes. It omits the field if tickets is empty.
func appendTickets(dst []byte, tickets []Ticket) []byte {
	if len(tickets) == 0 {
		return dst
	}
	return appendList(appendMemberName(dst, "tickets"), tickets, (*Ticket).appendJSON, nil)
}

func (t *Ticket) appendJSON(dst []byte) []byte { return append(t.appendMembers(dst), '}') }

// appendMembers appends the ticket as a JSON object without the closing brace, so that the caller can add fields.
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

// TicketTypes is a list of ticket types, such as Adult and Child. It lists either the types that an event offers, or
// the type of each seat in a party, with an empty entry for a seat that has none. It is a string so that commands and
// bodies stay comparable, and each type is followed by a line feed. In JSON, it is a list, with null for a seat that
// has no type.
type TicketTypes string

const wrongTicketTypes = "ticketTypes must be a list with one ticket type or null for each seat, such as " +
	`["Adult","Child"]. Each type must have 1 to 32 characters, without line breaks or other control characters.`

const wrongTicketType = "ticketType must be one of the event's ticket types, such as Adult, or null to remove the ticket's type."

// Retyping is the payload of setTicketType.
type Retyping struct {
	TicketType string `json:"ticketType"` // the new type; "" removes the ticket's type
}

// NewTicketTypes returns a list of the given ticket types. It doesn't validate them.
func NewTicketTypes(names ...string) TicketTypes {
	if len(names) == 0 {
		return ""
	}
	return TicketTypes(strings.Join(names, "\n") + "\n")
}

// ParseTicketTypes parses a JSON list, or ticket types separated by commas, semicolons or line breaks.
func ParseTicketTypes(text string) (list TicketTypes, valid bool) {
	if value := jsontext.Value(text); value.Kind() == '[' && value.IsValid() {
		err := list.UnmarshalJSON(value)
		return list, err == nil
	}

	text = strings.NewReplacer(";", ",", "\n", ",").Replace(strings.TrimFunc(text, isBlank))
	if text == "" {
		return "", true
	}

	names := strings.Split(text, ",")
	for i := range names {
		names[i] = strings.TrimFunc(names[i], isBlank)
	}
	list = NewTicketTypes(names...)
	return list, list.Valid()
}

// Len returns the length of the list.
func (t TicketTypes) Len() int { return strings.Count(string(t), "\n") }

// All yields the ticket types in order, with "" for a seat that has none.
func (t TicketTypes) All() iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := string(t); rest != ""; {
			var name string
			name, rest, _ = strings.Cut(rest, "\n")
			if !yield(name) {
				return
			}
		}
	}
}

// OrNone returns the list, or an empty list if no seat has a type. Responses list the seats' types in this form.
func (t TicketTypes) OrNone() TicketTypes {
	// If every entry is empty, the string consists only of line feeds.
	if t.Len() == len(t) {
		return ""
	}
	return t
}

// Valid reports whether each type is plain text of at most MaxTicketTypeCharacters.
func (t TicketTypes) Valid() bool {
	for name := range t.All() {
		if !validText(name, MaxTicketTypeCharacters, "") {
			return false
		}
	}
	return t == "" || t[len(t)-1] == '\n'
}

// Fit reports whether the list is valid in a request for the given number of seats. It must either be empty, or have
// one entry for each seat.
func (t TicketTypes) Fit(seats uint32) bool { return t == "" || t.Len() == int(seats) && t.Valid() }

// canBeOffered reports whether t is valid as an event's ticket types: at most MaxTicketTypes distinct, non-empty names.
func (t TicketTypes) canBeOffered() bool {
	if t == "" {
		return true
	}

	names := slices.Sorted(t.All())
	return t.Valid() && len(names) <= MaxTicketTypes && names[0] != "" && len(slices.Compact(names)) == t.Len()
}

// String returns the types separated by commas, or as a JSON list if the comma-separated form would be ambiguous.
func (t TicketTypes) String() string {
	names := slices.Collect(t.All())
	plain := strings.Join(names, ", ")
	if read, _ := ParseTicketTypes(plain); read == t && !slices.Contains(names, "") {
		return plain
	}
	return string(t.appendJSON(nil))
}

// appendMember appends the JSON field ticketTypes, unless the list is empty.
func (t TicketTypes) appendMember(dst []byte) []byte {
	if t == "" {
		return dst
	}
	return t.appendJSON(appendMemberName(dst, "ticketTypes"))
}

func (t TicketTypes) appendJSON(dst []byte) []byte {
	dst = append(dst, '[')
	start := len(dst)
	for name := range t.All() {
		dst = appendTicketType(appendIf(dst, len(dst) > start, ","), name)
	}
	return append(dst, ']')
}

// appendTicketType appends name as a JSON string, or null if it is empty.
func appendTicketType(dst []byte, name string) []byte {
	if name == "" {
		return append(dst, "null"...)
	}
	dst, _ = jsontext.AppendQuote(dst, name) // the only error is invalid UTF-8, which is replaced
	return dst
}

// MarshalJSON returns a list of strings and nulls.
func (t TicketTypes) MarshalJSON() ([]byte, error) { return t.appendJSON(nil), nil }

// UnmarshalJSON is the inverse of MarshalJSON. It ignores spaces around a type.
func (t *TicketTypes) UnmarshalJSON(text []byte) error {
	var read []*string
	if json.Unmarshal(text, &read) != nil {
		return newError(MalformedRequest, wrongTicketTypes)
	}

	names := make([]string, len(read))
	for i, name := range read {
		if name == nil {
			continue
		}
		names[i] = strings.TrimFunc(*name, isBlank)
		if names[i] == "" || !validText(names[i], MaxTicketTypeCharacters, "") {
			return newError(MalformedRequest, wrongTicketTypes)
		}
	}
	*t = NewTicketTypes(names...)
	return nil
}

// adviceOnListed returns the detail of UnknownTicketType at an event that offers these types.
func (t TicketTypes) adviceOnListed() string {
	if t == "" {
		return "The event has no ticket types. Omit the ticket type, or ask a manager to add ticket types to the event."
	}
	return "The event has no such ticket type. Choose from " + string(t.appendJSON(nil)) + "."
}
