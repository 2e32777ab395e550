//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/test/internal/harness"
)

// newTab opens link in another tab of the browser that w belongs to.
func (w *window) newTab(link string) *window {
	w.t.Helper()
	tab := &window{t: w.t, hosts: w.hosts}
	tab.page, _ = chromedp.NewContext(w.page)
	if err := chromedp.Listen(tab.page, tab.watch); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(tab.close)
	tab.addScript(quickPolls)
	tab.do(chromedp.Navigate(link))
	return tab
}

func (w *window) signOutAsGuest() {
	w.t.Helper()
	w.clickOn(accountLink)
	w.has(1, "[data-do=askToErase]") // the page no longer moves
	w.click("Sign out")
	w.has(1, "#email")
}

// rejectsLink opens link, and expects an error and the form for the address.
func (w *window) rejectsLink(link string) {
	w.t.Helper()
	w.reopen(link)
	w.has(1, "[role=alert]")
	w.has(1, "#email")
	w.keepsNothingOf(link)
}

// keepsNothingOf checks that neither the page nor the browser's storage has the secret of link, or an address.
func (w *window) keepsNothingOf(link string) {
	w.t.Helper()
	_, secret, _ := strings.Cut(link, "=")
	const kept = `JSON.stringify([localStorage, sessionStorage, document.body.innerHTML])`
	w.waitUntil(fmt.Sprintf(`[%q, '@example', 'Bearer'].every((text) => !%s.includes(text))`, secret, kept))
}

// newLink asks for a message from outside the browser, and returns its link.
func (s guestSite) newLink(address string) string {
	s.t.Helper()
	_, link := harness.AwaitSignIn(s.t, s.delivered, address, func() {
		s.manage(http.MethodPost, "/v1/sign-ins", fmt.Sprintf(`{"email":%q}`, address))
	})
	return link
}

// withoutDryRuns responds to a dry run as a front end of 0.12.0 does.
const withoutDryRuns = `window.fetch = ((send) => async (address, request) => {
  if (!String(request?.body).includes('"dryRun"')) {
    return send(address, request);
  }
  window.hasRejectedDryRun = true;
  const headers = {'Content-Type': 'application/problem+json'};
  return new Response('{"status":400,"code":"malformed_request"}', {status: 400, headers});
})(fetch)`

func TestSignOutEndsLinks(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)

	t.Run("link that was opened", func(t *testing.T) {
		s := s.in(t)
		s.manage(http.MethodPut, "/v1/customers/TORC:ann/contact", `{"name":"Ann Lee","email":"ann@example.org","signIn":true}`)
		asking := s.openPhone(s.url + "/#who")
		_, link := s.askForCode(asking, "ann@example.org")
		undecided := asking.newTab(link)
		undecided.has(1, "[data-submit=acceptLink]")
		dryRun := fmt.Sprintf(`{"link":%q,"dryRun":true}`, s.newLink("ann@example.org"))
		if response := s.manage(http.MethodPost, "/v1/account-tokens", dryRun); strings.Contains(response, "afterLastSignIn") {
			t.Errorf("merely opening the link has signed her in: %s", response)
		}
		w := asking.newTab(link)
		w.click("Continue")
		w.showsIn(accountLink, "Ann Lee")

		w.signOutAsGuest()
		for _, tab := range []*window{w, asking, undecided} {
			tab.has(1, "#email")
			tab.keepsNothingOf(link)
		}
		w.rejectsLink(link)
		undecided.rejectsLink(link)

		w.reopen(s.newLink("ann@example.org"))
		w.click("Continue")
		w.showsIn(accountLink, "Ann Lee")

		elsewhere := s.openPhone(link) // the server has spent it
		elsewhere.has(1, "[role=alert]")
		elsewhere.has(1, "#email")
	})

	t.Run("link whose code was typed", func(t *testing.T) {
		s := s.in(t)
		w := s.openPhone(s.url + "/#who")
		code, link := s.askForCode(w, "bob@example.org")
		w.submitField("#code", code)
		w.submitField("#name", "Bob Roy")
		w.showsIn(accountLink, "Bob Roy")
		w.signOutAsGuest()
		w.rejectsLink(link)

		w.reopen(s.newLink("bob@example.org")) // although it was requested elsewhere
		w.click("Continue")
		w.showsIn(accountLink, "Bob Roy")

		w.signOutAsGuest()
		code, _ = s.askForCode(w, "bob@example.org")
		w.submitField("#code", code)
		w.showsIn(accountLink, "Bob Roy")
	})

	t.Run("tab that is closed", func(t *testing.T) {
		s := s.in(t)
		w := s.openPhone(s.url + "/#who")
		s.register(w, "cy@example.org", "Cy Roy")
		w.waitUntil(`!/Bearer|cy@|Cy Roy|account-/.test(JSON.stringify(localStorage))`)
		w.reopen(s.url + "/#who")
		w.has(1, "#email")
	})

	t.Run("token that a closed tab has left on the device", func(t *testing.T) {
		s := s.in(t)
		w := s.openPhone(s.url + "/#who")
		s.register(w, "dan@example.org", "Dan Roy")
		closed := w.newTab(s.newLink("dan@example.org"))
		closed.clickOn(stayBox)
		closed.click("Continue")
		closed.waitUntil(`JSON.stringify(localStorage).includes('Bearer')`)
		closed.close()

		w.signOutAsGuest()
		w.waitUntil(`!JSON.stringify(localStorage).includes('Bearer')`)
	})

	// Chromium discards a cached page when the sign-out is broadcast to it, so the test plays a browser that doesn't.
	t.Run("page that Back revives", func(t *testing.T) {
		s := s.in(t)
		const revive = `dispatchEvent(new PageTransitionEvent('pageshow', {persisted: true}))`
		w := s.openPhone(s.url + "/#who")
		s.register(w, "fay@example.org", "Fay Roy")
		w.runScript(revive) // she is still signed in
		w.clickOn(accountLink)
		w.has(1, "[data-do=askToErase]")

		w.runScript(`sessionStorage.clear(), ` + revive) // she has signed out on a later page
		w.has(1, "#email")
		w.waitUntil(`!/Bearer|fay@|Fay Roy/.test(JSON.stringify([localStorage, sessionStorage, document.body.innerHTML]))`)
	})

	t.Run("link during a rolling upgrade", func(t *testing.T) {
		s := s.in(t)
		s.manage(http.MethodPut, "/v1/customers/TORC:gil/contact", `{"name":"Gil Roy","email":"gil@example.org","signIn":true}`)
		w := s.openPhone(s.url + "/#who")
		w.addScript(withoutDryRuns)
		w.reopen(s.newLink("gil@example.org"))
		w.has(1, "[data-submit=acceptLink]") // the token in the response doesn't replace her consent
		w.waitUntil(`window.hasRejectedDryRun === true`)
		w.click("Continue")
		w.showsIn(accountLink, "Gil Roy")
	})

	t.Run("domain that a browser would rewrite", func(t *testing.T) {
		s := s.in(t)
		w := s.openPhone(s.url + "/#who")
		for typed, recipient := range map[string]string{
			"eve@straße.example": "eve@xn--strae-oqa.example", "eve@café.example": "eve@xn--caf-dma.example",
		} {
			harness.AwaitSignIn(t, s.delivered, recipient, func() {
				w.enter("#email", typed) // only what is typed gets rewritten
				w.showsIn("form:has(#code)", typed)
			})
			w.reopen(s.url + "/#who")
		}
	})
}
