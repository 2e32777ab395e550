//go:build linux

package browser

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems/test/internal/harness"
)

// awaitPromise returns the value of a JavaScript promise.
func awaitPromise[T any](w *window, promise string) T {
	w.t.Helper()
	w.runScript(`window.settled = undefined, Promise.resolve(` + promise + `).then(
	  (value) => { settled = {value}; }, (error) => { settled = {error: String(error)}; })`)
	w.waitUntil(`settled !== undefined`)

	settled := evaluate[struct {
		Value T
		Error string
	}](w, `settled`)
	if settled.Error != "" {
		w.t.Fatalf("%.200s: %s", promise, settled.Error)
	}
	return settled.Value
}

// The tables of the door's IndexedDB database.
const (
	scansTable       = "scans"
	listsTable       = "bases" // whole ticket lists, in which each ticket has a "hash" of its code
	listUpdatesTable = "heads" // what has changed since
)

// inDoorTable is a JavaScript function that makes a request to a table of the door's database, and returns its result.
const inDoorTable = `((table, use) => new Promise((resolve, reject) => {
  const opening = indexedDB.open('dems-door ' + location.pathname);
  opening.onerror = reject;
  opening.onsuccess = () => {
    const transaction = opening.result.transaction(table, 'readwrite');
    const request = use(transaction.objectStore(table));
    transaction.oncomplete = () => resolve(request.result);
    opening.result.close();
  };
}))`

// stored returns a table of the door's database as JSON.
func (w *window) stored(table string) string {
	w.t.Helper()
	return awaitPromise[string](w, fmt.Sprintf(`%s(%q, (records) => records.getAll()).then(JSON.stringify)`, inDoorTable, table))
}

// awaitStored waits until a table of the door's database contains text.
func (w *window) awaitStored(table, text string) {
	w.t.Helper()
	w.awaitTableContains(table, text, true)
}

func (w *window) awaitNotStored(table, text string) {
	w.t.Helper()
	w.awaitTableContains(table, text, false)
}

func (w *window) awaitTableContains(table, text string, want bool) {
	w.t.Helper()
	harness.Eventually(w.t, windowDeadline, fmt.Sprintf("%s has %q: %t", table, text, want), func() error {
		if content := w.stored(table); strings.Contains(content, text) != want {
			return fmt.Errorf("it is %.500s", content)
		}
		return nil
	})
}

// reloadDoor loads the page again, and waits until it takes scans.
func (w *window) reloadDoor() {
	w.t.Helper()
	w.do(chromedp.Reload())
	w.waitUntil(`document.activeElement.id === 'code'`)
}

// awaitList waits until the door has its ticket list. On a busy machine, a door can accept scans before it has read
// that.
func (w *window) awaitList() {
	w.t.Helper()
	w.showsIn(".status", "List of")
}

// scanLog notes the requests that doors send about tickets.
type scanLog struct {
	mu       sync.Mutex
	requests []scanRequest
}

type scanRequest struct{ key, line, body string }

// recording returns a fault that notes each request before it passes it to another fault.
func (l *scanLog) recording(fault proxyFault) proxyFault {
	return func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		body := peekBody(r)
		l.mu.Lock()
		l.requests = append(l.requests, scanRequest{r.Header.Get("Idempotency-Key"), r.Method + " " + r.URL.RequestURI(), body})
		l.mu.Unlock()
		fault(w, r, frontEnd)
	}
}

// about returns the requests whose bodies have a code.
func (l *scanLog) about(code string) []scanRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.requests), func(r scanRequest) bool { return !strings.Contains(r.body, code) })
}

// peekBody returns the body of a request, and leaves it there.
func peekBody(r *http.Request) string {
	body, _ := io.ReadAll(r.Body) // the front end rejects one that is cut
	r.Body = io.NopCloser(bytes.NewReader(body))
	return string(body)
}

// forCode applies a fault only to the scans of one code.
func forCode(code string, fault proxyFault) proxyFault {
	return func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if strings.Contains(peekBody(r), code) {
			fault(w, r, frontEnd)
		} else {
			frontEnd.ServeHTTP(w, r)
		}
	}
}

// staySilent never responds.
func staySilent(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	peekBody(r) // the server notices that the client has gone only after the body
	<-r.Context().Done()
}

