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
	w := p.open("TORC0001", 1400)
	for i, fault := range []proxyFault{
		answerHTML(http.StatusGatewayTimeout),
		answerHTML(http.StatusOK),
		answerProblem(http.StatusInternalServerError, "internal"),
		dropConnection,
	} {
		day := time.Date(2033, time.May, 20+i, 0, 0, 0, 0, time.UTC)
		p.add("seminar/TORM"+day.Format("020106"), 5, 0)
		p.on("POST", afterApplying(fault))
		w.click(fmt.Sprintf("Book: Seminar, Toronto, %s, morning", day.Format("Mon 2 Jan")))
		w.shows("Waiting for confirmation.")
		w.hasOnScreen(".note")
		w.lacks("Nothing was changed")

		p.on("POST", passOn)
		w.shows("Done.")
		w.has(i+1, ".ticket")
		w.has(0, ".note.no")
		changes, keys := p.sent()
		if keys != i+1 || changes < 2*keys {
			t.Fatalf("%d bookings were sent %d times under %d keys", i+1, changes, keys)
		}
	}
}

// testPageStaysInDoubt follows a lost answer with "not applied", which is true only of the later attempts.
func testPageStaysInDoubt(t *testing.T, p *consoleProxy) {
	p.add("seminar/TORM200533", 5, 0)
	w := p.open("TORC0001", 1400)
	unavailable := answerProblem(http.StatusServiceUnavailable, "unavailable")

	p.on("POST", unavailable)
	w.click(bookFriday)
	w.shows("Not done yet.")
	w.advance(time.Minute)
	w.shows("The request failed. Nothing was changed.")

	p.on("POST", afterApplying(dropConnection))
	w.click(bookFriday)
	w.shows("Waiting for confirmation.")
	p.on("POST", unavailable)
	w.advance(9 * time.Minute)
	before, _ := p.sent()
	harness.Eventually(t, windowDeadline, "retries in the tenth minute", func() error {
		if now, _ := p.sent(); now < before+2 {
			return errors.New("there are none")
		}
		return nil
	})
	w.shows("Waiting for confirmation.")

	p.on("POST", passOn)
	w.shows("Done.")
	_, keys := p.sent()
	if keys != 2 {
		t.Errorf("two presses of Book have %d keys", keys)
	}
}

func testPageDoubleClick(_ *testing.T, p *consoleProxy) {
	p.add("seminar/TORM200533", 5, 0)
	w := p.open("TORC0001", 1400)

	release := p.delay("POST")
	w.doubleClick("[data-do=book]")
	release()
	w.shows("Yours")
	p.expectChanges(1)
	w.lacks("rejected")

	w.shows("Done.")
	w.doubleClick("[data-do=cancel]")
	w.shows("Cancel this booking?")
	p.expectChanges(1)
}

// testPageCustomerLoads fails each thing that the customer's view loads.
func testPageCustomerLoads(_ *testing.T, p *consoleProxy) {
	p.add("seminar/TORM200533", 1, 1)
	p.add("seminar/TORM210533", 5, 0)
	const identity, schedule, search = "/v1/identity", "GET /v1/customers", "available=true"
	for _, pattern := range []string{identity, schedule, search} {
		p.on(pattern, answerHTML(http.StatusServiceUnavailable))
	}

	w := p.open("MTLC0001", 1400)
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

	p.on("from=2033-05-15", dropConnection)
	w.shows("What you see may be out of date.")
	w.has(2, ".ev")

	release := p.delay("until=2033-06")
	w.fill("[name=month]", "2033-06")
	w.shows("Loading the events…")
	w.has(0, ".ev")
	w.lacks("no matching events")
	release()
	w.shows("There are no matching events in June 2033.")
}

func testPagePastDays(_ *testing.T, p *consoleProxy) {
	for _, event := range []string{"seminar/TORM140533", "seminar/TORM150533", "seminar/TORM150534"} {
		p.add(event, 5, 1)
	}

	w := p.open("TORC0001", 1400)
	w.until(`document.querySelector('.day').id === '2033-05-15'`)
	w.until(`[...document.querySelectorAll('.ticket > :first-child')].map((line) => line.innerText).join('|') ===
	  'Sun 15 May 2033, morning|Mon 15 May 2034, morning|Sat 14 May 2033, morning past'`)

	w.click("Show earlier days")
	w.has(3, ".ev")
	w.has(1, ".ev .tag")
	w.has(1, `[id="2033-05-14"] .tag`)
}

