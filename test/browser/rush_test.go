//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems"
)

// openWithAveragePauses is openInVirtualTime with every random pause at its average. The programme is then polled every
// 17.1 s, which is pollInterval less 5 %.
func (p *consoleProxy) openWithAveragePauses(user string) *window {
	w := p.prepare(user, desktopWidth)
	w.addScript(virtualTime)
	w.addScript(`Math.random = () => 0.5;`)
	w.do(chromedp.Navigate(p.url + "/"))
	w.waitUntil(`document.querySelector('.ev :is(button, .shut)') !== null`)
	w.finishRequests()
	return w
}

// testPlansArePreloaded has three events whose sales open in 300 s. The page fetches the seating plans of at most two
// in advance, at a random moment, which here is halfway through the time that is left: after about 150 s, and if that
// fails, after about 225 s. Editing an event makes it fetch that plan again.
func testPlansArePreloaded(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	opens := time.Date(2033, 5, 15, 12, 5, 0, 0, time.Local).Format(time.RFC3339)
	for _, event := range []string{"seminar/TOR:first", "seminar/TOR:second", "seminar/TOR:third"} {
		p.putEvent(event, eventFields{"date": "2033-05-20", "plan": "TOR:main", "opens": opens})
	}
	w := p.openWithAveragePauses(visitor)
	expectPlans := func(when string, span time.Duration, want int) {
		t.Helper()
		if got := requestsTo(w.passTime(span), "/plans/"); len(got) != want {
			t.Fatalf("%s, the page requests %v, want %d plans", when, got, want)
		}
	}

	expectPlans("before the random moment", 100*time.Second, 0)
	p.on("/plans/", dropConnection)
	expectPlans("halfway to the sale", 70*time.Second, 2)
	p.on("/plans/", passOn)
	expectPlans("after a failure", 60*time.Second, 2)
	p.putEvent("seminar/TOR:first", eventFields{"title": "Renamed"})
	awaitCacheExpiry()
	expectPlans("after an edit", 80*time.Second, 1)
}

// testResponsesAreMerged checks that the page shows a new order from the response alone, without reading it back. What
// it shows must be the same as after its next poll.
func testResponsesAreMerged(t *testing.T, p *consoleProxy) {
	p.stageHall([]dems.PlanRow{
		{Section: "Stalls", Row: "A", Places: "1-9", Category: "stalls"},
		{Section: "Circle", Row: "B", Places: "1-9", Category: "circle"},
	})
	p.putEvent(concert, eventFields{"plan": "TOR:main", "venue": "Main hall"})
	for number, test := range []struct {
		name     string
		types    []string
		seats    []string
		button   string // "main" books the seats, and "collect" adds them to a held order
		requests int
	}{
		{name: "best available", button: "main", requests: 2}, // a plain booking, whose ticket codes take another read
		{name: "two categories", seats: []string{"Stalls, row A, seat 1", "Circle, row B, seat 5"}, button: "main", requests: 1},
		{
			name: "apart, with types", types: []string{"Adult", "Child"},
			seats: []string{"Stalls, row A, seat 2", "Stalls, row A, seat 8"}, button: "main", requests: 1,
		},
		{name: "held", seats: []string{"Stalls, row A, seat 9", "Circle, row B, seat 9"}, button: "collect", requests: 1},
	} {
		if test.types != nil {
			p.putEvent(concert, eventFields{"ticketTypes": test.types})
			awaitCacheExpiry()
		}
		w := p.openWithAveragePauses(fmt.Sprint("TORC:guest-", number))
		w.clickOn(eventRow + " [data-do=book]")
		w.has(1, ".hall")
		for _, seat := range test.seats {
			w.clickOn(fmt.Sprintf(`.hall [aria-label^=%q]`, seat))
		}
		w.takeRequests()
		w.clickOn(fmt.Sprintf(".chooser .do :is(.%s, [data-key=%[1]s])", test.button))
		w.has(1, ".ticket, .order")
		w.passTime(5 * time.Second) // well before the next poll
		if got := w.takeRequests(); len(got) != test.requests {
			t.Errorf("%s: got %v, want %d requests", test.name, got, test.requests)
		}

		const shown = `document.querySelector('.two').innerText` // both columns: the programme and the bookings
		w.awaitFrames()
		merged := evaluate[string](w, shown)
		awaitCacheExpiry()
		if len(requestsTo(w.passTime(pollInterval-5*time.Second), "/bookings")) != 1 {
			t.Errorf("%s: the next poll does not read the bookings", test.name)
		}
		w.awaitFrames()
		if read := evaluate[string](w, shown); merged != read {
			t.Errorf("%s: after the response, the page shows\n%s\nbut after a poll\n%s", test.name, merged, read)
		}
	}
}

