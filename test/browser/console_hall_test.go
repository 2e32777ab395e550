//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems"
	"dems/internal/seating"
)

const (
	concert      = "seminar/TOR:concert"
	concertLabel = "Concert, Toronto, Sun 15 May, 19:30"
)

// smallHall has two rows of 10 seats. A | is an aisle.
var smallHall = []dems.PlanRow{
	{Section: "Stalls", Row: "A", Category: "stalls", Places: "9,7,5 | 3,1,2,4 | 6,8,10"},
	{Section: "Stalls", Row: "B", Category: "stalls", Places: "1-4 | 5-8"},
	{Section: "Stalls", Row: "B", Category: "wheelchair", Places: "| W1,W2"},
}

func planOf(rows []dems.PlanRow) string {
	body, _ := json.Marshal(map[string]any{"name": "Main hall", "rows": rows}) // it has only texts and numbers
	return string(body)
}

// stageHall uploads the seating plan TOR:main, and adds a concert that does not use it yet.
func (p *consoleProxy) stageHall(rows []dems.PlanRow) {
	p.t.Helper()
	p.mustSend("TORM0002", http.MethodPut, "/v1/plans/TOR:main", planOf(rows))
	p.putEvent(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "capacity": 1, "seatsPerCustomer": 6,
	})
}

// bookSeatForOther books a numbered seat of the concert for TORC:other.
func (p *consoleProxy) bookSeatForOther(place string) {
	p.t.Helper()
	const item = `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","places":[%q]}`
	p.bookOrder("TORC:other", "1", fmt.Sprintf(item, place))
}

// uploadFile chooses a file in the one field of the page that takes any.
func (w *window) uploadFile(path string) {
	w.t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		w.t.Fatal(err)
	}
	w.do(chromedp.SetUploadFiles(chromedp.CSS("[type=file]"), []string{path}))
}

// testPageReadsPlans checks that the page and the cluster expand a random seating plan to the same seats. If they
// differed, a click on one seat would sell another.
func testPageReadsPlans(t *testing.T, p *consoleProxy) {
	// Ranges of seat numbers, and labels that only look like ranges.
	items := []string{
		"1-3", "18-16", "08-11", "100-098", "W1-W3", "A-C", "z - x", "20–22", "12-bis", "-5", "V1-X2", "甲1-甲2", "A-c",
		"4-5-6", "0", "\u00a07\u3000", "900000000000001-900000000000002",
	}
	random := rand.New(rand.NewPCG(1, 2))
	oneOf := func(texts ...string) string { return texts[random.IntN(len(texts))] }

	var rows []dems.PlanRow
	for row := range 40 {
		for _, item := range random.Perm(len(items)) {
			places := oneOf("", "", "| ", "|,") + items[item] + oneOf("", "", ",|", fmt.Sprint(", n", item))
			rows = append(rows, dems.PlanRow{Section: oneOf("", "East", " East"), Row: fmt.Sprint(row), Places: places})
		}
	}
	plan, err := seating.Compile(rows)
	if err != nil {
		t.Fatal(err)
	}

	w := p.open(visitor, desktopWidth)
	w.runScript(`Promise.all([import('./sources/common/hall.js'), import('./sources/manager/ranges.js')])
	  .then((modules) => Object.assign(window, ...modules))`)
	w.waitUntil(`'hallOf' in window`)
	got := evaluate[[]string](w, `(window.places = hallOf(`+planOf(rows)+`).places).map((p) => p.name + p.followsAisle)`)
	if len(got) != plan.Len() {
		t.Fatalf("the page has %d places, want %d", len(got), plan.Len())
	}
	for i := range seating.Place(plan.Len()) {
		if want := fmt.Sprint(plan.Name(i), plan.AisleBefore(i)); got[i] != want {
			t.Fatalf("seat %d is %s, want %s", i, got[i], want)
		}
	}
	// Compressing seats to ranges and expanding them again loses nothing. Every seventh is left out, to break up the
	// ranges.
	w.waitUntil(`((names) => expanded(asRanges(new Set(names))).sort().join() === names.sort().join())(
	  places.filter(({index}) => index % 7).map(({name}) => name))`)
}

