//go:build linux

package browser

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	ics "github.com/arran4/golang-ical"
	"github.com/chromedp/chromedp"

	"dems"
	"dems/access"
	"dems/frontend/rest"
)

const (
	fridaySeminar   = "seminar/TORM200533"
	saturdaySeminar = "seminar/TORM210533"
	awkwardTitle    = `=1+1 <script> Café "Zoë"; 東京, \n` // needs escaping in CSV, HTML and iCalendar
)

// eventFields is the JSON body of a request that adds or changes an event.
type eventFields map[string]any

// putEvent adds or changes an event as manager 0002 of its city, who is a colleague of the page's user.
func (p *consoleProxy) putEvent(event string, fields eventFields) {
	p.t.Helper()
	body, err := json.Marshal(fields)
	if err != nil {
		p.t.Fatal(err)
	}

	_, id, _ := strings.Cut(event, "/")
	p.mustSend(id[:3]+"M0002", http.MethodPut, "/v1/events/"+event, string(body))
}

func (p *consoleProxy) book(customer, event string) {
	p.t.Helper()
	p.claim(customer, "bookings", event)
}

func (p *consoleProxy) hold(customer, event string) {
	p.t.Helper()
	p.claim(customer, "holds", event)
}

func (p *consoleProxy) joinWaitingList(customer, event string) {
	p.t.Helper()
	p.claim(customer, "waits", event)
}

// claim adds an event to the bookings, holds or waits of a customer.
func (p *consoleProxy) claim(customer, kind, event string) {
	p.t.Helper()
	eventType, id, _ := strings.Cut(event, "/")
	body := fmt.Sprintf(`{"eventType":%q,"eventID":%q}`, eventType, id)
	p.mustSend(customer, http.MethodPost, "/v1/customers/"+customer+"/"+kind, body)
}

// cancelBooking cancels a customer's booking as a manager.
func (p *consoleProxy) cancelBooking(customer, event string) {
	p.t.Helper()
	eventType, id, _ := strings.Cut(event, "/")
	p.mustSend("TORM0002", http.MethodDelete, "/v1/customers/"+customer+"/bookings/"+id+"?eventType="+eventType, "")
}

// clickOn presses the first element that matches a selector, once it is not blocked.
func (w *window) clickOn(selector string) {
	w.t.Helper()
	w.clickAt(fmt.Sprintf(`document.querySelector(%q)`, selector+":not([aria-disabled])"))
}

// captureDownloads makes the page keep its downloads in the variable files.
func (w *window) captureDownloads() {
	w.t.Helper()
	evaluate[bool](w, `window.files = [];
	  URL.createObjectURL = (blob) => {
	    blob.arrayBuffer().then((bytes) => files.push([...new Uint8Array(bytes)]));
	    return 'blob:caught';
	  };
	  HTMLAnchorElement.prototype.click = () => {};
	  true`)
}

// nextDownload waits for a download and returns its content.
func (w *window) nextDownload() string {
	w.t.Helper()
	w.waitUntil(`files.length > 0`)
	content, err := hex.DecodeString(evaluate[string](w, `files.shift().map((byte) => byte.toString(16).padStart(2, 0)).join('')`))
	if err != nil {
		w.t.Fatal(err)
	}
	return string(content)
}

