//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const (
	doorTonight  = "seminar/TOR:tonight"
	doorNextWeek = "seminar/TOR:next-week"
	doorCheckIns = "POST .*/check-ins"
)

// stageDoorTickets adds a play on the page's today and one a week later, and returns the codes of some tickets for today.
func (p *consoleProxy) stageDoorTickets(tickets int) []string {
	p.t.Helper()

	for event, date := range map[string]string{doorTonight: "2033-05-15", doorNextWeek: "2033-05-22"} {
		p.putEvent(event, eventFields{
			"title": "A Midsummer Night's Dream", "venue": "Main stage", "date": date, "startTime": "19:30",
			"capacity": 300, "seatsPerCustomer": 20, "categories": map[string]int{"stalls": 300},
		})
	}
	return p.sellCodes(doorTonight, tickets, "stalls")
}

// sellCodes books seats of an event, and returns their codes.
func (p *consoleProxy) sellCodes(event string, seats int, category string) []string {
	p.t.Helper()
	_, id, _ := strings.Cut(event, ":")
	return codesIn(p.bookOrder("TORC:alice", id, orderItem(event, seats, category)))
}

// openDoor opens the console as a door, at the one event of today.
func (p *consoleProxy) openDoor(width int64) *window {
	p.t.Helper()
	w := p.open("TORD:gate-1", width)
	w.clickOn("[data-do=choose]")
	w.waitUntil(`document.activeElement.id === 'code'`)
	return w
}

// scan types a code and Enter wherever the focus is, as a hand scanner does.
func (w *window) scan(code string) {
	w.t.Helper()
	w.do(chromedp.KeyEvent(code + kb.Enter))
}

// showsScanResult waits until the door's newest scan result contains text. The result must be where screen readers announce it.
func (w *window) showsScanResult(text string) {
	w.t.Helper()
	w.showsIn(scanResults+"[aria-live=assertive] > li", text)
}

// showsIn waits until the first element that matches a selector has a text.
func (w *window) showsIn(selector, text string) {
	w.t.Helper()
	w.waitUntil(fmt.Sprintf(`Boolean(document.querySelector(%q)?.innerText.includes(%q))`, selector, text))
}

// testPageDoor gets every kind of scan result, with the keyboard alone. Ticket 1 (codes[0]) is valid, ticket 2 has been
// used at another door, and ticket 3 is cancelled.
func testPageDoor(t *testing.T, p *consoleProxy) {
	codes := p.stageDoorTickets(3)
	otherEvent := p.sellCodes(doorNextWeek, 1, "stalls")[0]
	p.mustSend("TORD:gate-2", http.MethodPost, "/v1/events/"+doorTonight+"/check-ins", fmt.Sprintf(`{"code":%q}`, codes[1]))
	p.mustSend("TORM0001", http.MethodDelete, "/v1/tickets/3", "")

	w := p.open(noUser, desktopWidth)
	w.click("Choose a role")
	w.click("Scan tickets")
	w.auditLayouts("door-who", "body")
	w.click("Continue")
	w.has(1, accountLink+` [title="TORD:gate-1"]`)
	w.press("Check in: A Midsummer Night's Dream, Sun 15 May 2033, 19:30, Main stage")
	w.shows("1 of 2 inside")
	w.auditLayouts("door-ready", "body")

	// Letter case, spaces and hyphens in a code don't matter.
	w.scan(" " + strings.ToLower(codes[0][:5]) + "-" + codes[0][5:10] + " " + codes[0][10:])
	w.showsScanResult("Admit\n\nstalls")
	w.shows("2 of 2 inside")
	w.auditLayouts("door-in", "body")

	w.scan(codes[0])
	w.showsScanResult("Checked in at this door.")
	w.has(1, "[data-do=undo]")

	// A scan that finds the focus on a button does not press it.
	w.tabTo("Undo check-in of ticket 1")
	w.scan(codes[1])
	w.showsScanResult("Checked in by TORD:gate-2.")
	w.waitUntil(`/Already checked in: \d\d:\d\d/.test(document.querySelector('.round').innerText)`)
	w.auditLayouts("door-used", "body")

	w.scan(otherEvent)
	w.showsScanResult("Not valid here\n\nThis ticket is for another event. A Midsummer Night's Dream, Toronto, Sun 22 May")
	w.scan(codes[2])
	w.showsScanResult("Ticket not found.")
	w.scan("<b>")
	w.showsScanResult("It has 3 characters, but ticket codes have 26.")
	w.auditLayouts("door-invalid", "body")

	w.press("Undo check-in of ticket 1")
	w.showsScanResult("Check-in undone")
	w.shows("1 of 2 inside")
	w.waitUntil(`document.activeElement.id === 'code'`)
	w.scan("")
	w.scan(codes[0])
	w.showsScanResult("Admit")
	p.expectWrites(8)           // seven scans and the undo; the empty scan is not sent
	w.advanceClock(time.Minute) // the last result leaves the screen
	w.shows("Ready to scan.")

	kept := w.stored(scansTable) + evaluate[string](w, `JSON.stringify([location.href, {...sessionStorage}, {...localStorage},
	  performance.getEntries().map(({name}) => name), document.documentElement.outerHTML, code.value])`)
	for _, code := range codes {
		if strings.Contains(strings.ToUpper(kept), code) {
			t.Errorf("the code %s is in an address, in storage or on the page", code)
		}
	}
}

