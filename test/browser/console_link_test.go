//go:build linux

package browser

import (
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"dems"
	"dems/access"
	"dems/frontend/rest"
)

// requireTokens lets only those requests of the page pass whose token is a user's ID, with or without the suffix .new.
func (p *consoleProxy) requireTokens() {
	guarded := p.frontEndWithTokens()
	p.on("/v1/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(w, r) })
}

func (p *consoleProxy) frontEndWithTokens() http.Handler {
	return rest.NewHandler(p.cluster, rest.Config{Verify: func(token string) (access.Identity, error) {
		if user, valid := dems.ParseUserID(strings.TrimSuffix(token, ".new")); valid {
			return access.UserIdentity(user), nil
		}
		return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
	}})
}

// goToFragment opens a link within the page, by setting the part of its URL after the #.
func (w *window) goToFragment(fragment string) {
	w.t.Helper()
	w.runScript(`location.hash = "` + fragment + `"`)
}

// testPageLinks checks that a link to an event survives signing in, and then uses several sign-in links.
func testPageLinks(_ *testing.T, p *consoleProxy) {
	const deviceKeepsToken = `JSON.stringify(localStorage).includes('Bearer')`
	p.stageSeason()
	p.putEvent("play/TOR:gala", eventFields{"description": "Tickets: https://shop.example.org/gala."})
	p.requireTokens()

	w := p.open(noUser, desktopWidth)
	w.shows("Paste a token")
	w.goToFragment("events/" + reading)
	w.waitUntil(`location.hash === '#who'`)
	w.goToFragment("token=" + visitor + ".?utm_source=news") // as a newsletter may have changed it
	w.click("Sign in as " + visitor)
	w.shows("Sonnets by Candlelight")
	w.has(1, eventRow)
	w.waitUntil("!" + deviceKeepsToken)

	w.runScript(`navigator.share = async ({url}) => { window.sent = url; }`)
	w.click("Share this event")
	w.waitUntil(`window.sent === '` + p.url + `/#events/` + reading + `'`)
	w.auditLayouts("link-event", "body")
	w.click("All events")
	w.has(1, `a.button[href="https://shop.example.org/gala"]`)
	w.lacks("outside Toronto") // all events are in the customer's city, so the monthly limit isn't mentioned

	w.goToFragment("token=forged")
	w.shows("This sign-in link cannot be used.")
	w.click("Stay signed in as " + visitor)
	w.shows("Your bookings")

	w.goToFragment("token=TORD:gate-1")
	w.shows("This will sign you out as TORC:ann.")
	w.waitUntil(`navigation.entries().every(({url}) => !url.includes('token'))`)
	w.auditLayouts("link-replace", "body")
	w.click("Stay signed in on this device")
	w.click("Sign in as TORD:gate-1")
	w.waitUntil(deviceKeepsToken)

	w.runScript(`sessionStorage.clear()`) // as in a new tab
	w.do(chromedp.Reload())

	// The same link in another tab leaves this one signed in.
	const otherUser = `other.document.querySelector('.me').textContent`
	w.runScript(`window.other = open(location.pathname + '#token=TORD:gate-1')`)
	w.retryScript(`other.document.querySelector('[data-submit=accept] .main').click()`)
	w.waitUntil(`other.location.hash === '#door' && ` + deviceKeepsToken)
	// Give the other tab a different token for the same user, by changing its case. Signing out here must sign that tab
	// out too. isOld disappears when the tab has reloaded.
	w.runScript(`other.sessionStorage.dems = '{"Authorization":"Bearer tord:gate-1"}', other.isOld = true,
	  other.location.reload()`)
	w.waitUntil(`!other.isOld && ` + otherUser + `.includes('gate-1')`)
	w.runScript(`location.hash = 'who'`)
	w.retryScript(`document.querySelector('[data-do=leave]').click()`)
	w.waitUntil("!" + deviceKeepsToken)
	w.waitUntil(otherUser + `.includes('Sign in')`)

	// The browser's history has the links of both users, so signing out has ended both.
	w.do(chromedp.Reload())
	for _, token := range []string{"TORD:gate-1", visitor} {
		w.goToFragment("token=" + token)
		w.has(1, `[data-key="note link"][role=alert]`)
		w.has(0, "[data-submit=accept]")
		w.clickOn("[data-do=decline]")
		w.has(1, "#token")
	}
	w.submitField("#token", p.url+"/#token="+visitor)
	w.has(1, `[data-key="note problem"][role=alert]`)
	w.goToFragment("token=TORD:gate-2")
	w.click("Sign in as TORD:gate-2")
}

// testPageOldBrowser books in a browser that blocks storage and lacks newer functions.
func testPageOldBrowser(t *testing.T, p *consoleProxy) {
	p.stageSeason()
	p.requireTokens()
	w := p.open(noUser, phoneWidth)
	script := page.AddScriptToEvaluateOnNewDocumentParams{Source: `
	  delete AbortSignal.any;
	  delete AbortSignal.timeout;
	  for (const name of ['localStorage', 'sessionStorage']) {
	    Object.defineProperty(window, name, {get() { throw new DOMException('', 'SecurityError'); }});
	  }`}
	if _, err := chromedp.Call(w.page, page.AddScriptToEvaluateOnNewDocument, script); err != nil {
		t.Fatal(err)
	}

	w.do(chromedp.Reload())
	w.goToFragment("token=" + visitor)
	w.click("Sign in as " + visitor)
	w.click("Book: " + readingLabel)
	w.has(1, bookingCard)
	w.clickOn(accountLink)
	w.shows("This browser blocks site storage")
}
