//go:build linux

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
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

func TestSignOutEndsLinks(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)

	t.Run("link that was opened", func(t *testing.T) {
		s := s.in(t)
		asking := s.openPhone(s.url + "/#who")
		_, link := s.askForCode(asking, "ann@example.org")
		w := asking.newTab(link)
		w.submitField("#name", "Ann Lee")
		w.showsIn(accountLink, "Ann Lee")
		undecided := w.newTab(link)
		undecided.has(1, "[data-submit=acceptLink]")

		w.signOutAsGuest()
		for _, tab := range []*window{w, asking, undecided} {
			tab.has(1, "#email")
			tab.keepsNothingOf(link)
		}
		w.rejectsLink(link)
		undecided.rejectsLink(link)

		elsewhere := s.openPhone(link)
		elsewhere.has(1, "[data-submit=acceptLink]")
		elsewhere.click("Use another address")
		_, fresh := s.askForCode(elsewhere, "ann@example.org")
		w.reopen(fresh)
		w.click("Continue")
		w.showsIn(accountLink, "Ann Lee")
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

		_, fresh := s.askForCode(w, "bob@example.org")
		w.rejectsLink(link)
		w.reopen(fresh)
		w.click("Continue")
		w.showsIn(accountLink, "Bob Roy")

		w.signOutAsGuest()
		code, _ = s.askForCode(w, "bob@example.org")
		w.submitField("#code", code)
		w.showsIn(accountLink, "Bob Roy")
	})
}
