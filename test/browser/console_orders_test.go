//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems"
	"dems/access"
	"dems/frontend/rest"
)

const (
	opera     = "seminar/TOR:opera-0520"
	nextOpera = "seminar/TOR:opera-0527"
	gala      = "seminar/TOR:gala" // paid
	ball      = "seminar/TOR:ball" // paid, and not in the month that is listed
	recital   = "seminar/TOR:recital"
)

// stageOperaHouse adds events with several seats for a customer, and with categories.
func (p *consoleProxy) stageOperaHouse() {
	p.t.Helper()

	evening := func(title, date string, categories map[string]int) eventFields {
		return eventFields{
			"title": title, "date": date, "startTime": "19:30", "capacity": 12, "seatsPerCustomer": 6,
			"categories": categories,
		}
	}
	p.putEvent(opera, evening("Tosca", "2033-05-20", map[string]int{"stalls": 10, "box": 2}))
	p.putEvent(nextOpera, evening("Tosca", "2033-05-27", map[string]int{"stalls": 4, "box": 2}))
	p.putEvent(recital, evening("Recital", "2033-05-22", nil))
	p.putEvent(gala, evening("Gala", "2033-05-21", nil))
	p.putEvent(gala, eventFields{"paid": true})
	p.putEvent(ball, eventFields{"title": "Ball", "date": "2033-07-02", "capacity": 9, "seatsPerCustomer": 4, "paid": true})
}

// putOrder creates or updates an order as a shop, and returns the response. It holds the seats for seconds, or books them
// if that is 0.
func (p *consoleProxy) putOrder(customer, id string, seconds int, items ...string) string {
	p.t.Helper()
	body := `{"items":[` + strings.Join(items, ",") + `]`
	if seconds > 0 {
		body += fmt.Sprintf(`,"holdSeconds":%d`, seconds)
	}
	return p.mustSend("TORS:webshop", http.MethodPut, "/v1/customers/"+customer+"/orders/"+id, body+"}")
}

// usualHoldSeconds is how long the console holds an order. No test takes that long.
const usualHoldSeconds = 600

func (p *consoleProxy) holdOrder(customer, id string, items ...string) {
	p.t.Helper()
	p.putOrder(customer, id, usualHoldSeconds, items...)
}

func (p *consoleProxy) bookOrder(customer, id string, items ...string) (response string) {
	p.t.Helper()
	return p.putOrder(customer, id, 0, items...)
}

const noCategory = ""

// orderItem returns an item of an order, as JSON.
func orderItem(event string, seats int, category string) string {
	eventType, id, _ := strings.Cut(event, "/")
	item := fmt.Sprintf(`{"eventType":%q,"eventID":%q,"seats":%d`, eventType, id, seats)
	if category != noCategory {
		item += fmt.Sprintf(`,"category":%q`, category)
	}
	return item + "}"
}

// switchUser signs the window in as another user.
func (w *window) switchUser(user string) {
	w.t.Helper()
	w.clickOn(accountLink)
	w.shows("Scan tickets")
	w.fill("#number", user)
	w.click("Continue")
	w.has(1, fmt.Sprintf(accountLink+" [title=%q]", user))
}

// testPageOrders shows one opera house to a customer, a shop, a door and a manager. Each step builds on the bookings of
// those before it.
func testPageOrders(_ *testing.T, p *consoleProxy) {
	p.stageOperaHouse()
	w := p.open("MTLC:alice", desktopWidth)

	customerChoosesSeats(p, w)
	customerHasOrders(p, w)
	shopBooksPaidEvent(w)
	managerCountsSeats(p, w)
	shopAndDoorHaveTokens(p, w)
}

