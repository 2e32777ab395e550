package dems

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Party describes the seats that one customer has or wants at one event. In changes that were made below feature
// level 3, it is zero, which means one seat.
type Party struct {
	Seats    uint32 `json:"seats,omitzero"`
	Apart    bool   `json:"apart,omitzero"` // the party accepts seats that aren't together; in Affected, it gets such seats
	Split    bool   `json:"split,omitzero"` // the seats aren't all next to each other; never set in requests or Affected
	Category string `json:"category,omitzero"`
	OrderID  string `json:"orderID,omitzero"`
	// Ticket is a ticket number. If several seats have just been booked, it is the first ticket's number, and the
	// others are numbered consecutively.
	Ticket uint64 `json:"ticket,omitzero"`
	// Places contains the seat numbers, in the same order as the tickets. It is empty for unnumbered seats.
	Places PlaceList `json:"places,omitzero"`
	// TicketTypes contains each seat's ticket type, in the same order. It is empty if no seat has a type. Outside of
	// an order's items, only joinWaitlist accepts ticket types.
	TicketTypes TicketTypes `json:"ticketTypes,omitzero"`
}

// Count returns the number of seats.
func (p Party) Count() uint32 { return max(p.Seats, 1) }

// Item is the part of an order that covers one event and category.
type Item struct {
	Event    EventKey `json:"event"`
	Seats    uint32   `json:"seats"`
	Category string   `json:"category,omitzero"`

	// Places contains the seat numbers, in the same order as the tickets. If a request leaves it empty, DEMS chooses
	// the best available seats.
	Places PlaceList `json:"places,omitzero"`
	Apart  bool      `json:"apart,omitzero"` // requests only: the seats don't have to be next to each other

	// TicketTypes contains a ticket type, or none, for each seat. It is in the same order as Places, or as the tickets
	// if Places is empty. If a request leaves it empty, the seats keep their types. From feature level 11, they also keep
	// them if a request lists the same types in another order.
	TicketTypes TicketTypes `json:"ticketTypes,omitzero"`
}

// Order is a set of seats that a customer holds or books together, with an ID that the caller chooses.
type Order struct {
	ID       string `json:"orderID"`
	Customer UserID `json:"customer"`
	// State is Held or Booked. In the result of the operation that removed the order, it is Released or Cancelled, and
	// the order has no items.
	State   Outcome     `json:"state"`
	Expires time.Time   `json:"expires,omitzero"` // for a held order, in UTC with millisecond precision
	Items   []OrderItem `json:"items,omitzero"`   // as listed in the most recent putOrder
	// Revision increases with every putOrder, and whenever the order's seats change. It is 0 in changes
	// that were made below feature level 4.
	Revision uint64 `json:"revision,omitzero"`
}

// OrderItem is an item together with its tickets. Only the items of a booked order have tickets.
type OrderItem struct {
	Item
	Tickets []Ticket `json:"tickets,omitzero"` // oldest first; fields that the order already has are omitted

	Split bool `json:"split,omitzero"` // the seats aren't all next to each other
	// FormerPlaces is set if putOrder moved one of the item's tickets to another seat. It contains the previous seat
	// numbers in ticket order, including those of tickets that didn't move. If there are more tickets than entries, the
	// additional tickets are new.
	FormerPlaces PlaceList `json:"formerPlaces,omitzero"`
}

// OrderKey identifies an order.
type OrderKey struct {
	Customer UserID `json:"customerID"`
	ID       string `json:"orderID"`
}

// Fingerprint is like UserID.Fingerprint, for an order that has given up its seats at an event.
func (k OrderKey) Fingerprint() uint64 {
	digest := sha256.Sum256([]byte(k.Customer.String() + "\n" + k.ID))
	return binary.BigEndian.Uint64(digest[:])
}

func (k *OrderKey) valid() bool {
	return k != nil && k.Customer.Valid() && k.Customer.IsCustomer() && ValidOrderID(k.ID)
}

func (k *OrderKey) appendJSON(dst []byte) []byte { return append(k.appendMembers(dst), '}') }

