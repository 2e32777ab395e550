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
	answer := p.must("TORM0002", http.MethodGet, "/v1/events/"+event, "")
	for _, text := range texts {
		if !strings.Contains(answer, text) {
			p.t.Errorf("%s lacks %s", answer, text)
		}
	}
}

// testPageColleagueEdits changes an event while a manager edits it.
func testPageColleagueEdits(_ *testing.T, p *consoleProxy) {
	p.raise()
	p.put(friday, eventFields{"capacity": 5, "title": "Pottery", "venue": "Shed", "description": "\nOne\r\ntwo",
		"startTime": "09:00", "closes": "2099-01-01T12:00:30Z"})

	w := p.open("TORM0001", 1400)
	w.clickOn("[data-do=choose]")
	w.click("Edit details")
	w.fill("#title", strings.Repeat("x", 201))
	w.click("Save")
	w.has(1, "#title:invalid")
	p.expectChanges(0)

	w.fill("#title", "Mine")
	w.fill("#startTime", "")
	w.fill("#venue", "Typed and undone")
	w.fill("#venue", "Shed")
	p.put(friday, eventFields{"capacity": 9, "title": "Theirs", "venue": "Barn"})
	w.shows("0 of 9 seats booked")
	w.doubleClick("[data-key=save]")
	w.shows("Title: from “Pottery” to “Theirs”")
	w.shows("Venue: from “Shed” to “Barn”")
	w.until(`['seats', 'title', 'venue'].map((id) => document.getElementById(id).value).join() === '9,Mine,Barn'`)
	w.hasOnScreen("[data-do=confirm]")
	p.expectChanges(1)
	p.expectEvent(friday, `"title":"Theirs"`)

	// The repetition of a save that was applied must not look like a colleague's.
	p.on("PUT", afterApplying(dropConnection))
	w.clickOn("[data-do=confirm]")
	w.shows("Waiting for confirmation.")
	p.on("PUT", passOn)
	w.shows("Event saved.")
	p.expectEvent(friday, `"capacity":9`, `"title":"Mine","venue":"Barn","description":"\nOne\r\ntwo","closes"`, ":30Z")

	w.fill("#seats", "20")
	p.put(friday, eventFields{"capacity": 50})
	w.click("Save")
	w.shows("Seats: from “9” to “50”")
	w.click("Discard my changes")
	w.until(`document.getElementById('seats').value === '50'`)

	w.click(removalStep)
	w.click("Remove event")
	p.put(friday, eventFields{"title": "Wanted after all"})
	w.clickOn("[data-do=confirm]")
	w.shows("Someone else has just changed or removed this event")
	w.click("Dismiss")
	w.until(`document.activeElement.matches('.panel h2')`)

	w.click("Edit details")
	w.fill("#title", "Not lost")
	p.must("TORM0002", http.MethodDelete, "/v1/events/"+friday, "")
	w.shows("This event no longer exists.")
	w.until(`document.getElementById('title').value === 'Not lost'`)
}

// testPageColleagueAdds takes a slot after the page has found it free, and changes it after the page has asked.
func testPageColleagueAdds(_ *testing.T, p *consoleProxy) {
	p.raise()
	w := p.open("TORM0001", 1400)
	w.click("Add an event")
	w.fill("#date", "2033-05-20")
	w.fill("#title", "Mine")
	w.fill("#offerSeconds", "900")
	w.click("Use a short ID")

	release := p.delay("PUT")
	w.click("Add event")
	harness.Eventually(p.t, windowDeadline, "the request", func() error {
		changes, _ := p.sent()
		if changes == 0 {
			return errors.New("it is not sent")
		}
		return nil
	})
	p.put(friday, eventFields{"capacity": 500, "title": "Theirs", "venue": "Barn"})
	release()
	w.shows("“Theirs” has 500 seats and 0 bookings.")

	p.put(friday, eventFields{"capacity": 600})
	w.clickOn("[data-do=confirm]")
	w.shows("Seats: from “600” to “30”")
	p.expectEvent(friday, `"capacity":600`, `"title":"Theirs"`)

	w.clickOn("[data-do=confirm]")
	w.shows("Event saved.")
	p.expectEvent(friday, `"capacity":30`, `"title":"Mine","venue":"Barn","offerSeconds":900`)
}

// testPageColleagueAddsSeats sells more seats than an open form shows.
func testPageColleagueAddsSeats(_ *testing.T, p *consoleProxy) {
	p.raise()
	p.add(friday, 1, 1)
	p.claim("TORC0002", "waits", friday)

	w := p.open("TORM0001", 1400)
	w.clickOn("[data-do=choose]")
	w.click("Edit details")
	w.fill("#title", "Mine")
	p.put(friday, eventFields{"capacity": 2})
	w.shows("2 of 2 seats booked")
	w.click("Save")
	w.shows("Seats: from “1” to “2”")
	w.click("Save my changes")
	w.shows("Event saved.")
	p.expectEvent(friday, `"capacity":2`, `"title":"Mine"`)
}

