//go:build linux

package browser

import (
	"net/http"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"dems"
	"dems/access"
	"dems/frontend/rest"
)

// demandTokens lets only those requests of the page pass whose token is a user's ID.
func (p *consoleProxy) demandTokens() {
	guarded := p.frontEndWithTokens()
	p.on("/v1/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(w, r) })
}

func (p *consoleProxy) frontEndWithTokens() http.Handler {
	return rest.NewHandler(p.cluster, rest.Config{Verify: func(token string) (access.Identity, error) {
		if user, valid := dems.ParseUserID(token); valid {
			return access.UserIdentity(user), nil
		}
		return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
	}})
}

// follow opens a link in the page that is open.
func (w *window) follow(fragment string) {
	w.t.Helper()
	evaluate[string](w, `location.hash = "`+fragment+`"`)
}

// testPageLinks follows a link to an event through a sign-in, and links that sign in.
func testPageLinks(_ *testing.T, p *consoleProxy) {
	const isKept = `JSON.stringify(localStorage).includes('Bearer')`
	p.stageSeason()
	p.put("play/TOR:gala", eventFields{"description": "Tickets: https://shop.example.org/gala."})
	p.demandTokens()

	w := p.open("", desk)
	w.shows("Paste a token")
	w.follow("events/" + reading)
	w.until(`location.hash === '#who'`)
	w.follow("token=" + visitor)
	w.click("Sign in as " + visitor)
	w.shows("Sonnets by Candlelight")
	w.has(1, ".ev")
	w.until("!" + isKept)

	evaluate[bool](w, `Boolean(navigator.share = async ({url}) => { window.sent = url; })`)
	w.click("Share this event")
	w.until(`window.sent === '` + p.url + `/#events/` + reading + `'`)
	w.inspectLooks("link-event", "body")
	w.click("All events")
	w.has(1, `a[href="https://shop.example.org/gala"]`)
	w.lacks("outside Toronto")

	w.follow("token=forged")
	w.shows("This sign-in link cannot be used.")
	w.click("Stay signed in as " + visitor)
	w.shows("Your bookings")

	w.follow("token=TORD:gate-1")
	w.shows("This will sign you out as TORC:ann.")
	w.until(`navigation.entries().every(({url}) => !url.includes('token'))`)
	w.inspectLooks("link-replace", "body")
	w.click("Stay signed in on this device")
	w.click("Sign in as TORD:gate-1")
	w.until(isKept)

	evaluate[bool](w, `sessionStorage.clear(), true`) // as in a new tab
	w.do(chromedp.Reload())

	// The same link in another tab leaves this one signed in. Signing out also ends a tab with a token of its own.
	const otherUser = `other.document.querySelector('.me').textContent`
	evaluate[bool](w, `Boolean(window.other = open(location.pathname + '#token=TORD:gate-1'))`)
	w.until(`other.document.querySelector('[data-submit=accept] .main').click(), true`)
	w.until(`other.location.hash === '#door' && ` + isKept)
	evaluate[bool](w, `other.sessionStorage.dems = '{"Authorization":"Bearer tord:gate-1"}', other.isOld = true,
	  other.location.reload(), true`)
	w.until(`!other.isOld && ` + otherUser + `.includes('gate-1')`)
	evaluate[bool](w, `location.hash = 'who', true`)
	w.until(`document.querySelector('[data-do=leave]').click(), true`)
	w.until("!" + isKept)
	w.until(otherUser + `.includes('Choose a role')`)
}

// testPageOldBrowser books in a browser that blocks storage and lacks newer functions.
func testPageOldBrowser(t *testing.T, p *consoleProxy) {
	p.stageSeason()
	p.demandTokens()
	w := p.open("", phone)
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
	w.follow("token=" + visitor)
	w.click("Sign in as " + visitor)
	w.click("Book: " + readingLabel)
	w.has(1, ".ticket")
	w.clickOn(".me")
	w.shows("This browser blocks site storage")
}
