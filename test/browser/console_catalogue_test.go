//go:build linux

package browser

import (
	"fmt"
	"net/http"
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
	// longCustomer and longEvent have the longest possible IDs, with 64 characters after the first colon.
	longCustomer = "MTLC:auth0|Zoe:" + strings.Repeat("W", 54)
	longEvent    = "play/TOR:" + strings.Repeat("w", 64)
)

// stageTheatre adds a programme with custom IDs and types, in which 24 May has 200 talks.
func (p *consoleProxy) stageTheatre() {
	p.t.Helper()
	p.mustSend("TORM0002", http.MethodPut, "/v1/types/play", `{"label":"Play"}`)
	// Every JavaScript object has a property "constructor", which the page must not mistake for this type.
	p.mustSend("TORM0002", http.MethodPut, "/v1/types/constructor", `{"label":"Builders' talk"}`)

	evening := func(title, date, venue string, capacity int) eventFields {
		return eventFields{"title": title, "date": date, "venue": venue, "capacity": capacity, "startTime": "19:30"}
	}
	p.putEvent(hamlet, evening("Hamlet", "2033-05-20", "Main Stage", 2))
	p.putEvent(longEvent, evening("The Importance of Being Earnest", "2033-05-20", "Studio", 80))
	p.putEvent(peterPan, evening("Peter Pan", "2033-05-21", "Main Stage", 400))
	p.putEvent(nextHamlet, evening("Hamlet", "2033-05-27", "Main Stage", 400))
	p.putEvent(festival, eventFields{"title": "Fringe Festival", "capacity": 900, "date": "2033-04-29", "endDate": "2033-05-17"})
	for number := range 200 {
		p.putEvent(fmt.Sprintf("constructor/TOR:talk-%d", number), eventFields{
			"title": fmt.Sprintf("Building Stages, Part %d", number), "capacity": 30, "date": "2033-05-24",
			"venue": fmt.Sprintf("Room %d", number%20), "startTime": fmt.Sprintf("%02d:00", 9+number/20),
		})
	}

	// IDs are case-sensitive, so these are two customers, and Hamlet is sold out.
	p.book("TORC:alice", hamlet)
	p.book("TORC:Alice", hamlet)
}

// scrollTo brings the first element that matches a selector to the top of the screen.
func (w *window) scrollTo(selector string) {
	w.t.Helper()
	w.runScript(fmt.Sprintf(`document.querySelector(%q).scrollIntoView()`, selector))
}

