//go:build linux

package smoke

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

// TestThreeWrongAnswersConvict sends three requests that a node answers wrongly, one after the
// other and without any other load. They are enough to convict the node, whatever its role and
// whatever the operation. The client gets the correct answer to each.
func TestThreeWrongAnswersConvict(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	stopHealthChecks := c.ExpectNoAlarm() // /healthz/all must succeed throughout
	defer stopHealthChecks()
	for i, test := range []struct {
		role, op string
	}{{"follower", "bookEvent"}, {"leader", "bookEvent"}, {"follower", "getBookingSchedule"}, {"leader", "getBookingSchedule"}} {
		t.Run(test.op+" "+test.role, func(t *testing.T) {
			victim, other := c.Nodes[i%3], c.Nodes[(i+1)%3] // in turns, because a fourth conviction would quarantine a node
			c.WaitHealthy(30 * time.Second)
			leader := other
			if test.role == "leader" {
				leader = victim
			}
			c.Lead(leader)
			event := conformance.Operation{"eventID": fmt.Sprintf("TORM%02d0133", i+1), "eventType": "seminar"} // a new day for each case
			c.Must("TORM0001", harness.With(event, conformance.Operation{"op": "addEvent", "capacity": 100}))
			before := c.Sequence()
			c.WaitEqual(20 * time.Second) // a node that has not applied the event yet would answer wrongly, too
			injected := c.Fault(victim, "wrong-results")
			for number := range 3 {
				customer := fmt.Sprintf("TORC%04d", number)
				operation := conformance.Operation{"op": test.op, "customerID": customer}
				if test.op == "bookEvent" {
					operation = harness.With(event, operation)
				}
				body := c.Must(customer, operation)
				if test.op == "bookEvent" && body["outcome"] != "booked" {
					t.Errorf("request %d: %v", number+1, body)
				}
			}
			asked := time.Since(injected)
			seen := c.WaitReplaced(victim, before, 30*time.Second)
			t.Logf("%s (%s) found after three requests, which took %v; convicted %v after the fault, voter again after %v", test.role, victim,
				harness.Rounded(asked), harness.Rounded(seen["conviction"].Sub(injected)), harness.Rounded(seen["readdition"].Sub(injected)))
			c.ExpectOnlyReplaced(victim, before)
		})
	}
	for customer := range 3 {
		body := c.Must("TORM0001", harness.ScheduleOf(fmt.Sprintf("TORC%04d", customer)))
		if bookings := body["bookings"].([]any); len(bookings) != 2 {
			t.Errorf("customer %d has the bookings %v, want the two that were acknowledged", customer, bookings)
		}
	}
}

// TestTwoWrongAnswersDoNotConvict makes a node answer two requests wrongly and then correctly: it
// gets two strikes, but is not replaced.
func TestTwoWrongAnswersDoNotConvict(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM010133", "eventType": "seminar", "capacity": 100})
	victim, before := c.Follower(), c.Sequence() // Follower waits until every node has applied the event
	c.Fault(victim, "wrong-results", map[string]any{"requests": 2})
	for number := range 10 {
		customer := fmt.Sprintf("TORC%04d", number)
		c.Must(customer, conformance.Operation{"op": "bookEvent", "customerID": customer, "eventID": "TORM010133", "eventType": "seminar"})
		if number == 1 { // after the second request, before a correct result resets the count
			c.WaitStrikes(victim, 2)
		}
	}
	status := c.WaitEqual(20 * time.Second)
	for _, n := range status.Nodes {
		if n.Incarnation != 1 { // it has been replaced
			t.Errorf("%s has incarnation %d", n.ID, n.Incarnation)
		}
	}
	all, err := c.Incidents(before + 1)
	if err != nil {
		t.Error(err)
	}
	for _, i := range all {
		if slices.Contains([]string{"accusation", "conviction", "removal"}, i.Kind) {
			t.Errorf("two wrong answers and then right ones brought about: %v", i)
		}
	}
}
