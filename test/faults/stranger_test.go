//go:build linux

package faults

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
)

const (
	myBookings = "/v1/customers/{me}/bookings"
	myContact  = "/v1/customers/{me}/contact"
)

func TestSpentSignInBudgetIsAnnounced(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t, "--sign-in-budget", "2")
	withoutMail := s.StartFrontEnd("fe2")
	known := s.signIn("ann@example.org")
	s.signIn("bob@example.org")

	unknown := &guest{site: s, address: "cy@example.org", network: "198.51.100.1"}
	if first, second := unknown.ask(), known.ask(); first.status != 202 || first.Warning == "" || first.String() != second.String() {
		t.Errorf("a new address got %v, and a known one %v, want the same warning", first, second)
	}
	harness.Eventually(t, harness.ReadyDeadline, "the alarm, the managers' sentence and the mail status", func() error {
		alarm, _, _ := withoutMail.Get("/healthz/all")
		var watch struct{ Trouble string }
		withoutMail.DecodeAs("TORM0001", "/v1/trouble", &watch)
		status := withoutMail.Demsctl("mail", "status")
		if alarm != http.StatusServiceUnavailable || watch.Trouble == "" || !strings.Contains(status, "--sign-in-budget") {
			return fmt.Errorf("they are %d, %q and %q", alarm, watch.Trouble, status)
		}
		return nil
	})
}

func TestErasingGivesOnlyThreeAccounts(t *testing.T) {
	t.Parallel()
	for want, flags := range map[int][]string{3: nil, 20: {"--no-account-limits"}} {
		g := startGuestSite(t, flags...).signIn("ann@example.org")
		seats := 0
		for seats < 20 {
			harness.MustSucceed(t, g.fetchCode())
			if r := g.useCode("Ann"); r.status != http.StatusOK {
				if wait, _ := strconv.Atoi(r.retryAfter); r.Code != "account_limit" || wait < 3600 {
					t.Errorf("got %v with Retry-After %q, want account_limit for hours", r, r.retryAfter)
				}
				break
			}
			g.expect("POST", myBookings, eventBody(freeEvent, ""), 201, "")
			g.expect("DELETE", myContact, "", 200, "")
			seats++
		}
		if seats != want {
			t.Errorf("with the flags %v, one address got %d seats, want %d", flags, seats, want)
		}
	}
}

func TestAccountsCannotHoldPaidSeats(t *testing.T) {
	t.Parallel()
	g := startGuestSite(t).signIn("ann@example.org")
	g.expect("POST", "/v1/customers/{me}/holds", eventBody(paidEvent, `,"seconds":600`), 403, "forbidden_role")
	g.expect("POST", "/v1/customers/{me}/waits", eventBody(paidEvent, ""), 403, "forbidden_role")
	r := g.send("POST", "/v1/batch", batchOf(1, paidEvent, "holdSeat", "joinWaitlist"))
	if bytes.Count(r.body, []byte(`"code":"forbidden_role"`)) != 2 {
		t.Errorf("a batch got %v, want forbidden_role twice", r)
	}
	g.expect("PUT", "/v1/customers/{me}/orders/cart", `{"holdSeconds":600,"items":[`+eventBody(paidEvent, `,"seats":1`)+`]}`, 403, "forbidden_role")
	g.expect("POST", "/v1/customers/{me}/holds", eventBody(freeEvent, `,"seconds":600`), 201, "")
}

func TestBatchOfAnAccountStopsAtFiftyBookings(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)
	g := s.signIn("ann@example.org")
	r := g.send("POST", "/v1/batch", batchOf(500, freeEvent, "bookEvent", "cancelEvent"))
	if booked := bytes.Count(r.body, []byte(`"status":201`)); booked != 50 || !bytes.Contains(r.body, []byte("account_limit")) {
		t.Fatalf("the batch has booked %d times, want 50 and then account_limit", booked)
	}

	// The Go client reports the limit without retrying, and a manager can still book for her.
	id, _ := dems.ParseUserID(g.id)
	api, err := client.New(client.Config{Endpoints: []string{s.URL}, User: id, Token: func(dems.UserID) (string, error) { return g.token, nil }})
	harness.MustSucceed(t, err)
	defer api.Close()
	_, single := api.BookEvent(t.Context(), id, seminar(freeEvent))
	var inBatch error
	for _, err := range api.Batch(t.Context(), slices.Values([]dems.Command{{Op: dems.BookEvent, Customer: id, Event: seminar(freeEvent)}})) {
		inBatch = err
	}
	if dems.CodeOf(single).String() != "account_limit" || dems.CodeOf(inBatch) != dems.CodeOf(single) {
		t.Errorf("the client got %v and %v, want account_limit", single, inBatch)
	}
	_, err = s.manager.BookEvent(t.Context(), id, seminar(freeEvent))
	harness.MustSucceed(t, err)
	g.expect("DELETE", myBookings+"/"+freeEvent, "", 200, "")
}