// testPageWaitsForOffer takes a customer through a waiting list, in a browser whose clock is years off.
func testPageWaitsForOffer(t *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 1, booked: 1})
	p.putEvent(fridaySeminar, eventFields{"title": "Night Sky", "offerSeconds": 630}) // 10.5 minutes
	p.joinWaitingList("TORC0002", fridaySeminar)
	const label = ": Night Sky, Seminar, Toronto, Fri 20 May, morning"

	w := p.open("MTLC0001", desktopWidth)
	// The response to joining is lost, so the page retries with the same idempotency key.
	p.on("POST", afterApplying(answerHTML(http.StatusGatewayTimeout)))
	w.press("Join the waiting list" + label)
	w.shows("Waiting for confirmation.")
	p.on("POST", passOn)
	w.shows("Done.")
	w.shows("Position 2 on the waiting list")
	_, keys := p.sentWrites()
	if keys != 1 {
		t.Errorf("one press has %d idempotency keys", keys)
	}

	p.mustSend("TORC0002", http.MethodDelete, "/v1/customers/TORC0002/waits/"+fridaySeminar, "")
	w.shows("Position 1 on the waiting list")
	w.clickOn(eventRow + " [data-do=leave]")
	w.shows("Give up position 1")
	w.clickOn("[data-do=confirm]")
	w.has(0, ".claim")

	w.clickOn("[data-do=join]")
	w.has(1, ".waits li")
	p.cancelBooking("TORC0001", fridaySeminar)
	w.shows("A seat is offered to you.")
	w.waitUntil(`document.querySelector('.news time').dateTime === document.querySelector('.holds time')?.dateTime`)
	w.shows("1 of 3 allowed bookings outside")
	// The offer's countdown follows the server's clock, whatever the device's says, and it keeps running.
	w.advanceClock(time.Hour)
	w.waitUntil(`/^(10|9) min \d+ s left$/.test(document.querySelector('.holds time').innerText)`)
	w.runScript(`window.before = document.querySelector('.holds time').innerText`)
	w.waitUntil(`document.querySelector('.holds time').innerText !== before`)

	w.click("Book it" + label)
	w.has(1, bookingCard)
	w.has(0, ".holds, .news .note")

	// A hold is released elsewhere while the page's own request to release it is delayed.
	p.addEvent(saturdaySeminar, seatCounts{capacity: 1})
	p.hold("MTLC0001", saturdaySeminar)
	release := p.delay("DELETE")
	w.clickOn("[data-do=release]")
	w.click("Yes, release it")
	p.mustSend("MTLC0001", http.MethodDelete, "/v1/customers/MTLC0001/holds/"+saturdaySeminar, "")
	release()
	w.shows("The seat is no longer on hold.")
	w.click("Dismiss")
	w.waitUntil(`document.activeElement.matches('.bookings h2')`)

	p.hold("MTLC0001", saturdaySeminar)
	w.clickOn("[data-do=release]")
	w.click("Yes, release it")
	w.shows("1 of 1 available")
}

// testPageSearch filters and searches the programme, and then tries to book an event whose sales have just closed.
func testPageSearch(_ *testing.T, p *consoleProxy) {
	p.putEvent(fridaySeminar, eventFields{"capacity": 5, "title": "Pottery", "description": "Bring an apron."})
	p.putEvent(saturdaySeminar, eventFields{"capacity": 5, "title": "Glass", "opens": "2099-01-01T12:00:00Z"})
	p.putEvent("seminar/TORE010234", eventFields{"capacity": 5, "title": awkwardTitle, "venue": "Harbour Hall",
		"startTime": "19:00", "endTime": "21:00"})

	w := p.open("TORC0001", desktopWidth)
	w.shows("Bring an apron.")
	w.shows("On sale from")
	w.shows("Not on sale yet")
	w.shows("Wed 1 Feb 2034")
	w.fill("[name=month]", "2033-05")
	w.has(1, "[data-do=book]") // of the two events in May, only Pottery is on sale

	w.do(chromedp.SendKeys(chromedp.CSS("#search"), "harBOUR"))
	w.shows("1 event found by title or venue")
	w.shows("19:00\nto 21:00\n" + awkwardTitle + "\nHarbour Hall, Toronto")
	w.waitUntil(`document.activeElement.id === 'search'`)
	w.click("Clear the search")
	w.has(2, eventRow)
	w.waitUntil(`document.activeElement.value === ''`)

	release := p.delay("POST")
	w.clickOn("[data-do=book]")
	p.putEvent(fridaySeminar, eventFields{"closes": "2001-01-01T12:00:00Z"})
	release()
	w.shows("This seminar is not on sale.")
	w.shows("No later “Pottery” can be booked in Toronto.")
	w.shows("with seats available is “" + awkwardTitle + "”, on Wed 1 Feb 2034, 19:00.") // Saturday's is not on sale
}

