//go:build linux

package browser

import (
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems"
	"dems/frontend/rest"
	"dems/test/internal/harness"
)

// smallSide is the side of a square hall with 16 seats.
const smallSide = 4

// stageSquareHall gives an event a seating plan with a drawing of side × side seats. Seats are 25 units apart, and rows 30.
// The stage is at the bottom, so seat 1 is on the right. The labels look like HTML, to check that they are escaped.
func (p *consoleProxy) stageSquareHall(event string, side int32) {
	p.t.Helper()
	var rows []dems.PlanRow
	drawing := dems.Drawing{
		Shapes:     []dems.Shape{{Kind: "text", At: dems.Point{-12 * side, 60}, Height: 20, Text: "<b>Stage"}},
		Categories: map[string]dems.CategoryStyle{"stalls": {Label: "<i>Best", Color: "#ff0000"}},
	}
	for y := range side {
		rows = append(rows, dems.PlanRow{Section: "Stalls", Row: fmt.Sprint(y + 1), Category: "stalls", Places: fmt.Sprint("1-", side)})
		for x := range side {
			drawing.Positions = append(drawing.Positions, dems.Point{-25 * x, -30 * y})
		}
	}

	body, err := json.Marshal(map[string]any{"rows": rows, "drawing": drawing})
	if err != nil {
		p.t.Fatal(err)
	}
	p.mustSend("TORM0002", http.MethodPut, "/v1/plans/TOR:drawn", string(body))
	p.putEvent(event, eventFields{"title": "Drawn", "date": "2033-05-15", "seatsPerCustomer": 6, "plan": "TOR:drawn"})
}

// openingWatch sets the variable opened to the milliseconds from asking for the page until its hall has been painted.
const openingWatch = `requestAnimationFrame(function look() {
  const isThere = window.hall?.shadowRoot?.querySelector('canvas');
  requestAnimationFrame(isThere ? () => setTimeout(() => { window.opened = performance.now(); }) : look);
})`

// openSquareHall opens a shop's page with a <dems-hall> element for the concert. Scripts reach the element as hall.
func (p *consoleProxy) openSquareHall(side int32, width int64) *window {
	p.stageSquareHall(concert, side)
	origin := p.serveShopPage(`<form><dems-hall id="hall" name="items" event="` + concert + `"></dems-hall></form>`)
	p.serveAnonymously(rest.Config{PublicEvents: true, Origins: []string{origin}})

	w := blankWindow(p.t, p.browser, []string{origin, p.url})
	script := page.AddScriptToEvaluateOnNewDocumentParams{Source: openingWatch}
	if _, err := chromedp.Call(w.page, page.AddScriptToEvaluateOnNewDocument, script); err != nil {
		p.t.Fatal(err)
	}
	w.do(chromedp.EmulateViewport(width, 1000), chromedp.Navigate(origin))
	w.hallShows("hall", "<i>Best")
	return w
}

// testElementDrawsStadium selects one of 200 × 200 seats with three taps, which first zoom in, and another by keyboard.
// It also measures how long the map takes to open with an empty cache.
func testElementDrawsStadium(t *testing.T, p *consoleProxy) {
	w := p.openSquareHall(200, phoneWidth)
	w.waitUntil(`hall.shadowRoot.querySelector('text').textContent === '<b>Stage'`)
	w.waitUntil(`window.opened > 0`)
	opened := time.Duration(evaluate[float64](w, `opened`) * float64(time.Millisecond))
	harness.ExpectWithin(t, "opening 40,000 drawn places", opened, time.Second)

	// In units of the distance between seats, the map has a margin of 1.75, and is 199 + 2 × 1.75 wide. Rows are 1.2
	// apart. This point is 20 seats and 50 rows from the top left seat, which is seat 200 of row 200.
	const target = `(({x, y, width}) => ({X: x + 21.75 * width / 202.5, Y: y + 61.75 * width / 202.5}))
		(hall.shadowRoot.querySelector('canvas').getBoundingClientRect())`
	for range 3 {
		at := evaluate[struct{ X, Y float64 }](w, target)
		w.do(chromedp.MouseClickXY(at.X, at.Y))
	}
	w.hallShows("hall", "Stalls, row 150, seat 180 (<i>Best)")

	w.typeKeys(kb.ArrowRight, kb.ArrowDown, " ")
	w.waitUntil(`hall.items[0].places.join() === 'Stalls/150/180,Stalls/149/179'`)
	w.waitUntil(`hall.shadowRoot.querySelectorAll('button').length < 1200`) // mostDrawn in common/hall.js
}

