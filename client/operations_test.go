package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/client"
)

// TestEveryOperation executes each operation and checks the requests and the results.
func TestEveryOperation(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	ctx := t.Context()
	seminar, later := eventKey(t, dems.Seminar, "TORM100519"), eventKey(t, dems.Seminar, "TORA100519")
	conference := eventKey(t, dems.Conference, "TORE100519")
	customer := userID(t, "MTLC0001")
	revisions := make(map[dems.EventKey]uint64) // each addEvent takes the next one
	view := func(key dems.EventKey, booked uint32) dems.EventBody {
		return dems.EventBody{
			ID: key.ID, Type: key.Type, City: key.ID.City, Capacity: 3, Booked: booked, Available: 3 - booked, Revision: revisions[key],
		}
	}
	oneSeat := dems.Party{Seats: 1}
	for i, event := range []dems.EventKey{seminar, later, conference} {
		revisions[event] = uint64(i + 1)
		added, err := s.AddEvent(ctx, event, 3)
		check(t, err, dems.Created, added.Outcome)
		check(t, err, view(event, 0), added.Event)
	}
	revisions[seminar] = 4
	updated, err := s.AddEvent(ctx, seminar, 3)
	check(t, err, dems.Updated, updated.Outcome)
	booked, err := s.BookEvent(ctx, customer, seminar)
	check(t, err, dems.BookingBody{Customer: customer, ID: seminar.ID, Type: seminar.Type, Party: dems.Party{Seats: 1, Ticket: 1}},
		booked.Booking)
	check(t, err, dems.Booked, booked.Outcome)
	single, err := s.GetEvent(ctx, seminar)
	check(t, err, view(seminar, 1), single.Event)
	shown, err := s.GetBooking(ctx, customer, dems.EventKey{ID: seminar.ID})
	check(t, err, 1, len(*shown.Booking.Tickets))
	tickets := &[]dems.TicketBody{{Number: 1, Code: (*shown.Booking.Tickets)[0].Code}}
	check(t, err, dems.BookingBody{Customer: customer, ID: seminar.ID, Type: seminar.Type, Party: oneSeat, Tickets: tickets}, shown.Booking)
	bookings, err := s.ListBookings(ctx, seminar, 0, 1)
	check(t, err, []dems.BookingBody{{Customer: customer, Party: dems.Party{Ticket: 1}}}, bookings.Bookings)
	preview, err := s.PreviewRemoval(ctx, seminar, dems.Rebook)
	moved := dems.AffectedBody{
		Customer: customer, Outcome: dems.Rebooked, ID: later.ID, Party: oneSeat, Tickets: &[]uint64{1}, Used: new(uint32),
	}
	check(t, err, []dems.AffectedBody{moved}, preview.Affected)
	listed, err := s.ListEventAvailability(ctx, dems.Seminar)
	check(t, err, []dems.EventBody{view(seminar, 1), view(later, 0)}, listed.Events)
	check(t, err, dems.Seminar, listed.Type)
	schedule, err := s.GetBookingSchedule(ctx, customer)
	check(t, err, []dems.BookingBody{{ID: seminar.ID, Type: seminar.Type, City: seminar.ID.City, Party: oneSeat, Tickets: tickets}},
		schedule.Bookings)
	check(t, err, customer, schedule.Customer)
	swapped, err := s.SwapEvent(ctx, customer, conference, seminar)
	check(t, err, dems.BookingBody{ID: seminar.ID, Type: seminar.Type}, swapped.Old)
	check(t, err, dems.BookingBody{ID: conference.ID, Type: conference.Type, Party: dems.Party{Seats: 1, Ticket: 2}}, swapped.New)
	check(t, err, dems.Swapped, swapped.Outcome)
	cancelled, err := s.CancelEvent(ctx, customer, dems.EventKey{ID: conference.ID})
	check(t, err, dems.Cancelled, cancelled.Outcome)
	check(t, err, dems.Conference, cancelled.Booking.Type)
	booked, err = s.BookEvent(ctx, customer, seminar)
	check(t, err, dems.Booked, booked.Outcome)
	removed, err := s.RemoveEvent(ctx, seminar, dems.Rebook)
	moved.Ticket, moved.Tickets = 3, &[]uint64{3}
	check(t, err, []dems.AffectedBody{moved}, removed.Affected)
	check(t, err, view(seminar, 1), removed.Event)
	removed, err = s.RemoveEvent(ctx, later, dems.CancelBookings)
	check(t, err, []dems.AffectedBody{{
		Customer: customer, Outcome: dems.Cancelled, Party: oneSeat, Tickets: &[]uint64{3}, Cause: dems.NoTarget, Used: new(uint32),
	}}, removed.Affected)

	want := []string{
		"PUT /v1/events/seminar/TORM100519", "PUT /v1/events/seminar/TORA100519", "PUT /v1/events/conference/TORE100519",
		"PUT /v1/events/seminar/TORM100519", "POST /v1/customers/MTLC0001/bookings", "GET /v1/events/seminar/TORM100519",
		"GET /v1/customers/MTLC0001/bookings/TORM100519", "GET /v1/events/seminar/TORM100519/bookings?limit=1&after=0",
		"GET /v1/events/seminar/TORM100519/removal?bookings=rebook",
		"GET /v1/events/seminar", "GET /v1/customers/MTLC0001/bookings", "POST /v1/customers/MTLC0001/swaps",
		"DELETE /v1/customers/MTLC0001/bookings/TORE100519", "POST /v1/customers/MTLC0001/bookings",
		"DELETE /v1/events/seminar/TORM100519?bookings=rebook", "DELETE /v1/events/seminar/TORA100519?bookings=cancel",
	}
	var got []string
	keys := make(map[string]bool)
	for _, request := range s.frontEnds[0].Requests() {
		got = append(got, request.Method+" "+request.Path)
		if (request.Key == "") != (request.Method == "GET") || keys[request.Key] && request.Key != "" {
			t.Errorf("%s %s has key %q", request.Method, request.Path, request.Key)
		}
		keys[request.Key] = true
	}
	if difference := cmp.Diff(want, got); difference != "" {
		t.Errorf("requests:\n%s", difference)
	}
}

