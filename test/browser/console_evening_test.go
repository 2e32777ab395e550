//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
)

// sixInToronto is 18:00 in Toronto, on the day of pageClock.
var sixInToronto = time.Date(2033, time.May, 15, 22, 0, 0, 0, time.UTC)

func (p *consoleProxy) setZone() {
	p.must("", http.MethodPut, "/v1/cities/TOR", `{"zone":"America/Toronto"}`)
}

// serveStrangersAt replaces the front end with one that has public events, and whose clock stands at now.
func (p *consoleProxy) serveStrangersAt(now time.Time, config rest.Config) {
	p.admitStrangers(config)
	guarded := p.record(httptest.NewRequest(http.MethodGet, "/", nil))
	p.on("/", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		w.Header().Set("Date", now.Format(http.TimeFormat))
		guarded(w, r, frontEnd)
	})
}

// testPageInTheEvening has more finished shows than fit on a page. A stranger first sees those that are still on.
func testPageInTheEvening(_ *testing.T, p *consoleProxy) {
	p.raise()
	p.setZone()
	show := func(id, start, end string) {
		p.put("seminar/TOR:"+id, eventFields{"title": id, "date": "2033-05-15", "startTime": start, "endTime": end, "capacity": 5})
	}
	for i := range 102 {
		show(fmt.Sprint("morning", i), "09:00", "10:00")
	}
	show("running", "17:00", "19:00")
	show("night", "22:00", "03:00")
	p.serveStrangersAt(sixInToronto, rest.Config{PublicEvents: true})

	w := p.open("", desk)
	w.until(`[...document.querySelectorAll('.ev .named')].slice(0, 2).map(({innerText}) => innerText).join() === 'running,night'`)
	w.has(2, ".ev [data-do=signIn]")
	w.has(2, "[data-key=ended] .ev")
	w.inspectLooks("evening", "body")

	w.click("Show earlier events")
	w.has(100, "[data-key=ended] .ev")
	w.has(0, ".ev [data-do=signIn]")
}

func testElementAfterTheShow(_ *testing.T, p *consoleProxy) {
	p.raise()
	p.setZone()
	p.drawHall(concert, 4)
	p.put(concert, eventFields{"date": "2033-05-15", "startTime": "15:00", "endTime": "17:30"})
	origin := p.serveShopPage(`<dems-hall id="hall" event="` + concert + `"></dems-hall>`)
	p.serveStrangersAt(sixInToronto, rest.Config{PublicEvents: true, Origins: []string{origin}})

	w := blankWindow(p.t, p.browser, []string{origin, p.url})
	w.do(chromedp.Navigate(origin))
	w.hallSays("hall", "This event has ended.")
	const selectable = `hall.shadowRoot.querySelector('[data-do=place]:not([aria-disabled])')`
	w.until(selectable + ` === null`)

	p.put(concert, eventFields{"endTime": "18:30"})
	w.until(`hall.parentNode.append(hall), true`) // it then asks at once
	w.until(selectable + ` !== null`)
}
