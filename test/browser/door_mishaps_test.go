//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems"
	"dems/test/internal/harness"
)

const (
	admittedResult    = ".round .is-in"
	alreadyUsedResult = ".round .is-used"
	confirmation      = `[data-key="note confirmation"]`
)

// checkInAtGate2 admits a guest at another door.
func (p *consoleProxy) checkInAtGate2(code string, at time.Time) {
	p.t.Helper()
	body := fmt.Sprintf(`{"code":%q,"scannedAt":%q}`, code, at.Format(time.RFC3339))
	p.mustSend("TORD:gate-2", http.MethodPost, "/v1/events/"+doorTonight+"/check-ins", body)
}

// testDoorAsksBeforeSignOut checks that signing out needs a confirmation while the door is offline or has scans to
// upload. The device's next user must not admit the same ticket again.
func testDoorAsksBeforeSignOut(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(2)
	w := v.openReadyDoor()

	// The outage begins while the door's view isn't shown, so the door hasn't noticed it.
	w.clickOn(accountLink)
	v.setNetwork(dropConnection)
	w.click("Sign out")
	w.clickOn(confirmation + " [data-do=keep]")
	w.click("Door")
	w.has(1, "#code")
	w.scan(codes[0])
	w.has(1, admittedResult)

	// The network is back, but that scan is still waiting.
	v.setNetwork(onlyFor("POST", dropConnection))
	w.clickOn(accountLink)
	w.click("Sign out")
	w.showsIn(confirmation, "1 scan")
	w.auditDoor("sign-out")
	w.clickOn(confirmation + " [data-do=confirm]")

	w.click("Scan tickets")
	w.fill("#number", "gate-3")
	w.click("Continue")
	w.clickOn("[data-do=choose]")
	v.setNetwork(passOn)
	w.awaitList()
	w.scan(codes[0])
	w.showsIn(alreadyUsedResult, "TORD:gate-1")
	w.has(0, "[data-do=undo]")
	w.auditDoor("next-id")
	w.scan(codes[1])
	w.has(1, admittedResult)
	w.awaitUploads()
	v.expectEvent(doorTonight, `"checkedIn":1`) // only gate-3's scan, because gate-1's waits for gate-1 to sign in
}

// testDoorWithEndedDatabase simulates a crash of the browser's IndexedDB process, and then one of the page. No scan is
// lost.
func testDoorWithEndedDatabase(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(3)
	w := v.prepare("TORD:gate-1", phoneWidth)
	w.addScript(`for (const type of ['pagehide', 'visibilitychange']) { // a page that crashes gets neither
	  addEventListener(type, (event) => event.stopImmediatePropagation(), {capture: true});
	}`)
	w.do(chromedp.Navigate(v.url + "/"))
	w.clickOn("[data-do=choose]")
	w.shows(doorIsReady)
	v.goOffline(w)

	// WebKit fails like this until the page is reloaded.
	w.runScript(`IDBDatabase.prototype.transaction = IDBFactory.prototype.open = () => {
	  throw new DOMException('Connection to Indexed Database server lost.', 'UnknownError');
	}`)
	for i, code := range codes {
		w.scan(code)
		w.showsIn(admittedResult, fmt.Sprint("ticket ", i+1))
	}
	w.showsIn(`[data-key="note storage"]`, "Reload this page now")
	w.scrollTo(`[data-key="note storage"]`)
	w.auditDoor("ended-database")

	w.reloadDoor()
	v.setNetwork(passOn)
	v.expectEventually(doorTonight, `"checkedIn":3`)
}

// testDoorWarnsOfLateRejection admits a copied ticket from its list, because the server responds too slowly. When the
// server's rejection arrives, it replaces the result.
func testDoorWarnsOfLateRejection(_ *testing.T, v *venue) {
	codes := v.stageDoorTickets(1)
	w := v.openReadyDoor()
	v.goOffline(w)
	v.checkInAtGate2(codes[0], time.Now())

	slow := make(chan struct{})
	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		select {
		case <-slow:
			frontEnd.ServeHTTP(rw, r)
		case <-v.t.Context().Done():
		}
	})
	w.runScript(`dispatchEvent(new Event('online'))`) // so the door tries the server again
	w.stopClock()                                     // so that the result stays on the screen
	w.scan(codes[0])
	w.has(1, admittedResult)
	close(slow)
	w.showsIn(alreadyUsedResult, "TORD:gate-2")
	w.auditDoor("late-rejection")
}