// testOrderOvertakesPoll delays a read of the customer's bookings (the schedule) until after a new order. The outdated
// response must not remove that order from the page.
func testOrderOvertakesPoll(_ *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	p.putEvent(fridaySeminar, eventFields{"capacity": 1})
	w := p.openWithAveragePauses(visitor)
	w.clickOn(eventRow + ` [data-do=book][value="` + concert + `"]`)
	w.click("Stalls, row B, seat 2, available")

	w.holdBackSchedule()
	p.book(visitor, fridaySeminar) // so that the next poll reads the schedule
	awaitCacheExpiry()
	w.passTime(pollInterval)
	w.waitUntil(`Boolean(window.deliverSchedule)`)
	w.click("Book a seat")
	const ticket = `.ticket[data-key="` + concert + `"]`
	w.has(1, ticket)

	w.retryScript(`deliverSchedule()`)
	w.awaitFrames()
	w.has(1, ticket)
	w.passTime(30 * time.Second) // includes another poll
	w.has(2, bookingCard)
}

// holdBackSchedule keeps the next schedule from the page until deliverSchedule is called.
func (w *window) holdBackSchedule() {
	w.retryScript(`((send) => window.fetch = async (url, init) => {
	  const response = await send(url, init);
	  if (String(url).includes('/bookings') && !window.deliverSchedule) {
	    await new Promise((resolve) => window.deliverSchedule = resolve);
	  }
	  return response;
	})(fetch)`)
}

// expectSlowRetries calls begin, and fails all requests in three ways, each for long enough to see several retries. The
// page must keep retrying those with part in their URL, but slowly.
func (p *consoleProxy) expectSlowRetries(w *window, part string, begin func()) {
	p.t.Helper()
	for i, phase := range []struct {
		fault proxyFault
		gap   float64 // the least, in milliseconds
	}{
		{rejectWithRetryAfter(http.StatusServiceUnavailable, "unavailable", 20), 20_000}, // the page obeys Retry-After
		{rejectWithRetryAfter(http.StatusTooManyRequests, "rate_limited", 20), 20_000},
		{dropConnection, 4000}, // it has backed off to at least 4 s by now
	} {
		p.on("/v1/", phase.fault)
		w.takeRequests()
		if i == 0 {
			begin()
		}
		w.passTime(70 * time.Second)
		attempts := requestsTo(w.takeRequests(), part)
		if len(attempts) < 2 {
			p.t.Fatalf("phase %d: the page has stopped requesting %s: %v", i, part, attempts)
		}
		for previous, attempt := range attempts[1:] {
			if gap := attempt.At - attempts[previous].At; gap < phase.gap {
				p.t.Errorf("phase %d: %s is retried after %.0f ms, want at least %.0f", i, part, gap, phase.gap)
			}
		}
	}
	p.on("/v1/", passOn)
	w.passTime(20 * time.Second) // includes the next retry
}

// testPageOutlastsFullServer gets a seat map and a seat from an overloaded server, without a second click.
func testPageOutlastsFullServer(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	w := p.openWithAveragePauses(visitor)
	p.expectSlowRetries(w, "/places", func() { w.clickOn(eventRow + " [data-do=book]") })
	w.click("Stalls, row B, seat 2, available")
	p.expectSlowRetries(w, "/orders/", func() { w.click("Book a seat") })

	w.has(1, bookingCard)
	p.expectEvent(concert, `"booked":1`)
	if _, keys := p.sentWrites(); keys != 1 {
		t.Errorf("one order has %d idempotency keys", keys)
	}
}

// testHeldOrderOutlastsFullServer turns away the read that comes before a change to an order.
func testHeldOrderOutlastsFullServer(_ *testing.T, p *consoleProxy) {
	w := p.openWithHeldOrder()
	p.expectSlowRetries(w, "/orders/", func() { w.clickOn(".order [data-do=confirmOrder]") })

	w.has(1, ticketCard)
	p.expectEvent(fridaySeminar, `"booked":1`)
}

func (p *consoleProxy) openWithHeldOrder() *window {
	p.putEvent(fridaySeminar, eventFields{"capacity": 1})
	w := p.openWithAveragePauses(visitor)
	w.clickOn(eventRow + " [data-do=collect]")
	w.has(1, ".order")
	return w
}

// fullServer is an overloaded front end, which asks for a retry after 4 s. The page adds a quarter to that on average.
var fullServer = rejectWithRetryAfter(http.StatusTooManyRequests, "rate_limited", 4)

// failSchedulePoll turns away the requests that match pattern, from the next poll on.
func (p *consoleProxy) failSchedulePoll(w *window, pattern string) {
	p.t.Helper()
	p.on(pattern, fullServer)
	awaitCacheExpiry()
	if polls := requestsTo(w.passTime(pollInterval), "/bookings"); len(polls) == 0 || polls[0].Status != http.StatusTooManyRequests {
		p.t.Fatalf("got %v, want a rejected poll of the schedule", polls)
	}
}

// testMergedHoldIsUnchanged books a hold that the page knows only from the response.
func testMergedHoldIsUnchanged(_ *testing.T, p *consoleProxy) {
	w := p.openWithHeldOrder()
	p.failSchedulePoll(w, "/bookings")
	p.on("/bookings", passOn)
	w.clickOn(".order [data-do=confirmOrder]")
	w.has(1, ticketCard)
}

