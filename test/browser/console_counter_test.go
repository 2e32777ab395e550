//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// typeKeys types into the field that has the focus.
func (w *window) typeKeys(keys ...string) {
	w.t.Helper()
	w.do(chromedp.KeyEvent(strings.Join(keys, "")))
}

// addCategory types a category into a new row of the open form.
func (w *window) addCategory(name, seats string) {
	w.t.Helper()
	w.click("Add a category")
	w.waitUntil(`document.activeElement.name === 'categoryName' && document.activeElement.value === ''`)
	w.typeKeys(name, kb.Tab, seats)
}

// testPageSeasonSetup adds a type and an event of it, gives it categories, and postpones it.
func testPageSeasonSetup(_ *testing.T, p *consoleProxy) {
	const event = "childrenstheatre/TOR:peter-pan-2033-05-20-1500"
	w := p.open("TORM0001", desktopWidth)
	w.shows("There are no events in May 2033.")
	w.has(1, `.note a[href="#import"]`)

	w.press(setupFold)
	w.press("Event types")
	w.has(3, panelRow) // the built-in types: conference, seminar and trade show
	p.on("PUT", afterApplying(dropConnection))
	w.typeKeys("Children's théâtre", kb.Enter)
	w.shows("Waiting for confirmation.")
	p.on("PUT", passOn)
	w.shows("Event type added.")
	w.shows("childrenstheatre")
	w.click("Edit the type Children's théâtre")
	w.fill("#typeLabel", "For children")
	w.auditLayouts("season-types", "body")
	w.click("Relabel “Children's théâtre”")
	w.shows("Label updated.")

	w.click("Add an event")
	w.fill("#type", "childrenstheatre")
	w.fill("#date", "2033-05-20")
	w.fill("#endDate", "2033-05-21")
	w.fill("#title", "Peter Pan")
	w.fill("#venue", "Main Stage")
	w.fill("#startTime", "15:00")
	w.unfold(ticketingFold)
	w.addCategory("stalls", "20")
	w.click("Add event")
	w.shows("stalls: 0 of 20 booked")
	p.bookOrder("TORC:alice", "1", orderItem(event, 1, "stalls"))
	w.shows("stalls: 1 of 20 booked")

	managerSetsCategories(p, w, event)
	managerPostpones(p, w, event)
}

func managerSetsCategories(p *consoleProxy, w *window, event string) {
	w.press("Categories")
	w.has(0, "[data-do=dropCategory]") // a seat is taken
	w.addCategory("wrong", "1")
	w.addCategory("Stalls", "5")
	w.has(1, ".quota input:invalid") // "stalls" exists already
	w.click("Remove category 2")
	w.fill(".quota:last-of-type [name=categoryName]", "upper circle") // a name can't contain a space
	w.has(1, ".quota input:invalid")
	w.fill(".quota:last-of-type [name=categoryName]", "Child")
	w.fill("#seatsPerCustomer", "4")
	w.auditLayouts("season-categories", ".panel")

	w.do(chromedp.EmulateViewport(desktopWidth, 900))
	w.scrollTo("body")
	w.hasOnScreen("[data-key=save]")
	// A colleague changes the capacity, which was the form's default of 30.
	p.putEvent(event, eventFields{"capacity": 40})
	w.click("Save")
	w.shows("Seats: from “30” to “40”")
	w.click("Save my changes")
	w.shows("child: 0 of 5 booked")
	p.expectEvent(event, `"capacity":40`, `"categories":{"child":5,"stalls":20}`, `"seatsPerCustomer":4`)
}

func managerPostpones(p *consoleProxy, w *window, event string) {
	w.press("Postpone")
	w.shows("The tickets stay valid (1 seat).")
	w.has(1, "[data-key=save][aria-disabled]")
	w.fill("#date", "2033-06-30")
	w.waitUntil(`endDate.value === '2033-07-01'`) // the end moves with the start
	w.fill("#venue", "Studio")
	w.auditLayouts("season-postpone", ".panel")

	p.on("PUT", afterApplying(answerHTML(http.StatusGatewayTimeout)))
	w.press("Save the new date")
	w.shows("Waiting for confirmation.")
	p.on("PUT", passOn)
	w.shows("It is now on Thu 30 Jun 2033, 15:00 to Fri 1 Jul 2033, Studio.")
	w.shows("Toronto, June 2033")
	w.waitUntil(`document.activeElement.dataset.do === 'postpone'`)
	p.expectEvent(event, `"booked":1`, `"date":"2033-06-30"`, `"endDate":"2033-07-01"`)

	managerIsWarnedOfClosingTime(w)

	// An event with a short ID can't move to another date.
	p.addEvent("seminar/TORM100633", seatCounts{capacity: 5})
	w.clickOn(`[value="seminar/TORM100633"]`)
	w.shows("0 of 5 seats booked")
	w.click("Postpone")
	w.shows("The date is part of the event ID TORM100633")
	w.has(0, "#date")
}

