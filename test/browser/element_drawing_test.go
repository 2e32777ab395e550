//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/go-json-experiment/json"

	"dems"
	"dems/frontend/rest"
	"dems/test/internal/harness"
)

// drawHall gives an event a square hall whose stage is at the bottom, so that place 1 is on the right.
func (p *consoleProxy) drawHall(event string, side int32) {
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
	p.must("TORM0002", http.MethodPut, "/v1/plans/TOR:drawn", string(body))
	p.put(event, eventFields{"title": "Drawn", "date": "2033-05-15", "seatsPerCustomer": 6, "plan": "TOR:drawn"})
}

// openingWatch sets the variable opened to the milliseconds from asking for the page until its hall has been painted.
const openingWatch = `requestAnimationFrame(function look() {
  const isThere = window.hall?.shadowRoot?.querySelector('canvas');
  requestAnimationFrame(isThere ? () => setTimeout(() => { window.opened = performance.now(); }) : look);
})`

// openDrawnHall shows the concert in the form of a shop.
func (p *consoleProxy) openDrawnHall(side int32, width int64) *window {
	p.raise()
	p.drawHall(concert, side)
	origin := p.serveShopPage(`<form><dems-hall id="hall" name="items" event="` + concert + `"></dems-hall></form>`)
	p.admitStrangers(rest.Config{PublicEvents: true, Origins: []string{origin}})

	w := blankWindow(p.t, p.browser, []string{origin, p.url})
	script := page.AddScriptToEvaluateOnNewDocumentParams{Source: openingWatch}
	if _, err := chromedp.Call(w.page, page.AddScriptToEvaluateOnNewDocument, script); err != nil {
		p.t.Fatal(err)
	}
	w.do(chromedp.EmulateViewport(width, 1000), chromedp.Navigate(origin))
	w.hallSays("hall", "<i>Best")
	return w
}

// testElementDrawsStadium picks one of 40,000 places with three taps, and goes on by keyboard.
// It logs how long the hall takes to open in a browser with an empty cache.
func testElementDrawsStadium(t *testing.T, p *consoleProxy) {
	w := p.openDrawnHall(200, phone)
	w.until(`hall.shadowRoot.querySelector('text').textContent === '<b>Stage'`)
	w.until(`window.opened > 0`)
	opened := time.Duration(evaluate[float64](w, `opened`) * float64(time.Millisecond))
	harness.ExpectWithin(t, "opening 40,000 drawn places", opened, time.Second)

	// The floor has a margin of 1.75 places, and the rows are 1.2 apart.
	const aim = `(({x, y, width}) => ({X: x + 21.75 * width / 202.5, Y: y + 61.75 * width / 202.5}))
		(hall.shadowRoot.querySelector('canvas').getBoundingClientRect())`
	for range 3 {
		at := evaluate[struct{ X, Y float64 }](w, aim)
		w.do(chromedp.MouseClickXY(at.X, at.Y))
	}
	w.hallSays("hall", "Stalls, row 150, seat 180 (<i>Best)")

	w.typeKeys(kb.ArrowRight, kb.ArrowDown, " ")
	w.until(`hall.items[0].places.join() === 'Stalls/150/180,Stalls/149/179'`)
	w.until(`hall.shadowRoot.querySelectorAll('button').length < 1200`)
}

// testElementSaysWhyNot has free places that are not on sale.
func testElementSaysWhyNot(_ *testing.T, p *consoleProxy) {
	w := p.openDrawnHall(4, desk)
	p.takePlace("Stalls/1/1")
	for text, fields := range map[string]eventFields{
		"Sales open on":           {"capacity": 16, "opens": "2093-01-01T00:00:00Z", "closes": nil},
		"Sales are closed.":       {"capacity": 16, "opens": nil, "closes": "2020-01-01T00:00:00Z"},
		"This event is sold out.": {"capacity": 1, "opens": nil, "closes": nil},
	} {
		p.put(concert, fields)
		w.until(`hall.parentNode.append(hall), true`) // it then asks at once
		w.hallSays("hall", text)
		w.until(`!hall.shadowRoot.querySelector('[data-do=place]:not([aria-disabled])')`)
	}

	// The element learns by itself that one more seat is on sale.
	p.put(concert, eventFields{"capacity": 2, "opens": nil, "closes": nil})
	w.until(`!!hall.shadowRoot.querySelector('[data-do=place]:not([aria-disabled])')`)
	w.clickAt(placeIn("hall", "Stalls, row 1, seat 2"))
	w.hallSays("hall", "No more seats are on sale.")
}

// testElementPollsLittle makes no more traffic than a conditional request for the map each second.
func testElementPollsLittle(t *testing.T, p *consoleProxy) {
	w := p.openDrawnHall(4, desk)
	var bodies atomic.Int32 // a page cannot see a 304 from another origin
	guarded := p.record(httptest.NewRequest(http.MethodGet, "/", nil))
	p.on("/", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		answer := httptest.NewRecorder()
		if guarded(answer, r, frontEnd); answer.Code != http.StatusNotModified {
			bodies.Add(1)
		}
		forward(w, answer)
	})

	w.until(`window.keepsPace = true, performance.clearResourceTimings(), true`)
	w.until(`window.asked = (part) => performance.getEntriesByType('resource').filter(({name}) => name.includes(part)), true`)
	w.until(`window.rate = (all) => 1000 * (all.length - 1) / (all.at(-1).startTime - all[0].startTime), true`)
	w.until(`asked('/events?').length === 2`)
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