// testPageStadium opens a map of 40 sections with 25 rows of 40 seats each, and logs how long that takes.
func testPageStadium(t *testing.T, p *consoleProxy) {
	var rows []dems.PlanRow
	for row := range 1000 {
		section := fmt.Sprint("Block ", 1+row/25)
		rows = append(rows, dems.PlanRow{Section: section, Row: fmt.Sprint(1 + row%25), Category: "stalls", Places: "1-40"})
	}
	p.stageHall(rows)
	p.putEvent(concert, eventFields{"plan": "TOR:main"})

	w := p.open(visitor, desktopWidth)
	w.runScript(`addEventListener('click', ({timeStamp}) => { window.pressed = timeStamp; }, true)`)
	w.click("Choose seats: " + concertLabel)
	w.has(40, "[data-do=section]")
	t.Logf("the sections are shown after %.0f ms", evaluate[float64](w, `performance.now() - pressed`))
	w.auditLayouts("hall-sections", ".chooser")
	w.clickOn(`[data-do=section][value="39"]`)
	w.has(1000, "[data-do=place]")
	t.Logf("a section is shown after %.0f ms", evaluate[float64](w, `performance.now() - pressed`))

	// Polls of the unchanged map must get 304 Not Modified.
	const answers = `performance.getEntriesByType('resource').filter(({name}) => /\/places$|\/plans\//.test(name))`
	w.runScript(`performance.clearResourceTimings()`)
	w.waitUntil(answers + `.length >= 2`)
	w.waitUntil(answers + `.every(({responseStatus}) => responseStatus === 304)`)

	// The focus starts in the first row.
	w.typeKeys(kb.ArrowDown, kb.End, kb.Enter)
	w.shows("Block 40, row 2, seat 40 (stalls).")
	p.bookSeatForOther("Block 40/2/40")
	w.shows("No longer available: Block 40, row 2, seat 40.")
	w.has(0, ".chooser .main")
	w.click("All sections")
	w.waitUntil(`document.activeElement.innerText.includes('999 of 1,000 seats available')`)
}

// testPageVisitorsPlaces books the best available seats and a selected one, and then changes single tickets.
func testPageVisitorsPlaces(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.putEvent(concert, eventFields{"plan": "TOR:main", "blocked": []string{"Stalls/B/8"}})
	w := p.open(visitor, desktopWidth)

	w.click("Choose seats: " + concertLabel)
	w.has(1, `[aria-label="Stalls, row B, seat 8, blocked"][aria-disabled]`)
	w.clickOn(partySizeField)
	w.typeKeys("5", kb.Enter) // smallHall has at most four seats between aisles
	w.shows("No row has that many seats together.")
	w.click("Allow separate seats if needed")
	w.click("Add to order")
	w.click("Remove one seat: " + concertLabel + ", stalls")
	w.click("Add more: " + concertLabel)
	w.click("Stalls, row B, seat 7, available")
	w.click("Add a seat to the order")
	w.click("Book 5 seats")
	w.has(5, ".qr")
	w.shows("Stalls, row B, seat 7")

	w.click("Back to the events")
	w.click("Add a seat to " + concertLabel)
	w.has(5, "button.is-yours")
	w.click("Stalls, row B, seat W1, wheelchair, available")
	w.auditLayouts("hall-add", eventRow)
	w.click("Book a seat")
	w.click("Cancel " + concertLabel)
	w.click("Cancel just one ticket")
	w.has(6, ".qr")

	w.clickOn("[data-do=cancelTicket]")
	w.auditLayouts("hall-give-back", "body")
	w.click("Yes, cancel it")
	w.has(5, ".qr")
	leaked := p.codesOf(visitor)[0]
	w.clickOn("[data-do=replaceTicket]")
	w.click("Replace the code")
	w.waitUntil(fmt.Sprintf(`!document.body.innerText.includes(%q)`, leaked))
	w.has(5, ".qr")

	ticket := evaluate[string](w, `document.querySelector('.pass').dataset.key`)
	p.mustSend("TORM0002", http.MethodPost, "/v1/tickets/"+ticket+"/replacements", `{"customerID":"TORC:bob"}`)
	w.shows("One of your tickets was transferred.")
	if got := len(p.codesOf(visitor)); got != 4 { // of six, one was cancelled and one transferred
		t.Errorf("the visitor has %d tickets", got)
	}
}

