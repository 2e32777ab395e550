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
	p.raise()
	p.must("TORM0002", http.MethodPut, "/v1/types/play", `{"label":"Play"}`)

	p.put(lear, eventFields{
		"title": "King Lear", "date": "2033-05-20", "startTime": "19:30", "endTime": "22:45", "venue": "Main Stage",
		"capacity": 420, "seatsPerCustomer": 4, "categories": map[string]int{"stalls": 418, "box": 2},
		"description": "An old king divides his realm. With one interval.",
	})
	p.put(reading, eventFields{
		"title": "Sonnets by Candlelight", "date": "2033-05-21", "startTime": "17:00", "venue": "Foyer", "capacity": 40,
	})
	p.put(earnest, eventFields{
		"title": earnestTitle, "date": "2033-05-21", "startTime": "20:00", "venue": "Studio", "capacity": 1,
	})
	p.put("play/TOR:gala", eventFields{
		"title": "Summer Gala", "date": "2033-05-28", "startTime": "18:00", "capacity": 1_000_000, "paid": true,
	})
	p.put("seminar/TORE290533", eventFields{"title": "Backstage Tour", "startTime": "18:00", "capacity": 12})
	p.claim("TORC:bob", "bookings", earnest)
}

// stageTalks adds 200 talks a day from 24 May on.
func (p *consoleProxy) stageTalks(talks int) {
	p.t.Helper()
	p.raise()
	for number := range talks {
		hour := 9 + number%200/20
		p.put(fmt.Sprintf("conference/TOR:talk-%04d", number), eventFields{
			"title": fmt.Sprintf("Consensus in Practice, Part %d", number), "capacity": 30 + number%20*25,
			"date": fmt.Sprintf("2033-05-%d", 24+number/200), "venue": fmt.Sprintf("Room %d", 1+number%20),
			"startTime": fmt.Sprintf("%02d:00", hour), "endTime": fmt.Sprintf("%02d:45", hour),
		})
	}
}

// codesOf returns the codes of a customer's tickets, as the cluster has them.
func (p *consoleProxy) codesOf(customer string) []string {
	p.t.Helper()
	return codesIn(p.must(customer, http.MethodGet, "/v1/customers/"+customer+"/bookings", ""))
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
	answer := p.must(customer, http.MethodGet, "/v1/customers/"+customer+"/bookings", "")
	if err := json.Unmarshal([]byte(answer), &schedule); err != nil || len(slices.Compact(schedule.Holds)) != 1 {
		p.t.Fatalf("%v in the schedule %s", err, answer)
	}
	return schedule.Holds[0].OrderID
}

// changeOrder changes the order that a customer holds, as the customer does in another tab.
func (p *consoleProxy) changeOrder(customer string, seconds int, items ...string) {
	p.t.Helper()
	body := fmt.Sprintf(`{"items":[%s],"holdSeconds":%d}`, strings.Join(items, ","), seconds)
	p.must(customer, http.MethodPut, "/v1/customers/"+customer+"/orders/"+p.heldOrder(customer), body)
}

// testPageVisitorsOrder takes a visitor from a theatre's programme to the tickets.
func testPageVisitorsOrder(_ *testing.T, p *consoleProxy) {
	p.stageSeason()
	w := p.open(visitor, 1400)

	visitorReadsProgramme(w)
	visitorCollectsByKeyboard(p, w)
	visitorChangesOrder(p, w)
	visitorGetsTickets(p, w)
	visitorPrintsTickets(w)
	visitorLearnsOfNewPlace(p, w)
}

func visitorReadsProgramme(w *window) {
	w.has(5, ".ev")
	w.has(1, "[data-do=collect][value='"+reading+"']")
	w.shows("19:30\nto 22:45\nKing Lear\nMain Stage, Toronto\n420 of 420 available")

	rows := evaluate[string](w, `programme.innerText`)
	if noise := regexp.MustCompile(`(?i)TOR[:E]|seminar|play|evening`).FindString(rows); noise != "" {
		w.t.Errorf("the programme says %q", noise)
	}
	w.inspectLooks("visitor-season", "body")
}

// visitorCollectsByKeyboard loses the answer that begins the order.
func visitorCollectsByKeyboard(p *consoleProxy, w *window) {
	w.press("Choose seats: " + learLabel)
	w.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent("2"))
	w.shows("Book 2 seats")
	w.inspectLooks("visitor-choice", ".days")

	p.on("PUT", afterApplying(dropConnection))
	w.press("Add to order")
	w.shows("Waiting for confirmation.")
	p.on("PUT", passOn)
	w.shows("Done.")
	w.shows("2 seats, box")
	if _, keys := p.sent(); keys != 1 {
		w.t.Errorf("one press has %d keys", keys)
	}

	w.has(0, ".ev [aria-label^='Book:']")
	w.press("Add to order: " + readingLabel)
	w.until(fmt.Sprintf(`document.activeElement.ariaLabel === %q`, "Remove: "+readingLabel))
	p.heldOrder(visitor)

	w.do(chromedp.Reload())
	w.has(2, ".order li")
	w.until(`/^3 seats held\s\d+ min \d+ s left/.test(document.querySelector('.orderbar').innerText)`)
	w.inspectLooks("visitor-order", "body")
}

