//go:build linux

package test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"

	"dems/test/internal/release"
)

// This file has the checks of releases that know level 3.

// soldOrder is what these tests read of the answer about an order.
type soldOrder struct {
	Order struct {
		Items []struct {
			Tickets []struct{ Code, CheckedIn string }
		}
	}
}

// findsUsed reports whether a scan was refused because the ticket is checked in.
func findsUsed(scan outcome) bool {
	return scan.status == 1 && strings.Contains(scan.stdout+scan.stderr, "already_checked_in")
}

// expectReleasedTickets scans every code that the release gave to customers of its gala. Those that it has checked in
// stay used, and the others get in. Then the event sells another seat.
func (c *members) expectReleasedTickets(r release.Release) {
	admitted, used := 0, 0
	for line := range bytes.Lines(c.readReleased(r, "pages.ndjson")) {
		var page struct{ Body soldOrder }
		mustSucceed(c.t, json.Unmarshal(line, &page))

		for _, item := range page.Body.Order.Items {
			for _, ticket := range item.Tickets {
				got := c.try("--user", "VAND:gate", "check-in", "play/VAN:gala", ticket.Code)
				switch {
				case ticket.CheckedIn == "" && got.status == 0:
					admitted++
				case ticket.CheckedIn != "" && findsUsed(got):
					used++
				default:
					c.t.Errorf("the ticket %+v: %v", ticket, got)
				}
			}
		}
	}
	if admitted != 3 || used != 2 {
		c.t.Errorf("%d guests and %d used tickets, want 3 and 2", admitted, used)
	}

	c.demsctl("--user", "VANS:web", "order", "put", "cart-3", "play/VAN:gala/student=1", "--customer", "VANC:cy")
}

// expectMixedSale sells seats with each version of demsctl, and so of the Go client, at the front end of the other.
// One holds and scans, and the other confirms and scans again, whichever version leads.
func (c *rollingUpgrade) expectMixedSale() {
	type client struct{ program, url string }
	run := func(by client, user, command string, arguments ...any) outcome {
		words := []string{"DEMS_KEY=" + c.tokenKey(), by.program, "--endpoint", by.url, "--user", user,
			"--log-dir", "none", "--timeout", "1m", "-o", "json"}
		return runProgram(c.t, "env", append(words, strings.Fields(fmt.Sprintf(command, arguments...))...)...)
	}
	must := func(got outcome) string {
		c.t.Helper()
		if got.status != 0 {
			c.t.Fatal(got)
		}
		return got.stdout
	}

	clients := []client{{filepath.Join(releasedPrograms(c.t, c.from), "demsctl"), c.newer.url}, {demsctl(), c.url}}
	for i, first := range clients {
		second, event := clients[1-i], fmt.Sprintf("tradeshow/OTW:gala-%d-%d", c.rounds, i)
		order := fmt.Sprintf("cart-%d-%d %s/pit=2 --customer OTWC:ann", c.rounds, i, event)

		must(run(first, "OTWM:eve", "event add %s --date 2031-02-01 --capacity 2 --seats-per-customer 2 "+
			"--categories pit=2 --paid", event))
		must(run(first, "OTWS:web", "order put %s --hold-seconds 600", order))

		var sold soldOrder
		mustSucceed(c.t, json.Unmarshal([]byte(must(run(second, "OTWS:web", "order put %s", order))), &sold))
		code := sold.Order.Items[0].Tickets[0].Code

		must(run(first, "OTWD:gate", "check-in %s %s", event, code))
		if again := run(second, "OTWD:side", "check-in %s %s", event, code); !findsUsed(again) {
			c.t.Errorf("a second scan: %v", again)
		}
	}
}