// managerIsWarnedOfClosingTime sets the time at which sales close. Both forms that can change the event's date must
// then warn if the date changes and that time doesn't.
func managerIsWarnedOfClosingTime(w *window) {
	const warning = `[data-key="note closes"]`
	w.press("Edit details")
	w.press(salesFold)
	w.fill("#closes", "2033-06-30T12:00")
	w.press("Save")
	w.shows("Event saved.")

	for _, form := range []string{"Postpone", "Edit details"} {
		w.press(form)
		w.fill("#venue", "Attic")
		w.has(0, warning)
		w.fill("#date", "2033-07-20")
		w.has(1, warning)
		w.fill("#closes", "2033-07-20T12:00")
		w.has(0, warning)
		w.press("Discard")
	}
}

// testPageCounter sells seats of a paid event to a walk-in and to a named customer.
func testPageCounter(t *testing.T, p *consoleProxy) {
	p.stageOperaHouse()
	p.putEvent(opera, eventFields{"paid": true, "venue": "Opera House"})
	w := p.open("TORM0001", desktopWidth)
	w.clickOn(fmt.Sprintf("[value=%q]", opera))
	w.press("Sell at the counter")
	w.shows("Choose at least one seat.")
	w.has(1, "[data-submit=sell] .main[aria-disabled]")

	w.fill("[data-category=stalls]", "2")
	w.fill("[data-category=box]", "3") // the box has only two seats
	w.click("Sell 5 seats")
	w.shows("There are no longer enough seats available.")
	w.click("Dismiss")
	w.fill("[data-category=box]", "1")
	w.auditLayouts("counter-form", "body")

	p.on("PUT", afterApplying(dropConnection))
	w.press("Sell 3 seats")
	w.shows("Waiting for confirmation.")
	p.on("PUT", passOn)
	w.shows("Sold 3 seats to Walk-in (TORC:walk-in-")
	p.expectEvent(opera, `"booked":3`)

	walkIn := regexp.MustCompile(`TORC:walk-in-\w+`).FindString(evaluate[string](w, `document.body.innerText`))
	codes := expectHandout(t, w, p.mustSend("TORM0002", http.MethodGet, "/v1/customers/"+walkIn+"/bookings", ""), 3)
	w.auditLayouts("counter-tickets", "body")
	managerPrintsTickets(w, codes)

	w.press("Next sale")
	w.shows("1 left")
	w.fill("[data-category=box]", "1")
	w.fill("#buyer", " torc:Bob")
	w.press("Sell a seat")
	w.shows("Sold a seat to TORC:Bob.")
	expectHandout(t, w, p.mustSend("TORM0002", http.MethodGet, "/v1/customers/TORC:Bob/bookings", ""), 1)

	w.press("Back")
	w.shows("4 of 12 seats booked")
	w.has(4, bookedSeatRow)

	counterStaysInDoubt(p, w)
}

// counterStaysInDoubt reopens the counter after a sale whose outcome is unknown, and tries again. Only one seat is
// sold.
func counterStaysInDoubt(p *consoleProxy, w *window) {
	p.on("PUT", afterApplying(dropConnection))
	w.click("Sell at the counter")
	w.fill("[data-category=stalls]", "1")
	w.click("Sell a seat")
	w.shows("Waiting for confirmation.")

	w.click("Back")
	w.click("Sell at the counter")
	w.fill("[data-category=stalls]", "1")
	w.typeKeys(kb.Enter)
	w.shows("The last request has not been confirmed.")
	w.advanceClock(retryPeriod) // the page stops retrying, and looks the order up
	w.shows("Sold a seat to Walk-in (TORC:walk-in-")
	w.has(1, soldTicketQR)
	p.expectEvent(opera, `"booked":5`) // four before, and this one
}

