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

//go:embed testdata/virtualtime.js
var virtualTime string

// request is one that a page has made in virtual time.
type request struct {
	URL, Method, Body string
	Headers           map[string]string
	At                float64 // milliseconds
	Status, Bytes     int
	Number            int // from 0
	SentAfter         int // 1 more than the highest Number that had a response when this request was sent
}

// openInVirtualTime opens the console with a clock that only pass moves.
func (p *consoleProxy) openInVirtualTime(user string) *window {
	w := p.prepare(user, desk)
	w.addScript(virtualTime)
	w.do(chromedp.Navigate(p.url + "/"))
	return w
}

// pass lets time pass, and returns the requests of that time.
func (w *window) pass(d time.Duration) []request {
	w.t.Helper()
	w.until(fmt.Sprintf(`window.passed = null, pass(0).then(async () => {
	  const before = requests.length;
	  await pass(%d);
	  passed = requests.slice(before);
	}), true`, d.Milliseconds()))
	w.until(`passed !== null`)
	return evaluate[[]request](w, `passed`)
}

// awaitPages waits until the front end has dropped the pages that it shares. It keeps them by the real clock.
func awaitPages() { time.Sleep(600 * time.Millisecond) }

func with(requests []request, part string) []request {
	return slices.DeleteFunc(slices.Clone(requests), func(r request) bool { return !strings.Contains(r.URL, part) })
}

func expectBudget(t *testing.T, what string, requests []request, most, mostBytes int) {
	t.Helper()
	bytes := 0
	for _, r := range requests {
		bytes += r.Bytes
	}
	t.Logf("%s: %d requests, %d bytes", what, len(requests), bytes)
	if len(requests) == 0 || len(requests) > most || bytes > mostBytes {
		t.Errorf("%s takes %d bytes in %v, want at most %d bytes in 1 to %d requests", what, bytes, requests, mostBytes, most)
	}
}

