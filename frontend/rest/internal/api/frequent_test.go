package api

import (
	"encoding/json/v2"
	"reflect"
	"testing"
	"time"

	"dems"
	"dems/test/draw"
)

// AppendFrequent is a hand-written encoder for the most frequent responses: orders, bookings and cancellations. It has to
// produce the same JSON as the JSON library. The values are arbitrary; what matters is which fields are set.
func TestFrequentAnswersAreThoseOfTheLibrary(t *testing.T) {
	toronto, at := dems.City{'T', 'O', 'R'}, time.UnixMilli(1_900_000_000_120).UTC()
	// Two seat numbers of the form SECTION/ROW/SEAT, with characters that need escaping or are not ASCII.
	const places = `"Süd"/\/7,//東`
	short, _ := dems.ParseEventID("TORM100531")
	items := []dems.OrderItem{
		{Item: dems.Item{Event: dems.KeyOf("seminar", short), Seats: 100, Places: places}},
		{
			Item: dems.Item{Event: dems.KeyOf("play", dems.EventID{City: toronto, Name: "a"}), Seats: 2, Category: "box", Places: places},
			Tickets: []dems.Ticket{
				{Number: 1, Place: `"Süd"/\/7`},
				{Number: 1 << 60, Code: dems.TicketCode{0xff, 15: 7}, CheckedIn: at, Outside: true},
			},
		},
	}

	customer := dems.UserID{City: toronto, Role: dems.Customer, Name: "a|B"}
	// An order's tickets omit the fields that the order and its item already have. All other fields are set, including
	// any that are added in future.
	full := draw.FullOrder(t)
	ticket := &full.Items[0].Tickets[0]
	ticket.Event, ticket.Customer, ticket.By = dems.EventKey{}, dems.UserID{}, dems.UserID{}
	ticket.Category, ticket.OrderID = "", ""

	for _, result := range []dems.Result{
		{Outcome: dems.Held, Order: &full},
		{Outcome: dems.Booked, Customer: customer, Booking: items[0].Event, Party: draw.FullParty(t)},
		{Order: &dems.Order{ID: "A:1", Customer: customer, State: dems.Booked, Items: items, Revision: 7}},
		{Outcome: dems.Held, Order: &dems.Order{ID: "b", Customer: customer, State: dems.Held, Expires: at, Items: items[:1]}},
		{Outcome: dems.Released, Order: &dems.Order{ID: "c", Customer: customer, State: dems.Released}},
		{Outcome: dems.Booked, Customer: customer, Booking: items[0].Event},
		{Outcome: dems.Cancelled, Customer: customer, Booking: dems.EventKey{ID: short}},
		{
			Outcome: dems.Booked, Customer: customer, Booking: items[1].Event,
			Party: dems.Party{Seats: 2, Category: "box", OrderID: "a", Ticket: 812, Places: places, Apart: true},
		},
	} {
		op := dems.BookEvent
		if result.Order != nil {
			op = dems.PutOrder
		}

		text := AppendFrequent(nil, &result)
		library, err := json.Marshal(result.Body(op))
		if err != nil || !IsFrequent(op, &result) {
			t.Fatalf("%s is not frequent (%v)", text, err)
		}

		var got, want any // compare decoded values, because the library may write the fields in another order
		if json.Unmarshal(text, &got) != nil || json.Unmarshal(library, &want) != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got  %s\nwant %s", text, library)
		}
	}
}
