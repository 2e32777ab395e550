//go:build linux

package browser

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"net/http"
	"net/http/httptest"
	"path"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"dems"
	"dems/frontend/rest"
	"dems/internal/qrpicture"
	"dems/internal/qrpicture/qrencode"
	"dems/test/internal/harness"
)

// canvasCamera is a script that fakes a camera. It films the QR codes in inView, which stage draws on a canvas of 640 ×
// 480 pixels. The script also lists the page's web workers in workers.
//
//go:embed testdata/camera.js
var canvasCamera string

// These patterns match requests.
const (
	workerRequests  = `GET /console/bundle/decoder-\w+\.js`
	programRequests = `GET /console/bundle/decoder-\w+\.wasm`
	frameRequests   = `POST /v1/qr-scans`
)

// TestDoorCamera tests the door's own QR decoder in Chromium. That is a Go program, which is committed as WebAssembly
// and runs in a web worker. TestOtherEngines runs it in Firefox and WebKit.
func TestDoorCamera(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	for name, test := range map[string]func(*testing.T, *consoleProxy){
		"pictures":          testDecoderReadsPictures,
		"interruptions":     testCameraResumes,
		"memory":            testDecoderKeepsItsSize,
		"built-in decoders": testBuiltInDecoderIsTested,
		"failed downloads":  testDecoderIsDownloadedAgain,
		"failed worker":     testDecoderIsRestarted,
		"policy of a proxy": testDecoderIsForbidden,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, startConsoleProxy(t, browser, rest.Config{}))
		})
	}
}

// qrCodeOf returns the QR code of text. If text is a ticket code, the result is the one that its ticket shows.
func qrCodeOf(t *testing.T, text string) qrpicture.Rows {
	t.Helper()
	if code, _ := dems.ParseTicketCode(text); code.String() == text {
		return qrencode.Ticket(code)
	}
	rows, err := qrencode.Text(text)
	harness.MustSucceed(t, err)
	return rows
}

// rowsOf returns the QR codes of texts, as JavaScript for testdata/camera.js.
func rowsOf(t *testing.T, texts ...string) string {
	t.Helper()
	codes := []qrpicture.Rows{}
	for _, text := range texts {
		codes = append(codes, qrCodeOf(t, text))
	}
	list, _ := json.Marshal(codes) // it is plain data
	return string(list)
}

// count applies a fault to the requests that match a pattern, and counts them.
func (p *consoleProxy) count(pattern string, fault proxyFault) *atomic.Int32 {
	requests := new(atomic.Int32)
	p.on(pattern, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		requests.Add(1)
		fault(w, r, frontEnd)
	})
	return requests
}

// openCamera opens a door with a camera that films a canvas. builtIn is the JavaScript for its BarcodeDetector.
func (p *consoleProxy) openCamera(builtIn string) *window {
	p.t.Helper()
	w := p.openDoor(phoneWidth)
	evaluate[bool](w, canvasCamera+`; window.BarcodeDetector = `+builtIn+`; true`)
	w.click("Use the camera")
	return w
}

// admitsByCamera holds a valid ticket in front of that camera, and waits until the door counts inside guests in total.
func (w *window) admitsByCamera(code string, inside int) {
	w.t.Helper()
	w.runScript(`inView = ` + rowsOf(w.t, code))
	w.waitUntil(fmt.Sprintf(`document.querySelector('.turnout').innerText.startsWith('%d of ')`, inside))
}

// pictureTrial returns JavaScript that decodes pictures with the committed decoder, and then sets window.misread to a
// list of its mistakes. The page needs testdata/camera.js.
func (p *consoleProxy) pictureTrial() string {
	// The module's source looks for the decoder beside itself.
	p.on("GET /sources/", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if isDecoder, _ := path.Match("decoder-*", path.Base(r.URL.Path)); isDecoder {
			r.URL.Path = "/console/bundle/" + path.Base(r.URL.Path)
			frontEnd.ServeHTTP(w, r)
			return
		}
		serveSource(w, r, frontEnd)
	})

	pictures := ""
	add := func(degrees int, texts ...string) {
		want, _ := json.Marshal(append([]string{}, slices.Sorted(slices.Values(texts))...)) // it is plain data
		pictures += fmt.Sprintf("[%s, %d, %s],", rowsOf(p.t, texts...), degrees, want)
	}
	// Arbitrary codes, at angles all around the circle.
	for degrees := 0; degrees < 360; degrees += 35 {
		add(degrees, dems.TicketCode{byte(degrees), 7}.String())
	}
	add(0) // no code in the picture
	add(0, "Grüße, 世界")
	add(90, dems.TicketCode{1}.String(), dems.TicketCode{2}.String())

	return fmt.Sprintf(`delete window.BarcodeDetector, import(%q).then(async ({decoder}) => {
	  await decoder.prepare();
	  const mistakes = [];
	  for (const [codes, degrees, want] of [%s]) {
	    const got = (await decoder.find(stage(codes, degrees)))?.sort();
	    if (JSON.stringify(got) !== JSON.stringify(want)) {
	      mistakes.push('at ' + degrees + ' degrees, a decoder that is ' + decoder.state + ' reads ' + got + ', want ' + want);
	    }
	  }
	  return mistakes;
	}).catch((error) => [String(error)]).then((mistakes) => { window.misread = mistakes; }), true`,
		p.url+"/sources/door/decoder.js", pictures)
}