// testPageCustomerWithCustomID takes a customer with a custom ID through a theatre's programme.
func testPageCustomerWithCustomID(t *testing.T, p *consoleProxy) {
	p.stageTheatre()
	w := p.open(noUser, desktopWidth)
	w.click("Choose a role")
	w.shows("Names are case-sensitive.")
	w.click("Montreal")
	w.fill("#number", strings.TrimPrefix(longCustomer, "MTLC:"))
	w.click("Continue")
	w.has(eventsOnPage, eventRow)
	w.has(1, fmt.Sprintf(`[id="2033-05-15"] [data-key=%q]`, festival)) // it began earlier, and is listed under today
	w.shows("Builders' talk")

	w.click("Next available: " + hamletLabel)
	w.click("Book Hamlet, Fri 27 May, 19:30") // not Peter Pan, which is sooner
	w.shows("1 of 3 allowed bookings outside Montreal used in May 2033")
	w.click("Join the waiting list: " + hamletLabel)
	w.has(1, ".waits li")
	p.hold(longCustomer, longEvent)
	w.clickOn(".holds [data-do=take]")
	w.has(2, bookingCard)

	p.mustSend(noUser, http.MethodPut, "/v1/settings", `{"monthlyLimit":1}`)
	w.clickOn(fmt.Sprintf("[data-do=book][value=%q]", peterPan))
	w.shows("You can book at most 1 event per month outside Montreal.\nSwap one of your bookings, or book in Montreal, where")
	w.shows("2 of 1 allowed bookings outside")
	p.mustSend(noUser, http.MethodPut, "/v1/settings", `{"monthlyLimit":0}`)
	w.shows("Events outside Montreal cannot be booked.")
	p.mustSend(noUser, http.MethodPut, "/v1/settings", `{"monthlyLimit":null}`)
	w.has(0, monthlyLimitNote)

	w.clickOn(fmt.Sprintf("[data-do=swap][value=%q]", nextHamlet))
	w.click("Swap to this: Fringe Festival, Toronto, Fri 29 Apr to Tue 17 May")
	w.shows("Fringe Festival\n\nFri 29 Apr 2033 to Tue 17 May 2033")

	// The new dates span the end of summer time.
	p.putEvent(festival, eventFields{"date": "2033-11-05", "endDate": "2033-11-07", "startTime": "18:00", "endTime": "12:00"})
	p.mustSend("TORM0002", http.MethodPut, "/v1/types/play", `{"label":"Drama"}`)
	w.shows("Your event has a new time.\nFringe Festival, Toronto. " +
		"Now: Sat 5 Nov 2033, 18:00 to Mon 7 Nov 2033, 12:00. Previously: Fri 29 Apr 2033 to Tue 17 May 2033.")
	w.shows("Drama")
	w.has(1, customerNotice)
	w.auditLayouts("theatre-news", "body")
	w.click("Got it")
	w.auditLayouts("theatre-events", `[id="2033-05-20"]`)

	w.captureDownloads()
	w.clickOn(fmt.Sprintf("[data-do=calendar][value=%q]", festival))
	file := w.nextDownload()
	for _, want := range []string{
		"DTSTART;TZID=America/Toronto:20331105T180000\r\nDTEND;TZID=America/Toronto:20331107T120000\r\n",
		"DTSTART:20331106T020000\r\nTZOFFSETFROM:-0400\r\nTZOFFSETTO:-0500\r\n",
	} {
		if !strings.Contains(file, want) {
			t.Errorf("the calendar file lacks %q:\n%s", want, file)
		}
	}

	p.mustSend("TORM0002", http.MethodDelete, "/v1/events/"+longEvent+"?to="+url.QueryEscape("constructor/TOR:talk-7"), "")
	w.shows("From The Importance of Being Earnest, Toronto, Fri 20 May, 19:30 to Building Stages, Part 7, Toronto, Tue")
}

