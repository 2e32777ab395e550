//go:build linux

package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

const doorIsReady = "This door also works without a network."

// TestOfflineDoor uses doors that have a list, behind a network that fails.
func TestOfflineDoor(t *testing.T) {
	browser := startBrowser(t)
	for name, test := range map[string]func(*testing.T, *venue){
		"outage":                  testDoorInOutage,
		"guests turned away":      testDoorTurnsAway,
		"undo beside a slow scan": testDoorUndoesBesideSlowScan,
		"sign-in":                 testDoorOutlastsSignIn,
		"two tabs":                testDoorInTwoTabs,
		"forbidden storage":       testDoorWithoutStorage,
		"full storage":            testDoorWithFullStorage,
		"slow storage":            testDoorWithSlowStorage,
		"sign-in when full":       testDoorSignsInWithFullStorage,
		"damaged list":            testDoorWithDamagedList,
		"no list":                 testDoorWithoutList,
		"plain HTTP":              testDoorOnPlainHTTP,
		"service worker":          testDoorServiceWorker,
		"decides as a server":     testDoorDecidesAsServer,
		"forbidden decoder":       testDoorWithForbiddenDecoder,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, startVenue(t, startConsoleProxy(t, browser, rest.Config{})))
		})
	}
}

// venue is a site with the setting offlineDoors, and one network for all requests. Its pages have a device clock that
// is years ahead of the server's.
type venue struct {
	*consoleProxy
	network atomic.Pointer[proxyFault]
}

func startVenue(t *testing.T, p *consoleProxy) *venue {
	t.Helper()
	v := &venue{consoleProxy: p}
	v.setNetwork(passOn)
	p.on("/", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		(*v.network.Load())(w, r, frontEnd)
	})
	p.raise()
	p.must("", http.MethodPut, "/v1/settings", `{"offlineDoors":true}`)
	return v
}

func (v *venue) setNetwork(fault proxyFault) { v.network.Store(&fault) }

// only applies a fault to the requests whose method and path contain a text.
func only(text string, fault proxyFault) proxyFault {
	return func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if strings.Contains(r.Method+" "+r.URL.Path, text) {
			fault(w, r, frontEnd)
		} else {
			frontEnd.ServeHTTP(w, r)
		}
	}
}

func (v *venue) openReadyDoor() *window {
	v.t.Helper()
	w := v.openDoor(phone)
	w.shows(doorIsReady)
	return w
}

// cutOff breaks the network, and waits until a door knows that.
func (v *venue) cutOff(w *window) {
	v.t.Helper()
	v.setNetwork(dropConnection)
	w.says(".status", "This device is offline.")
}

// listedTicket is a ticket of a door list.
type listedTicket struct {
	Ticket    int
	CheckedIn time.Time
	Outside   bool
}

func (v *venue) tickets(event string) []listedTicket {
	v.t.Helper()
	var list struct{ Tickets []listedTicket }
	body := v.must("TORM0001", http.MethodGet, "/v1/events/"+event+"/door-list", "")
	harness.MustSucceed(v.t, json.Unmarshal([]byte(body), &list))
	return list.Tickets
}

// portray inspects a state of the door as a phone shows it, without scrolling.
func (w *window) portray(state string) {
	w.t.Helper()
	w.do(chromedp.EmulateViewport(phone, 740))
	w.until(`document.querySelector('.round > li, .ready')?.scrollIntoView({block: 'nearest'}), true`)
	w.until(`document.getAnimations().length === 0`)
	w.inspect("offline-" + state)
}

