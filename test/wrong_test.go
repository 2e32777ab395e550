//go:build linux

package test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	generator "dems/drill/load"
	"dems/test/conformance"
)

// The claims of docs/internals/testing.md about a wrong node.
const (
	longestSearch      = 100 * time.Millisecond // from the fault to the conviction, under load
	longestReplacement = 2 * time.Second        // from the fault until it is a voter again
)

// preload books seats in its own events and for its own customers.
func (c *members) preload(bookings uint64) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	config := generator.Defaults
	config.Endpoints, config.Token = []string{c.url}, c.tokens()
	config.Duration, config.Operations = time.Minute, bookings
	config.Warmup, config.Events, config.Customers, config.Keep = 0, 50, firstWritersCustomer, true
	report, err := generator.Run(ctx, config)
	if err != nil || report.Operations != bookings {
		c.t.Fatalf("preloading %d bookings: %+v, %v", bookings, report, err)
	}
}

// replacementTimes are the times at which the test first saw the steps of a replacement. The times
// in incidents are log times, which stand still between entries.
type replacementTimes map[string]time.Time

// waitReplaced waits until a node was convicted, has left, and votes again as another incarnation.
func (c *members) waitReplaced(node string, after uint64, within time.Duration) replacementTimes {
	c.t.Helper()
	seen := replacementTimes{}
	var kinds []string
	eventually(c.t, within, node+" is replaced", func() error {
		all, err := c.incidents(after + 1)
		for _, i := range all {
			if _, known := seen[i.Kind]; i.Node == node && !known {
				seen[i.Kind] = time.Now()
				kinds = append(kinds, i.Kind)
			}
		}
		if _, done := seen["readdition"]; !done {
			err = errors.Join(err, fmt.Errorf("incidents %v", all))
		}
		return err
	})
	kinds = slices.DeleteFunc(kinds, func(kind string) bool {
		return !slices.Contains([]string{"conviction", "removal", "readdition"}, kind)
	})
	if got := strings.Join(kinds, ", "); got != "conviction, removal, readdition" {
		c.t.Errorf("%s was replaced in the order: %s", node, got)
	}
	return seen
}

// expectOnlyReplaced checks that only one node was accused.
func (c *members) expectOnlyReplaced(node string, after uint64) {
	c.t.Helper()
	all, err := c.incidents(after + 1)
	if err != nil {
		c.t.Error(err)
	}
	for _, i := range accusations(all) {
		if i.Node != node {
			c.t.Errorf("%s is the only wrong node, but: %v", node, i)
		}
	}
}

