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

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

const doorIsReady = "This door also works without a network."

// TestOfflineDoor tests doors that have downloaded their event's ticket list, behind a network that fails.
func TestOfflineDoor(t *testing.T) {
	harness.AloneIfMeasured(t)
	browser := startBrowser(t)
	for name, test := range map[string]func(*testing.T, *venue){
		"outage":                  testDoorInOutage,
		"guests turned away":      testDoorTurnsAway,
		"undo beside a slow scan": testDoorUndoesBesideSlowScan,
		"transferred tickets":     testDoorNamesOnlyKnownGuests,
		"sign-in":                 testDoorOutlastsSignIn,
		"sign-out":                testDoorAsksBeforeSignOut,
		"ended database":          testDoorWithEndedDatabase,
		"late rejection":          testDoorWarnsOfLateRejection,
		"second day":              testDoorOnSecondDay,
		"scans out of order":      testDoorOrdersLateScans,
		"restart with old clock":  testDoorKeepsOrderAcrossRestart,
		"corrected clock":         testDoorForgetsFutureTime,
		"keyboard layouts":        testDoorWithOtherLayouts,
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
			harness.AloneIfMeasured(t)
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
	p.mustSend(noUser, http.MethodPut, "/v1/settings", `{"offlineDoors":true}`)
	return v
}

func (v *venue) setNetwork(fault proxyFault) { v.network.Store(&fault) }

// raiseLevel takes the cluster from the floor to the highest feature level.
func (v *venue) raiseLevel() {
	v.t.Helper()
	v.mustSend(noUser, http.MethodPost, "/v1/cluster/upgrade", "")
}

// onlyFor applies a fault to the requests whose method and path contain a text.
func onlyFor(text string, fault proxyFault) proxyFault {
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
	w := v.openDoor(phoneWidth)
	w.shows(doorIsReady)
	return w
}

// goOffline breaks the network, and waits until a door knows that.
func (v *venue) goOffline(w *window) {
	v.t.Helper()
	v.setNetwork(dropConnection)
	w.showsIn(".status", "This device is offline.")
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
	body := v.mustSend("TORM0001", http.MethodGet, "/v1/events/"+event+"/door-list", "")
	harness.MustSucceed(v.t, json.Unmarshal([]byte(body), &list))
	return list.Tickets
}

// auditDoor inspects a state of the door as a phone shows it, without scrolling.
func (w *window) auditDoor(state string) {
	w.t.Helper()
	w.do(chromedp.EmulateViewport(phoneWidth, 740))
	w.retryScript(`document.querySelector('.round > li, .ready')?.scrollIntoView({block: 'nearest'})`)
	w.waitUntil(`document.getAnimations().length === 0`)
	w.auditView("offline-" + state)
}

// testDoorInOutage gets every kind of scan result without a network, and then finds the conflicts. codes[0] to codes[4]
// belong to the tickets 1 to 5.
func testDoorInOutage(t *testing.T, v *venue) {
	v.stageHall(smallHall)
	v.putEvent(concert, eventFields{"plan": "TOR:main", "ticketTypes": []string{"Adult", "Child"}})
	item := `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls","seats":5,"apart":true,` +
		`"ticketTypes":["Child","Adult","Adult","Adult","Adult"]}`
	codes := codesIn(v.bookOrder("TORC:alice", "1", item))
	atGate2 := func(code string) {
		v.mustSend("TORD:gate-2", http.MethodPost, "/v1/events/"+concert+"/check-ins", fmt.Sprintf(`{"code":%q}`, code))
	}
	w := v.openReadyDoor()
	w.shows("This device’s clock is")
	w.auditDoor("ready")

	// The door learns that ticket 2 is used. It misses that ticket 3 is used, 4 is cancelled, and 6 is sold.
	atGate2(codes[1])
	w.awaitStored(listUpdatesTable, "checkedIn")
	v.goOffline(w)
	atGate2(codes[2])
	v.mustSend("TORM0001", http.MethodDelete, "/v1/tickets/4", "")
	sold := codesIn(v.bookOrder("TORC:bob", "1", orderItem(concert, 1, "stalls")))[0]

	began := time.Now()
	w.scan(codes[0])
	w.showsScanResult("Admit\n\nChild\n\nStalls, row")
	ended := time.Now()
	w.showsScanResult("offline")
	w.auditDoor("admit")

	w.reloadDoor()
	w.showsIn(".status", "1 scan waiting")
	w.awaitList()
	w.auditDoor("reloaded")
	w.scan(codes[0])
	w.showsScanResult("Checked in at this door.")
	w.scan(codes[1])
	w.showsScanResult("Already checked in")
	w.auditDoor("inside")
	w.click("Admit anyway")
	w.showsScanResult("Let in by staff.")
	w.auditDoor("admitted-anyway")

	w.advanceClock(-time.Hour) // somebody sets the device's clock
	w.scan(sold)
	w.showsScanResult("Not on the list of")
	w.auditDoor("not-listed")
	w.click("Admit anyway")
	w.scan("hello")
	w.showsScanResult("That is not a ticket code.")
	w.has(0, scanResults+" [data-do=overrule]")
	w.auditDoor("no-code")
	for i, code := range codes[2:] {
		w.scan(code)
		w.showsScanResult(fmt.Sprint("ticket ", 3+i))
		w.has(1, admittedResult)
	}
	w.click("Undo check-in of ticket 5") // the result may already be among the earlier scans
	w.showsScanResult("Check-in undone")
	w.auditDoor("undone")
	w.click("Leaving")
	w.scan(codes[0])
	w.showsScanResult("Checked out")
	w.auditDoor("checked-out")
	w.showsIn(".status", "8 scans waiting") // six admissions, one undo and one check-out

	v.setNetwork(passOn)
	w.awaitUploads()
	w.has(3, ".attention .note") // tickets 2, 3 and 4
	w.auditDoor("uploaded")
	w.click("3 need attention")
	w.showsIn(".attention", "by TORD:gate-2")
	w.showsIn(".attention", "This ticket is not valid.")
	w.showsIn(".attention", "Stalls, row")
	w.auditView("offline-attention")

	tickets := v.tickets(concert) // 1, 2, 3, 5 and 6
	first := tickets[0].CheckedIn
	// The check-in has the time of the scan, by the door's estimate of the server's clock. The minute allows for its
	// error.
	if first.Before(began.Add(-time.Minute)) || first.After(ended) || !tickets[0].Outside {
		t.Errorf("ticket 1 is %+v, want it outside, and checked in between %v and %v", tickets[0], began, ended)
	}
	if !tickets[3].CheckedIn.IsZero() || !tickets[4].CheckedIn.After(first) {
		t.Errorf("the tickets are %+v, want 5 unused, and 6 used after 1", tickets)
	}
	for _, code := range append(codes, sold) {
		w.awaitNotStored(scansTable, code)
	}
	if kept := w.stored(scansTable) + w.stored(listsTable) + w.stored(listUpdatesTable); strings.Contains(kept, "TORC") {
		t.Errorf("the device stores a customer: %s", kept)
	}
}

// testDoorTurnsAway rejects guests who are missing from an outdated list, although the server has checked them in. The
// door must undo those check-ins, so that the tickets stay usable.
func testDoorTurnsAway(_ *testing.T, v *venue) {
	v.stageDoorTickets(1)
	w := v.openReadyDoor()
	// withoutUpdates keeps the door's list outdated, and applies onScans to its check-ins.
	withoutUpdates := func(onScans proxyFault) {
		v.setNetwork(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
			if strings.HasSuffix(r.URL.Path, "/door-list") {
				answerProblem(http.StatusTooManyRequests, "rate_limited")(rw, r, frontEnd)
			} else {
				onlyFor("POST", onScans)(rw, r, frontEnd)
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
	w.waitUntil(`performance.getEntriesByType('resource').some(({responseStatus}) => responseStatus === 429)`)
	sold := codesIn(v.bookOrder("TORC:bob", "1", orderItem(doorTonight, 2, "stalls")))
	w.scan(sold[0])
	w.showsScanResult("Not on the list")
	v.expectEventually(doorTonight, `"checkedIn":1`)
	close(late)
	w.showsScanResult("Valid after all")
	w.auditDoor("valid-after-all")
	w.awaitUploads()
	w.shows("0 of 3 inside")
	w.click("Admit")
	w.has(1, admittedResult)
	w.shows("1 of 3 inside")

	// The response is lost, and only the next list shows what has happened.
	withoutUpdates(afterApplying(staySilent))
	w.scan(sold[1])
	w.showsScanResult("Not on the list")
	w.shows("2 of 3 inside")
	w.reloadDoor()
	v.setNetwork(passOn)
	w.showsIn(".late", "Valid after all")
	w.shows("1 of 3 inside")
	w.scan(sold[1])
	w.has(1, admittedResult)
	w.has(0, ".attention")
}

// testDoorUndoesBesideSlowScan undoes another door's check-in while the scan that has found it is still on its way. In
// whichever order the two requests arrive, the ticket ends up unused.
func testDoorUndoesBesideSlowScan(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(2)
	for _, code := range codes {
		v.mustSend("TORD:gate-2", http.MethodPost, "/v1/events/"+doorTonight+"/check-ins", fmt.Sprintf(`{"code":%q}`, code))
	}
	w := v.openReadyDoor()

	for i, methods := range [][]string{{http.MethodPost, http.MethodDelete}, {http.MethodDelete, http.MethodPost}} {
		released, release := map[string]context.Context{}, map[string]context.CancelFunc{}
		for _, method := range methods {
			released[method], release[method] = context.WithCancel(v.t.Context())
		}
		served := make(chan struct{}, 100) // large enough that retries never block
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

		w.showsIn(".status", "Online")
		w.scan(codes[i])
		w.showsScanResult("Already checked in")
		w.clickOn(scanResults + " [data-do=undo]")
		w.showsScanResult("Check-in undone")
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
	codes := v.stageDoorTickets(4)
	guarded := v.frontEndWithTokens()
	withTokens := func(rw http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(rw, r) }
	v.setNetwork(withTokens)
	w := v.open(noUser, phoneWidth)
	signIn := func() {
		w.goToFragment("token=TORD:gate-1")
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
	w.has(1, admittedResult)
	w.showsIn(".status", "Signed out")
	w.auditDoor("signed-out")
	w.click("Sign out")
	w.has(1, confirmation)
	w.auditView("offline-signed-out-question")
	w.click("Go back")

	v.setNetwork(withTokens)
	w.reloadDoor()
	w.awaitList()
	w.scan(codes[1])
	w.showsIn(".status", "2 scans waiting")
	w.click("Sign in again")
	w.shows("Paste a token")
	signIn()
	w.shows("2 of 4 inside")

	// Signing out deletes the list and the service worker, but no scan that is waiting.
	v.goOffline(w)
	w.scan(codes[2])
	w.showsIn(".status", "1 scan waiting")
	w.clickOn(accountLink)
	w.click("Sign out")
	w.click("Sign out anyway")
	w.awaitNotStored(listsTable, "hash")
	w.awaitNoWorker()
	w.has(0, `[href="#door"]`)
	v.setNetwork(withTokens)
	w.goToFragment("token=TORD:gate-1.new") // signing out has ended the old link
	w.click("Sign in as TORD:gate-1")
	v.expectEventually(doorTonight, `"checkedIn":3`)
}

// awaitNoWorker waits until the page has neither a service worker nor stored files.
func (w *window) awaitNoWorker() {
	w.t.Helper()
	harness.Eventually(w.t, windowDeadline, "no service worker", func() error {
		const count = `Promise.all([navigator.serviceWorker.getRegistrations(), caches.keys()]).then((all) => all.flat().length)`
		if found := awaitPromise[int](w, count); found > 0 {
			return fmt.Errorf("there are %d workers and caches", found)
		}
		return nil
	})
}

// testDoorInTwoTabs admits guests offline in one tab. Another tab must know that their tickets are used.
func testDoorInTwoTabs(t *testing.T, v *venue) {
	codes := v.stageDoorTickets(3)
	w := v.openReadyDoor()
	w.runScript(`ahead = 0`) // the other tab has the device's real clock
	w.runScript(`window.other = open(location.href)`)
	w.waitUntil(`Boolean(other.document.querySelector('.status')?.textContent.includes('List of'))`)
	inOther := func(code string) {
		w.runScript(fmt.Sprintf(`((field) => { field.value = %q; field.form.requestSubmit(); })(other.code)`, code))
	}

	v.setNetwork(dropConnection)
	for _, code := range codes {
		inOther(code)
	}
	w.waitUntil(`document.querySelector('.status').textContent.includes('3 scans waiting')`)
	w.runScript(fmt.Sprintf(`code.value = %q, code.form.requestSubmit()`, codes[0]))
	w.waitUntil(`Boolean(document.querySelector('.round .is-used'))`)

	// Each tab counts its own uploads, because the proxy can't tell the tabs apart.
	w.runScript(`[window, other].forEach((tab) => {
	  const send = tab.fetch;
	  tab.uploads = 0;
	  tab.fetch = (url, init) => send(url, init).then((response) => (tab.uploads += init?.method === 'POST', response));
	})`)
	v.setNetwork(passOn)
	v.expectEventually(doorTonight, `"checkedIn":3`)
	w.waitUntil(`!document.querySelector('.status').textContent.includes('waiting')`)

	// Only one tab should upload. On a busy machine, the other may take over and repeat uploads, so check only at full scale.
	if uploads := evaluate[[]int](w, `[uploads, other.uploads]`); testscale.Full && uploads[0]+uploads[1] > 3 {
		t.Errorf("the tabs have made %v uploads of 3 scans", uploads)
	}
	w.has(0, ".attention")
}

// testDoorWithoutStorage decides from a list in memory, and uploads from there.
func testDoorWithoutStorage(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(1)
	w := v.prepare("TORD:gate-1", phoneWidth)
	w.addScript(`for (const name of ['localStorage', 'indexedDB', 'caches']) {
	  Object.defineProperty(window, name, {get() { throw new DOMException('', 'SecurityError'); }});
	}`)
	w.do(chromedp.Navigate(v.url + "/"))
	w.clickOn("[data-do=choose]")
	w.showsIn(".ready [role=alert]", "storage is full or blocked")
	w.awaitList()
	w.auditDoor("no-storage")

	v.goOffline(w)
	w.scan(codes[0])
	w.has(1, admittedResult)
	w.showsIn(".status", "not stored")
	w.auditDoor("not-stored")
	v.setNetwork(passOn)
	w.shows("1 of 1 inside")
}

// testDoorWithFullStorage has the storage fill up during an outage, and stores the scans when there is room again.
func testDoorWithFullStorage(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(1)
	w := v.openReadyDoor()
	v.goOffline(w)

	// A browser aborts the transaction that exceeds its quota.
	w.runScript(`window.commit = IDBTransaction.prototype.commit,
	  IDBTransaction.prototype.commit = IDBTransaction.prototype.abort`)
	w.scan(codes[0])
	w.has(1, admittedResult)
	w.shows("This device can’t store scans.")

	w.runScript(`IDBTransaction.prototype.commit = commit`)
	w.awaitStored(scansTable, codes[0])
	w.reloadDoor()
	v.setNetwork(passOn)
	w.shows("1 of 1 inside")
}

// testDoorWithSlowStorage reloads the page while the write of a scan is still waiting for the database.
func testDoorWithSlowStorage(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(1)
	w := v.openReadyDoor()
	v.goOffline(w)

	// This transaction lasts as long as the page, and later ones wait for it.
	awaitPromise[bool](w, `new Promise((started) => `+inDoorTable+`('scans', function read(records) {
	  records.count().onsuccess = () => read(records);
	  started(true);
	  return {};
	}))`)
	w.scan(codes[0])
	w.has(1, admittedResult)
	w.reloadDoor()
	w.awaitStored(scansTable, codes[0])

	v.setNetwork(passOn)
	w.shows("1 of 1 inside")
	w.awaitNotStored(scansTable, codes[0])
	w.waitUntil(fmt.Sprintf(`!JSON.stringify(localStorage).includes(%q)`, codes[0]))
}

// testDoorSignsInWithFullStorage replaces the session while a scan exists only in the page's memory.
func testDoorSignsInWithFullStorage(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(1)
	guarded := v.frontEndWithTokens()
	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(rw, r) })
	w := v.open(noUser, phoneWidth)
	w.goToFragment("token=TORD:gate-1")
	w.click("Sign in as TORD:gate-1")
	w.clickOn("[data-do=choose]")
	w.shows(doorIsReady)

	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, _ http.Handler) {
		r.Header.Set("Authorization", "Bearer expired")
		guarded.ServeHTTP(rw, r)
	})
	w.runScript(`IDBTransaction.prototype.commit = IDBTransaction.prototype.abort`)
	w.scan(codes[0])
	w.has(1, admittedResult)
	w.shows("This device can’t store scans.")
	w.click("Sign in again")

	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(rw, r) })
	w.goToFragment("token=TORD:gate-1")
	w.click("Sign in as TORD:gate-1")
	v.expectEventually(doorTonight, `"checkedIn":1`)
}