// testPageLongList looks back at a month that does not fit into one page.
func testPageLongList(_ *testing.T, p *consoleProxy) {
	for _, event := range []string{"seminar/TORM100519", "seminar/TORM110519", "seminar/TORM120519"} {
		p.add(event, 5, 0)
	}
	p.on("limit=1000", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "limit=1000", "limit=2", 1)
		frontEnd.ServeHTTP(w, r)
	})

	w := p.open("TORC0001", 1400)
	w.shows("There are no matching events coming up.")
	w.click("Go back to May 2019")
	w.has(2, ".ev")
	w.has(10, `.days [aria-label$="event"], .days [aria-label$="events"]`) // the 11th may go on
	w.has(1, `option[value="2019-05"]:checked`)

	w.click("Show later events")
	w.has(1, ".ev")
	w.has(1, `[id="2019-05-12"]`)
	w.click("Show earlier events")
	w.has(2, ".ev")
}

// testPageEmptyTypes shows that the filter lists only types with events, including those whose events are not on the page.
func testPageEmptyTypes(_ *testing.T, p *consoleProxy) {
	const options = `[...document.querySelectorAll('[name=eventType] option')].map(({value}) => value).sort().join()`
	p.raise()
	p.must("TORM0002", http.MethodPut, "/v1/types/drill", `{"label":"Drill"}`)
	p.must("TORM0002", http.MethodPut, "/v1/types/play", `{"label":"Play"}`)
	p.put("play/TOR:lear", eventFields{"date": "2033-06-03", "capacity": 5})
	p.add("seminar/TORM100519", 5, 0)

	w := p.open("TORC0001", 1400)
	w.has(1, ".ev")
	w.until(options + ` === ',play'`) // the page has all coming events
	w.fill("[name=month]", "2033-04")
	w.has(0, ".ev")
	w.until(options + ` === ',play,seminar'`)

	// A link leads to a past event. No setting closes its sales, so it can be booked.
	evaluate[string](w, `location.hash = '#events/seminar/TORM100519'`)
	w.has(1, `[id="2019-05-10"] .ev`)
	w.has(1, `[id="2019-05-10"] .ev [data-do=book]`)
}

// testPageNextUser changes the user in the middle of a swap that is being repeated.
func testPageNextUser(t *testing.T, p *consoleProxy) {
	p.add("seminar/TORM200533", 5, 1)
	p.add("seminar/TORM210533", 5, 0)
	w := p.open("TORM0001", 1400)
	w.click("Events")
	w.fill("#customer", "TORC0001")
	w.has(1, "[name=eventType] [value=seminar]")
	w.fill("[name=eventType]", "seminar")
	w.click("Swap Seminar, Toronto, Fri 20 May, morning")
	p.on("POST", dropConnection)
	w.click("Swap to this: Seminar, Toronto, Sat 21 May, morning")
	w.shows("Waiting for confirmation.")

	w.click("TORM0001 manager")
	w.click("Manage a city")
	w.click("Ottawa")
	w.click("Continue")
	w.shows("Ottawa, May 2033")
	w.click("Events")
	w.has(2, ".ev")
	w.has(0, ".swapbar, .ticket, .note")
	left := evaluate[string](w, `customer.value + document.querySelector('[name=eventType]').value`)
	if left != "" {
		t.Errorf("the fields still hold %q", left)
	}

	// While this booking is repeated, the swap would be repeated, too.
	p.on("POST", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if r.URL.Path != "/v1/customers/OTWC0001/bookings" {
			t.Errorf("the page still sends %s", r.URL.Path)
		}
		dropConnection(w, r, frontEnd)
	})
	w.fill("#customer", "OTWC0001")
	w.click(bookFriday)
	w.shows("Waiting for confirmation.")
	w.advance(10 * time.Minute)
	w.shows("We could not confirm whether that worked.")
}
