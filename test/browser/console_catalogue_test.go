//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

const (
	hamlet      = "play/TOR:hamlet-0520"
	nextHamlet  = "play/TOR:hamlet-0527"
	peterPan    = "play/TOR:peter-pan-0521"
	festival    = "play/TOR:festival"
	hamletLabel = "Hamlet, Toronto, Fri 20 May, 19:30"
)

var (
	// longCustomer and longEvent have the longest IDs that there are.
	longCustomer = "MTLC:auth0|Zoe:" + strings.Repeat("W", 54)
	longEvent    = "play/TOR:" + strings.Repeat("w", 64)
)

// stageTheatre adds a programme with own IDs and types, in which 24 May has 200 talks.
func (p *consoleProxy) stageTheatre() {
	p.t.Helper()
	p.raise()
	p.must("TORM0002", http.MethodPut, "/v1/types/play", `{"label":"Play"}`)
	p.must("TORM0002", http.MethodPut, "/v1/types/constructor", `{"label":"Builders' talk"}`)

	evening := func(title, date, venue string, capacity int) eventFields {
		return eventFields{"title": title, "date": date, "venue": venue, "capacity": capacity, "startTime": "19:30"}
	}
	p.put(hamlet, evening("Hamlet", "2033-05-20", "Main Stage", 2))
	p.put(longEvent, evening("The Importance of Being Earnest", "2033-05-20", "Studio", 80))
	p.put(peterPan, evening("Peter Pan", "2033-05-21", "Main Stage", 400))
	p.put(nextHamlet, evening("Hamlet", "2033-05-27", "Main Stage", 400))
	p.put(festival, eventFields{"title": "Fringe Festival", "capacity": 900, "date": "2033-04-29", "endDate": "2033-05-17"})
	for number := range 200 {
		p.put(fmt.Sprintf("constructor/TOR:talk-%d", number), eventFields{
			"title": fmt.Sprintf("Building Stages, Part %d", number), "capacity": 30, "date": "2033-05-24",
			"venue": fmt.Sprintf("Room %d", number%20), "startTime": fmt.Sprintf("%02d:00", 9+number/20),
		})
	}

	p.claim("TORC:alice", "bookings", hamlet)
	p.claim("TORC:Alice", "bookings", hamlet)
}

// scrollTo brings the first element that matches a selector to the top of the screen.
func (w *window) scrollTo(selector string) {
	w.t.Helper()
	evaluate[bool](w, fmt.Sprintf(`document.querySelector(%q).scrollIntoView(), true`, selector))
}