// testElementSaysWhyNot checks that the element says why free seats can't be selected.
func testElementSaysWhyNot(_ *testing.T, p *consoleProxy) {
	w := p.openSquareHall(smallSide, desktopWidth)
	p.bookSeatForOther("Stalls/1/1")
	for text, fields := range map[string]eventFields{
		"Sales open on":           {"capacity": 16, "opens": "2093-01-01T00:00:00Z", "closes": nil},
		"Sales are closed.":       {"capacity": 16, "opens": nil, "closes": "2020-01-01T00:00:00Z"},
		"This event is sold out.": {"capacity": 1, "opens": nil, "closes": nil},
	} {
		p.putEvent(concert, fields)
		w.retryScript(`hall.parentNode.append(hall)`) // reattaching the element makes it poll immediately
		w.hallShows("hall", text)
		w.waitUntil(`!hall.shadowRoot.querySelector('[data-do=place]:not([aria-disabled])')`)
	}

	// The element learns by itself that one more seat is on sale.
	p.putEvent(concert, eventFields{"capacity": 2, "opens": nil, "closes": nil})
	w.waitUntil(`!!hall.shadowRoot.querySelector('[data-do=place]:not([aria-disabled])')`)
	w.clickAt(seatIn("hall", "Stalls, row 1, seat 2"))
	w.hallShows("hall", "No more seats are on sale.")
}

// testElementPollsLittle checks that the element makes about one request a second at most, and that all get 304 Not
// Modified.
func testElementPollsLittle(t *testing.T, p *consoleProxy) {
	w := p.openSquareHall(smallSide, desktopWidth)
	var bodies atomic.Int32                                            // a page cannot see a 304 from another origin
	guarded := p.record(httptest.NewRequest(http.MethodGet, "/", nil)) // the handler that openSquareHall has installed
	p.on("/", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		answer := httptest.NewRecorder()
		if guarded(answer, r, frontEnd); answer.Code != http.StatusNotModified {
			bodies.Add(1)
		}
		forward(w, answer)
	})

	w.retryScript(`window.keepsPace = true, performance.clearResourceTimings()`) // the real pace; see quickPolls
	w.retryScript(`window.asked = (part) => performance.getEntriesByType('resource').filter(({name}) => name.includes(part))`)
	w.retryScript(`window.rate = (all) => 1000 * (all.length - 1) / (all.at(-1).startTime - all[0].startTime)`)
	w.waitUntil(`asked('/events?').length === 2`) // a rate needs two requests
	if rate := evaluate[float64](w, `rate(asked('/places')) + rate(asked('/events?'))`); rate > 1.05 {
		t.Errorf("the element makes %.2f requests a second", rate)
	}
	if count := bodies.Load(); count > 0 {
		t.Errorf("%d polls of an unchanged event had a body", count)
	}
	if plans := evaluate[int](w, `asked('/plans/').length`); plans != 0 {
		t.Errorf("the plan was fetched %d more times", plans)
	}
}

// testElementKnowsItsCart checks that the element tells its customer's hold from somebody else's, although the seat map
// shows both as taken.
func testElementKnowsItsCart(_ *testing.T, p *consoleProxy) {
	const item = `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","places":["Stalls/1/1","Stalls/1/2"]}`
	w := p.openSquareHall(smallSide, desktopWidth)
	first, second := seatIn("hall", "Stalls, row 1, seat 1"), seatIn("hall", "Stalls, row 1, seat 2")

	// The customer submits one seat, and returns to the page. The shop holds a second seat too, so that the test can
	// see when the hold has reached the map. The first must then still be selected.
	w.clickAt(first)
	w.waitUntil(`window.stale = hall.items, hall.form.dispatchEvent(new Event('submit', {bubbles: true}))`)
	w.waitUntil(`dispatchEvent(new Event('pageshow'))`)
	p.holdOrder(visitor, "cart", item)
	w.waitUntil(second + `.matches('.is-taken') && ` + first + `.matches('.is-chosen')`)

	// The hold is released, and somebody else takes the seat. If the shop sets the old items again, the element drops
	// them.
	p.mustSend(visitor, http.MethodDelete, "/v1/customers/"+visitor+"/orders/cart", "")
	w.waitUntil(second + `.matches('.is-free')`)
	p.bookSeatForOther("Stalls/1/1")
	w.hallShows("hall", "No longer available")
	w.runScript(`hall.items = stale, hall.onchange = () => changes++, window.changes = 0`)
	w.waitUntil(`changes === 1 && hall.items.length === 0`)

	// A new element has not seen the release, but knows from its expires attribute that the hold is over.
	w.retryScript(`hall.setAttribute('expires', '2020-01-01T00:00:00Z'), hall.form.append(window.fresh = hall.cloneNode()),
		fresh.id = '', fresh.items = stale`)
	w.hallShows("fresh", "No longer available")

	// Selecting a seat is the second change event. Switching to another event drops that seat, which is the third.
	w.clickAt(second)
	w.waitUntil(`hall.setAttribute('event', 'seminar/TOR:other'), changes === 3 && hall.items.every(({places}) => !places.includes('Stalls/1/2'))`)
	w.hallShows("hall", "select your seats again")
}