// testDoorInOutage gets every answer without a network, and then finds the conflicts.
func testDoorInOutage(t *testing.T, v *venue) {
	v.stageHall(smallHall)
	v.put(concert, eventFields{"plan": "TOR:main", "ticketTypes": []string{"Adult", "Child"}})
	item := `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","seats":5,"apart":true,` +
		`"ticketTypes":["Child","Adult","Adult","Adult","Adult"]}`
	codes := codesIn(v.order("TORC:alice", "1", 0, item))
	atGate2 := func(code string) {
		v.must("TORD:gate-2", http.MethodPost, "/v1/events/"+concert+"/check-ins", fmt.Sprintf(`{"code":%q}`, code))
	}
	w := v.openReadyDoor()
	w.shows("This device’s clock is")
	w.portray("ready")

	atGate2(codes[1])
	w.awaitStored("heads", "checkedIn", true)
	v.cutOff(w)
	atGate2(codes[2])
	v.must("TORM0001", http.MethodDelete, "/v1/tickets/4", "")
	sold := codesIn(v.order("TORC:bob", "1", 0, orderItem(concert, 1, "stalls")))[0]

	began := time.Now()
	w.scan(codes[0])
	w.answers("Admit\n\nChild\n\nStalls, row")
	ended := time.Now()
	w.answers("offline")
	w.portray("admit")

	w.reloadDoor()
	w.says(".status", "1 scan waiting")
	w.portray("reloaded")
	w.scan(codes[0])
	w.answers("Checked in at this door.")
	w.scan(codes[1])
	w.answers("Already checked in")
	w.portray("inside")
	w.click("Admit anyway")
	w.answers("Let in by staff.")
	w.portray("admitted-anyway")

	w.advance(-time.Hour) // somebody sets the device's clock
	w.scan(sold)
	w.answers("Not on the list of")
	w.portray("not-listed")
	w.click("Admit anyway")
	w.scan("hello")
	w.answers("That is not a ticket code.")
	w.has(0, ".round [data-do=overrule]")
	w.portray("no-code")
	for i, code := range codes[2:] {
		w.scan(code)
		w.answers(fmt.Sprint("ticket ", 3+i))
		w.has(1, ".round .is-in")
	}
	w.clickOn(".round [data-do=undo]")
	w.answers("Check-in undone")
	w.portray("undone")
	w.click("Leaving")
	w.scan(codes[0])
	w.answers("Checked out")
	w.portray("checked-out")
	w.says(".status", "8 scans waiting")

	v.setNetwork(passOn)
	w.awaitUploads()
	w.has(3, ".attention .note")
	w.portray("uploaded")
	w.click("3 need attention")
	w.says(".attention", "by TORD:gate-2")
	w.says(".attention", "This ticket is not valid.")
	w.says(".attention", "Stalls, row")
	w.inspect("offline-attention")

	tickets := v.tickets(concert) // 1, 2, 3, 5 and 6
	first := tickets[0].CheckedIn
	if first.Before(began.Add(-time.Minute)) || first.After(ended) || !tickets[0].Outside {
		t.Errorf("ticket 1 is %+v, want it outside, and checked in between %v and %v", tickets[0], began, ended)
	}
	if !tickets[3].CheckedIn.IsZero() || !tickets[4].CheckedIn.After(first) {
		t.Errorf("the tickets are %+v, want 5 unused, and 6 used after 1", tickets)
	}
	for _, code := range append(codes, sold) {
		w.awaitStored("scans", code, false)
	}
	if kept := w.stored("scans") + w.stored("bases") + w.stored("heads"); strings.Contains(kept, "TORC") {
		t.Errorf("the device stores a customer: %s", kept)
	}
}

// testDoorTurnsAway turns guests away whose requests get through all the same. Their tickets must stay unused.
func testDoorTurnsAway(_ *testing.T, v *venue) {
	v.stageDoor(1)
	w := v.openReadyDoor()
	withoutUpdates := func(onScans proxyFault) {
		v.setNetwork(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
			if strings.HasSuffix(r.URL.Path, "/door-list") {
				answerProblem(http.StatusTooManyRequests, "rate_limited")(rw, r, frontEnd)
			} else {
				only("POST", onScans)(rw, r, frontEnd)
			}
		})
	}

	// The response is late.
	late := make(chan struct{})
	withoutUpdates(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		response := httptest.NewRecorder()
		frontEnd.ServeHTTP(response, r)
		select {
		case <-late:
			forward(rw, response)
		case <-r.Context().Done():
		}
	})
	w.until(`performance.getEntriesByType('resource').some(({responseStatus}) => responseStatus === 429)`)
	sold := codesIn(v.order("TORC:bob", "1", 0, orderItem(doorTonight, 2, "stalls")))
	w.scan(sold[0])
	w.answers("Not on the list")
	v.expectEventually(doorTonight, `"checkedIn":1`)
	close(late)
	w.answers("Valid after all")
	w.portray("valid-after-all")
	w.awaitUploads()
	w.shows("0 of 3 inside")
	w.click("Admit")
	w.has(1, ".round .is-in")
	w.shows("1 of 3 inside")

	// The response is lost, and only the next list shows what has happened.
	withoutUpdates(afterApplying(staySilent))
	w.scan(sold[1])
	w.answers("Not on the list")
	w.shows("2 of 3 inside")
	w.reloadDoor()
	v.setNetwork(passOn)
	w.says(".late", "Valid after all")
	w.shows("1 of 3 inside")
	w.scan(sold[1])
	w.has(1, ".round .is-in")
	w.has(0, ".attention")
}

