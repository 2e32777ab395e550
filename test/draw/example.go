package draw

import (
	"fmt"
	"testing"

	"dems"
	"dems/internal/field"
)

// ExampleRequest returns a request for an operation in which every parameter has a canonical value
// other than its default, except for what Command.Extensions reports. Of code, ticket and all it has the code.
func ExampleRequest(op dems.Op) dems.Request {
	r := dems.Request{
		Op: op.String(), By: "TORM0001", CustomerID: "MTLC0002",
		EventID: "TORM100519", EventType: "seminar",
		NewEventID: "MTLA110519", NewEventType: "conference",
		OldEventID: "OTWE120519", OldEventType: "tradeshow",
		Capacity: "3", Bookings: "cancel", Limit: "7", After: "16", Seconds: "90", Label: "Talks & <more>",
		OrderID: "Cart:7|a", Items: `[{"eventType":"seminar","eventID":"TORM100519","seats":2,"category":"stalls"}]`,
		HoldSeconds: "120", Ticket: "812", Code: "AEBAGBAFAYDQQCIKBMGA2DQPCA",
		PlanID: "TOR:main", Name: `Main "hall"`, Place: `"Süd"/A/7`, Exchange: "true", TicketType: `Élève "A"`,
		Rows: `[{"section":"Stalls","row":"A","category":"stalls","places":"1-3","rank":2}]`,
	}
	if op.Parameters().Has(dems.ParamCode) {
		r.Ticket = ""
	}
	return r
}

// Example returns the command of ExampleRequest.
func Example(t testing.TB, op dems.Op) dems.Command {
	t.Helper()

	command, err := Cities.Parse(ExampleRequest(op))
	if err != nil {
		t.Fatalf("draw.ExampleRequest for operation %d (%s) is refused: %v", op, op, err)
	}
	return command
}

// ExtendedRequest is ExampleRequest with all details, preconditions and a target.
// No event meets its preconditions.
func ExtendedRequest(op dems.Op) dems.Request {
	r := ExampleRequest(op)
	r.Title = `Café "Zoë"; 東京`
	r.Venue = "<Hall 1>"
	r.Description = "One line,\nand another."
	r.StartTime, r.EndTime = "09:00", "11:30"
	r.OfferSeconds = "300"
	r.Opens, r.Closes = "2019-01-01T10:00:00Z", "2019-05-10T08:30:00.5Z"
	r.IfMatch, r.IfNoneMatch = "7", "*"
	r.Seats = "2"
	r.Category = "stalls"
	r.State = "held"
	r.Bookings, r.To = "rebook", "conference/TORA110519"
	r.Version, r.OverLimit = "815", "true"
	r.UnlistedTypes = "true"
	r.ScannedAt, r.CheckedIn = "2019-05-10T08:45:00.25Z", "2019-05-10T08:45:00.25Z"
	r.PassedAt = "2019-05-10T08:50:00.5Z"
	r.Places, r.Apart = `["Stalls/A/1","Stalls/A/2"]`, "true"
	r.SeatTypes = `["Adult",null]`
	r.FromOrder = `{"customerID":"MTLC0003","orderID":"guest-cart"}`
	r.Drawing = `{"positions":[[-25,0],[0,3],[25,0]],"shapes":[{"kind":"text","at":[0,-50],"height":16,"rotation":-5,"text":"<Stage>"},` +
		`{"kind":"polygon","at":[1,2],"points":[[0,0],[9,9]],"border":"#000000"},` +
		`{"kind":"ellipse","at":[0,0],"width":4,"height":2,"color":"#ffeedd"}],"categories":{"stalls":{"label":"Stalls","color":"#112233"}}}`

	for n, row := range field.Table[field.First:] {
		*r.Field(dems.Parameter(row.Parameter)) = map[field.Kind]string{
			field.Text: "é", field.TimeOfDay: "10:15", field.Instant: fmt.Sprintf("%d-01-01T00:00:00Z", 2020+n),
			field.Number: "1", field.Day: "2019-05-10", field.Quotas: "stalls=3,student=1", field.Switch: "true",
			field.PlanID: "TOR:main", field.Places: "Stalls/A/1-2,Stalls/A/3", field.Names: `["Adult","=1+1, <b>"]`,
		}[row.Kind]
	}
	return r
}
