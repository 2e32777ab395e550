//go:build linux

package reliability

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems/test/internal/harness"
	"dems/test/testmail"
)

const consoleURL = "https://" + domain + "/"

// company is a server whose staff sign in at a provider, while its events are public and its guests sign in by email.
type company struct {
	t        *testing.T
	server   *debian
	provider *glewlwyd
	mail     *testmail.Server
}

// TestIdentityProvider follows "Going live" and "Connect an identity provider" with Debian's Glewlwyd. It needs what
// TestFreeEvent needs, and downloads Glewlwyd the first time.
func TestIdentityProvider(t *testing.T) {
	glewlwydRoot(t) // may need the network
	file, isPrivate := packageInPrivateNetwork(t)
	if !isPrivate {
		return
	}

	c := newCompany(t, file)
	c.expectManagerUntilDisabled()
	c.expectCustomerCannotManage()
	c.expectNoSignInWithoutUserID()
	c.expectGuestSignsInByEmail()
}

func newCompany(t *testing.T, file string) *company {
	c := &company{t: t, server: newDebian(t, file), provider: startGlewlwyd(t, consoleURL), mail: testmail.Start(t, testmail.Config{})}
	c.server.useAuthority(startAuthority(t, 24*time.Hour))
	blocks := goingLiveBlocks(t, "../..")
	c.server.run(blocks[installStep] + blocks[setUpStep] + blocks[importStep])

	c.server.write("/etc/dems/issuers-ca.crt", c.provider.read("tls.crt"))
	c.server.run("echo DEMSD_ISSUERS_CA_FILE=/etc/dems/issuers-ca.crt >> /etc/dems/frontend.conf")
	glewlwydValues := strings.NewReplacer( // from the manual's table of providers
		"https://id.example.org", c.provider.issuer(),
		`"audience": "dems"`, `"audience": "openid dems", "scope": "openid dems"`)
	c.server.run(glewlwydValues.Replace(scriptWith(t, "identity-providers.md", "DEMSD_ISSUERS")))

	// Email comes last, to show that running the setup again keeps the provider.
	c.server.run("demsd setup --smtp "+c.mail.URL+" --mail-from tickets@example.org --privacy-url https://example.org/privacy", "Email is on")
	c.server.await("curl --silent " + consoleURL + "v1/identity | grep dems-console")
	return c
}

// withSignIn adds e to the provider, and signs e in on a new phone, starting from the public programme.
func (c *company) withSignIn(e employee, use func(phone)) {
	c.provider.add(e)
	withPhone(c.server, consoleURL, func(p phone) {
		p.awaitText("main", "Hamlet")
		p.tapText("Sign in")
		p.await("#email", `() => true`) // the same page is for guests
		p.tapText("Sign in with " + c.provider.host)
		c.provider.logIn(p, e)
		use(p)
	})
}

func (c *company) expectManagerUntilDisabled() {
	anna := employee{name: "anna", demsUser: "BRSM:anna"}
	c.withSignIn(anna, func(p phone) {
		p.awaitText("header", anna.demsUser)
		c.awaitResponse(p, http.MethodGet, "v1/identity", `"role":"manager"`)

		// The provider accepts each refresh token only once, so the second renewal needs the result of the first.
		c.awaitExpiry(p)
		c.awaitExpiry(p)

		p.tapText("Add an event")
		p.await("#date", `(field) => { field.value = '2093-06-20'; return true; }`)
		p.submit("#title", "Staff party")
		c.server.await("demsctl --user BRSM:maria event list | grep 'BRS:.*Staff party'")

		lastAuthorization := authorizationOf(p)
		c.provider.disable(anna)
		p.awaitText("main", "You are not signed in.")
		c.server.run(requestWith(lastAuthorization, http.MethodGet, "v1/identity"), "The token expired")
	})
}

// awaitExpiry waits until DEMS rejects the access token that p has now.
func (c *company) awaitExpiry(p phone) {
	c.t.Helper()
	c.server.await(requestWith(authorizationOf(p), http.MethodGet, "v1/identity") + " | grep 'The token expired'")
}

// awaitResponse sends a request with the access token of p, until the response contains text. On a busy machine, a
// token can expire before it arrives.
func (c *company) awaitResponse(p phone, method, path, text string) {
	c.t.Helper()
	harness.Eventually(c.t, phoneDeadline, "a response with "+text, func() error {
		response := c.server.run(requestWith(authorizationOf(p), method, path))
		if !strings.Contains(response, text) {
			return fmt.Errorf("%s %s returns %s", method, path, response)
		}
		return nil
	})
}

func (c *company) expectCustomerCannotManage() {
	bob := employee{name: "bob", demsUser: "BRSC:bob"}
	c.withSignIn(bob, func(p phone) {
		p.awaitText("header", bob.demsUser)
		p.await("body", `(body) => body.innerText.includes('Hamlet') && !body.innerText.includes('Add an event')`)
		c.awaitResponse(p, http.MethodDelete, "v1/events/play/BRS:hamlet", `"code":"forbidden_role"`)
	})
}

func (c *company) expectNoSignInWithoutUserID() {
	c.withSignIn(employee{name: "carl"}, func(p phone) {
		p.awaitText("main", "You are not signed in.")
		p.awaitText("main", "dems_user claim does not contain a user ID")
	})
}

func (c *company) expectGuestSignsInByEmail() {
	const address = "zoe@guests.test"
	withPhone(c.server, consoleURL, func(p phone) {
		p.tap("Book: Staff party")
		code, _ := harness.AwaitSignIn(c.t, c.mail.Messages, address, func() { p.submit("#email", address) })
		p.submit("#code", code)
		p.submit("#name", "Zoë Côté")
		p.awaitText(".pass", "Zoë Côté")
	})
}

// authorizationOf returns the Authorization header that the console on p currently sends.
func authorizationOf(p phone) string {
	p.t.Helper()
	header, err := chromedp.Run(p.page, chromedp.Evaluate[string](`JSON.parse(sessionStorage.dems).Authorization`))
	harness.MustSucceed(p.t, err)
	return header
}

// requestWith returns a command that prints the response to a request for path.
func requestWith(authorization, method, path string) string {
	return fmt.Sprintf("curl --silent --request %s --header 'Authorization: %s' %s%s", method, authorization, consoleURL, path)
}