// expectPace checks that a page never lets more than a gap pass between two requests for an address.
func (w *window) expectPace(gap time.Duration, parts ...string) {
	w.t.Helper()
	requests := w.pass(4 * gap)
	for _, part := range parts {
		polls := with(requests, part)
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
	p.raise()
	show := func(number int) string { return fmt.Sprint("seminar/TOR:show-", number) }
	for number := range 100 {
		p.put(show(number), eventFields{
			"title": fmt.Sprint("Show number ", number), "date": fmt.Sprintf("2033-06-%02d", 1+number%30), "capacity": 100 + number,
		})
	}
	w := p.openInVirtualTime(visitor)
	w.has(100, ".ev")

	quiet := w.pass(time.Minute)
	expectBudget(t, "a quiet minute", quiet, 4, 4000)
	if len(with(quiet, "/v1/events?")) != len(quiet) || quiet[len(quiet)-1].Status != http.StatusNotModified {
		t.Errorf("a quiet minute has more than revalidations: %v", quiet)
	}

	p.claim(visitor, "bookings", show(0))
	var busy []request
	for number := range 4 {
		p.claim(fmt.Sprint("TORC:rival-", number), "bookings", show(1))
		awaitPages()
		busy = append(busy, w.pass(15*time.Second)...)
	}
	expectBudget(t, "a minute of a sale", busy, 12, 20_000)
	w.has(1, ".ticket")

	p.must("TORM0001", http.MethodPut, "/v1/types/seminar", `{"label":"Masterclass"}`)
	p.put(show(2), eventFields{"title": "Renamed"})
	awaitPages()
	w.pass(19 * time.Second)
	w.shows("Renamed")
	w.shows("Masterclass")
}

// testIdleCustomerGetsOffer leaves a page alone until its programme has slowed down.
func testIdleCustomerGetsOffer(t *testing.T, p *consoleProxy) {
	p.raise()
	p.put(friday, eventFields{"capacity": 1, "offerSeconds": 3600})
	p.claim("TORC0001", "bookings", friday)
	w := p.openInVirtualTime(visitor)
	w.has(1, ".ev")
	w.pass(6 * time.Minute)
	if pages := with(w.pass(2*time.Minute), "limit=100"); len(pages) == 0 || len(pages) > 2 {
		t.Errorf("an idle page reads its programme %d times in two minutes", len(pages))
	}

	p.claim(visitor, "waits", friday)
	p.cancel("TORC0001", friday)
	p.put(friday, eventFields{"title": "Renamed"})
	awaitPages()
	w.pass(19 * time.Second)
	w.has(1, ".holds li")
	w.has(1, ".news li [data-do=accept]")

	p.put(friday, eventFields{"title": "Touched"})
	awaitPages()
	w.typeKeys("x")
	w.pass(0)
	w.until(`document.querySelector('.ev').innerText.includes('Touched')`)
}

// testSalesOpenOnTime also counts the requests from there to the order.
func testSalesOpenOnTime(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	w := p.openInVirtualTime("TORC:first")
	opens := evaluate[string](w, `new Date(Date.now() + 70_000).toISOString().slice(0, 19) + 'Z'`)
	p.put(concert, eventFields{"plan": "TOR:main", "opens": opens})
	w.pass(0)
	awaitPages()
	w.pass(67 * time.Second)
	w.has(1, ".ev .shut")

	p.on("/v1/", dropConnection)
	w.pass(4 * time.Second)
	w.has(1, ".ev [data-do=book]")
	p.on("/v1/", passOn)
	w.pass(19 * time.Second)

	p.put(concert, eventFields{"opens": nil}) // the cluster has the real time
	w.until(`requests.length = 0, true`)
	w.clickOn(".ev [data-do=book]")
	w.click("Stalls, row B, seat 2, available")
	w.click("Book a seat")
	w.has(1, ".ticket")
	w.pass(0)
	requests := evaluate[[]request](w, `requests`)
	if len(requests) != 2 || len(with(requests, "/places")) != 1 || requests[1].Method != http.MethodPut {
		t.Errorf("want only the map and the order, but got %v", requests)
	}
}

func testOrderBacksOff(t *testing.T, p *consoleProxy) {
	p.raise()
	p.put(friday, eventFields{"capacity": 1})
	w := p.openInVirtualTime(visitor)
	p.on("POST /v1/customers/", answerProblem(http.StatusTooManyRequests, "rate_limited"))
	w.clickOn(".ev [data-do=book]")

	// The pauses are 1 to 2 s, 2 to 4 s, and then 4 to 8 s each.
	retries := slices.DeleteFunc(w.pass(30*time.Second), func(r request) bool { return r.Method != http.MethodPost })
	if len(retries) < 5 || len(retries) > 8 {
		t.Errorf("the booking is retried %d times in 30 s, want 5 to 8", len(retries))
	}

	p.on("POST /v1/customers/", passOn)
	w.pass(8 * time.Second)
	w.has(1, ".ticket")
}

func testPollsBackOff(t *testing.T, p *consoleProxy) {
	p.stageOperaHouse()
	w := p.openInVirtualTime(visitor)
	w.shows("Tosca")
	w.pass(0)

	p.on("/v1/", answerProblem(http.StatusTooManyRequests, "rate_limited"))
	expectBudget(t, "three minutes of a busy server", w.pass(3*time.Minute), 4, 4000)
	w.has(1, ".note.no")

	p.on("/v1/", passOn)
	w.typeKeys("x")
	w.pass(19 * time.Second)
	w.has(0, ".note.no")
}

// testMapDuringSale sells half of 20,000 seats at random, which is the map that compresses worst.
func testMapDuringSale(t *testing.T, p *consoleProxy) {
	p.raise()
	p.must("TORM0001", http.MethodPut, "/v1/plans/TOR:main", visit.Plan())
	p.put(concert, eventFields{"title": "Concert", "date": "2033-05-15", "plan": "TOR:main", "seatsPerCustomer": 100})
	seats := rand.New(rand.NewPCG(1, 1)).Perm(visit.Seats)[:visit.Seats/2]
	for order := range slices.Chunk(seats, 100) {
		places := make([]string, len(order))
		for i, seat := range order {
			places[i] = fmt.Sprintf(`"S%d/%d/%d"`, seat/1000, seat/100%10+1, seat%100+1)
		}
		p.order(fmt.Sprint("TORC:", order[0], "x"), "1", 0,
			`{"eventType":"seminar","eventID":"TOR:concert","places":[`+strings.Join(places, ",")+`]}`)
	}

	// Without its tag, each poll gets the whole map, as if a seat had been sold.
	p.on("/places", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		r.Header.Del("If-None-Match")
		frontEnd.ServeHTTP(w, r)
	})
	w := p.openInVirtualTime(visitor)
	w.clickOn(".ev [data-do=book]")
	w.has(1, ".hall")
	expectBudget(t, "a minute on the map", w.pass(time.Minute), 45, 200_000)
	w.expectPace(2*time.Second, "/places")
}

// testStaffScreensKeepPace leaves each screen for staff alone for longer than a visitor's page stays alert.
func testStaffScreensKeepPace(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.put(concert, eventFields{"plan": "TOR:main"})
	w := p.openInVirtualTime("TORM0001")
	expectPace := func(gap time.Duration, parts ...string) {
		t.Helper()
		w.until(`skip(600_000), true`)
		w.expectPace(gap, parts...)
	}

	w.clickOn(".entry")
	expectPace(2*time.Second, "/v1/events?", "/v1/events/"+concert, "/v1/registry", "/v1/trouble")
	w.click("Sell at the counter")
	expectPace(2*time.Second, "/places")
	w.click("Events")
	expectPace(2*time.Second, "/v1/events?")
	w.click("Door")
	w.clickOn(".candidates button")
	expectPace(2*time.Second, "/v1/events?")

	p.on("GET /v1/votes", answerProblem(http.StatusServiceUnavailable, "unavailable")) // a stream would never settle
	w.click("Cluster")
	w.shows("Pause")
	expectPace(500*time.Millisecond, "/v1/cluster?")
}
