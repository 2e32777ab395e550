//go:build linux

package browser

import (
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
	friday       = "seminar/TORM200533"
	saturday     = "seminar/TORM210533"
	awkwardTitle = `=1+1 <script> Café "Zoë"; 東京, \n`
)

// eventFields are the members of a request that puts an event.
type eventFields map[string]any

// raise gives the cluster the highest level.
func (p *consoleProxy) raise() {
	p.t.Helper()
	p.must("", http.MethodPost, "/v1/cluster/upgrade", "")
}

// put adds or changes an event as the second manager of its city.
func (p *consoleProxy) put(event string, fields eventFields) {
	p.t.Helper()
	body, err := json.Marshal(fields)
	if err != nil {
		p.t.Fatal(err)
	}

	_, id, _ := strings.Cut(event, "/")
	p.must(id[:3]+"M0002", http.MethodPut, "/v1/events/"+event, string(body))
}

// claim adds an event to the bookings, holds or waits of a customer.
func (p *consoleProxy) claim(customer, kind, event string) {
	p.t.Helper()
	eventType, id, _ := strings.Cut(event, "/")
	body := fmt.Sprintf(`{"eventType":%q,"eventID":%q}`, eventType, id)
	p.must(customer, http.MethodPost, "/v1/customers/"+customer+"/"+kind, body)
}

// cancel cancels a customer's booking as a manager.
func (p *consoleProxy) cancel(customer, event string) {
	p.t.Helper()
	eventType, id, _ := strings.Cut(event, "/")
	p.must("TORM0002", http.MethodDelete, "/v1/customers/"+customer+"/bookings/"+id+"?eventType="+eventType, "")
}

// clickOn presses the first element that matches a selector, once it is not blocked.
func (w *window) clickOn(selector string) {
	w.t.Helper()
	w.clickAt(fmt.Sprintf(`document.querySelector(%q)`, selector+":not([aria-disabled])"))
}

// catchFiles makes the page keep its downloads in the variable files.
func (w *window) catchFiles() {
	w.t.Helper()
	evaluate[bool](w, `window.files = [];
	  URL.createObjectURL = (blob) => {
	    blob.arrayBuffer().then((bytes) => files.push(new TextDecoder('utf-8', {ignoreBOM: true}).decode(bytes)));
	    return 'blob:caught';
	  };
	  HTMLAnchorElement.prototype.click = () => {};
	  true`)
}

// nextFile waits for a download and returns its content.
func (w *window) nextFile() string {
	w.t.Helper()
	w.until(`files.length > 0`)
	return evaluate[string](w, `files.shift()`)
}

// testPageAtLevel1 finds nothing of the box office until the cluster is raised under the open page.
func testPageAtLevel1(_ *testing.T, p *consoleProxy) {
	p.add(friday, 1, 1)
	w := p.open("TORM0001", 1400)
	w.clickOn("[data-do=choose]")
	w.has(1, ".people li")
	w.has(0, "[data-do=edit], [data-do=door], .recent")
	w.click("Add an event")
	w.has(1, "[data-submit=create] .main:not([aria-disabled])")
	w.has(0, "#title")

	w.click("Events")
	w.fill("#customer", "TORC0002")
	w.has(1, "[data-do=next]")
	w.has(0, "[data-do=join], #search, .note")

	p.raise()
	w.has(2, "[data-do=join], #search")
}

