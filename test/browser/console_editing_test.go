//go:build linux

package browser

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/internal/importing/sheet"
	"dems/test/internal/harness"
)

// expectEvent checks that the JSON of an event has some texts.
func (p *consoleProxy) expectEvent(event string, texts ...string) {
	p.t.Helper()
	answer := p.mustSend("TORM0002", http.MethodGet, "/v1/events/"+event, "")
	for _, text := range texts {
		if !strings.Contains(answer, text) {
			p.t.Errorf("%s lacks %s", answer, text)
		}
	}
}

// testPageColleagueEdits changes an event while a manager edits it.
func testPageColleagueEdits(_ *testing.T, p *consoleProxy) {
	p.putEvent(fridaySeminar, eventFields{"capacity": 5, "title": "Pottery", "venue": "Shed", "description": "\nOne\r\ntwo",
		"startTime": "09:00", "closes": "2099-01-01T12:00:30Z"})

	w := p.open("TORM0001", desktopWidth)
	w.clickOn("[data-do=choose]")
	w.click("Edit details")
	w.fill("#title", strings.Repeat("x", 201)) // one more than a title may have
	w.click("Save")
	w.has(1, "#title:invalid")
	p.expectWrites(0)

	w.fill("#title", "Mine")
	w.fill("#startTime", "")
	w.fill("#venue", "Typed and undone")
	w.fill("#venue", "Shed")
	p.putEvent(fridaySeminar, eventFields{"capacity": 9, "title": "Theirs", "venue": "Barn"})
	w.shows("0 of 9 seats booked")
	w.doubleClick("[data-key=save]")
	w.shows("Title: from “Pottery” to “Theirs”")
	w.shows("Venue: from “Shed” to “Barn”")
	w.waitUntil(`['seats', 'title', 'venue'].map((id) => document.getElementById(id).value).join() === '9,Mine,Barn'`)
	w.hasOnScreen("[data-do=confirm]")
	p.expectWrites(1)
	p.expectEvent(fridaySeminar, `"title":"Theirs"`)

	// The retry of a save that was applied must not look like a conflict with a colleague.
	p.on("PUT", afterApplying(dropConnection))
	w.clickOn("[data-do=confirm]")
	w.shows("Waiting for confirmation.")
	p.on("PUT", passOn)
	w.shows("Event saved.")
	// The start time is gone. Untouched fields keep what the form can't show: exact line breaks, and the seconds of
	// closes.
	p.expectEvent(fridaySeminar, `"capacity":9`, `"title":"Mine","venue":"Barn","description":"\nOne\r\ntwo","closes"`, ":30Z")

	w.fill("#seats", "20")
	p.putEvent(fridaySeminar, eventFields{"capacity": 50})
	w.click("Save")
	w.shows("Seats: from “9” to “50”")
	w.click("Discard my changes")
	w.waitUntil(`document.getElementById('seats').value === '50'`)

	w.click(removeEventButton)
	w.click("Remove event")
	p.putEvent(fridaySeminar, eventFields{"title": "Wanted after all"})
	w.clickOn("[data-do=confirm]")
	w.shows("Someone else has just changed or removed this event")
	w.click("Dismiss")
	w.waitUntil(`document.activeElement.matches('.panel h2')`)

	w.click("Edit details")
	w.fill("#title", "Not lost")
	p.mustSend("TORM0002", http.MethodDelete, "/v1/events/"+fridaySeminar, "")
	w.shows("This event no longer exists.")
	w.waitUntil(`document.getElementById('title').value === 'Not lost'`)
}

// testPageColleagueAdds has a colleague add the same event while the page's request is delayed, and change it again
// while the page asks whether to overwrite it.
func testPageColleagueAdds(_ *testing.T, p *consoleProxy) {
	w := p.open("TORM0001", desktopWidth)
	w.click("Add an event")
	w.fill("#date", "2033-05-20")
	w.fill("#title", "Mine")
	w.unfold(salesFold)
	w.fill("#offerSeconds", "900")
	w.unfold(eventIDFold)
	w.click("Use a short ID")

	release := p.delay("PUT")
	w.click("Add event")
	harness.Eventually(p.t, windowDeadline, "the request", func() error {
		writes, _ := p.sentWrites()
		if writes == 0 {
			return errors.New("it is not sent")
		}
		return nil
	})
	p.putEvent(fridaySeminar, eventFields{"capacity": 500, "title": "Theirs", "venue": "Barn"})
	release()
	w.shows("“Theirs” has 500 seats and 0 bookings.")

	p.putEvent(fridaySeminar, eventFields{"capacity": 600})
	w.clickOn("[data-do=confirm]")
	w.shows("Seats: from “600” to “30”") // 30 is the form's default
	p.expectEvent(fridaySeminar, `"capacity":600`, `"title":"Theirs"`)

	w.clickOn("[data-do=confirm]")
	w.shows("Event saved.")
	p.expectEvent(fridaySeminar, `"capacity":30`, `"title":"Mine","venue":"Barn","offerSeconds":900`)
}