func testDecoderReadsPictures(t *testing.T, p *consoleProxy) {
	w := p.open(visitor, phoneWidth)
	evaluate[bool](w, canvasCamera+";"+p.pictureTrial())
	w.waitUntil(`window.misread !== undefined`)
	for _, mistake := range evaluate[[]string](w, `misread`) {
		t.Error(mistake)
	}
}

// testDecoderKeepsItsSize shows that Go collects garbage, although the program runs only while it is called.
func testDecoderKeepsItsSize(t *testing.T, p *consoleProxy) {
	const frames, limit = 200, 32 << 20 // each frame leaves more than 300 kB of garbage

	p.on("GET /gauge.js", answerWith(http.StatusOK, "text/javascript", `onmessage = async ({data}) => {
	  importScripts('console/bundle/' + data.workerName);
	  await start(await (await fetch('console/bundle/' + data.programName)).arrayBuffer());
	  let found = 0;
	  for (let decoded = 1; decoded <= data.frames; decoded++) {
	    found += find(data.picture).length;
	    postMessage({decoded, found, bytes: program.memory.buffer.byteLength});
	  }
	};`))
	w := p.open(visitor, phoneWidth)
	// A worker decodes the central square of one frame many times, and reports the size of its memory.
	w.runScript(canvasCamera + fmt.Sprintf(`; import('./sources/door/decoderfiles.js').then((names) => {
	  const picture = stage(%s).getContext('2d').getImageData(80, 0, 480, 480);
	  const gauge = new Worker('gauge.js');
	  gauge.onmessage = ({data}) => { window.gauged = data; };
	  gauge.postMessage({...names, picture, frames: %d});
	})`, rowsOf(t, dems.TicketCode{1}.String()), frames))

	// All frames together can take a busy machine longer than one wait allows.
	const framesPerWait = 20
	for decoded := framesPerWait; decoded <= frames; decoded += framesPerWait {
		w.waitUntil(fmt.Sprintf(`window.gauged?.decoded >= %d`, decoded))
	}
	if got := evaluate[struct{ Found, Bytes int }](w, `gauged`); got.Found != frames || got.Bytes > limit {
		t.Errorf("the decoder has read %d frames and has %d bytes, want %d and at most %d", got.Found, got.Bytes, frames, limit)
	}
}

// testBuiltInDecoderIsTested breaks the browser's decoder in several ways. testPageDoorWithCamera has one that works.
func testBuiltInDecoderIsTested(t *testing.T, p *consoleProxy) {
	// The door first tries a decoder on a sample that reads "DEMS". This one passes that check, and fails afterwards.
	const failsOnFrames = `picture instanceof HTMLVideoElement ? Promise.reject(new Error()) : [{rawValue: 'DEMS'}]`
	broken := []string{
		`class { constructor() { throw new TypeError(); } }`,
		`class { async detect() { return []; } }`,
		`class { detect() { return new Promise(() => {}); } }`,
		`class { async detect(picture) { return ` + failsOnFrames + `; } }`,
	}
	codes := p.stageDoorTickets(len(broken))
	p.on(frameRequests, dropConnection) // so that the server can't decode the frames instead

	for i, builtIn := range broken {
		t.Log(builtIn)
		w := p.openCamera(builtIn)
		w.admitsByCamera(codes[i], i+1)
		w.click("Turn off the camera")
	}
}

// testDecoderIsDownloadedAgain fails the download of the worker, then that of the program, and then delivers HTML in
// place of the program. The server decodes the frames until a download succeeds.
func testDecoderIsDownloadedAgain(t *testing.T, p *consoleProxy) {
	codes := p.stageDoorTickets(2)
	lostWorkers, lostPrograms := p.count(workerRequests, dropConnection), p.count(programRequests, dropConnection)
	w := p.openCamera("undefined")
	w.admitsByCamera(codes[0], 1)
	awaitRequest(t, lostWorkers)
	p.on(workerRequests, passOn)
	awaitRequest(t, lostPrograms)

	// The browser may keep this response, as it would keep the real one.
	damaged := p.count(programRequests, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
		answerHTML(http.StatusOK)(w, r, frontEnd)
	})
	awaitRequest(t, damaged)

	p.on(frameRequests, dropConnection)
	w.shows("Cannot read QR codes")
	p.on(programRequests, passOn)
	w.admitsByCamera(codes[1], 2)
}

