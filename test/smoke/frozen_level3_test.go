//go:build linux

package smoke

import (
	"bytes"
	"encoding/json"
	"strings"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// expectReleasedTickets checks the codes of the gala, and then sells another seat of it.
func expectReleasedTickets(c *harness.Cluster, r release.Release) {
	scanReleasedTickets(c, r, "VAN:gala", "play/VAN:gala", 2)
	c.Demsctl("--user", "VANS:web", "order", "put", "cart-3", "play/VAN:gala/student=1", "--customer", "VANC:cy")
	if r.Level >= 4 {
		expectReleasedPlaces(c, r)
	}
	if r.Level >= 5 {
		expectReleasedRefusals(c)
	}
	if r.Level >= 6 {
		expectReleasedRecital(c)
	}
	if r.Level >= 7 {
		expectReleasedMatinee(c)
	}
}

// expectReleasedMatinee checks that an order keeps a ticket type which its event no longer lists, and that the archived
// events stay forgotten.
func expectReleasedMatinee(c *harness.Cluster) {
	kept := c.Demsctl("--user", "VANC:ned", "order", "put", "family", "play/VAN:matinee=4")
	if !strings.Contains(kept, "Élève") {
		c.T.Errorf("want a ticket of the type Élève:\n%s", kept)
	}
	for _, event := range []string{"play/VAN:spring", "play/VAN:summer"} {
		harness.ExpectRefusal(c.T, c.Try("--user", "VANM:eve", "event", "show", event), 1, "event_not_found")
	}
}

// expectReleasedRecital checks that the order which hung stays refused, and that the recital's capacity still follows its
// categories.
func expectReleasedRecital(c *harness.Cluster) {
	harness.ExpectRefusal(c.T, c.Try("--user", "VANC:lou", "order", "show", "shared-hang"), 1, "order_not_found")
	changed := c.Demsctl("--user", "VANM:eve", "-o", "json", "event", "add", "play/VAN:recital", "--categories", "pit=4,standing=5")
	if !strings.Contains(changed, `"capacity":9`) {
		c.T.Errorf("want a capacity of 9:\n%s", changed)
	}
}

// expectReleasedRefusals checks that the two orders which met a bug stay refused, although this program has no bug. So
// two of the ballet's six seats are left.
func expectReleasedRefusals(c *harness.Cluster) {
	for _, customer := range []string{"VANC:ivy", "VANC:jo"} {
		harness.ExpectRefusal(c.T, c.Try("--user", customer, "order", "show", "shared-bug"), 1, "order_not_found")
	}
	c.Demsctl("--user", "VANC:cy", "order", "put", "last-1", "play/VAN:ballet=2")
	harness.ExpectRefusal(c.T, c.Try("--user", "VANC:flo", "book", "play/VAN:ballet"), 1, "event_full")
}

// expectReleasedPlaces checks the codes of the opera, where one guest is inside and one has stepped out. Then it sells
// the two places that are neither taken nor blocked.
func expectReleasedPlaces(c *harness.Cluster, r release.Release) {
	scanReleasedTickets(c, r, "VAN:opera", "play/VAN:opera", 1)
	sold := c.Demsctl("--user", "VANC:cy", "order", "put", "seats-3", "play/VAN:opera=2")
	if !strings.Contains(sold, "A/6") || !strings.Contains(sold, "A/7") {
		c.T.Errorf("want the places A/6 and A/7:\n%s", sold)
	}
	harness.ExpectRefusal(c.T, c.Try("--user", "VANC:flo", "book", "play/VAN:opera"), 1, "event_full")
}

// expectReleasedTicketsMove raises the level, checks the codes of the gala, and checks them again after it has moved.
func expectReleasedTicketsMove(c *harness.Cluster, r release.Release) {
	c.Demsctl("cluster", "upgrade", "--yes")
	expectReleasedTickets(c, r)

	c.Demsctl("--user", "VANM:eve", "event", "add", "play/VAN:encore", "--date", "2031-03-01", "--capacity", "60",
		"--categories", "stalls=30,student=30")
	c.Demsctl("--user", "VANM:eve", "event", "remove", "play/VAN:gala", "--to", "play/VAN:encore")
	scanReleasedTickets(c, r, "VAN:gala", "play/VAN:encore", 0)
}

// scanReleasedTickets scans the five codes that the release gave to customers of an event. So many of those that it has
// checked in are still used, and the others get in.
func scanReleasedTickets(c *harness.Cluster, r release.Release, soldFor, event string, wantUsed int) {
	admitted, used := 0, 0
	for line := range bytes.Lines(readReleased(c, r, "pages.ndjson")) {
		var page struct{ Body harness.SoldOrder }
		harness.MustSucceed(c.T, json.Unmarshal(line, &page))

		for _, item := range page.Body.Order.Items {
			if item.EventID != soldFor {
				continue
			}
			for _, ticket := range item.Tickets {
				got := c.Try("--user", "VAND:gate", "check-in", event, ticket.Code)
				switch {
				case got.Status == 0:
					admitted++
				case ticket.CheckedIn != "" && harness.FindsUsed(got):
					used++
				default:
					c.T.Errorf("the ticket %+v: %v", ticket, got)
				}
			}
		}
	}
	if admitted+used != 5 || used != wantUsed {
		c.T.Errorf("%d guests and %d used tickets, want %d used ones of 5", admitted, used, wantUsed)
	}
}