// testPageSalesWindow types a window that is empty and one that the event has already. It also saves an event whose
// window only looks empty.
func testPageSalesWindow(_ *testing.T, p *consoleProxy) {
	p.raise()
	p.put(friday, eventFields{"capacity": 5, "opens": "2033-05-01T12:00:00Z", "closes": "2033-05-01T12:00:30Z"})

	w := p.open("TORM0001", 1400)
	w.clickOn("[data-do=choose]")
	w.click("Edit details")
	w.fill("#title", "Flash sale")
	opens := evaluate[string](w, `document.getElementById('opens').value`)
	w.click("Save")
	w.shows("Event saved.")

	w.click("Add an event")
	w.fill("#date", "2033-05-20")
	w.click("Use a short ID")
	w.fill("#opens", opens)
	w.fill("#closes", opens)
	w.click("Add event")
	w.has(1, "#closes:invalid")

	w.fill("#closes", "")
	w.click("Add event")
	w.shows("Seats: from “5” to “30”")
	w.lacks("Sales open: from")
	w.click("Go back")
	w.until(`document.activeElement.id === 'date'`)
}

// testPageEventLists reads the waiting list, the door list and the changes of an event, and removes it.
func testPageEventLists(t *testing.T, p *consoleProxy) {
	p.raise()
	p.put(friday, eventFields{"capacity": 6, "title": awkwardTitle})
	booked := []string{"TORC0009", "MTLC0001", "TORC0003", "OTWC0007", "TORC0001"}
	for _, customer := range booked {
		p.claim(customer, "bookings", friday)
	}
	p.claim("TORC0010", "holds", friday)
	for number := range 202 {
		p.claim(fmt.Sprintf("TORC%04d", 1001+number), "waits", friday)
	}

	w := p.open("TORM0001", 1400)
	w.clickOn("[data-do=choose]")
	w.shows("5 of 6 seats booked, 1 held, 202 waiting")
	w.has(200, ".waitlist li")
	w.click("Next page of the waiting list")
	w.shows("202\nTORC1202")
	w.has(2, ".waitlist li")

	const door = "GET .*/bookings.limit=1000"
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
	w.catchFiles()
	p.on(door, inPairs(answerHTML(http.StatusBadGateway)))
	w.clickOn("[data-do=door]")
	w.shows("no file was saved")
	w.until(`files.length === 0`)
	p.on(door, inPairs(passOn))
	w.clickOn("[data-do=door]")
	expectDoorList(t, w.nextFile(), booked)

	p.cancel("TORC0009", friday)
	w.shows("TORM0002, for TORC0009, cancelled. Booked from the waiting list: TORC1001.")
	w.has(20, ".recent li")

	w.click(removalStep)
	w.shows("1 hold and 201 waiting-list spots will be released.")
	w.clickOn("[data-do=remove]")
	w.clickOn("[data-do=confirm]")
	w.shows("5 cancelled. 1 hold and 201 waiting-list spots released.")
}

// expectDoorList reads a door list as demsctl import does.
func expectDoorList(t *testing.T, text string, want []string) {
	t.Helper()
	if !strings.HasPrefix(text, "\ufeff") || strings.Count(text, `,"'=1+1 <script> Café ""Zoë"";`) != len(want) {
		t.Errorf("the door list lacks its BOM, or the guard of its title:\n%s", text)
	}

	file, err := sheet.Open(t.Context(), strings.NewReader(text), "door.csv", "")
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
	p.raise()
	for number := range 31 * 3 {
		fields := texts[number%len(texts)]
		fields["capacity"], fields["offerSeconds"] = 1+number%2*39, 900
		p.put(fmt.Sprintf("seminar/TOR%c%02d0533", "MAE"[number%3], 1+number/3), fields)
	}

	const full, offered = "seminar/TORM150533", "seminar/TORE170533"
	p.claim("TORC0002", "bookings", full)
	p.claim("TORC0002", "bookings", offered)
	p.claim("TORC0002", "bookings", "seminar/TORA160533")
	p.claim("TORC0001", "waits", full)
	p.claim("TORC0001", "waits", offered)
	p.claim("TORC0001", "bookings", "seminar/TORM160533")
	p.claim("TORC0001", "bookings", "seminar/TORA180533")
	p.cancel("TORC0002", offered)
	p.cancel("TORC0001", "seminar/TORA180533")

	for _, width := range []int64{380, 1400} {
		w := p.open("TORM0001", width)
		if width == 380 {
			w.resize(width, "dark")
		}
		w.has(31*3, "[data-do=choose]")
		w.inspect("titled-calendar")
		w.clickOn(fmt.Sprintf("[value=%q]", full))
		w.shows("TORC0001 joined the waiting list.")
		w.has(1, ".waitlist li")
		w.inspect("titled-event")

		w.click("Edit details")
		w.fill("#title", "Mine")
		p.put(full, eventFields{"offerSeconds": width})
		w.click("Save")
		w.hasOnScreen("[data-do=confirm]")
		w.inspect("titled-conflict")
		w.click("Add an event")
		w.hasOnScreen("#date")
		w.inspect("titled-add")

		w.click("TORM0001 manager")
		w.click("Continue")
		w.has(17*3, ".ev")
		w.hasOnScreen(".news li")
		w.inspect("titled-news")
		w.click("Got it")
		evaluate[bool](w, `document.getElementById('2033-05-16').scrollIntoView(), true`)
		w.inspect("titled-events")
		w.click("TORC0001 customer") // this view asks for nothing while the next window works
	}
}