// appendMembers appends the key as a JSON object without the closing brace, so that the caller can add fields.
func (k *OrderKey) appendMembers(dst []byte) []byte {
	dst = append(k.Customer.AppendText(append(dst, `{"customerID":"`...)), '"')
	return appendWordMember(dst, "orderID", k.ID)
}

// ValidOrderID reports whether id is a valid order ID. It must consist of 1 to 64 of the characters that are allowed in
// a custom user ID, and must not consist only of dots.
func ValidOrderID(id string) bool { return validUserName(id) && strings.Trim(id, ".") != "" }

// OrderBody is the JSON form of an order.
type OrderBody struct {
	ID       string     `json:"orderID"`
	Customer UserID     `json:"customerID"`
	State    Outcome    `json:"state"`
	Expires  time.Time  `json:"expires,omitzero"`
	Items    []ItemBody `json:"items"`
	Revision uint64     `json:"revision,omitzero"`
}

// ItemBody is the JSON form of an order item.
type ItemBody struct {
	Type     EventType    `json:"eventType"`
	ID       EventID      `json:"eventID"`
	Seats    uint32       `json:"seats"`
	Category string       `json:"category,omitzero"`
	Tickets  []TicketBody `json:"tickets,omitzero"`
	TypeName string       `json:"typeName,omitzero"` // set if Type is OwnType
	Places   PlaceList    `json:"places,omitzero"`

	// See OrderItem.
	Split        bool      `json:"split,omitzero"`
	FormerPlaces PlaceList `json:"formerPlaces,omitzero"`

	TicketTypes TicketTypes `json:"ticketTypes,omitzero"` // omitted if no seat has a type
}

// TypedItem is like Item, but includes the ticket types. If you change the item's Seats or Places, you must update its
// TicketTypes to match.
func (b ItemBody) TypedItem() Item {
	item := b.Item()
	item.TicketTypes = b.TicketTypes
	return item
}

// Item returns the item without its tickets and ticket types. If you send it in putOrder, the seats keep their ticket
// types, even if you change Seats or Places.
func (b ItemBody) Item() Item {
	event := EventKey{Type: b.Type, TypeName: b.TypeName, ID: b.ID}
	return Item{Event: event, Seats: b.Seats, Category: b.Category, Places: b.Places}
}

// Body converts the order to the form that clients receive.
func (o *Order) Body() OrderBody {
	return OrderBody{
		ID: o.ID, Customer: o.Customer, State: o.State, Expires: o.Expires, Items: bodies(o.Items, (*OrderItem).body),
		Revision: o.Revision,
	}
}

func (i *OrderItem) body() ItemBody {
	body := ItemBody{
		Type: i.Event.Type, TypeName: i.Event.TypeName, ID: i.Event.ID, Seats: i.Seats, Category: i.Category,
		Places: i.Places, Split: i.Split, FormerPlaces: i.FormerPlaces, TicketTypes: i.TicketTypes,
	}
	if len(i.Tickets) > 0 {
		body.Tickets = bodies(i.Tickets, (*Ticket).Body)
	}
	return body
}

// appendJSON appends the order in the change feed's format, which is that of OrderBody without the ticket codes.
func (o *Order) appendJSON(dst []byte) []byte {
	dst = append(append(append(dst, `{"orderID":"`...), o.ID...), '"')
	dst = append(o.Customer.AppendText(append(dst, `,"customerID":"`...)), '"')
	dst = appendWordMember(dst, "state", o.State.String())
	dst = appendInstantMember(dst, "expires", o.Expires)
	dst = appendList(appendMemberName(dst, "items"), o.Items, (*OrderItem).appendJSON, nil)
	dst = appendRevision(dst, o.Revision)
	return append(dst, '}')
}

func (i *OrderItem) appendJSON(dst []byte) []byte {
	dst = appendFormerPlaces(appendSplit(i.appendMembers(dst), i.Split), i.FormerPlaces)
	return append(appendTickets(dst, i.Tickets), '}')
}

func appendSplit(dst []byte, isSplit bool) []byte { return appendIf(dst, isSplit, `,"split":true`) }

