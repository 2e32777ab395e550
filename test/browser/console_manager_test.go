//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
)

// removeEventButton is the button that shows what a removal would do.
const removeEventButton = "Remove this event…"

// testPageRemoval checks that an event can be removed only while the page knows its bookings, and only after a
// confirmation.
func testPageRemoval(_ *testing.T, p *consoleProxy) {
	p.addEvent("seminar/TORM200533", seatCounts{capacity: 500, booked: 130})
	w := p.open("TORM0001", desktopWidth)
	const event, bookings = "Seminar, Fri 20 May, morning, 130 of 500 booked", "GET .*/bookings"

	release := p.delay(bookings)
	w.click(event)
	w.shows("TORM200533")
	w.lacks("No bookings yet")
	w.has(0, "[data-do=removal]")
	release()
	w.has(130, bookedSeatRow)
	w.click(event) // selecting it again must keep the list
	w.lacks("No bookings yet")
	w.lacks("loses the seat")
	w.has(0, ".panel .main") // no button is highlighted as the next step
	w.hasOnScreen("[data-do=removal]")
	w.click(removeEventButton)
	w.moveBookingsTo(clustersChoice)
	w.shows("loses the seat")

	w.doubleClick("[data-do=remove]")
	w.shows("Remove this seminar with 130 bookings?")
	w.hasOnScreen("[data-do=confirm]")
	w.click("Go back")

	p.on(bookings, answerHTML(http.StatusBadGateway))
	w.shows("Could not load the bookings.")
	w.has(1, "[data-do=remove]:disabled")
	p.expectWrites(0)

	p.on(bookings, passOn)
	w.click("Remove event (move 0, cancel 130)")
	w.click("Remove event with 130 bookings")
	w.shows("0 bookings moved, 130 cancelled.")
	w.hasOnScreen(".note")
}

// testPageEmptyRemoval books a seat after the manager has agreed to remove an event without bookings.
func testPageEmptyRemoval(_ *testing.T, p *consoleProxy) {
	p.addEvent("seminar/TORM200533", seatCounts{capacity: 5})
	w := p.open("TORM0001", desktopWidth)
	w.click("Seminar, Fri 20 May, morning, 0 of 5 booked")
	w.shows("No bookings yet.")

	release := p.delay("DELETE")
	w.click(removeEventButton)
	w.click("Remove event")
	w.click("Remove event with 0 bookings")
	p.addEvent("seminar/TORM200533", seatCounts{capacity: 5, booked: 1})
	release()
	w.shows("The request was rejected. Nothing was changed.")
	w.has(1, bookedSeatRow)
}

// testPagePastRemoval checks that the choice for today's event doesn't carry over to yesterday's.
func testPagePastRemoval(_ *testing.T, p *consoleProxy) {
	p.addEvent("seminar/TORM140533", seatCounts{capacity: 5, booked: 2})
	p.addEvent("seminar/TORM150533", seatCounts{capacity: 5, booked: 1})
	p.addEvent("seminar/TORM150534", seatCounts{capacity: 5})
	w := p.open("TORM0001", desktopWidth)

	w.click("Seminar, Sun 15 May, morning, 1 of 5 booked")
	w.click(removeEventButton)
	w.moveBookingsTo(clustersChoice)
	w.shows("→ Mon 15 May 2034, morning")

	w.click("Seminar, Sat 14 May, morning, 2 of 5 booked, past")
	w.click(removeEventButton)
	w.has(4, "[name=fate]:not(:checked)") // a past event can also be archived
	w.click(cancelBookings)
	w.click("Remove event (move 0, cancel 2)")
	w.click("Remove event with 2 bookings")
	w.shows("0 bookings moved, 2 cancelled.")
}

// useShortID makes the form for a new event use the short ID of its date's morning.
func (w *window) useShortID() {
	w.t.Helper()
	w.unfold(eventIDFold)
	w.click("Use a short ID")
}

// testPageTakenSlot adds an event that exists, in a month that the calendar does not show.
func testPageTakenSlot(_ *testing.T, p *consoleProxy) {
	p.addEvent("seminar/TORM200633", seatCounts{capacity: 500, booked: 2})
	w := p.open("TORM0001", desktopWidth)
	w.click("Add an event")
	w.fill("#date", "2033-06-20")
	w.useShortID()

	// A proxy's 404 page doesn't prove that the event is new.
	const lookup = "GET /v1/events/seminar"
	p.on(lookup, answerHTML(http.StatusNotFound))
	w.click("Add event")
	w.shows("Nothing was changed")

	p.on(lookup, passOn)
	w.click("Add event")
	w.shows("It has 500 seats and 2 bookings.")
	w.hasOnScreen("[data-do=confirm]")
	p.expectWrites(0)

	w.click("Change it to 30 seats") // the form's default
	w.shows("2 of 30 seats booked")

	w.fill("#seats", "40")
	w.click("Save")
	w.shows("2 of 40 seats booked")
}

