package client

import (
	"encoding/json/jsontext"
	"fmt"
	"strconv"
	"time"

	"dems"
)

// The objects in a change have the same JSON fields as those in responses. These types reuse the fields without the
// UnmarshalJSONFrom methods, which would take over the decoding of any struct that embeds them.
type (
	itemMembers     dems.ItemBody
	affectedMembers dems.AffectedBody
	effectMembers   dems.EffectBody
)

// orderBody is an order in a change.
type orderBody struct {
	dems.OrderBody
	Items []itemBody   `json:"items"`
	Other otherMembers `json:",embed"`
}

func (b *orderBody) order() dems.Order {
	return dems.Order{
		ID: b.ID, Customer: b.Customer, State: b.State, Expires: b.Expires,
		Items: convert(b.Items, (*itemBody).orderItem), Revision: b.Revision,
	}
}

func (b orderBody) addOtherMembers(unknown *Unknown, at jsontext.Pointer) {
	unknown.addMembers(at, b.Other)
	addOtherMembersOfAll(unknown, at+"/items", b.Items)
}

// itemBody is an item in a change.
type itemBody struct {
	itemMembers
	Type    typeName     `json:"eventType"`
	Tickets []ticketBody `json:"tickets"`
	Apart   bool         `json:"apart"`
	Other   otherMembers `json:",embed"`
}

func (b *itemBody) item() dems.Item {
	return dems.Item{
		Event: b.Type.key(b.ID), Seats: b.Seats, Category: b.Category, Places: b.Places, Apart: b.Apart,
		TicketTypes: b.TicketTypes,
	}
}

func (b *itemBody) orderItem() dems.OrderItem {
	return dems.OrderItem{
		Item: b.item(), Tickets: convert(b.Tickets, (*ticketBody).ticket), Split: b.Split, FormerPlaces: b.FormerPlaces,
	}
}

func (b itemBody) addOtherMembers(unknown *Unknown, at jsontext.Pointer) {
	unknown.addMembers(at, b.Other)
	addOtherMembersOfAll(unknown, at+"/tickets", b.Tickets)
}

// ticketBody is a ticket in a change or in a line of an export.
type ticketBody struct {
	Number    uint64         `json:"ticket"`
	CheckedIn time.Time      `json:"checkedIn"`
	Outside   bool           `json:"outside"`
	Place     string         `json:"place"`
	Customer  dems.UserID    `json:"customerID"`
	OrderID   string         `json:"orderID"`
	Former    dems.PlaceList `json:"formerPlaces"` // implied by the change; declared so that it isn't reported as unknown
	Split     bool           `json:"split"`
	Type      string         `json:"ticketType"`
	leaf
}

func (b *ticketBody) ticket() dems.Ticket {
	return dems.Ticket{
		Number: b.Number, CheckedIn: b.CheckedIn, Outside: b.Outside, Place: b.Place,
		Customer: b.Customer, OrderID: b.OrderID, Split: b.Split, TicketType: b.Type,
	}
}

// leaf implements extensible for a body that has no nested objects. Embedding it collects the body's unknown fields.
type leaf struct {
	Other otherMembers `json:",embed"`
}

func (b leaf) addOtherMembers(unknown *Unknown, at jsontext.Pointer) {
	unknown.addMembers(at, b.Other)
}

// heldState decodes the parameter state into Command.OnlyHeld. Its only value in a change is "held".
type heldState bool

// UnmarshalText accepts held.
func (s *heldState) UnmarshalText(text []byte) error {
	if string(text) != dems.Held.String() {
		return fmt.Errorf("%.40q is not a valid state for a request", text)
	}

	*s = true
	return nil
}

// extensible is a body that can have JSON fields that this version doesn't know. addOtherMembers adds them to unknown,
// given that at is the body's location in the document.
type extensible interface {
	addOtherMembers(unknown *Unknown, at jsontext.Pointer)
}

// addOtherMembersOfAll adds the unknown fields of bodies, the elements of the JSON array at list, to unknown.
func addOtherMembersOfAll[B extensible](unknown *Unknown, list jsontext.Pointer, bodies []B) {
	for i, body := range bodies {
		body.addOtherMembers(unknown, list.AppendToken(strconv.Itoa(i)))
	}
}

// convert calls of for each element of bodies, and returns the results. It returns nil if bodies is empty.
func convert[B, T any](bodies []B, of func(*B) T) (list []T) {
	for i := range bodies {
		list = append(list, of(&bodies[i]))
	}
	return list
}
