//go:build linux

package browser

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/test/internal/harness"
)

const nightProgramme = `eventID,type,title,venue,date,start,seats per customer,plan
friday,seminar,Hamlet,Harbour Hall,2093-06-12,19:30,4,TOR:harbour-hall
saturday,seminar,Hamlet,Harbour Hall,2093-06-13,19:30,4,TOR:harbour-hall
`

// night is a cluster that demands tokens, and a browser whose camera plays a file.
type night struct {
	t       *testing.T
	cluster *harness.DevCluster
	browser context.Context
	width   int64
	video   string
}

// TestNight plays a theatre's whole workflow: a manager uploads a seating plan and a programme, two guests book, their
// show is moved, and a door's camera checks a printed ticket in, out and in again.
func TestNight(t *testing.T) {
	t.Parallel()
	for name, width := range map[string]int64{"phone": phoneWidth, "desk": desktopWidth} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := &night{t: t, width: width, video: filepath.Join(t.TempDir(), "camera.y4m")}
			n.film(image.White)
			// This story also covers the whole browser, which is what people use.
			n.browser = startChromium(t, "chromium", chromedp.Flag("use-file-for-fake-video-capture", n.video))
			n.cluster = harness.StartDevOf(t, 1, t.TempDir(), "DEMSD_AUTH=true", "DEMSD_LOG_LEVEL=debug")

			manager := n.signIn("TORM:maria")
			n.upload(manager)
			ann, bob := n.signIn("TORC:ann"), n.signIn("TORC:bob")
			n.race(ann, bob)
			code := n.printTicket(ann)
			n.moveShow(manager, ann)
			n.admit(n.signIn("TORD:gate-1"))
			n.expectNotLogged(code, "/9j/") // nor a camera frame: a JPEG in base64 begins like this
		})
	}
}

// signIn opens the link that demsctl prints, and watches that its token goes nowhere but into its header.
func (n *night) signIn(user string) *window {
	key := filepath.Join(n.cluster.DataDir, "pki", "tokens.key")
	printed := harness.RunDemsctl(n.t, key, "token", "--endpoint", n.cluster.URL, "--user", user, "--link")
	link := strings.TrimSpace(printed.Stdout)
	_, token, found := strings.Cut(link, "#token=")
	if !found {
		n.t.Fatal(printed)
	}
	n.t.Cleanup(func() { n.expectNotLogged(token) })

	w := blankWindow(n.t, n.browser, []string{n.cluster.URL})
	if err := chromedp.Listen(w.page, func(event any) {
		if sent, ok := event.(*network.EventRequestWillBeSent); ok {
			if strings.Contains(fmt.Sprint(sent.Request.URL, sent.Request.Headers["Referer"]), token) {
				n.t.Errorf("the token is in the address or the Referer of %s", sent.Request.URL)
			}
		}
	}); err != nil {
		n.t.Fatal(err)
	}

	w.do(chromedp.EmulateViewport(n.width, 1000), chromedp.Navigate(link))
	w.shows("This link signs you in as " + user)
	w.waitUntil(`navigation.entries().every(({url}) => !url.includes('token'))`)
	w.click("Sign in as " + user)
	w.has(1, fmt.Sprintf(accountLink+" [title=%q]", user))
	return w
}

func (n *night) expectNotLogged(secrets ...string) {
	for _, secret := range secrets {
		if n.cluster.Logged(n.cluster.Processes(), secret) > 0 {
			n.t.Errorf("a log has %s", secret)
		}
	}
}

func (n *night) upload(w *window) {
	w.unfold(setupFold)
	w.click("Seating plans")
	w.uploadFile("../../examples/harbour-hall.csv")
	w.has(300, "[data-do=place]") // the seats in that file
	w.auditLayouts("night-upload", "body", n.width)
	w.click("Save 300 seats")
	w.shows("Seating plan TOR:harbour-hall saved.")

	w.click("Import")
	w.shows("Drop a programme")
	w.dropText("june.csv", nightProgramme)
	w.click("Import 2 rows")
	w.click("Show June 2093")
	w.has(2, calendarEvent)
}

// holdWrites keeps the page's PUT requests back until it calls letGo.
const holdWrites = `Boolean(window.fetch = ((send, gate) => async (address, request) => {
  if (request.method === 'PUT') {
    window.isHeld = true;
    await gate;
  }
  return send(address, request);
})(fetch, new Promise((resolve) => { window.letGo = resolve; })))`

