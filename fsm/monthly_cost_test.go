package fsm

import (
	"fmt"
	"testing"

	"dems"
	"dems/cluster"
)

// The monthly limit must be checked from the cached count in seatCounts. Scanning a customer's tickets for each order
// would take quadratic time. To detect a scan without measuring time, the test inserts fake tickets (decoys) directly
// into the customer's list. The cached count doesn't include them, but a scan would, and would then reject orders too
// early.
func TestMonthlyLimitDoesNotWalkOverTickets(t *testing.T) {
	const limit, name = 8, "MTLC:ann"
	s := level3Scenario(t)
	s.change(monthlyLimitChange(new(limit)))
	for i := range limit + 1 {
		s.want(dems.OK, s.event(fmt.Sprint("e", i), 50, dems.Details{SeatsPerCustomer: 50}))
	}
	order := func(i int) dems.Command { return s.bookOrder(fmt.Sprint(name, "/o", i), fmt.Sprint("e", i, "*50")) }
	s.want(dems.OK, order(0))

	// Add the decoys. A key has the event's number above its seatBits, and no real event's number is as high as 1000.
	for _, c := range s.machine.customers.All() {
		first, ticket := c.bookings.At(0)
		for i := range uint64(limit) {
			c.bookings.Set(first+(1000+i)<<seatBits, ticket) // other events of that month
		}
	}

	// Apply the entry directly, because the harness would audit the state and fail on the decoys.
	entry := cluster.Entry{Kind: cluster.BatchEntry, Time: s.stamp()}
	entry.Batch = cluster.Batch{Session: testSession, Number: s.batch + 1}
	for i := range limit {
		command := order(i + 1)
		command.Time = s.now
		entry.Batch.Commands = append(entry.Batch.Commands, command)
	}
	results, err := cluster.DecodeResults(mustApply(t, s.machine, s.index+1, cluster.AppendEntry(nil, &entry)).Results)
	if err != nil || len(results) != limit {
		t.Fatalf("%d results: %v", len(results), err)
	}

	for i, result := range results {
		events, want := i+2, dems.OK // e0, and the i+1 orders so far
		if events > limit {
			want = dems.MonthlyLimit
		}
		if result.Code != want {
			t.Errorf("foreign event %d under a limit of %d: %s, want %s", events, limit, result.Code, want)
		}
	}
}
