//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const (
	guideTea    = "talk/TOR:tea"
	guideHamlet = "play/TOR:hamlet"
)

// testPageGuide follows docs/box-office/guide.md, from a spreadsheet to the door.
func testPageGuide(_ *testing.T, p *consoleProxy) {
	p.raise()
	p.must("", http.MethodPut, "/v1/settings", `{"offlineDoors":true}`) // as in a new cluster
	w := p.open("", 1400)
	w.shows("Choose a role")
	w.advance(time.Date(2031, 5, 15, 0, 0, 0, 0, time.UTC).Sub(time.Date(2033, 5, 15, 0, 0, 0, 0, time.UTC)))

	guideImports(w)
	guideSells(w)
	guidePostpones(w)
	guideOpensDoor(w, w.readTicket("Tea with the author"), w.readTicket("Hamlet"))
	guideCancels(w)

	if manual != "" {
		illustrateHall(p, w)
	}
}

// changeRole picks another user of Toronto. Without a name it takes the one that the page proposes.
func (w *window) changeRole(role, name string) {
	w.t.Helper()
	evaluate[bool](w, `document.querySelector('.me').click(), true`)
	w.shows("Scan tickets")
	w.click(role)
	if name != "" {
		w.fill("#number", name)
	}
	w.click("Continue")
	w.has(0, "#number")
}

// pressOn gives the focus to the first control that matches a selector, and presses Enter. Unlike a click it cannot
// miss while the page is moving, and unlike press it does not go through a month's buttons first.
func (w *window) pressOn(selector string) {
	w.t.Helper()
	w.pressFirst(selector, `true`)
}

// pressNamed is pressOn for the button or link with a text.
func (w *window) pressNamed(text string) {
	w.t.Helper()
	w.pressFirst("a, button", fmt.Sprintf(`control.innerText.trim() === %q`, text))
}

func (w *window) pressFirst(selector, condition string) {
	w.t.Helper()
	w.until(fmt.Sprintf(`(() => {
	  const found = [...document.querySelectorAll(%q)].find((control) => !control.ariaDisabled && %s);
	  found?.focus();
	  return document.activeElement === found;
	})()`, selector, condition))
	w.do(chromedp.KeyEvent(kb.Enter))
}

func guideImports(w *window) {
	w.changeRole("Manage a city", "")
	w.pressNamed("Import")
	w.uploadFile("../../examples/festival.csv")
	w.tabTo("Add the new types")
	w.do(chromedp.KeyEvent(" "))
	w.shows("17 new events.")
	w.pressNamed("Import 17 rows")
	w.pressNamed("Show June 2031")
	w.has(1, fmt.Sprintf(".entry[value=%q]", guideTea))
	w.pressNamed("Day")
	w.shows("11 events in 4 venues")
	w.illustrate("box-office/day.png", 1120, 540)

	w.pressNamed("Seating plans")
	w.uploadFile("../../examples/harbour-hall.json")
	w.pressNamed("Save 300 seats")
	w.shows("Seating plan TOR:harbour-hall saved.")
	w.pressNamed("Close")
	w.pressOn(fmt.Sprintf(".entry[value=%q]", guideHamlet))
	w.pressNamed("Seat map")
	w.fill("#plan", "TOR:harbour-hall")
	w.pressNamed("Use this plan")
	w.shows("Seating plan changed.")
}

func guideSells(w *window) {
	w.changeRole("Book events", "alice")
	w.pressOn(fmt.Sprintf(`.ev [value=%q][aria-label^="Choose seats"]`, guideTea))
	w.fill("#party", "2")
	w.pressFirst("form button", `control.innerText.trim() === 'Add to order'`)
	w.has(1, ".order li")
	w.pressOn(fmt.Sprintf(`.ev [value=%q]`, guideHamlet))
	w.pressOn(`[aria-label="Stalls, row G, seat 10, available"]`)
	w.pressNamed("Add a seat to the order")
	w.pressNamed("Book 3 seats")
	w.has(3, ".qr")
	w.illustrate("box-office/tickets.png", 900, 515)

	w.changeRole("Manage a city", "")
	w.pressNamed("Skip to June 2031")
	w.pressOn(fmt.Sprintf(`.entry[value=%q]`, guideTea))
	w.pressNamed("Sell at the counter")
	w.fill("[data-submit=sell] [type=number]", "2")
	w.pressNamed("Sell 2 seats")
	w.has(2, ".handout .qr")
	w.shows("Print the tickets")
	w.pressNamed("Back")
	w.shows("4 of 4 seats booked")
}

