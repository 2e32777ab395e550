//go:build linux

package release

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/internal/mail"
	"dems/test/internal/harness"
	"dems/test/testmail"
)

// guests has one version store contacts, accounts and unsent mail, and checks that another version can use them.
type guests struct {
	t      *testing.T
	server *testmail.Server

	zoe, sam account // Sam's is erased
	renames  int     // how often expectKnown has changed Pia's name
}

// account is the response to a sign-in.
type account struct{ CustomerID, Token string }

const (
	fair   = "conference/TOR:fair"
	letter = "Umbrellas" // a manager's message to the guests of the fair
)

// newGuests starts a mail server for the front ends of c, which must not have started yet.
func newGuests(c *harness.ProcessCluster) *guests {
	server := testmail.Start(c.T, testmail.Config{})
	c.Environment = append(slices.Clone(c.Environment),
		"DEMSD_SMTP="+server.URL, "DEMSD_MAIL_FROM="+testmail.From, "DEMSD_URL=https://tickets.example.org")
	return &guests{t: c.T, server: server}
}

// manage runs a command line with the given demsctl, as a manager in Toronto, and returns its output.
func manage(c *harness.Cluster, demsctl, line string) string {
	c.T.Helper()
	words := []string{"DEMS_KEY=" + c.TokenKey(), demsctl, "--endpoint", c.URL, "--user", "TORM0001", "--log-dir", "none", "--timeout", "1m"}
	return harness.RunTool(c.T, "", "env", append(words, strings.Fields(line)...)...)
}

// signIn requests a code from one front end, and exchanges it for a token at another, or the same.
func (g *guests) signIn(requestAt, exchangeAt *harness.Cluster, address string) (signedIn account) {
	post := func(c *harness.Cluster, path string, fields map[string]any) []byte {
		status, body, err := c.Send(http.MethodPost, path, fields)
		if err != nil || status >= http.StatusMultipleChoices {
			g.t.Fatalf("%s: status %d, %s, %v", path, status, body, err)
		}
		return body
	}
	code, _ := harness.AwaitSignIn(g.t, g.server.Messages, address, func() {
		post(requestAt, "/v1/sign-ins", map[string]any{"email": address})
	})
	body := post(exchangeAt, "/v1/account-tokens", map[string]any{"email": address, "code": code, "name": "Guest", "city": "TOR"})
	harness.MustSucceed(g.t, json.Unmarshal(body, &signedIn))
	return signedIn
}

// store leaves a message in each state: waiting for Zoë, refused for Pia, and undeliverable for Quin. Sam is erased with his.
func (g *guests) store(c *harness.Cluster, demsctl string) {
	g.zoe = g.signIn(c, c, "zoe@example.org")
	g.sam = g.signIn(c, c, "sam@example.org")

	// Stalling keeps a message unsent without lengthening the pause before its next attempt, as each refusal does.
	var hasRefused atomic.Bool
	g.server.SetRule(func(stage mail.Stage, to string) error {
		switch {
		case stage != mail.StageRecipient, to == "late@example.org":
			return nil
		case to == "typo@example.org":
			return testmail.Reply(550, "5.1.1")
		case to == "pia@example.org" && !hasRefused.Swap(true):
			return testmail.Reply(452, "4.2.2")
		}
		return testmail.ErrStall
	})

	manage(c, demsctl, "event add "+fair+" --date 2099-12-01 --capacity 9")
	for _, customer := range []string{"TORC:pia", "TORC:quin"} { // they have no address yet, so no tickets are sent
		manage(c, demsctl, "book "+fair+" --customer "+customer)
	}
	manage(c, demsctl, "contact put TORC:pia --name Pia-0 --email pia@example.org")
	manage(c, demsctl, "contact put TORC:quin --name Quin --email typo@example.org")
	manage(c, demsctl, "mail write "+fair+" --yes --text "+letter)
	g.awaitOutbox(c, outbox{Refused: 1, Undeliverable: 1})

	// These come last, because stalled messages occupy the front end's connections.
	manage(c, demsctl, "book "+fair+" --customer "+g.zoe.CustomerID)
	manage(c, demsctl, "book "+fair+" --customer "+g.sam.CustomerID)
	g.awaitOutbox(c, outbox{Waiting: 2, Refused: 1, Undeliverable: 1})
	manage(c, demsctl, "contact erase "+g.sam.CustomerID)
	g.awaitOutbox(c, outbox{Waiting: 1, Refused: 1, Undeliverable: 1})
}

// outbox counts the unsent messages.
type outbox struct{ Waiting, Refused, Undeliverable int }

