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

// openWithAveragePauses is openInVirtualTime without randomness. The programme is polled every 17.1 s.
func (p *consoleProxy) openWithAveragePauses(user string) *window {
	w := p.prepare(user, desk)
	w.addScript(virtualTime)
	w.addScript(`Math.random = () => 0.5;`)
	w.do(chromedp.Navigate(p.url + "/"))
	w.until(`document.querySelector('.ev :is(button, .shut)') !== null`)
	w.pass(0)
	return w
}

// testPlansArePreloaded puts three events on sale at once, and edits one of them after its plan was fetched.
func testPlansArePreloaded(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	opens := time.Date(2033, 5, 15, 12, 5, 0, 0, time.Local).Format(time.RFC3339)
	for _, event := range []string{"seminar/TOR:first", "seminar/TOR:second", "seminar/TOR:third"} {
		p.put(event, eventFields{"date": "2033-05-20", "plan": "TOR:main", "opens": opens})
	}
	w := p.openWithAveragePauses(visitor)
	expectPlans := func(when string, span time.Duration, want int) {
		t.Helper()
		if got := with(w.pass(span), "/plans/"); len(got) != want {
			t.Fatalf("%s, the page requests %v, want %d plans", when, got, want)
		}
	}

	expectPlans("before the random moment", 100*time.Second, 0)
	p.on("/plans/", dropConnection)
	expectPlans("halfway to the sale", 70*time.Second, 2)
	p.on("/plans/", passOn)
	expectPlans("after a failure", 60*time.Second, 2)
	p.put("seminar/TOR:first", eventFields{"title": "Renamed"})
	awaitPages()
	expectPlans("after an edit", 80*time.Second, 1)
}

// testResponsesAreMerged compares what the page makes of a response with what it shows after its next poll.
func testResponsesAreMerged(t *testing.T, p *consoleProxy) {
	p.stageHall([]dems.PlanRow{
		{Section: "Stalls", Row: "A", Places: "1-9", Category: "stalls"},
		{Section: "Circle", Row: "B", Places: "1-9", Category: "circle"},
	})
	p.put(concert, eventFields{"plan": "TOR:main", "venue": "Main hall"})
	for number, test := range []struct {
		name     string
		types    []string
		seats    []string
		button   string
		requests int
	}{
		{"best available", nil, nil, "main", 2},
		{"two categories", nil, []string{"Stalls, row A, seat 1", "Circle, row B, seat 5"}, "main", 1},
		{"apart, with types", []string{"Adult", "Child"}, []string{"Stalls, row A, seat 2", "Stalls, row A, seat 8"}, "main", 1},
		{"held", nil, []string{"Stalls, row A, seat 9", "Circle, row B, seat 9"}, "collect", 1},
	} {
		if test.types != nil {
			p.put(concert, eventFields{"ticketTypes": test.types})
			awaitPages()
		}
		w := p.openWithAveragePauses(fmt.Sprint("TORC:guest-", number))
		w.clickOn(".ev [data-do=book]")
		w.has(1, ".hall")
		for _, seat := range test.seats {
			w.clickOn(fmt.Sprintf(`.hall [aria-label^=%q]`, seat))
		}
		w.takeRequests()
		w.clickOn(fmt.Sprintf(".chooser .do :is(.%s, [data-key=%[1]s])", test.button))
		w.has(1, ".ticket, .order")
		w.pass(5 * time.Second)
		if got := w.takeRequests(); len(got) != test.requests {
			t.Errorf("%s: got %v, want %d requests", test.name, got, test.requests)
		}

		const shown = `document.querySelector('.two').innerText`
		w.awaitFrames()
		merged := evaluate[string](w, shown)
		awaitPages()
		if len(with(w.pass(13*time.Second), "/bookings")) != 1 {
			t.Errorf("%s: the next poll does not read the bookings", test.name)
		}
		w.awaitFrames()
		if read := evaluate[string](w, shown); merged != read {
			t.Errorf("%s: after the response, the page shows\n%s\nbut after a poll\n%s", test.name, merged, read)
		}
	}
}