func awaitRequest(t *testing.T, requests *atomic.Int32) {
	t.Helper()
	harness.Eventually(t, windowDeadline, "a request", func() error {
		if requests.Load() == 0 {
			return errors.New("there is none")
		}
		return nil
	})
}

// testDecoderIsRestarted expects one worker however often the camera is used, and another one only if that fails.
func testDecoderIsRestarted(_ *testing.T, p *consoleProxy) {
	codes := p.stageDoorTickets(3)
	p.on(frameRequests, dropConnection)
	w := p.openCamera("undefined")
	w.admitsByCamera(codes[0], 1)
	w.click("Turn off the camera")
	w.click("Use the camera")
	w.admitsByCamera(codes[1], 2)
	w.waitUntil(`workers.length === 1`)

	w.runScript(`workers[0].postMessage(null)`) // it throws, as it does if the program crashes
	w.waitUntil(`workers.length === 2`)
	w.admitsByCamera(codes[2], 3)
}

// forbidWebAssembly acts as a proxy that sets its own content security policy.
func forbidWebAssembly(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
	response := httptest.NewRecorder()
	frontEnd.ServeHTTP(response, r)
	response.Header().Set("Content-Security-Policy", "default-src 'self'")
	forward(w, response)
}

// testDecoderIsForbidden has the server read the frames, and downloads nothing that can't run.
func testDecoderIsForbidden(t *testing.T, p *consoleProxy) {
	codes := p.stageDoorTickets(1)
	p.on(workerRequests, forbidWebAssembly)
	downloads := p.count(programRequests, passOn)

	w := p.openCamera("undefined")
	w.admitsByCamera(codes[0], 1)
	if downloads.Load() > 0 {
		t.Error("the door has downloaded a decoder that it can't run")
	}
}

func testDoorWithForbiddenDecoder(_ *testing.T, v *venue) {
	v.stageDoorTickets(1)
	v.setNetwork(onlyFor("/decoder-", forbidWebAssembly))
	w := v.openDoor(phoneWidth)
	w.showsIn(".ready [role=alert]", "can’t run the QR decoder")
}

// TestCameraAfterOfflineReload uses Chromium's fake camera for the first time after a reload without a network.
func TestCameraAfterOfflineReload(t *testing.T) {
	t.Parallel()
	camera := &night{t: t, video: filepath.Join(t.TempDir(), "camera.y4m")}
	camera.film(image.White)
	browser := startBrowser(t, chromedp.Flag("use-file-for-fake-video-capture", camera.video))
	v := startVenue(t, startConsoleProxy(t, browser, rest.Config{}))
	camera.film(qrCodeOf(t, v.stageDoorTickets(1)[0]).Image(9)) // pixels per module

	v.setNetwork(onlyFor(".wasm", dropConnection))
	w := v.prepare("TORD:gate-1", phoneWidth)
	w.addScript(`delete window.BarcodeDetector`)
	w.do(chromedp.Navigate(v.url + "/"))
	w.clickOn("[data-do=choose]")
	w.showsIn(".ready [role=alert]", "QR decoder has not been downloaded")
	w.auditDoor("no-decoder")
	v.setNetwork(passOn)
	w.shows(doorIsReady)

	// After this, only the service worker has the files.
	_, err := chromedp.Call(w.page, network.ClearBrowserCache, cdp.Empty{})
	harness.MustSucceed(t, err)

	v.setNetwork(dropConnection)
	w.reloadDoor()
	w.shows(doorIsReady)
	w.click("Use the camera")
	w.showsScanResult("Admit")

	v.setNetwork(passOn)
	w.shows("1 of 1 inside")
}

// decodePictures runs the decoder in Firefox or WebKit, alone and then in the open door, where the server reads no frame.
func (e engine) decodePictures(p *consoleProxy) {
	e.must("ExecuteScript", object{"script": canvasCamera + ";" + p.pictureTrial(), "args": []any{}})
	if mistakes := string(e.waitUntil(`window.misread`)); mistakes != "[]" {
		e.t.Error(mistakes)
	}

	p.on(frameRequests, dropConnection)
	e.waitUntil(`window.inView = ` + rowsOf(e.t, p.codesOf(p.customerNamed("lee"))[0]))
	e.clickByScript("[data-do=camera]")
	e.shows("Already checked in")
}