// testPageDoorLateResults delays the responses to some scans past those of later guests.
func testPageDoorLateResults(t *testing.T, p *consoleProxy) {
	codes := p.stageDoorTickets(3)
	w := p.openDoor(phoneWidth)

	w.stopClock() // so that no result leaves the screen
	release := p.delay(doorCheckIns)
	for _, code := range []string{codes[0], codes[1], codes[0], "forged"} {
		w.scan(code)
	}
	w.showsIn(".unconfirmed summary", "2 earlier scans") // both scans of codes[0] count as one
	w.showsScanResult("That is not a ticket code.")
	w.hasOnScreen(scanResults + " .word")
	w.auditLayouts("door-unconfirmed", scanResults)

	release()
	w.has(2, ".late .is-in")
	w.showsIn(".late", "Scanned 2 times. This ticket admits one guest.")
	w.showsScanResult("Not valid here")
	w.has(0, ".unconfirmed")
	w.auditLayouts("door-late", scanResults)

	// Only the first attempt is ever answered, and only after the door has begun another.
	var log scanLog
	p.on(doorCheckIns, log.recording(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if len(log.about(codes[2])) > 1 {
			<-r.Context().Done()
			return
		}
		for len(log.about(codes[2])) == 1 && r.Context().Err() == nil {
			time.Sleep(20 * time.Millisecond) // polls for the second attempt
		}
		frontEnd.ServeHTTP(rw, r)
	}))
	w.scan(codes[2])
	w.showsScanResult("Not confirmed yet")
	w.showsScanResult("Admit")
	if requests := slices.Compact(log.about(codes[2])); len(requests) != 1 {
		t.Errorf("the attempts of one scan differ: %q", requests)
	}
}

// testPageDoorInDoubt loses the responses to scans whose guests are not let in.
func testPageDoorInDoubt(t *testing.T, p *consoleProxy) {
	const pastRetries = 2 * time.Minute // the door has stopped retrying a scan by then
	codes := p.stageDoorTickets(4)
	w := p.openDoor(phoneWidth)
	var log scanLog

	// The first ticket is checked in, but the door doesn't hear of it. The second never reaches the server.
	p.on(doorCheckIns, log.recording(afterApplying(dropConnection)))
	w.scan(codes[0])
	w.showsScanResult("This does not mean that the ticket is invalid.")
	p.expectEventually(doorTonight, `"checkedIn":1`)
	p.on(doorCheckIns, log.recording(answerProblem(http.StatusServiceUnavailable, "unavailable")))
	w.scan(codes[1])
	w.showsScanResult("The cause.") // the detail that answerProblem sends
	w.advanceClock(pastRetries)
	w.has(1, scanResults+" [data-do=retry]")
	w.auditLayouts("door-unknown", scanResults)

	// Neither is sent again by itself, because their guests may have gone to another door.
	w.reloadDoor()
	p.on(doorCheckIns, log.recording(passOn))
	w.showsIn(".unconfirmed summary", "2 earlier scans")
	w.scan(codes[2])
	w.showsScanResult("ticket 3")
	w.shows("2 of 4 inside") // tickets 1 and 3

	// Scanning the first ticket again retries its request, with the same idempotency key.
	w.scan(strings.ToLower(codes[0]))
	w.showsScanResult("Admit")
	if requests := slices.Compact(log.about(codes[0])); len(requests) != 1 {
		t.Errorf("scanning again has changed the request: %q", requests)
	}

	// Used tickets are shown again, first with a network and then without.
	w.scan(codes[0])
	w.showsScanResult("Checked in at this door.")
	p.on(doorCheckIns, dropConnection)
	w.scan(codes[2])
	w.showsScanResult("The server has not confirmed this.")
	w.has(1, alreadyUsedResult)
	w.advanceClock(pastRetries)
	w.has(1, scanResults+" [data-do=retry]")
	p.on(doorCheckIns, passOn)

	const undoing = "DELETE .*/check-ins/"
	p.on(undoing, afterApplying(answerHTML(http.StatusGatewayTimeout)))
	w.click("Undo check-in of ticket 1")
	w.showsScanResult("Not confirmed yet")
	w.advanceClock(pastRetries)
	w.has(1, scanResults+" [data-do=retry]")
	p.on(undoing, passOn)
	w.click("Try again")
	w.showsScanResult("Check-in undone")
	w.shows("1 of 4 inside")

	// The device keeps the code of an unconfirmed scan until staff clear it.
	w.awaitStored(scansTable, codes[1])
	w.clickOn(".unconfirmed summary")
	w.click("Clear this list")
	w.awaitNotStored(scansTable, codes[1])
}