// waitStrikes waits until the front end has counted that many wrong answers of a node in a row. It
// counts them after it has answered the client.
func (c *members) waitStrikes(node string, want int) {
	c.t.Helper()
	eventually(c.t, 20*time.Second, fmt.Sprintf("%s has %d strikes", node, want), func() error {
		status, err := c.clusterStatus()
		for _, n := range status.Nodes {
			if n.ID == node && n.Strikes == want {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("%+v", status))
	})
}

// TestWrongNodeIsReplaced makes a follower and the leader wrong in each way while 16 clients write
// and read: no client notices, and the node is replaced.
func TestWrongNodeIsReplaced(t *testing.T) {
	c := startDev(t, t.TempDir())
	c.preload(scale[uint64](10_000, 50_000))
	tr := newTraffic(t, trafficWriters, c.rest())
	tr.start()
	var searches []time.Duration
	for i, test := range []struct{ kind, role string }{
		{"wrong-results", "follower"}, {"wrong-results", "leader"}, {"wrong-state", "follower"}, {"wrong-state", "leader"},
	} {
		t.Run(test.kind+" "+test.role, func(t *testing.T) {
			// Another node each time: a node that is replaced too often is quarantined.
			victim, other := c.nodes[i%3], c.nodes[(i+1)%3]
			c.waitHealthy(30 * time.Second)
			if test.role == "leader" {
				c.lead(victim)
			} else {
				c.lead(other)
			}
			tr.waitFor(500) // until the change of leader has no effect any more
			quietBegin := time.Now()
			tr.waitFor(scale[int64](2000, 10_000))
			before := c.sequence()
			quiet := tr.between(quietBegin, time.Now())
			injected := c.fault(victim, test.kind)
			seen := c.waitReplaced(victim, before, 30*time.Second)
			readded := seen["readdition"]
			during := tr.between(injected, readded)
			tr.waitFor(scale[int64](1000, 10_000))
			found, replaced := seen["conviction"].Sub(injected), readded.Sub(injected)
			t.Logf("%s (%s): convicted after %v, removed after %v, voter again after %v", test.role, victim, rounded(found),
				rounded(seen["removal"].Sub(injected)), rounded(replaced))
			t.Logf("quiet: %v", quiet)
			t.Logf("during: %v", during)
			searches = append(searches, found)
			expectWithin(t, "voter again", replaced, longestReplacement)
			expectHardlySlower(t, during, quiet)
			c.expectOnlyReplaced(victim, before)
			tr.expectClean()
		})
	}
	expectEachWithin(t, "found", searches, longestSearch)
	tr.finish()
	tr.verify()
	tr.expectClean()
	c.waitEqual(20 * time.Second)
	c.expectEqualCityLogs()
	t.Logf("%d answers, all checked against the model", tr.done.Load())
}

// TestThreeWrongAnswersConvict sends three requests that a node answers wrongly, one after the
// other and without any other load. They are enough to convict the node, whatever its role and
// whatever the operation. The client gets the correct answer to each.
func TestThreeWrongAnswersConvict(t *testing.T) {
	t.Parallel()
	c := startDev(t, t.TempDir())
	for i, test := range []struct {
		role, op string
	}{{"follower", "bookEvent"}, {"leader", "bookEvent"}, {"follower", "getBookingSchedule"}, {"leader", "getBookingSchedule"}} {
		t.Run(test.op+" "+test.role, func(t *testing.T) {
			victim, other := c.nodes[i%3], c.nodes[(i+1)%3]
			c.waitHealthy(30 * time.Second)
			leader := other
			if test.role == "leader" {
				leader = victim
			}
			c.lead(leader)
			event := conformance.Operation{"eventID": fmt.Sprintf("TORM%02d0133", i+1), "eventType": "seminar"}
			c.must("TORM0001", with(event, conformance.Operation{"op": "addEvent", "capacity": 100}))
			before := c.sequence()
			c.waitEqual(20 * time.Second) // a node that has not applied the event yet would answer wrongly, too
			injected := c.fault(victim, "wrong-results")
			for number := range 3 {
				customer := fmt.Sprintf("TORC%04d", number)
				operation := conformance.Operation{"op": test.op, "customerID": customer}
				if test.op == "bookEvent" {
					operation = with(event, operation)
				}
				body := c.must(customer, operation)
				if test.op == "bookEvent" && body["outcome"] != "booked" {
					t.Errorf("request %d: %v", number+1, body)
				}
			}
			asked := time.Since(injected)
			seen := c.waitReplaced(victim, before, 30*time.Second)
			t.Logf("%s (%s) found after three requests, which took %v; convicted %v after the fault, voter again after %v", test.role, victim,
				rounded(asked), rounded(seen["conviction"].Sub(injected)), rounded(seen["readdition"].Sub(injected)))
			c.expectOnlyReplaced(victim, before)
		})
	}
	for customer := range 3 {
		body := c.must("TORM0001", scheduleOf(fmt.Sprintf("TORC%04d", customer)))
		if bookings := body["bookings"].([]any); len(bookings) != 2 {
			t.Errorf("customer %d has the bookings %v, want the two that were acknowledged", customer, bookings)
		}
	}
}

// TestTwoWrongAnswersDoNotConvict makes a node answer two requests wrongly and then correctly: it
// is watched, but not accused.
func TestTwoWrongAnswersDoNotConvict(t *testing.T) {
	t.Parallel()
	c := startDev(t, t.TempDir())
	c.must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM010133", "eventType": "seminar", "capacity": 100})
	victim, before := c.follower(), c.sequence()
	c.fault(victim, "wrong-results", map[string]any{"requests": 2})
	for number := range 10 {
		customer := fmt.Sprintf("TORC%04d", number)
		c.must(customer, conformance.Operation{"op": "bookEvent", "customerID": customer, "eventID": "TORM010133", "eventType": "seminar"})
		if number == 1 {
			c.waitStrikes(victim, 2)
		}
	}
	status := c.waitEqual(20 * time.Second)
	for _, n := range status.Nodes {
		if n.Incarnation != 1 {
			t.Errorf("%s has incarnation %d", n.ID, n.Incarnation)
		}
	}
	all, err := c.incidents(before + 1)
	if err != nil {
		t.Error(err)
	}
	for _, i := range all {
		if slices.Contains([]string{"accusation", "conviction", "removal"}, i.Kind) {
			t.Errorf("two wrong answers and then right ones brought about: %v", i)
		}
	}
}

// TestWrongStateIsFoundWithoutClients alters a node's state while there are no requests of clients.
func TestWrongStateIsFoundWithoutClients(t *testing.T) {
	t.Parallel()
	c := startDev(t, t.TempDir())
	c.must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM010133", "eventType": "seminar", "capacity": 100})
	victim, before := c.follower(), c.sequence()
	injected := c.fault(victim, "wrong-state")
	seen := c.waitReplaced(victim, before, 30*time.Second)
	t.Logf("%s: convicted %v after its state was altered, voter again after %v", victim,
		rounded(seen["conviction"].Sub(injected)), rounded(seen["readdition"].Sub(injected)))
	c.expectOnlyReplaced(victim, before)
	c.waitEqual(20 * time.Second)
}
