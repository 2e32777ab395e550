//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/test/internal/harness"
)

// pageTraffic counts the requests of a page, and the bytes of their answers.
type pageTraffic struct {
	t *testing.T

	mu       sync.Mutex
	probes   int // requests with limit=1, which check whether anything has changed; the other counts omit them
	requests int
	bytes    int
	largest  int
}

// measure counts the requests that match a pattern from now on.
func (p *consoleProxy) measure(pattern string) *pageTraffic {
	traffic := &pageTraffic{t: p.t}
	p.on(pattern, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		r.Header.Del("Accept-Encoding") // what counts is how much the nodes have to list
		r.Header.Del("If-None-Match")
		answer := httptest.NewRecorder()
		frontEnd.ServeHTTP(answer, r)
		traffic.add(r.URL.Query().Get("limit") == "1", answer.Body.Len())
		answerWith(answer.Code, answer.Header().Get("Content-Type"), answer.Body.String())(w, r, nil)
	})
	return traffic
}

func (c *pageTraffic) add(isProbe bool, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if isProbe {
		c.probes++
		return
	}

	c.requests++
	c.bytes += bytes
	c.largest = max(c.largest, bytes)
}

// awaitProbes waits until the page has checked for changes want times.
func (c *pageTraffic) awaitProbes(want int) {
	c.t.Helper()
	harness.Eventually(c.t, windowDeadline, "the probes", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.probes < want {
			return fmt.Errorf("there were %d, want %d", c.probes, want)
		}
		return nil
	})
}

// expectAtMost checks the requests that were no probes.
func (c *pageTraffic) expectAtMost(what string, requests, bytes int) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests > requests || c.bytes > bytes {
		c.t.Errorf("%s takes %d requests and %d bytes, want at most %d and %d", what, c.requests, c.bytes, requests, bytes)
	}
}

// expectAnswersUpTo checks the size of every answer of a list that the page polls.
func (c *pageTraffic) expectAnswersUpTo(what string, bytes int) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.largest == 0 || c.largest > bytes {
		c.t.Errorf("the largest answer for %s has %d bytes, want 1 to %d", what, c.largest, bytes)
	}
}

// stageConvention adds 200 talks in 20 rooms to each of 24 and 25 May. The first talk is full. Each room has one talk
// an hour from 09:00 to 18:00. Capacities and bookings vary only to give the page different numbers to show.
func (p *consoleProxy) stageConvention() {
	p.t.Helper()
	p.mustSend("TORM0002", http.MethodPut, "/v1/types/talk", `{"label":"Talk"}`)

	titles := []string{
		"Opening Words", "Soldering for Beginners", "Internationalization Without Tears", "Board Games",
		"What Ten Years of Running a Volunteer Convention Have Taught Us About Queues", "Ask a Librarian", "Filk Circle",
	}
	for number := range 400 {
		hour := 9 + number%200/20
		p.putEvent(fmt.Sprintf("talk/TOR:talk-%d", number), eventFields{
			"title": fmt.Sprintf("%s %d", titles[number%len(titles)], number), "capacity": 10 + number%4*40,
			"date": fmt.Sprintf("2033-05-%d", 24+number/200), "venue": fmt.Sprintf("Room %d", 1+number%20),
			"startTime": fmt.Sprintf("%02d:00", hour), "endTime": fmt.Sprintf("%02d:50", hour), "seatsPerCustomer": 10,
		})
		if number%3 == 0 {
			p.bookOrder("TORC:fan", fmt.Sprint(number), orderItem(fmt.Sprintf("talk/TOR:talk-%d", number), 10-number%7, noCategory))
		}
	}
}

// cutTexts lists the texts of entries that are not shown in full. It allows one pixel for rounding.
const cutTexts = `[...document.querySelectorAll('.entry :is(b, small)')].filter((part) => {
  return part.scrollHeight > part.clientHeight + 1 || part.scrollWidth > part.clientWidth + 1;
})`

// eventsInCell is the most events that the manager's calendar shows for one day of a month.
const eventsInCell = 9

// testPageConventionDay shows a day of 200 talks as a timetable, and as a list on a phone.
func testPageConventionDay(t *testing.T, p *consoleProxy) {
	p.stageConvention()
	w := p.open("TORM0001", desktopWidth)
	w.has(2*eventsInCell, ".month .entry")
	w.auditLayouts("convention-month", "body")

	release := p.delay(`GET /v1/events\?.*until=2033-05-24`)
	w.press("Day")
	w.shows("Toronto, Tue 24 May 2033")
	w.shows("Loading the events…")
	w.has(0, calendarEvent)
	release()
	w.shows("200 events in 20 venues")
	w.has(20, "tbody tr")
	w.has(11, "thead th")                                                         // the venue, and ten hours
	w.has(1, `tbody tr:nth-child(10) td:nth-child(4) [value="talk/TOR:talk-49"]`) // Room 10, 11:00
	w.lacks("TOR:talk")
	w.waitUntil(`((sheet) => sheet.scrollWidth === sheet.clientWidth)(document.querySelector('.sheet'))`)
	w.waitUntil(cutTexts + `.every(({title}) => title.startsWith('What Ten Years') && title.includes('About Queues'))`)
	w.auditLayouts("convention-day", "body")

	w.press("Opening Words 0, Talk, Tue 24 May, 09:00, Room 1, 10 of 10 booked")
	w.shows("10 of 10 seats booked")
	w.auditView("convention-event")
	w.press("Close")
	w.waitUntil(`document.activeElement.value === 'talk/TOR:talk-0'`)

	w.resize(phoneWidth, "light")
	w.has(10, ".timetable .group") // one for each hour
	w.waitUntil(cutTexts + `.length === 0`)
	w.fill("#venueShown", "Room 7")
	w.has(10, calendarEvent)
	w.click("Wed 25 May 2033")
	w.has(1, `[value="talk/TOR:talk-206"]`)
	w.has(10, calendarEvent)

	p.on(`GET /v1/events\?`, answerHTML(http.StatusBadGateway))
	w.click("Thu 26 May 2033")
	w.shows("Could not load the events.")
	w.lacks("There are no events")
	p.on(`GET /v1/events\?`, passOn)
	w.shows("There are no events on Thu 26 May 2033.")

	w.fill("#eventSearch", "filk circle 39")
	w.shows("3 events from May 2033 on") // Filk Circle 139, 391 and 398
	w.auditView("convention-search")
	w.fill("#eventSearch", "K7QF2M4XWJ5TZB3HNC6RDYVPGA") // a scanned ticket must not get into an address
	w.waitUntil(`eventSearch.value === 'filk circle 39'`)
	w.click("Month")
	w.has(2*eventsInCell, ".month .entry")
	if left := evaluate[string](w, `eventSearch.value`); left != "" {
		t.Errorf("the search still holds %q", left)
	}
}

