package api

import (
	"bytes"
	"encoding/json/v2"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dems"
	"dems/test/draw"
)

// drawSchedule generates a random result like those from the nodes, with every field that a schedule shows. full is a
// ticket with all of its fields set. The values are arbitrary; what matters is which fields are set.
func drawSchedule(t *rapid.T, full dems.Ticket) dems.Result {
	toronto, at := dems.City{'T', 'O', 'R'}, time.UnixMilli(1_900_000_000_120).UTC()
	result := dems.Result{Customer: dems.UserID{City: toronto, Role: dems.Customer, Name: "a|B"}}
	word := rapid.SampledFrom([]string{"", "a", "b"}) // so few that tickets often share a category or an order
	sometimes := func() bool { return rapid.Bool().Draw(t, "has") }

	for day := range uint8(rapid.IntRange(0, 6).Draw(t, "events")) {
		date := dems.Date{Year: 31, Month: 5, Day: 1 + day}
		event := dems.KeyOf("seminar", dems.EventID{City: toronto, Slot: dems.Morning, Date: date})
		if sometimes() {
			event = dems.KeyOf("play", dems.EventID{City: toronto, Name: date.String()})
		}

		if sometimes() {
			caption := dems.Caption{
				Title: rapid.String().Draw(t, "title"), Venue: rapid.String().Draw(t, "venue"),
				StartTime: dems.NewTimeOfDay(0, 0), EndTime: dems.NewTimeOfDay(9, 30), Date: date, EndDate: date,
			}
			if fields := reflect.TypeOf(caption).NumField(); fields != 6 {
				t.Fatalf("a caption has %d fields: give the new one a value here", fields)
			}
			result.Captions = append(result.Captions, dems.EventCaption{Event: event, Caption: caption})
		}
		if sometimes() {
			result.Holds = append(result.Holds, dems.Hold{Customer: result.Customer, Event: event, Expires: at})
			result.Waits = append(result.Waits, dems.Wait{Customer: result.Customer, Event: event, Position: 2})
		}

		if sometimes() { // the customer only holds or waits
			continue
		}
		result.Bookings = append(result.Bookings, event)
		for number := range uint64(rapid.IntRange(1, 3).Draw(t, "tickets")) {
			var ticket dems.Ticket
			if sometimes() {
				ticket = full
				ticket.Customer, ticket.By = dems.UserID{}, dems.UserID{} // no schedule has them
				ticket.Outside = sometimes()
			}
			ticket.Number, ticket.Event = number+1, event
			ticket.Category, ticket.OrderID = word.Draw(t, "category"), word.Draw(t, "order")
			// A seat number is SECTION/ROW/SEAT. The last one has characters that need escaping or are not ASCII.
			ticket.Place = rapid.SampledFrom([]string{"", "//1", `"Süd"/\/東`}).Draw(t, "place")
			result.Tickets = append(result.Tickets, ticket)
		}
	}
	return result
}

// WriteSchedule is a hand-written encoder, which has to produce the same JSON as the JSON library.
func TestSchedulesAreThoseOfTheLibrary(t *testing.T) {
	full := draw.FullTicket(t)
	rapid.Check(t, func(t *rapid.T) {
		result := drawSchedule(t, full)
		var text bytes.Buffer
		if err := WriteSchedule(&text, nil, &result); err != nil {
			t.Fatal(err)
		}
		library, err := json.Marshal(result.Body(dems.GetBookingSchedule))
		if err != nil {
			t.Fatal(err)
		}

		var got, want any // compare decoded values, because the library may write the fields in another order
		if json.Unmarshal(text.Bytes(), &got) != nil || json.Unmarshal(library, &want) != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got  %s\nwant %s", &text, library)
		}
	})
}
