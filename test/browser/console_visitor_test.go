//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems"
	"dems/access"
	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/qrreader"
)

const (
	visitor = "TORC:ann"

	lear         = "play/TOR:lear"
	learLabel    = "King Lear, Toronto, Fri 20 May, 19:30"
	reading      = "play/TOR:reading"
	readingLabel = "Sonnets by Candlelight, Toronto, Sat 21 May, 17:00"
	earnest      = "play/TOR:earnest"
	earnestTitle = "The Importance of Being Earnest, a Trivial Comedy for Serious People"

	// eventsOnPage is how many events the programme shows at a time.
	eventsOnPage = 100
)

// stageSeason adds a theatre's programme.
func (p *consoleProxy) stageSeason() {
	p.t.Helper()
	p.mustSend("TORM0002", http.MethodPut, "/v1/types/play", `{"label":"Play"}`)

	p.putEvent(lear, eventFields{
		"title": "King Lear", "date": "2033-05-20", "startTime": "19:30", "endTime": "22:45", "venue": "Main Stage",
		"capacity": 420, "seatsPerCustomer": 4, "categories": map[string]int{"stalls": 418, "box": 2},
		"description": "An old king divides his realm. With one interval.",
	})
	p.putEvent(reading, eventFields{
		"title": "Sonnets by Candlelight", "date": "2033-05-21", "startTime": "17:00", "venue": "Foyer", "capacity": 40,
	})
	p.putEvent(earnest, eventFields{
		"title": earnestTitle, "date": "2033-05-21", "startTime": "20:00", "venue": "Studio", "capacity": 1,
	})
	p.putEvent("play/TOR:gala", eventFields{
		"title": "Summer Gala", "date": "2033-05-28", "startTime": "18:00", "capacity": 1_000_000, "paid": true,
	})
	p.putEvent("seminar/TORE290533", eventFields{"title": "Backstage Tour", "startTime": "18:00", "capacity": 12})
	p.book("TORC:bob", earnest)
}

// stageTalks adds 200 talks a day from 24 May on: one an hour from 09:00, in each of 20 rooms. Room 1 has 30 seats.
func (p *consoleProxy) stageTalks(talks int) {
	p.t.Helper()
	for number := range talks {
		hour := 9 + number%200/20
		p.putEvent(fmt.Sprintf("conference/TOR:talk-%04d", number), eventFields{
			"title": fmt.Sprintf("Consensus in Practice, Part %d", number), "capacity": 30 + number%20*25,
			"date": fmt.Sprintf("2033-05-%d", 24+number/200), "venue": fmt.Sprintf("Room %d", 1+number%20),
			"startTime": fmt.Sprintf("%02d:00", hour), "endTime": fmt.Sprintf("%02d:45", hour),
		})
	}
}

// codesOf returns the codes of a customer's tickets, as the cluster has them.
func (p *consoleProxy) codesOf(customer string) []string {
	p.t.Helper()
	return codesIn(p.mustSend(customer, http.MethodGet, "/v1/customers/"+customer+"/bookings", ""))
}

// codesIn returns the codes of the tickets in an answer.
func codesIn(answer string) (codes []string) {
	for _, found := range regexp.MustCompile(`"code":"(\w+)"`).FindAllStringSubmatch(answer, -1) {
		codes = append(codes, found[1])
	}
	return codes
}

// heldOrder returns the ID of the one order that a customer holds.
func (p *consoleProxy) heldOrder(customer string) string {
	p.t.Helper()
	var schedule struct{ Holds []struct{ OrderID string } }
	answer := p.mustSend(customer, http.MethodGet, "/v1/customers/"+customer+"/bookings", "")
	if err := json.Unmarshal([]byte(answer), &schedule); err != nil || len(slices.Compact(schedule.Holds)) != 1 {
		p.t.Fatalf("%v in the schedule %s", err, answer)
	}
	return schedule.Holds[0].OrderID
}

