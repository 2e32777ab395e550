package domain

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dems"
	"dems/client"
	"dems/test/draw"
)

// A change that gives an event a new revision shows the capacity, even if its operation has no such parameter. getEvent
// only stands in for such an operation.
func TestRevisedEventShowsItsCapacity(t *testing.T) {
	change := dems.Change{Command: draw.Example(t, dems.GetEvent), Outcome: dems.Updated, Revision: 2}
	change.Capacity = 6

	if text := change.AppendJSON(nil, nil); !bytes.Contains(text, []byte(`"capacity":6,`)) {
		t.Errorf("an operation without the parameter capacity is shown as %s", text)
	}
}

// A position in the change feed is the log index, a dot, and the number of the change within that entry, which has 32
// bits. Only the start, "0", may lack the dot.
func TestPositions(t *testing.T) {
	for text, want := range map[string]dems.Position{
		"0": {}, "0.0": {}, "812.0": {Index: 812}, " 812.17\n": {Index: 812, Offset: 17},
	} {
		got, ok := dems.ParsePosition(text)
		again, _ := dems.ParsePosition(got.String())
		if !ok || got != want || again != want {
			t.Errorf("%q is %v (%v), and then %v; want %v", text, got, ok, again, want)
		}
	}

	for _, text := range []string{"", "812", "812.", ".17", "1.2.3", "-1.0", "+1.0", "1.-1", "1,5", "1.4294967296"} {
		if got, ok := dems.ParsePosition(text); ok {
			t.Errorf("%q is read as %v", text, got)
		}
	}

	if (dems.Position{Index: 9, Offset: 10}).Compare(dems.Position{Index: 9, Offset: 9}) <= 0 {
		t.Error("9.10 does not follow 9.9")
	}
}

// exampleChanges are as the feed shows them. "secret" marks values that the customer MTLC0001 must not see.
var exampleChanges = map[string]string{
	"details": `{"id":"7.0","time":"2031-01-02T03:04:05.678Z","op":"addEvent","by":"TORM0001","key":"a\"b\\",` +
		`"eventID":"TORM100531","eventType":"seminar","capacity":3,"title":"<Ü>\"","venue":null,"ifMatch":"4",` +
		`"outcome":"updated","revision":5,"effects":[{"customerID":"MTLC0001","eventID":"TORM100531",` +
		`"eventType":"seminar","outcome":"held","reason":"waitlist","expires":"2031-01-02T03:05:05Z"}]}`,
	"removal": `{"id":"812.17","time":"2031-01-02T03:04:05Z","op":"removeEvent","by":"TORM0001","key":"secret",` +
		`"eventID":"TORM100531","eventType":"seminar","bookings":"rebook","outcome":"removed","affected":[` +
		`{"customerID":"MTLC0001","outcome":"rebooked","eventID":"TORA100531"},` +
		`{"customerID":"OTWC0002","outcome":"cancelled"}]}`,
	"swap": `{"id":"9.1","time":"2031-01-02T03:04:05Z","op":"swapEvent","by":"OTWC0002","key":"secret",` +
		`"customerID":"OTWC0002","newEventID":"OTWE110531","newEventType":"conference","oldEventID":"TORM100531",` +
		`"oldEventType":"seminar","outcome":"swapped","effects":[{"customerID":"MTLC0001","eventID":"TORM100531",` +
		`"eventType":"seminar","outcome":"booked","reason":"waitlist"}]}`,
	"hold": `{"id":"9.2","time":"2031-01-02T03:04:05Z","op":"holdSeat","by":"MTLC0001","key":"own",` +
		`"customerID":"MTLC0001","eventID":"TORM100531","eventType":"seminar","seconds":60,"outcome":"held",` +
		`"expires":"2031-01-02T03:05:05Z"}`,
	"transfer": `{"id":"9.4","time":"2031-01-02T03:04:05Z","op":"replaceTicket","by":"TORS:web","key":"secret",` +
		`"customerID":"OTWC0002","eventID":"TORM100531","eventType":"seminar","orderID":"secret","seats":1,"ticket":9,` +
		`"outcome":"replaced","place":"S/A/1","replaced":{"ticket":3,"customerID":"MTLC0001"}}`,
	"expiry": `{"id":"9.3","time":"2031-01-02T03:04:05Z","op":"expireHold","customerID":"OTWC0002",` +
		`"eventID":"TORM100531","eventType":"seminar","outcome":"released"}`,
}

func exampleChange(t *testing.T, name string) *dems.Change {
	change, err := client.ParseChange([]byte(exampleChanges[name]))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return &change
}