func appendFormerPlaces(dst []byte, places PlaceList) []byte {
	if places == "" {
		return dst
	}
	return places.appendJSON(appendMemberName(dst, "formerPlaces"))
}

func (i *Item) appendJSON(dst []byte) []byte { return append(i.appendMembers(dst), '}') }

// appendMembers appends the item as a JSON object without the closing brace, so that the caller can add fields.
func (i *Item) appendMembers(dst []byte) []byte {
	dst = append(append(append(dst, `{"eventType":"`...), i.Event.TypeString()...), '"')
	dst = append(i.Event.ID.AppendText(append(dst, `,"eventID":"`...)), '"')
	party := Party{Seats: i.Seats, Category: i.Category, Places: i.Places, Apart: i.Apart, TicketTypes: i.TicketTypes}
	return party.appendMembers(dst)
}

// appendMembers appends the party's non-zero fields as JSON fields, each preceded by a comma.
func (p Party) appendMembers(dst []byte) []byte {
	if p.Seats != 0 {
		dst = appendNumberMember(dst, "seats", uint64(p.Seats))
	}
	if p.Category != "" {
		dst = appendWordMember(dst, "category", p.Category)
	}
	if p.OrderID != "" {
		dst = appendWordMember(dst, "orderID", p.OrderID)
	}
	if p.Ticket != 0 {
		dst = appendNumberMember(dst, "ticket", p.Ticket)
	}
	if p.Places != "" {
		dst = p.Places.appendJSON(appendMemberName(dst, "places"))
	}
	if p.Apart {
		dst = append(dst, `,"apart":true`...)
	}
	return p.TicketTypes.appendMember(appendSplit(dst, p.Split))
}

const (
	wrongItems = "items must be a list of 1 to 20 items with at most 100 seats in total, such as " +
		`[{"eventType":"seminar","eventID":"TORM100519","seats":2,"category":"stalls"}].`
	doubledItem = "Each combination of event and category can appear only once in an order. Combine the seats into one item."
	largeOrder  = "An order can have at most 100 seats in total."
	wrongItem   = "An item must be a JSON object with eventType and eventID, and optionally seats, category, places, apart and " +
		"ticketTypes."
)

// OrderItems returns the items of a putOrder. The caller must not change them.
func (c *Command) OrderItems() []Item {
	if c.Items == nil {
		return nil
	}
	return *c.Items
}

// itemRequest is an item as a client wrote it.
type itemRequest struct {
	EventType string         `json:"eventType"`
	EventID   string         `json:"eventID"`
	Seats     jsontext.Value `json:"seats"`
	Category  string         `json:"category"`
	Places    *PlaceList     `json:"places"`
	Apart     bool           `json:"apart"`

	TicketTypes *TicketTypes `json:"ticketTypes"`

	// These fields of responses are accepted and ignored, so that a shop can send an item back as it received it.
	Split        jsontext.Value `json:"split"`
	FormerPlaces jsontext.Value `json:"formerPlaces"`
}

// parseItems parses the JSON list of an order's items. If one item is invalid, the error's Item is its index.
func (c *Catalogue) parseItems(text string) ([]Item, *Error) {
	var requests []itemRequest
	if err := json.Unmarshal([]byte(text), &requests, json.RejectUnknownMembers(true)); err != nil {
		return nil, explainItems(err)
	}
	if len(requests) == 0 || len(requests) > MaxOrderItems {
		return nil, newError(MalformedRequest, wrongItems)
	}

	items := make([]Item, len(requests))
	for i := range requests {
		var refusal *Error
		items[i], refusal = c.parseItem(&requests[i])
		if refusal != nil {
			refusal.Item = new(i)
			return nil, refusal
		}
	}

	if at, refusal := c.Cities.checkItems(items); refusal != nil {
		refusal.Item = new(at)
		return nil, refusal
	}
	return items, nil
}