// changeOrder replaces the items of a customer's held order, and holds it for seconds, as if from another tab.
func (p *consoleProxy) changeOrder(customer string, seconds int, items ...string) {
	p.t.Helper()
	body := fmt.Sprintf(`{"items":[%s],"holdSeconds":%d}`, strings.Join(items, ","), seconds)
	p.mustSend(customer, http.MethodPut, "/v1/customers/"+customer+"/orders/"+p.heldOrder(customer), body)
}

// testPageVisitorsOrder takes a visitor from a theatre's programme to the tickets.
func testPageVisitorsOrder(_ *testing.T, p *consoleProxy) {
	p.stageSeason()
	w := p.open(visitor, desktopWidth)

	visitorReadsProgramme(w)
	visitorCollectsByKeyboard(p, w)
	visitorChangesOrder(p, w)
	visitorGetsTickets(p, w)
	visitorPrintsTickets(w)
	visitorLearnsOfNewPlace(p, w)
}

func visitorReadsProgramme(w *window) {
	w.has(5, eventRow)
	w.has(1, "[data-do=collect][value='"+reading+"']")
	w.shows("19:30\nto 22:45\nKing Lear\nMain Stage, Toronto\n420 of 420 available")

	// Events with a title and a time need no ID, type or time slot.
	rows := evaluate[string](w, `programme.innerText`)
	if noise := regexp.MustCompile(`(?i)TOR[:E]|seminar|play|evening`).FindString(rows); noise != "" {
		w.t.Errorf("the programme says %q", noise)
	}
	w.auditLayouts("visitor-season", "body")
}

// visitorCollectsByKeyboard adds seats of two events to an order. The response that creates the order is lost.
func visitorCollectsByKeyboard(p *consoleProxy, w *window) {
	w.press("Choose seats: " + learLabel)
	w.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent("2"))
	w.shows("Book 2 seats")
	w.auditLayouts("visitor-choice", ".days")

	p.on("PUT", afterApplying(dropConnection))
	w.press("Add to order")
	w.shows("Waiting for confirmation.")
	p.on("PUT", passOn)
	w.shows("Done.")
	w.shows("2 seats, box")
	if _, keys := p.sentWrites(); keys != 1 {
		w.t.Errorf("one press has %d idempotency keys", keys)
	}

	w.has(0, eventRow+" [aria-label^='Book:']")
	w.press("Add to order: " + readingLabel)
	w.waitUntil(fmt.Sprintf(`document.activeElement.ariaLabel === %q`, "Remove: "+readingLabel))
	p.heldOrder(visitor) // fails unless both items are in one order

	w.do(chromedp.Reload())
	w.has(2, ".order li")
	w.waitUntil(`/^3 seats held\s\d+ min \d+ s left/.test(document.querySelector('.orderbar').innerText)`)
	w.auditLayouts("visitor-order", "body")
}

func visitorChangesOrder(p *consoleProxy, w *window) {
	w.click("Add one seat: " + learLabel + ", box")
	w.shows("There are no longer enough seats available.")
	w.click("Dismiss")
	w.click("Remove one seat: " + learLabel + ", box")
	w.shows("1 seat, box")

	w.click("Add more: " + learLabel)
	w.shows("Up to 3 seats") // the limit is four, and the order has one
	w.fill("#category", "stalls")
	w.click("Add a seat to the order")
	w.has(3, ".order li")
	w.click("Add one seat: " + learLabel + ", stalls")
	w.shows("2 seats, stalls")
	w.click("Remove " + learLabel + ", box")
	w.has(2, ".order li")
}