// testElementKnowsItsCart tells the buyer's own hold from that of a rival.
func testElementKnowsItsCart(_ *testing.T, p *consoleProxy) {
	const item = `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","places":["Stalls/1/1","Stalls/1/2"]}`
	w := p.openDrawnHall(4, desk)
	first, second := placeIn("hall", "Stalls, row 1, seat 1"), placeIn("hall", "Stalls, row 1, seat 2")

	// She sends the form, and comes back to the same page. The second place shows when the map has the hold.
	w.clickAt(first)
	w.until(`window.stale = hall.items, hall.form.dispatchEvent(new Event('submit', {bubbles: true}))`)
	w.until(`dispatchEvent(new Event('pageshow'))`)
	p.order(visitor, "cart", 600, item)
	w.until(second + `.matches('.is-taken') && ` + first + `.matches('.is-chosen')`)

	p.must(visitor, http.MethodDelete, "/v1/customers/"+visitor+"/orders/cart", "")
	w.until(second + `.matches('.is-free')`)
	p.takePlace("Stalls/1/1")
	w.hallSays("hall", "No longer available")
	evaluate[int](w, `hall.items = stale, hall.onchange = () => changes++, window.changes = 0`)
	w.until(`changes === 1 && hall.items.length === 0`)

	// A new page has not seen the hold end, and goes by its time.
	w.until(`hall.setAttribute('expires', '2020-01-01T00:00:00Z'), hall.form.append(window.fresh = hall.cloneNode()),
		fresh.id = '', fresh.items = stale, true`)
	w.hallSays("fresh", "No longer available")

	w.clickAt(second)
	w.until(`hall.setAttribute('event', 'seminar/TOR:other'), changes === 3 && hall.items.every(({places}) => !places.includes('Stalls/1/2'))`)
	w.hallSays("hall", "select your seats again")
}

// testElementTellsEditsFromHolds has a shop set items that it does not hold. The map is held back meanwhile, so the
// next one shows the rival as early as it could show a hold.
func testElementTellsEditsFromHolds(_ *testing.T, p *consoleProxy) {
	const (
		item       = `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","places":["Stalls/%d/1"]}`
		dropSecond = `hall.items = [{...hall.items[0], seats: 1, places: hall.items[0].places.slice(0, 1)}]`
	)
	w := p.openDrawnHall(4, desk)
	pickTwo := func(row int, customer, script string) {
		w.until(`window.gate = Promise.withResolvers(), window.send ??= fetch,
		  fetch = (...request) => gate.promise.then(() => send(...request)), true`)
		w.clickAt(placeIn("hall", fmt.Sprintf("Stalls, row %d, seat 1", row)))
		w.clickAt(placeIn("hall", fmt.Sprintf("Stalls, row %d, seat 2", row)))
		w.until(script + `, true`)
		p.order(customer, "cart", 600, fmt.Sprintf(item, row))
		w.until(`gate.resolve(), true`)
	}

	pickTwo(1, "TORC:bob", dropSecond)
	w.hallSays("hall", "No longer available: Stalls, row 1, seat 1.")

	w.until(`hall.onchange = () => { hall.items = hall.items; }, true`)
	pickTwo(2, "TORC:eve", `null`)
	w.hallSays("hall", "No longer available: Stalls, row 2, seat 1.")

	w.until(`hall.items = [], true`)
	pickTwo(4, "TORC:zoe", `hall.items = [{...hall.items[0], ticketTypes: ['Child', null]}]`)
	w.hallSays("hall", "No longer available: Stalls, row 4, seat 1.")

	// A new time of expiry says that the shop holds what is left.
	w.until(`hall.items = [], true`)
	pickTwo(3, visitor, `hall.setAttribute('expires', '2093-01-01T00:00:00Z'), `+dropSecond)
	p.takePlace("Stalls/4/2")
	w.until(placeIn("hall", "Stalls, row 4, seat 2") + `.matches('.is-taken')`)
	w.until(`hall.items[0].places.join() === 'Stalls/3/1'`)
}

// pickInDrawing follows pickInShop.
func (e engine) pickInDrawing(p *consoleProxy) {
	const hall, event = `document.querySelector('dems-hall')`, "seminar/TOR:drawn"
	p.drawHall(event, 40)
	e.until(hall + `.setAttribute('event', '` + event + `'), true`)

	from, to := placeIn(hall, "Stalls, row 1, seat 21"), placeIn(hall, "Stalls, row 2, seat 22")
	e.until(from + `.focus(), true`)
	e.typeKeys(downKey, " ")
	e.until(hall + `.value.includes('["Stalls/1/21"]')`)
	e.until(fmt.Sprintf(`%[1]s.offsetLeft - %[2]s.offsetLeft >= 26 && %[1]s.offsetTop - %[2]s.offsetTop >= 26`, from, to))
}