// testOrderOvertakesPoll delivers a schedule from before an order after that order's response.
func testOrderOvertakesPoll(_ *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.put(concert, eventFields{"plan": "TOR:main"})
	p.put(friday, eventFields{"capacity": 1})
	w := p.openWithAveragePauses(visitor)
	w.clickOn(`.ev [data-do=book][value="` + concert + `"]`)
	w.click("Stalls, row B, seat 2, available")

	w.holdBackSchedule()
	p.claim(visitor, "bookings", friday)
	awaitPages()
	w.pass(18 * time.Second)
	w.until(`Boolean(window.deliverSchedule)`)
	w.click("Book a seat")
	const ticket = `.ticket[data-key="` + concert + `"]`
	w.has(1, ticket)

	w.until(`deliverSchedule(), true`)
	w.awaitFrames()
	w.has(1, ticket)
	w.pass(30 * time.Second)
	w.has(2, ".ticket")
}

// holdBackSchedule keeps the next schedule from the page until deliverSchedule is called.
func (w *window) holdBackSchedule() {
	w.until(`((send) => window.fetch = async (url, init) => {
	  const response = await send(url, init);
	  if (String(url).includes('/bookings') && !window.deliverSchedule) {
	    await new Promise((resolve) => window.deliverSchedule = resolve);
	  }
	  return response;
	})(fetch), true`)
}

