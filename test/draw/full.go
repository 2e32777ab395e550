package draw

import (
	"encoding"
	"iter"
	"reflect"
	"testing"
	"time"

	"dems"
)

// The functions in this file return records in which every field is set, so that tests can find a field that gets lost.
// A new flag, number, string or time gets a value automatically. No real record has all its fields set.

// fullTime is the value of every time.
var fullTime = time.UnixMilli(1_900_000_000_120).UTC()

// FullEvent returns an event in which every field is set.
func FullEvent(t testing.TB) dems.EventView {
	command, err := Cities.Parse(ExtendedRequest(dems.AddEvent))
	if err != nil {
		t.Fatal(err)
	}

	// Only an event with a custom ID stores a date.
	key := dems.KeyOf("play", dems.EventID{City: command.Event.ID.City, Name: "hamlet"})
	return Filled(t, dems.EventView{
		Key: key, Capacity: 9, Booked: 3, CheckedIn: 2, Details: &command.Patch.Details,
		ByCategory: &dems.ByCategory{{}},
	})
}

// FullTicket returns a ticket in which every field is set.
func FullTicket(t testing.TB) dems.Ticket {
	example := Example(t, dems.BookEvent)
	return Filled(t, dems.Ticket{
		Code: dems.TicketCode{0xff, 15: 7}, Event: example.Event, Customer: example.Customer, By: example.By,
		Place: "Stalls/A/1",
	})
}

// FullItem returns an item in which every field is set.
func FullItem(t testing.TB) dems.Item {
	return Filled(t, dems.Item{
		Event: Example(t, dems.BookEvent).Event, Seats: 2, Places: "Stalls/A/1,Stalls/A/3",
		TicketTypes: dems.NewTicketTypes("Adult", "Child"),
	})
}

// FullOrder returns an order in which every field is set, also in its item and its ticket.
func FullOrder(t testing.TB) dems.Order {
	item := dems.OrderItem{Item: FullItem(t), Tickets: []dems.Ticket{FullTicket(t)}, FormerPlaces: "Stalls/A/2"}
	return Filled(t, dems.Order{Customer: item.Tickets[0].Customer, State: dems.Held, Items: []dems.OrderItem{item}})
}

// FullParty returns a party in which every field is set.
func FullParty(t testing.TB) dems.Party {
	item := FullItem(t)
	return Filled(t, dems.Party{Seats: item.Seats, Places: item.Places, TicketTypes: item.TicketTypes})
}

// Filled returns record with a value in every field that is zero. It fails the test if it cannot invent one.
func Filled[T any](t testing.TB, record T) T {
	t.Helper()
	for name, value := range Fields(&record) {
		switch {
		case !value.IsZero():
		case value.Kind() == reflect.Bool:
			value.SetBool(true)
		case value.CanUint():
			value.SetUint(1)
		case value.CanInt():
			value.SetInt(1)
		case value.Type() == reflect.TypeFor[string]():
			value.SetString("text")
		case value.Type() == reflect.TypeFor[time.Time]():
			value.Set(reflect.ValueOf(fullTime))
		default:
			t.Fatalf("%s has no value in the example; give it one in test/draw/full.go", name)
		}
	}
	return record
}

// Fields yields the fields of the struct that record points to, with names such as "Order.Expires". The values can be
// set. A field that holds other records, such as Order.Items, is followed by the fields of those.
func Fields(record any) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) { yieldFields(reflect.ValueOf(record), yield) }
}

func yieldFields(value reflect.Value, yield func(string, reflect.Value) bool) (more bool) {
	switch value.Kind() {
	case reflect.Pointer:
		return yieldFields(value.Elem(), yield)
	case reflect.Slice:
		for _, element := range value.Seq2() {
			if !yieldFields(element, yield) {
				return false
			}
		}
	case reflect.Struct:
		if _, isText := value.Interface().(encoding.TextMarshaler); isText { // an ID, a date or a time is one value
			return true
		}
		for field, inner := range value.Fields() {
			if !field.Anonymous && !yield(value.Type().Name()+"."+field.Name, inner) {
				return false
			}
			if !yieldFields(inner, yield) {
				return false
			}
		}
	}
	return true
}
