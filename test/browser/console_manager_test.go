//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
)

// removalStep is the button that shows what a removal would do.
const removalStep = "Remove this event…"

func testPageRemoval(_ *testing.T, p *consoleProxy) {
	p.add("seminar/TORM200533", 500, 130)
	w := p.open("TORM0001", 1400)
	const event, bookings = "Seminar, Fri 20 May, morning, 130 of 500 booked", "GET .*/bookings"

	release := p.delay(bookings)
	w.click(event)
	w.shows("TORM200533")
	w.lacks("No bookings yet")
	w.has(0, "[data-do=removal]")
	release()
	w.has(130, ".people li")
	w.click(event)
	w.lacks("No bookings yet")
	w.lacks("loses the seat")
	w.has(0, ".panel .main")
	w.hasOnScreen("[data-do=removal]")
	w.click(removalStep)
	w.shows("loses the seat")

	w.doubleClick("[data-do=remove]")
	w.shows("Remove this seminar with 130 bookings?")
	w.hasOnScreen("[data-do=confirm]")
	w.click("Go back")

	p.on(bookings, answerHTML(http.StatusBadGateway))
	w.shows("Could not load the bookings.")
	w.has(1, "[data-do=remove]:disabled")
	p.expectChanges(0)

	p.on(bookings, passOn)
	w.click("Remove event (move 0, cancel 130)")
	w.click("Remove event with 130 bookings")
	w.shows("0 bookings moved, 130 cancelled.")
	w.hasOnScreen(".note")
}

// testPageEmptyRemoval books a seat after the manager has agreed to remove an event without bookings.
func testPageEmptyRemoval(_ *testing.T, p *consoleProxy) {
	p.add("seminar/TORM200533", 5, 0)
	w := p.open("TORM0001", 1400)
	w.click("Seminar, Fri 20 May, morning, 0 of 5 booked")
	w.shows("No bookings yet.")

	release := p.delay("DELETE")
	w.click(removalStep)
	w.click("Remove event")
	w.click("Remove event with 0 bookings")
	p.add("seminar/TORM200533", 5, 1)
	release()
	w.shows("The request was rejected. Nothing was changed.")
	w.has(1, ".people li")
}

func testPagePastRemoval(_ *testing.T, p *consoleProxy) {
	p.add("seminar/TORM140533", 5, 2)
	p.add("seminar/TORM150533", 5, 1)
	p.add("seminar/TORM150534", 5, 0)
	w := p.open("TORM0001", 1400)

	w.click("Seminar, Sun 15 May, morning, 1 of 5 booked")
	w.click(removalStep)
	w.shows("→ Mon 15 May 2034, morning")

	w.click("Seminar, Sat 14 May, morning, 2 of 5 booked, past")
	w.click(removalStep)
	w.click("Remove event (move 0, cancel 2)")
	w.click("Remove event with 2 bookings")
	w.shows("0 bookings moved, 2 cancelled.")
}

// testPageTakenSlot adds an event that exists, in a month that the calendar does not show.
func testPageTakenSlot(_ *testing.T, p *consoleProxy) {
	p.add("seminar/TORM200633", 500, 2)
	w := p.open("TORM0001", 1400)
	w.click("Add an event")
	w.fill("#date", "2033-06-20")

	const lookup = "GET /v1/events/seminar"
	p.on(lookup, answerHTML(http.StatusNotFound))
	w.click("Add event")
	w.shows("Nothing was changed")

	p.on(lookup, passOn)
	w.click("Add event")
	w.shows("It has 500 seats and 2 bookings.")
	w.hasOnScreen("[data-do=confirm]")
	p.expectChanges(0)

	w.click("Change it to 30 seats")
	w.shows("2 of 30 seats booked")

	w.fill("#seats", "40")
	w.click("Save")
	w.shows("2 of 40 seats booked")
}

func testPageWrongYear(_ *testing.T, p *consoleProxy) {
	w := p.open("TORM0001", 1400)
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
	p.expectChanges(1)

	p.on(`GET /v1/events\?`, answerProblem(http.StatusBadRequest, "malformed_request"))
	w.shows("The request for the events was rejected.\nThe cause.")
	w.lacks("is not responding")
}

func testPageManyBookings(t *testing.T, p *consoleProxy) {
	p.add("seminar/TORM200533", 500, 450)
	w := p.open("TORM0001", 1400)
	w.click("Seminar, Fri 20 May, morning, 450 of 500 booked")
	w.click(removalStep)
	w.shows("loses the seat")

	var shown, want []string
	for page := 1; page <= 3; page++ {
		if page > 1 {
			w.click("Next")
		}
		w.shows(fmt.Sprintf("Page %d of 3", page))
		rows := evaluate[[]string](w, `[...document.querySelectorAll('.people li')].map((row) => row.innerText)`)
		shown = append(shown, rows...)
	}
	for number := 1; number <= 450; number++ {
		want = append(want, fmt.Sprintf("%d\nTORC%04[1]d\nloses the seat", number))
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
				p.add(fmt.Sprintf("%s/TOR%c%02d0533", eventType, slot, day), 400, 0)
				p.add(fmt.Sprintf("%s/MTL%c%02d0533", eventType, slot, day), 30, 0)
			}
		}
		p.add(fmt.Sprintf("seminar/TORA%02d0533", day), 12, 1+day%12)
	}
	p.add("conference/TORE300533", 1_000_000, 250)

	for _, width := range []int64{380, 1400} {
		w := p.open("TORM0001", width)
		w.has(31*9, "[data-do=choose]")
		cut := evaluate[[]string](w, cutEntries)
		if len(cut) > 0 {
			t.Errorf("%d pixels: %d entries are cut, such as %s", width, len(cut), cut[0])
		}
		w.inspect("calendar")

		w.click("Conference, Mon 30 May, evening, 250 of 1000000 booked")
		w.hasOnScreen("#seats")
		w.hasOnScreen(".side h2")
		w.inspect("event")
		w.click(removalStep)
		w.click("Remove event (move 250, cancel 0)")
		w.hasOnScreen("[data-do=confirm]")
		w.inspect("removal")
		w.click("Close")
		w.hasOnScreen(`[value="conference/TORE300533"]`)

		w.click("Add an event")
		w.hasOnScreen("#date")
		w.click("Add event")
		w.hasOnScreen("[data-do=confirm]")
		w.inspect("add")

		w.click("TORM0001 manager")
		w.shows("Try the console")
		w.inspect("who")
		w.click("Continue")
		w.has(17*18, ".ev")
		w.hasOnScreen(".ticket")
		w.hasOnScreen(".ask-line")
		w.inspect("events")
		w.click("TORC0001 customer") // this view asks for nothing while the next window works
	}
}
