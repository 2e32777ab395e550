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
	probes   int // requests for one element, which the other counts leave out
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

// awaitProbes waits until the page has asked for one element so many times.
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

// stageConvention adds 200 talks in 20 rooms to each of 24 and 25 May. The first talk is full.
func (p *consoleProxy) stageConvention() {
	p.t.Helper()
	p.raise()
	p.must("TORM0002", http.MethodPut, "/v1/types/talk", `{"label":"Talk"}`)

	titles := []string{
		"Opening Words", "Soldering for Beginners", "Internationalization Without Tears", "Board Games",
		"What Ten Years of Running a Volunteer Convention Have Taught Us About Queues", "Ask a Librarian", "Filk Circle",
	}
	for number := range 400 {
		hour := 9 + number%200/20
		p.put(fmt.Sprintf("talk/TOR:talk-%d", number), eventFields{
			"title": fmt.Sprintf("%s %d", titles[number%len(titles)], number), "capacity": 10 + number%4*40,
			"date": fmt.Sprintf("2033-05-%d", 24+number/200), "venue": fmt.Sprintf("Room %d", 1+number%20),
			"startTime": fmt.Sprintf("%02d:00", hour), "endTime": fmt.Sprintf("%02d:50", hour), "seatsPerCustomer": 10,
		})
		if number%3 == 0 {
			p.order("TORC:fan", fmt.Sprint(number), 0, orderItem(fmt.Sprintf("talk/TOR:talk-%d", number), 10-number%7, ""))
		}
	}
}

// cutTexts lists the texts of entries that are not shown in full.
const cutTexts = `[...document.querySelectorAll('.entry :is(b, small)')].filter((part) => {
  return part.scrollHeight > part.clientHeight + 1 || part.scrollWidth > part.clientWidth + 1;
})`

func testPageConventionDay(t *testing.T, p *consoleProxy) {
	p.stageConvention()
	w := p.open("TORM0001", 1400)
	w.has(2*9, ".month .entry")
	w.inspectLooks("convention-month", "body")

	release := p.delay(`GET /v1/events\?.*until=2033-05-24`)
	w.press("Day")
	w.shows("Toronto, Tue 24 May 2033")
	w.shows("Loading the events…")
	w.has(0, ".entry")
	release()
	w.shows("200 events in 20 venues")
	w.has(20, "tbody tr")
	w.has(11, "thead th")
	w.has(1, `tbody tr:nth-child(10) td:nth-child(4) [value="talk/TOR:talk-49"]`) // Room 10, 11:00
	w.lacks("TOR:talk")
	w.until(`((sheet) => sheet.scrollWidth === sheet.clientWidth)(document.querySelector('.sheet'))`)
	w.until(cutTexts + `.every(({title}) => title.startsWith('What Ten Years') && title.includes('About Queues'))`)
	w.inspectLooks("convention-day", "body")

	w.press("Opening Words 0, Talk, Tue 24 May, 09:00, Room 1, 10 of 10 booked")
	w.shows("10 of 10 seats booked")
	w.inspect("convention-event")
	w.press("Close")
	w.until(`document.activeElement.value === 'talk/TOR:talk-0'`)

	w.resize(380, "light")
	w.has(10, ".timetable .group")
	w.until(cutTexts + `.length === 0`)
	w.fill("#venueShown", "Room 7")
	w.has(10, ".entry")
	w.click("Wed 25 May 2033")
	w.has(1, `[value="talk/TOR:talk-206"]`)
	w.has(10, ".entry")

	p.on(`GET /v1/events\?`, answerHTML(http.StatusBadGateway))
	w.click("Thu 26 May 2033")
	w.shows("Could not load the events.")
	w.lacks("There are no events")
	p.on(`GET /v1/events\?`, passOn)
	w.shows("There are no events on Thu 26 May 2033.")

	w.fill("#eventSearch", "filk circle 39")
	w.shows("3 events from May 2033 on")
	w.inspect("convention-search")
	w.fill("#eventSearch", "K7QF2M4XWJ5TZB3HNC6RDYVPGA") // a scanned ticket must not get into an address
	w.until(`eventSearch.value === 'filk circle 39'`)
	w.click("Month")
	w.has(2*9, ".month .entry")
	if left := evaluate[string](w, `eventSearch.value`); left != "" {
		t.Errorf("the search still holds %q", left)
	}
}