// check compares two values. After an error, it ends the test.
func check[T any](t *testing.T, err error, want, got T) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	if difference := cmp.Diff(want, got); difference != "" {
		t.Error(difference)
	}
}

func TestCancelSendsTheTypeIfGiven(t *testing.T) {
	s := start(t, "TORC0001", 1, nil)
	_, err := s.CancelEvent(t.Context(), userID(t, "TORC0001"), eventKey(t, dems.TradeShow, "TORM100519"))
	wantError(t, err, dems.NotBooked)
	if got, want := s.frontEnds[0].Requests()[0].Path, "/v1/customers/TORC0001/bookings/TORM100519?eventType=tradeshow"; got != want {
		t.Errorf("path %s, want %s", got, want)
	}
}

func TestRepliesCarrySequenceVotesKeyAndBody(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	event := eventKey(t, dems.Seminar, "TORM100519")
	first, err := s.Do(t.Context(), dems.Command{Op: dems.AddEvent, Event: event, Capacity: 3, Key: "my-key"})
	if err != nil {
		t.Fatal(err)
	}
	if first.Sequence == 0 || first.Agreeing != 3 || first.Asked != 3 || first.Replayed || first.Key != "my-key" || first.Endpoint != s.frontEnds[0].URL {
		t.Errorf("reply %+v", first.Reply)
	}
	if !json.Valid(first.Body) {
		t.Errorf("body %q", first.Body)
	}
	again, err := s.Do(t.Context(), dems.Command{Op: dems.AddEvent, Event: event, Capacity: 3, Key: "my-key"})
	if err != nil {
		t.Fatal(err)
	}
	if !again.Replayed || again.Outcome != dems.Created || again.Sequence != first.Sequence {
		t.Errorf("the same key gives %+v", again)
	}
	_, err = s.Do(t.Context(), dems.Command{Op: dems.AddEvent, Event: event, Capacity: 4, Key: "my-key"})
	wantError(t, err, dems.IdempotencyKeyReused)
}

func TestRefusalsCarryStatusAndDetail(t *testing.T) {
	s := start(t, "TORC0001", 1, nil)
	_, err := s.BookEvent(t.Context(), userID(t, "TORC0001"), eventKey(t, dems.Seminar, "TORM100519"))
	failed := wantError(t, err, dems.EventNotFound)
	if failed.Status != 404 || failed.Detail != dems.EventNotFound.Advice() || failed.Sequence == 0 || failed.Key == "" || !json.Valid(failed.Body) {
		t.Errorf("%+v", failed)
	}
	if len(s.frontEnds[0].Requests()) != 1 {
		t.Error("a refused request was sent again")
	}
}