// testNewOrderAfterFailedPoll starts an order after a poll of the customer's bookings has failed. The page reads them
// again first only if the change feed has reported a change to them.
func testNewOrderAfterFailedPoll(_ *testing.T, p *consoleProxy) {
	p.putEvent(fridaySeminar, eventFields{"capacity": 9, "seatsPerCustomer": 1})
	bystander := p.openWithAveragePauses("TORC:bystander")
	p.book("TORC:rival", fridaySeminar)
	p.failSchedulePoll(bystander, "GET .*bystander")
	bystander.clickOn(eventRow + " [data-do=collect]")
	bystander.has(1, ".order")

	// This customer has booked elsewhere. The page finds that booking, and sends no order.
	w := p.openWithAveragePauses(visitor)
	p.book(visitor, fridaySeminar)
	p.failSchedulePoll(w, "/bookings")
	p.on("/bookings", passOn)
	w.clickOn(eventRow + " [data-do=collect]")
	w.has(1, bookingCard)
	w.finishRequests()
	p.expectWrites(1) // the bystander's order
}

// testDoubtAfterFullServer loses a response just before the page would have stopped retrying. The retryPeriod must then
// start again.
func testDoubtAfterFullServer(t *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 5})
	w := p.openWithAveragePauses(visitor)
	p.on("POST", fullServer)
	w.clickOn(eventRow + " [data-do=book]")
	w.finishRequests()
	w.retryScript(`skip(590_000)`) // 10 s less than retryPeriod
	p.on("POST", afterApplying(dropConnection))
	w.passTime(30 * time.Second) // the first retry comes after 5 s

	const age = `Date.now() - JSON.parse(Object.entries(sessionStorage).find(([key]) => key.startsWith('dems-request'))[1]).since`
	if got := evaluate[float64](w, age); got < 20_000 || got > 30_000 {
		t.Errorf("the stored request is %.0f ms old, want the 25 s since the first lost response", got)
	}
	p.on("POST", passOn)
	if len(requestsTo(w.passTime(8*time.Second), "/bookings")) == 0 { // the longest pause between retries
		t.Fatal("the page has stopped retrying")
	}
	w.has(0, blockingNote)
	p.expectEvent(fridaySeminar, `"booked":1`)
}

// testCheckSharesTimeout checks that the read before an order and the order itself share one retryPeriod. The read
// fails for two phases of 270 s, which leaves one minute for the order.
func testCheckSharesTimeout(t *testing.T, p *consoleProxy) {
	w := p.openWithHeldOrder()
	const check = "GET .*/orders/"
	p.on("PUT", fullServer)
	p.on(check, answerHTML(http.StatusBadGateway))
	w.clickOn(".order [data-do=confirmOrder]")
	w.finishRequests()
	for i, fault := range []proxyFault{fullServer, answerHTML(http.StatusBadGateway), passOn} {
		p.on(check, fault)
		if len(requestsTo(w.passTime(10*time.Second), "/orders/")) == 0 {
			t.Fatalf("phase %d: the page has stopped retrying", i)
		}
		w.retryScript(`skip(260_000)`)
	}

	if _, keys := p.sentWrites(); keys != 2 {
		t.Errorf("got %d keys, want those of the hold and the booking", keys)
	}
	if late := requestsTo(w.passTime(10*time.Second), "/orders/"); len(late) > 0 {
		t.Errorf("after more than 10 minutes, the page requests %v", late)
	}
	w.has(1, "[data-do=unblockForm]")
}

// testFirstTouchHoldsBack presses a key on an idle page. That refreshes it, except during a Retry-After, and from 2
// minutes before sales open until 10 minutes after. The clock starts at 12:00, and sales open at 12:20.
func testFirstTouchHoldsBack(t *testing.T, p *consoleProxy) {
	p.putEvent(fridaySeminar, eventFields{"capacity": 1, "opens": time.Date(2033, 5, 15, 12, 20, 0, 0, time.Local).Format(time.RFC3339)})
	w := p.openWithAveragePauses(visitor)
	for _, test := range []struct {
		when      string
		fault     proxyFault
		refreshes bool
	}{
		{when: "long before sales open", fault: passOn, refreshes: true}, // 12:06
		{when: "during a Retry-After", fault: rejectWithRetryAfter(http.StatusTooManyRequests, "rate_limited", 10)},
		{when: "just before sales open", fault: passOn},          // 12:19
		{when: "after sales have opened", fault: passOn},         // 12:25
		{when: "after the rush", fault: passOn, refreshes: true}, // 12:31
	} {
		p.on("/v1/", test.fault)
		w.retryScript(`skip(360_000)`) // six minutes; a page is idle after five
		w.passTime(pollInterval)
		w.takeRequests()
		w.typeKeys("x")
		w.finishRequests()
		if got := w.takeRequests(); (len(got) > 0) != test.refreshes {
			t.Errorf("%s, a touch requests %v, want a refresh: %t", test.when, got, test.refreshes)
		}
	}
}
