//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"dems"
	"dems/access"
	"dems/frontend/rest"
)

// serveShopPage serves a shop's page with markup and the script of the <dems-hall> element. The page has its own
// origin, a strict content security policy, and a style sheet that would hide the element's text if it applied there.
func (p *consoleProxy) serveShopPage(markup string) (origin string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Security-Policy", fmt.Sprintf("default-src 'none'; img-src 'self'; style-src 'nonce-own'; "+
			"script-src %[1]s/; connect-src %[1]s/; require-trusted-types-for 'script'", p.url))
		fmt.Fprintf(w, `<!doctype html><meta charset="utf-8">
			<style nonce="own">html, body, body * { all: unset; font-size: 0; color: transparent; }</style>
			<script type="module" src="%s/embed/hall.js"></script>%s`, p.url, markup)
	}))
	p.t.Cleanup(server.Close)
	return server.URL
}

// serveAnonymously passes all requests to a front end that accepts no token, so every visitor is anonymous.
func (p *consoleProxy) serveAnonymously(config rest.Config) {
	guarded := p.anonymousFrontEnd(config)
	p.on("/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(w, r) })
}

func (p *consoleProxy) anonymousFrontEnd(config rest.Config) http.Handler {
	config.Verify = func(string) (access.Identity, error) {
		return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
	}
	return rest.NewHandler(p.cluster, config)
}

// seatIn returns JavaScript for a seat's button in hall, which is JavaScript for a <dems-hall> element.
func seatIn(hall, place string) string {
	return fmt.Sprintf(`%s.shadowRoot.querySelector('[aria-label^="%s,"]')`, hall, place)
}

func (w *window) hallShows(hall, text string) {
	w.t.Helper()
	w.waitUntil(fmt.Sprintf(`%s.shadowRoot.firstElementChild.innerText.includes(%q)`, hall, text))
}

// testElement has two <dems-hall> elements for one event, with the ids one and two. The first edits a cart, which has a
// held seat and an item for another event.
func testElement(_ *testing.T, p *consoleProxy) {
	const (
		other = `{"eventType":"play","eventID":"TOR:lear","seats":2}`
		item  = `{"eventType":"seminar","eventID":"TOR:concert","category":%q,"seats":1,"places":[%q]}`
	)
	held := fmt.Sprintf(item, "stalls", "Stalls/B/1")
	p.stageHall(smallHall)
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	p.holdOrder(visitor, "cart", held)
	origin := p.serveShopPage(`<form id="cart">
		<dems-hall id="one" name="items" event="` + concert + `" max="3" labels='{"stalls":"<b>£30"}' required></dems-hall>
		</form><dems-hall id="two" event="` + concert + `" words='{"row":"Reihe"}'></dems-hall>`)
	p.serveAnonymously(rest.Config{PublicEvents: true, Origins: []string{origin}})

	w := openWindow(p.t, p.browser, origin, desktopWidth, p.url)
	w.hallShows("one", "Stalls · <b>£30")
	w.waitUntil(`!cart.checkValidity() && !one.checkValidity() && one.validity.valueMissing`)
	w.runScript(`one.items = [{...` + other + `, tickets: []},` + held + `], cart.onchange = () => changes++, window.changes = 0`)
	w.clickAt(seatIn("one", "Stalls, row B, seat W1"))
	w.typeKeys(kb.ArrowLeft, " ", kb.ArrowLeft, " ") // seat 8 is the third, so seat 7 is one too many
	w.hallShows("one", "You can select at most 3.")

	p.bookSeatForOther("Stalls/B/8")
	w.hallShows("one", "No longer available: Stalls, row B, seat 8.")
	want := "[" + other + "," + held + "," + fmt.Sprintf(item, "wheelchair", "Stalls/B/W1") + "]"
	// The three change events are for selecting W1, selecting seat 8, and losing seat 8.
	w.waitUntil(fmt.Sprintf(`new FormData(cart).get('items') === %q && changes === 3 && cart.checkValidity()`, want))
	w.waitUntil(seatIn("two", "Stalls, Reihe B, seat 1") + `.ariaDisabled === 'true' && two.items.length === 0`)
	w.runScript(`one.items = one.items`) // setting the same items must keep the message
	w.hallShows("one", "No longer available")

	w.waitUntil(`new FormData(cart).get(one.name) === one.value`)
	w.waitUntil(`one.disabled = true, !one.shadowRoot.querySelector('[data-do=place]:not([aria-disabled])')`)

	// A hidden element makes no request in the time in which the visible one makes two.
	w.runScript(`window.asked = [], fetch = ((send) => (to, how) => (asked.push(to), send(to, how)))(fetch),
	  two.hidden = true, two.setAttribute('event', 'seminar/TOR:hidden')`)
	w.waitUntil(`asked.length > 1 && !asked.join().includes('hidden')`)
	w.runScript(`two.hidden = false`)
	w.hallShows("two", "Event not found.")
}

// testElementOnPhone shows the prices of a theatre's sections, and underlines the rarer category of a row.
func testElementOnPhone(_ *testing.T, p *consoleProxy) {
	var rows []dems.PlanRow
	for i := range 48 { // 8 sections of 6 rows
		section, row := fmt.Sprint("Block ", i/6), fmt.Sprint(i%6)
		rows = append(rows, dems.PlanRow{Section: section, Row: row, Category: "side", Places: "1"},
			dems.PlanRow{Section: section, Row: row, Category: "middle", Places: "2-8"})
	}
	p.stageHall(rows)
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	origin := p.serveShopPage(`<dems-hall id="hall" event="` + concert + `" labels='{"side":"£9"}'></dems-hall>`)
	p.serveAnonymously(rest.Config{PublicEvents: true, Origins: []string{origin}})

	w := openWindow(p.t, p.browser, origin, phoneWidth, p.url)
	const price = `hall.shadowRoot.querySelector('.sections li:last-child span + span')`
	w.waitUntil(price + `.offsetHeight > 0 && ` + price + `.getBoundingClientRect().bottom < 600`) // fits on a phone's screen
	w.clickAt(price)
	w.hallShows("hall", "underlined: side £9")
	w.waitUntil(`hall.shadowRoot.querySelectorAll('.other').length === 6`) // the underlined seat in each row
}

// testElementProblems checks that the element names the flag that the front end lacks, and that it recovers from
// outages.
func testElementProblems(_ *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	origin := p.serveShopPage(`<dems-hall id="hall" event="` + concert + `"></dems-hall>`)
	open := rest.Config{PublicEvents: true, Origins: []string{origin}}

	p.serveAnonymously(rest.Config{})
	w := openWindow(p.t, p.browser, origin, phoneWidth, p.url)
	w.hallShows("hall", "--cors-origins "+origin)
	p.serveAnonymously(rest.Config{Origins: open.Origins})
	w.hallShows("hall", "--public-events")
	p.serveAnonymously(open)
	w.hallShows("hall", "This event has no numbered seats.")
	p.on("/", answerHTML(http.StatusBadGateway))
	w.hallShows("hall", "The booking system is not responding.")

	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	p.serveAnonymously(open)
	w.hallShows("hall", "Select your seats")

	p.delay("/") // a request that is never answered
	w.hallShows("hall", "is not responding")
	p.serveAnonymously(open)
	w.hallShows("hall", "Select your seats")
}