// expectPatience turns all requests away in each way for 70 s. Those with part in their URL must go on, but slowly.
func (p *consoleProxy) expectPatience(w *window, part string, begin func()) {
	p.t.Helper()
	for i, phase := range []struct {
		fault proxyFault
		gap   float64 // the least, in milliseconds
	}{
		{turnAway(http.StatusServiceUnavailable, "unavailable", 20), 20_000},
		{turnAway(http.StatusTooManyRequests, "rate_limited", 20), 20_000},
		{dropConnection, 4000},
	} {
		p.on("/v1/", phase.fault)
		w.takeRequests()
		if i == 0 {
			begin()
		}
		w.pass(70 * time.Second)
		attempts := with(w.takeRequests(), part)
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
	w.pass(20 * time.Second)
}

// testPageOutlastsFullServer gets its map and its seat without a second click.
func testPageOutlastsFullServer(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.put(concert, eventFields{"plan": "TOR:main"})
	w := p.openWithAveragePauses(visitor)
	p.expectPatience(w, "/places", func() { w.clickOn(".ev [data-do=book]") })
	w.click("Stalls, row B, seat 2, available")
	p.expectPatience(w, "/orders/", func() { w.click("Book a seat") })

	w.has(1, ".ticket")
	p.expectEvent(concert, `"booked":1`)
	if _, keys := p.sent(); keys != 1 {
		t.Errorf("one order has %d keys", keys)
	}
}

// testHeldOrderOutlastsFullServer turns away the read that comes before a change to an order.
func testHeldOrderOutlastsFullServer(_ *testing.T, p *consoleProxy) {
	w := p.openWithHeldOrder()
	p.expectPatience(w, "/orders/", func() { w.clickOn(".order [data-do=confirmOrder]") })

	w.has(1, ".pass")
	p.expectEvent(friday, `"booked":1`)
}

func (p *consoleProxy) openWithHeldOrder() *window {
	p.raise()
	p.put(friday, eventFields{"capacity": 1})
	w := p.openWithAveragePauses(visitor)
	w.clickOn(".ev [data-do=collect]")
	w.has(1, ".order")
	return w
}

var fullServer = turnAway(http.StatusTooManyRequests, "rate_limited", 4)

// failSchedulePoll turns away the requests that match pattern, from the next poll on.
func (p *consoleProxy) failSchedulePoll(w *window, pattern string) {
	p.t.Helper()
	p.on(pattern, fullServer)
	awaitPages()
	if polls := with(w.pass(18*time.Second), "/bookings"); len(polls) == 0 || polls[0].Status != http.StatusTooManyRequests {
		p.t.Fatalf("got %v, want a rejected poll of the schedule", polls)
	}
}

// testMergedHoldIsUnchanged books a hold that the page knows only from the response.
func testMergedHoldIsUnchanged(_ *testing.T, p *consoleProxy) {
	w := p.openWithHeldOrder()
	p.failSchedulePoll(w, "/bookings")
	p.on("/bookings", passOn)
	w.clickOn(".order [data-do=confirmOrder]")
	w.has(1, ".pass")
}

// testNewOrderAfterFailedPoll waits for the schedule only if the change feed has reported a change to it.
func testNewOrderAfterFailedPoll(_ *testing.T, p *consoleProxy) {
	p.raise()
	p.put(friday, eventFields{"capacity": 9, "seatsPerCustomer": 1})
	bystander := p.openWithAveragePauses("TORC:bystander")
	p.claim("TORC:rival", "bookings", friday)
	p.failSchedulePoll(bystander, "GET .*bystander")
	bystander.clickOn(".ev [data-do=collect]")
	bystander.has(1, ".order")

	w := p.openWithAveragePauses(visitor)
	p.claim(visitor, "bookings", friday)
	p.failSchedulePoll(w, "/bookings")
	p.on("/bookings", passOn)
	w.clickOn(".ev [data-do=collect]")
	w.has(1, ".ticket")
	w.pass(0)
	p.expectChanges(1)
}

// testDoubtAfterFullServer loses a response just before the page would have stopped retrying.
func testDoubtAfterFullServer(t *testing.T, p *consoleProxy) {
	p.raise()
	p.add(friday, 5, 0)
	w := p.openWithAveragePauses(visitor)
	p.on("POST", fullServer)
	w.clickOn(".ev [data-do=book]")
	w.pass(0)
	w.until(`skip(590_000), true`)
	p.on("POST", afterApplying(dropConnection))
	w.pass(30 * time.Second)

	const age = `Date.now() - JSON.parse(Object.entries(sessionStorage).find(([key]) => key.startsWith('dems-request'))[1]).since`
	if got := evaluate[float64](w, age); got < 20_000 || got > 30_000 {
		t.Errorf("the journal's entry is %.0f ms old, want the 25 s since the first lost response", got)
	}
	p.on("POST", passOn)
	if len(with(w.pass(8*time.Second), "/bookings")) == 0 {
		t.Fatal("the page has stopped retrying")
	}
	w.has(0, ".note.blocks")
	p.expectEvent(friday, `"booked":1`)
}

// testCheckSharesTimeout spends nine minutes on the read before an order, which leaves one for the order.
func testCheckSharesTimeout(t *testing.T, p *consoleProxy) {
	w := p.openWithHeldOrder()
	const check = "GET .*/orders/"
	p.on("PUT", fullServer)
	p.on(check, answerHTML(http.StatusBadGateway))
	w.clickOn(".order [data-do=confirmOrder]")
	w.pass(0)
	for i, fault := range []proxyFault{fullServer, answerHTML(http.StatusBadGateway), passOn} {
		p.on(check, fault)
		if len(with(w.pass(10*time.Second), "/orders/")) == 0 {
			t.Fatalf("phase %d: the page has stopped retrying", i)
		}
		w.until(`skip(260_000), true`)
	}

	if _, keys := p.sent(); keys != 2 {
		t.Errorf("got %d keys, want those of the hold and the booking", keys)
	}
	if late := with(w.pass(10*time.Second), "/orders/"); len(late) > 0 {
		t.Errorf("after more than 10 minutes, the page requests %v", late)
	}
	w.has(1, `[data-key="note outcome"][role=alert]`)
}

// testFirstTouchHoldsBack touches an idle page shortly after a poll.
func testFirstTouchHoldsBack(t *testing.T, p *consoleProxy) {
	p.raise()
	p.put(friday, eventFields{"capacity": 1, "opens": time.Date(2033, 5, 15, 12, 20, 0, 0, time.Local).Format(time.RFC3339)})
	w := p.openWithAveragePauses(visitor)
	for _, test := range []struct {
		when      string
		fault     proxyFault
		refreshes bool
	}{
		{"long before sales open", passOn, true},
		{"during a Retry-After", turnAway(http.StatusTooManyRequests, "rate_limited", 10), false},
		{"just before sales open", passOn, false},
		{"after sales have opened", passOn, false},
		{"after the rush", passOn, true},
	} {
		p.on("/v1/", test.fault)
		w.until(`skip(360_000), true`)
		w.pass(18 * time.Second)
		w.takeRequests()
		w.typeKeys("x")
		w.pass(0)
		if got := w.takeRequests(); (len(got) > 0) != test.refreshes {
			t.Errorf("%s, a touch requests %v, want a refresh: %t", test.when, got, test.refreshes)
		}
	}
}
