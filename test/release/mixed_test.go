//go:build linux

package release

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"dems/test/internal/harness"
)

// offerSeat makes an offer from a waiting list, which expires after a second, and returns its event.
func (c *rollingUpgrade) offerSeat() string {
	c.rounds++
	event := fmt.Sprintf("seminar/VANM%02d0131", c.rounds)              // a new day in January 2031 for each round
	c.Demsctl("city", "add", "VAN", fmt.Sprint("Vancouver ", c.rounds)) // later rounds rename the city
	c.Demsctl("--user", "VANM0001", "event", "add", event, "--capacity", "1", "--title", "Hamlet", "--offer-seconds", "1")
	c.newer.Demsctl("--user", "VANC0001", "book", event)
	c.Demsctl("--user", "VANC0002", "waitlist", "join", event)
	c.newer.Demsctl("--user", "VANC0001", "cancel", event) // VANC0002 is offered the seat for one second
	return event
}

// expectOfferExpires waits until the offer for event has expired, whichever version leads. Then the old demsctl reads
// the changes from the new front end, and the new demsctl from the old one.
func (c *rollingUpgrade) expectOfferExpires(event string) {
	harness.Eventually(c.T, harness.ReadyDeadline, "the offer expires", func() error {
		var page json.RawMessage
		c.DecodeAs("VANM0001", "/v1/events/"+event, &page)
		if !strings.Contains(string(page), `"held":0`) {
			return fmt.Errorf("the event is %s", page)
		}
		return nil
	})

	want := []string{"addEvent", "bookEvent", "joinWaitlist", "cancelEvent", "expireHold"}
	oldDemsctl := lastReleased(c.T, "demsctl")
	for i, reader := range []struct{ name, program, url string }{
		{"old", oldDemsctl, c.newer.URL}, {"new", harness.Demsctl(), c.URL},
	} {
		// The readers swap their cursor files in each round, so each resumes from one that the other version wrote.
		cursor := filepath.Join(c.DataDir, fmt.Sprint("cursor", (c.rounds+i)%2))
		var got []string
		harness.Eventually(c.T, harness.ReadyDeadline, "the expiry is in the change feed", func() error {
			lines := harness.RunTool(c.T, "", "env", "DEMS_KEY="+c.TokenKey(), reader.program, "--endpoint", reader.url,
				"--timeout", "1m", "-o", "json", "changes", "--city", "VAN", "--cursor", cursor)
			for _, change := range c.ObjectsOf([]byte(lines)) {
				got = append(got, change["op"].(string))
			}

			if len(got) < len(want) {
				return fmt.Errorf("only %v", got)
			}
			return nil
		})

		if !slices.Equal(got, want) {
			c.T.Errorf("the %s demsctl reads %v, want %v", reader.name, got, want)
		}
	}
}

// expectMixedSale sells seats with the old demsctl at the new front end, and the new demsctl at the old one. One holds
// an order, and the other confirms it. Then both scan the same ticket, which must be admitted only once.
func (c *rollingUpgrade) expectMixedSale() {
	type client struct{ program, url string }
	run := func(by client, user, command string, arguments ...any) harness.Outcome {
		words := []string{"DEMS_KEY=" + c.TokenKey(), by.program, "--endpoint", by.url, "--user", user,
			"--log-dir", "none", "--timeout", "1m", "-o", "json"}
		return harness.RunProgram(c.T, "env", append(words, strings.Fields(fmt.Sprintf(command, arguments...))...)...)
	}
	must := func(got harness.Outcome) string {
		c.T.Helper()
		if got.Status != 0 {
			c.T.Fatal(got)
		}
		return got.Stdout
	}

	clients := []client{{lastReleased(c.T, "demsctl"), c.newer.URL}, {harness.Demsctl(), c.URL}}
	for i, first := range clients {
		second, event := clients[1-i], fmt.Sprintf("tradeshow/OTW:gala-%d-%d", c.rounds, i)
		order := fmt.Sprintf("cart-%d-%d %s/pit=2 --customer OTWC:ann", c.rounds, i, event)

		must(run(first, "OTWM:eve", "event add %s --date 2031-02-01 --capacity 2 --seats-per-customer 2 "+
			"--categories pit=2 --paid", event))
		must(run(first, "OTWS:web", "order put %s --hold-seconds 600", order))

		var sold harness.SoldOrder
		harness.MustSucceed(c.T, json.Unmarshal([]byte(must(run(second, "OTWS:web", "order put %s", order))), &sold))
		code := sold.Order.Items[0].Tickets[0].Code

		must(run(first, "OTWD:gate", "check-in %s %s", event, code))
		if again := run(second, "OTWD:side", "check-in %s %s", event, code); !harness.IsAlreadyCheckedIn(again) {
			c.T.Errorf("a second scan: %v", again)
		}
	}
}