func TestChangesInJSON(t *testing.T) {
	for name, want := range exampleChanges {
		// AppendJSON hands parts of a long change to the callback, which may write them out and reuse the buffer.
		var spilled bytes.Buffer
		rest := exampleChange(t, name).AppendJSON(nil, func(part []byte) []byte {
			spilled.Write(part)
			return part[:0]
		})

		if got := spilled.String() + string(rest); got != want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, want)
		}
	}
}

func TestCustomersSeeNothingOfOthers(t *testing.T) {
	customer, _ := dems.ParseUserID("MTLC0001")
	for name := range exampleChanges {
		change := exampleChange(t, name)
		seen := change.SeenBy(customer)
		text := string(seen.AppendJSON(nil, nil))

		// The other customer and the event that they swapped to, others' keys and order IDs, and a manager's
		// precondition.
		for _, hidden := range []string{"OTW", "secret", "conference", "ifMatch"} {
			if strings.Contains(text, hidden) {
				t.Errorf("%s shows %s: %s", name, hidden, text)
			}
		}
		if own := strings.Count(exampleChanges[name], "MTLC0001"); strings.Count(text, "MTLC0001") != own {
			t.Errorf("%s hides the customer's own seats: %s", name, text)
		}
		if string(change.AppendJSON(nil, nil)) != exampleChanges[name] {
			t.Errorf("%s was changed for everybody", name)
		}
	}

	if seen := exampleChange(t, "hold").SeenBy(customer); seen.Key != "own" {
		t.Errorf("the customer's own key is %q", seen.Key)
	}
}

// All parts of a filter have to match the same seat. In the swap, for example, MTLC0001 gets a seat at TORM100531, and
// has nothing to do with OTWE110531. The city is that of the event.
func TestChangeFilters(t *testing.T) {
	for _, c := range []struct {
		change, city, eventType, id, customer string
		want                                  bool
	}{
		{change: "expiry", want: true},
		{change: "swap", city: "TOR", want: true},
		{change: "swap", city: "OTW", want: true},
		{change: "swap", city: "MTL"},
		{change: "swap", city: "OTW", eventType: "seminar"},
		{change: "swap", customer: "MTLC0001", id: "TORM100531", want: true},
		{change: "swap", customer: "MTLC0001", id: "OTWE110531"},
		{change: "removal", id: "TORA100531", want: true},
		{change: "removal", customer: "OTWC0002", id: "TORM100531", want: true},
		{change: "removal", customer: "OTWC0002", id: "TORA100531"},
		{change: "removal", customer: "OTWC0003"},
	} {
		var filter dems.ChangeFilter
		filter.City, _ = dems.ParseCity(c.city)
		filter.Type, _ = dems.ParseEventType(c.eventType)
		filter.ID, _ = dems.ParseEventID(c.id)
		filter.Customer, _ = dems.ParseUserID(c.customer)

		if got := filter.Matches(exampleChange(t, c.change)); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestExportLinesAreReadBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seat := dems.ExportLine{Event: dems.EventView{Key: draw.Event(t)}, Customer: draw.User(t, dems.Customer)}
		booking, hold, wait := seat, seat, seat
		booking.Kind = dems.ExportBooking
		hold.Kind, hold.Expires, hold.Offer = dems.ExportHold, time.UnixMilli(1e12+1).UTC(), true // any time with milliseconds
		wait.Kind, wait.Position = dems.ExportWait, 7

		placed := booking
		placed.Party, placed.Revision = dems.Party{Seats: 1, OrderID: "a", Places: `"S"/A/1`}, 5
		placed.Tickets = &[]dems.Ticket{{Number: 3, CheckedIn: hold.Expires, Outside: true, Place: `"S"/A/1`}}
		plan := dems.ExportLine{Kind: dems.ExportPlan, Plan: &dems.Plan{
			ID: "TOR:main", Name: "<Ü>", Rows: []dems.PlanRow{{Section: `"S"`, Row: "A", Category: "a", Places: "1-3", Rank: 2}},
		}}

		event := dems.ExportLine{Kind: dems.ExportEvent, Event: draw.EventView(t)}
		event.Event.ByCategory, event.Event.Withheld = nil, 0 // they follow from the other lines
		for _, line := range []dems.ExportLine{event, booking, hold, wait, placed, plan} {
			text := line.AppendJSON(nil)
			again, err := client.ParseExportLine(text)
			if err != nil || !reflect.DeepEqual(again, line) {
				t.Fatalf("%s is read as %+v, %v", text, again, err)
			}
		}
	})
}