func (g *guests) awaitOutbox(c *harness.Cluster, want outbox) {
	g.t.Helper()
	harness.Eventually(g.t, 2*harness.ReadyDeadline, fmt.Sprintf("the outbox %+v", want), func() error {
		var got outbox
		if err := c.Decode("/v1/mail", &got); err != nil || got != want {
			return fmt.Errorf("%+v, %v", got, err)
		}
		return nil
	})
}

// expectKnown checks the tokens and contacts at the front end of c. It then changes a contact for the next call to find.
func (g *guests) expectKnown(c *harness.Cluster) {
	t := g.t
	g.expectToken(c, g.zoe, http.StatusOK)
	g.expectToken(c, g.sam, http.StatusUnauthorized)

	manager, _ := dems.ParseUserID("TORM0001")
	pia, _ := dems.ParseUserID("TORC:pia")
	sam, _ := dems.ParseUserID(g.sam.CustomerID)
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: manager, Token: c.Tokens(), Timeout: time.Minute})
	harness.MustSucceed(t, err)
	defer api.Close()

	found, err := api.GetContacts(t.Context(), []dems.UserID{pia, sam})
	harness.MustSucceed(t, err)
	if want := fmt.Sprint("Pia-", g.renames); len(found.Contacts) != 1 || found.Contacts[0].Name != want {
		t.Fatalf("got the contacts %+v, want only %s", found.Contacts, want)
	}
	g.renames++
	_, err = api.PutContact(t.Context(), dems.ContactWrite{Customer: pia, Name: fmt.Sprint("Pia-", g.renames), Email: found.Contacts[0].Email})
	harness.MustSucceed(t, err)
}

// expectToken has a guest read their own contact, and checks the status. It retries while the nodes don't respond.
func (g *guests) expectToken(c *harness.Cluster, who account, want int) {
	g.t.Helper()
	guest := &harness.UserClient{Client: harness.NewClient(g.t), Token: who.Token}
	harness.Eventually(g.t, harness.ReadyDeadline, "a decision on a guest's token", func() error {
		got := guest.Ask(g.t.Context(), http.MethodGet, c.URL+"/v1/customers/"+who.CustomerID+"/contact", "")
		if got == http.StatusServiceUnavailable {
			return fmt.Errorf("status %d", got)
		}
		if got != want {
			g.t.Errorf("the token of %s gets the status %d, want %d", who.CustomerID, got, want)
		}
		return nil
	})
}

// expectDelivered repairs the mail server and Quin's address, and expects the messages that store has left.
func (g *guests) expectDelivered(c *harness.Cluster, demsctl string) {
	if untold := manage(c, demsctl, "mail untold "+fair); !strings.Contains(untold, "TORC:pia") || !strings.Contains(untold, "TORC:quin") {
		g.t.Errorf("want Pia and Quin among the guests with unsent mail:\n%s", untold)
	}

	before := len(g.server.Messages())
	g.server.SetRule(nil)
	manage(c, demsctl, "contact put TORC:quin --email quin@example.org")
	g.awaitOutbox(c, outbox{})

	var got []string
	for _, m := range g.server.Messages()[before:] {
		if strings.Contains(m.Text, letter) {
			got = append(got, "letter to "+m.To)
		} else {
			got = append(got, fmt.Sprint(len(m.Pictures), " ticket to ", m.To))
		}
	}
	slices.Sort(got)
	want := []string{"1 ticket to zoe@example.org", "letter to pia@example.org", "letter to quin@example.org"}
	if !slices.Equal(got, want) {
		g.t.Errorf("got the messages %q, want %q", got, want)
	}
}

// TestDowngradeKeepsGuests has this version store contacts, accounts and unsent mail, with which the last release continues.
// Each is driven by the demsctl of the other, and so by its Go client. TestRollingUpgrade covers the opposite direction.
func TestDowngradeKeepsGuests(t *testing.T) {

	t.Parallel()
	c := &harness.ProcessCluster{
		Cluster: harness.NewCluster(t, t.TempDir(), 1), NodeFlags: []string{"--level", fmt.Sprint(harness.LastRelease.Level)},
		Programs: map[string]string{},
	}
	g := newGuests(c)
	c.StartAll()
	c.ExpectLevel(harness.LastRelease.Level)
	g.store(&c.Cluster, lastReleased(t, "demsctl"))
	g.expectKnown(&c.Cluster)

	for _, name := range c.Started() {
		switchTo(c, lastReleased(t, "demsd"), name)
		g.expectKnown(&c.Cluster)
	}
	g.expectDelivered(&c.Cluster, harness.Demsctl())
}
