//go:build linux

package faults

import (
	"fmt"
	"testing"

	"dems/client"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestStreamSurvivesKills kills the leader after 10% of a batch stream, and the front end in use after 40%. In the
// stream, customers book and cancel a single seat in turns, so a lost, repeated or reordered line makes another one
// fail.
func TestStreamSurvivesKills(t *testing.T) {
	harness.AloneIfMeasured(t)
	c := harness.StartProcesses(t, 3, harness.DefaultElectionTimeout)
	second := c.AddFrontEnd("fe2")
	second.WaitHealthy(harness.ReadyDeadline)
	leader, lines := c.Leader(), testscale.Of(40_000, 1_000_000)

	config := client.Config{Endpoints: []string{c.URL, second.URL}, Token: c.Tokens()}
	const eventDay = 1 // the event is TORM010531
	harness.StreamTurns(t, config, eventDay, lines, func(line int) {
		switch line {
		case lines / 10:
			c.Kill(leader)
		case lines * 4 / 10:
			c.Kill("fe1")
		}
	})

	c.Start(leader)
	second.WaitEqual(harness.ReadyDeadline)

	// The first line adds the event, and the last is a booking, which must still exist. Between them, each customer has
	// two lines. Their numbers start at 0, and wrap around after 9999.
	lastCustomer := fmt.Sprintf("TORC%04d", (lines-2)/2%10_000)
	schedule := second.Must(harness.StreamManager.String(), harness.ScheduleOf(lastCustomer))
	if bookings := schedule["bookings"].([]any); len(bookings) != 1 {
		t.Errorf("the last customer has %v", bookings)
	}
}