// testDoorUndoesBesideSlowScan undoes another door's check-in while the scan that has found it is still on its way. In
// whichever order the two requests arrive, the ticket ends up unused.
func testDoorUndoesBesideSlowScan(_ *testing.T, v *venue) {
	codes := v.stageDoor(2)
	for _, code := range codes {
		v.must("TORD:gate-2", http.MethodPost, "/v1/events/"+doorTonight+"/check-ins", fmt.Sprintf(`{"code":%q}`, code))
	}
	w := v.openReadyDoor()

	for i, methods := range [][]string{{http.MethodPost, http.MethodDelete}, {http.MethodDelete, http.MethodPost}} {
		released, release := map[string]context.Context{}, map[string]context.CancelFunc{}
		for _, method := range methods {
			released[method], release[method] = context.WithCancel(v.t.Context())
		}
		served := make(chan struct{}, 100)
		v.setNetwork(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
			// Until it is released, a scan is held up, and an undo is lost.
			switch {
			case r.Method == http.MethodDelete && released[r.Method].Err() == nil:
				dropConnection(rw, r, frontEnd)
				return
			case r.Method == http.MethodPost:
				<-released[r.Method].Done()
			}
			frontEnd.ServeHTTP(rw, r)
			if r.Method != http.MethodGet {
				served <- struct{}{}
			}
		})

		w.says(".status", "Online")
		w.scan(codes[i])
		w.answers("Already checked in")
		w.clickOn(".round [data-do=undo]")
		w.answers("Check-in undone")
		for _, method := range methods {
			release[method]()
			select {
			case <-served:
			case <-time.After(windowDeadline):
				v.t.Fatalf("the door has sent no %s", method)
			}
		}
		harness.Eventually(v.t, windowDeadline, "an unused ticket", func() error {
			if ticket := v.tickets(doorTonight)[i]; !ticket.CheckedIn.IsZero() {
				return fmt.Errorf("after %v, the ticket is %+v", methods, ticket)
			}
			return nil
		})
		w.awaitUploads()
	}
}

// testDoorOutlastsSignIn keeps scanning with an expired token and then with none, and finally signs out.
func testDoorOutlastsSignIn(_ *testing.T, v *venue) {
	codes := v.stageDoor(4)
	guarded := v.frontEndWithTokens()
	withTokens := func(rw http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(rw, r) }
	v.setNetwork(withTokens)
	w := v.open("", phone)
	signIn := func() {
		w.follow("token=TORD:gate-1")
		w.click("Sign in as TORD:gate-1")
	}
	signIn()
	w.clickOn("[data-do=choose]")
	w.shows(doorIsReady)

	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, _ http.Handler) {
		r.Header.Set("Authorization", "Bearer expired")
		guarded.ServeHTTP(rw, r)
	})
	w.scan(codes[0])
	w.has(1, ".round .is-in")
	w.says(".status", "Signed out")
	w.portray("signed-out")

	v.setNetwork(withTokens)
	w.reloadDoor()
	w.scan(codes[1])
	w.says(".status", "2 scans waiting")
	w.click("Sign in again")
	w.shows("Paste a token")
	signIn()
	w.shows("2 of 4 inside")

	// Signing out deletes the list and the service worker, but no scan that is waiting.
	v.cutOff(w)
	w.scan(codes[2])
	w.says(".status", "1 scan waiting")
	w.clickOn(".me")
	w.click("Sign out")
	w.awaitStored("bases", "hash", false)
	w.awaitNoWorker()
	w.has(0, `[href="#door"]`)
	v.setNetwork(withTokens)
	signIn()
	v.expectEventually(doorTonight, `"checkedIn":3`)
}

