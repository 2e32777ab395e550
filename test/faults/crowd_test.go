//go:build linux

package faults

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dems/internal/wait"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// sharedNetwork is the Wi-Fi of a quarter of the guests, and of the script.
const sharedNetwork = "198.51.100.1"

// TestCrowdBesideAScript sells to the same crowd on two servers, one of which also has a script. The difference in their
// disks is the script's.
func TestCrowdBesideAScript(t *testing.T) {
	t.Parallel()
	guests, duration := testscale.Of(200, 2000), testscale.Of(10*time.Second, 9*time.Minute)
	flags := []string{"--sign-in-budget", "4000"} // as demsd setup sets it
	quiet, attacked := startGuestSite(t, flags...), startGuestSite(t, flags...)

	ctx, stop := context.WithCancel(t.Context())
	var scripts, crowds sync.WaitGroup
	var requests, refusals atomic.Int64
	for worker := range testscale.Of(1, 4) {
		scripts.Go(func() { attacked.runScript(ctx, worker, &requests, &refusals) })
	}
	crowds.Go(func() { quiet.sellTo(guests, duration) })
	crowds.Go(func() { attacked.sellTo(guests, duration) })
	crowds.Wait()
	harness.PollUntil(harness.ReadyDeadline, func() bool { return refusals.Load() > 0 })
	stop()
	scripts.Wait()

	messages := 0
	for _, s := range []*guestSite{quiet, attacked} {
		for n := range guests {
			harness.Eventually(t, harness.ReadyDeadline, "every guest's ticket", func() error { return s.hasTicketMail(guestAddress(n)) })
		}
		s.ExpectPage("/healthz/all", http.StatusOK)
		messages = len(s.mailServer.Messages()) - 2*guests
	}

	var added int64
	without := quiet.diskUse()
	for name, bytes := range attacked.diskUse() {
		added += bytes - without[name]
		if bytes-without[name] > 50_000 {
			t.Logf("%s is %d KB larger", name, (bytes-without[name])/1000)
		}
	}
	t.Logf("the script sent %d requests, of which %d met a limit; it caused %d messages and %d KB", requests.Load(), refusals.Load(),
		messages, added/1000)
	t.Logf("the files' sizes differ by %d KB", (harness.BytesIn(t, attacked.DataDir)-harness.BytesIn(t, quiet.DataDir))/1000)
	if refusals.Load() == 0 || added > 5_000_000 {
		t.Error("want some refusals, and less than 5 MB")
	}
}

// diskUse returns the bytes that the server's files and logs occupy, by file name. That can be less than their sizes,
// because raft.db doubles its size whenever it is full, without writing the new part.
func (s *guestSite) diskUse() map[string]int64 {
	const blockBytes = 512
	use := map[string]int64{}
	harness.MustSucceed(s.T, filepath.WalkDir(s.DataDir, func(path string, entry fs.DirEntry, err error) error {
		var file syscall.Stat_t
		if err == nil && !entry.IsDir() && syscall.Stat(path, &file) == nil { // a temporary file may be gone
			use[entry.Name()] += file.Blocks * blockBytes
		}
		return err
	}))
	return use
}

func guestAddress(n int) string { return fmt.Sprint("guest", n, "@example.org") }

// sellTo lets guests sign in and book. Those of the shared network arrive together, and the others evenly over duration.
func (s *guestSite) sellTo(guests int, duration time.Duration) {
	var crowd sync.WaitGroup
	for n := range guests {
		g := &guest{site: s, address: guestAddress(n), network: fmt.Sprintf("10.0.%d.%d", n/256, n%256)}
		arrival := duration * time.Duration(n) / time.Duration(guests)
		if n%4 == 0 {
			g.network = sharedNetwork
			arrival = duration/2 + time.Duration(n)*time.Millisecond
		}

		crowd.Go(func() {
			wait.For(s.T.Context(), arrival)
			if err := g.signIn(); err != nil {
				s.T.Errorf("%s: %v", g.address, err)
			} else if r := g.send("POST", myBookings, eventBody(freeEvent, "")); r.status != http.StatusCreated {
				s.T.Errorf("%s can't book: %v", g.address, r)
			}
		})
	}
	crowd.Wait()
}