// testPageColleagueAddsSeats has a colleague add a seat, which the waiting customer gets. The open form still has the
// old capacity, which is now less than the booked seats, but must be able to save.
func testPageColleagueAddsSeats(_ *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 1, booked: 1})
	p.joinWaitingList("TORC0002", fridaySeminar)

	w := p.open("TORM0001", desktopWidth)
	w.clickOn("[data-do=choose]")
	w.click("Edit details")
	w.fill("#title", "Mine")
	p.putEvent(fridaySeminar, eventFields{"capacity": 2})
	w.shows("2 of 2 seats booked")
	w.click("Save")
	w.shows("Seats: from “1” to “2”")
	w.click("Save my changes")
	w.shows("Event saved.")
	p.expectEvent(fridaySeminar, `"capacity":2`, `"title":"Mine"`)
}

// testPageSalesWindow saves an event that is on sale for 30 seconds, although the form shows only minutes, and so has
// the same time in both fields. Typing two equal times is rejected. Typing the event's own opening time is no change.
func testPageSalesWindow(_ *testing.T, p *consoleProxy) {
	p.putEvent(fridaySeminar, eventFields{"capacity": 5, "opens": "2033-05-01T12:00:00Z", "closes": "2033-05-01T12:00:30Z"})

	w := p.open("TORM0001", desktopWidth)
	w.clickOn("[data-do=choose]")
	w.click("Edit details")
	w.fill("#title", "Flash sale")
	opens := evaluate[string](w, `document.getElementById('opens').value`)
	w.click("Save")
	w.shows("Event saved.")

	w.click("Add an event")
	w.fill("#date", "2033-05-20")
	w.unfold(eventIDFold)
	w.click("Use a short ID")
	w.unfold(salesFold)
	w.fill("#opens", opens)
	w.fill("#closes", opens)
	w.click("Add event")
	w.has(1, "#closes:invalid")

	w.fill("#closes", "")
	w.click("Add event")
	w.shows("Seats: from “5” to “30”")
	w.lacks("Sales open: from")
	w.click("Go back")
	w.waitUntil(`document.activeElement.id === 'date'`)
}

// testPageEventLists reads the waiting list, the door list and the changes of an event, and removes it.
func testPageEventLists(t *testing.T, p *consoleProxy) {
	p.putEvent(fridaySeminar, eventFields{"capacity": 6, "title": awkwardTitle})
	booked := []string{"TORC0009", "MTLC0001", "TORC0003", "OTWC0007", "TORC0001"}
	for _, customer := range booked {
		p.book(customer, fridaySeminar)
	}
	p.hold("TORC0010", fridaySeminar)
	for number := range 202 { // two more than fit on a page
		p.joinWaitingList(fmt.Sprintf("TORC%04d", 1001+number), fridaySeminar)
	}

	w := p.open("TORM0001", desktopWidth)
	w.clickOn("[data-do=choose]")
	w.shows("5 of 6 seats booked, 1 held, 202 waiting")
	w.has(200, ".waitlist li")
	w.click("Next page of the waiting list")
	w.shows("202\nTORC1202")
	w.has(2, ".waitlist li")

	const door = "GET .*/bookings.limit=1000"
	// inPairs makes the bookings come two to a page, and applies later to every page but the first.
	inPairs := func(later proxyFault) proxyFault {
		return func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
			r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "limit=1000", "limit=2", 1)
			if r.URL.Query().Has("after") {
				later(w, r, frontEnd)
				return
			}
			frontEnd.ServeHTTP(w, r)
		}
	}
	w.captureDownloads()
	p.on(door, inPairs(answerHTML(http.StatusBadGateway)))
	w.clickOn(doorListButton)
	w.shows("no file was saved")
	w.waitUntil(`files.length === 0`)
	p.on(door, inPairs(passOn))
	w.clickOn(doorListButton)
	expectDoorList(t, w.nextDownload(), booked)

	p.cancelBooking("TORC0009", fridaySeminar)
	w.shows("TORM0002, for TORC0009, cancelled. Booked from the waiting list: TORC1001.")
	w.has(20, ".recent li") // the most recent changes that the page shows

	w.click(removeEventButton)
	w.click(cancelBookings)
	w.shows("1 hold and 201 waiting-list spots will be released.")
	w.clickOn("[data-do=remove]")
	w.clickOn("[data-do=confirm]")
	w.shows("5 cancelled. 1 hold and 201 waiting-list spots released.")
}