func visitorChangesOrder(p *consoleProxy, w *window) {
	w.click("Add one seat: " + learLabel + ", box")
	w.shows("There are no longer enough seats available.")
	w.click("Dismiss")
	w.click("Remove one seat: " + learLabel + ", box")
	w.shows("1 seat, box")

	w.click("Add more: " + learLabel)
	w.shows("Up to 3 seats")
	w.fill("#category", "stalls")
	w.click("Add a seat to the order")
	w.has(3, ".order li")
	w.click("Add one seat: " + learLabel + ", stalls")
	w.shows("2 seats, stalls")
	w.click("Remove " + learLabel + ", box")
	w.has(2, ".order li")
}

// visitorGetsTickets loses the answer that books the order, and at first gets no pictures.
func visitorGetsTickets(p *consoleProxy, w *window) {
	p.on("PUT", afterApplying(answerHTML(http.StatusGatewayTimeout)))
	p.on("POST /v1/qr-codes", answerHTML(http.StatusBadGateway))
	w.press("Book 3 seats")
	w.shows("Waiting for confirmation.")
	p.on("PUT", passOn)

	w.shows("Order booked.")
	w.shows("Could not load the QR codes.")
	w.until(`document.activeElement.innerText === 'Your tickets'`)
	codes := p.codesOf(visitor)
	if len(codes) != 3 {
		w.t.Fatalf("the customer has %d tickets", len(codes))
	}
	w.shows(codes[0])

	p.on("POST /v1/qr-codes", passOn)
	w.has(3, ".qr")
	w.inspectLooks("visitor-tickets", "body")

	w.do(chromedp.Reload())
	w.has(3, ".qr")
	w.resize(380, "dark")
	for i, code := range codes {
		w.expectQRCode(i, code)
	}
}

// expectQRCode reads one ticket from a picture of its part of the screen. It looks again if the page has moved.
func (w *window) expectQRCode(index int, code string) {
	w.t.Helper()
	// The part leaves out one module of the margin, and has 16 pixels for each of the other 31.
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
	w.onPaper()
	w.until(`document.body.innerText.startsWith('King Lear')`)
	w.until(`getComputedStyle(document.querySelector('.pass')).color === 'rgb(0, 0, 0)'`)
	w.until(`![...document.querySelectorAll('a, button')].some((control) => control.checkVisibility())`)
	w.expectQRCode(0, evaluate[string](w, `document.querySelector('.pass code').innerText`))
	w.resize(1400, "light")
}

func visitorLearnsOfNewPlace(p *consoleProxy, w *window) {
	p.put(lear, eventFields{"startTime": "18:00", "venue": "Courtyard"})
	w.shows("Your event has a new time and venue.\nKing Lear, Toronto. " +
		"Now: Fri 20 May 2033, 18:00–22:45, Courtyard. Previously: Fri 20 May 2033, 19:30–22:45, Main Stage.")
	w.shows("King Lear\n\nFri 20 May 2033, 18:00–22:45\n\nCourtyard, Toronto")

	w.press("Back to the events")
	w.has(2, ".ticket")
	w.has(0, ".order, .orderbar")
	w.inspectLooks("visitor-bookings", "body")

	w.click("Show all tickets")
	w.has(3, ".qr")
	w.click("Events")
	w.click("Show the ticket: " + readingLabel)
	w.has(1, ".qr")
	p.cancel(visitor, reading)
	w.shows("These seats are no longer booked")
}

// testPageOrderEnds gives an order up, extends one, and lets it expire.
func testPageOrderEnds(t *testing.T, p *consoleProxy) {
	p.stageSeason()
	w := p.open(visitor, 1400)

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

	items := []string{orderItem(lear, 2, "box"), orderItem(reading, 1, "")}
	p.changeOrder(visitor, 170, items...)
	w.click("Extend the hold")
	w.has(0, "[data-do=extend]")
	w.has(2, ".order li")

	p.changeOrder(visitor, 1, items...)
	harness.Eventually(t, windowDeadline, "the order expires", func() error {
		if err := p.cluster.EndDue(); err != nil {
			return err
		}
		if strings.Contains(p.must(visitor, http.MethodGet, "/v1/customers/"+visitor+"/bookings", ""), id) {
			return fmt.Errorf("%s is held", id)
		}
		return nil
	})
	w.shows("Your order has expired.\n" + learLabel + "; " + readingLabel + ". It was not booked in time")
	w.has(1, ".news li")
	w.has(0, ".order, .orderbar")
}