// scriptRequests are the requests that an account may send, and some that it may not. {ticket} is its last ticket.
var scriptRequests = [][3]string{
	{"POST", myBookings, eventBody(freeEvent, "")},
	{"POST", "/v1/tickets/{ticket}/replacements", "{}"},
	{"PUT", "/v1/tickets/{ticket}/place", `{"place":"Stalls/A/1"}`},
	{"GET", "/v1/tickets/{ticket}", ""},
	{"POST", "/v1/customers/{me}/swaps", fmt.Sprintf(
		`{"newEventType":"seminar","newEventID":%q,"oldEventType":"seminar","oldEventID":%q}`, paidEvent, freeEvent)},
	{"GET", myBookings + "/" + freeEvent, ""},
	{"DELETE", myBookings + "/" + freeEvent, ""},
	{"PUT", "/v1/customers/{me}/orders/all", `{"items":[` + eventBody(freeEvent, `,"seats":10`) + `]}`},
	{"GET", "/v1/customers/{me}/orders/all", ""},
	{"DELETE", "/v1/tickets/{ticket}", ""},
	{"DELETE", "/v1/customers/{me}/orders/all", ""},
	{"POST", "/v1/customers/{me}/holds", eventBody(freeEvent, `,"seconds":600`)},
	{"DELETE", "/v1/customers/{me}/holds/seminar/" + freeEvent, ""},
	{"POST", "/v1/customers/{me}/holds", eventBody(paidEvent, `,"seconds":600`)},
	{"POST", "/v1/customers/{me}/waits", eventBody(freeEvent, "")},
	{"DELETE", "/v1/customers/{me}/waits/seminar/" + freeEvent, ""},
	{"GET", myBookings, ""},
	{"GET", myContact, ""},
	{"PUT", myContact, `{"name":"` + strings.Repeat("x", 200) + `"}`},
	{"POST", "/v1/batch", batchOf(20, freeEvent, "bookEvent", "getBooking", "cancelEvent")},
	{"POST", "/v1/batch", batchOf(100, freeEvent, "getBooking")},
	{"POST", "/v1/qr-codes", `{"codes":["0123456789ABCDEFGHJKMNPQR0"]}`},
	{"POST", "/v1/account-tokens", `{"link":"wrong"}`},
	{"GET", "/v1/events", ""},
	{"GET", "/v1/events/seminar/" + freeEvent + "/places", ""},
	{"GET", "/v1/plans", ""},
	{"GET", "/v1/types", ""},
	{"GET", "/v1/settings", ""},
	{"GET", "/v1/registry", ""},
	{"GET", "/v1/identity", ""},
	{"GET", "/v1/changes?limit=1", ""},
	{"GET", "/v1/cluster", ""},
	{"DELETE", "/v1/events/seminar/" + freeEvent, ""},
}

// runScript sends scriptRequests until ctx is done. It changes to a new +tag for each round, for as long as it gets one,
// and erases every tenth account to make another.
func (s *guestSite) runScript(ctx context.Context, worker int, requests, refusals *atomic.Int64) {
	var accounts []*guest
	for round := 0; ctx.Err() == nil; round++ {
		next := &guest{site: s, address: fmt.Sprintf("script+%d-%d@example.org", worker, round), network: sharedNetwork}
		if next.signIn() == nil {
			accounts = append(accounts, next)
		}
		next.useCode("A wrong or spent code")
		if len(accounts) == 0 {
			continue
		}

		g, ticket := accounts[round%len(accounts)], "1"
		for _, request := range scriptRequests {
			r := g.send(request[0], strings.Replace(request[1], "{ticket}", ticket, 1), request[2])
			if found := ticketNumber.FindSubmatch(r.body); found != nil {
				ticket = string(found[1])
			}
			requests.Add(1)
			if r.status == http.StatusTooManyRequests {
				refusals.Add(1)
			}
		}
		if round%10 == 9 && next.token != "" { // without new accounts, erasing would only disarm the script
			g.send("DELETE", myContact, "")
			_ = g.signIn() // a limit may prevent it
		}
	}
}

var ticketNumber = regexp.MustCompile(`"ticket":(\d+)`)