// visitorGetsTickets loses the answer that books the order, and at first gets no QR codes.
func visitorGetsTickets(p *consoleProxy, w *window) {
	p.on("PUT", afterApplying(answerHTML(http.StatusGatewayTimeout)))
	p.on("POST /v1/qr-codes", answerHTML(http.StatusBadGateway))
	w.press("Book 3 seats")
	w.shows("Waiting for confirmation.")
	p.on("PUT", passOn)

	w.shows("Order booked.")
	w.shows("Could not load the QR codes.")
	w.waitUntil(`document.activeElement.innerText === 'Your tickets'`)
	codes := p.codesOf(visitor)
	if len(codes) != 3 {
		w.t.Fatalf("the customer has %d tickets", len(codes))
	}
	w.shows(codes[0])

	p.on("POST /v1/qr-codes", passOn)
	w.has(3, ".qr")
	w.auditLayouts("visitor-tickets", "body")

	w.do(chromedp.Reload())
	w.has(3, ".qr")
	w.resize(phoneWidth, "dark")
	for i, code := range codes {
		w.expectQRCode(i, code)
	}
}

// expectQRCode reads one ticket from a picture of its part of the screen. It looks again if the page has moved.
func (w *window) expectQRCode(index int, code string) {
	w.t.Helper()
	// The picture is 33 modules (QR squares) wide. The screenshot omits one module of the margin on each side, and has
	// 16 pixels for each of the other 31.
	part := fmt.Sprintf(`((picture) => {
	  picture.scrollIntoView({block: 'center'});
	  const {x, y, width} = picture.getBoundingClientRect();
	  const module = width / 33;
	  const side = 31 * module;
	  return {x: x + scrollX + module, y: y + scrollY + module, width: side, height: side, scale: 16 / module};
	})(document.querySelectorAll('.qr')[%d])`, index)

	harness.Eventually(w.t, windowDeadline, fmt.Sprintf("the QR code of ticket %d", index), func() error {
		clip := evaluate[page.Viewport](w, part)
		picture, err := chromedp.Call(w.page, page.CaptureScreenshot, page.CaptureScreenshotParams{Clip: &clip})
		if err != nil {
			return err
		}

		got, err := qrreader.Read(picture.Data)
		if err == nil && got != code {
			err = fmt.Errorf("it reads as %q, want %q", got, code)
		}
		return err
	})
}

// visitorPrintsTickets prints from a page that is dark.
func visitorPrintsTickets(w *window) {
	w.emulatePrint()
	w.waitUntil(`document.body.innerText.startsWith('King Lear')`)
	w.waitUntil(`getComputedStyle(document.querySelector('.pass')).color === 'rgb(0, 0, 0)'`)
	w.waitUntil(`![...document.querySelectorAll('a, button')].some((control) => control.checkVisibility())`)
	w.expectQRCode(0, evaluate[string](w, `document.querySelector('.pass code').innerText`))
	w.resize(desktopWidth, "light")
}

func visitorLearnsOfNewPlace(p *consoleProxy, w *window) {
	p.putEvent(lear, eventFields{"startTime": "18:00", "venue": "Courtyard"})
	w.shows("Your event has a new time and venue.\nKing Lear, Toronto. " +
		"Now: Fri 20 May 2033, 18:00–22:45, Courtyard. Previously: Fri 20 May 2033, 19:30–22:45, Main Stage.")
	w.shows("King Lear\n\nFri 20 May 2033, 18:00–22:45\n\nCourtyard, Toronto")

	w.press("Back to the events")
	w.has(2, bookingCard)
	w.has(0, ".order, .orderbar")
	w.auditLayouts("visitor-bookings", "body")

	w.click("Show all tickets")
	w.has(3, ".qr")
	w.click("Events")
	w.click("Show the ticket: " + readingLabel)
	w.has(1, ".qr")
	p.cancelBooking(visitor, reading)
	w.shows("These seats are no longer booked")
}

