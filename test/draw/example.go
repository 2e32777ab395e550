package draw

import (
	"testing"

	"dems"
)

// ExampleRequest returns a request for an operation in which every parameter has a canonical value
// other than its default.
func ExampleRequest(op dems.Op) dems.Request {
	return dems.Request{
		Op: op.String(), By: "TORM0001", CustomerID: "MTLC0002",
		EventID: "TORM100519", EventType: "seminar",
		NewEventID: "MTLA110519", NewEventType: "conference",
		OldEventID: "OTWE120519", OldEventType: "tradeshow",
		Capacity: "3", Bookings: "cancel", Limit: "7", After: "16",
	}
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
