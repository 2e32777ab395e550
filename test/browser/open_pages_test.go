//go:build linux

package browser

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems/test/internal/visit"
)

// virtualTime is a script that stops a page's clock, and records its requests. It defines pass, which moves the clock
// and runs the timers, and skip, which moves it without running any. Both take milliseconds.
//
//go:embed testdata/virtualtime.js
var virtualTime string

// pollInterval is the longest time between two polls of an active visitor's page, unless the server is slow or busy
// (paces in frontend/console/common/polling.js). To be sure of a poll, the tests let one more second pass.
const pollInterval = 18 * time.Second

// request is one that a page has made in virtual time.
type request struct {
	URL, Method, Body string
	Headers           map[string]string
	At                float64 // milliseconds
	Status, Bytes     int
	Number            int // from 0
	SentAfter         int // 1 more than the highest Number that had a response when this request was sent
}

// openInVirtualTime opens the console with a clock that only passTime moves.
func (p *consoleProxy) openInVirtualTime(user string) *window {
	w := p.prepare(user, desktopWidth)
	w.addScript(virtualTime)
	w.do(chromedp.Navigate(p.url + "/"))
	return w
}

// passTime moves the virtual clock by d, and returns the requests that the page has made in that time.
func (w *window) passTime(d time.Duration) []request {
	w.t.Helper()
	w.retryScript(fmt.Sprintf(`window.passed = null, pass(0).then(async () => {
	  const before = requests.length;
	  await pass(%d);
	  passed = requests.slice(before);
	})`, d.Milliseconds()))
	w.waitUntil(`passed !== null`)
	return evaluate[[]request](w, `passed`)
}

// finishRequests waits until the page has no request in progress, without moving the virtual clock.
func (w *window) finishRequests() {
	w.t.Helper()
	w.passTime(0)
}

// awaitCacheExpiry sleeps until the front end's cached lists of events have expired, which takes up to half a second of real
// time.
func awaitCacheExpiry() { time.Sleep(600 * time.Millisecond) }

// requestsTo returns the requests whose URL contains part.
func requestsTo(requests []request, part string) []request {
	return slices.DeleteFunc(slices.Clone(requests), func(r request) bool { return !strings.Contains(r.URL, part) })
}

// budget is the most traffic that a page may cause. The limits are chosen, not measured. The design goals for one
// minute are 12 requests and 20 kB for an untouched programme, and 200 kB for a map of 20,000 seats. The other limits
// follow from the number of polls, with 1,000 bytes allowed for a poll that returns no events.
type budget struct{ requests, bytes int }

func expectBudget(t *testing.T, what string, requests []request, most budget) {
	t.Helper()
	bytes := 0
	for _, r := range requests {
		bytes += r.Bytes
	}
	t.Logf("%s: %d requests, %d bytes", what, len(requests), bytes)
	if len(requests) == 0 || len(requests) > most.requests || bytes > most.bytes {
		t.Errorf("%s takes %d bytes in %v, want at most %d bytes in 1 to %d requests", what, bytes, requests, most.bytes, most.requests)
	}
}

// expectPace checks that a page never lets more than a gap pass between two requests for an address.
func (w *window) expectPace(gap time.Duration, parts ...string) {
	w.t.Helper()
	requests := w.passTime(4 * gap)
	for _, part := range parts {
		polls := requestsTo(requests, part)
		if len(polls) < 4 {
			w.t.Errorf("%s is read %d times in %v", part, len(polls), 4*gap)
		}
		for i := 1; i < len(polls); i++ {
			if took := polls[i].At - polls[i-1].At; took > float64(gap.Milliseconds()) {
				w.t.Errorf("%s is not read for %.0f ms, want at most %v", part, took, gap)
			}
		}
	}
}