// testPageOrderEnds gives an order up, extends one, and lets it expire.
func testPageOrderEnds(t *testing.T, p *consoleProxy) {
	p.stageSeason()
	w := p.open(visitor, desktopWidth)

	w.click("Add to order: " + readingLabel)
	w.has(1, ".order li")
	released := p.heldOrder(visitor)
	w.click("Remove: " + readingLabel)
	w.has(0, ".order")
	w.shows("40 of 40 available")

	w.click("Add to order: " + readingLabel)
	w.has(1, ".order li")
	id := p.heldOrder(visitor)
	if id == released {
		t.Errorf("two orders have the ID %s", id)
	}

	items := []string{orderItem(lear, 2, "box"), orderItem(reading, 1, noCategory)}
	p.changeOrder(visitor, 170, items...) // the page offers an extension in the last 180 seconds
	w.click("Extend the hold")
	w.has(0, "[data-do=extend]")
	w.has(2, ".order li")

	p.changeOrder(visitor, 1, items...) // held for one second
	harness.Eventually(t, windowDeadline, "the order expires", func() error {
		if err := p.cluster.EndDue(); err != nil {
			return err
		}
		if strings.Contains(p.mustSend(visitor, http.MethodGet, "/v1/customers/"+visitor+"/bookings", ""), id) {
			return fmt.Errorf("%s is held", id)
		}
		return nil
	})
	w.shows("Your order has expired.\n" + learLabel + "; " + readingLabel + ". It was not booked in time")
	w.has(1, customerNotice)
	w.has(0, ".order, .orderbar")
}

// testPageOutdatedOrder checks that the page doesn't update an order while it can't read the customer's bookings. An
// update replaces all items, so it could drop those that the page doesn't know of.
func testPageOutdatedOrder(_ *testing.T, p *consoleProxy) {
	const schedule, addTour = "GET .*/bookings", "Add to order: Backstage Tour, Toronto, Sun 29 May, 18:00"
	p.stageSeason()
	w := p.open(visitor, desktopWidth)
	w.shows("Add to order")

	p.on(schedule, answerHTML(http.StatusBadGateway))
	w.do(chromedp.Reload())
	w.shows("Could not load the bookings.")
	w.click("Add to order: " + readingLabel)
	w.advanceClock(time.Minute) // the read is retried for this long
	w.shows("The request failed. Nothing was changed.")
	p.expectWrites(0)
	p.on(schedule, passOn)
	w.waitUntil(`!document.body.innerText.includes('Could not load')`)

	// The page does not learn of the first item, because it doesn't take the response to a retry for the current state.
	p.on("PUT", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		p.on(schedule, answerHTML(http.StatusBadGateway))
		p.on("PUT", passOn)
		afterApplying(dropConnection)(w, r, frontEnd)
	})
	w.click("Add to order: " + readingLabel)
	w.shows("Done.")
	w.pressOn(fmt.Sprintf("[aria-label=%q]", addTour)) // by keyboard, because the message "Done." covers the button
	w.advanceClock(time.Minute)
	w.shows("The request failed. Nothing was changed.")
	p.expectEvent(reading, `"held":1`)
}

// testPageVisitorTurnsPages turns the pages of a programme with 200 talks a day.
func testPageVisitorTurnsPages(t *testing.T, p *consoleProxy) {
	p.stageTalks(400)
	p.on(`GET /v1/events\?.*until`, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if limit, _ := strconv.Atoi(r.URL.Query().Get("limit")); limit != eventsOnPage {
			t.Errorf("the page asks for %s", r.URL)
		}
		frontEnd.ServeHTTP(w, r)
	})

	w := p.open(visitor, desktopWidth)
	beginsWith := func(talk int) {
		t.Helper()
		w.waitUntil(fmt.Sprintf(`document.querySelector('.ev')?.dataset.key === 'conference/TOR:talk-%04d'`, talk))
		w.has(eventsOnPage, eventRow)
	}

	w.fill("[name=month]", "2033-05")
	beginsWith(0)
	w.click("Show later events")
	beginsWith(100)
	w.waitUntil(`document.activeElement.id === 'programme'`)

	// Polling asks only for the page that is shown.
	w.runScript(`performance.clearResourceTimings(), window.turned = performance.now()`)
	const polls = `performance.getEntriesByType('resource')
	  .filter(({name, startTime}) => name.includes('until=') && startTime > turned)`
	w.waitUntil(polls + `.length >= 2`)
	w.waitUntil(polls + `.every(({name}) => name.includes('talk-0099'))`) // the page begins after this event
	p.book("TORC:bob", "conference/TOR:talk-0100")
	w.shows("29 of 30 available")

	w.click("Wed 25 May")
	beginsWith(200)
	w.click("Add to order: Consensus in Practice, Part 203, Toronto, Wed 25 May, 09:00")
	w.has(1, ".order li")
	w.auditLayouts("visitor-convention", `[data-key="conference/TOR:talk-0202"]`)
	w.click("Go to the order")
	w.hasOnScreen("[data-do=confirmOrder]")

	var items []string
	for talk := range dems.MaxOrderItems {
		items = append(items, orderItem(fmt.Sprintf("conference/TOR:talk-%04d", talk), 1, noCategory))
	}
	p.changeOrder(visitor, usualHoldSeconds, items...)
	w.shows("The order is full. Book it")
	w.has(0, "[data-do=collect]")

	w.click("Start from Sun 15 May")
	beginsWith(0)
	w.do(chromedp.SendKeys(chromedp.CSS("#search"), "Part 39"))
	w.shows("14 events found by title or venue") // 39, 139, 239, 339, and 390 to 399
}

