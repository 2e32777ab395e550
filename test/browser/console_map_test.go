//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

const floor = `document.querySelector('.floor')`

func placeOnPage(place string) string {
	return fmt.Sprintf(`document.querySelector('[aria-label^="%s,"]')`, place)
}

// stageDrawnTheatre puts the concert into the theatre.
func (p *consoleProxy) stageDrawnTheatre() {
	p.t.Helper()
	p.raise()
	p.must("TORM0002", http.MethodPut, "/v1/plans/TOR:theatre", theatre())
	p.put(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "seatsPerCustomer": 6, "plan": "TOR:theatre",
	})
}

// testPageMapInHand pinches and drags a hall without a drawing, and scrolls the page with a finger on it.
func testPageMapInHand(_ *testing.T, p *consoleProxy) {
	p.stageHall(wideHall())
	p.put(concert, eventFields{"plan": "TOR:main"})
	w := p.open(visitor, phone)
	w.takeInHand()
	w.click("Choose seats: " + concertLabel)
	place := placeOnPage("Stalls, row F, seat 12")

	at := w.middleOf(place)
	w.slide([2]point{at, at.plus(0, 100)})
	w.expectAt(place, at.plus(0, 100), 25)
	w.until(floor + `.scrollTop === 0`)
	w.scrollTo(".chooser")

	at = w.middleOf(place)
	w.pinch(at, 60, 200)
	w.expectAt(place, at, 3)
	w.until(`visualViewport.scale === 1 && ` + place + `.getBoundingClientRect().width > 40`)
	w.slide([2]point{at, at.plus(-90, 0)})
	w.expectAt(place, at.plus(-90, 0), 25)
	w.expectRowName("document", "F", place)
	w.until(`/^Stalls\s+rows [A-E] to [G-L]\s+Front/.test(document.querySelector('.bearings').innerText)`)
	w.has(0, "button.is-chosen")
	w.tapInPlace(place)
	w.shows("Stalls, row F, seat 12.")
	w.inspect("hall-pinched")

	// At the edge of the map, the page goes on.
	evaluate[float64](w, floor+`.scrollTop = 0, window.before = scrollY`)
	w.awaitFrames() // until then, a finger would still scroll the map
	w.slide([2]point{at, at.plus(0, 100)})
	w.until(`scrollY < before - 50`)

	w.pinch(w.middleOf(floor), 240, 40)
	w.has(1, `[aria-label="Zoom out"][aria-disabled]`)
	w.has(0, ".edges > *")
	w.has(1, "button.is-chosen")
}

// testPageMapAtDesk drags a drawn hall with the mouse, and zooms with buttons and keys.
func testPageMapAtDesk(_ *testing.T, p *consoleProxy) {
	p.stageDrawnTheatre()
	w := p.open(visitor, desk)
	w.click("Choose seats: " + concertLabel)
	w.click("Zoom in")
	w.click("Zoom in")
	w.has(1, `[aria-label="Zoom in"][aria-disabled]`)

	place := placeOnPage("Stalls, row M, seat 20")
	at := w.middleOf(place)
	w.dragMouse(at, at.plus(120, 60))
	w.expectAt(place, at.plus(120, 60), 2)
	w.has(0, "button.is-chosen")
	w.clickAt(place)
	w.shows("Stalls, row M, seat 20 (Front stalls).")
	w.inspect("hall-dragged")

	w.typeKeys("--")
	w.has(1, `[aria-label="Zoom out"][aria-disabled]`)
	w.typeKeys("+", kb.ArrowRight, " ")
	w.shows("Stalls, row M, seats 20, 21 (Front stalls).")
	w.has(1, ".locator")
}

// testPageLabels follows a ticket of a category whose ID is a UUID. No view shows that ID.
func testPageLabels(_ *testing.T, p *consoleProxy) {
	const label = "Rear <b>stalls"
	p.stageDrawnTheatre()
	item := fmt.Sprintf(`{"eventType":"seminar","eventID":"TOR:concert","category":%q}`, rearStalls)
	p.must(visitor, http.MethodPost, "/v1/customers/"+visitor+"/bookings", item)
	p.order("TORC:bob", "1042", 600, item)
	w := p.open("TORM0001", desk)
	showsLabel := func(selectors ...string) {
		w.t.Helper()
		for _, selector := range selectors {
			w.until(fmt.Sprintf(`document.querySelector(%q).innerText.includes(%q)`, selector, label))
		}
		w.lacks(rearStalls[:8])
	}

	w.clickOn(".entry")
	showsLabel(".categories", ".people", ".held", ".recent")
	w.click("Sell at the counter")
	showsLabel(".counted")
	w.click("Back")
	w.click("TORC:bob")
	showsLabel(".owned")
	w.click("Back")
	w.click(visitor)
	w.click("Show the ticket")
	showsLabel(".lines", ".pass")

	w.click("Door")
	w.clickOn(".candidates button")
	w.clickOn("#code")
	w.scan(p.codesOf(visitor)[0])
	showsLabel(".round")

	w.become(visitor)
	showsLabel(".ticket")
}

// testPageHallAndSeats warns wherever a hall and the seats of an event disagree.
func testPageHallAndSeats(_ *testing.T, p *consoleProxy) {
	p.stageHall(wideHall())
	p.put(concert, eventFields{"capacity": 180})
	w := p.open("TORM0001", desk)
	w.clickOn(".entry")
	w.click("Seat map")
	w.fill("#plan", "TOR:main")
	w.shows("The event has 180 seats, but this seating plan has 240 seats.")
	w.inspectLooks("hall-lifts", "body")
	w.click("Use this plan, but keep the limit of 180 seats")
	w.shows("60 seats will stay unsold.")
	p.expectEvent(concert, `"capacity":180`, `"plan":"TOR:main"`)

	w.click("Back")
	w.click("Close")
	p.put("seminar/TOR:ball", eventFields{"date": "2033-07-02", "capacity": 180})
	w.click("Add an event")
	w.has(2, "#plan option")
	w.fill("#name", "ball")
	w.fill("#plan", "TOR:main")
	w.click("Add event")
	w.shows("Seats: from 180 to the 240 seats in the seating plan")

	w.fill("#name", "gala")
	w.fill("#seats", "200")
	w.shows("40 seats will stay unsold.")
	w.clickOn("#seats")
	w.typeKeys(kb.Backspace)
	w.addCategory("child", "40")
	w.shows("The seating plan has no seats in this category.")
	w.inspectLooks("hall-new-event", "body")
	w.click("Add event")
	w.shows("This seating plan has no seats for child.")
	p.expectEvent("seminar/TOR:gala", `"capacity":280`, `"capacityFollows":true`, `"plan":"TOR:main"`)

	p.put("seminar/TOR:gala", eventFields{"capacity": 240})
	w.shows("40 seats will stay unsold.")
}
