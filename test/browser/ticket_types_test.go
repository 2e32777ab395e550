//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/cluster"
	"dems/test/internal/harness"
)

// typeField returns an expression for the field of a seat's ticket type.
func typeField(root, seat string) string {
	return fmt.Sprintf(`%s.querySelector('[data-seat=%q]')`, root, seat)
}

// chooseType types the first letter of a ticket type into the field of a seat, and checks what that has chosen.
func (w *window) chooseType(root, seat, ticketType string) {
	w.t.Helper()
	w.retryScript(typeField(root, seat) + `.focus()`)
	w.typeKeys(ticketType[:1])
	w.waitUntil(fmt.Sprintf(`%s.value === %q`, typeField(root, seat), ticketType))
}

// countType types the number of seats that have a ticket type.
func (w *window) countType(ticketType, seats string) {
	w.t.Helper()
	w.clickOn(fmt.Sprintf("[data-type=%q]", ticketType))
	w.typeKeys(seats)
}

// testPageSchoolClass sells tickets to a school class, changes the type of one, and checks the totals by type.
func testPageSchoolClass(t *testing.T, p *consoleProxy) {
	p.putEvent(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "capacity": 300, "seatsPerCustomer": 40,
		"ticketTypes": []string{"Adult", "Child", "Student"},
	})
	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.click("Sell at the counter")
	w.countType("Child", "25")
	w.countType("Adult", "3")
	w.fill("#buyer", "Hillside")
	w.has(0, ".ticket-types select")
	w.auditLayouts("class-counter", ".panel")
	w.click("Sell 28 seats")
	w.shows("3 × Adult, 25 × Child. The order ID is")
	w.has(28, ".qr")

	// No field changes another one.
	w.click("Next sale")
	w.click("One more: Student")
	w.shows("Total: 2 seats. 1 × Adult, 1 × Student")
	w.click("Sell 2 seats")
	w.has(2, ".qr")
	w.click("Back")

	codes := p.codesOf(p.customerNamed("Hillside"))
	w.click("Find a guest")
	w.typeKeys("Hillside" + kb.Enter)
	w.click("Hillside")
	w.click("Change type of ticket 4") // the first child's, after the three adults'
	w.waitUntil(`document.activeElement.id === 'newType'`)
	w.typeKeys("S") // selects Student
	w.auditLayouts("class-retype", "[data-submit=saveType]")
	w.click("Save the type")
	w.shows("Ticket 4 is now Student.")
	if after := p.codesOf(p.customerNamed("Hillside")); len(codes) != 28 || !slices.Equal(after, codes) {
		t.Errorf("the codes were %q, and are %q", codes, after)
	}
	if ticket := p.mustSend("TORM0001", http.MethodGet, "/v1/tickets/4", ""); !strings.Contains(ticket, `"ticketType":"Student"`) {
		t.Errorf("the ticket is %s", ticket)
	}

	p.mustSend("TORM0001", http.MethodPost, "/v1/events/"+concert+"/check-ins", `{"ticket":5}`)
	w.clickOn(calendarEvent)
	w.click("Ticket totals")
	// Sold and checked in, over both sales: 3 + 1 adults, 25 - 1 children, and 1 + 1 students.
	w.shows("Adult\t4\t0\nChild\t24\t1\nStudent\t2\t0\nTotal\t30\t1")
	w.auditLayouts("class-totals", ".panel")
}

// testPageOfferAsksForTypes accepts an offer from the waiting list. Its entry has no ticket types, so the page must ask
// for them first.
func testPageOfferAsksForTypes(t *testing.T, p *consoleProxy) {
	const seats = `{"eventType":"seminar","eventID":"TOR:concert","seats":3}`
	p.putEvent(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "capacity": 3, "seatsPerCustomer": 3,
		"offerSeconds": 3600, "ticketTypes": []string{"Adult", "Child"},
	})
	p.mustSend("TORC:bob", http.MethodPost, "/v1/customers/TORC:bob/bookings", seats)
	p.mustSend(visitor, http.MethodPost, "/v1/customers/"+visitor+"/waits", seats)
	p.cancelBooking("TORC:bob", concert)

	w := p.open(visitor, phoneWidth)
	w.shows("Offered from the waiting list")
	for _, button := range []string{eventRow + " [data-do=book]", "[data-do=accept]"} { // the programme and the notice lead to the types
		w.clickOn(button)
		w.waitUntil(`document.activeElement.dataset.type === 'Adult'`)
	}
	w.countType("Child", "2")
	w.has(1, "[data-do=take][aria-disabled]") // the tickets don't add up to the three seats yet
	w.countType("Adult", "1")
	w.shows("Total: 3 seats. 1 × Adult, 2 × Child")
	w.waitUntil(`[...document.querySelectorAll('button')].filter(({innerText}) => innerText.startsWith('Book')).length === 1`)
	w.auditLayouts("types-offer", ".holds")
	p.expectWrites(0)

	w.clickOn("[data-do=take]")
	w.shows("3 seats, 1 × Adult, 2 × Child")
	if schedule := p.mustSend(visitor, http.MethodGet, "/v1/customers/"+visitor+"/bookings", ""); strings.Contains(schedule, `"expires"`) {
		t.Errorf("the offer is still held: %s", schedule)
	}
}