// testElementTellsEditsFromHolds has a shop's script edit hall.items without holding the seats. If somebody else then
// holds one of them, the element must not take that for its own customer's hold.
func testElementTellsEditsFromHolds(_ *testing.T, p *consoleProxy) {
	const (
		item       = `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","places":["Stalls/%d/1"]}`
		dropSecond = `hall.items = [{...hall.items[0], seats: 1, places: hall.items[0].places.slice(0, 1)}]`
	)
	w := p.openSquareHall(smallSide, desktopWidth)
	// pickTwo selects seats 1 and 2 of a row, runs script, and holds seat 1 for customer. It blocks the element's
	// requests meanwhile, so that the very next map shows the hold.
	pickTwo := func(row int, customer, script string) {
		w.retryScript(`window.gate = Promise.withResolvers(), window.send ??= fetch,
		  fetch = (...request) => gate.promise.then(() => send(...request))`)
		w.clickAt(seatIn("hall", fmt.Sprintf("Stalls, row %d, seat 1", row)))
		w.clickAt(seatIn("hall", fmt.Sprintf("Stalls, row %d, seat 2", row)))
		w.retryScript(script)
		p.holdOrder(customer, "cart", fmt.Sprintf(item, row))
		w.retryScript(`gate.resolve()`)
	}

	pickTwo(1, "TORC:bob", dropSecond)
	w.hallShows("hall", "No longer available: Stalls, row 1, seat 1.")

	w.retryScript(`hall.onchange = () => { hall.items = hall.items; }`)
	pickTwo(2, "TORC:eve", `null`)
	w.hallShows("hall", "No longer available: Stalls, row 2, seat 1.")

	w.retryScript(`hall.items = []`)
	pickTwo(4, "TORC:zoe", `hall.items = [{...hall.items[0], ticketTypes: ['Child', null]}]`)
	w.hallShows("hall", "No longer available: Stalls, row 4, seat 1.")

	// A new time of expiry says that the shop holds what is left.
	w.retryScript(`hall.items = []`)
	pickTwo(3, visitor, `hall.setAttribute('expires', '2093-01-01T00:00:00Z'), `+dropSecond)
	p.bookSeatForOther("Stalls/4/2") // shows when the element has a new map
	w.waitUntil(seatIn("hall", "Stalls, row 4, seat 2") + `.matches('.is-taken')`)
	w.waitUntil(`hall.items[0].places.join() === 'Stalls/3/1'`)
}

// pickInDrawing switches the element that pickInShop has opened to a drawn hall, and selects a seat by keyboard.
func (e engine) pickInDrawing(p *consoleProxy) {
	const hall, event = `document.querySelector('dems-hall')`, "seminar/TOR:drawn"
	p.stageSquareHall(event, 40)
	e.waitUntil(hall + `.setAttribute('event', '` + event + `'), true`)

	from, to := seatIn(hall, "Stalls, row 1, seat 21"), seatIn(hall, "Stalls, row 2, seat 22")
	e.waitUntil(from + `.focus(), true`)
	e.typeKeys(downKey, " ") // row 1 is at the bottom, so the focus stays there
	e.waitUntil(hall + `.value.includes('["Stalls/1/21"]')`)
	// The next seat and row are to the left and above, by at least a seat's size of 26 pixels.
	e.waitUntil(fmt.Sprintf(`%[1]s.offsetLeft - %[2]s.offsetLeft >= 26 && %[1]s.offsetTop - %[2]s.offsetTop >= 26`, from, to))
}