// testPageDoorOfConvention has a manager find talks among 200 of a day, and check in for two of them.
func testPageDoorOfConvention(t *testing.T, p *consoleProxy) {
	talk := func(number int) string { return fmt.Sprintf("seminar/TOR:talk-%d", number) }
	for number := range 200 {
		p.putEvent(talk(number), eventFields{
			"title": fmt.Sprintf("Talk %03d: what ten years of running a replicated store have taught us", number),
			"venue": fmt.Sprintf("Room %02d", number%20), "date": "2033-05-17", "capacity": 1500, "seatsPerCustomer": 2,
			"startTime": fmt.Sprintf("%02d:00", 9+number/20),
		})
	}
	first, second := p.sellCodes(talk(7), 2, noCategory), p.sellCodes(talk(27), 2, noCategory)
	other := p.sellCodes(talk(8), 1, noCategory)[0]

	w := p.open("TORM0001", desktopWidth)
	w.click("Door")
	w.shows("There are no events on this day.")
	// The door must neither put a ticket code into a URL, nor request 100 or more of the day's events at once.
	var asksTooMuch atomic.Bool
	p.on(`GET /v1/events\?.*(`+other+`|until=2033-05-17&limit=\d{3})`, func(http.ResponseWriter, *http.Request, http.Handler) {
		asksTooMuch.Store(true)
	})
	w.click("Show Tue 17 May 2033")
	w.has(20, doorEventList+" li") // one page
	w.click("Later events")
	w.shows("Talk 039")
	w.has(20, doorEventList+" li")
	w.auditLayouts("door-choice", "body")
	w.click("Earlier events")
	w.shows("Talk 000")

	w.fill("#door-search", other)
	w.do(chromedp.Focus(chromedp.CSS("#door-search")), chromedp.KeyEvent(kb.Enter))
	w.shows("Choose an event before you scan tickets.")
	w.scan("room 07")
	w.shows("Talk 187") // the last talk in that room
	w.clickOn(fmt.Sprintf("[data-do=choose][value=%q]", talk(7)))
	w.shows("not today")
	w.shows("0 of 2 inside")
	w.click("Add an event")
	w.has(1, doorEventList+" .tag") // marks the talk that is already chosen
	w.clickOn(fmt.Sprintf("[data-do=choose][value=%q]", talk(27)))
	w.shows("0 of 4 inside")

	w.scan(second[0])
	w.showsScanResult("ticket 3 · alice · Talk 027")
	w.scan(other)
	w.showsScanResult("This ticket is for another event.")
	w.scan(first[0])
	w.showsScanResult("ticket 1 · alice · Talk 007")
	w.shows("2 of 4 inside")
	w.auditLayouts("door-several", "body")
	w.click("Undo check-in of ticket 3")
	w.shows("1 of 4 inside")

	p.mustSend("TORM0001", http.MethodDelete, "/v1/events/"+talk(7)+"?bookings=cancel", "")
	w.shows("This event has been removed.")
	w.scan(second[1])
	w.showsScanResult("Admit")
	w.clickOn(fmt.Sprintf("[data-do=drop][value=%q]", talk(27)))
	w.scan(first[1])
	w.showsScanResult("Not checked\n\nThe event has been removed.")

	if asksTooMuch.Load() {
		t.Error("the door has asked for a long page, or has searched for a code")
	}
}

