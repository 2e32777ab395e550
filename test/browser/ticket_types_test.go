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
)

// typeField returns an expression for the field of a seat's ticket type.
func typeField(root, seat string) string {
	return fmt.Sprintf(`%s.querySelector('[data-seat=%q]')`, root, seat)
}

// chooseType types the first letter of a ticket type into the field of a seat, and checks what that has chosen.
func (w *window) chooseType(root, seat, ticketType string) {
	w.t.Helper()
	w.until(typeField(root, seat) + `.focus(), true`)
	w.typeKeys(ticketType[:1])
	w.until(fmt.Sprintf(`%s.value === %q`, typeField(root, seat), ticketType))
}

// countType types the number of seats that have a ticket type.
func (w *window) countType(ticketType, seats string) {
	w.t.Helper()
	w.clickOn(fmt.Sprintf("[data-type=%q]", ticketType))
	w.typeKeys(seats)
}

// testPageSchoolClass sells tickets to a school class, changes the type of one, and counts the till.
func testPageSchoolClass(t *testing.T, p *consoleProxy) {
	p.raise()
	p.put(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "capacity": 300, "seatsPerCustomer": 40,
		"ticketTypes": []string{"Adult", "Child", "Student"},
	})
	w := p.open("TORM0001", desk)
	w.clickOn(".entry")
	w.click("Sell at the counter")
	w.countType("Child", "25")
	w.countType("Adult", "3")
	w.fill("#buyer", "Hillside")
	w.has(0, ".ticket-types select")
	w.inspectLooks("class-counter", ".panel")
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

	codes := p.codesOf("TORC:Hillside")
	w.click("Find a guest")
	w.typeKeys("Hillside" + kb.Enter)
	w.click("Change type of ticket 4")
	w.until(`document.activeElement.id === 'newType'`)
	w.typeKeys("S")
	w.inspectLooks("class-retype", "[data-submit=saveType]")
	w.click("Save the type")
	w.shows("Ticket 4 is now Student.")
	if after := p.codesOf("TORC:Hillside"); len(codes) != 28 || !slices.Equal(after, codes) {
		t.Errorf("the codes were %q, and are %q", codes, after)
	}
	if ticket := p.must("TORM0001", http.MethodGet, "/v1/tickets/4", ""); !strings.Contains(ticket, `"ticketType":"Student"`) {
		t.Errorf("the ticket is %s", ticket)
	}

	p.must("TORM0001", http.MethodPost, "/v1/events/"+concert+"/check-ins", `{"ticket":5}`)
	w.clickOn(".entry")
	w.click("Ticket totals")
	w.shows("Adult\t4\t0\nChild\t24\t1\nStudent\t2\t0\nTotal\t30\t1")
	w.inspectLooks("class-totals", ".panel")
}

// testPageOfferAsksForTypes accepts an offer from the waiting list, whose tickets could not get types afterwards.
func testPageOfferAsksForTypes(t *testing.T, p *consoleProxy) {
	const seats = `{"eventType":"seminar","eventID":"TOR:concert","seats":3}`
	p.raise()
	p.put(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "capacity": 3, "seatsPerCustomer": 3,
		"offerSeconds": 3600, "ticketTypes": []string{"Adult", "Child"},
	})
	p.must("TORC:bob", http.MethodPost, "/v1/customers/TORC:bob/bookings", seats)
	p.must(visitor, http.MethodPost, "/v1/customers/"+visitor+"/waits", seats)
	p.cancel("TORC:bob", concert)

	w := p.open(visitor, phone)
	w.shows("Offered from the waiting list")
	for _, button := range []string{".ev [data-do=book]", "[data-do=accept]"} { // the programme and the notice lead to the types
		w.clickOn(button)
		w.until(`document.activeElement.dataset.type === 'Adult'`)
	}
	w.countType("Child", "2")
	w.has(1, "[data-do=take][aria-disabled]") // five tickets for three seats
	w.countType("Adult", "1")
	w.shows("Total: 3 seats. 1 × Adult, 2 × Child")
	w.until(`[...document.querySelectorAll('button')].filter(({innerText}) => innerText.startsWith('Book')).length === 1`)
	w.inspectLooks("types-offer", ".holds")
	p.expectChanges(0)

	w.clickOn("[data-do=take]")
	w.shows("3 seats, 1 × Adult, 2 × Child")
	if schedule := p.must(visitor, http.MethodGet, "/v1/customers/"+visitor+"/bookings", ""); strings.Contains(schedule, `"expires"`) {
		t.Errorf("the offer is still held: %s", schedule)
	}
}

