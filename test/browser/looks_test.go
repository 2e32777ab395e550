//go:build linux

package browser

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// The widths of a phone and of a desk, in pixels.
const phone, desk = 380, 1400

// allWidths has one for each layout of the page.
var allWidths = []int64{phone, 700, 1024, 1600}

// pictures names a folder that gets a picture of every inspected view. It is empty for none.
var pictures = os.Getenv("DEMS_PICTURES")

// manual names the folder of the manual, if its pictures are to be taken again.
var manual = os.Getenv("DEMS_SCREENSHOT")

// illustrate takes a picture for the manual, of the top of the page in a window of some size.
func (w *window) illustrate(file string, width, height int64) {
	w.t.Helper()
	if manual == "" {
		return
	}

	before := evaluate[int64](w, `innerWidth`)
	w.resize(width, "light")
	w.do(chromedp.EmulateViewport(width, height))
	w.until(`scrollTo(0, 0), true`)
	w.awaitFrames()
	if err := os.WriteFile(filepath.Join(manual, file), w.screenshot(), 0o644); err != nil {
		w.t.Fatal(err)
	}
	w.resize(before, "light")
}

// awaitFrames waits until the page has been drawn as it is now.
func (w *window) awaitFrames() {
	w.t.Helper()
	w.until(`window.isDrawn = false, requestAnimationFrame(() => requestAnimationFrame(() => { isDrawn = true; })), true`)
	w.until(`isDrawn`)
}

// inspectLooks inspects a view with an element on the screen, at some widths or else on a phone and a desk. Dark and
// light take turns, and the last is light. For pictures, each width gets both, and the view is printed too.
func (w *window) inspectLooks(view, selector string, widths ...int64) {
	w.t.Helper()
	if len(widths) == 0 {
		widths = []int64{phone, desk}
	}
	if pictures != "" {
		w.onPaper()
		w.savePicture(view + "-print")
	}

	for i, width := range widths {
		for turn, scheme := range []string{"dark", "light"} {
			if pictures != "" || turn == (len(widths)-i)%2 {
				w.resize(width, scheme)
				w.scrollTo(selector)
				w.inspect(view + "-" + scheme)
			}
		}
	}
}

// inspect audits the view as it is shown, and saves its picture.
func (w *window) inspect(view string) {
	w.t.Helper()
	// A new page has its elements before its styles. Those of the console come with its script.
	w.until(`!document.querySelector('main.view') || document.adoptedStyleSheets.length > 0`)
	w.until(`[...document.querySelectorAll('link[rel=stylesheet]')].every(({sheet}) => sheet !== null)`)
	// The header and the notices can appear while the script for staff, which draws the view, is still loading.
	w.until(`document.querySelector('h1') !== null`)
	if evaluate[bool](w, `document.querySelector('.floor') !== null`) {
		w.awaitFrames() // a map fits itself to a new width only then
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
	if pictures == "" {
		return
	}
	if err := os.WriteFile(filepath.Join(pictures, name+".png"), w.screenshot(), 0o644); err != nil {
		w.t.Fatal(err)
	}
}

// onPaper shows the page as a dark browser prints it, until the next resize.
func (w *window) onPaper() {
	w.t.Helper()
	w.do(chromedp.EmulateViewport(720, 1000))

	dark := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}}
	media := emulation.SetEmulatedMediaParams{Media: "print", Features: dark}
	if _, err := chromedp.Call(w.page, emulation.SetEmulatedMedia, media); err != nil {
		w.t.Fatal(err)
	}
}