// testDoorWithDamagedList corrupts the list and a scan in the device's database, and then the list's updates from the
// server.
func testDoorWithDamagedList(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(2)
	w := v.openReadyDoor()
	v.goOffline(w)
	const key = "TORD:gate-1 " + doorTonight
	awaitPromise[string](w, fmt.Sprintf(`%[1]s('bases', (records) => records.get(%[2]q)).then((text) =>
	  %[1]s('bases', (records) => records.put(text.replace('stalls', 'stallz'), %[2]q)))`, inDoorTable, key))
	awaitPromise[string](w, inDoorTable+`('scans', (records) => records.put('nonsense', 'x'))`)
	w.reloadDoor()
	w.showsIn(".ready [role=alert]", "The ticket list was damaged.")
	w.shows("1 stored scan could not be read.")
	w.auditDoor("damaged")
	w.scan(codes[0])
	w.showsScanResult("Not confirmed yet")
	w.auditDoor("not-confirmed")
	w.click("Let in")

	// Each update is wrong, so only whole lists can tell the door about a refund.
	v.mustSend("TORM0001", http.MethodDelete, "/v1/tickets/2", "")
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
	w.awaitList()
	sold := codesIn(v.bookOrder("TORC:bob", "1", orderItem(doorTonight, 1, "stalls")))[0]
	w.awaitStored(listsTable, `\"ticket\":3`)
	v.goOffline(w)
	w.scan(sold)
	w.has(1, admittedResult)
	if wrongUpdates.Load() == 0 {
		v.t.Error("the door has asked for no update")
	}
}

