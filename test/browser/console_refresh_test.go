//go:build linux

package browser

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems"
	"dems/access"
	"dems/frontend/rest"
	"dems/test/internal/harness"
)

// verify accepts the provider's tokens until expire is called.
func (p *identityProvider) verify(token string) (access.Identity, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.accessTokens, token) {
		return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
	}

	user, _ := dems.ParseUserID("MTLC0007")
	return access.Identity{Role: access.Customer, User: user}, nil
}

// refreshSucceeds is the argument of expire with which the provider keeps issuing tokens.
const refreshSucceeds = 0

// expire invalidates all access tokens. Requests for new ones then fail with the HTTP status failsWith.
func (p *identityProvider) expire(failsWith int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.accessTokens = nil
	p.failsWith = failsWith
}

// awaitRefreshes waits until a page has refreshed its token a number of times, and has kept the last answer.
func (p *identityProvider) awaitRefreshes(w *window, want int) {
	p.t.Helper()
	var newest string
	harness.Eventually(p.t, windowDeadline, "a refresh", func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.refreshes != want {
			return fmt.Errorf("there were %d, want %d", p.refreshes, want)
		}
		newest = p.refreshToken
		return nil
	})
	w.waitUntil(fmt.Sprintf(`JSON.stringify(sessionStorage).includes(%q)`, newest))
}

// testPageRefresh keeps a user signed in for as long as the provider allows.
func testPageRefresh(t *testing.T, browser context.Context) {
	provider := startIdentityProvider(t)
	provider.respondAs() // like most providers, it neither promises nor sends iss
	signIns := []access.SignIn{{
		Issuer: provider.URL, Authorize: provider.URL + "/authorize", Token: provider.URL + "/token",
		Client: "console", Scope: providerScope, Audience: "dems",
	}}
	config := rest.Config{Verify: provider.verify, SignIns: func() []access.SignIn { return signIns }}
	p := startConsoleProxy(t, browser, config)
	w := p.open(noUser, desktopWidth, provider.URL)
	signIn := "Sign in with " + provider.Listener.Addr().String()
	w.click(signIn)
	w.has(1, ".bookings .tickets")

	// The token lasts five minutes, and is renewed before it expires.
	w.advanceClock(4 * time.Minute)
	provider.awaitRefreshes(w, 1)

	// It is renewed when a front end rejects it.
	provider.expire(refreshSucceeds)
	provider.awaitRefreshes(w, 2)

	// The refresh token survives a reload. Reloading also cancels the requests that are being retried with the new
	// token: if the next step rejected one of those a second time, the page would sign the user out.
	w.do(chromedp.Navigate(p.url + "/"))
	w.has(1, ".bookings .tickets")

	// An outage of the provider signs nobody out, and its refusal does.
	provider.expire(http.StatusServiceUnavailable)
	w.shows("the sign-in service is not responding")
	provider.expire(refreshSucceeds)
	provider.awaitRefreshes(w, 3)
	w.has(0, failureNote)
	provider.expire(http.StatusBadRequest)
	w.shows("Your session has expired")

	// Signing out leaves no token behind, even while the front end is away.
	provider.expire(refreshSucceeds)
	w.click(signIn)
	w.click("MTLC0007 customer")
	p.on("/v1/", dropConnection)
	w.click("Sign out")
	w.waitUntil(`Object.values(sessionStorage).join() === '{}'`)
	w.lacks("MTLC0007")
}
