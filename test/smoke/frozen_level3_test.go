//go:build linux

package smoke

import (
	"bytes"
	"encoding/json"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// expectReleasedTickets scans every code that the release gave to customers of its gala. Those that it has checked in
// stay used, and the others get in. Then the event sells another seat.
func expectReleasedTickets(c *harness.Cluster, r release.Release) {
	admitted, used := 0, 0
	for line := range bytes.Lines(readReleased(c, r, "pages.ndjson")) {
		var page struct{ Body harness.SoldOrder }
		harness.MustSucceed(c.T, json.Unmarshal(line, &page))

		for _, item := range page.Body.Order.Items {
			for _, ticket := range item.Tickets {
				got := c.Try("--user", "VAND:gate", "check-in", "play/VAN:gala", ticket.Code)
				switch {
				case ticket.CheckedIn == "" && got.Status == 0:
					admitted++
				case ticket.CheckedIn != "" && harness.FindsUsed(got):
					used++
				default:
					c.T.Errorf("the ticket %+v: %v", ticket, got)
				}
			}
		}
	}
	if admitted != 3 || used != 2 {
		c.T.Errorf("%d guests and %d used tickets, want 3 and 2", admitted, used)
	}

	c.Demsctl("--user", "VANS:web", "order", "put", "cart-3", "play/VAN:gala/student=1", "--customer", "VANC:cy")
}