// testPageDoorUploads lets guests in without a result, and then loses the page and the token.
func testPageDoorUploads(t *testing.T, p *consoleProxy) {
	codes := p.stageDoorTickets(4)
	p.mustSend("TORD:gate-2", http.MethodPost, "/v1/events/"+doorTonight+"/check-ins", fmt.Sprintf(`{"code":%q}`, codes[1]))
	p.requireTokens()
	w := p.open(noUser, phoneWidth)
	signIn := func(user string) {
		w.goToFragment("token=" + user)
		w.click("Sign in as " + user)
		w.clickOn("[data-do=choose]")
		w.waitUntil(`document.activeElement.id === 'code'`)
	}
	signIn("TORD:gate-1")

	guarded := p.frontEndWithTokens()
	onScans := func(fault proxyFault) { // replaces the fault of requireTokens
		p.on("/v1/", func(rw http.ResponseWriter, r *http.Request, _ http.Handler) {
			onlyFor("/check-ins", fault)(rw, r, guarded)
		})
	}
	var log scanLog
	onScans(log.recording(dropConnection))
	for _, code := range codes[:3] {
		w.scan(code)
		w.showsScanResult("Not confirmed yet")
		w.click("Let in")
		w.showsScanResult("Let in by staff.")
	}
	w.auditLayouts("door-let-in", scanResults)
	w.clickOn(scanResults + " [data-do=undo]")
	w.showsScanResult("Check-in undone")
	w.scan(codes[0])
	w.showsScanResult("Already checked in")

	w.reloadDoor()
	w.showsIn(".status", "4 scans waiting") // three admissions and one undo
	onScans(answerProblem(http.StatusUnauthorized, "unauthenticated"))
	w.shows("Your session has expired")

	// Another user sees that scans are waiting, and doesn't upload them.
	onScans(log.recording(passOn))
	signIn("TORD:gate-3")
	w.shows("This device has 4 unfinished scans of TORD:gate-1.")
	w.shows("1 of 4 inside")

	// A live scan overtakes an upload that hangs.
	onScans(log.recording(forCode(codes[0], staySilent)))
	signIn("TORD:gate-1")
	w.scan(codes[3])
	w.showsScanResult("Admit")
	w.showsIn(".status", "1 scan waiting")
	onScans(log.recording(passOn))
	w.reloadDoor()
	w.shows("3 of 4 inside") // all but ticket 3, whose check-in was undone

	w.showsIn(".attention", "by TORD:gate-2")
	w.auditLayouts("door-attention", ".attention")
	for _, code := range codes {
		w.awaitNotStored(scansTable, code)
		if requests := slices.Compact(log.about(code)); len(requests) != 1 {
			t.Errorf("the upload differs from the first attempt: %q", requests)
		}
	}
	w.clickOn(".attention [data-do=dismiss]")
	w.has(0, ".attention")
}

// testPageDoorExpiredKeys uploads scans that were already applied, to a server that has forgotten their idempotency
// keys. The door must not report its own check-in as a conflict. The first scan lacks its time (scannedAt), as those do
// that a door has stored below feature level 9.
func testPageDoorExpiredKeys(t *testing.T, p *consoleProxy) {
	p.putEvent(doorTonight, eventFields{"date": "2033-05-15", "capacity": 2, "seatsPerCustomer": 2})
	codes := p.sellCodes(doorTonight, 2, noCategory)
	w := p.openDoor(phoneWidth)

	for i, hasTime := range []bool{false, true} {
		p.on(doorCheckIns, dropConnection)
		w.scan(codes[i])
		w.click("Let in")
		w.awaitStored(scansTable, `"state":"due"`)
		if !hasTime {
			w.dropScanTimes()
		}

		var log scanLog
		p.on(doorCheckIns, log.recording(afterApplying(dropConnection)))
		w.showsIn(".status", "1 scan waiting")
		p.expectEventually(doorTonight, fmt.Sprintf(`"checkedIn":%d`, i+1))
		if body := log.about(codes[i])[0].body; strings.Contains(body, "scannedAt") != hasTime {
			t.Errorf("the door sends %s, want scannedAt: %t", body, hasTime)
		}

		p.on(doorCheckIns, func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
			r.Header.Set("Idempotency-Key", rand.Text()) // a new key has the same effect as a forgotten one
			frontEnd.ServeHTTP(rw, r)
		})
		w.awaitUploads()
		w.has(0, ".attention")
		w.awaitNotStored(scansTable, `"state":"due"`)
	}
}

// dropScanTimes removes scannedAt from the stored scans, and reloads the door. It edits them before the next page
// starts, because the open one could store a scan again.
func (w *window) dropScanTimes() {
	w.t.Helper()
	address := evaluate[string](w, `location.href`)
	database := evaluate[string](w, `location.pathname`)
	w.do(chromedp.Navigate(address[:strings.LastIndex(address, "/")] + "/livez"))
	w.runScript(fmt.Sprintf(`history.replaceState(null, '', %q)`, database)) // inDoorTable finds the database by the path
	awaitPromise[any](w, fmt.Sprintf(`%s(%q, (records) => Object.assign(records.openCursor(), {
	  onsuccess: ({target: {result: cursor}}) => {
	    delete cursor?.value.request.scannedAt;
	    cursor?.update(cursor.value);
	    cursor?.continue();
	  },
	}))`, inDoorTable, scansTable))
	w.reloadDoor()
}

// awaitUploads waits until the door is online and has no waiting scan.
func (w *window) awaitUploads() {
	w.t.Helper()
	w.waitUntil(`/^Online(?![^]*waiting)/.test(document.querySelector('.status').innerText)`)
}

// expectEventually waits until the JSON of an event has a text.
func (p *consoleProxy) expectEventually(event, text string) {
	p.t.Helper()
	harness.Eventually(p.t, windowDeadline, event+" has "+text, func() error {
		if body := p.mustSend("TORM0001", http.MethodGet, "/v1/events/"+event, ""); !strings.Contains(body, text) {
			return fmt.Errorf("it is %s", body)
		}
		return nil
	})
}
