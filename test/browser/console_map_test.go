//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// seatMapElement is JavaScript for the scrollable area of the seat map.
const seatMapElement = `document.querySelector('.floor')`

// seatOnPage returns JavaScript for a seat's button on the console's map.
func seatOnPage(place string) string {
	return fmt.Sprintf(`document.querySelector('[aria-label^="%s,"]')`, place)
}

// stageDrawnTheatre puts the concert into the theatre.
func (p *consoleProxy) stageDrawnTheatre() {
	p.t.Helper()
	p.mustSend("TORM0002", http.MethodPut, "/v1/plans/TOR:theatre", theatre())
	p.putEvent(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "seatsPerCustomer": 6, "plan": "TOR:theatre",
	})
}

// testPageMapByTouch pinches and drags a hall without a drawing, and scrolls the page with a finger on it.
func testPageMapByTouch(_ *testing.T, p *consoleProxy) {
	p.stageHall(wideHall())
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	w := p.open(visitor, phoneWidth)
	w.emulateTouchPhone()
	w.click("Choose seats: " + concertLabel)
	place := seatOnPage("Stalls, row F, seat 12")

	// While the whole map is visible, a finger scrolls the page and not the map.
	at := w.middleOf(place)
	w.slide([2]point{at, at.plus(0, 100)})
	w.expectAt(place, at.plus(0, 100), slideTolerance)
	w.waitUntil(seatMapElement + `.scrollTop === 0`)
	w.scrollTo(".chooser")

	// Spreading two fingers enlarges the map around them, and not the page. A finger then drags the map, and selects
	// nothing.
	at = w.middleOf(place)
	w.pinch(at, 60, 200)
	w.expectAt(place, at, pinchTolerance)
	w.waitUntil(`visualViewport.scale === 1 && ` + place + `.getBoundingClientRect().width > 40`)
	w.slide([2]point{at, at.plus(-90, 0)})
	w.expectAt(place, at.plus(-90, 0), slideTolerance)
	w.expectRowName("document", "F", place)
	// The bar on the map says which rows are in view, around row F.
	w.waitUntil(`/^Stalls\s+rows [A-E] to [G-L]\s+Front/.test(document.querySelector('.bearings').innerText)`)
	w.has(0, "button.is-chosen")
	w.tapInPlace(place)
	w.shows("Stalls, row F, seat 12.")
	w.auditView("hall-pinched")

	// At the top of the map, dragging scrolls the page, by at least half of the finger's 100 pixels.
	w.runScript(seatMapElement + `.scrollTop = 0, window.before = scrollY`)
	w.awaitFrames() // until then, a finger would still scroll the map
	w.slide([2]point{at, at.plus(0, 100)})
	w.waitUntil(`scrollY < before - 50`)

	w.pinch(w.middleOf(seatMapElement), 240, 40)
	w.has(1, `[aria-label="Zoom out"][aria-disabled]`)
	w.has(0, ".edges > *") // the row names at the edge appear only when zoomed in
	w.has(1, "button.is-chosen")
}

// testPageMapByMouse drags a drawn hall with the mouse, and zooms with buttons and keys.
func testPageMapByMouse(_ *testing.T, p *consoleProxy) {
	p.stageDrawnTheatre()
	w := p.open(visitor, desktopWidth)
	w.click("Choose seats: " + concertLabel)
	w.click("Zoom in")
	w.click("Zoom in")
	w.has(1, `[aria-label="Zoom in"][aria-disabled]`)

	place := seatOnPage("Stalls, row M, seat 20")
	at := w.middleOf(place)
	w.dragMouse(at, at.plus(120, 60))
	w.expectAt(place, at.plus(120, 60), mouseTolerance)
	w.has(0, "button.is-chosen")
	w.clickAt(place)
	w.shows("Stalls, row M, seat 20 (Front stalls).")
	w.auditView("hall-dragged")

	w.typeKeys("--") // zooms out twice
	w.has(1, `[aria-label="Zoom out"][aria-disabled]`)
	w.typeKeys("+", kb.ArrowRight, " ")
	w.shows("Stalls, row M, seats 20, 21 (Front stalls).")
	w.has(1, ".locator") // the thumbnail of the whole hall
}

// testPageLabels follows a ticket of a category whose ID is a UUID. No view shows that ID.
func testPageLabels(_ *testing.T, p *consoleProxy) {
	const label = "Rear <b>stalls"
	p.stageDrawnTheatre()
	item := fmt.Sprintf(`{"eventType":"seminar","eventID":"TOR:concert","category":%q}`, rearStalls)
	p.mustSend(visitor, http.MethodPost, "/v1/customers/"+visitor+"/bookings", item)
	p.holdOrder("TORC:bob", "1042", item)
	w := p.open("TORM0001", desktopWidth)
	showsLabel := func(selectors ...string) {
		w.t.Helper()
		for _, selector := range selectors {
			w.waitUntil(fmt.Sprintf(`document.querySelector(%q).innerText.includes(%q)`, selector, label))
		}
		w.lacks(rearStalls[:8]) // not even its beginning
	}

	w.clickOn(calendarEvent)
	showsLabel(".categories", ".people", ".held", ".recent")
	w.click("Sell at the counter")
	showsLabel(".counted")
	w.click("Back")
	w.click("TORC:bob")
	showsLabel(".owned")
	w.click("Back")
	w.click(visitor)
	w.click("Show the ticket")
	showsLabel(".lines", ticketCard)

	w.click("Door")
	w.clickOn(doorEventList + " button")
	w.clickOn("#code")
	w.scan(p.codesOf(visitor)[0])
	showsLabel(scanResults)

	w.switchUser(visitor)
	showsLabel(bookingCard)
}

// testPageHallAndSeats expects a warning wherever an event's capacity or categories don't match its seating plan.
func testPageHallAndSeats(_ *testing.T, p *consoleProxy) {
	p.stageHall(wideHall())
	p.putEvent(concert, eventFields{"capacity": 180})
	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.click("Seat map")
	w.fill("#plan", "TOR:main")
	w.shows("The event has 180 seats, but this seating plan has 240 seats.")
	w.auditLayouts("hall-lifts", "body")
	w.click("Use this plan")
	w.shows("60 seats will stay unsold.")
	p.expectEvent(concert, `"capacity":180`, `"plan":"TOR:main"`)

	w.click("Back")
	w.click("Close")
	p.putEvent("seminar/TOR:ball", eventFields{"date": "2033-07-02", "capacity": 180})
	w.click("Add an event")
	w.has(2, "#plan option") // no plan, and TOR:main
	w.unfold(eventIDFold)
	w.fill("#name", "ball")
	w.unfold(ticketingFold)
	w.fill("#plan", "TOR:main")
	w.click("Add event")
	w.shows("Seats: from 180 to the 240 seats in the seating plan") // because the cluster is at level 10

	w.fill("#name", "gala")
	w.fill("#seats", "200")
	w.shows("40 seats will stay unsold.")
	w.clickOn("#seats")
	w.typeKeys(kb.Backspace) // empties the field, which makes the capacity automatic
	w.addCategory("child", "40")
	w.shows("The seating plan has no seats in this category.")
	w.auditLayouts("hall-new-event", "body")
	w.click("Add event")
	w.shows("This seating plan has no seats for child.")
	// The capacity is the plan's 240 seats, and 40 unnumbered ones for children.
	p.expectEvent("seminar/TOR:gala", `"capacity":280`, `"capacityFollows":true`, `"plan":"TOR:main"`)

	p.putEvent("seminar/TOR:gala", eventFields{"capacity": 240})
	w.shows("40 seats will stay unsold.")
}