// testPageOutdatedOrder changes no order while the page may lack some of its items.
func testPageOutdatedOrder(_ *testing.T, p *consoleProxy) {
	const schedule, addTour = "GET .*/bookings", "Add to order: Backstage Tour, Toronto, Sun 29 May, 18:00"
	p.stageSeason()
	w := p.open(visitor, 1400)
	w.shows("Add to order")

	p.on(schedule, answerHTML(http.StatusBadGateway))
	w.do(chromedp.Reload())
	w.shows("Could not load the bookings.")
	w.click("Add to order: " + readingLabel)
	w.advance(time.Minute) // the read is retried for this long
	w.shows("The request failed. Nothing was changed.")
	p.expectChanges(0)
	p.on(schedule, passOn)
	w.until(`!document.body.innerText.includes('Could not load')`)

	// The page does not learn of the first item, because it doesn't take the response to a retry for the current state.
	p.on("PUT", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		p.on(schedule, answerHTML(http.StatusBadGateway))
		p.on("PUT", passOn)
		afterApplying(dropConnection)(w, r, frontEnd)
	})
	w.click("Add to order: " + readingLabel)
	w.shows("Done.")
	w.pressOn(fmt.Sprintf("[aria-label=%q]", addTour)) // the note covers it
	w.advance(time.Minute)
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

	w := p.open(visitor, 1400)
	beginsWith := func(talk int) {
		t.Helper()
		w.until(fmt.Sprintf(`document.querySelector('.ev')?.dataset.key === 'conference/TOR:talk-%04d'`, talk))
		w.has(eventsOnPage, ".ev")
	}

	w.fill("[name=month]", "2033-05")
	beginsWith(0)
	w.click("Show later events")
	beginsWith(100)
	w.until(`document.activeElement.id === 'programme'`)

	// Polling asks only for the page that is shown.
	evaluate[float64](w, `performance.clearResourceTimings(), window.turned = performance.now()`)
	const polls = `performance.getEntriesByType('resource')
	  .filter(({name, startTime}) => name.includes('until=') && startTime > turned)`
	w.until(polls + `.length >= 2`)
	w.until(polls + `.every(({name}) => name.includes('talk-0099'))`)
	p.claim("TORC:bob", "bookings", "conference/TOR:talk-0100")
	w.shows("29 of 30 available")

	w.click("Wed 25 May")
	beginsWith(200)
	w.click("Add to order: Consensus in Practice, Part 203, Toronto, Wed 25 May, 09:00")
	w.has(1, ".order li")
	w.inspectLooks("visitor-convention", `[data-key="conference/TOR:talk-0202"]`)
	w.click("Go to the order")
	w.hasOnScreen("[data-do=confirmOrder]")

	var items []string
	for talk := range dems.MaxOrderItems {
		items = append(items, orderItem(fmt.Sprintf("conference/TOR:talk-%04d", talk), 1, ""))
	}
	p.changeOrder(visitor, 600, items...)
	w.shows("The order is full. Book it")
	w.has(0, "[data-do=collect]")

	w.click("Start from Sun 15 May")
	beginsWith(0)
	w.do(chromedp.SendKeys(chromedp.CSS("#search"), "Part 39"))
	w.shows("14 events found by title or venue")
}

// testPagePublicEvents browses without a token, and signs in to book.
func testPagePublicEvents(t *testing.T, p *consoleProxy) {
	p.stageSeason()
	p.put("play/TOR:lear-2", eventFields{"title": "King Lear", "date": "2033-06-03", "startTime": "19:30", "capacity": 9})

	user, _ := dems.ParseUserID(visitor)
	guarded := rest.NewHandler(p.cluster, rest.Config{
		PublicEvents: true, SiteName: "The <Harbour> Theatre", HowToBuy: "Call 555 0100, or see https://example.org/buy.",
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

	w := p.open("", 1400)
	w.shows("King Lear\nMain Stage, Toronto")
	w.shows("Fri 3 Jun")
	w.shows("The <Harbour> Theatre")
	w.shows("Call 555 0100")
	w.has(1, `.ev a[href="https://example.org/buy"]`)
	w.has(1, "[name=eventType] [value=play]")
	w.has(1, "#search")
	w.has(0, ".note, .bookings")
	w.inspectLooks("visitor-public", "body")

	const label = "King Lear, Toronto, Fri 3 Jun, 19:30"
	w.fill("[name=month]", "2033-06")
	w.press("Sign in to book: " + label)
	w.shows("Sign in with your link")
	w.lacks("oken")
	w.inspectLooks("visitor-sign-in", "body")
	w.do(chromedp.Reload()) // as after the visit to an identity provider
	w.clickOn("summary")
	w.fill("#token", "token")
	w.click("Use this token")

	w.until(`document.activeElement.value === 'play/TOR:lear-2'`)
	w.has(1, ".ev")
	w.press("Book: " + label)
	w.has(1, ".ticket")
}

// testPageOneCity names no city to the guests of a cluster that has only one.
func testPageOneCity(_ *testing.T, p *consoleProxy) {
	p.stageSeason()
	p.on("/v1/identity", answerWith(http.StatusOK, "application/json",
		`{"authentication":"token","publicEvents":true,"cities":[{"city":"TOR","name":"Toronto"}]}`))

	w := p.open("", phone)
	w.shows("King Lear\nMain Stage")
	w.until(`!/Toronto|cities|token/i.test(document.body.innerHTML)`)
}
