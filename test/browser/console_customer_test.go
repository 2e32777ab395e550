//go:build linux

package browser

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
)

const bookFriday = "Book: Seminar, Toronto, Fri 20 May, morning"

// testPageLosesAnswers makes bookings whose answers do not arrive.
func testPageLosesAnswers(t *testing.T, p *consoleProxy) {
	w := p.open("TORC0001", desktopWidth)
	for i, fault := range []proxyFault{
		answerHTML(http.StatusGatewayTimeout),
		answerHTML(http.StatusOK),
		answerProblem(http.StatusInternalServerError, "internal"),
		dropConnection,
	} {
		day := time.Date(2033, time.May, 20+i, 0, 0, 0, 0, time.UTC)
		p.addEvent("seminar/TORM"+day.Format("020106"), seatCounts{capacity: 5}) // DDMMYY
		p.on("POST", afterApplying(fault))
		w.click(fmt.Sprintf("Book: Seminar, Toronto, %s, morning", day.Format("Mon 2 Jan")))
		w.shows("Waiting for confirmation.")
		w.hasOnScreen(".note")
		w.lacks("Nothing was changed")

		p.on("POST", passOn)
		w.shows("Done.")
		w.has(i+1, bookingCard)
		w.has(0, failureNote)
		writes, keys := p.sentWrites()
		if keys != i+1 || writes < 2*keys { // each booking has one idempotency key, and at least one retry
			t.Fatalf("%d bookings were sent %d times under %d idempotency keys", i+1, writes, keys)
		}
	}
}

// testPageStaysInDoubt loses the response to a booking, and rejects its retries as unavailable. That says nothing about
// the first attempt, so the page must keep retrying for ten minutes.
func testPageStaysInDoubt(t *testing.T, p *consoleProxy) {
	p.addEvent("seminar/TORM200533", seatCounts{capacity: 5})
	w := p.open("TORC0001", desktopWidth)
	unavailable := answerProblem(http.StatusServiceUnavailable, "unavailable")

	// For comparison: if no response was lost, the page gives up after one minute.
	p.on("POST", unavailable)
	w.click(bookFriday)
	w.shows("Not confirmed yet.")
	w.advanceClock(time.Minute)
	w.click("Unblock the form")

	p.on("POST", afterApplying(dropConnection))
	w.click(bookFriday)
	w.shows("Waiting for confirmation.")
	p.on("POST", unavailable)
	w.advanceClock(9 * time.Minute)
	before, _ := p.sentWrites()
	harness.Eventually(t, windowDeadline, "retries in the tenth minute", func() error {
		if now, _ := p.sentWrites(); now < before+2 { // the first of these may have been sent before the clock moved
			return errors.New("there are none")
		}
		return nil
	})
	w.shows("Waiting for confirmation.")

	p.on("POST", passOn)
	w.shows("Done.")
	_, keys := p.sentWrites()
	if keys != 2 {
		t.Errorf("two presses of Book have %d idempotency keys", keys)
	}
}

// testPageDoubleClick checks that a double click books once, and doesn't confirm the question that it opens.
func testPageDoubleClick(_ *testing.T, p *consoleProxy) {
	p.addEvent("seminar/TORM200533", seatCounts{capacity: 5})
	w := p.open("TORC0001", desktopWidth)

	release := p.delay("POST")
	w.doubleClick("[data-do=book]")
	release()
	w.shows("Yours")
	p.expectWrites(1)
	w.lacks("rejected")

	w.shows("Done.")
	w.doubleClick("[data-do=cancel]")
	w.shows("Cancel this booking?")
	p.expectWrites(1)
}

// testPageCustomerLoads fails each thing that the customer's view loads.
func testPageCustomerLoads(_ *testing.T, p *consoleProxy) {
	p.addEvent("seminar/TORM200533", seatCounts{capacity: 1, booked: 1})
	p.addEvent("seminar/TORM210533", seatCounts{capacity: 5})
	const identity, schedule, search = "/v1/identity", "GET /v1/customers", "available=true"
	for _, pattern := range []string{identity, schedule, search} {
		p.on(pattern, answerHTML(http.StatusServiceUnavailable))
	}

	w := p.open("MTLC0001", desktopWidth)
	w.shows("Could not load the console.")
	p.on(identity, passOn)
	w.shows("Could not load the bookings.")
	w.lacks("0 of 3 allowed bookings outside")
	p.on(schedule, passOn)
	w.shows("0 of 3 allowed bookings outside")

	w.click("Next available: Seminar, Toronto, Fri 20 May, morning")
	w.shows("Could not search for the next available event.")
	p.on(search, passOn)
	w.click("Book Sat 21 May, morning")
	w.shows("1 of 3 allowed bookings outside")

	p.on("from=2033-05-15", dropConnection) // the poll for the events from today on
	w.shows("What you see may be out of date.")
	w.has(2, eventRow)

	release := p.delay("until=2033-06")
	w.fill("[name=month]", "2033-06")
	w.shows("Loading the events…")
	w.has(0, eventRow)
	w.lacks("no matching events")
	release()
	w.shows("There are no matching events in June 2033.")
}