// fakeBarcodeDetector is a script that fakes BarcodeDetector, which Chromium lacks on Linux. It finds the codes in the variable
// inSight in every frame, the last one nearest to the centre, and counts the frames in looks. If trembles is set, the
// codes swap places after each frame. If findsOne is set, it misses all but the central code. It also wraps Chromium's
// fake camera: tracks collects the video tracks, and a promise in allowed delays or denies the permission. The draw
// event makes the console render again.
const fakeBarcodeDetector = `
  var inSight = [], looks = 0, trembles = false, findsOne = false, tracks = [], allowed;
  window.BarcodeDetector = class {
    async detect(video) {
      if (video instanceof HTMLCanvasElement) { // the sample with which the door tests it
        return [{rawValue: 'DEMS'}];
      }
      looks += video.videoWidth > 0;
      const boxAt = (place) => new DOMRect(video.videoWidth / 2 - 100 * place, video.videoHeight / 2, 10, 10);
      const found = inSight.map((rawValue, i) => ({rawValue, boundingBox: boxAt(inSight.length - 1 - i)}));
      if (trembles) {
        inSight.reverse();
      }
      return findsOne ? found.slice(-1) : found;
    }
  };
  const getUserMedia = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  navigator.mediaDevices.getUserMedia = async (wish) => {
    await allowed;
    const stream = await getUserMedia(wish);
    tracks.push(...stream.getTracks());
    return stream;
  };
  dispatchEvent(new Event('draw'))`

// showCamera puts codes in sight, and waits until the page has looked at them twice.
func (w *window) showCamera(codes ...string) {
	w.t.Helper()
	w.runScript(fmt.Sprintf(`inSight = %q.split(' ').filter(Boolean), looks = 0`, strings.Join(codes, " ")))
	w.waitUntil(`looks > 2`)
}

// testPageDoorWithCamera reads codes from the camera, and switches it off.
func testPageDoorWithCamera(t *testing.T, p *consoleProxy) {
	p.on("GET /console/bundle/decoder-", func(http.ResponseWriter, *http.Request, http.Handler) {
		t.Error("a door whose built-in decoder works downloads another")
	})
	codes := p.stageDoorTickets(5)
	w := p.openDoor(phoneWidth)
	evaluate[bool](w, fakeBarcodeDetector)
	w.press("Use the camera")
	w.showCamera(codes[0])
	w.showsScanResult("Admit")
	w.auditLayouts("door-camera", "body")

	// A code counts once, however long it stays, and although it is lost for a moment.
	w.advanceClock(time.Minute)
	resumeClock := w.stopClock() // so that the moment is short even on a busy machine
	w.showCamera(codes[0])
	w.showCamera()
	w.showCamera(codes[0])
	resumeClock()
	p.expectWrites(1)

	// Of two codes, only the central one is scanned, even if the other is nearer now and then.
	w.showCamera(codes[3], codes[4])
	w.shows("Several QR codes are in view.")
	w.waitUntil(`document.querySelector('.turnout').innerText.startsWith('2 of ')`)
	w.runScript(`trembles = true, looks = 0`)
	w.waitUntil(`looks > 6`)
	p.expectWrites(2)

	// That also holds if each look finds only one of them, as POST /v1/qr-scans does.
	w.runScript(`findsOne = true, looks = 0`)
	w.waitUntil(`looks > 6`)
	p.expectWrites(2)
	w.runScript(`trembles = false, findsOne = false`)
	w.showCamera(codes[4], codes[3])
	w.waitUntil(`document.querySelector('.turnout').innerText.startsWith('3 of ')`)

	// After a longer time out of sight, the code counts as a new scan.
	w.advanceClock(time.Minute)
	w.showCamera()
	w.showCamera(codes[0])
	w.showsScanResult("Already checked in:")
	p.expectWrites(4)

	// There may be earlier tracks, because the door opens the camera again if a busy machine delays its pictures.
	const liveTracks = `tracks.filter(({readyState}) => readyState === 'live').length`
	w.waitUntil(liveTracks + ` === 1`)
	w.click("Events")
	w.waitUntil(liveTracks + ` === 0`)

	// The view is left while the browser still asks for permission.
	w.click("Door")
	w.runScript(`allowed = new Promise((resolve) => { window.allow = resolve; })`)
	w.press("Use the camera")
	w.click("Events")
	w.has(0, "#code")
	w.runScript(`tracks = [], allow()`)
	w.waitUntil(`tracks.length > 0 && ` + liveTracks + ` === 0`)

	w.click("Door")
	w.runScript(`allowed = {then: (_, reject) => reject(new DOMException('', 'NotAllowedError'))}`) // permission denied
	w.press("Use the camera")
	w.shows("Your browser has blocked it.")
	w.scan(codes[1])
	w.showsScanResult("Admit")

	w.do(chromedp.Reload())
	w.runScript(`delete Navigator.prototype.mediaDevices`) // as on plain HTTP
	w.click("Use the camera")
	w.shows("only on pages that are served over HTTPS")
}