// testDoorWithoutList loses its list for each reason, and says why.
func testDoorWithoutList(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(1)
	w := v.openReadyDoor()
	expectNoList := func(reason string) {
		w.showsIn(".ready", reason)
		w.awaitNotStored(listsTable, "hash")
	}
	mend := func() {
		v.setNetwork(passOn)
		w.reloadDoor()
		w.shows(doorIsReady)
		w.awaitStored(listsTable, "hash")
	}

	// The door's ID now belongs to another city. Its scan is kept, and can be uploaded later.
	v.goOffline(w)
	w.scan(codes[0])
	w.showsIn(".status", "1 scan waiting")
	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		r.Header.Set("Dems-User", "MTLD:gate-1")
		frontEnd.ServeHTTP(rw, r)
	})
	w.showsIn(".attention", "This scan could not be uploaded.")
	expectNoList("of the event’s city")
	w.auditDoor("other-city")
	mend()
	w.click("Upload again")
	w.shows("1 of 1 inside")

	v.setNetwork(onlyFor("/door-list", answerProblem(http.StatusConflict, "door_list_too_large")))
	expectNoList("more than 100,000 tickets")
	mend()

	v.mustSend(noUser, http.MethodPut, "/v1/settings", `{"offlineDoors":false}`)
	expectNoList("Offline scanning is turned off.")
	w.awaitNoWorker()
	w.auditDoor("turned-off")
	v.mustSend(noUser, http.MethodPut, "/v1/settings", `{"offlineDoors":true}`)
	mend()

	v.putEvent(doorTonight, eventFields{"date": "2001-01-01"})
	expectNoList("the event is over")
	w.awaitNoWorker()
}