// testPageSellsTypes lists types that look like markup and a formula, and follows them from the counter to the door.
func testPageSellsTypes(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.click("Ticket types")
	w.typeKeys("Child, under 12")
	w.shows("“Child, under 12” will be saved as a single type.")
	w.click("Save")
	w.shows("Ticket types: “Child, under 12”")

	p.putEvent(concert, eventFields{"ticketTypes": nil})
	w.waitUntil(`!document.body.innerText.includes('Ticket types:')`)
	w.click("Ticket types")
	w.typeKeys("Adult" + kb.Enter + " <b> " + kb.Enter + "=1+1")
	w.auditLayouts("types-edit", ".panel")
	w.click("Save")
	w.shows("Ticket types: Adult, <b>, =1+1")

	w.click("Sell at the counter")
	w.click("Stalls, row B, seat 2, available")
	w.chooseType("document", "Stalls/B/2", "<b>")
	w.click("Clear selection")

	// The zoom buttons are above the map, so that they stay in place when it grows.
	const zoomIn = `document.querySelector('[data-do=zoomIn]')`
	w.waitUntil(zoomIn + `.getBoundingClientRect().bottom <= ` + seatMapElement + `.getBoundingClientRect().top`)
	w.click("Stalls, row B, seat 2, available")
	w.waitUntil(typeField("document", "Stalls/B/2") + `.value === 'Adult'`) // clearing the selection has reset the type
	w.click("Stalls, row B, seat 1, available")
	w.click("Stalls, row B, seat W1, wheelchair, available")
	w.chooseType("document", "Stalls/B/1", "<b>")
	w.chooseType("document", "Stalls/B/W1", "=1+1")
	w.fill("#buyer", "TORC:bob")
	w.auditLayouts("types-counter", "body")
	w.click("Sell 3 seats")
	w.has(3, ".qr")
	w.shows("<b>\n\nStalls, row B, seat 1")
	w.auditLayouts("types-tickets", ".passes")

	w.click("Back")
	w.shows("seat W1, wheelchair, =1+1")
	w.captureDownloads()
	w.click("Print the guest list")
	w.shows("Stalls, row B, seat 1\t<b>")
	w.click(downloadButton)
	if file := w.nextTableText(); !strings.Contains(file, ",=1+1,") {
		t.Errorf("the guest list has a formula, or no type: %s", file)
	}
	w.click("Back")
	w.clickOn(doorListButton)
	file := w.nextDownload()
	if table := tableText(tableIn(t, file)); !strings.Contains(table, ",=1+1\n") {
		t.Errorf("the door list has a formula, or no type: %s", table)
	}

	p.cancelBooking("TORC:bob", concert)
	w.click("Import")
	w.shows("Drop a programme")
	w.dropDownload("door.xlsx", file)
	w.clickOn("[name=rebook]")
	w.shows("1 × Adult, 1 × <b>")
	w.click("Import 2 rows") // one for each category
	w.shows("Imported door.xlsx: 2 new bookings.")
	p.expectExported(`"ticketType":"=1+1"`, 1)

	w.click("Door")
	w.clickOn(doorEventList + " button")
	w.clickOn("#code")
	w.scan(p.codesOf("TORC:bob")[1])
	w.showsScanResult("Admit\n\n<b>\n\nStalls, row B, seat 1")
}