// testDoorOnSecondDay admits a guest who was first checked in yesterday, at another door. If the ticket is scanned
// again, online or offline, the rejection must name today's admission.
func testDoorOnSecondDay(t *testing.T, v *venue) {
	code := v.stageDoorTickets(1)[0]
	v.checkInAtGate2(code, time.Now().Add(-30*time.Hour))
	v.mustSend(clerk, http.MethodPost, "/v1/events/"+doorTonight+"/check-outs", `{"all":true}`)
	w := v.openReadyDoor()
	w.scan(code)
	w.has(1, admittedResult)
	w.awaitStored(scansTable, `"closed"`) // the state of a scan that is finished

	admittedAt := evaluate[string](w, `new Date(`+w.stored(scansTable)+`[0].time).toTimeString().slice(0, 5)`) // HH:MM

	for i, network := range []proxyFault{passOn, dropConnection} {
		v.setNetwork(network)
		w.scan(code)
		const newest = ".ruling.is-used"            // on a busy machine, it may already be among the earlier scans
		w.showsIn(newest, fmt.Sprint("Scan ", i+2)) // the admission was scan 1
		got := evaluate[string](w, fmt.Sprintf(`document.querySelector(%q).textContent`, newest))
		if !strings.Contains(got, admittedAt) || !strings.Contains(got, "at this door") || strings.Contains(got, "another door") {
			t.Errorf("the result is %q, want this door's admission of %s", got, admittedAt)
		}
	}
	w.auditDoor("second-day")
}

// testDoorKeepsOrderAcrossRestart reloads an offline door, which sets its clock back (see pageClock). The guest's last scan
// must still decide where they are.
func testDoorKeepsOrderAcrossRestart(t *testing.T, v *venue) {
	v.raiseLevel()
	code := v.stageDoorTickets(1)[0]
	v.checkInAtGate2(code, time.Now().Add(-time.Hour))
	w := v.openReadyDoor()
	v.goOffline(w)
	pass := func(direction, waiting string) {
		w.click(direction)
		w.scan(code)
		w.showsIn(".status", waiting)
	}

	pass("Leaving", "1 scan waiting")
	time.Sleep(2 * dems.ScanTolerance) // the cluster has the real clock
	pass("Entering", "2 scans waiting")
	w.reloadDoor()
	w.awaitList()
	pass("Leaving", "3 scans waiting")

	v.setNetwork(passOn)
	w.awaitUploads()
	if ticket := v.tickets(doorTonight)[0]; !ticket.Outside {
		t.Errorf("the ticket is %+v, want it outside", ticket)
	}
}

// testDoorForgetsFutureTime admits a guest at an offline door whose clock is an hour ahead. After the server has corrected
// the clock, the guest's check-out must have the true time, or it would override a return at another door.
func testDoorForgetsFutureTime(t *testing.T, v *venue) {
	v.raiseLevel()
	code := v.stageDoorTickets(1)[0]
	w := v.openReadyDoor()
	v.goOffline(w)
	w.addScript(fmt.Sprintf(`ahead += %d`, time.Hour.Milliseconds()))
	w.reloadDoor()
	w.awaitList()

	// pass scans the ticket offline, and returns the times in the request that the door uploads afterwards.
	pass := func(direction string) (times struct{ ScannedAt, PassedAt time.Time }) {
		v.goOffline(w)
		w.click(direction)
		w.scan(code)
		w.showsIn(".status", "1 scan waiting")

		var log scanLog
		v.setNetwork(log.recording(passOn))
		w.awaitUploads()
		uploads := log.about(code)
		if len(uploads) == 0 {
			t.Fatalf("the door has not uploaded the scan for %q", direction)
		}
		harness.MustSucceed(t, json.Unmarshal([]byte(uploads[len(uploads)-1].body), &times))
		return times
	}

	if entered := pass("Entering").ScannedAt; time.Until(entered) < time.Hour/2 {
		t.Fatalf("the guest entered at %s, want a time in the future", entered)
	}
	if left := pass("Leaving").PassedAt; left.IsZero() || time.Until(left) > dems.ScanTolerance {
		t.Errorf("the guest left at %s, want the true time", left)
	}
}