// testPageOwnCustomer takes a customer with an own ID through a theatre's programme.
func testPageOwnCustomer(t *testing.T, p *consoleProxy) {
	p.stageTheatre()
	w := p.open("", 1400)
	w.click("Choose a role")
	w.shows("Names are case-sensitive.")
	w.click("Montreal")
	w.fill("#number", strings.TrimPrefix(longCustomer, "MTLC:"))
	w.click("Continue")
	w.has(eventsOnPage, ".ev")
	w.has(1, fmt.Sprintf(`[id="2033-05-15"] [data-key=%q]`, festival))
	w.shows("Builders' talk")

	w.click("Next available: " + hamletLabel)
	w.click("Book Hamlet, Fri 27 May, 19:30") // not Peter Pan, which is sooner
	w.shows("1 of 3 allowed bookings outside Montreal used in May 2033")
	w.click("Join the waiting list: " + hamletLabel)
	w.has(1, ".waits li")
	p.claim(longCustomer, "holds", longEvent)
	w.clickOn(".holds [data-do=take]")
	w.has(2, ".ticket")

	p.must("", http.MethodPut, "/v1/settings", `{"monthlyLimit":1}`)
	w.clickOn(fmt.Sprintf("[data-do=book][value=%q]", peterPan))
	w.shows("You can book at most 1 event per month outside Montreal.\nSwap one of your bookings, or book in Montreal, where")
	w.shows("2 of 1 allowed bookings outside")
	p.must("", http.MethodPut, "/v1/settings", `{"monthlyLimit":0}`)
	w.shows("Events outside Montreal cannot be booked.")
	p.must("", http.MethodPut, "/v1/settings", `{"monthlyLimit":null}`)
	w.has(0, ".away")

	w.clickOn(fmt.Sprintf("[data-do=swap][value=%q]", nextHamlet))
	w.click("Swap to this: Fringe Festival, Toronto, Fri 29 Apr to Tue 17 May")
	w.shows("Fringe Festival\n\nFri 29 Apr 2033 to Tue 17 May 2033")

	// The new dates span the end of summer time.
	p.put(festival, eventFields{"date": "2033-11-05", "endDate": "2033-11-07", "startTime": "18:00", "endTime": "12:00"})
	p.must("TORM0002", http.MethodPut, "/v1/types/play", `{"label":"Drama"}`)
	w.shows("Your event has a new time.\nFringe Festival, Toronto. " +
		"Now: Sat 5 Nov 2033 to Mon 7 Nov 2033, 18:00–12:00. Previously: Fri 29 Apr 2033 to Tue 17 May 2033.")
	w.shows("Drama")
	w.has(1, ".news li")
	w.inspectLooks("theatre-news", "body")
	w.click("Got it")
	w.inspectLooks("theatre-events", `[id="2033-05-20"]`)

	w.catchFiles()
	w.clickOn(fmt.Sprintf("[data-do=calendar][value=%q]", festival))
	file := w.nextFile()
	for _, want := range []string{
		"DTSTART;TZID=America/Toronto:20331105T180000\r\nDTEND;TZID=America/Toronto:20331107T120000\r\n",
		"DTSTART:20331106T020000\r\nTZOFFSETFROM:-0400\r\nTZOFFSETTO:-0500\r\n",
	} {
		if !strings.Contains(file, want) {
			t.Errorf("the calendar file lacks %q:\n%s", want, file)
		}
	}

	p.must("TORM0002", http.MethodDelete, "/v1/events/"+longEvent+"?to="+url.QueryEscape("constructor/TOR:talk-7"), "")
	w.shows("From The Importance of Being Earnest, Toronto, Fri 20 May, 19:30 to Building Stages, Part 7, Toronto, Tue")
}