// race has both ask for seat 6. Bob's request arrives second.
func (n *night) race(ann, bob *window) {
	for _, w := range []*window{ann, bob} {
		w.click("Choose seats: Hamlet, Toronto, Fri 12 Jun, 19:30")
		if n.width == phoneWidth {
			w.click("Zoom in")
		}
		w.click("Stalls, row A, seat 6, available")
	}
	ann.typeKeys(kb.ArrowLeft, " ") // also selects seat 5
	bob.tap(`[aria-label="Stalls, row A, seat 7, available"]`)

	evaluate[bool](bob, holdWrites)
	bob.click("Book 2 seats")
	bob.waitUntil(`window.isHeld === true`)
	ann.click("Book 2 seats")
	ann.has(1, bookingCard)
	bob.runScript(`letGo()`)

	bob.shows("No longer available: Stalls, row A, seat 6.\nAny other seats that you selected are still selected")
	bob.has(1, `[aria-label="Stalls, row A, seat 5, taken"]`)
	bob.has(1, `[aria-label="Stalls, row A, seat 7, selected"]`)
	bob.auditLayouts("night-race", ".chooser", n.width)
	bob.click("Book a seat")
	bob.waitUntil(`document.querySelector('.ticket')?.innerText.includes('Stalls, row A, seat 7')`)
}

// printTicket films the printed ticket for seat 6, and returns its code.
func (n *night) printTicket(w *window) string {
	const pass = `[...document.querySelectorAll('.pass')].find((pass) => pass.innerText.includes('seat 6'))`
	w.clickOn("[data-do=tickets]")
	w.has(2, ".qr")
	w.auditLayouts("night-tickets", "body", n.width)

	w.emulatePrint()
	// The stub is the part with the QR code. It is enlarged for the camera.
	stub := evaluate[page.Viewport](w, `(({x, y, width, height}) => ({x, y, width, height, scale: 1.7}))(`+
		pass+`.querySelector('.stub').getBoundingClientRect())`)
	printed, err := chromedp.Call(w.page, page.CaptureScreenshot, page.CaptureScreenshotParams{Clip: &stub})
	if err != nil {
		n.t.Fatal(err)
	}
	picture, err := png.Decode(bytes.NewReader(printed.Data))
	if err != nil {
		n.t.Fatal(err)
	}

	n.film(picture)
	w.resize(n.width, "light")
	return evaluate[string](w, pass+`.querySelector('code').textContent`)
}

// film writes the video for the fake camera: one frame in the Y4M format, with picture inside a black border.
func (n *night) film(picture image.Image) {
	frame := image.NewGray(image.Rect(0, 0, 640, 480))
	draw.Draw(frame, frame.Bounds().Inset(60), picture, image.Point{}, draw.Src)

	video := append([]byte("YUV4MPEG2 W640 H480 F5:1 Ip A1:1 C420jpeg\nFRAME\n"), frame.Pix...)
	video = append(video, bytes.Repeat([]byte{0x80}, len(frame.Pix)/2)...) // two colour planes of a quarter of the size, both neutral
	if err := os.WriteFile(n.video, video, 0o644); err != nil {
		n.t.Fatal(err)
	}
}

func (n *night) moveShow(manager, guest *window) {
	manager.clickOn(calendarEvent + `[value="seminar/TOR:friday"]`)
	manager.click(removeEventButton)
	manager.moveBookingsTo(clustersChoice)
	manager.shows("Tickets for moved bookings stay valid, including printed ones.")
	manager.shows("→ Hamlet, Sat 13 Jun, 19:30: Stalls, row A, seat 7")
	manager.click("Remove event (move 2, cancel 0)")
	manager.click("Remove event with 2 bookings (3 seats)")
	manager.shows("Event removed.")

	guest.shows("Your tickets are still valid, including printed ones.")
	guest.waitUntil(`document.querySelector('.pass')?.innerText.includes('Sat 13 Jun')`)
}

func (n *night) admit(w *window) {
	w.runScript(`delete window.BarcodeDetector`) // so the door uses its own decoder
	w.click("Show Sat 13 Jun 2093")
	w.clickOn("[data-do=choose]")

	for i, step := range []struct{ direction, answer, count string }{
		{"Entering", "Admit\n\nStalls, row A, seat 6", "1 of 3 inside"},
		{"Leaving", "Checked out", "0 of 3 inside, 1 checked out"},
		{"Entering", "Admit again\n\nStalls, row A, seat 6", "1 of 3 inside"},
	} {
		w.click(step.direction)
		w.click("Use the camera")
		w.showsScanResult(step.answer)
		w.shows(step.count)
		w.auditLayouts(fmt.Sprint("night-door-", i), "body", n.width)
		w.click("Turn off the camera") // the video never takes the ticket out of sight
	}
}