// testPageNews checks the notices that a customer gets when somebody else changes their seats, both while the page is
// open and between two visits. The page must poll the change feed, and not keep a connection open.
func testPageNews(t *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 5, booked: 2})
	p.addEvent(saturdaySeminar, seatCounts{capacity: 5})
	p.putEvent(fridaySeminar, eventFields{"title": "Pottery"})
	p.putEvent(saturdaySeminar, eventFields{"title": "Glass"})
	p.on("GET /v1/changes", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if r.URL.Query().Has("wait") || strings.Contains(r.Header.Get("Accept"), "event-stream") {
			t.Errorf("%s keeps a connection", r.URL)
		}
		frontEnd.ServeHTTP(w, r)
	})

	w := p.open("TORC0001", desktopWidth)
	w.has(1, bookingCard)
	p.mustSend("TORM0002", http.MethodDelete, "/v1/events/"+fridaySeminar, "")
	w.shows("Your booking was moved.\nFrom Pottery, Seminar, Toronto, Fri 20 May, morning to Glass, Seminar")
	w.has(1, customerNotice)
	w.click("Got it")
	w.has(0, customerNotice)

	p.on("GET /v1/changes", dropConnection)
	p.cancelBooking("TORC0001", saturdaySeminar)
	w.shows("Could not load your notices")
	w.do(chromedp.Reload())
	p.on("GET /v1/changes", passOn)
	w.shows("Your booking was cancelled.\nGlass, Seminar, Toronto, Sat 21 May, morning. TORM0002 cancelled it.")
	w.has(1, customerNotice)

	// The next user of this browser gets their own notices, and only those.
	w.runScript(`sessionStorage.dems = '{"Dems-User":"TORC0002"}'`)
	w.do(chromedp.Reload())
	w.shows("Your booking was moved.")
	w.has(1, customerNotice)

	// The history after the page's bookmark has been trimmed.
	p.on("GET /v1/changes", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if r.URL.Query().Has("after") {
			answerProblem(http.StatusGone, "history_gone")(w, r, frontEnd)
			return
		}
		frontEnd.ServeHTTP(w, r)
	})
	p.addEvent("seminar/TORM250533", seatCounts{capacity: 1}) // the page reads its changes only when the log has grown
	w.shows("Some notices may be missing.")
	w.has(2, customerNotice)
}

// testPageNewsWithToken reads changes as a customer's token gets them: without the operations of other customers.
func testPageNewsWithToken(_ *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 1, booked: 1})
	p.addEvent(saturdaySeminar, seatCounts{capacity: 1, booked: 1})
	p.joinWaitingList("MTLC0001", fridaySeminar)
	p.joinWaitingList("MTLC0001", saturdaySeminar)

	user, _ := dems.ParseUserID("MTLC0001")
	guarded := rest.NewHandler(p.cluster, rest.Config{Verify: func(string) (access.Identity, error) {
		return access.Identity{Role: access.Customer, User: user, Expires: time.Now().Add(time.Hour)}, nil
	}})
	p.on("/v1/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		r.Header.Set("Authorization", "Bearer customer")
		guarded.ServeHTTP(w, r)
	})

	w := p.open("MTLC0001", desktopWidth)
	w.has(2, ".waits li")
	p.cancelBooking("TORC0001", fridaySeminar)
	p.mustSend("TORM0002", http.MethodDelete, "/v1/events/"+saturdaySeminar, "")
	w.shows("You have a seat.\nSeminar, Toronto, Fri 20 May, morning. You reached the top of the waiting list")
	w.shows("You are no longer on the waiting list.\nSeminar, Toronto, Sat 21 May, morning. The event was removed.")
	w.has(2, customerNotice)
}

// testPageCalendarFile downloads an iCalendar file whose long title must be folded without splitting a character.
func testPageCalendarFile(t *testing.T, p *consoleProxy) {
	const maxLineBytes = 75 + len("\r\n") // RFC 5545
	title := awkwardTitle + strings.Repeat("京🎭", 80)
	p.addEvent(fridaySeminar, seatCounts{capacity: 5, booked: 1})
	p.putEvent(fridaySeminar, eventFields{"title": title, "venue": "Hall 1, East", "startTime": "22:00", "endTime": "01:30"})

	w := p.open("TORC0001", desktopWidth)
	w.captureDownloads()
	w.clickOn("[data-do=calendar]")
	file := w.nextDownload()
	for line := range strings.Lines(file) {
		if len(line) > maxLineBytes || !strings.HasSuffix(line, "\r\n") || strings.ContainsRune(line, utf8.RuneError) {
			t.Errorf("the line %q is not valid", line)
		}
	}

	calendar, err := ics.ParseCalendar(strings.NewReader(file))
	if err != nil || len(calendar.Events()) != 1 {
		t.Fatalf("%v in\n%s", err, file)
	}
	for name, want := range map[ics.ComponentProperty]string{
		ics.ComponentPropertyUniqueId: "seminar-TORM200533-TORC0001@dems",
		ics.ComponentPropertySequence: "2", // the event's revision: it was added, and changed once
		ics.ComponentPropertySummary:  title,
		ics.ComponentPropertyLocation: "Hall 1, East, Toronto",
		ics.ComponentPropertyDtStart:  "20330520T220000",
		ics.ComponentPropertyDtEnd:    "20330521T013000",
	} {
		got := calendar.Events()[0].GetProperty(name)
		if got == nil || got.Value != want {
			t.Errorf("%s is %+v, want %q", name, got, want)
		}
	}
}