// explainItems converts err, from decoding a list of items, to the error for the client. If one item is the cause, the
// result identifies the item and its field.
func explainItems(err error) *Error {
	refusal := newError(MalformedRequest, wrongItems)
	wrong, ok := errors.AsType[*json.SemanticError](err)
	if !ok || wrong.JSONPointer == "" {
		return refusal
	}

	path := slices.Collect(wrong.JSONPointer.Tokens())
	if at, err := strconv.Atoi(path[0]); err == nil {
		refusal.Item = &at
	}

	switch {
	case len(path) == 1:
		refusal.Detail = wrongItem
	case errors.Is(err, json.ErrUnknownName):
		refusal.Detail = fmt.Sprintf("The item has an unknown field %.40q. %s", path[1], wrongItem)
	case path[1] == ParamPlaces.String():
		refusal.Detail = wrongPlaces
	case path[1] == ParamApart.String():
		refusal.Detail = wrongApart
	case path[1] == ParamTicketTypes.String():
		refusal.Detail = wrongTicketTypes
	default:
		refusal.Detail = path[1] + " must be a JSON string."
	}
	return refusal
}

func (c *Catalogue) parseItem(r *itemRequest) (Item, *Error) {
	id, valid := ParseEventID(r.EventID)
	if !valid || !c.Cities.allow(id.City) {
		return Item{}, c.Cities.explain(ParamEventID, r.EventID)
	}

	ofType, known := c.ParseType(r.EventType)
	if !known {
		return Item{}, c.Cities.explain(ParamEventType, r.EventType)
	}

	item := Item{Event: ofType.WithID(id), Category: foldCategory(r.Category), Seats: 1, Apart: r.Apart}
	if r.Places != nil {
		item.Places, item.Seats = *r.Places, uint32(r.Places.Len())
	}
	if item.Seats == 0 && len(r.Seats) == 0 { // "places":[] must not fall back to the default of one seat
		return Item{}, newError(MalformedRequest, wrongPlaces)
	}
	if len(r.Seats) > 0 {
		item.Seats, _ = parseCount(string(r.Seats)) // checkItems rejects the value that invalid text leaves
	}
	if r.TicketTypes != nil {
		item.TicketTypes = *r.TicketTypes
		if item.TicketTypes == "" { // [] lacks the required entry for each seat
			return Item{}, newError(MalformedRequest, wrongTicketTypes)
		}
	}
	return item, nil
}

// checkItems returns the index of the first invalid item and its error, or a nil error if all are valid. The state
// machine's results depend on it.
func (c Cities) checkItems(items []Item) (at int, refusal *Error) {
	seats := uint64(0)
	for i, item := range items {
		seats += uint64(item.Seats)
		same := func(other Item) bool { return other.Event == item.Event && other.Category == item.Category }

		switch {
		case !item.Event.Valid() || item.Event.start != EventStart{} || !c.allow(item.Event.ID.City):
			return i, newError(InvalidEventID, "")
		case item.Seats < 1 || item.Seats > MaxSeats:
			return i, newError(MalformedRequest, wrongSeats)
		case item.Category != "" && !ValidCategory(item.Category):
			return i, newError(MalformedRequest, wrongCategory)
		case !item.Places.CanPick(item.Seats):
			return i, newError(MalformedRequest, wrongPlaces)
		case !item.TicketTypes.Fit(item.Seats):
			return i, newError(MalformedRequest, wrongTicketTypes)
		case slices.ContainsFunc(items[:i], same):
			return i, newError(MalformedRequest, doubledItem)
		case seats > MaxSeats:
			return i, newError(MalformedRequest, largeOrder)
		case i >= MaxOrderItems:
			return i, newError(MalformedRequest, wrongItems)
		}
	}
	return 0, nil
}

func (c Cities) acceptsItems(items []Item) bool {
	_, refusal := c.checkItems(items)
	return len(items) > 0 && refusal == nil
}

// allow is like Has, but accepts every city if c is nil.
func (c Cities) allow(city City) bool { return c == nil || c.Has(city) }

// foldCategory returns the name of a category as it is stored.
func foldCategory(text string) string {
	return strings.Map(lowerASCII, strings.TrimFunc(text, isBlank))
}