// expectHandout checks that the page shows the tickets of a schedule, and no others. It returns their codes.
func expectHandout(t *testing.T, w *window, schedule string, tickets int) []string {
	t.Helper()
	w.has(tickets, soldTicketQR)
	shown := evaluate[[]string](w, `[...document.querySelectorAll('.handout code')].map((code) => code.textContent)`)

	want := codesIn(schedule)
	if !slices.Equal(slices.Sorted(slices.Values(shown)), slices.Sorted(slices.Values(want))) {
		t.Fatalf("the page shows the codes %s, want %s", shown, want)
	}
	return shown
}

// managerPrintsTickets reads the last ticket from the page as it would be printed.
func managerPrintsTickets(w *window, codes []string) {
	w.t.Helper()
	w.emulatePrint()
	w.waitUntil(`document.body.innerText.startsWith('Tosca')`)
	w.waitUntil(`![...document.querySelectorAll('a, button')].some((control) => control.checkVisibility())`)
	w.expectQRCode(len(codes)-1, codes[len(codes)-1])
	w.resize(desktopWidth, "light")
}

// testPageGuests finds guests, and cancels a ticket, an order, a booking, a hold and a wait.
func testPageGuests(t *testing.T, p *consoleProxy) {
	const alice = "TORC:alice"
	p.stageOperaHouse()
	p.bookOrder(alice, "a|1", orderItem(opera, 3, "stalls"), orderItem(gala, 2, noCategory))
	p.holdOrder("TORC:bob", "cart-7", orderItem(opera, 2, "box"))
	p.book(alice, recital)
	p.hold(alice, ball)
	p.addEvent(fridaySeminar, seatCounts{capacity: 1, booked: 1})
	p.joinWaitingList(alice, fridaySeminar)

	w := p.open("TORM0001", desktopWidth)
	w.clickOn(fmt.Sprintf("[value=%q]", opera))
	w.shows("TORC:bob\n2 seats, box, order cart-7, until ")
	w.auditLayouts("guests-event", "body")

	// The customer pays while the manager is asked whether to release the order.
	w.findInEvent("order", "cart-7")
	w.clickOn("[data-key=found] .guest")
	w.click("Release order cart-7")
	release := p.delay("DELETE")
	w.click("Yes, release order cart-7")
	p.bookOrder("TORC:bob", "cart-7", orderItem(opera, 2, "box"))
	release()
	w.shows("The request was rejected. Nothing was changed.")
	w.shows("Cancel order cart-7")
	w.click("Back")
	w.shows("5 of 12 seats booked")
	w.has(0, ".held")

	w.press(alice)
	w.press("Cancel ticket 2")
	w.shows("Cancel ticket 2 for TORC:alice?")
	w.auditLayouts("guests-ticket", "body")
	w.typeKeys(kb.Enter) // the focus is on the button that keeps the ticket
	w.waitUntil(`document.activeElement.ariaLabel === 'Cancel ticket 2'`)
	p.expectWrites(1) // still only the rejected release

	p.on("DELETE", afterApplying(dropConnection))
	w.typeKeys(kb.Enter)
	w.press("Yes, cancel ticket 2")
	w.shows("Waiting for confirmation.")
	p.on("DELETE", passOn)
	w.shows("Ticket 2 cancelled.")
	p.expectEvent(opera, `"booked":4`)

	w.clickOn(fmt.Sprintf("[data-do=handOut][value=%q]", opera))
	expectHandout(t, w, p.mustSend(alice, http.MethodGet, "/v1/customers/"+alice+"/bookings/TOR:opera-0520", ""), 2)

	w.click("Find a guest")
	w.typeKeys("torc:alice", kb.Enter)
	w.click("Cancel order a|1")
	w.shows("It contains 2 seats for “Tosca")
	w.shows("and 2 seats for “Gala")
	w.click("Yes, cancel order a|1")
	w.shows("Order a|1 cancelled.")
	p.expectEvent(gala, `"booked":0`)

	for _, button := range []string{"Cancel the booking", "Release the hold", "Remove the waiting-list entry"} {
		w.click(button)
		w.clickOn("[data-do=confirm]")
	}
	w.shows("TORC:alice has no seats.")
}
