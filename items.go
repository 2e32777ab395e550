package dems

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

const (
	wrongItems = `items is a list of 1 to 20 items with 100 seats at most in all, as in ` +
		`[{"eventType":"seminar","eventID":"TORM100519","seats":2,"category":"stalls"}].`
	doubledItem = "An order has each event and category once."
	largeOrder  = "An order has at most 100 seats in all."
	wrongItem   = "An item is a JSON object with eventType, eventID, and perhaps seats, category, places, apart and ticketTypes."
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

	// Answers have these, and a shop may send an item back as it came. They are ignored.
	Split        jsontext.Value `json:"split"`
	FormerPlaces jsontext.Value `json:"formerPlaces"`
}

// parseItems parses the JSON list of an order's items. An error about one item names it.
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

// explainItems returns the refusal of a list of items that could not be decoded. If one item is the cause, it
// names the item and its field.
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
	if item.Seats == 0 && len(r.Seats) == 0 { // an empty choice is not one seat
		return Item{}, newError(MalformedRequest, wrongPlaces)
	}
	if len(r.Seats) > 0 {
		item.Seats, _ = parseCount(string(r.Seats)) // checkItems refuses 0
	}
	if r.TicketTypes != nil {
		if item.TicketTypes = *r.TicketTypes; item.TicketTypes == "" { // an empty list has no entry for any seat
			return Item{}, newError(MalformedRequest, wrongTicketTypes)
		}
	}
	return item, nil
}

// checkItems returns the first item that an order cannot have, and why. The state machine decides by it.
func (c Cities) checkItems(items []Item) (at int, refusal *Error) {
	seats := uint64(0)
	for i, item := range items {
		seats += uint64(item.Seats)
		same := func(other Item) bool { return other.Event == item.Event && other.Category == item.Category }

		switch {
		case !item.Event.Valid() || item.Event.place != Place{} || !c.allow(item.Event.ID.City):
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

// allow reports whether the cluster has a city. Without cities it accepts every one.
func (c Cities) allow(city City) bool { return c == nil || c.Has(city) }

// foldCategory returns the name of a category as it is stored.
func foldCategory(text string) string {
	return strings.Map(lowerASCII, strings.TrimFunc(text, isBlank))
}