// testPageVisitorsTypes books types without a hall, adds a seat to them, and changes an order that has some.
func testPageVisitorsTypes(t *testing.T, p *consoleProxy) {
	p.putEvent(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "capacity": 20, "seatsPerCustomer": 6,
		"ticketTypes": []string{"Adult", "Child", "Student"},
	})
	w := p.open(visitor, phoneWidth)
	w.clickOn(eventRow + " [data-do=book]")
	w.countType("Child", "1")
	w.auditLayouts("types-visitor", ".chooser")
	w.click("Book 2 seats")
	w.shows("2 seats, 1 × Adult, 1 × Child")

	w.click("Add a seat to " + concertLabel)
	w.click("One fewer: Adult")
	w.countType("Student", "1")
	w.click("Book a seat")
	w.shows("3 seats, 1 × Adult, 1 × Child, 1 × Student")

	w.click("Add a seat to " + concertLabel)
	w.countType("Child", "1")
	w.click("Add to order")
	w.waitUntil(`document.querySelector('.order').innerText.includes('1 × Adult, 1 × Child')`)

	// Another tab adds an adult just before the page looks at the order.
	const look = "GET .*/orders/"
	p.on(look, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		p.on(look, passOn)
		p.changeOrder(visitor, usualHoldSeconds, `{"eventType":"seminar","eventID":"TOR:concert","seats":3,"ticketTypes":["Adult","Adult","Child"]}`)
		frontEnd.ServeHTTP(w, r)
	})
	const oneAdultFewer = "[data-do=oneFewerOfType][data-kind=Adult]"
	w.clickOn(oneAdultFewer)
	w.shows("The order was changed elsewhere")
	w.waitUntil(`document.querySelector('.order').innerText.includes('2 × Adult, 1 × Child')`)

	w.has(0, "[data-do=oneFewer]") // it would remove the child
	w.auditLayouts("types-order", ".order")
	w.clickOn(oneAdultFewer)
	w.waitUntil(`document.querySelector('.order').innerText.includes('1 × Adult, 1 × Child')`)
	w.clickOn(oneAdultFewer)
	w.click("Book a seat")
	w.has(4, ".qr") // three from before, and the child's that was left in the order
	schedule := p.mustSend(visitor, http.MethodGet, "/v1/customers/"+visitor+"/bookings", "")
	if !strings.Contains(schedule, `"ticketTypes":["Adult","Child","Student","Child"]`) {
		t.Errorf("the visitor has %s", schedule)
	}
}

// testPageSwapHasNoTypes checks that the form for a swap offers no ticket types, because that request can't specify
// any.
func testPageSwapHasNoTypes(_ *testing.T, p *consoleProxy) {
	p.stageOperaHouse()
	p.putEvent(opera, eventFields{"ticketTypes": []string{"Adult", "Child"}})
	p.book(visitor, recital)
	w := p.open(visitor, desktopWidth)
	w.clickOn("[data-do=swap]")
	w.clickOn(fmt.Sprintf("[data-do=book][value=%q]", opera))
	w.shows("Swap to this category")
	w.has(0, ".ticket-types, .quantity")
}

// testElementTypes checks that <dems-hall> keeps the ticket type of each seat in a cart. null is a seat without a type.
func testElementTypes(_ *testing.T, p *consoleProxy) {
	const item = `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","places":["Stalls/1/1","Stalls/1/2"]}`
	w := p.openSquareHall(smallSide, desktopWidth)
	p.putEvent(concert, eventFields{"ticketTypes": []string{"Adult", "<b>"}})
	// Reattaching the element makes it read the event again. changes counts its change events.
	w.retryScript(`hall.parentNode.append(hall), hall.items = [` + item + `], hall.onchange = () => changes++, window.changes = 0`)
	w.waitUntil(typeField("hall.shadowRoot", "Stalls/1/2") + `.value === '' && !('ticketTypes' in hall.items[0])`)

	w.chooseType("hall.shadowRoot", "Stalls/1/2", "<b>")
	w.clickAt(seatIn("hall", "Stalls, row 2, seat 1"))
	const types = `JSON.stringify(JSON.parse(new FormData(hall.form).get('items'))[0].ticketTypes)`
	w.waitUntil(types + ` === '[null,"<b>","Adult"]' && changes === 2`)

	// The types survive a shop that drops the field. A type that the event doesn't list is kept too.
	w.retryScript(`hall.items = hall.items.map(({ticketTypes, ...rest}) => rest)`)
	w.waitUntil(types + ` === '[null,"<b>","Adult"]'`)
	w.retryScript(`hall.items = [{...` + item + `, ticketTypes: ['Former', null]}]`)
	w.waitUntil(types + ` === '["Former",null]' && ` + typeField("hall.shadowRoot", "Stalls/1/1") + `.value === 'Former'`)

	// Deselect the seat that has a type. The item must still list null, or the order would pass the type on to the
	// other seat.
	w.retryScript(seatIn("hall", "Stalls, row 1, seat 1") + `.focus()`)
	w.typeKeys(kb.Enter)
	w.waitUntil(types + ` === '[null]'`)

	// A new seat gets the first type. It keeps that while the element is detached and the event drops its types.
	w.clickAt(seatIn("hall", "Stalls, row 3, seat 1"))
	w.retryScript(`window.step = hall.form, window.moved = hall, hall.remove()`)
	w.waitUntil(`JSON.stringify(moved.items[0].ticketTypes) === '[null,"Adult"]'`)
	field := typeField("hall.shadowRoot", "Stalls/3/1")
	p.putEvent(concert, eventFields{"ticketTypes": nil, "capacity": 2})
	w.retryScript(`step.append(moved)`)
	w.hallShows("hall", "No more seats are on sale.") // its first read of the event may be older than the put
	w.waitUntil(types + ` === '[null,"Adult"]' && ` + field + `.innerText.includes('No type')`)
	w.retryScript(field + `.focus()`)
	w.typeKeys("N") // selects "No type"
	w.waitUntil(types + ` === '[null,null]'`)
}

