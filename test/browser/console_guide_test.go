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
	p.mustSend(noUser, http.MethodPut, "/v1/settings", `{"offlineDoors":true}`) // as in a new cluster
	w := p.open(noUser, desktopWidth)
	w.shows("Choose a role")
	// Set the page's clock back from 2033 to the month before the events of examples/festival.csv.
	w.advanceClock(time.Date(2031, 5, 15, 0, 0, 0, 0, time.UTC).Sub(time.Date(2033, 5, 15, 0, 0, 0, 0, time.UTC)))

	guideImports(w)
	guideSells(w)
	guidePostpones(w)
	guideOpensDoor(w, w.readTicket("Tea with the author"), w.readTicket("Hamlet"))
	guideCancels(w)

	if manualDir != "" {
		illustrateHall(p, w)
	}
}

// changeRole picks another user of Toronto. Without a name it takes the one that the page proposes.
func (w *window) changeRole(role, name string) {
	w.t.Helper()
	w.runScript(`document.querySelector('.me').click()`)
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

// pressFirst is pressOn for the first enabled control that meets a JavaScript condition.
func (w *window) pressFirst(selector, condition string) {
	w.t.Helper()
	w.waitUntil(fmt.Sprintf(`(() => {
	  const found = [...document.querySelectorAll(%q)].find((control) => !control.ariaDisabled && %s);
	  found?.focus();
	  return document.activeElement === found;
	})()`, selector, condition))
	w.do(chromedp.KeyEvent(kb.Enter))
}

// guideImports imports the example programme and seating plan. The expected counts are those of the two files.
func guideImports(w *window) {
	w.changeRole("Manage a city", "")
	w.pressNamed("Import")
	w.uploadFile("../../examples/festival.csv")
	w.tabTo("Add the new types")
	w.do(chromedp.KeyEvent(" "))
	w.shows("17 new events.")
	w.pressNamed("Import 17 rows")
	w.pressNamed("Show June 2031")
	w.has(1, fmt.Sprintf(calendarEvent+"[value=%q]", guideTea))
	w.pressNamed("Day")
	w.shows("11 events in 4 venues")
	w.screenshotForManual("box-office/day.png", 1120, 540)

	w.pressNamed("Seating plans")
	w.uploadFile("../../examples/harbour-hall.json")
	w.pressNamed("Save 300 seats")
	w.shows("Seating plan TOR:harbour-hall saved.")
	w.pressNamed("Close")
	w.pressOn(fmt.Sprintf(calendarEvent+"[value=%q]", guideHamlet))
	w.pressNamed("Seat map")
	w.fill("#plan", "TOR:harbour-hall")
	w.pressNamed("Use this plan")
	w.shows("Seating plan changed.")
}

func guideSells(w *window) {
	w.changeRole("Book events", "alice")
	w.pressOn(fmt.Sprintf(eventRow+` [value=%q][aria-label^="Choose seats"]`, guideTea))
	w.fill(partySizeField, "2")
	w.pressFirst("form button", `control.innerText.trim() === 'Add to order'`)
	w.has(1, ".order li")
	w.pressOn(fmt.Sprintf(eventRow+` [value=%q]`, guideHamlet))
	w.pressOn(`[aria-label="Stalls, row G, seat 10, available"]`)
	w.pressNamed("Add a seat to the order")
	w.pressNamed("Book 3 seats")
	w.has(3, ".qr")
	w.screenshotForManual("box-office/tickets.png", 900, 515)

	w.changeRole("Manage a city", "")
	w.pressNamed("Skip to June 2031")
	w.pressOn(fmt.Sprintf(calendarEvent+`[value=%q]`, guideTea))
	w.pressNamed("Sell at the counter")
	w.fill("[data-submit=sell] [type=number]", "2")
	w.pressNamed("Sell 2 seats")
	w.has(2, soldTicketQR)
	w.shows("Print the tickets")
	w.pressNamed("Back")
	w.shows("4 of 4 seats booked")
}

// illustrateHall sells more seats, and takes pictures of the map as a visitor and at the counter.
func illustrateHall(p *consoleProxy, w *window) {
	p.putEvent(guideHamlet, eventFields{"blocked": []string{"Stalls/L/9-12"}})
	// The numbers only make the picture look natural: parties of 2 to 4 fill most of the hall, and a few cancel to
	// leave gaps.
	for number := range 66 {
		category := []string{"stalls", "stalls", "stalls", "balcony"}[number%4]
		p.bookOrder(fmt.Sprint("TORC", 1000+number), "1", orderItem(guideHamlet, 2+number%3, category))
	}
	for number := 9; number < 66; number += 7 {
		p.cancelBooking(fmt.Sprint("TORC", 1000+number), guideHamlet)
	}
	p.book("TORC:zoe", "concert/TOR:jazz")
	p.book("TORC:zoe", guideTea)

	w.resize(1280, "light")
	w.changeRole("Book events", "zoe")
	w.shows("Choose seats")
	w.screenshotForManual("box-office/programme.png", 1280, 640)
	w.goToFragment("events/" + guideHamlet)
	w.has(1, eventRow)
	w.screenshotForManual("box-office/event.png", 390, 640)
	w.pressNamed("Choose seats")
	for place := 9; place <= 11; place++ {
		w.pressOn(fmt.Sprintf(`[aria-label="Stalls, row J, seat %d, available"]`, place))
	}
	w.runScript(`document.activeElement.blur()`)
	w.screenshotForManual("box-office.png", 1280, 1000)

	w.changeRole("Manage a city", "")
	w.pressNamed("Skip to June 2031")
	w.has(1, fmt.Sprintf(calendarEvent+"[value=%q]", guideTea))
	w.pressNamed("Day")
	w.pressOn(fmt.Sprintf(calendarEvent+"[value=%q]", guideHamlet))
	w.pressNamed("Sell at the counter")
	w.pressOn(seatMapArea + " .is-taken")
	w.shows("Move to another seat")
	w.screenshotForManual("box-office/counter.png", 1200, 800)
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
	w.waitUntil(`document.querySelector('.pass code') !== null`)
	code := evaluate[string](w, `document.querySelector('.pass code').innerText`)
	w.pressNamed("Back to the events")
	w.has(0, ticketCard)
	return code
}

func guideOpensDoor(w *window, tea, hamlet string) {
	w.changeRole("Scan tickets", "")
	w.fill("#door-day", "2031-06-15")
	w.pressOn(fmt.Sprintf("[data-do=choose][value=%q]", guideTea))
	w.shows("0 of 4 inside")
	w.shows(doorIsReady)

	w.scan(tea)
	w.showsScanResult("Admit")
	w.shows("1 of 4 inside")
	w.screenshotForManual("box-office/door.png", 390, 700)
	w.scan(tea)
	w.showsScanResult("Already checked in:")
	w.scan(hamlet)
	w.showsScanResult("Not valid here")
	w.shows("1 of 4 inside")
}

func guideCancels(w *window) {
	w.changeRole("Manage a city", "")
	w.pressNamed("Find a guest")
	w.waitUntil(`document.activeElement.id === 'guest'`)
	w.typeKeys("alice", kb.Enter)
	w.pressFirst("button", `control.innerText.startsWith('Cancel order')`)
	w.pressOn("[data-do=confirm]")
	w.shows("TORC:alice has no seats.")
	w.shows("TORC:alice: It contained ")
}