// testPageOwnManager adds, postpones and removes events with own IDs.
func testPageOwnManager(t *testing.T, p *consoleProxy) {
	p.stageTheatre()
	p.put(hamlet, eventFields{"capacity": 3})
	p.claim(longCustomer, "bookings", hamlet)
	p.claim(longCustomer, "bookings", longEvent)

	w := p.open("TORM:"+strings.Repeat("M", 64), 1400)
	w.has(17, fmt.Sprintf(".month [value=%q]", festival))
	w.shows("The Importance of Being Earnest")
	w.inspectLooks("theatre-month", `[data-key="2033-05-17"]`)
	w.click("All events on Tue 24 May")
	w.has(200, "[data-do=choose]")
	w.clickOn(`[value="constructor/TOR:talk-199"]`)
	w.shows("0 of 30 seats booked")
	w.shows("Builders' talk, TOR:talk-199")
	w.inspectLooks("theatre-day", `[data-key^="day "]`)

	w.click("Add an event")
	w.fill("#type", "play")
	w.fill("#name", " Macbeth-1 ")
	w.fill("#title", "Macbeth")
	w.fill("#endDate", "2033-05-25")
	w.hasOnScreen(".submit .main")
	w.inspectLooks("theatre-add", ".side")
	w.click("Add event")
	w.shows("Tue 24 May 2033 to Wed 25 May 2033")

	w.click("Edit details")
	w.do(chromedp.EmulateViewport(1400, 900))
	w.scrollTo("body")
	w.hasOnScreen("[data-key=save]")
	w.inspect("theatre-edit")
	w.fill("#date", "2033-06-01")
	w.until(`endDate.value === '2033-06-02'`)
	w.fill("#endDate", "2033-05-31")
	w.click("Save")
	w.has(1, "#endDate:invalid")
	w.fill("#endDate", "")
	w.click("Save")
	w.shows("Toronto, Wed 1 Jun 2033")
	w.shows("Previously: Tue 24 May 2033 to Wed 25 May 2033.")
	p.expectEvent("play/TOR:macbeth-1", `"date":"2033-06-01"`)

	w.click("Month")
	w.click("May 2033")
	w.clickOn(fmt.Sprintf("[value=%q]", hamlet))
	w.catchFiles()
	w.clickOn("[data-do=door]")
	file := w.nextFile()
	if !strings.Contains(file, "\r\n"+longCustomer+",TOR:hamlet-0520,play,Hamlet\r\n") {
		t.Errorf("the door list is\n%s", file)
	}

	w.click(removalStep)
	w.shows("3 to Hamlet, Fri 27 May, 19:30")
	w.has(1, fmt.Sprintf("#target [value=%q]", peterPan))
	w.fill("#target", peterPan)
	w.shows("3 to Peter Pan, Sat 21 May, 19:30 different title")
	w.click("Remove event (move 3, cancel 0)")
	w.inspectLooks("theatre-removal", "[data-key=people]")
	w.click("Remove event with 3 bookings")
	w.shows("3 bookings moved, 0 cancelled. Guests now have seats for “Peter Pan”.")

	// A short event is proposed its own title, although the cluster would choose Saturday's.
	p.add(friday, 5, 2)
	p.put(friday, eventFields{"title": "Pottery"})
	p.put(saturday, eventFields{"title": "Glass", "capacity": 5})
	p.put("seminar/TORM220533", eventFields{"title": "Pottery", "capacity": 5})
	w.clickOn(fmt.Sprintf("[value=%q]", friday))
	w.click(removalStep)
	w.shows("2 to Pottery, Sun 22 May, morning")

	w.click("Events")
	w.fill("#customer", " torc:Alice")
	w.shows("Bookings for TORC:Alice")
	w.has(1, ".ticket")

	vote := fmt.Sprintf(`{"op":"bookEvent","by":%q,"answer":"Booked","nodes":{}}`, longCustomer)
	p.on("GET /v1/votes", answerWith(http.StatusOK, "application/x-ndjson", vote+"\n"))
	w.resize(380, "dark")
	w.click("Cluster")
	w.shows(longCustomer + " books a seat")
	w.scrollTo(".tape")
	w.inspect("theatre-tape")
	w.clickOn(".me")
	w.shows("You are signed in as TORM:MMM")
	w.inspect("theatre-who")
}

// testPageTitlesAtLevel2 fills the target that a manager has agreed to, where no target can be named.
func testPageTitlesAtLevel2(t *testing.T, p *consoleProxy) {
	p.must("", http.MethodPost, "/v1/cluster/upgrade?to=2", "")
	p.add(friday, 5, 1)
	p.put(friday, eventFields{"title": "Hamlet"})
	p.put(saturday, eventFields{"title": "Hamlet", "capacity": 1})
	p.put("seminar/TORM220533", eventFields{"title": "Peter Pan", "capacity": 5})

	// The page learns the level without a request that is refused.
	p.on("GET /v1/(events|types|settings|registry)\\?", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		answer := httptest.NewRecorder()
		frontEnd.ServeHTTP(answer, r)
		if answer.Code >= 400 && r.Context().Err() == nil {
			t.Errorf("%s: %s", r.URL, answer.Body)
		}
		answerWith(answer.Code, "application/json", answer.Body.String())(w, r, nil)
	})

	w := p.open("TORM0001", 1400)
	w.clickOn(fmt.Sprintf("[value=%q]", friday))
	w.click(removalStep)
	w.shows("1 to Hamlet, Sat 21 May, morning")
	w.has(0, "#target")
	w.click("Remove event (move 1, cancel 0)")

	release := p.delay("GET .*/removal")
	p.claim("TORC0002", "bookings", saturday)
	w.click("Remove event with 1 booking")
	release()
	w.shows("Availability has changed, so guests would be moved to an event with a different title.")
	w.shows("1 to Peter Pan, Sun 22 May, morning different title")
	p.expectChanges(0)

	w.click("Remove event with 1 booking")
	w.shows("1 booking moved, 0 cancelled.")

	w.click("Events")
	w.fill("#customer", "MTLC0001")
	w.shows("0 of 3 allowed bookings outside Montreal")
}
