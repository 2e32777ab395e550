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

// serveShopPage serves some markup on an origin of its own, under a strict policy and a style sheet that resets all.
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

// admitStrangers gives the requests of pages to a front end that accepts no token.
func (p *consoleProxy) admitStrangers(config rest.Config) {
	guarded := p.frontEndForStrangers(config)
	p.on("/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(w, r) })
}

func (p *consoleProxy) frontEndForStrangers(config rest.Config) http.Handler {
	config.Verify = func(string) (access.Identity, error) {
		return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
	}
	return rest.NewHandler(p.cluster, config)
}

// placeIn returns an expression for a place in a <dems-hall>.
func placeIn(hall, place string) string {
	return fmt.Sprintf(`%s.shadowRoot.querySelector('[aria-label^="%s,"]')`, hall, place)
}

func (w *window) hallSays(hall, text string) {
	w.t.Helper()
	w.until(fmt.Sprintf(`%s.shadowRoot.firstElementChild.innerText.includes(%q)`, hall, text))
}

// testElement changes a held cart in one of two halls.
func testElement(_ *testing.T, p *consoleProxy) {
	const (
		other = `{"eventType":"play","eventID":"TOR:lear","seats":2}`
		item  = `{"eventType":"seminar","eventID":"TOR:concert","category":%q,"seats":1,"places":[%q]}`
	)
	held := fmt.Sprintf(item, "stalls", "Stalls/B/1")
	p.stageHall(smallHall)
	p.put(concert, eventFields{"plan": "TOR:main"})
	p.order(visitor, "cart", 600, held)
	origin := p.serveShopPage(`<form id="cart">
		<dems-hall id="one" name="items" event="` + concert + `" max="3" labels='{"stalls":"<b>£30"}' required></dems-hall>
		</form><dems-hall id="two" event="` + concert + `" words='{"row":"Reihe"}'></dems-hall>`)
	p.admitStrangers(rest.Config{PublicEvents: true, Origins: []string{origin}})

	w := openWindow(p.t, p.browser, origin, desk, p.url)
	w.hallSays("one", "Stalls · <b>£30")
	w.until(`!cart.checkValidity() && !one.checkValidity() && one.validity.valueMissing`)
	evaluate[int](w, `one.items = [{...`+other+`, tickets: []},`+held+`], cart.onchange = () => changes++, window.changes = 0`)
	w.clickAt(placeIn("one", "Stalls, row B, seat W1"))
	w.typeKeys(kb.ArrowLeft, " ", kb.ArrowLeft, " ")
	w.hallSays("one", "You can select at most 3.")

	p.takePlace("Stalls/B/8")
	w.hallSays("one", "No longer available: Stalls, row B, seat 8.")
	want := "[" + other + "," + held + "," + fmt.Sprintf(item, "wheelchair", "Stalls/B/W1") + "]"
	w.until(fmt.Sprintf(`new FormData(cart).get('items') === %q && changes === 3 && cart.checkValidity()`, want))
	w.until(placeIn("two", "Stalls, Reihe B, seat 1") + `.ariaDisabled === 'true' && two.items.length === 0`)
	evaluate[bool](w, `one.items = one.items, true`)
	w.hallSays("one", "No longer available")

	w.until(`new FormData(cart).get(one.name) === one.value`)
	w.until(`one.disabled = true, !one.shadowRoot.querySelector('[data-do=place]:not([aria-disabled])')`)

	// Nobody polls for a hidden hall, while the other does so twice.
	evaluate[bool](w, `window.asked = [], fetch = ((send) => (to, how) => (asked.push(to), send(to, how)))(fetch),
	  two.hidden = true, two.setAttribute('event', 'seminar/TOR:hidden'), true`)
	w.until(`asked.length > 1 && !asked.join().includes('hidden')`)
	evaluate[bool](w, `two.hidden = false`)
	w.hallSays("two", "Event not found.")
}

// testElementOnPhone shows the prices of a theatre's sections, and underlines the rarer category of a row.
func testElementOnPhone(_ *testing.T, p *consoleProxy) {
	var rows []dems.PlanRow
	for i := range 48 {
		section, row := fmt.Sprint("Block ", i/6), fmt.Sprint(i%6)
		rows = append(rows, dems.PlanRow{Section: section, Row: row, Category: "side", Places: "1"},
			dems.PlanRow{Section: section, Row: row, Category: "middle", Places: "2-8"})
	}
	p.stageHall(rows)
	p.put(concert, eventFields{"plan": "TOR:main"})
	origin := p.serveShopPage(`<dems-hall id="hall" event="` + concert + `" labels='{"side":"£9"}'></dems-hall>`)
	p.admitStrangers(rest.Config{PublicEvents: true, Origins: []string{origin}})

	w := openWindow(p.t, p.browser, origin, phone, p.url)
	const price = `hall.shadowRoot.querySelector('.sections li:last-child span + span')`
	w.until(price + `.offsetHeight > 0 && ` + price + `.getBoundingClientRect().bottom < 600`)
	w.clickAt(price)
	w.hallSays("hall", "underlined: side £9")
	w.until(`hall.shadowRoot.querySelectorAll('.other').length === 6`)
}

// testElementProblems names the flag that is missing, and outlasts an outage.
func testElementProblems(_ *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	origin := p.serveShopPage(`<dems-hall id="hall" event="` + concert + `"></dems-hall>`)
	open := rest.Config{PublicEvents: true, Origins: []string{origin}}

	p.admitStrangers(rest.Config{})
	w := openWindow(p.t, p.browser, origin, phone, p.url)
	w.hallSays("hall", "--cors-origins "+origin)
	p.admitStrangers(rest.Config{Origins: open.Origins})
	w.hallSays("hall", "--public-events")
	p.admitStrangers(open)
	w.hallSays("hall", "This event has no numbered seats.")
	p.on("/", answerHTML(http.StatusBadGateway))
	w.hallSays("hall", "The booking system is not responding.")

	p.put(concert, eventFields{"plan": "TOR:main"})
	p.admitStrangers(open)
	w.hallSays("hall", "Select your seats")

	p.delay("/") // a request that is never answered
	w.hallSays("hall", "is not responding")
	p.admitStrangers(open)
	w.hallSays("hall", "Select your seats")
}
