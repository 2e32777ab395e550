//go:build linux

package browser

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// The widths of a phone and of a desktop screen, in pixels.
const phoneWidth, desktopWidth = 380, 1400

// allWidths has one width for each of the page's responsive layouts.
var allWidths = []int64{phoneWidth, 700, 1024, 1600}

// screenshotDir is the directory that gets a screenshot of every audited view. If it is empty, none are taken.
var screenshotDir = os.Getenv("DEMS_PICTURES")

// manualDir is the directory of the manual if its screenshots are to be taken again, and otherwise empty.
var manualDir = os.Getenv("DEMS_SCREENSHOT")

// screenshotForManual takes a picture for the manual, of the top of the page in a window of some size.
func (w *window) screenshotForManual(file string, width, height int64) {
	w.t.Helper()
	if manualDir == "" {
		return
	}

	before := evaluate[int64](w, `innerWidth`)
	w.resize(width, "light")
	w.do(chromedp.EmulateViewport(width, height))
	w.retryScript(`scrollTo(0, 0)`)
	w.awaitFrames()
	if err := os.WriteFile(filepath.Join(manualDir, file), w.screenshot(), 0o644); err != nil {
		w.t.Fatal(err)
	}
	w.resize(before, "light")
}

// awaitFrames waits until the page has been drawn as it is now. An animation frame's callback runs before that frame is
// painted, so it waits for two.
func (w *window) awaitFrames() {
	w.t.Helper()
	w.retryScript(`window.isDrawn = false, requestAnimationFrame(() => requestAnimationFrame(() => { isDrawn = true; }))`)
	w.waitUntil(`isDrawn`)
}

// auditLayouts scrolls to selector and audits the page at each of widths, by default those of a phone and a desktop. To
// save time, the widths alternate between the dark and the light scheme, ending with light. If screenshots are saved,
// each width gets both schemes, and the print layout is saved too.
func (w *window) auditLayouts(view, selector string, widths ...int64) {
	w.t.Helper()
	if len(widths) == 0 {
		widths = []int64{phoneWidth, desktopWidth}
	}
	if screenshotDir != "" {
		w.emulatePrint()
		w.savePicture(view + "-print")
	}

	for i, width := range widths {
		schemeOfWidth := (len(widths) - i) % 2 // 1, or light, for the last width
		for turn, scheme := range []string{"dark", "light"} {
			if screenshotDir != "" || turn == schemeOfWidth {
				w.resize(width, scheme)
				w.scrollTo(selector)
				w.auditView(view + "-" + scheme)
			}
		}
	}
}

// auditView checks the page for the faults that testdata/audit.js finds. view is a name for failures and screenshots.
func (w *window) auditView(view string) {
	w.t.Helper()
	// A new page has its elements before its styles. Those of the console come with its script.
	w.waitUntil(`!document.querySelector('main.view') || document.adoptedStyleSheets.length > 0`)
	w.waitUntil(`[...document.querySelectorAll('link[rel=stylesheet]')].every(({sheet}) => sheet !== null)`)
	// The header and the notices can appear while the script for staff, which draws the view, is still loading.
	w.waitUntil(`document.querySelector('h1') !== null`)
	if evaluate[bool](w, `document.querySelector('.floor') !== null`) {
		w.awaitFrames() // a seat map adapts to a new width only in the next frame
	}

	name := fmt.Sprintf("%s-%d", view, evaluate[int](w, `innerWidth`))
	faults := evaluate[[]string](w, audit)
	if len(faults) > 0 {
		w.t.Errorf("%s has %d faults: %q", name, len(faults), faults[:min(len(faults), 5)])
	}

	w.savePicture(name)
}

func (w *window) savePicture(name string) {
	w.t.Helper()
	if screenshotDir == "" {
		return
	}
	if err := os.WriteFile(filepath.Join(screenshotDir, name+".png"), w.screenshot(), 0o644); err != nil {
		w.t.Fatal(err)
	}
}

// emulatePrint shows the page as a dark browser prints it, until the next resize.
func (w *window) emulatePrint() {
	w.t.Helper()
	w.do(chromedp.EmulateViewport(720, 1000)) // about the printable area of a sheet

	dark := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}}
	media := emulation.SetEmulatedMediaParams{Media: "print", Features: dark}
	if _, err := chromedp.Call(w.page, emulation.SetEmulatedMedia, media); err != nil {
		w.t.Fatal(err)
	}
}