// testPageManagerWithCustomIDs adds, postpones and removes events with custom IDs.
func testPageManagerWithCustomIDs(t *testing.T, p *consoleProxy) {
	p.stageTheatre()
	p.putEvent(hamlet, eventFields{"capacity": 3})
	p.book(longCustomer, hamlet)
	p.book(longCustomer, longEvent)

	w := p.open("TORM:"+strings.Repeat("M", 64), desktopWidth)
	w.has(17, fmt.Sprintf(".month [value=%q]", festival)) // once for each day from 1 to 17 May
	w.shows("The Importance of Being Earnest")
	w.auditLayouts("theatre-month", `[data-key="2033-05-17"]`)
	w.click("All events on Tue 24 May")
	w.has(200, "[data-do=choose]")
	w.clickOn(`[value="constructor/TOR:talk-199"]`)
	w.shows("0 of 30 seats booked")
	w.shows("Builders' talk, TOR:talk-199")
	w.auditLayouts("theatre-day", `[data-key^="day "]`)

	w.click("Add an event")
	w.fill("#type", "play")
	w.unfold(eventIDFold)
	w.fill("#name", " Macbeth-1 ")
	w.fill("#title", "Macbeth")
	w.fill("#endDate", "2033-05-25")
	w.hasOnScreen(".submit .main")
	w.auditLayouts("theatre-add", ".side")
	w.click("Add event")
	w.shows("Tue 24 May 2033 to Wed 25 May 2033")

	w.click("Edit details")
	w.do(chromedp.EmulateViewport(desktopWidth, 900))
	w.scrollTo("body")
	w.hasOnScreen("[data-key=save]")
	w.auditView("theatre-edit")
	w.fill("#date", "2033-06-01")
	w.waitUntil(`endDate.value === '2033-06-02'`) // the end moves with the start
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
	w.captureDownloads()
	w.clickOn(doorListButton)
	file := w.nextTableText()
	if !strings.Contains(file, "\n"+longCustomer+",TOR:hamlet-0520,play,Hamlet\n") {
		t.Errorf("the door list is\n%s", file)
	}

	w.click(removeEventButton)
	w.moveBookingsTo(clustersChoice)
	w.shows("3 to Hamlet, Fri 27 May, 19:30")
	w.has(1, fmt.Sprintf("#target [value=%q]", peterPan))
	w.fill("#target", peterPan)
	w.shows("3 to Peter Pan, Sat 21 May, 19:30 different title")
	w.click("Remove event (move 3, cancel 0)")
	w.auditLayouts("theatre-removal", "[data-key=people]")
	w.click("Remove event with 3 bookings")
	w.shows("3 bookings moved, 0 cancelled. Guests now have seats for “Peter Pan”.")
	w.has(3, "[data-key=refunds] tbody tr")
	w.auditLayouts("theatre-moved", ".side")

	// For an event with a short ID, too, the manager can choose the next one with the same title. The cluster by
	// itself would choose Saturday's.
	p.addEvent(fridaySeminar, seatCounts{capacity: 5, booked: 2})
	p.putEvent(fridaySeminar, eventFields{"title": "Pottery"})
	p.putEvent(saturdaySeminar, eventFields{"title": "Glass", "capacity": 5})
	p.putEvent("seminar/TORM220533", eventFields{"title": "Pottery", "capacity": 5})
	w.clickOn(fmt.Sprintf("[value=%q]", fridaySeminar))
	w.click(removeEventButton)
	w.moveBookingsTo("seminar/TORM220533")
	w.shows("2 to Pottery, Sun 22 May, morning")

	w.click("Events")
	w.fill("#customer", " torc:Alice")
	w.shows("Bookings for TORC:Alice")
	w.has(1, bookingCard)

	// The longest IDs must also fit into the operator's list of requests (.tape), and into the account view.
	vote := fmt.Sprintf(`{"op":"bookEvent","by":%q,"answer":"Booked","nodes":{}}`, longCustomer)
	p.on("GET /v1/votes", answerWith(http.StatusOK, "application/x-ndjson", vote+"\n"))
	w.resize(phoneWidth, "dark")
	w.click("Cluster")
	w.shows(longCustomer + " books a seat")
	w.scrollTo(".tape")
	w.auditView("theatre-tape")
	w.clickOn(accountLink)
	w.shows("You are signed in as TORM:MMM")
	w.auditView("theatre-who")
}

// testPageRechecksTitles removes an event, and lets the cluster choose the event that guests move to.
// The one in the preview sells out just before the manager confirms, so the page has to ask again.
func testPageRechecksTitles(_ *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 5, booked: 1})
	p.putEvent(fridaySeminar, eventFields{"title": "Hamlet"})
	p.putEvent(saturdaySeminar, eventFields{"title": "Hamlet", "capacity": 1})
	p.putEvent("seminar/TORM220533", eventFields{"title": "Peter Pan", "capacity": 5})

	w := p.open("TORM0001", desktopWidth)
	w.clickOn(fmt.Sprintf("[value=%q]", fridaySeminar))
	w.click(removeEventButton)
	w.moveBookingsTo(clustersChoice)
	w.shows("1 to Hamlet, Sat 21 May, morning")
	w.click("Remove event (move 1, cancel 0)")

	release := p.delay("GET .*/removal")
	p.book("TORC0002", saturdaySeminar)
	w.click("Remove event with 1 booking")
	release()
	w.shows("Availability has changed, so guests would be moved to an event with a different title.")
	w.shows("1 to Peter Pan, Sun 22 May, morning different title")
	p.expectWrites(0)

	w.click("Remove event with 1 booking")
	w.shows("1 booking moved, 0 cancelled.")

	w.click("Events")
	w.fill("#customer", "MTLC0001")
	w.shows("0 of 3 allowed bookings outside Montreal")
}