// illustrateHall sells more seats, and takes pictures of the map as a visitor and at the counter.
func illustrateHall(p *consoleProxy, w *window) {
	p.put(guideHamlet, eventFields{"blocked": []string{"Stalls/L/9-12"}})
	for number := range 66 {
		category := []string{"stalls", "stalls", "stalls", "balcony"}[number%4]
		p.order(fmt.Sprint("TORC", 1000+number), "1", 0, orderItem(guideHamlet, 2+number%3, category))
	}
	for number := 9; number < 66; number += 7 {
		p.cancel(fmt.Sprint("TORC", 1000+number), guideHamlet)
	}
	p.claim("TORC:zoe", "bookings", "concert/TOR:jazz")
	p.claim("TORC:zoe", "bookings", guideTea)

	w.resize(1280, "light")
	w.changeRole("Book events", "zoe")
	w.shows("Choose seats")
	w.illustrate("box-office/programme.png", 1280, 640)
	w.follow("events/" + guideHamlet)
	w.has(1, ".ev")
	w.pressNamed("Choose seats")
	for place := 9; place <= 11; place++ {
		w.pressOn(fmt.Sprintf(`[aria-label="Stalls, row J, seat %d, available"]`, place))
	}
	evaluate[bool](w, `document.activeElement.blur(), true`)
	w.illustrate("box-office.png", 1280, 1000)

	w.changeRole("Manage a city", "")
	w.pressNamed("Skip to June 2031")
	w.has(1, fmt.Sprintf(".entry[value=%q]", guideTea))
	w.pressNamed("Day")
	w.pressOn(fmt.Sprintf(".entry[value=%q]", guideHamlet))
	w.pressNamed("Sell at the counter")
	w.pressOn(".floor .is-taken")
	w.shows("Move to another seat")
	w.illustrate("box-office/counter.png", 1200, 800)
}

func guidePostpones(w *window) {
	w.pressNamed("Postpone")
	w.fill("#date", "2031-06-15")
	w.pressNamed("Save the new date")
	w.shows("It is now on Sun 15 Jun 2031")

	w.changeRole("Book events", "alice")
	w.shows("Now: Sun 15 Jun 2031")
}

// readTicket returns the code of the customer's first ticket for an event.
func (w *window) readTicket(title string) string {
	w.t.Helper()
	w.pressOn(fmt.Sprintf(`[aria-label^="Show the ticket"][aria-label*=%q]`, title))
	w.until(`document.querySelector('.pass code') !== null`)
	code := evaluate[string](w, `document.querySelector('.pass code').innerText`)
	w.pressNamed("Back to the events")
	w.has(0, ".pass")
	return code
}

func guideOpensDoor(w *window, tea, hamlet string) {
	w.changeRole("Scan tickets", "")
	w.fill("#door-day", "2031-06-15")
	w.pressOn(fmt.Sprintf("[data-do=choose][value=%q]", guideTea))
	w.shows("0 of 4 inside")
	w.shows(doorIsReady)

	w.scan(tea)
	w.answers("Admit")
	w.shows("1 of 4 inside")
	w.illustrate("box-office/door.png", 390, 700)
	w.scan(tea)
	w.answers("Already checked in:")
	w.scan(hamlet)
	w.answers("Not valid here")
	w.shows("1 of 4 inside")
}

func guideCancels(w *window) {
	w.changeRole("Manage a city", "")
	w.pressNamed("Find a guest")
	w.until(`document.activeElement.id === 'guest'`)
	w.typeKeys("alice", kb.Enter)
	w.pressFirst("button", `control.innerText.startsWith('Cancel order')`)
	w.pressOn("[data-do=confirm]")
	w.shows("TORC:alice has no seats.")
	w.shows("TORC:alice: It contained ")
}