func customerChoosesSeats(p *consoleProxy, w *window) {
	p.bookOrder("TORC:early", "1", orderItem(opera, 1, "box")) // leaves one seat in the box
	w.clickOn(fmt.Sprintf("[data-do=book][value=%q]", opera))
	w.fill("#category", "box")
	w.fill(partySizeField, "2")
	w.click("Join the waiting list for 2 seats")
	w.shows("2 seats, box")
	w.clickOn(".waits [data-do=leave]")
	w.click("Leave the list")
	w.has(0, ".waits")
	p.cancelBooking("TORC:early", opera)

	w.clickOn(fmt.Sprintf("[data-do=book][value=%q]", nextOpera))
	w.fill("#category", "stalls")
	w.fill(partySizeField, "3")
	w.auditLayouts("orders-choice", `[id="2033-05-22"]`)

	// The categories change while the request is on its way.
	release := p.delay("POST .*/bookings")
	w.click("Book 3 seats")
	p.putEvent(nextOpera, eventFields{"categories": map[string]int{"stalls": 2}})
	release()
	w.shows("There are no longer enough seats available.")
	p.putEvent(nextOpera, eventFields{"categories": map[string]int{"stalls": 4, "box": 2}})
	w.click("Book 3 seats")
	w.shows("3 seats, stalls")

	w.clickOn("[data-do=swap]")
	w.clickOn(fmt.Sprintf("[data-do=book][value=%q]", opera))
	w.has(0, partySizeField)
	w.click("Swap to this category") // the stalls, because the box is too small for three
	w.has(1, fmt.Sprintf(bookingCard+"[data-key=%q]", opera))
}

func customerHasOrders(p *consoleProxy, w *window) {
	const alice = "MTLC:alice"
	w.shows("Sold at the box office")
	w.has(0, fmt.Sprintf("button[value=%q]", gala))

	p.holdOrder(alice, "a|1", orderItem(opera, 1, "box"), orderItem(recital, 2, noCategory))
	w.shows("2 seats are held for you.\nRecital")
	w.has(1, ".holds li")
	w.shows("2 of 3 allowed bookings outside Montreal") // the opera and the recital
	w.click("Book the order a|1")
	w.shows("1 seat, box, order a|1")
	w.has(0, "[data-do=swap], .news li")

	p.holdOrder(alice, "2", orderItem(gala, 2, noCategory))
	w.shows("Payment is required to book.")
	w.has(0, "[data-do=takeOrder], [data-do=take]")
	w.auditLayouts("orders-held", "body")

	booked := p.bookOrder(alice, "2", orderItem(gala, 2, noCategory))
	code := regexp.MustCompile(`"code":"(\w+)"`).FindStringSubmatch(booked)[1]
	w.shows("You have 2 seats.\nGala")
	w.click("Got it")
	w.shows("To change or cancel this booking, contact the seller.")

	p.holdOrder(alice, "ball", orderItem(ball, 1, noCategory))
	w.shows("Payment is required to book.")
	p.mustSend("TORS:webshop", http.MethodDelete, "/v1/customers/"+alice+"/orders/ball", "")
	w.shows("Your hold was released.\nBall, Toronto, Sat 2 Jul. TORS:webshop released order ball.")
	w.has(1, customerNotice)
	w.click("Got it")
	w.has(2, "[data-do=cancel]") // the opera and the recital, but not the paid gala

	p.mustSend("TORD:gate-1", http.MethodPost, "/v1/events/"+gala+"/check-ins", fmt.Sprintf(`{"code":%q}`, code))
	w.shows("1 checked in")
	w.clickOn(fmt.Sprintf("[data-do=tickets][value=%q]", gala))
	w.shows(code)
	w.shows("Checked in")
	w.has(2, ".qr")
	w.auditLayouts("orders-tickets", "body")

	const kept = `JSON.stringify([localStorage, sessionStorage, location, history.state, performance.getEntries()])`
	if strings.Contains(evaluate[string](w, kept), code) {
		w.t.Error("an address or the storage has the code of a ticket")
	}
}

func shopBooksPaidEvent(w *window) {
	w.switchUser("TORS:webshop")
	w.fill("#customer", "TORC:bob")
	w.clickOn(fmt.Sprintf("[data-do=book][value=%q]", gala))
	w.click("Book a seat")
	w.has(1, bookingCard+" [data-do=swap]")
}

