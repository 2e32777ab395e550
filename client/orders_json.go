package client

import (
	"fmt"
	"strconv"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"dems"
)

// orderBody is an order in a change.
type orderBody struct {
	ID       string       `json:"orderID"`
	Customer dems.UserID  `json:"customerID"`
	State    dems.Outcome `json:"state"`
	Expires  time.Time    `json:"expires"`
	Items    []itemBody   `json:"items"`
	Revision uint64       `json:"revision"`
	Other    otherMembers `json:",embed"`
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
	Type     typeName       `json:"eventType"`
	ID       dems.EventID   `json:"eventID"`
	Seats    uint32         `json:"seats"`
	Category string         `json:"category"`
	Tickets  []ticketBody   `json:"tickets"`
	Places   dems.PlaceList `json:"places"`
	Apart    bool           `json:"apart"`
	Split    bool           `json:"split"`
	Former   dems.PlaceList `json:"formerPlaces"`
	Other    otherMembers   `json:",embed"`
}

func (b *itemBody) item() dems.Item {
	return dems.Item{Event: b.Type.key(b.ID), Seats: b.Seats, Category: b.Category, Places: b.Places, Apart: b.Apart}
}

func (b *itemBody) orderItem() dems.OrderItem {
	return dems.OrderItem{
		Item: b.item(), Tickets: convert(b.Tickets, (*ticketBody).ticket), Split: b.Split, FormerPlaces: b.Former,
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
	Former    dems.PlaceList `json:"formerPlaces"` // follows from the change
	Other     otherMembers   `json:",embed"`
}

func (b *ticketBody) ticket() dems.Ticket {
	return dems.Ticket{
		Number: b.Number, CheckedIn: b.CheckedIn, Outside: b.Outside, Place: b.Place,
		Customer: b.Customer, OrderID: b.OrderID,
	}
}

func (b ticketBody) addOtherMembers(unknown *Unknown, at jsontext.Pointer) {
	unknown.addMembers(at, b.Other)
}

// heldState is the parameter state, which has one value.
type heldState bool

// UnmarshalText accepts held.
func (s *heldState) UnmarshalText(text []byte) error {
	if string(text) != dems.Held.String() {
		return fmt.Errorf("%.40q is not a state that a request can name", text)
	}

	*s = true
	return nil
}

// extensible is a body that may have members which this version does not know.
type extensible interface {
	addOtherMembers(unknown *Unknown, at jsontext.Pointer)
}

// addOtherMembersOfAll adds the unknown members of the elements of a list.
func addOtherMembersOfAll[B extensible](unknown *Unknown, list jsontext.Pointer, bodies []B) {
	for i, body := range bodies {
		body.addOtherMembers(unknown, list.AppendToken(strconv.Itoa(i)))
	}
}

// convert returns what a function makes of each body, or nil if there is none.
func convert[B, T any](bodies []B, of func(*B) T) (list []T) {
	for i := range bodies {
		list = append(list, of(&bodies[i]))
	}
	return list
}
