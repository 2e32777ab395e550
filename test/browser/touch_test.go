//go:build linux

package browser

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems"
	"dems/test/internal/harness"
)

// point is on the screen, in pixels.
type point struct{ X, Y float64 }

func (p point) plus(x, y float64) point { return point{p.X + x, p.Y + y} }

// How many pixels an element may be from where a gesture should have taken it.
const (
	mouseTolerance = 2
	pinchTolerance = 3
	slideTolerance = 25 // a browser starts to scroll only after a finger has moved some way
)

// The theatre's categories have UUIDs as their names, as in plans from the ticket shop pretix.
const frontStalls, rearStalls = "5082ad2a-9bde-4c1e-8a55-0c7d2f6b1e01", "5082ad2a-9bde-4c1e-8a55-0c7d2f6b1e02"

// theatre returns a seating plan as JSON. It has 30 curved rows of 40 seats: A to T in the stalls, and 1 to 10 on a
// terrace.
func theatre() string {
	var rows []dems.PlanRow
	drawing := dems.Drawing{
		Shapes: []dems.Shape{
			{Kind: "rectangle", At: dems.Point{0, -170}, Width: 560, Height: 110, Color: "#888888"},
			{Kind: "text", At: dems.Point{-480, -170}, Height: 44, Text: "Exit"},
			{Kind: "text", At: dems.Point{0, -170}, Height: 44, Text: "Stage"},
		},
		Categories: map[string]dems.CategoryStyle{
			frontStalls: {Label: "Front stalls", Color: "#d36060"}, rearStalls: {Label: "Rear <b>stalls", Color: "#5f9cd4"},
		},
	}
	for y := range 30 {
		row := dems.PlanRow{Section: "Stalls", Row: string(rune('A' + y)), Category: frontStalls, Places: "1-10 | 11-30 | 31-40"}
		if y >= 20 {
			row.Section, row.Row, row.Category = "Terrace", fmt.Sprint(y-19), rearStalls
		}
		rows = append(rows, row)
		for place := range 40 {
			const seatWidth, rowDepth, terraceGap = 25, 32, 40
			const middle = 20.5 // of the columns 0 to 41, which are 40 seats and 2 aisles
			aislesToTheLeft := (place + 10) / 20
			x := seatWidth * (float64(place+aislesToTheLeft) - middle)
			depth := float64(rowDepth*y + terraceGap*(y/20))
			curve := math.Pow(x/60, 2) // bends the ends of a row towards the stage
			drawing.Positions = append(drawing.Positions, dems.Point{int32(x), int32(depth - curve)})
		}
	}

	body, _ := json.Marshal(map[string]any{"name": "Theatre", "rows": rows, "drawing": drawing}) // it is plain data
	return string(body)
}

// emulateTouchPhone makes the window a phone with a touch screen.
func (w *window) emulateTouchPhone() {
	w.t.Helper()
	w.do(chromedp.EmulateViewport(phoneWidth, 740, chromedp.EmulateMobile, chromedp.EmulateTouch, chromedp.EmulateScale(2)))
}

// middleOf waits until an element has come to rest, and returns its middle.
func (w *window) middleOf(element string) point {
	w.t.Helper()
	w.waitUntil(`((element) => {
	  const {x, y, width, height} = element.getBoundingClientRect();
	  const middle = {X: x + width / 2, Y: y + height / 2};
	  if (JSON.stringify(middle) !== JSON.stringify(window.middle)) {
	    Object.assign(window, {middle, isResting: false});
	    requestAnimationFrame(() => requestAnimationFrame(() => { window.isResting = true; }));
	  }
	  return isResting;
	})(` + element + `)`)
	return evaluate[point](w, `[middle, window.middle = undefined][0]`) // returns it, and resets it for the next call
}