// testPageManagersPlaces gives an event a seating plan, blocks and sells seats, and follows one ticket to the guest
// list.
func testPageManagersPlaces(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.click("Seat map")
	w.fill("#plan", "TOR:main")
	w.click("Use this plan, and put all of its seats on sale")
	w.click("Select whole rows")
	w.click("Stalls, row B, seat 2, available")
	w.click("Block 10 seats")
	w.shows("The event has 10 blocked seats.")
	w.click("Select whole rows")
	w.click("Stalls, row B, seat 3, blocked")
	w.auditLayouts("hall-block", "body")
	w.click("Unblock 1 seat")
	w.shows("11 of 20 seats are available.")

	w.click("Back")
	w.click("Sell at the counter")
	w.click("Stalls, row A, seat 7, available")
	w.click("Stalls, row B, seat W2, wheelchair, blocked")
	w.fill("#buyer", "Zoë O'Neil")
	w.auditLayouts("hall-counter", "body")
	w.click("Sell 2 seats")
	w.has(2, ".qr")

	w.click("Back")
	w.click("Zoë O'Neil")
	w.click("Transfer ticket 1")
	w.auditLayouts("hall-transfer", "body")
	w.typeKeys("Bob", kb.Enter)
	w.shows("Bob now has ticket 3.") // a transfer issues a new ticket
	bob := p.customerNamed("Bob")
	expectHandout(t, w, p.mustSend(bob, http.MethodGet, "/v1/customers/"+bob+"/bookings", ""), 1)
	w.click("Back")

	managerAdmitsByNumber(w)
	w.click("Toronto")
	w.click("Print the guest list")
	// Bob's row has his ticket, seat, order and check-in. The row of seat W2 still has an empty box to tick.
	w.waitUntil(`/Bob\t3\tStalls, row A, seat 7\tticket-3\t\d.*checked out\n.*W2.*☐/.test(document.body.innerText)`)
	w.auditLayouts("hall-guests", "body")
	w.emulatePrint()
	w.waitUntil(`document.body.innerText.startsWith('Guest list: Concert')`)
	w.resize(desktopWidth, "light")

	w.click("Back")
	w.captureDownloads()
	w.clickOn(doorListButton)
	file := w.nextDownload()
	// Importing the downloaded list can restore a cancelled booking, with its seat.
	p.cancelBooking(bob, concert)
	w.click("Import")
	w.shows("Drop a programme")
	w.dropDownload("door.xlsx", file)
	w.clickOn("[name=rebook]")
	w.click("Import 1 row")
	w.shows("Imported door.xlsx: 1 new booking.")
	p.expectExported(`"place":"Stalls/A/7"`, 1)
}

// managerAdmitsByNumber types a ticket's number. The field for codes rejects it, and the one for numbers admits the
// guest.
func managerAdmitsByNumber(w *window) {
	w.click("Door")
	w.clickOn(doorEventList + " button")
	w.scan("3")
	w.showsScanResult("That is not a ticket code.")
	w.clickOn("#ticket")
	w.scan("3")
	w.showsScanResult("Admit\n\nStalls, row A, seat 7")
	w.clickOn("summary")
	w.auditLayouts("hall-door", "body")
	w.click("Check everyone out")
	w.shows("0 of 2 inside, 1 checked out")
}

// testPageUploadsPlan corrects a plan that has a place twice, saves it, and removes it.
func testPageUploadsPlan(t *testing.T, p *consoleProxy) {
	w := p.open("TORM0001", desktopWidth)
	upload := func(lines ...string) {
		path := filepath.Join(t.TempDir(), "Studio 2.csv")
		if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
		w.uploadFile(path)
	}

	w.unfold(setupFold)
	w.click("Seating plans")
	upload("Row,Seat", "A,1-4", "A,4")
	w.shows("The plan cannot be saved yet.")
	w.shows("A/4")
	w.mentionsNoFlags()
	w.auditLayouts("hall-faulty", "body")

	upload("Row,Seat", "A,1-4", "A,<b>")
	w.click("Save 5 seats")
	w.click("Show the seat map")
	w.has(1, `[aria-label="row A, seat <b>, available"]`)
	w.click("Remove TOR:studio-2")
	w.auditLayouts("hall-list", "body")
	w.click("Remove the plan")
	w.shows("Seating plan TOR:studio-2 removed.")
}

// wideHall has 11 rows of stalls and a balcony row, with 20 seats each: 240 in all. It is too wide for a phone.
func wideHall() (rows []dems.PlanRow) {
	for _, row := range "ABCDEFGHJKL" {
		rows = append(rows, dems.PlanRow{Section: "Stalls", Row: string(row), Category: "stalls", Places: "1-4 | 5-16 | 17-20"})
	}
	return append(rows, dems.PlanRow{Section: "Balcony", Row: "A", Category: "balcony", Places: "1-10 | 11-20"})
}