// testCustomerWaitsCheaply leaves a programme of 100 events open, on a quiet cluster and during a sale.
func testCustomerWaitsCheaply(t *testing.T, p *consoleProxy) {
	show := func(number int) string { return fmt.Sprint("seminar/TOR:show-", number) }
	for number := range 100 {
		p.putEvent(show(number), eventFields{
			"title": fmt.Sprint("Show number ", number), "date": fmt.Sprintf("2033-06-%02d", 1+number%30), "capacity": 100 + number,
		})
	}
	w := p.openInVirtualTime(visitor)
	w.has(100, eventRow)

	quiet := w.passTime(time.Minute)
	expectBudget(t, "a quiet minute", quiet, budget{requests: 4, bytes: 4000}) // a minute has at most four polls
	if len(requestsTo(quiet, "/v1/events?")) != len(quiet) || quiet[len(quiet)-1].Status != http.StatusNotModified {
		t.Errorf("a quiet minute has more than revalidations: %v", quiet)
	}

	p.book(visitor, show(0))
	var busy []request
	for number := range 4 {
		p.book(fmt.Sprint("TORC:rival-", number), show(1))
		awaitCacheExpiry()
		busy = append(busy, w.passTime(15*time.Second)...)
	}
	expectBudget(t, "a minute of a sale", busy, budget{requests: 12, bytes: 20_000}) // each poll reads events, changes and bookings
	w.has(1, bookingCard)

	p.mustSend("TORM0001", http.MethodPut, "/v1/types/seminar", `{"label":"Masterclass"}`)
	p.putEvent(show(2), eventFields{"title": "Renamed"})
	awaitCacheExpiry()
	w.passTime(pollInterval + time.Second)
	w.shows("Renamed")
	w.shows("Masterclass")
}

// testIdleCustomerGetsOffer leaves a page untouched. After five minutes it is idle, and reads the programme only once a
// minute. An offer from the waiting list must still appear within one pollInterval.
func testIdleCustomerGetsOffer(t *testing.T, p *consoleProxy) {
	p.putEvent(fridaySeminar, eventFields{"capacity": 1, "offerSeconds": 3600})
	p.book("TORC0001", fridaySeminar)
	w := p.openInVirtualTime(visitor)
	w.has(1, eventRow)
	w.passTime(6 * time.Minute)
	if pages := requestsTo(w.passTime(2*time.Minute), "limit=100"); len(pages) == 0 || len(pages) > 2 {
		t.Errorf("an idle page reads its programme %d times in two minutes", len(pages))
	}

	p.joinWaitingList(visitor, fridaySeminar)
	p.cancelBooking("TORC0001", fridaySeminar)
	p.putEvent(fridaySeminar, eventFields{"title": "Renamed"})
	awaitCacheExpiry()
	w.passTime(pollInterval + time.Second)
	w.has(1, ".holds li")
	w.has(1, customerNotice+" [data-do=accept]")

	p.putEvent(fridaySeminar, eventFields{"title": "Touched"})
	awaitCacheExpiry()
	w.typeKeys("x") // any key counts as user activity, which makes an idle page refresh immediately
	w.finishRequests()
	w.waitUntil(`document.querySelector('.ev').innerText.includes('Touched')`)
}

// testSalesOpenOnTime checks that the button to book appears when sales open, even without a network. Booking a seat
// then takes only two requests.
func testSalesOpenOnTime(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	w := p.openInVirtualTime("TORC:first")
	opens := evaluate[string](w, `new Date(Date.now() + 70_000).toISOString().slice(0, 19) + 'Z'`)
	p.putEvent(concert, eventFields{"plan": "TOR:main", "opens": opens})
	w.finishRequests()
	awaitCacheExpiry()
	w.passTime(67 * time.Second) // 3 s before sales open
	w.has(1, notOnSaleLabel)

	p.on("/v1/", dropConnection)
	w.passTime(4 * time.Second)
	w.has(1, eventRow+" [data-do=book]")
	p.on("/v1/", passOn)
	w.passTime(pollInterval + time.Second)

	p.putEvent(concert, eventFields{"opens": nil}) // by the cluster's real clock, sales would not be open yet
	w.retryScript(`requests.length = 0`)
	w.clickOn(eventRow + " [data-do=book]")
	w.click("Stalls, row B, seat 2, available")
	w.click("Book a seat")
	w.has(1, bookingCard)
	w.finishRequests()
	requests := evaluate[[]request](w, `requests`)
	if len(requests) != 2 || len(requestsTo(requests, "/places")) != 1 || requests[1].Method != http.MethodPut {
		t.Errorf("want only the map and the order, but got %v", requests)
	}
}