// testPageWaitsForOffer takes a customer through a waiting list, in a browser whose clock is years off.
func testPageWaitsForOffer(t *testing.T, p *consoleProxy) {
	p.raise()
	p.add(friday, 1, 1)
	p.put(friday, eventFields{"title": "Night Sky", "offerSeconds": 630})
	p.claim("TORC0002", "waits", friday)
	const label = ": Night Sky, Seminar, Toronto, Fri 20 May, morning"

	w := p.open("MTLC0001", 1400)
	p.on("POST", afterApplying(answerHTML(http.StatusGatewayTimeout)))
	w.press("Join the waiting list" + label)
	w.shows("Waiting for confirmation.")
	p.on("POST", passOn)
	w.shows("Done.")
	w.shows("Position 2 on the waiting list")
	_, keys := p.sent()
	if keys != 1 {
		t.Errorf("one press has %d keys", keys)
	}

	p.must("TORC0002", http.MethodDelete, "/v1/customers/TORC0002/waits/"+friday, "")
	w.shows("Position 1 on the waiting list")
	w.clickOn(".ev [data-do=leave]")
	w.shows("Give up position 1")
	w.clickOn("[data-do=confirm]")
	w.has(0, ".claim")

	w.clickOn("[data-do=join]")
	w.has(1, ".waits li")
	p.cancel("TORC0001", friday)
	w.shows("A seat is offered to you.")
	w.until(`document.querySelector('.news time').dateTime === document.querySelector('.holds time')?.dateTime`)
	w.shows("1 of 3 allowed bookings outside")
	w.advance(time.Hour)
	w.until(`/^(10|9) min \d+ s left$/.test(document.querySelector('.holds time').innerText)`)
	evaluate[string](w, `window.before = document.querySelector('.holds time').innerText`)
	w.until(`document.querySelector('.holds time').innerText !== before`)

	w.click("Book it" + label)
	w.has(1, ".ticket")
	w.has(0, ".holds, .news .note")

	p.add(saturday, 1, 0)
	p.claim("MTLC0001", "holds", saturday)
	release := p.delay("DELETE")
	w.clickOn("[data-do=release]")
	w.click("Yes, release it")
	p.must("MTLC0001", http.MethodDelete, "/v1/customers/MTLC0001/holds/"+saturday, "")
	release()
	w.shows("The seat is no longer on hold.")
	w.click("Dismiss")
	w.until(`document.activeElement.matches('.bookings h2')`)

	p.claim("MTLC0001", "holds", saturday)
	w.clickOn("[data-do=release]")
	w.click("Yes, release it")
	w.shows("1 of 1 available")
}

func testPageSearch(_ *testing.T, p *consoleProxy) {
	p.raise()
	p.put(friday, eventFields{"capacity": 5, "title": "Pottery", "description": "Bring an apron."})
	p.put(saturday, eventFields{"capacity": 5, "title": "Glass", "opens": "2099-01-01T12:00:00Z"})
	p.put("seminar/TORE010234", eventFields{"capacity": 5, "title": awkwardTitle, "venue": "Harbour Hall",
		"startTime": "19:00", "endTime": "21:00"})

	w := p.open("TORC0001", 1400)
	w.shows("Bring an apron.")
	w.shows("On sale from")
	w.shows("Not on sale yet")
	w.shows("Wed 1 Feb 2034")
	w.fill("[name=month]", "2033-05")
	w.has(1, "[data-do=book]")

	w.do(chromedp.SendKeys(chromedp.CSS("#search"), "harBOUR"))
	w.shows("1 event found by title or venue")
	w.shows("19:00\nto 21:00\n" + awkwardTitle + "\nHarbour Hall, Toronto")
	w.until(`document.activeElement.id === 'search'`)
	w.click("Clear the search")
	w.has(2, ".ev")
	w.until(`document.activeElement.value === ''`)

	release := p.delay("POST")
	w.clickOn("[data-do=book]")
	p.put(friday, eventFields{"closes": "2001-01-01T12:00:00Z"})
	release()
	w.shows("This seminar is not on sale.")
	w.shows("No later “Pottery” can be booked in Toronto.")
	w.shows("with seats available is “" + awkwardTitle + "”, on Wed 1 Feb 2034, 19:00.") // Saturday's is not on sale
}

