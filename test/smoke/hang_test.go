//go:build linux

package smoke

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

// TestMajorityGone suspends two of three nodes: every request is answered in bounded time, with
// unavailable or indeterminate and never with a result. The service recovers when the nodes resume.
func TestMajorityGone(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir(), "DEMSD_DEADLINE=2s", harness.DefaultElectionTimeout) // the front end gives up on a request after 2 s
	c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM100519", "eventType": "seminar", "capacity": 5})
	leader := c.Leader()
	var resume []func()
	for _, node := range c.Nodes {
		if node != leader {
			resume = append(resume, c.Suspend(node))
		}
	}
	book := conformance.Operation{
		"op": "bookEvent", "customerID": "TORC0001", "eventID": "TORM100519", "eventType": "seminar", "key": "majority-gone",
	}
	for _, operation := range []conformance.Operation{
		book, {"op": "getBookingSchedule", "customerID": "TORC0001"},
		{"op": "bookEvent", "customerID": "TORC0001", "eventID": "TORM100519", "eventType": "party"}, // an invalid type needs no nodes
	} {
		begin := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), harness.AttemptDeadline)
		answer, err := c.REST().Do(ctx, "TORC0001", operation)
		cancel()
		if err != nil {
			t.Fatalf("%v: %v", operation, err)
		}
		code := answer.Body.(map[string]any)["code"]
		t.Logf("%v: %d %v after %v", operation["op"], answer.Status, code, time.Since(begin).Round(time.Millisecond))
		want := []any{"unavailable", "indeterminate"}
		switch {
		case operation["eventType"] == "party":
			want = []any{"invalid_event_type"}
		case operation["op"] == "getBookingSchedule":
			want = []any{"unavailable"} // a read has no effect, so it is never indeterminate
		}
		if !slices.Contains(want, code) {
			t.Errorf("%v: %+v, want one of %v", operation, answer, want)
		}
	}
	c.ExpectPage("/livez", http.StatusOK)
	c.ExpectPage("/readyz", http.StatusServiceUnavailable)
	for _, function := range resume {
		function()
	}
	begin := time.Now()
	c.ExpectPage("/readyz", http.StatusOK)
	c.Must("TORC0001", book) // the same idempotency key, so it books once even if the first attempt was applied
	t.Logf("in service again after %v", time.Since(begin).Round(time.Millisecond))
	c.WaitEqual(20 * time.Second)
	schedule := c.Must("TORC0001", conformance.Operation{"op": "getBookingSchedule", "customerID": "TORC0001"})
	if bookings := schedule["bookings"].([]any); len(bookings) != 1 {
		t.Errorf("bookings: %v", bookings)
	}
}
