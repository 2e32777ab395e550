//go:build linux

package release

import (
	"bytes"
	"encoding/json"
	"strings"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// This file has the checks that stored_test.go makes for releases with feature level 3 or higher. For each level,
// test/frozen/regenerate.sh has added an event: a gala (3), an opera (4), a ballet (5), a recital (6) and a matinee (7).
// In demsctl's arguments, EVENT=N orders N seats.

// expectReleasedTickets checks the codes of the gala, and then sells another seat of it. It also runs the checks of the
// release's higher levels.
func expectReleasedTickets(c *harness.Cluster, r release.Release) {
	scanReleasedTickets(c, r, "VAN:gala", "play/VAN:gala", 2) // Ann and Bob have each used one ticket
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
		harness.ExpectRefusal(c.T, c.Try("--user", "VANM:eve", "event", "show", event), exitFailed, "event_not_found")
	}
}

// expectReleasedRecital checks that the order "shared-hang" stays rejected. An injected fault made it hang on all nodes
// of the release. It also checks that the recital's capacity is still automatic, and so the sum of its categories.
func expectReleasedRecital(c *harness.Cluster) {
	harness.ExpectRefusal(c.T, c.Try("--user", "VANC:lou", "order", "show", "shared-hang"), exitFailed, "order_not_found")
	changed := c.Demsctl("--user", "VANM:eve", "-o", "json", "event", "add", "play/VAN:recital", "--categories", "pit=4,standing=5")
	if !strings.Contains(changed, `"capacity":9`) {
		c.T.Errorf("want a capacity of 9:\n%s", changed)
	}
}

// expectReleasedRefusals checks that two orders with the ID "shared-bug" stay rejected. They hit an injected bug in the
// release, but would succeed now. Other orders have four of the ballet's six seats, so exactly two must be left.
func expectReleasedRefusals(c *harness.Cluster) {
	for _, customer := range []string{"VANC:ivy", "VANC:jo"} {
		harness.ExpectRefusal(c.T, c.Try("--user", customer, "order", "show", "shared-bug"), exitFailed, "order_not_found")
	}
	c.Demsctl("--user", "VANC:cy", "order", "put", "last-1", "play/VAN:ballet=2")
	harness.ExpectRefusal(c.T, c.Try("--user", "VANC:flo", "book", "play/VAN:ballet"), exitFailed, "event_full")
}

// expectReleasedPlaces checks the codes of the opera, where one guest is inside and one has checked out. It then sells
// the last two seats: A/1 to A/5 are taken, and A/8 is blocked.
func expectReleasedPlaces(c *harness.Cluster, r release.Release) {
	scanReleasedTickets(c, r, "VAN:opera", "play/VAN:opera", 1)
	sold := c.Demsctl("--user", "VANC:cy", "order", "put", "seats-3", "play/VAN:opera=2")
	if !strings.Contains(sold, "A/6") || !strings.Contains(sold, "A/7") {
		c.T.Errorf("want the places A/6 and A/7:\n%s", sold)
	}
	harness.ExpectRefusal(c.T, c.Try("--user", "VANC:flo", "book", "play/VAN:opera"), exitFailed, "event_full")
}

// expectReleasedTicketsMove checks the codes of the gala, and checks them again after it has moved.
func expectReleasedTicketsMove(c *harness.Cluster, r release.Release) {
	expectReleasedTickets(c, r)

	c.Demsctl("--user", "VANM:eve", "event", "add", "play/VAN:encore", "--date", "2031-03-01", "--capacity", "60",
		"--categories", "stalls=30,student=30")
	c.Demsctl("--user", "VANM:eve", "event", "remove", "play/VAN:gala", "--to", "play/VAN:encore")
	scanReleasedTickets(c, r, "VAN:gala", "play/VAN:encore", 0) // at the new event, every ticket is unused
}

// scanReleasedTickets scans, at event, the five ticket codes that the release issued for the event soldFor. wantUsed of
// them must be rejected as already checked in, and the others admitted.
func scanReleasedTickets(c *harness.Cluster, r release.Release, soldFor, event string, wantUsed int) {
	admitted, used := 0, 0
	for line := range bytes.Lines(readFrozen(c, r, "pages.ndjson")) {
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
				case ticket.CheckedIn != "" && harness.IsAlreadyCheckedIn(got):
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
