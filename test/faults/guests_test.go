//go:build linux

package faults

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
	"dems/test/testmail"
)

const (
	freeEvent = "TORE010145"
	paidEvent = "TORE020145"
)

// guestSite is a single server behind a proxy, with a mail server, a free event and a paid one.
type guestSite struct {
	*harness.ProcessCluster
	mailServer *testmail.Server
	http       *http.Client
	manager    *client.Client

	mu      sync.Mutex
	indexed int                           // how many of the mail server's messages are in inboxes
	inboxes map[string][]testmail.Message // by address
}

func startGuestSite(t *testing.T, flags ...string) *guestSite {
	s := &guestSite{
		ProcessCluster: &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 1)},
		mailServer:     testmail.Start(t, testmail.Config{}), inboxes: map[string][]testmail.Message{},
		http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}, Timeout: time.Minute},
	}
	t.Cleanup(s.http.CloseIdleConnections)
	s.Prepare()
	s.Start(s.Nodes[0])
	s.Start("fe1", append(append(s.mailServer.Flags(), "--url", s.URL, "--public-events"), flags...)...)
	s.WaitHealthy(harness.ReadyDeadline)

	manager, _ := dems.ParseUserID("TORM0001")
	var err error
	s.manager, err = client.New(client.Config{Endpoints: []string{s.URL}, User: manager, Token: s.Tokens()})
	harness.MustSucceed(t, err)
	t.Cleanup(func() { s.manager.Close() })
	for id, details := range map[string]dems.Details{freeEvent: {SeatsPerCustomer: 10}, paidEvent: {Paid: true}} {
		_, err := s.manager.PutEvent(t.Context(), seminar(id), 10_000, dems.NewPatch(details), dems.Precondition{})
		harness.MustSucceed(t, err)
	}
	return s
}

func seminar(id string) (key dems.EventKey) {
	_ = key.UnmarshalText([]byte("seminar/" + id)) // the nodes reject a zero key
	return key
}

func (s *guestSite) inbox(address string) []testmail.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, message := range s.mailServer.Messages()[s.indexed:] {
		s.inboxes[message.To] = append(s.inboxes[message.To], message)
		s.indexed++
	}
	return s.inboxes[address]
}

// guest is a browser or a script. It never retries.
type guest struct {
	site             *guestSite
	address, network string
	code             string // from the last sign-in message
	token, id        string
}

// guestResponse has the fields of all responses that these tests read.
type guestResponse struct {
	status     int
	sequence   int
	retryAfter string
	body       []byte

	Code, Warning, Token, CustomerID string
	Accounts                         []struct{ Bookings *int }
}

func (r guestResponse) String() string { return fmt.Sprintf("%d %s", r.status, r.body) }

// send sends a request, in whose path and body {me} stands for the guest's ID.
func (g *guest) send(method, path, body string) (r guestResponse) {
	path, body = strings.ReplaceAll(path, "{me}", g.id), strings.ReplaceAll(body, "{me}", g.id)
	request, err := http.NewRequestWithContext(context.Background(), method, g.site.URL+path, strings.NewReader(body))
	if err != nil {
		return guestResponse{body: []byte(err.Error())}
	}
	request.Header.Set("X-Forwarded-For", g.network)
	request.Header.Set("Content-Type", "application/json")
	if path == "/v1/batch" {
		request.Header.Set("Content-Type", "application/x-ndjson")
	}
	if g.token != "" {
		request.Header.Set("Authorization", "Bearer "+g.token)
	}

	response, err := g.site.http.Do(request)
	if err != nil {
		return guestResponse{body: []byte(err.Error())}
	}
	defer response.Body.Close()
	r.status = response.StatusCode
	r.sequence, _ = strconv.Atoi(response.Header.Get("Dems-Sequence")) // 0 without the header
	r.retryAfter = response.Header.Get("Retry-After")
	r.body, _ = io.ReadAll(response.Body)
	_ = json.Unmarshal(r.body, &r) // not every response is one JSON object
	return r
}

func (g *guest) expect(method, path, body string, wantStatus int, wantCode string) guestResponse {
	g.site.T.Helper()
	r := g.send(method, path, body)
	if r.status != wantStatus || r.Code != wantCode {
		g.site.T.Fatalf("%s %s: got %v, want %d %s", method, path, r, wantStatus, wantCode)
	}
	return r
}

var signInCode = regexp.MustCompile(`\b[0-9A-Z]{5}-[0-9A-Z]{5}\b`)

func (g *guest) ask() guestResponse {
	return g.send("POST", "/v1/sign-ins", fmt.Sprintf(`{"email":%q}`, g.address))
}

// fetchCode asks for a sign-in message, and waits for it.
func (g *guest) fetchCode() error {
	before := len(g.site.inbox(g.address))
	if r := g.ask(); r.status != http.StatusAccepted || r.Warning != "" {
		return fmt.Errorf("asking for a code: %v", r)
	}

	hasArrived := func() bool {
		for _, message := range g.site.inbox(g.address)[before:] {
			if strings.Contains(message.Text, "#sign-in=") {
				g.code = signInCode.FindString(message.Text)
				return true
			}
		}
		return false
	}
	if !harness.PollUntil(harness.ReadyDeadline, hasArrived) {
		return errors.New("no code has arrived")
	}
	return nil
}

// useCode asks for a token, and keeps it if there is one.
func (g *guest) useCode(name string) guestResponse {
	r := g.send("POST", "/v1/account-tokens", fmt.Sprintf(`{"email":%q,"code":%q,"name":%q}`, g.address, g.code, name))
	g.token = cmp.Or(r.Token, g.token)
	g.id = cmp.Or(r.CustomerID, g.id)
	return r
}

// signIn sends the requests of the console.
func (g *guest) signIn() error {
	if err := g.fetchCode(); err != nil {
		return err
	}
	r := g.useCode("")
	if r.Code == "name_required" {
		r = g.useCode("A Guest")
	}
	if r.status != http.StatusOK {
		return fmt.Errorf("using the code: %v", r)
	}
	return nil
}

func (s *guestSite) signIn(address string) *guest {
	s.T.Helper()
	g := &guest{site: s, address: address, network: "203.0.113.7"}
	harness.MustSucceed(s.T, g.signIn())
	return g
}

func eventBody(id, more string) string {
	return fmt.Sprintf(`{"eventType":"seminar","eventID":%q%s}`, id, more)
}

// batchOf returns count times the operations ops for event.
func batchOf(count int, event string, ops ...string) string {
	var lines bytes.Buffer
	for _, op := range ops {
		fmt.Fprintln(&lines, eventBody(event, fmt.Sprintf(`,"op":%q,"customerID":"{me}"`, op)))
	}
	return strings.Repeat(lines.String(), count)
}

// hasTicketMail returns an error unless address has received a QR code.
func (s *guestSite) hasTicketMail(address string) error {
	for _, message := range s.inbox(address) {
		if len(message.Pictures) > 0 {
			return nil
		}
	}
	return fmt.Errorf("%s has no ticket", address)
}