func testOrderBacksOff(t *testing.T, p *consoleProxy) {
	p.putEvent(fridaySeminar, eventFields{"capacity": 1})
	w := p.openInVirtualTime(visitor)
	p.on("POST /v1/customers/", answerProblem(http.StatusTooManyRequests, "rate_limited"))
	w.clickOn(eventRow + " [data-do=book]")

	// The pauses are 1 to 2 s, 2 to 4 s, and then 4 to 8 s each.
	retries := slices.DeleteFunc(w.passTime(30*time.Second), func(r request) bool { return r.Method != http.MethodPost })
	if len(retries) < 5 || len(retries) > 8 {
		t.Errorf("the booking is retried %d times in 30 s, want 5 to 8", len(retries))
	}

	p.on("POST /v1/customers/", passOn)
	w.passTime(8 * time.Second)
	w.has(1, bookingCard)
}

func testPollsBackOff(t *testing.T, p *consoleProxy) {
	p.stageOperaHouse()
	w := p.openInVirtualTime(visitor)
	w.shows("Tosca")
	w.finishRequests()

	p.on("/v1/", answerProblem(http.StatusTooManyRequests, "rate_limited"))
	// At its normal pace, the page would poll ten times.
	expectBudget(t, "three minutes of a busy server", w.passTime(3*time.Minute), budget{requests: 4, bytes: 4000})
	w.has(1, failureNote)

	p.on("/v1/", passOn)
	w.typeKeys("x") // any key counts as user activity, which ends the back-off
	w.passTime(pollInterval + time.Second)
	w.has(0, failureNote)
}

// testMapDuringSale sells half of 20,000 seats at random, which is the map that compresses worst.
func testMapDuringSale(t *testing.T, p *consoleProxy) {
	p.mustSend("TORM0001", http.MethodPut, "/v1/plans/TOR:main", visit.Plan())
	p.putEvent(concert, eventFields{"title": "Concert", "date": "2033-05-15", "plan": "TOR:main", "seatsPerCustomer": 100})
	seats := rand.New(rand.NewPCG(1, 1)).Perm(visit.Seats)[:visit.Seats/2]
	for order := range slices.Chunk(seats, 100) {
		places := make([]string, len(order))
		for i, seat := range order {
			places[i] = fmt.Sprintf(`"S%d/%d/%d"`, seat/1000, seat/100%10+1, seat%100+1) // a section has 10 rows of 100 seats
		}
		p.bookOrder(fmt.Sprint("TORC:", order[0], "x"), "1",
			`{"eventType":"seminar","eventID":"TOR:concert","places":[`+strings.Join(places, ",")+`]}`)
	}

	// Without its ETag, each poll gets the whole map, as if a seat had been sold.
	p.on("/places", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		r.Header.Del("If-None-Match")
		frontEnd.ServeHTTP(w, r)
	})
	w := p.openInVirtualTime(visitor)
	w.clickOn(eventRow + " [data-do=book]")
	w.has(1, ".hall")
	// The map is polled about 33 times a minute, in addition to the page's other polls.
	expectBudget(t, "a minute on the map", w.passTime(time.Minute), budget{requests: 45, bytes: 200_000})
	w.expectPace(2*time.Second, "/places")
}

// testStaffScreensKeepPace leaves each screen for staff untouched for ten minutes. Unlike a visitor's page, they must
// not slow down: they poll every 1.5 s, and the cluster view every 0.4 s.
func testStaffScreensKeepPace(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	w := p.openInVirtualTime("TORM0001")
	expectPace := func(gap time.Duration, parts ...string) {
		t.Helper()
		w.retryScript(`skip(600_000)`)
		w.expectPace(gap, parts...)
	}

	w.clickOn(calendarEvent)
	expectPace(2*time.Second, "/v1/events?", "/v1/events/"+concert, "/v1/registry", "/v1/trouble")
	w.click("Sell at the counter")
	expectPace(2*time.Second, "/places")
	w.click("Events")
	expectPace(2*time.Second, "/v1/events?")
	w.click("Door")
	w.clickOn(doorEventList + " button")
	expectPace(2*time.Second, "/v1/events?")

	p.on("GET /v1/votes", answerProblem(http.StatusServiceUnavailable, "unavailable")) // passTime would wait for this stream to end
	w.click("Cluster")
	w.shows("Pause")
	expectPace(500*time.Millisecond, "/v1/cluster?")
}
