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

// stageDoor adds a play on the page's today and one a week later, and returns the codes of some tickets for today.
func (p *consoleProxy) stageDoor(tickets int) []string {
	p.t.Helper()
	p.raise()

	for event, date := range map[string]string{doorTonight: "2033-05-15", doorNextWeek: "2033-05-22"} {
		p.put(event, eventFields{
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
	return codesIn(p.order("TORC:alice", id, 0, orderItem(event, seats, category)))
}

// openDoor opens the console as a door, at the one event of today.
func (p *consoleProxy) openDoor(width int64) *window {
	p.t.Helper()
	w := p.open("TORD:gate-1", width)
	w.clickOn("[data-do=choose]")
	w.until(`document.activeElement.id === 'code'`)
	return w
}

// scan types a code and Enter wherever the focus is, as a hand scanner does.
func (w *window) scan(code string) {
	w.t.Helper()
	w.do(chromedp.KeyEvent(code + kb.Enter))
}

// answers waits until the newest result, which is in a live region, has a text.
func (w *window) answers(text string) {
	w.t.Helper()
	w.says(".round[aria-live=assertive] > li", text)
}

// says waits until the first element that matches a selector has a text.
func (w *window) says(selector, text string) {
	w.t.Helper()
	w.until(fmt.Sprintf(`Boolean(document.querySelector(%q)?.innerText.includes(%q))`, selector, text))
}

// testPageDoor gets every answer, with the keyboard alone.
func testPageDoor(t *testing.T, p *consoleProxy) {
	codes := p.stageDoor(3)
	otherEvent := p.sellCodes(doorNextWeek, 1, "stalls")[0]
	p.must("TORD:gate-2", http.MethodPost, "/v1/events/"+doorTonight+"/check-ins", fmt.Sprintf(`{"code":%q}`, codes[1]))
	p.must("TORM0001", http.MethodDelete, "/v1/tickets/3", "")

	w := p.open("", 1400)
	w.click("Choose a role")
	w.click("Scan tickets")
	w.inspectLooks("door-who", "body")
	w.click("Continue")
	w.has(1, `.me [title="TORD:gate-1"]`)
	w.press("Check in: A Midsummer Night's Dream, Sun 15 May 2033, 19:30, Main stage")
	w.shows("1 of 2 inside")
	w.inspectLooks("door-ready", "body")

	w.scan(" " + strings.ToLower(codes[0][:5]) + "-" + codes[0][5:10] + " " + codes[0][10:])
	w.answers("Admit\n\nstalls")
	w.shows("2 of 2 inside")
	w.inspectLooks("door-in", "body")

	w.scan(codes[0])
	w.answers("Checked in at this door.")
	w.has(1, "[data-do=undo]")

	// A scan that finds the focus on a button does not press it.
	w.tabTo("Undo check-in of ticket 1")
	w.scan(codes[1])
	w.answers("Checked in by TORD:gate-2.")
	w.until(`/Already checked in: \d\d:\d\d/.test(document.querySelector('.round').innerText)`)
	w.inspectLooks("door-used", "body")

	w.scan(otherEvent)
	w.answers("Not valid here\n\nThis ticket is for another event. A Midsummer Night's Dream, Toronto, Sun 22 May")
	w.scan(codes[2])
	w.answers("Ticket not found.")
	w.scan("<b>")
	w.answers("It has 3 characters, but ticket codes have 26.")
	w.inspectLooks("door-invalid", "body")

	w.press("Undo check-in of ticket 1")
	w.answers("Check-in undone")
	w.shows("1 of 2 inside")
	w.until(`document.activeElement.id === 'code'`)
	w.scan("")
	w.scan(codes[0])
	w.answers("Admit")
	p.expectChanges(8)
	w.advance(time.Minute)
	w.shows("Ready to scan.")

	kept := w.stored("scans") + evaluate[string](w, `JSON.stringify([location.href, {...sessionStorage}, {...localStorage},
	  performance.getEntries().map(({name}) => name), document.documentElement.outerHTML, code.value])`)
	for _, code := range codes {
		if strings.Contains(strings.ToUpper(kept), code) {
			t.Errorf("the code %s is in an address, in storage or on the page", code)
		}
	}
}

// testPageDoorOfConvention has a manager find talks among 200 of a day, and check in for two of them.
func testPageDoorOfConvention(t *testing.T, p *consoleProxy) {
	p.raise()
	talk := func(number int) string { return fmt.Sprintf("seminar/TOR:talk-%d", number) }
	for number := range 200 {
		p.put(talk(number), eventFields{
			"title": fmt.Sprintf("Talk %03d: what ten years of running a replicated store have taught us", number),
			"venue": fmt.Sprintf("Room %02d", number%20), "date": "2033-05-17", "capacity": 1500, "seatsPerCustomer": 2,
			"startTime": fmt.Sprintf("%02d:00", 9+number/20),
		})
	}
	first, second := p.sellCodes(talk(7), 2, ""), p.sellCodes(talk(27), 2, "")
	other := p.sellCodes(talk(8), 1, "")[0]

	w := p.open("TORM0001", 1400)
	w.click("Door")
	w.shows("There are no events on this day.")
	var asksTooMuch atomic.Bool
	p.on(`GET /v1/events\?.*(`+other+`|until=2033-05-17&limit=\d{3})`, func(http.ResponseWriter, *http.Request, http.Handler) {
		asksTooMuch.Store(true)
	})
	w.click("Show Tue 17 May 2033")
	w.has(20, ".candidates li")
	w.click("Later events")
	w.shows("Talk 039")
	w.has(20, ".candidates li")
	w.inspectLooks("door-choice", "body")
	w.click("Earlier events")
	w.shows("Talk 000")

	w.fill("#door-search", other)
	w.do(chromedp.Focus(chromedp.CSS("#door-search")), chromedp.KeyEvent(kb.Enter))
	w.shows("Choose an event before you scan tickets.")
	w.scan("room 07")
	w.shows("Talk 187")
	w.clickOn(fmt.Sprintf("[data-do=choose][value=%q]", talk(7)))
	w.shows("not today")
	w.shows("0 of 2 inside")
	w.click("Add an event")
	w.has(1, ".candidates .tag")
	w.clickOn(fmt.Sprintf("[data-do=choose][value=%q]", talk(27)))
	w.shows("0 of 4 inside")

	w.scan(second[0])
	w.answers("ticket 3 · TORC:alice · Talk 027")
	w.scan(other)
	w.answers("This ticket is for another event.")
	w.scan(first[0])
	w.answers("ticket 1 · TORC:alice · Talk 007")
	w.shows("2 of 4 inside")
	w.inspectLooks("door-several", "body")
	w.click("Undo check-in of ticket 3")
	w.shows("1 of 4 inside")

	p.must("TORM0001", http.MethodDelete, "/v1/events/"+talk(7)+"?bookings=cancel", "")
	w.shows("This event has been removed.")
	w.scan(second[1])
	w.answers("Admit")
	w.clickOn(fmt.Sprintf("[data-do=drop][value=%q]", talk(27)))
	w.scan(first[1])
	w.answers("Not checked\n\nThe event has been removed.")

	if asksTooMuch.Load() {
		t.Error("the door has asked for a long page, or has searched for a code")
	}
}

// codeReader stands in for BarcodeDetector, which Chromium lacks on Linux. It finds the codes of inSight in any
// picture, and counts its looks. The camera is Chromium's fake device; its tracks are kept, and allowed delays it.
const codeReader = `
  var inSight = [], looks = 0, tracks = [], allowed;
  window.BarcodeDetector = class {
    async detect(video) {
      if (video instanceof HTMLCanvasElement) { // the sample with which the door tests it
        return [{rawValue: 'DEMS'}];
      }
      looks += video.videoWidth > 0;
      return inSight.map((rawValue) => ({rawValue}));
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
	evaluate[float64](w, fmt.Sprintf(`inSight = %q.split(' ').filter(Boolean), looks = 0`, strings.Join(codes, " ")))
	w.until(`looks > 2`)
}

// testPageDoorWithCamera reads codes from the camera, and switches it off.
func testPageDoorWithCamera(t *testing.T, p *consoleProxy) {
	p.on("GET /console/bundle/decoder-", func(http.ResponseWriter, *http.Request, http.Handler) {
		t.Error("a door whose built-in decoder works downloads another")
	})
	codes := p.stageDoor(3)
	w := p.openDoor(380)
	evaluate[bool](w, codeReader)
	w.press("Use the camera")
	w.showCamera(codes[0])
	w.answers("Admit")
	w.inspectLooks("door-camera", "body")

	// A code counts once, however long it stays, and although it is lost for a moment.
	w.advance(time.Minute)
	evaluate[bool](w, `window.running = Date.now, Date.now = ((now) => () => now)(Date.now()), true`)
	w.showCamera(codes[0])
	w.showCamera()
	w.showCamera(codes[0])
	evaluate[bool](w, `Date.now = running, true`)
	w.showCamera(codes[1], codes[2])
	w.shows("Scan one at a time.")
	p.expectChanges(1)

	w.advance(time.Minute)
	w.showCamera()
	w.showCamera(codes[0])
	w.answers("Already checked in:")
	p.expectChanges(2)

	w.until(`tracks.length === 1 && tracks[0].readyState === 'live'`)
	w.click("Events")
	w.until(`tracks[0].readyState === 'ended'`)

	// The view is left while the browser still asks for permission.
	w.click("Door")
	evaluate[bool](w, `allowed = new Promise((resolve) => { window.allow = resolve; }), true`)
	w.press("Use the camera")
	w.click("Events")
	w.has(0, "#code")
	evaluate[bool](w, `allow(), true`)
	w.until(`tracks[1]?.readyState === 'ended'`)

	w.click("Door")
	evaluate[bool](w, `allowed = {then: (_, reject) => reject(new DOMException('', 'NotAllowedError'))}, true`)
	w.press("Use the camera")
	w.shows("Your browser has blocked it.")
	w.scan(codes[1])
	w.answers("Admit")

	w.do(chromedp.Reload())
	evaluate[bool](w, `delete Navigator.prototype.mediaDevices`)
	w.click("Use the camera")
	w.shows("only on pages that are served over HTTPS")
}
