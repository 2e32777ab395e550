//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
)

// sixInToronto is 18:00 in Toronto, on the day of pageClock.
var sixInToronto = time.Date(2033, time.May, 15, 22, 0, 0, 0, time.UTC)

func (p *consoleProxy) setZone() {
	p.mustSend(noUser, http.MethodPut, "/v1/cities/TOR", `{"zone":"America/Toronto"}`)
}

// serveAnonymouslyAt replaces the front end with one that has public events, and whose clock stands at now.
func (p *consoleProxy) serveAnonymouslyAt(now time.Time, config rest.Config) {
	p.serveAnonymously(config)
	p.now.Store(&now)
}

// testPageInTheEvening has more finished shows than fit on a page. A stranger first sees those that are still on. A
// stranger is a visitor who is not signed in.
func testPageInTheEvening(_ *testing.T, p *consoleProxy) {
	p.setZone()
	show := func(id, start, end string) {
		p.putEvent("seminar/TOR:"+id, eventFields{"title": id, "date": "2033-05-15", "startTime": start, "endTime": end, "capacity": 5})
	}
	for i := range eventsOnPage + 2 {
		show(fmt.Sprint("morning", i), "09:00", "10:00")
	}
	show("running", "17:00", "19:00")
	show("night", "22:00", "03:00")
	p.serveAnonymouslyAt(sixInToronto, rest.Config{PublicEvents: true})

	w := p.open(noUser, desktopWidth)
	w.waitUntil(`[...document.querySelectorAll('.ev .named')].slice(0, 2).map(({innerText}) => innerText).join() === 'running,night'`)
	w.has(2, eventRow+" .buying")    // only those two say how to buy tickets
	w.has(2, "[data-key=ended] .ev") // the page has skipped one full page of finished shows
	w.auditLayouts("evening", "body")

	w.click("Show earlier events")
	w.has(eventsOnPage, "[data-key=ended] .ev")
	w.has(0, eventRow+" .buying")
}

// testElementAfterTheShow checks that <dems-hall> offers no seats once its event has ended by the server's clock.
func testElementAfterTheShow(_ *testing.T, p *consoleProxy) {
	p.setZone()
	p.stageSquareHall(concert, smallSide)
	p.putEvent(concert, eventFields{"date": "2033-05-15", "startTime": "15:00", "endTime": "17:30"})
	origin := p.serveShopPage(`<dems-hall id="hall" event="` + concert + `"></dems-hall>`)
	p.serveAnonymouslyAt(sixInToronto, rest.Config{PublicEvents: true, Origins: []string{origin}})

	w := blankWindow(p.t, p.browser, []string{origin, p.url})
	w.do(chromedp.Navigate(origin))
	w.hallShows("hall", "This event has ended.")
	const selectable = `hall.shadowRoot.querySelector('[data-do=place]:not([aria-disabled])')`
	w.waitUntil(selectable + ` === null`)

	p.putEvent(concert, eventFields{"endTime": "18:30"})
	w.retryScript(`hall.parentNode.append(hall)`) // reattaching the element makes it poll immediately
	w.waitUntil(selectable + ` !== null`)
}