func testPageWrongYear(_ *testing.T, p *consoleProxy) {
	w := p.open("TORM0001", desktopWidth)
	w.click("Add an event")
	for _, date := range []string{"1999-12-31", "2100-01-01"} {
		w.fill("#date", date)
		w.click("Add event")
		w.has(1, "#date:invalid")
		w.shows("Choose a date between 2000 and 2099.")
	}

	w.fill("#date", "2000-01-01")
	w.click("Add event")
	w.shows("Its date is in the past.")
	w.has(1, `[aria-label="December 1999"]:disabled`)
	p.expectWrites(1)

	p.on(`GET /v1/events\?`, answerProblem(http.StatusBadRequest, "malformed_request"))
	w.shows("The request for the events was rejected.\nThe cause.") // the detail that answerProblem sends
	w.lacks("is not responding")
}

func testPageManyBookings(t *testing.T, p *consoleProxy) {
	p.addEvent("seminar/TORM200533", seatCounts{capacity: 500, booked: 450})
	w := p.open("TORM0001", desktopWidth)
	w.click("Seminar, Fri 20 May, morning, 450 of 500 booked")
	w.click(removeEventButton)
	w.click(cancelBookings)
	w.shows("loses the seat")

	var shown, want []string
	for page := 1; page <= 3; page++ { // of 200 bookings each
		if page > 1 {
			w.click("Next")
		}
		w.shows(fmt.Sprintf("Page %d of 3", page))
		rows := evaluate[[]string](w, `[...document.querySelectorAll('.people li')].map((row) => row.innerText)`)
		shown = append(shown, rows...)
	}
	for number := 1; number <= 450; number++ {
		want = append(want, fmt.Sprintf("%d\nTORC%04[1]d\nticket %[1]d\nloses the seat", number))
	}
	if !slices.Equal(shown, want) {
		t.Errorf("the pages show %q", shown)
	}

	w.click("Previous")
	w.shows("TORC0201")
}

// cutEntries lists the calendar's entries whose type or numbers cannot be read in full.
const cutEntries = `[...document.querySelectorAll('[data-do=choose]')].filter((entry) => {
  const frame = entry.getBoundingClientRect();
  return [...entry.querySelectorAll('span')].some((part) => {
    const {width, right, bottom} = part.getBoundingClientRect();
    return !width || right > frame.right || bottom > frame.bottom || part.scrollWidth > part.clientWidth;
  });
}).map((entry) => entry.value)`

// testPageFullMonth looks at a month with three events in every slot, on a phone and on a desk.
func testPageFullMonth(t *testing.T, p *consoleProxy) {
	for day := 1; day <= 31; day++ {
		for _, slot := range "MAE" {
			for _, eventType := range []string{"conference", "seminar", "tradeshow"} {
				p.addEvent(fmt.Sprintf("%s/TOR%c%02d0533", eventType, slot, day), seatCounts{capacity: 400})
				p.addEvent(fmt.Sprintf("%s/MTL%c%02d0533", eventType, slot, day), seatCounts{capacity: 30})
			}
		}
		p.addEvent(fmt.Sprintf("seminar/TORA%02d0533", day), seatCounts{capacity: 12, booked: 1 + day%12}) // from almost empty to full
	}
	p.addEvent("conference/TORE300533", seatCounts{capacity: 1_000_000, booked: 250}) // very wide numbers

	for _, width := range []int64{phoneWidth, desktopWidth} {
		w := p.open("TORM0001", width)
		w.has(31*9, "[data-do=choose]") // days × 3 slots × 3 types
		cut := evaluate[[]string](w, cutEntries)
		if len(cut) > 0 {
			t.Errorf("%d pixels: %d entries are cut, such as %s", width, len(cut), cut[0])
		}
		w.auditView("calendar")

		w.click("Conference, Mon 30 May, evening, 250 of 1000000 booked")
		w.hasOnScreen("#seats")
		w.hasOnScreen(".side h2")
		w.auditView("event")
		w.click(removeEventButton)
		w.moveBookingsTo(clustersChoice)
		w.click("Remove event (move 250, cancel 0)")
		w.hasOnScreen("[data-do=confirm]")
		w.auditView("removal")
		w.click("Close")
		w.hasOnScreen(`[value="conference/TORE300533"]`)

		w.click("Add an event")
		w.hasOnScreen("#date")
		w.useShortID()
		w.click("Add event")
		w.hasOnScreen("[data-do=confirm]")
		w.auditView("add")

		w.click("TORM0001 manager")
		w.shows("Try the console")
		w.auditView("who")
		w.click("Continue")  // as the default user, TORC0001
		w.has(100, eventRow) // the first page
		w.hasOnScreen(bookingCard)
		w.hasOnScreen(".ask-line") // the filters
		w.auditView("events")
		w.click("TORC0001 customer") // opens the account view, so that this window stops polling the events
	}
}