// testPagePastDays has bookings for yesterday, today and next year. Yesterday's is listed last and tagged as past, and
// the programme hides its day at first.
func testPagePastDays(_ *testing.T, p *consoleProxy) {
	for _, event := range []string{"seminar/TORM140533", "seminar/TORM150533", "seminar/TORM150534"} {
		p.addEvent(event, seatCounts{capacity: 5, booked: 1})
	}

	w := p.open("TORC0001", desktopWidth)
	w.waitUntil(`document.querySelector('.day').id === '2033-05-15'`)
	w.waitUntil(`[...document.querySelectorAll('.ticket > :first-child')].map((line) => line.innerText).join('|') ===
	  'Sun 15 May 2033, morning|Mon 15 May 2034, morning|Sat 14 May 2033, morning past'`)

	w.click("Show earlier days")
	w.has(3, eventRow)
	w.has(1, eventRow+" .tag")
	w.has(1, `[id="2033-05-14"] .tag`)
}

// testPageLongList looks back at a month that does not fit into one page, because the proxy limits pages to two events.
func testPageLongList(_ *testing.T, p *consoleProxy) {
	for _, event := range []string{"seminar/TORM100519", "seminar/TORM110519", "seminar/TORM120519"} {
		p.addEvent(event, seatCounts{capacity: 5})
	}
	p.on("limit=100(&|$)", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "limit=100", "limit=2", 1)
		frontEnd.ServeHTTP(w, r)
	})

	w := p.open("TORC0001", desktopWidth)
	w.shows("There are no matching events coming up.")
	w.click("Go back to May 2019")
	w.has(2, eventRow)
	// Only 1 to 10 May are labelled with their number of events. The 11th may have more on the next page.
	w.has(10, `.days [aria-label$="event"], .days [aria-label$="events"]`)
	w.has(1, `option[value="2019-05"]:checked`)

	w.click("Show later events")
	w.has(1, eventRow)
	w.has(1, `[id="2019-05-12"]`)
	w.click("Show earlier events")
	w.has(2, eventRow)
}

// testPageEmptyTypes shows that the filter lists only types with events, including those whose events are not on the page.
func testPageEmptyTypes(_ *testing.T, p *consoleProxy) {
	const options = `[...document.querySelectorAll('[name=eventType] option')].map(({value}) => value).sort().join()`
	p.mustSend("TORM0002", http.MethodPut, "/v1/types/drill", `{"label":"Drill"}`)
	p.mustSend("TORM0002", http.MethodPut, "/v1/types/play", `{"label":"Play"}`)
	p.putEvent("play/TOR:lear", eventFields{"date": "2033-06-03", "capacity": 5})
	p.addEvent("seminar/TORM100519", seatCounts{capacity: 5})

	w := p.open("TORC0001", desktopWidth)
	w.has(1, eventRow)
	w.waitUntil(options + ` === ',play'`) // "all types" has an empty value, and no seminar is coming up
	w.fill("[name=month]", "2033-04")
	w.has(0, eventRow)
	w.waitUntil(options + ` === ',play,seminar'`)

	// A link leads to a past event. No setting closes its sales, so it can be booked.
	w.runScript(`location.hash = '#events/seminar/TORM100519'`)
	w.showsIn(".event header", "10 May 2019")
	w.has(1, ".event [data-do=book]")
}

// testPageNextUser changes the user in the middle of a swap that is being retried.
func testPageNextUser(t *testing.T, p *consoleProxy) {
	p.addEvent("seminar/TORM200533", seatCounts{capacity: 5, booked: 1})
	p.addEvent("seminar/TORM210533", seatCounts{capacity: 5})
	w := p.open("TORM0001", desktopWidth)
	w.click("Events")
	w.fill("#customer", "TORC0001")
	w.has(1, "[name=eventType] [value=seminar]")
	w.fill("[name=eventType]", "seminar")
	w.click("Swap Seminar, Toronto, Fri 20 May, morning")
	p.on("POST /v1/customers/", dropConnection)
	w.click("Swap to this: Seminar, Toronto, Sat 21 May, morning")
	w.shows("Waiting for confirmation.")

	w.click("TORM0001 manager")
	w.click("Manage a city")
	w.click("Ottawa")
	w.click("Continue")
	w.shows("Ottawa, May 2033")
	w.click("Events")
	w.has(2, eventRow)
	w.has(0, ".swapbar, .ticket, .note")
	left := evaluate[string](w, `customer.value + document.querySelector('[name=eventType]').value`)
	if left != "" {
		t.Errorf("the fields still hold %q", left)
	}

	// Let a booking of the new user run through all its retries. The previous user's swap must not be sent meanwhile.
	p.on("POST /v1/customers/", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if r.URL.Path != "/v1/customers/OTWC0001/bookings" {
			t.Errorf("the page still sends %s", r.URL.Path)
		}
		dropConnection(w, r, frontEnd)
	})
	w.fill("#customer", "OTWC0001")
	w.click(bookFriday)
	w.shows("Waiting for confirmation.")
	w.advanceClock(retryPeriod)
	w.shows("We could not confirm whether that worked.")
}