// awaitNoWorker waits until the page has neither a service worker nor stored files.
func (w *window) awaitNoWorker() {
	w.t.Helper()
	harness.Eventually(w.t, windowDeadline, "no service worker", func() error {
		const count = `Promise.all([navigator.serviceWorker.getRegistrations(), caches.keys()]).then((all) => all.flat().length)`
		if found := awaited[int](w, count); found > 0 {
			return fmt.Errorf("there are %d workers and caches", found)
		}
		return nil
	})
}

// testDoorInTwoTabs admits a ticket in one tab, and passes it back to another.
func testDoorInTwoTabs(t *testing.T, v *venue) {
	codes := v.stageDoor(3)
	w := v.openReadyDoor()
	evaluate[int](w, `ahead = 0`) // the other tab has the device's real clock
	evaluate[bool](w, `Boolean(window.other = open(location.href))`)
	w.until(`Boolean(other.document.querySelector('.status')?.textContent.includes('List of'))`)
	inOther := func(code string) {
		evaluate[bool](w, fmt.Sprintf(`((field) => { field.value = %q; field.form.requestSubmit(); })(other.code), true`, code))
	}

	v.setNetwork(dropConnection)
	for _, code := range codes {
		inOther(code)
	}
	w.until(`document.querySelector('.status').textContent.includes('3 scans waiting')`)
	evaluate[bool](w, fmt.Sprintf(`code.value = %q, code.form.requestSubmit(), true`, codes[0]))
	w.until(`Boolean(document.querySelector('.round .is-used'))`)

	// Each tab counts its own uploads, because the proxy can't tell the tabs apart.
	evaluate[bool](w, `[window, other].forEach((tab) => {
	  const send = tab.fetch;
	  tab.uploads = 0;
	  tab.fetch = (url, init) => send(url, init).then((response) => (tab.uploads += init?.method === 'POST', response));
	}), true`)
	v.setNetwork(passOn)
	v.expectEventually(doorTonight, `"checkedIn":3`)
	w.until(`!document.querySelector('.status').textContent.includes('waiting')`)

	// A tab that stalls loses its turn, and the other one then repeats its uploads.
	if uploads := evaluate[[]int](w, `[uploads, other.uploads]`); testscale.Full && uploads[0]+uploads[1] > 3 {
		t.Errorf("the tabs have made %v uploads of 3 scans", uploads)
	}
	w.has(0, ".attention")
}

// testDoorWithoutStorage decides from a list in memory, and uploads from there.
func testDoorWithoutStorage(_ *testing.T, v *venue) {
	codes := v.stageDoor(1)
	w := v.prepare("TORD:gate-1", phone)
	w.addScript(`for (const name of ['localStorage', 'indexedDB', 'caches']) {
	  Object.defineProperty(window, name, {get() { throw new DOMException('', 'SecurityError'); }});
	}`)
	w.do(chromedp.Navigate(v.url + "/"))
	w.clickOn("[data-do=choose]")
	w.says(".ready [role=alert]", "storage is full or blocked")
	w.says(".status", "List of")
	w.portray("no-storage")

	v.cutOff(w)
	w.scan(codes[0])
	w.has(1, ".round .is-in")
	w.says(".status", "not stored")
	w.portray("not-stored")
	v.setNetwork(passOn)
	w.shows("1 of 1 inside")
}

// testDoorWithFullStorage has the storage fill up during an outage, and stores the scans when there is room again.
func testDoorWithFullStorage(_ *testing.T, v *venue) {
	codes := v.stageDoor(1)
	w := v.openReadyDoor()
	v.cutOff(w)

	// A browser aborts the transaction that exceeds its quota.
	evaluate[bool](w, `window.commit = IDBTransaction.prototype.commit,
	  IDBTransaction.prototype.commit = IDBTransaction.prototype.abort, true`)
	w.scan(codes[0])
	w.has(1, ".round .is-in")
	w.shows("This device can’t store scans.")

	evaluate[bool](w, `IDBTransaction.prototype.commit = commit, true`)
	w.awaitStored("scans", codes[0], true)
	w.reloadDoor()
	v.setNetwork(passOn)
	w.shows("1 of 1 inside")
}