// testDoorOrdersLateScans uploads scans after other doors have scanned the same tickets, or the day has ended. Each guest
// must end up where their latest scan says.
func testDoorOrdersLateScans(t *testing.T, v *venue) {
	v.raiseLevel()
	codes := v.stageDoorTickets(3)
	checkOuts := "/v1/events/" + doorTonight + "/check-outs"
	anHourAgo := time.Now().Add(-time.Hour)
	v.checkInAtGate2(codes[0], anHourAgo)
	v.checkInAtGate2(codes[1], anHourAgo)
	w := v.openReadyDoor()

	// The first guest has left by gate 2, which is offline too, and uploads that only after this door's return.
	v.goOffline(w)
	w.scan(codes[0])
	w.click("Admit anyway")
	w.showsIn(".status", "1 scan waiting")
	v.setNetwork(passOn)
	w.has(1, ".attention .note")
	w.awaitUploads()
	w.awaitNotStored(scansTable, codes[0])
	late := httptest.NewRequest(http.MethodPost, "http://127.0.0.1"+checkOuts,
		strings.NewReader(fmt.Sprintf(`{"code":%q,"passedAt":%q}`, codes[0], time.Now().Add(-time.Minute).Format(time.RFC3339))))
	late.Header.Set("Content-Type", "application/json")
	late.Header.Set("Dems-User", "TORD:gate-2")
	response := httptest.NewRecorder()
	v.frontEnd.ServeHTTP(response, late)
	if !strings.Contains(response.Body.String(), `"code":"other_check_in"`) {
		t.Errorf("the late check-out returns %s, want other_check_in", response.Body)
	}

	// The third guest enters and the second leaves. Before the upload, the day ends and the second guest returns.
	v.goOffline(w)
	w.scan(codes[2])
	w.showsIn(".status", "1 scan waiting")
	w.click("Leaving")
	w.scan(codes[1])
	w.showsIn(".status", "2 scans waiting")
	time.Sleep(dems.ScanTolerance + time.Second) // the cluster has the real clock
	v.mustSend(clerk, http.MethodPost, checkOuts, `{"all":true}`)
	v.checkInAtGate2(codes[1], time.Now().Add(time.Second))
	v.setNetwork(passOn)
	w.awaitUploads()
	w.has(1, ".attention .note") // still the first guest
	if tickets := v.tickets(doorTonight); tickets[1].Outside || !tickets[2].Outside {
		t.Errorf("the tickets are %+v, want the second inside and the third outside", tickets)
	}

	// The third guest returns, but the scan has a time from before the end of the day.
	v.setNetwork(onlyFor("POST", func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		body, _ := io.ReadAll(r.Body)
		misdated := regexp.MustCompile(`"scannedAt":"[^"]*"`).
			ReplaceAllString(string(body), fmt.Sprintf(`"scannedAt":%q`, anHourAgo.Format(time.RFC3339)))
		r.Body, r.ContentLength = io.NopCloser(strings.NewReader(misdated)), int64(len(misdated))
		frontEnd.ServeHTTP(rw, r)
	}))
	// The door corrects the time only if the guest has waited for the response. After a second it would decide offline,
	// so slow its timers down for a busy machine.
	w.runScript(`window.setTimeout = ((start) => (task, time = 0) => start(task, 30 * time))(setTimeout)`)
	w.click("Entering")
	w.scan(codes[2])
	w.showsScanResult("Admit again")
	v.expectEventually(doorTonight, `"inside":2`)
}

// testPageDoorSounds records the door's tones: a high one (1,320 Hz) admits a guest, and two low ones (260 Hz) reject
// one.
func testPageDoorSounds(_ *testing.T, p *consoleProxy) {
	codes := p.stageDoorTickets(4)
	w := p.openDoor(phoneWidth)
	const listen = `window.tones = [], OscillatorNode.prototype.start = ((start) => function (time) {
	  tones.push(this.frequency.value > 1000 ? 'high' : 'low');
	  start.call(this, time);
	})(OscillatorNode.prototype.start)`
	hears := func(want string) { w.waitUntil(fmt.Sprintf(`tones.join(' ') === %q`, want)) }

	// The choice survives a reload.
	w.click("Turn sounds off")
	w.reloadDoor()
	w.runScript(listen)
	w.scan(codes[0])
	w.has(1, admittedResult)

	// The door drops a sound for which the speaker isn't ready in time, so wait for the speaker.
	w.runScript(`AudioContext = class extends AudioContext { constructor() { window.speaker = super(); } }`)
	w.click("Turn sounds on")
	w.waitUntil(`speaker.state === 'running'`)
	w.scan(codes[1])
	hears("high")
	w.scan(codes[2])
	hears("high high")
	w.scan(codes[2])
	hears("high high low low")
	w.auditLayouts("door-sounds", "[data-do=sounds]", phoneWidth)
}