// testPageAddsSeats adds a seat next to a customer's others. It joins an order that the console has made, whose ID
// begins with "console-", but not a shop's order.
func testPageAddsSeats(t *testing.T, p *consoleProxy) {
	p.stageHall(wideHall())
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	const item = `{"eventType":"seminar","eventID":"TOR:concert","category":%q,"places":[%s]}`
	p.bookOrder(visitor, "console-1", fmt.Sprintf(item, "stalls", `"Stalls/D/5","Stalls/D/6"`))
	p.bookOrder("TORC:bob", "1042", fmt.Sprintf(item, "balcony", `"Balcony/A/20"`))

	for customer, want := range map[string]string{visitor: "row D, seats 5, 6, 7", "TORC:bob": "row A, seats 20, 19"} {
		w := p.open(customer, desktopWidth)
		w.click("Add a seat to " + concertLabel)
		w.has(1, seatMapArea)
		w.click("Book a seat")
		w.shows(want)
	}
	if order := p.mustSend(visitor, http.MethodGet, "/v1/customers/"+visitor+"/orders/console-1", ""); len(codesIn(order)) != 3 {
		t.Errorf("the order has not grown: %s", order)
	}
}

// testPageHallCounter checks that assigning a seating plan keeps the event's lower capacity. It then puts a party
// that fits in no row on the waiting list.
func testPageHallCounter(_ *testing.T, p *consoleProxy) {
	p.mustSend("TORM0002", http.MethodPut, "/v1/plans/TOR:main", planOf(wideHall()))
	p.putEvent(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "capacity": 200, "seatsPerCustomer": 20,
		"categories": map[string]int{"stalls": 200, "student": 40},
	})
	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.click("Seat map")
	w.fill("#plan", "TOR:main")
	w.click("Use this plan")
	w.shows("This seating plan has no seats for student.")
	p.expectEvent(concert, `"capacity":200`)

	w.do(chromedp.EmulateViewport(1366, 700)) // a small laptop
	w.click("Back")
	w.click("Sell at the counter")
	w.waitUntil(`document.activeElement.dataset.category === 'stalls'`)
	w.hasOnScreen("[data-key=sell] .main")
	w.hasOnScreen(`[aria-label="Balcony, row A, seat 20, available"]`)
	w.typeKeys("13", kb.Enter) // at most 12 seats are side by side
	w.shows("No row has that many")
	w.lacks("waiting list") // no cancellation would help
	// Bob sits in the middle of both halves of the balcony, so a party of eight fits only if he cancels.
	p.bookOrder("TORC:bob", "1", `{"eventType":"seminar","eventID":"TOR:concert","category":"balcony",
		"places":["Balcony/A/5","Balcony/A/15"]}`)
	w.fill("[data-category=stalls]", "0")
	w.fill("[data-category=balcony]", "8")
	w.click("Sell 8 seats")
	w.click("Add to the waiting list")
	w.waitUntil(`buyer.validationMessage === 'Enter a name to add the customer to the waiting list.'`)
	w.typeKeys("Lee")
	w.auditLayouts("hall-wait", "body")
	w.click("Add to the waiting list")
	w.shows("Lee is on the waiting list for 8 seats, at position 1.")
}

// testPageUnsoldPlaces changes a fixed capacity of 10 to the automatic one of a plan with 16 seats.
func testPageUnsoldPlaces(_ *testing.T, p *consoleProxy) {
	p.stageSquareHall(concert, smallSide)
	p.putEvent(concert, eventFields{"capacity": 10})

	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.click("Seat map")
	w.shows("6 seats will stay unsold.")
	w.click("Put all seats on sale")
	w.shows("The number of seats now matches the seating plan.")
	w.lacks("will stay unsold")
	p.expectEvent(concert, `"capacityFollows":true`)
}

// testPageHallOnPhone sees all corners of a hall first, and zooms in on one.
func testPageHallOnPhone(_ *testing.T, p *consoleProxy) {
	const last = "Balcony, row A, seat 20, available"
	p.stageHall(wideHall())
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	w := p.open(visitor, phoneWidth)
	w.click("Choose seats: " + concertLabel)
	w.hasOnScreen(`[aria-label="Stalls, row A, seat 1, available"]`)
	w.hasOnScreen(`[aria-label="` + last + `"]`)
	w.auditLayouts("hall-far", ".chooser", phoneWidth)

	w.click(last) // the first click zooms in, and the second selects
	w.hasOnScreen(`.near [aria-label="` + last + `"]`)
	w.click(last)
	w.shows("Balcony, row A, seat 20.")
	w.auditLayouts("hall-near", ".chooser", phoneWidth)
	w.click("Zoom out")
	w.hasOnScreen(`[aria-label="Stalls, row A, seat 1, available"]`)
}