// testPagePublicEvents browses without a token, and signs in to book.
func testPagePublicEvents(t *testing.T, p *consoleProxy) {
	p.stageSeason()
	p.putEvent("play/TOR:lear-2", eventFields{"title": "King Lear", "date": "2033-06-03", "startTime": "19:30", "capacity": 9})

	user, _ := dems.ParseUserID(visitor)
	guarded := rest.NewHandler(p.cluster, rest.Config{
		PublicEvents: true, SiteName: "The <Harbour> Theatre", HowToBuy: "Call 555 0100, or see https://example.org/buy.",
		SignIns: func() []access.SignIn { return []access.SignIn{{Issuer: "https://id.example.org"}} },
		Verify: func(string) (access.Identity, error) {
			return access.Identity{Role: access.Customer, User: user, Expires: time.Now().Add(time.Hour)}, nil
		},
	})
	public := regexp.MustCompile(`^/v1/(identity|events|types)$`)
	p.on("/v1/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		if r.Header.Get("Authorization") == "" && !public.MatchString(r.URL.Path) {
			t.Errorf("a stranger asks for %s", r.URL)
		}
		guarded.ServeHTTP(w, r)
	})

	w := p.open(noUser, desktopWidth)
	w.shows("King Lear\nMain Stage, Toronto")
	w.shows("Fri 3 Jun")
	w.shows("The <Harbour> Theatre")
	w.shows("Call 555 0100")
	w.has(1, eventRow+` a[href="https://example.org/buy"]`)
	w.has(1, "[name=eventType] [value=play]")
	w.has(1, "#search")
	w.has(0, ".note, .bookings")
	w.auditLayouts("visitor-public", "body")

	const label = "King Lear, Toronto, Fri 3 Jun, 19:30"
	w.fill("[name=month]", "2033-06")
	w.press("Sign in to book: " + label)
	w.shows("Sign in with id.example.org")
	w.lacks("oken") // neither "Token" nor "token"
	w.auditLayouts("visitor-sign-in", "body")
	w.do(chromedp.Reload()) // as after the visit to an identity provider
	w.clickOn("summary")
	w.fill("#token", "token")
	w.click("Use this token")

	w.waitUntil(`document.activeElement.value === 'play/TOR:lear-2'`)
	w.has(1, eventRow)
	w.press("Book: " + label)
	w.has(1, bookingCard)
}

// testPageOneCity names no city to the guests of a cluster that has only one.
func testPageOneCity(_ *testing.T, p *consoleProxy) {
	p.stageSeason()
	p.on("/v1/identity", answerWith(http.StatusOK, "application/json",
		`{"authentication":"token","publicEvents":true,"cities":[{"city":"TOR","name":"Toronto"}]}`))

	w := p.open(noUser, phoneWidth)
	w.shows("King Lear\nMain Stage")
	w.waitUntil(`!/Toronto|cities|token/i.test(document.body.innerHTML)`)
}
