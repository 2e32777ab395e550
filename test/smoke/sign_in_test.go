//go:build linux

package smoke

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
	"dems/test/testmail"
)

// TestGuestSignsInByEmail asks one front end for a code, and uses it at another that sends no mail.
func TestGuestSignsInByEmail(t *testing.T) {
	t.Parallel()
	const address, name = "zoe@example.org", "Zoë Côté"
	server := testmail.Start(t, testmail.Config{User: "tickets", Password: "mail-secret"})
	// The budget allows one sign-in email a day to an address without an account, so Zoë's uses it up.
	c := harness.StartForGuests(t, 1, server, "--sign-in-budget", "1")
	second, ctx := c.StartFrontEnd("fe2"), t.Context()
	connect := func(url string, token func(dems.UserID) (string, error)) *client.Client {
		api, err := client.New(client.Config{Endpoints: []string{url}, Token: token})
		harness.MustSucceed(t, err)
		t.Cleanup(func() { api.Close() })
		return api
	}
	expect := func(err error, want dems.Code) {
		t.Helper()
		if dems.CodeOf(err) != want {
			t.Fatalf("got %v, want %v", err, want)
		}
	}

	code, link := harness.AwaitSignIn(t, server.Messages, address, func() {
		expect(connect(c.URL, nil).RequestSignIn(ctx, " Zoe@Example.org"), dems.OK) // spaces and case don't matter
	})
	// The code works only for its address, and a new account needs a name.
	stranger := connect(second.URL, nil)
	_, err := stranger.CreateAccountToken(ctx, client.SignIn{Email: "bob@example.org", Code: code, Name: "Bob"})
	expect(err, dems.InvalidSignInCode)
	_, err = stranger.CreateAccountToken(ctx, client.SignIn{Link: link, Name: name, DryRun: true}) // which creates no account
	expect(err, dems.NameRequired)
	zoe, err := stranger.CreateAccountToken(ctx, client.SignIn{Email: address, Code: strings.ToLower(code), Name: name})
	expect(err, dems.OK)

	// Once a second account has the same address, the guest has to choose.
	managerID, _ := dems.ParseUserID("TORM0001")
	brother, _ := dems.ParseUserID("TORC:brother")
	manager := connect(c.URL, c.Tokens()).As(managerID)
	_, err = manager.PutContact(ctx, dems.ContactWrite{Customer: brother, Name: "Max", Email: address, SignIn: new(true)})
	expect(err, dems.OK)
	_, newLink := harness.AwaitSignIn(t, server.Messages, address, func() {
		expect(connect(c.URL, nil).RequestSignIn(ctx, address), dems.OK)
	})
	_, err = stranger.CreateAccountToken(ctx, client.SignIn{Link: newLink})
	expect(err, dems.SeveralAccounts)
	if several, _ := errors.AsType[*client.Error](err); len(several.Accounts) != 2 {
		t.Errorf("the choices are %v, want Zoë and Max", several.Accounts)
	}

	// A link is spent for the account that it has signed in, and on every front end.
	_, err = stranger.CreateAccountToken(ctx, client.SignIn{Link: newLink, Customer: brother})
	expect(err, dems.OK)
	for _, spent := range []string{link, newLink} {
		_, err = connect(c.URL, nil).CreateAccountToken(ctx, client.SignIn{Link: spent, Customer: zoe.Customer})
		expect(err, dems.InvalidSignInCode)
	}

	// Zoë's token is only for her own account. Erasing her contact revokes it, and closes her open stream.
	guest := connect(c.URL, func(dems.UserID) (string, error) { return zoe.Token, nil }).As(zoe.Customer)
	_, err = guest.GetContact(ctx, brother)
	expect(err, dems.ForbiddenCustomer)
	stream := openChangeStream(t, c.URL, zoe.Token)
	_, err = guest.EraseContact(ctx, zoe.Customer)
	expect(err, dems.OK)
	_, err = guest.GetContact(ctx, zoe.Customer)
	expect(err, dems.Unauthenticated)
	if _, err := io.ReadAll(stream); errors.Is(err, context.DeadlineExceeded) {
		t.Error("the erased guest's stream stays open")
	}

	// If a mail program escapes the link's # as %23, the secret reaches the server as a path. The link must still work.
	_, secret, _ := strings.Cut(link, "=")
	if status, _, err := c.Get("/%23sign-in=" + secret); status != http.StatusOK {
		t.Errorf("a link with %%23 leads to %d, %v, want the console", status, err)
	}
	harness.Eventually(t, harness.ReadyDeadline, "the spent budget in the status", func() error {
		if _, status, err := second.Get("/v1/cluster"); !strings.Contains(string(status), "sign_in_budget_spent") {
			return fmt.Errorf("%s, %v", status, err)
		}
		return nil
	})
	c.WaitForLog("fe1", "(hidden)") // the access log's replacement for that secret
	for _, private := range []string{"zoe@", "Zoe@", "bob@", name, code, strings.ToLower(code), secret, zoe.Token, "mail-secret"} {
		if c.Logged([]string{"n1", "fe1", "fe2"}, private) > 0 {
			t.Errorf("a log has %q", private)
		}
	}
}

func openChangeStream(t *testing.T, url, token string) io.Reader {
	ctx, cancel := context.WithTimeout(t.Context(), harness.ReadyDeadline)
	t.Cleanup(cancel)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/v1/changes?after=now", nil)
	harness.MustSucceed(t, err)
	request.Header = http.Header{"Authorization": {"Bearer " + token}, "Accept": {"text/event-stream"}}

	response, err := harness.NewClient(t).Do(request)
	harness.MustSucceed(t, err)
	t.Cleanup(func() { response.Body.Close() })
	if kind := response.Header.Get("Content-Type"); !strings.HasPrefix(kind, "text/event-stream") {
		t.Fatalf("got %s with %s, want a stream", response.Status, kind)
	}
	return response.Body
}