// testPageWaitsWithTypes joins a waiting list with an adult and a child at level 11, and books the offer on another
// device. A manager then gives a type to a ticket that is in no order.
func testPageWaitsWithTypes(t *testing.T, p *consoleProxy) {
	_, err := p.cluster.Change(t.Context(), cluster.Change{Kind: cluster.Raise})
	harness.MustSucceed(t, err)
	p.stageConcerts(eventFields{"capacity": 3, "offerSeconds": 3600, "ticketTypes": []string{"Adult", "Child"}})
	p.book("TORC:cy", concert) // ticket 1
	p.bookOrder("TORC:bob", "1", orderItem(concert, 2, noCategory))
	w := p.open(visitor, phoneWidth)
	w.clickOn("[data-do=join]")
	w.click("One more: Child")
	w.clickOn(".chooser .main")
	w.showsIn(".waits", "1 × Adult, 1 × Child")
	w.waitUntil(`!Object.keys(localStorage).some((key) => key.startsWith('dems-wait-types'))`)
	p.cancelBooking("TORC:bob", concert)

	other := p.open(visitor, phoneWidth)
	other.waitUntil(`[...document.querySelectorAll('.held-types input')].map(({value}) => value).join() === '1,1'`)
	other.clickOn("[data-do=take]")
	other.has(1, bookingCard)
	p.expectBooked(visitor, map[string]int{"Adult": 1, "Child": 1}, nil)

	codes := p.codesOf("TORC:cy")
	manager := p.open("TORM0001", desktopWidth)
	manager.click("Find a guest")
	manager.typeKeys("TORC:cy" + kb.Enter)
	manager.click("Change type of ticket 1")
	manager.waitUntil(`document.activeElement.id === 'newType'`)
	manager.typeKeys("C") // selects Child
	manager.click("Save the type")
	manager.has(0, "[data-submit=saveType]")
	p.expectBooked("TORC:cy", map[string]int{"Child": 1}, nil)
	if after := p.codesOf("TORC:cy"); !slices.Equal(after, codes) {
		t.Errorf("the codes were %q, and are %q", codes, after)
	}
}

// testPageRemembersTypes joins a waiting list with an adult and a child at level 10, and gets the offer on two devices.
// Only the device that has joined remembers the types.
func testPageRemembersTypes(_ *testing.T, p *consoleProxy) {
	p.stageConcerts(eventFields{"capacity": 2, "offerSeconds": 3600, "ticketTypes": []string{"Adult", "Child"}})
	p.bookOrder("TORC:bob", "1", orderItem(concert, 2, noCategory))
	w := p.open(visitor, phoneWidth)
	w.clickOn("[data-do=join]")
	w.click("One more: Child")
	w.clickOn(".chooser .main")
	w.has(1, ".waits li")
	p.cancelBooking("TORC:bob", concert)

	other := p.open(visitor, phoneWidth)
	other.waitUntil(`[...document.querySelectorAll('.held-types input')].map(({value}) => value).join() === '0,0'`)
	other.has(1, "[data-do=take][aria-disabled]")
	other.auditLayouts("offer-asks", ".holds")

	w.do(chromedp.Reload())
	w.clickOn("[data-do=take]")
	w.has(1, bookingCard)
	p.expectBooked(visitor, map[string]int{"Adult": 1, "Child": 1}, nil)
}