func TestRequestsBeyondARateLeaveOnlyASummary(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)
	g := s.signIn("ann@example.org")
	first := g.expect("POST", myBookings, eventBody(freeEvent, ""), 201, "")
	forger := &guest{site: s, network: "203.0.113.9", token: "forged"}
	for range 1000 {
		forger.send("GET", "/v1/types", "")
		g.send("DELETE", myBookings+"/"+paidEvent, "")
		g.send("GET", myBookings, "")
		g.send("POST", "/v1/account-tokens", `{"link":"wrong"}`)
	}
	g.send("POST", "/v1/batch", batchOf(1000, freeEvent, "getBooking"))

	harness.Eventually(t, harness.ReadyDeadline, "the same limit for her contact", func() error {
		if r := g.send("PUT", myContact, `{"name":"Ann"}`); r.Code != "rate_limited" {
			return fmt.Errorf("got %v", r)
		}
		return nil
	})
	last := g.expect("DELETE", myBookings+"/"+freeEvent, "", 200, "")
	g.expect("DELETE", myContact, "", 200, "")

	// The limits are 300 writes, 100 lines and 300 reads. The margins are for what they regain on a slow machine.
	if entries := last.sequence - first.sequence; entries < 300 || entries > 600 {
		t.Errorf("1,000 rejected writes left %d entries", entries)
	}
	s.WaitForLog("fe1", "network=203.0.113.9/32")
	if lines := s.Logged([]string{"fe1"}, "client=203.0.113.9"); lines == 0 || lines > 150 {
		t.Errorf("1,000 forged tokens left %d lines", lines)
	}
	if lines := s.Logged([]string{"fe1"}, "invalid_sign_in_code"); lines == 0 || lines > 150 {
		t.Errorf("1,000 wrong links left %d lines", lines)
	}
	harness.Eventually(t, harness.ReadyDeadline, "the first reads in the city logs, and no others", func() error {
		if reads := s.loggedReads(); reads < 300 || reads > 500 {
			return fmt.Errorf("they have %d of 2,000", reads)
		}
		return nil
	})
}

// loggedReads returns how many reads of bookings are in the node's city logs.
func (s *guestSite) loggedReads() (count int) {
	harness.MustSucceed(s.T, filepath.WalkDir(filepath.Join(s.DataDir, s.Nodes[0]), func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".log") {
			content, _ := os.ReadFile(path) // a file that is missing for a moment only delays the caller
			count += bytes.Count(content, []byte(`"op":"getBooking`))
		}
		return err
	}))
	return count
}

func TestRevocationEndsTheOldCode(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)
	g := s.signIn("ann@example.org")
	harness.MustSucceed(t, g.fetchCode()) // it is not spent
	s.MustSend("POST", "/v1/revocations", map[string]string{"subject": g.id})

	// The front end may not have heard yet. Even a token that it issues in that moment must not last.
	harness.Eventually(t, harness.ReadyDeadline, "the end of the code", func() error {
		if r := g.useCode(""); r.Code != "invalid_sign_in_code" {
			return fmt.Errorf("got %d", r.status)
		}
		return nil
	})
	g.expect("GET", myBookings, "", 401, "unauthenticated")

	harness.MustSucceed(t, g.signIn())
	g.expect("GET", myBookings, "", 200, "")
}

// The code goes to a front end that has never seen the account. The account must have no earlier revocation: that would
// change the codes of its minute, so this code would fail even if the erasure had revived it.
func TestErasureDoesNotReviveARevokedCode(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)
	g := s.signIn("ann@example.org")
	harness.MustSucceed(t, g.fetchCode())
	s.MustSend("POST", "/v1/revocations", map[string]string{"subject": g.id})
	id, _ := dems.ParseUserID(g.id)
	_, err := s.manager.EraseContact(t.Context(), id)
	harness.MustSucceed(t, err)

	status, body, err := s.StartFrontEnd("fe2").Send("POST", "/v1/account-tokens", map[string]string{"email": g.address, "code": g.code, "name": "Thief"})
	if !bytes.Contains(body, []byte("invalid_sign_in_code")) {
		t.Errorf("the erased account's code got %d, %s, %v, want invalid_sign_in_code", status, body, err)
	}
	harness.MustSucceed(t, g.signIn())
}

func TestStrangerLeavesGuestsTheirFirstMessages(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t, "--sign-in-budget", "8")
	for n := range 12 {
		stranger := &guest{site: s, address: fmt.Sprint("ann+", n, "@example.org"), network: fmt.Sprint("198.51.100.", n%2)}
		stranger.ask()
	}
	s.signIn("ann+shop@example.org")
}

func TestAuditTrailHasTheProxysClient(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)
	s.WaitForLog("fe1", s.signIn("ann@example.org").network)
}

func TestNamesakesComeWithTheirBookings(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)
	g := s.signIn("ann@example.org")
	g.expect("POST", myBookings, eventBody(freeEvent, ""), 201, "")
	twin, _ := dems.ParseUserID("TORC:twin")
	_, err := s.manager.PutContact(t.Context(), dems.ContactWrite{Customer: twin, Name: "a guest", Email: g.address, SignIn: new(true)})
	harness.MustSucceed(t, err)

	harness.MustSucceed(t, g.fetchCode())
	r := g.useCode("")
	var counts []int
	for _, account := range r.Accounts {
		if account.Bookings != nil {
			counts = append(counts, *account.Bookings)
		}
	}
	if slices.Sort(counts); !slices.Equal(counts, []int{0, 1}) {
		t.Errorf("got %v, want one account with a booking and one without", r)
	}
}