// testPageNews changes a customer's seats while the page is open, and between two visits.
func testPageNews(t *testing.T, p *consoleProxy) {
	p.raise()
	p.add(friday, 5, 2)
	p.add(saturday, 5, 0)
	p.put(friday, eventFields{"title": "Pottery"})
	p.put(saturday, eventFields{"title": "Glass"})
	p.on("GET /v1/changes", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if r.URL.Query().Has("wait") || strings.Contains(r.Header.Get("Accept"), "event-stream") {
			t.Errorf("%s keeps a connection", r.URL)
		}
		frontEnd.ServeHTTP(w, r)
	})

	w := p.open("TORC0001", 1400)
	w.has(1, ".ticket")
	p.must("TORM0002", http.MethodDelete, "/v1/events/"+friday, "")
	w.shows("Your booking was moved.\nFrom Pottery, Seminar, Toronto, Fri 20 May, morning to Glass, Seminar")
	w.has(1, ".news li")
	w.click("Got it")
	w.has(0, ".news li")

	p.on("GET /v1/changes", dropConnection)
	p.cancel("TORC0001", saturday)
	w.shows("Could not load your notices")
	w.do(chromedp.Reload())
	p.on("GET /v1/changes", passOn)
	w.shows("Your booking was cancelled.\nGlass, Seminar, Toronto, Sat 21 May, morning. TORM0002 cancelled it.")
	w.has(1, ".news li")

	// The next user of this browser gets the own notices, and only those.
	evaluate[string](w, `sessionStorage.dems = '{"Dems-User":"TORC0002"}'`)
	w.do(chromedp.Reload())
	w.shows("Your booking was moved.")
	w.has(1, ".news li")

	p.on("GET /v1/changes", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if r.URL.Query().Has("after") {
			answerProblem(http.StatusGone, "history_gone")(w, r, frontEnd)
			return
		}
		frontEnd.ServeHTTP(w, r)
	})
	p.add("seminar/TORM250533", 1, 0) // the page reads its changes only when the log has grown
	w.shows("Some notices may be missing.")
	w.has(2, ".news li")
}

// testPageNewsWithToken reads changes as a customer's token gets them: without the operations of other customers.
func testPageNewsWithToken(_ *testing.T, p *consoleProxy) {
	p.raise()
	p.add(friday, 1, 1)
	p.add(saturday, 1, 1)
	p.claim("MTLC0001", "waits", friday)
	p.claim("MTLC0001", "waits", saturday)

	user, _ := dems.ParseUserID("MTLC0001")
	guarded := rest.NewHandler(p.cluster, rest.Config{Verify: func(string) (access.Identity, error) {
		return access.Identity{Role: access.Customer, User: user, Expires: time.Now().Add(time.Hour)}, nil
	}})
	p.on("/v1/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		r.Header.Set("Authorization", "Bearer customer")
		guarded.ServeHTTP(w, r)
	})

	w := p.open("MTLC0001", 1400)
	w.has(2, ".waits li")
	p.cancel("TORC0001", friday)
	p.must("TORM0002", http.MethodDelete, "/v1/events/"+saturday, "")
	w.shows("You have a seat.\nSeminar, Toronto, Fri 20 May, morning. You reached the top of the waiting list")
	w.shows("You are no longer on the waiting list.\nSeminar, Toronto, Sat 21 May, morning. The event was removed.")
	w.has(2, ".news li")
}

func testPageCalendarFile(t *testing.T, p *consoleProxy) {
	title := awkwardTitle + strings.Repeat("京🎭", 80)
	p.raise()
	p.add(friday, 5, 1)
	p.put(friday, eventFields{"title": title, "venue": "Hall 1, East", "startTime": "22:00", "endTime": "01:30"})

	w := p.open("TORC0001", 1400)
	w.catchFiles()
	w.clickOn("[data-do=calendar]")
	file := w.nextFile()
	for line := range strings.Lines(file) {
		if len(line) > 77 || !strings.HasSuffix(line, "\r\n") || strings.ContainsRune(line, utf8.RuneError) {
			t.Errorf("the line %q is not valid", line)
		}
	}

	calendar, err := ics.ParseCalendar(strings.NewReader(file))
	if err != nil || len(calendar.Events()) != 1 {
		t.Fatalf("%v in\n%s", err, file)
	}
	for name, want := range map[ics.ComponentProperty]string{
		ics.ComponentPropertyUniqueId: "seminar-TORM200533-TORC0001@dems",
		ics.ComponentPropertySequence: "2", // the event's revision
		ics.ComponentPropertySummary:  title,
		ics.ComponentPropertyLocation: "Hall 1, East",
		ics.ComponentPropertyDtStart:  "20330520T220000",
		ics.ComponentPropertyDtEnd:    "20330521T013000",
	} {
		got := calendar.Events()[0].GetProperty(name)
		if got == nil || got.Value != want {
			t.Errorf("%s is %+v, want %q", name, got, want)
		}
	}
}