// testPageSellsTypes lists types that look like markup and a formula, and follows them from the counter to the door.
func testPageSellsTypes(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.put(concert, eventFields{"plan": "TOR:main"})
	w := p.open("TORM0001", desk)
	w.clickOn(".entry")
	w.click("Ticket types")
	w.typeKeys("Child, under 12")
	w.shows("“Child, under 12” will be saved as a single type.")
	w.click("Save")
	w.shows("Ticket types: “Child, under 12”")

	p.put(concert, eventFields{"ticketTypes": nil})
	w.until(`!document.body.innerText.includes('Ticket types:')`)
	w.click("Ticket types")
	w.typeKeys("Adult" + kb.Enter + " <b> " + kb.Enter + "=1+1")
	w.inspectLooks("types-edit", ".panel")
	w.click("Save")
	w.shows("Ticket types: Adult, <b>, =1+1")

	w.click("Sell at the counter")
	w.click("Stalls, row B, seat 2, available")
	w.chooseType("document", "Stalls/B/2", "<b>")
	w.click("Clear selection")

	const zoomIn = `document.querySelector('[data-do=zoomIn]')`
	w.until(zoomIn + `.getBoundingClientRect().bottom <= ` + floor + `.getBoundingClientRect().top`) // the floor grows downwards
	w.click("Stalls, row B, seat 2, available")
	w.until(typeField("document", "Stalls/B/2") + `.value === 'Adult'`)
	w.click("Stalls, row B, seat 1, available")
	w.click("Stalls, row B, seat W1, wheelchair, available")
	w.chooseType("document", "Stalls/B/1", "<b>")
	w.chooseType("document", "Stalls/B/W1", "=1+1")
	w.fill("#buyer", "bob")
	w.inspectLooks("types-counter", "body")
	w.click("Sell 3 seats")
	w.has(3, ".qr")
	w.shows("<b>\n\nStalls, row B, seat 1")
	w.inspectLooks("types-tickets", ".passes")

	w.click("Back")
	w.shows("seat W1, wheelchair, =1+1")
	w.catchFiles()
	w.click("Print the guest list")
	w.shows("Stalls, row B, seat 1\t<b>")
	w.click("Download (CSV)")
	if file := w.nextFile(); !strings.Contains(file, ",'=1+1,") {
		t.Errorf("the guest list has a formula, or no type: %s", file)
	}
	w.click("Back")
	w.clickOn("[data-do=door]")
	file := w.nextFile()
	if !strings.Contains(file, ",'=1+1\r\n") {
		t.Errorf("the door list has a formula, or no type: %s", file)
	}

	p.cancel("TORC:bob", concert)
	w.click("Import")
	w.shows("Drop a programme")
	w.dropText("door.csv", file)
	w.shows("1 × Adult, 1 × <b>")
	w.click("Import 2 rows")
	w.shows("Imported door.csv: 2 new bookings.")
	p.expectExported(`"ticketType":"=1+1"`, 1)

	w.click("Door")
	w.clickOn(".candidates button")
	w.clickOn("#code")
	w.scan(p.codesOf("TORC:bob")[1])
	w.answers("Admit\n\n<b>\n\nStalls, row B, seat 1")
}

// testPageVisitorsTypes books types without a hall, adds a seat to them, and changes an order that has some.
func testPageVisitorsTypes(t *testing.T, p *consoleProxy) {
	p.raise()
	p.put(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "capacity": 20, "seatsPerCustomer": 6,
		"ticketTypes": []string{"Adult", "Child", "Student"},
	})
	w := p.open(visitor, phone)
	w.clickOn(".ev [data-do=book]")
	w.countType("Child", "1")
	w.inspectLooks("types-visitor", ".chooser")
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
	w.until(`document.querySelector('.order').innerText.includes('1 × Adult, 1 × Child')`)

	// Another tab exchanges the types just before the page looks at the order.
	const look = "GET .*/orders/"
	p.on(look, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		p.on(look, passOn)
		p.changeOrder(visitor, 600, `{"eventType":"seminar","eventID":"TOR:concert","seats":2,"ticketTypes":["Child","Adult"]}`)
		frontEnd.ServeHTTP(w, r)
	})
	w.click("Remove one seat: " + concertLabel)
	w.shows("The order was changed elsewhere")
	w.until(`document.querySelector('.order').innerText.includes('1 × Child, 1 × Adult')`)

	w.click("Remove one seat: " + concertLabel)
	w.click("Book a seat")
	w.has(4, ".qr")
	schedule := p.must(visitor, http.MethodGet, "/v1/customers/"+visitor+"/bookings", "")
	if !strings.Contains(schedule, `"ticketTypes":["Adult","Child","Student","Child"]`) {
		t.Errorf("the visitor has %s", schedule)
	}
}