// expectDoorList reads a door list as demsctl import does.
func expectDoorList(t *testing.T, text string, want []string) {
	t.Helper()
	if table := tableText(tableIn(t, text)); strings.Count(table, ","+awkwardTitle) != len(want) {
		t.Errorf("the door list lacks the exact title in some rows:\n%s", table)
	}

	file, err := sheet.Open(t.Context(), strings.NewReader(text), "door.xlsx", "")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reading, err := file.Read(sheet.Options{Catalogue: dems.Catalogue{Cities: dems.DefaultCities()}})
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for row, err := range reading.Rows() {
		if err != nil || row.Problems != nil || row.Command.Event.ID.String() != "TORM200533" {
			t.Fatalf("%+v: %v", row, err)
		}
		got = append(got, row.Command.Customer.String())
	}
	if !slices.Equal(got, want) {
		t.Errorf("the door list has %v, want %v", got, want)
	}
}

// testPageTitledMonth looks at a month with an event in every slot, whose texts are as awkward as they can be.
func testPageTitledMonth(_ *testing.T, p *consoleProxy) {
	long := strings.Repeat("W", 200)
	texts := []eventFields{
		{"title": "An Evening of Chamber Music", "venue": "Harbour Hall", "startTime": "19:00", "endTime": "21:00",
			"description": "Works by Haydn and Ravel. Doors open half an hour before."},
		{"title": awkwardTitle, "closes": "2099-01-01T12:00:00Z"},
		{"title": long, "venue": long, "description": strings.Repeat(long, 10)},
		{},
		{"title": "Pottery", "venue": "The Shed", "opens": "2099-01-01T12:00:00Z"},
	}
	for number := range 31 * 3 { // morning, afternoon and evening of each day in May
		fields := texts[number%len(texts)]
		fields["capacity"], fields["offerSeconds"] = 1+number%2*39, 900 // 1 and 40 seats in turn
		p.putEvent(fmt.Sprintf("seminar/TOR%c%02d0533", "MAE"[number%3], 1+number/3), fields)
	}

	// Give TORC0001 a waiting-list entry, an offer, a booking and a cancellation. These two events have one seat each.
	const full, offered = "seminar/TORM150533", "seminar/TORE170533"
	p.book("TORC0002", full)
	p.book("TORC0002", offered)
	p.book("TORC0002", "seminar/TORA160533")
	p.joinWaitingList("TORC0001", full)
	p.joinWaitingList("TORC0001", offered)
	p.book("TORC0001", "seminar/TORM160533")
	p.book("TORC0001", "seminar/TORA180533")
	p.cancelBooking("TORC0002", offered)
	p.cancelBooking("TORC0001", "seminar/TORA180533")

	for _, width := range []int64{phoneWidth, desktopWidth} {
		w := p.open("TORM0001", width)
		if width == phoneWidth {
			w.resize(width, "dark")
		}
		w.has(31*3, "[data-do=choose]")
		w.auditView("titled-calendar")
		w.clickOn(fmt.Sprintf("[value=%q]", full))
		w.shows("TORC0001 joined the waiting list.")
		w.has(1, ".waitlist li")
		w.auditView("titled-event")

		w.click("Edit details")
		w.fill("#title", "Mine")
		p.putEvent(full, eventFields{"offerSeconds": width}) // any new value causes a conflict
		w.click("Save")
		w.hasOnScreen("[data-do=confirm]")
		w.auditView("titled-conflict")
		w.click("Add an event")
		w.hasOnScreen("#date")
		w.auditView("titled-add")

		w.click("TORM0001 manager")
		w.click("Continue")   // as the default user, TORC0001
		w.has(17*3, eventRow) // from today, 15 May, to the 31st
		w.hasOnScreen(customerNotice)
		w.auditView("titled-news")
		w.click("Got it")
		w.runScript(`document.getElementById('2033-05-16').scrollIntoView()`)
		w.auditView("titled-events")
		w.click("TORC0001 customer") // opens the account view, so that this window stops polling the events
	}
}