// testDoorWithSlowStorage reloads the page while the write of a scan is still waiting for the database.
func testDoorWithSlowStorage(_ *testing.T, v *venue) {
	codes := v.stageDoor(1)
	w := v.openReadyDoor()
	v.cutOff(w)

	// This transaction lasts as long as the page, and later ones wait for it.
	awaited[bool](w, `new Promise((started) => `+inDoorTable+`('scans', function read(records) {
	  records.count().onsuccess = () => read(records);
	  started(true);
	  return {};
	}))`)
	w.scan(codes[0])
	w.has(1, ".round .is-in")
	w.reloadDoor()
	w.awaitStored("scans", codes[0], true)

	v.setNetwork(passOn)
	w.shows("1 of 1 inside")
	w.awaitStored("scans", codes[0], false)
	w.until(fmt.Sprintf(`!JSON.stringify(localStorage).includes(%q)`, codes[0]))
}

// testDoorSignsInWithFullStorage replaces the session while a scan exists only in the page's memory.
func testDoorSignsInWithFullStorage(_ *testing.T, v *venue) {
	codes := v.stageDoor(1)
	guarded := v.frontEndWithTokens()
	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(rw, r) })
	w := v.open("", phone)
	w.follow("token=TORD:gate-1")
	w.click("Sign in as TORD:gate-1")
	w.clickOn("[data-do=choose]")
	w.shows(doorIsReady)

	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, _ http.Handler) {
		r.Header.Set("Authorization", "Bearer expired")
		guarded.ServeHTTP(rw, r)
	})
	evaluate[bool](w, `IDBTransaction.prototype.commit = IDBTransaction.prototype.abort, true`)
	w.scan(codes[0])
	w.has(1, ".round .is-in")
	w.shows("This device can’t store scans.")
	w.click("Sign in again")

	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(rw, r) })
	w.follow("token=TORD:gate-1")
	w.click("Sign in as TORD:gate-1")
	v.expectEventually(doorTonight, `"checkedIn":1`)
}

// testDoorWithDamagedList changes a list on the device, and then on its way there.
func testDoorWithDamagedList(_ *testing.T, v *venue) {
	codes := v.stageDoor(2)
	w := v.openReadyDoor()
	v.cutOff(w)
	const key = "TORD:gate-1 " + doorTonight
	awaited[string](w, fmt.Sprintf(`%[1]s('bases', (records) => records.get(%[2]q)).then((text) =>
	  %[1]s('bases', (records) => records.put(text.replace('stalls', 'stallz'), %[2]q)))`, inDoorTable, key))
	awaited[string](w, inDoorTable+`('scans', (records) => records.put('nonsense', 'x'))`)
	w.reloadDoor()
	w.says(".ready [role=alert]", "The ticket list was damaged.")
	w.shows("1 stored scan could not be read.")
	w.portray("damaged")
	w.scan(codes[0])
	w.answers("Not confirmed yet")
	w.portray("not-confirmed")
	w.click("Let in")

	// Each update is wrong, so only whole lists can tell the door about a refund.
	v.must("TORM0001", http.MethodDelete, "/v1/tickets/2", "")
	var wrongUpdates atomic.Int32
	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if !r.URL.Query().Has("since") {
			frontEnd.ServeHTTP(rw, r)
			return
		}
		wrongUpdates.Add(1)
		update := fmt.Sprintf(`{"version":1,"time":%q,"count":1,"checksum":1}`, time.Now().Format(time.RFC3339Nano))
		answerWith(http.StatusOK, "application/json", update)(rw, r, frontEnd)
	})
	w.shows("1 of 1 inside")
	w.says(".status", "List of")
	sold := codesIn(v.order("TORC:bob", "1", 0, orderItem(doorTonight, 1, "stalls")))[0]
	w.awaitStored("bases", `\"ticket\":3`, true)
	v.cutOff(w)
	w.scan(sold)
	w.has(1, ".round .is-in")
	if wrongUpdates.Load() == 0 {
		v.t.Error("the door has asked for no update")
	}
}