func TestRefusalNamesTheWrongParameter(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	event, customer := eventKey(t, dems.Seminar, "TORM100519"), userID(t, "TORC0001")
	for want, command := range map[string]dems.Command{
		"place must be a single seat number": {Op: dems.ReseatTicket, Event: event, Party: dems.Party{Ticket: 1}, Place: "7"},
		"fromOrder must identify another order": {
			Op: dems.PutOrder, Customer: customer, Party: dems.Party{OrderID: "cart"},
			Items: &[]dems.Item{{Event: event, Seats: 1}}, FromOrder: &dems.OrderKey{Customer: customer},
		},
	} {
		if _, err := s.Do(t.Context(), command); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", command.Op, err, want)
		}
	}
}

// TestMalformedParametersAreNotSent shows that the client refuses parameters that would change the
// URL or are certain to be refused.
func TestMalformedParametersAreNotSent(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	event := eventKey(t, dems.Seminar, "TORM100519")
	customer, manager := userID(t, "TORC0001"), userID(t, "TORM0001")
	noType, noID := dems.EventKey{ID: event.ID}, dems.EventKey{Type: dems.Seminar}
	tooLarge := customer
	tooLarge.Number = 10000
	type call func(context.Context) error
	for name, test := range map[string]struct {
		want dems.Code
		call call
	}{
		"add without ID":        {dems.InvalidEventID, func(ctx context.Context) error { _, err := s.AddEvent(ctx, noID, 1); return err }},
		"add without type":      {dems.InvalidEventType, func(ctx context.Context) error { _, err := s.AddEvent(ctx, noType, 1); return err }},
		"capacity 0":            {dems.InvalidCapacity, func(ctx context.Context) error { _, err := s.AddEvent(ctx, event, 0); return err }},
		"capacity above":        {dems.InvalidCapacity, func(ctx context.Context) error { _, err := s.AddEvent(ctx, event, 1_000_001); return err }},
		"remove without type":   {dems.InvalidEventType, func(ctx context.Context) error { _, err := s.RemoveEvent(ctx, noType, 0); return err }},
		"show without ID":       {dems.InvalidEventID, func(ctx context.Context) error { _, err := s.GetEvent(ctx, noID); return err }},
		"list without type":     {dems.InvalidEventType, func(ctx context.Context) error { _, err := s.ListEventAvailability(ctx, 0); return err }},
		"book for a manager":    {dems.InvalidUserID, func(ctx context.Context) error { _, err := s.BookEvent(ctx, manager, event); return err }},
		"book for number 10000": {dems.InvalidUserID, func(ctx context.Context) error { _, err := s.BookEvent(ctx, tooLarge, event); return err }},
		"book without type":     {dems.InvalidEventType, func(ctx context.Context) error { _, err := s.BookEvent(ctx, customer, noType); return err }},
		"schedule of nobody":    {dems.InvalidUserID, func(ctx context.Context) error { _, err := s.GetBookingSchedule(ctx, dems.UserID{}); return err }},
		"cancel without ID":     {dems.InvalidEventID, func(ctx context.Context) error { _, err := s.CancelEvent(ctx, customer, noID); return err }},
		"swap without old":      {dems.InvalidEventID, func(ctx context.Context) error { _, err := s.SwapEvent(ctx, customer, event, noID); return err }},
		"swap without new type": {dems.InvalidEventType, func(ctx context.Context) error { _, err := s.SwapEvent(ctx, customer, noType, event); return err }},
		"key with a line feed": {dems.InvalidIdempotencyKey, func(ctx context.Context) error {
			_, err := s.Do(ctx, dems.Command{Op: dems.AddEvent, Event: event, Capacity: 1, Key: "a\nb"})
			return err
		}},
		"log of no city":         {dems.MalformedRequest, func(ctx context.Context) error { _, err := s.CityLog(ctx, dems.City{}, 0); return err }},
		"log of a lower-case ID": {dems.MalformedRequest, func(ctx context.Context) error { _, err := s.CityLog(ctx, dems.City{'.', '.', '/'}, 0); return err }},
	} {
		err := test.call(t.Context())
		failed, ok := errors.AsType[*client.Error](err)
		if !ok || failed.Code != test.want || failed.Status != 0 || failed.Detail == "" {
			t.Errorf("%s: %v, want %s", name, err, test.want)
		}
	}
	if requests := s.frontEnds[0].Requests(); len(requests) != 0 {
		t.Errorf("sent %v", requests)
	}
}