// testPageReseats moves guests to other seats. The page lists the tickets that need reprinting, whether a manager, a
// changed order or the removal of the event has changed their seats.
func testPageReseats(t *testing.T, p *consoleProxy) {
	const item = `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","places":[%s]}`
	p.stageHall(smallHall)
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	p.bookOrder(visitor, "1", fmt.Sprintf(item, `"Stalls/B/1","Stalls/B/3"`))
	p.bookSeatForOther("Stalls/B/2")

	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.findInEvent("order", "1")
	w.shows("Stalls, row B, seats 1, 3 (not together)")
	w.click("Print the guest list")
	w.shows("Stalls, row B, seat 3 (not together)")
	w.click("Back")
	w.click("Seat map")
	w.click("Stalls, row B, seat 3, taken")
	w.shows("Seats in this group: Stalls, row B, seats 1, 3 (not together).")
	w.click("Move to another seat")
	w.click("Stalls, row B, seat W1, wheelchair, available")
	w.shows("This ticket is for stalls.")
	w.click("Stalls, row B, seat 2, taken")
	w.shows("TORC:other")
	w.auditLayouts("hall-exchange", "body")
	w.lacks("This splits")
	w.click("Swap the seats")
	w.shows("TORC:other now has Stalls, row B, seat 3.")

	w.click("Back")
	w.click("Sell at the counter")
	w.click("Stalls, row B, seat 3, taken")
	w.click("Move to another seat")
	w.click("Stalls, row B, seat 1, taken")
	w.shows("Swap the seats")
	w.lacks("This splits") // ann would have 2 and 3
	w.click("Stalls, row B, seat 2, taken")
	w.shows("This splits up the group booked by TORC:ann.")
	w.click("Stalls, row A, seat 9, available")
	w.auditLayouts("hall-move", "body")
	w.click("Move the guest there")
	w.click("Print 1 new ticket")
	w.click("Show the new tickets")
	expectHandout(t, w, p.mustSend("TORM0002", http.MethodGet, "/v1/customers/TORC:other/bookings", ""), 1)

	p.bookOrder(visitor, "1", fmt.Sprintf(item, `"Stalls/B/8","Stalls/B/2"`))
	for edit := range 1000 { // a whole page of the change feed lies between these moves and the later ones
		p.putEvent(concert, eventFields{"description": fmt.Sprint("Edit ", edit)})
	}
	w.click("Back")
	w.click("Back")
	w.click("Seat changes")
	w.shows("TORC:ann\t1\tStalls, row B, seat 1\tStalls, row B, seat 8")
	w.has(3, reportTable+" tbody tr") // all three tickets have moved
	w.auditLayouts("hall-reprints", "body")

	// A colleague moves the guest again while the list, and then the tickets, are on the screen.
	reseat := func(place string) {
		p.mustSend("TORM0002", http.MethodPut, "/v1/tickets/1/place", fmt.Sprintf(`{"place":%q}`, place))
	}
	reseat("Stalls/B/7")
	if paper := w.printOut("Print"); !strings.Contains(paper, "Stalls, row B, seat 7") {
		t.Errorf("the printed list lacks the last move:\n%s", paper)
	}
	w.click("Show the new tickets")
	w.has(3, soldTicketQR)
	reseat("Stalls/B/8")
	if paper := w.printOut("Print the tickets"); !strings.Contains(paper, "Stalls, row B, seat 8") {
		t.Errorf("the printed tickets lack the last move:\n%s", paper)
	}

	// The guests move to a second concert, at which the seat of TORC:other is blocked.
	p.putEvent(concert+"-2", eventFields{"title": "Concert", "date": "2033-05-16", "plan": "TOR:main", "seatsPerCustomer": 6,
		"blocked": []string{"Stalls/A/9"}})
	w.click("Back")
	w.click(removeEventButton)
	w.moveBookingsTo(concert + "-2")
	w.shows("need to be reprinted")
	w.click("Remove event (move 2, cancel 0)")
	w.clickOn("[data-do=confirm]")
	w.shows("TORC:other\t3\tStalls, row A, seat 9")

	w.switchUser(visitor)
	w.shows("You now have Stalls, row B, seat 2.")
	w.shows("(not together)")
}