// testDoorWithoutList loses its list for each reason, and says why.
func testDoorWithoutList(_ *testing.T, v *venue) {
	codes := v.stageDoor(1)
	w := v.openReadyDoor()
	expectNoList := func(reason string) {
		w.says(".ready", reason)
		w.awaitStored("bases", "hash", false)
	}
	mend := func() {
		v.setNetwork(passOn)
		w.reloadDoor()
		w.shows(doorIsReady)
		w.awaitStored("bases", "hash", true)
	}

	// The door's ID now belongs to another city. Its scan is kept, and can be uploaded later.
	v.cutOff(w)
	w.scan(codes[0])
	w.says(".status", "1 scan waiting")
	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		r.Header.Set("Dems-User", "MTLD:gate-1")
		frontEnd.ServeHTTP(rw, r)
	})
	w.says(".attention", "This scan could not be uploaded.")
	expectNoList("of the event’s city")
	w.portray("other-city")
	mend()
	w.click("Upload again")
	w.shows("1 of 1 inside")

	v.setNetwork(only("/door-list", answerProblem(http.StatusConflict, "door_list_too_large")))
	expectNoList("more than 100,000 tickets")
	mend()

	v.must("", http.MethodPut, "/v1/settings", `{"offlineDoors":false}`)
	expectNoList("Offline scanning is turned off.")
	w.awaitNoWorker()
	w.portray("turned-off")
	v.must("", http.MethodPut, "/v1/settings", `{"offlineDoors":true}`)
	mend()

	v.put(doorTonight, eventFields{"date": "2001-01-01"})
	expectNoList("the event is over")
	w.awaitNoWorker()
}

// testDoorOnPlainHTTP decides without the functions that browsers reserve for HTTPS.
func testDoorOnPlainHTTP(_ *testing.T, v *venue) {
	codes := v.stageDoor(1)
	w := v.prepare("TORD:gate-1", phone)
	w.addScript(`
	  Object.defineProperty(window, 'isSecureContext', {value: false});
	  delete window.caches;
	  delete Crypto.prototype.subtle;
	  delete Crypto.prototype.randomUUID;
	  ['serviceWorker', 'locks', 'storage', 'mediaDevices'].forEach((name) => delete Navigator.prototype[name]);`)
	w.do(chromedp.Navigate(v.url + "/"))
	w.clickOn("[data-do=choose]")
	w.says(".ready [role=alert]", "HTTPS")
	w.portray("plain-http")

	v.cutOff(w)
	w.scan(codes[0])
	w.has(1, ".round .is-in")
	v.setNetwork(passOn)
	w.shows("1 of 1 inside")
}

// testDoorServiceWorker checks who installs the service worker, and what it answers.
func testDoorServiceWorker(t *testing.T, v *venue) {
	v.stageDoor(1)
	for user, text := range map[string]string{visitor: "Your bookings", "TORM0001": "Add an event"} {
		w := v.open(user, phone)
		w.shows(text)
		if awaited[int](w, `navigator.serviceWorker.getRegistrations().then(({length}) => length)`) > 0 {
			t.Errorf("%s has a service worker", user)
		}
	}

	w := v.openReadyDoor()
	w.until(fmt.Sprintf(`navigator.serviceWorker.controller?.scriptURL === %q`, v.url+"/console/door-worker.js"))
	v.setNetwork(dropConnection)
	for _, path := range []string{"console/index.html", "v1/identity", "livez"} {
		if awaited[bool](w, fmt.Sprintf(`fetch(%q).then(() => true, () => false)`, path)) {
			t.Errorf("the service worker answers for %s", path)
		}
	}

	for _, fault := range []proxyFault{answerHTML(http.StatusBadGateway), dropConnection} {
		v.setNetwork(fault)
		w.reloadDoor()
	}

	// With a network, the server's page wins.
	v.setNetwork(answerWith(http.StatusOK, "text/html", plainPage("Another version")))
	w.do(chromedp.Reload())
	w.shows("Another version")
}
