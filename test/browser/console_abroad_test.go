//go:build linux

package browser

import (
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
)

const tonightsShow = "seminar/TOR:tonight"

// stageTonight adds a show on the evening of 31 May in Toronto, and one on the evening before.
func (p *consoleProxy) stageTonight() {
	p.setZone()
	p.mustSend(noUser, http.MethodPut, "/v1/cities/MTL", `{"zone":"America/Toronto"}`)
	p.mustSend(noUser, http.MethodPut, "/v1/cities/OTW", `{"zone":"America/Toronto"}`)
	p.putEvent(tonightsShow, eventFields{
		"title": "Tonight", "date": "2033-05-31", "startTime": "20:00", "capacity": 5, "closes": "2033-06-01T00:30:00Z",
	})
	p.putEvent("seminar/TOR:yesterday", eventFields{"title": "Yesterday", "date": "2033-05-30", "startTime": "20:00", "capacity": 5})
}

// openAbroad opens the console as user, on a device in zone, when Toronto's clocks show hour on 31 May.
func (p *consoleProxy) openAbroad(zone string, hour int, user string) *window {
	now := time.Date(2033, time.May, 31, hour, 0, 0, 0, time.FixedZone("Toronto", -4*60*60)).UTC()
	p.now.Store(&now)
	w := p.prepare(user, desktopWidth)
	w.setZone(zone)
	w.addScript(`ahead += Date.parse('` + now.Format(time.RFC3339) + `') - Date.now();`)
	w.do(chromedp.Navigate(p.url + "/"))
	return w
}

// testPageFromAbroad looks at Toronto's programme from Tokyo, where it is already June, and from Honolulu, where it is
// still the day before.
func testPageFromAbroad(_ *testing.T, p *consoleProxy) {
	p.stageTonight()
	p.book(visitor, tonightsShow)
	p.book(visitor, "seminar/TOR:yesterday")

	expectOnlyTonight := func(w *window) {
		w.has(1, `[id="2033-05-31"] .ev:not(.past)`)
		w.has(1, eventRow)
		w.showsIn(eventRow+" .about", "31 May 2033, 20:30") // when sales close
	}
	for zone, hour := range map[string]int{"Asia/Tokyo": 18, "Pacific/Honolulu": 1} {
		w := p.openAbroad(zone, hour, visitor)
		expectOnlyTonight(w)
		w.has(1, bookingCard+`[data-key$=tonight]:not(.past) [data-do=calendar]`)
		w.has(1, bookingCard+`[data-key$=yesterday].past`)
	}

	p.serveAnonymously(rest.Config{PublicEvents: true})
	expectOnlyTonight(p.openAbroad("Asia/Tokyo", 18, noUser))
}

// testPageOfStaffAbroad has a manager and a door whose devices are set to Tokyo's time, where it is already June.
func testPageOfStaffAbroad(_ *testing.T, p *consoleProxy) {
	p.stageTonight()

	w := p.openAbroad("Asia/Tokyo", 18, clerk)
	w.has(1, `.cell.today[data-key="2033-05-31"]:not(.past)`)
	w.clickOn(calendarEvent + `[value="` + tonightsShow + `"]`)
	w.click("Edit details")
	w.waitUntil(`document.querySelector('#closes').value === '2033-05-31T20:30'`)
	w.fill("#closes", "2033-05-31T21:00")
	w.auditLayouts("abroad-manager", "#closes", desktopWidth)
	w.clickOn("[data-key=submit] [data-key=save]")
	w.showsIn(".about", "31 May 2033, 21:00")
	p.expectEvent(tonightsShow, `"closes":"2033-06-01T01:00:00Z"`)

	door := p.openAbroad("Asia/Tokyo", 18, "TORD:gate")
	door.clickOn(`[data-key="` + tonightsShow + `"] [data-do=choose]`)
	door.showsIn(".gate h1", "Tonight")
	door.has(0, ".gate .tag") // "not today"
}