// scanWithLayout presses the keys that a US scanner presses for code. layout gives the characters that the device makes of them.
func (w *window) scanWithLayout(code string, layout *strings.Replacer) {
	w.t.Helper()
	for _, character := range code {
		typed := layout.Replace(string(character))
		press := input.DispatchKeyEventParams{Type: "keyDown", Code: kb.Keys[character].Code, Key: typed, Text: typed}
		_, err := chromedp.Call(w.page, input.DispatchKeyEvent, press)
		harness.MustSucceed(w.t, err)
	}
	w.typeKeys(kb.Enter)
}

// testDoorWithOtherLayouts uses a US scanner on devices with other keyboard layouts.
func testDoorWithOtherLayouts(_ *testing.T, v *venue) {
	german := strings.NewReplacer("Y", "Z", "Z", "Y")
	french := strings.NewReplacer("A", "Q", "Q", "A", "W", "Z", "Z", "W", "M", "?",
		"2", "é", "3", `"`, "4", "'", "5", "(", "6", "-", "7", "è")
	// Both layouts garble a Z, so keep the codes that have one. The fake cluster issues the same codes in every run.
	codes := slices.DeleteFunc(v.stageDoorTickets(20), func(code string) bool { return !strings.Contains(code, "Z") })
	w := v.openReadyDoor()

	w.scanWithLayout(codes[0], german)
	w.showsIn(admittedResult, "Scan 1")
	w.scanWithLayout(codes[1], french)
	w.showsIn(admittedResult, "Scan 2")
	w.scan(german.Replace(codes[2])) // a German scanner on a US layout
	w.showsIn(admittedResult, "Scan 3")
	v.expectEventually(doorTonight, `"checkedIn":3`)

	// The door can't correct a code that isn't on its list.
	w.scanWithLayout(strings.Repeat("Z", 25)+"A", german) // well-formed, with 26 characters
	w.showsIn(scanResults+" .is-invalid", "keyboard layout")
	w.auditDoor("layout")
}

// testCameraResumes stops Chromium's fake camera in each way that a phone does, and admits a guest after each.
func testCameraResumes(t *testing.T, p *consoleProxy) {
	codes := p.stageDoorTickets(5)
	w := p.openDoor(phoneWidth)
	evaluate[bool](w, fakeBarcodeDetector)
	w.click("Use the camera")
	// lens is the <video> element, and a readyState of 2 means that it has a frame. tracks and allowed are from
	// fakeBarcodeDetector.
	const isPlaying = `!lens.paused && lens.readyState >= 2 && lens.srcObject.active`
	w.waitUntil(isPlaying)

	for i, mishap := range []struct {
		name  string
		cause func()
	}{
		{"sleep freezes the page", func() {
			for _, state := range []page.SetWebLifecycleStateState{"frozen", "active"} {
				_, err := chromedp.Call(w.page, page.SetWebLifecycleState, page.SetWebLifecycleStateParams{State: state})
				harness.MustSucceed(t, err)
			}
			// This makes the page visible again.
			_, err := chromedp.Call(w.page, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
			harness.MustSucceed(t, err)
		}},
		{"the video is paused", func() { w.runScript(`lens.pause()`) }},
		{"the track ends", func() { w.runScript(`tracks.at(-1).stop()`) }},
		{"a call mutes the track", func() {
			w.runScript(`window.muted = Object.defineProperty(tracks.at(-1), 'muted', {value: true}),
			  allowed = new Promise((resolve) => { window.hangUp = resolve; })`)
			w.showsIn(".lens [role=status]", "no picture")
			w.auditView("door-camera-stopped")
			w.waitUntil(`hangUp(), muted.readyState === 'ended'`)
		}},
		{"the browser discards the page", func() {
			w.addScript(`Object.defineProperty(document, 'wasDiscarded', {value: true});` + fakeBarcodeDetector)
			w.do(chromedp.Reload())
		}},
	} {
		t.Log(mishap.name)
		mishap.cause()
		w.waitUntil(isPlaying)
		w.showCamera(codes[i])
		p.expectEventually(doorTonight, fmt.Sprintf(`"checkedIn":%d`, i+1))
	}

	// The camera stops, and can't be opened again.
	w.runScript(`allowed = {then: (_, reject) => reject(new DOMException('', 'NotReadableError'))}, tracks.at(-1).stop()`)
	w.showsIn(`[data-key="note camera"]`, "Another app")
}