// slide moves one finger along each of ways, from its first point to its second. The fingers rest before they are
// lifted, so that the page doesn't keep scrolling.
func (w *window) slide(ways ...[2]point) {
	w.t.Helper()
	const steps, rests = 8, 8
	for step := range steps + rests + 1 {
		touch := input.DispatchTouchEventParams{Type: "touchMove"}
		if step == 0 {
			touch.Type = "touchStart"
		}

		// A resting finger trembles by a quarter of a pixel, so that each event is still a move.
		share, tremor := float64(min(step, steps))/steps, float64(step%2)/4
		for finger, way := range ways {
			touch.TouchPoints = append(touch.TouchPoints, &input.TouchPoint{
				ID: new(float64(finger)), X: way[0].X + share*(way[1].X-way[0].X) + tremor, Y: way[0].Y + share*(way[1].Y-way[0].Y),
			})
		}
		w.touch(touch)
	}
	time.Sleep(100 * time.Millisecond) // events that come late and together could pass for a quick move
	w.touch(input.DispatchTouchEventParams{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}})
}

func (w *window) touch(event input.DispatchTouchEventParams) {
	w.t.Helper()
	_, err := chromedp.Call(w.page, input.DispatchTouchEvent, event)
	harness.MustSucceed(w.t, err)
}

// pinch changes the distance between two fingers around a point, in pixels.
func (w *window) pinch(at point, from, to float64) {
	w.t.Helper()
	w.slide([2]point{at.plus(-from/2, 0), at.plus(-to/2, 0)}, [2]point{at.plus(from/2, 0), at.plus(to/2, 0)})
}

// tap scrolls to the first element that matches a selector, and taps it.
func (w *window) tap(selector string) {
	w.t.Helper()
	w.tapAt(evaluate[point](w, fmt.Sprintf(`(({x, y}) => ({X: x, Y: y}))(%s(document.querySelector(%q)))`, aimAtElement, selector)))
}

// tapInPlace taps an element where it is, and fails if it is out of sight.
func (w *window) tapInPlace(element string) {
	w.t.Helper()
	at := w.middleOf(element)
	w.retryScript(aimAtElement + "(" + element + ")")
	w.tapAt(at)
}

// tapAt taps the element that was last passed to aimAtElement. A slow browser may take that for a long press, so it
// retries.
func (w *window) tapAt(at point) {
	w.t.Helper()
	harness.Eventually(w.t, windowDeadline, "a tap", func() error {
		w.touch(input.DispatchTouchEventParams{Type: "touchStart", TouchPoints: []*input.TouchPoint{{X: at.X, Y: at.Y}}})
		w.touch(input.DispatchTouchEventParams{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}})

		// The browser handles input in order, so the tap is over once this key has arrived.
		w.typeKeys(kb.Shift)
		if w.hasMissed() {
			return errors.New("it has no effect")
		}
		return nil
	})
}

// dragMouse moves the mouse with its button down.
func (w *window) dragMouse(from, to point) {
	w.t.Helper()
	for _, event := range []input.DispatchMouseEventParams{
		{Type: "mousePressed", X: from.X, Y: from.Y, Buttons: 1},
		{Type: "mouseMoved", X: (from.X + to.X) / 2, Y: (from.Y + to.Y) / 2, Buttons: 1},
		{Type: "mouseMoved", X: to.X, Y: to.Y, Buttons: 1},
		{Type: "mouseReleased", X: to.X, Y: to.Y},
	} {
		event.Button, event.ClickCount = "left", 1
		_, err := chromedp.Call(w.page, input.DispatchMouseEvent, event)
		harness.MustSucceed(w.t, err)
	}
}

// expectAt checks that an element has come to a point, within some pixels.
func (w *window) expectAt(element string, want point, tolerance float64) {
	w.t.Helper()
	if got := w.middleOf(element); math.Hypot(got.X-want.X, got.Y-want.Y) > tolerance {
		w.t.Errorf("%s is at %v, want %v", element, got, want)
	}
}

// expectRowName checks that the edge of the map names a row at the height of one of its places.
func (w *window) expectRowName(root, name, place string) {
	w.t.Helper()
	w.waitUntil(fmt.Sprintf(`((tag, place) => Math.abs(tag.y + tag.height / 2 - place.y - place.height / 2) < place.height / 2)(
	  [...%s.querySelectorAll('.edges > *')].find((tag) => tag.innerText === %q).getBoundingClientRect(),
	  %s.getBoundingClientRect())`, root, name, place))
}