// testPageSwapHasNoTypes swaps to an event with types, which a swap cannot name.
func testPageSwapHasNoTypes(_ *testing.T, p *consoleProxy) {
	p.stageOperaHouse()
	p.put(opera, eventFields{"ticketTypes": []string{"Adult", "Child"}})
	p.claim(visitor, "bookings", recital)
	w := p.open(visitor, desk)
	w.clickOn("[data-do=swap]")
	w.clickOn(fmt.Sprintf("[data-do=book][value=%q]", opera))
	w.shows("Swap to this category")
	w.has(0, ".ticket-types, .quantity")
}

// testElementTypes keeps the types of a cart, also for a shop that knows none.
func testElementTypes(_ *testing.T, p *consoleProxy) {
	const item = `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","places":["Stalls/1/1","Stalls/1/2"]}`
	w := p.openDrawnHall(4, desk)
	p.put(concert, eventFields{"ticketTypes": []string{"Adult", "<b>"}})
	w.until(`hall.parentNode.append(hall), hall.items = [` + item + `], hall.onchange = () => changes++, !(window.changes = 0)`)
	w.until(typeField("hall.shadowRoot", "Stalls/1/2") + `.value === '' && !('ticketTypes' in hall.items[0])`)

	w.chooseType("hall.shadowRoot", "Stalls/1/2", "<b>")
	w.clickAt(placeIn("hall", "Stalls, row 2, seat 1"))
	const types = `JSON.stringify(JSON.parse(new FormData(hall.form).get('items'))[0].ticketTypes)`
	w.until(types + ` === '[null,"<b>","Adult"]' && changes === 2`)

	w.until(`hall.items = hall.items.map(({ticketTypes, ...rest}) => rest), true`)
	w.until(types + ` === '[null,"<b>","Adult"]'`)
	w.until(`hall.items = [{...` + item + `, ticketTypes: ['Former', null]}], true`)
	w.until(types + ` === '["Former",null]' && ` + typeField("hall.shadowRoot", "Stalls/1/1") + `.value === 'Former'`)

	w.until(placeIn("hall", "Stalls, row 1, seat 1") + `.focus(), true`)
	w.typeKeys(kb.Enter)
	w.until(types + ` === '[null]'`) // without the list, an order would pass the type on to that seat

	// A proposed type outlasts the event's list, and can still be changed.
	w.clickAt(placeIn("hall", "Stalls, row 3, seat 1"))
	w.until(`window.step = hall.form, window.moved = hall, hall.remove(), true`)
	w.until(`JSON.stringify(moved.items[0].ticketTypes) === '[null,"Adult"]'`)
	field := typeField("hall.shadowRoot", "Stalls/3/1")
	p.put(concert, eventFields{"ticketTypes": nil, "capacity": 2})
	w.until(`step.append(moved), true`)
	w.hallSays("hall", "No more seats are on sale.") // its first read of the event may be older than the put
	w.until(types + ` === '[null,"Adult"]' && ` + field + `.innerText.includes('No type')`)
	w.until(field + `.focus(), true`)
	w.typeKeys("N")
	w.until(types + ` === '[null,null]'`)
}

// testPageRemembersTypes joins a waiting list with an adult and a child, and gets the offer on two devices.
func testPageRemembersTypes(_ *testing.T, p *consoleProxy) {
	concerts(eventFields{"capacity": 2, "offerSeconds": 3600, "ticketTypes": []string{"Adult", "Child"}})(p)
	p.order("TORC:bob", "1", 0, orderItem(concert, 2, ""))
	w := p.open(visitor, phone)
	w.clickOn("[data-do=join]")
	w.click("One more: Child")
	w.clickOn(".chooser .main")
	w.has(1, ".waits li")
	p.cancel("TORC:bob", concert)

	other := p.open(visitor, phone)
	other.until(`[...document.querySelectorAll('.held-types input')].map(({value}) => value).join() === '0,0'`)
	other.has(1, "[data-do=take][aria-disabled]")
	other.inspectLooks("offer-asks", ".holds")

	w.do(chromedp.Reload())
	w.clickOn("[data-do=take]")
	w.has(1, ".ticket")
	p.expectBooked(visitor, map[string]int{"Adult": 1, "Child": 1}, nil)
}
