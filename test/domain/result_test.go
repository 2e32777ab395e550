package domain

import (
	"encoding/json"
	"reflect"
	"testing"

	"dems/test/draw"

	"pgregory.net/rapid"

	"dems"
)

func TestResultText(t *testing.T) {
	event := dems.EventKey{Type: dems.Seminar, ID: mustEventID(t, "TORM100519")}
	other := dems.EventKey{Type: dems.Conference, ID: mustEventID(t, "MTLA110519")}
	customer, _ := dems.ParseUserID("MTLC0001")
	view := dems.EventView{Key: event, Capacity: 3, Booked: 1}
	for _, test := range []struct {
		op     dems.Op
		result dems.Result
		want   string
	}{
		{dems.AddEvent, dems.Result{Outcome: dems.Created, Event: view}, "seminar/TORM100519 created with capacity 3."},
		{dems.AddEvent, dems.Result{Outcome: dems.Updated, Event: view}, "seminar/TORM100519 updated with capacity 3."},
		{dems.RemoveEvent, dems.Result{Outcome: dems.Removed, Event: view, Affected: make([]dems.Affected, 2)}, "seminar/TORM100519 removed; 2 bookings affected."},
		{dems.BookEvent, dems.Result{Outcome: dems.Booked, Booking: event, Customer: customer}, "Booked seminar/TORM100519 for MTLC0001."},
		{dems.CancelEvent, dems.Result{Outcome: dems.Cancelled, Booking: event, Customer: customer}, "Cancelled seminar/TORM100519 for MTLC0001."},
		{dems.SwapEvent, dems.Result{Outcome: dems.Swapped, Booking: other, Old: event, Customer: customer}, "Swapped seminar/TORM100519 for conference/MTLA110519 for MTLC0001."},
		{dems.ListEventAvailability, dems.Result{Events: make([]dems.EventView, 4)}, "4 events."},
		{dems.GetBookingSchedule, dems.Result{}, "0 bookings."},
		{dems.GetEvent, dems.Result{Event: view}, "seminar/TORM100519: 2 of 3 seats available."},
		{dems.GetBooking, dems.Result{Booking: event, Customer: customer}, "Booked seminar/TORM100519 for MTLC0001."},
		{dems.ListBookings, dems.Result{Event: view, Seats: make([]dems.Seat, 1)}, "1 bookings."},
		{dems.PreviewRemoval, dems.Result{Event: view, Affected: make([]dems.Affected, 2)}, "Removing seminar/TORM100519 would affect 2 bookings."},
		{dems.BookEvent, dems.Result{Code: dems.EventFull}, dems.EventFull.Advice()},
		{dems.Op(99), dems.Result{}, ""}, // no such operation
	} {
		if got := test.result.Text(&dems.Command{Op: test.op}); got != test.want {
			t.Errorf("%s: %q, want %q", test.op, got, test.want)
		}
	}
}

// TestResultTextNeedsNoEscaping shows that a JSON string can contain the text as it is, and that
// AppendText appends what Text returns.
func TestResultTextNeedsNoEscaping(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		command, result := draw.Command(t), draw.Result(t)
		// The command is random too, so every field that some operation's text shows has to be set.
		result.Event, result.Booking, result.Old = draw.EventView(t), draw.Event(t), draw.Event(t)
		result.Customer = draw.User(t, dems.Customer)
		text := result.Text(&command)
		quoted, err := json.Marshal(text)
		if err != nil || string(quoted) != `"`+text+`"` || text == "" && result.Code == dems.OK {
			t.Fatalf("%q is %s in JSON, %v", text, quoted, err)
		}
		if appended := string(result.AppendText([]byte("before "), &command)); appended != "before "+text {
			t.Fatalf("appended: %q, returned: %q", appended, text)
		}
	})
}

// TestCommandsAndResultsAsJSON shows that nothing is lost in their JSON form.
func TestCommandsAndResultsAsJSON(t *testing.T) {
	type both struct {
		Command dems.Command
		Result  dems.Result
	}
	rapid.Check(t, func(t *rapid.T) {
		want := both{draw.Command(t), draw.Result(t)}
		text, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		var got both
		if err := json.Unmarshal(text, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s is read as %+v, %v", text, got, err)
		}
	})
}

// TestOutcomes pins the numbers of the outcomes, because stored results contain them. The last is the first unused one.
func TestOutcomes(t *testing.T) {
	for number, want := range []string{
		"", "created", "updated", "removed", "booked", "cancelled", "swapped", "rebooked",
		"held", "released", "waiting", "left", "checkedIn", "undone", "replaced", "checkedOut", "reseated", "erased",
		"retyped", "unknown",
	} {
		if got := dems.Outcome(number).String(); got != want {
			t.Errorf("outcome %d is %q, want %q", number, got, want)
		}
	}
}

func mustEventID(t *testing.T, text string) dems.EventID {
	t.Helper()
	id, ok := dems.ParseEventID(text)
	if !ok {
		t.Fatalf("%s is not an event ID", text)
	}
	return id
}