// testPageCrowdedMonth counts what a month of 5,000 events asks for. All of them would be more than a megabyte.
func testPageCrowdedMonth(_ *testing.T, p *consoleProxy) {
	const browse = `GET /v1/events\?city`
	p.raise()
	for number := range 5000 {
		p.put(fmt.Sprintf("seminar/TOR:talk-%04d", number), eventFields{
			"title": fmt.Sprintf("Talk %d", number), "capacity": 30, "date": fmt.Sprintf("2033-05-%02d", 1+number%25),
			"venue": fmt.Sprintf("Room %d", number/25%20), "startTime": fmt.Sprintf("%02d:00", 9+number/500),
		})
	}

	// These last past midnight, so the cluster lists them before the one event of the next day.
	for number := range 12 {
		p.put(fmt.Sprintf("seminar/TOR:party-%d", number), eventFields{
			"title": "Party", "capacity": 30, "date": "2033-05-27", "startTime": "22:00", "endTime": "02:00",
		})
	}
	p.put("seminar/TOR:brunch", eventFields{"title": "Brunch", "capacity": 30, "date": "2033-05-28"})

	traffic := p.measure(browse)
	w := p.open("TORM0001", 1400)
	w.has(26*9+1, ".entry")
	w.has(26, ".all")
	w.has(1, `[data-key="2033-05-28"] [value="seminar/TOR:brunch"]`)
	traffic.awaitProbes(3)
	traffic.expectAtMost("a month in which nothing changes", 31, 80_000)

	traffic = p.measure(browse)
	p.claim("TORC0001", "bookings", "seminar/TOR:talk-0000")
	w.shows("1/30")
	traffic.expectAtMost("a booking", 31, 80_000)

	traffic = p.measure(browse)
	w.click("All events on Sun 1 May")
	w.shows("200 events in 20 venues")
	traffic.awaitProbes(2)
	traffic.expectAtMost("a day", 1, 60_000)
}

// testPageLongGuestList counts what a guest list of 50,000 asks for. All of it would be some megabytes.
func testPageLongGuestList(_ *testing.T, p *consoleProxy) {
	const guests, stadium = `GET .*/bookings\?`, "seminar/TOR:stadium"
	p.raise()
	p.put(stadium, eventFields{"title": "Final", "date": "2033-05-20", "capacity": 50_000, "seatsPerCustomer": 100})
	for number := range 500 {
		p.order(fmt.Sprintf("TORC:club-%d", number), fmt.Sprintf("cart-%d", number), 0, orderItem(stadium, 100, ""))
	}

	traffic := p.measure(guests)
	w := p.open("TORM0001", 1400)
	w.do(chromedp.EmulateViewport(1400, 900))
	w.shows("50,000/50,000")
	w.clickOn(".entry")
	w.shows("Page 1 of 250")
	w.hasOnScreen("[data-key=save]")
	w.hasOnScreen("[data-do=removal]")
	w.click("Next")
	w.shows("Page 2 of 250")
	w.has(200, ".people li")

	w.find("ticket", "43210")
	w.shows("TORC:club-432\nticket 43210, order cart-432")
	w.find("ticket", "50001")
	w.shows("This event has no ticket 50001.")
	w.find("customer", "torc:club-499")
	w.has(100, ".lines li")
	w.click("Back")
	w.shows("Page 2 of 250")
	traffic.expectAnswersUpTo("the guest list", 20_000)

	// An order takes the whole list, so a page that fails must not look like an order that is not there.
	p.on(guests, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if query := r.URL.Query(); query.Has("state") && query.Has("after") {
			dropConnection(w, r, frontEnd)
		}
		frontEnd.ServeHTTP(w, r)
	})
	w.find("order", "cart-499")
	w.shows("The search failed.")
	p.on(guests, passOn)
	w.find("order", "cart-499")
	w.shows("TORC:club-499\n100 seats, order cart-499")
}

// find searches the seats of the event in the panel.
func (w *window) find(kind, text string) {
	w.t.Helper()
	w.fill("#findBy", kind)
	w.fill("#sought", text)
	w.clickOn(".finder button")
}
