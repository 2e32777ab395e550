//go:build linux

package faults

import (
	"fmt"
	"testing"

	"dems/client"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

func TestStreamSurvivesKills(t *testing.T) {
	harness.AloneIfMeasured(t)
	c := harness.StartProcesses(t, 3)
	second := c.AddFrontEnd("fe2")
	second.WaitHealthy(harness.ReadyDeadline)
	leader, lines := c.Leader(), testscale.Of(40_000, 1_000_000)

	config := client.Config{Endpoints: []string{c.URL, second.URL}, Token: c.Tokens()}
	harness.StreamTurns(t, config, 1, lines, func(line int) {
		switch line {
		case lines / 10:
			c.Kill(leader)
		case lines * 4 / 10:
			c.Kill("fe1")
		}
	})

	c.Start(leader)
	second.WaitEqual(harness.ReadyDeadline)

	// The last line is a booking. One that had its effect again later would show here.
	schedule := second.Must(harness.StreamManager.String(), harness.ScheduleOf(fmt.Sprintf("TORC%04d", (lines-2)/2%10_000)))
	if bookings := schedule["bookings"].([]any); len(bookings) != 1 {
		t.Errorf("the last customer has %v", bookings)
	}
}