// testPageCrowdedMonth counts what a month of 5,000 events asks for. All of them would be more than a megabyte.
func testPageCrowdedMonth(_ *testing.T, p *consoleProxy) {
	const browse = `GET /v1/events\?city`
	for number := range 5000 {
		p.putEvent(fmt.Sprintf("seminar/TOR:talk-%04d", number), eventFields{
			"title": fmt.Sprintf("Talk %d", number), "capacity": 30, "date": fmt.Sprintf("2033-05-%02d", 1+number%25),
			"venue": fmt.Sprintf("Room %d", number/25%20), "startTime": fmt.Sprintf("%02d:00", 9+number/500),
		})
	}

	// These last past midnight, so the cluster lists them before the one event of the next day.
	for number := range 12 {
		p.putEvent(fmt.Sprintf("seminar/TOR:party-%d", number), eventFields{
			"title": "Party", "capacity": 30, "date": "2033-05-27", "startTime": "22:00", "endTime": "02:00",
		})
	}
	p.putEvent("seminar/TOR:brunch", eventFields{"title": "Brunch", "capacity": 30, "date": "2033-05-28"})

	const (
		crowdedDays   = 26     // 1 to 25 May, and the 27th
		monthRequests = 31     // at most one for each day
		monthBytes    = 80_000 // enough for the events that the month shows
		dayBytes      = 60_000 // enough for 200 events
	)
	traffic := p.measure(browse)
	w := p.open("TORM0001", desktopWidth)
	w.has(crowdedDays*eventsInCell+1, calendarEvent) // and the brunch
	w.has(crowdedDays, ".all")                       // the buttons "All events on …"
	w.has(1, `[data-key="2033-05-28"] [value="seminar/TOR:brunch"]`)
	traffic.awaitProbes(3) // a few polls, none of which may load the month again
	traffic.expectAtMost("a month in which nothing changes", monthRequests, monthBytes)

	traffic = p.measure(browse)
	p.book("TORC0001", "seminar/TOR:talk-0000")
	w.shows("1/30")
	traffic.expectAtMost("a booking", monthRequests, monthBytes)

	traffic = p.measure(browse)
	w.click("All events on Sun 1 May")
	w.shows("200 events in 20 venues")
	traffic.awaitProbes(2)
	traffic.expectAtMost("a day", 1, dayBytes)
}

// testPageLongGuestList counts what a guest list of 50,000 asks for. All of it would be some megabytes.
func testPageLongGuestList(_ *testing.T, p *consoleProxy) {
	const guests, stadium = `GET .*/bookings\?`, "seminar/TOR:stadium"
	p.putEvent(stadium, eventFields{"title": "Final", "date": "2033-05-20", "capacity": 50_000, "seatsPerCustomer": 100})
	for number := range 500 {
		p.bookOrder(fmt.Sprintf("TORC:club-%d", number), fmt.Sprintf("cart-%d", number), orderItem(stadium, 100, noCategory))
	}

	traffic := p.measure(guests)
	w := p.open("TORM0001", desktopWidth)
	w.do(chromedp.EmulateViewport(desktopWidth, 900))
	w.shows("50,000/50,000")
	w.clickOn(calendarEvent)
	w.shows("Page 1 of 250") // of 200 seats each
	w.hasOnScreen("[data-key=save]")
	w.hasOnScreen("[data-do=removal]")
	w.click("Next")
	w.shows("Page 2 of 250")
	w.has(200, bookedSeatRow)

	w.findInEvent("ticket", "43210")
	w.shows("TORC:club-432\nticket 43210, order cart-432") // each club has 100 consecutive tickets
	w.findInEvent("ticket", "50001")
	w.shows("This event has no ticket 50001.")
	w.findInEvent("customer", "torc:club-499")
	w.has(100, panelRow)
	w.click("Back")
	w.shows("Page 2 of 250")
	traffic.expectAnswersUpTo("the guest list", 20_000) // enough for one page

	// A search for an order reads the whole list. If a later page fails, the result must not be "not found".
	p.on(guests, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if query := r.URL.Query(); query.Has("state") && query.Has("after") {
			dropConnection(w, r, frontEnd)
		}
		frontEnd.ServeHTTP(w, r)
	})
	w.findInEvent("order", "cart-499")
	w.shows("The search failed.")
	p.on(guests, passOn)
	w.findInEvent("order", "cart-499")
	w.shows("TORC:club-499\n100 seats, order cart-499")
}

// findInEvent searches the seats of the event in the panel.
func (w *window) findInEvent(kind, text string) {
	w.t.Helper()
	w.fill("#findBy", kind)
	w.fill("#sought", text)
	w.clickOn(".finder button")
}