func managerCountsSeats(p *consoleProxy, w *window) {
	p.bookOrder("TORC:bob", "3", orderItem(opera, 2, "stalls"))
	p.holdOrder("TORC:carol", "4", orderItem(opera, 2, "stalls"), orderItem(opera, 1, "box"), orderItem(gala, 1, noCategory))

	w.switchUser("TORM0001")
	w.clickOn(fmt.Sprintf("[value=%q]", gala))
	w.shows("3 of 12 seats booked, 1 held, 1 checked in") // Alice has two, Bob has one, and Carol holds one
	w.shows("TORD:gate-1, for MTLC:alice, checked in ticket")
	w.click("Categories")
	w.addCategory("Floor", "8")
	w.addCategory("balcony", "4")
	w.auditLayouts("orders-edit", ".quotas")
	w.click("Save")
	w.shows("floor: 0 of 8 booked")
	p.expectEvent(gala, `"categories":{"balcony":4,"floor":8}`, `"paid":true`, `"seatsPerCustomer":6`)

	w.click("Categories")
	w.fill("#paid", "")
	w.click("Remove category 2")
	w.click("Remove category 1")
	w.click("Save")
	w.has(0, ".categories")
	w.lacks("Paid event.")

	w.clickOn(fmt.Sprintf("[value=%q]", opera))
	w.shows("TORS:webshop, for TORC:carol, held order 4 with 3 seats for this event.")
	w.has(6, bookedSeatRow) // Alice's four seats and Bob's two
	w.captureDownloads()
	w.clickOn(doorListButton)
	file := w.nextTableText()
	const rows = "title,seats,category,orderID\nMTLC:alice,TOR:opera-0520,seminar,Tosca,3,stalls,\n" +
		"MTLC:alice,TOR:opera-0520,seminar,Tosca,1,box,a|1\nTORC:bob,TOR:opera-0520,seminar,Tosca,2,stalls,3\n"
	if !strings.HasSuffix(file, rows) {
		w.t.Errorf("the door list is\n%s", file)
	}

	// The next Tosca has four seats in the stalls. Alice needs three of them, so Bob's two don't fit.
	w.click(removeEventButton)
	w.moveBookingsTo(nextOpera)
	w.shows("1 (4 seats) to Tosca, Fri 27 May")
	w.shows("1 hold (4 seats) will be released. Held orders will be released in full, including their seats for other events")
	w.has(0, "[data-key=people] li:nth-child(-n+4) .loses") // Alice keeps all four seats
	w.click("Remove event (move 1, cancel 1)")
	w.auditLayouts("orders-removal", ".panel")
	w.click("Remove event with 2 bookings (6 seats)")
	w.shows("1 booking (4 seats) moved, 1 (2 seats) cancelled.")
	// Bob's row has his order, seats and ticket numbers, and the cause.
	w.waitUntil(`/TORC:bob\t3\t2 stalls\t\d+ \d+\tthe other event has too few seats available/.test(document.body.innerText)`)
}

// shopAndDoorHaveTokens checks what those two roles see at a front end that requires tokens.
func shopAndDoorHaveTokens(p *consoleProxy, w *window) {
	signIn := func(id string, tabs int) {
		user, _ := dems.ParseUserID(id)
		guarded := rest.NewHandler(p.cluster, rest.Config{Verify: func(string) (access.Identity, error) {
			identity := access.UserIdentity(user)
			identity.Expires = time.Now().Add(time.Hour)
			return identity, nil
		}})
		p.on("GET /v1/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			r.Header.Del("Dems-User")
			r.Header.Set("Authorization", "Bearer token")
			guarded.ServeHTTP(w, r)
		})

		w.do(chromedp.Reload())
		w.has(1, fmt.Sprintf(accountLink+" [title=%q]", id))
		w.has(4, eventRow) // one of the five events has been removed
		w.has(tabs, "nav[aria-label=Main] a")
	}

	signIn("TORS:webshop", 1) // Events
	w.fill("#customer", "MTLC:alice")
	w.shows("After check-in, only a manager can change this booking.")
	w.shows("3 of 3 allowed bookings outside Montreal")

	signIn("TORD:gate-1", 2) // Events and Door
	w.shows("Door staff can browse events here.")
	w.has(0, ".ev button, .note.no")
}