// testDoorOnPlainHTTP decides without the functions that browsers reserve for HTTPS.
func testDoorOnPlainHTTP(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(1)
	w := v.prepare("TORD:gate-1", phoneWidth)
	w.addScript(`
	  Object.defineProperty(window, 'isSecureContext', {value: false});
	  delete window.caches;
	  delete Crypto.prototype.subtle;
	  delete Crypto.prototype.randomUUID;
	  ['serviceWorker', 'locks', 'storage', 'mediaDevices'].forEach((name) => delete Navigator.prototype[name]);`)
	w.do(chromedp.Navigate(v.url + "/"))
	w.clickOn("[data-do=choose]")
	w.showsIn(".ready [role=alert]", "HTTPS")
	w.auditDoor("plain-http")

	v.goOffline(w)
	w.scan(codes[0])
	w.has(1, admittedResult)
	v.setNetwork(passOn)
	w.shows("1 of 1 inside")
}

// testDoorServiceWorker checks who installs the service worker, and what it answers.
func testDoorServiceWorker(t *testing.T, v *venue) {
	codes := v.stageDoorTickets(1)
	for user, text := range map[string]string{visitor: "Your bookings", "TORM0001": "Add an event"} {
		w := v.open(user, phoneWidth)
		w.shows(text)
		if awaitPromise[int](w, `navigator.serviceWorker.getRegistrations().then(({length}) => length)`) > 0 {
			t.Errorf("%s has a service worker", user)
		}
	}

	w := v.openReadyDoor()
	w.waitUntil(fmt.Sprintf(`navigator.serviceWorker.controller?.scriptURL === %q`, v.url+"/console/door-worker.js"))
	v.setNetwork(dropConnection)
	for _, path := range []string{"console/index.html", "v1/identity", "livez"} {
		if awaitPromise[bool](w, fmt.Sprintf(`fetch(%q).then(() => true, () => false)`, path)) {
			t.Errorf("the service worker answers for %s", path)
		}
	}

	wifiLogin := func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if r.URL.Path == "/login" {
			answerHTML(http.StatusOK)(rw, r, frontEnd)
		} else {
			http.Redirect(rw, r, v.url+"/login", http.StatusFound)
		}
	}
	for _, fault := range []proxyFault{
		answerHTML(http.StatusBadGateway), dropConnection, answerHTML(http.StatusOK), wifiLogin,
		answerHTML(http.StatusNotFound), answerHTML(http.StatusForbidden),
	} {
		_, err := chromedp.Call(w.page, network.ClearBrowserCache, cdp.Empty{}) // so the scripts meet the fault too
		harness.MustSucceed(t, err)
		v.setNetwork(fault)
		w.reloadDoor()
	}
	w.awaitList()
	w.scan(codes[0])
	w.has(1, admittedResult)
	v.setNetwork(passOn)
	w.shows("1 of 1 inside")

	// With a network, the server's page wins, unless a busy machine makes the service worker give up waiting.
	newer := strings.Replace(v.mustSend(noUser, http.MethodGet, "/", ""), "<body>", "<body>Another version", 1)
	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if r.URL.Path == "/" {
			answerWith(http.StatusOK, "text/html", newer)(rw, r, frontEnd)
		} else {
			frontEnd.ServeHTTP(rw, r)
		}
	})
	harness.Eventually(t, windowDeadline, "the server's page", func() error {
		w.do(chromedp.Reload())
		if text := evaluate[string](w, `document.body.innerText`); !strings.Contains(text, "Another version") {
			return fmt.Errorf("the page shows %.200q", text)
		}
		return nil
	})
}
