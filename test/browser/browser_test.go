//go:build linux

package browser

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/test/internal/harness"
)

// windowDeadline bounds each step in a page.
const windowDeadline = time.Minute

// audit is a script that lists the accessibility faults of the page: text that is hard to read, and controls that
// cannot be reached or have no name.
//
//go:embed testdata/audit.js
var audit string

// focused returns the name of the element that has the focus, and a fault if the focus is not
// visible.
const focused = `(() => {
  const element = document.activeElement;
  const frame = element.closest('label') ?? element;
  const plain = [element, frame].every((part) => getComputedStyle(part).outlineStyle === 'none');
  const {left, right, top, bottom} = frame.getBoundingClientRect();
  const above = document.elementFromPoint((left + right) / 2, (top + bottom) / 2);
  return {
    name: element.computedName,
    fault: element.matches('body, [type=date]') ? '' : plain ? 'the focus cannot be seen' : // the browser marks parts of a date
      frame.contains(above) || above?.contains(frame) ? '' : 'something covers it',
  };
})()`

// unusedFeatures are the features of Chromium that the tests disable. chromedp disables the first two by default. The
// others start extra processes for every window, to render the address bar or to keep a spare renderer.
const unusedFeatures = "Translate,BlinkGenPropertyTrees,WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup," +
	"PreloadTopChromeWebUI,InitialWebUI,SpareRendererForSitePerProcess"

// startBrowser starts Chromium's headless shell, or the whole browser if the shell isn't installed. The shell has the same
// engine, but needs less processor time to open a window. It ends with the test.
//
// It must not run beside the tests with containers: Chromium aborts requests when a network interface comes or goes.
func startBrowser(t *testing.T, more ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	// The command on PATH is a script that doesn't pass signals on, so the browser would outlive a killed test.
	const shell = "/usr/lib/chromium/chromium-headless-shell"
	if _, err := exec.LookPath(shell); err != nil {
		return startChromium(t, "chromium", more...)
	}
	return startChromium(t, shell, more...)
}

// startChromium is like startBrowser, but runs the program with the given name.
func startChromium(t *testing.T, name string, more ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	program, err := exec.LookPath(name)
	if err != nil {
		t.Skip("there is no browser; install Debian's package chromium")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.NoSandbox,
		chromedp.IgnoreCertErrors, chromedp.Flag("enable-blink-features", "ComputedAccessibilityInfo"),
		chromedp.Flag("use-fake-device-for-media-stream", true), chromedp.Flag("use-fake-ui-for-media-stream", true),
		chromedp.Flag("disable-features", unusedFeatures))
	allocator, stop := chromedp.NewExecAllocator(context.Background(), append(options, more...)...)
	t.Cleanup(stop)
	browser, _ := chromedp.NewContext(allocator)
	t.Cleanup(func() { _ = chromedp.Cancel(browser) }) // waits for its end
	if err := chromedp.Do(browser); err != nil {
		t.Fatal(err)
	}
	return browser
}

// window is one browser window with the console. It shares nothing with other windows. The test
// fails if the page has a script error, breaks its own content policy or sends a request to another
// host.
type window struct {
	t    *testing.T
	page context.Context

	expectsFaults  bool         // the test has added faulty files to the page
	leaveQuestions atomic.Int32 // how often the browser has asked before leaving a page; the answer is always yes

	mu     sync.Mutex
	hosts  []string // that may get requests
	faults []string
}

// openWindow opens url in a new window. The page may also send requests to the hosts in others.
func openWindow(t *testing.T, browser context.Context, url string, width int64, others ...string) *window {
	t.Helper()
	w := blankWindow(t, browser, append(others, url))
	w.do(chromedp.EmulateViewport(width, 1000), chromedp.Navigate(url))
	return w
}

// blankWindow opens a window without a page. Its pages may send requests to the hosts.
func blankWindow(t *testing.T, browser context.Context, hosts []string) *window {
	t.Helper()
	w := &window{t: t, hosts: hosts}
	w.page, _ = chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	if err := chromedp.Listen(w.page, w.watch); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.close)
	w.addScript(quickPolls)
	w.setZone("UTC")
	return w
}

// setZone puts the window's device into a time zone.
func (w *window) setZone(name string) {
	w.t.Helper()
	if _, err := chromedp.Call(w.page, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: name}); err != nil {
		w.t.Fatal(err)
	}
}

// quickPolls is a script that makes the console poll faster, unless a test sets window.keepsPace. It defines pollNow.
//
//go:embed testdata/polls.js
var quickPolls string

// pollPatience is how long a condition may stay false before the page is made to poll. A page usually shows the effect
// of a click sooner, and then needs no poll.
const pollPatience = 150 * time.Millisecond

// eventually calls condition until it returns nil. Meanwhile it makes the page poll, so that the test doesn't have to wait
// for the page's timers.
func (w *window) eventually(what string, condition func(context.Context) error) {
	w.t.Helper()
	polled := time.Now()
	harness.Eventually(w.t, windowDeadline, what, func() error {
		ctx, cancel := context.WithTimeout(w.page, windowDeadline)
		defer cancel()

		err := condition(ctx)
		if err != nil && time.Since(polled) >= pollPatience {
			_, _ = chromedp.Run(ctx, chromedp.Evaluate[bool](`pollNow(), true`)) // fails while a page is loading
			polled = time.Now()
		}
		return err
	})
}

// addScript runs a script before each page that the window loads from now on.
func (w *window) addScript(source string) {
	w.t.Helper()
	script := page.AddScriptToEvaluateOnNewDocumentParams{Source: source}
	if _, err := chromedp.Call(w.page, page.AddScriptToEvaluateOnNewDocument, script); err != nil {
		w.t.Fatal(err)
	}
}

// watch gets every event of the page, and records the page's faults. It must not block.
func (w *window) watch(event any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		own := slices.ContainsFunc(w.hosts, func(host string) bool { return strings.HasPrefix(e.Request.URL, host+"/") })
		if !own && !strings.HasPrefix(e.Request.URL, "data:") && !strings.HasPrefix(e.Request.URL, "blob:") {
			w.faults = append(w.faults, "it asks "+e.Request.URL)
		}
	case *network.EventLoadingFailed:
		if e.Type == network.ResourceTypeScript && !e.Canceled {
			w.faults = append(w.faults, "a module is not loaded: "+e.ErrorText)
		}
	case *page.EventJavascriptDialogOpening:
		if e.Type == page.DialogTypeBeforeunload {
			w.leaveQuestions.Add(1)
			go func() { // if this fails, so does the navigation that waits for it
				_, _ = chromedp.Call(w.page, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{Accept: true})
			}()
		}
	case *runtime.EventExceptionThrown:
		w.faults = append(w.faults, e.ExceptionDetails.Text+" "+e.ExceptionDetails.Exception.Description)
	case *log.EventEntryAdded:
		// Chromium also logs failed requests as errors, but many tests cause those on purpose.
		isFailedRequest := e.Entry.Source == log.EntrySourceNetwork || strings.Contains(e.Entry.Text, "CORS policy")
		if e.Entry.Level == log.EntryLevelError && !isFailedRequest {
			w.faults = append(w.faults, e.Entry.Text)
		}
	}
}

func (w *window) close() {
	if w.t.Failed() {
		w.t.Logf("the page shows:\n%.3000s", evaluate[string](w, `document.body.innerText`))
	}
	_ = chromedp.Cancel(w.page)
	if w.expectsFaults {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, fault := range slices.Compact(w.faults) {
		w.t.Errorf("the page is faulty: %s", fault)
	}
}

// do runs steps in the window.
func (w *window) do(steps ...chromedp.Action[chromedp.Void]) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.page, windowDeadline)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		w.t.Fatal(err)
	}
}

// evaluate returns the value of a JavaScript expression. In a script, an element's id is also a global variable:
// buyer.value is the text in the field #buyer.
func evaluate[T any](w *window, expression string) T {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.page, windowDeadline)
	defer cancel()
	value, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		w.t.Fatalf("%.200s: %v", expression, err)
	}
	return value
}

// runScript evaluates a JavaScript expression for its side effects. It doesn't wait for a promise.
func (w *window) runScript(expression string) {
	w.t.Helper()
	evaluate[bool](w, expression+", true") // the expression's own value may not be serialisable
}

// retryScript is runScript, but tries again while the expression throws, as it does if an element isn't there yet.
func (w *window) retryScript(expression string) {
	w.t.Helper()
	w.waitUntil(expression + ", true")
}

// waitUntil waits until a JavaScript expression is true. The page may still be loading.
func (w *window) waitUntil(expression string) {
	w.t.Helper()
	w.eventually(expression, func(ctx context.Context) error {
		holds, err := chromedp.Run(ctx, chromedp.Evaluate[bool](expression))
		if err == nil && !holds {
			err = errors.New("it is false")
		}
		return err
	})
}

// shows waits until the page has a text.
func (w *window) shows(text string) {
	w.t.Helper()
	w.waitUntil(fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
}

// click presses the button or link with a name.
func (w *window) click(name string) {
	w.t.Helper()
	const control = `//*[self::button or self::a or self::label][not(@aria-disabled or @disabled)]`
	path := control + fmt.Sprintf(`[@aria-label=%[1]q or normalize-space()=%[1]q]`, name)
	w.clickAt(fmt.Sprintf(`document.evaluate(%q, document).iterateNext()`, path))
}

// aimAtElement is a JavaScript function that scrolls to an element and returns its middle. The next click has an effect only if
// it hits that element, and window.missed is true until it has.
const aimAtElement = `((element) => {
  if (!element?.checkVisibility()) {
    throw new Error('it is not shown');
  }
  element.scrollIntoViewIfNeeded();

  window.missed = true;
  window.guard?.abort();
  window.guard = new AbortController();
  addEventListener('click', (event) => {
    missed = !event.composedPath().includes(element) || element.hasAttribute('aria-disabled');
    if (missed) {
      event.preventDefault();
      event.stopPropagation();
    }
  }, {capture: true, once: true, signal: guard.signal});

  const [{x, y, width, height}] = element.getClientRects();
  return {x: x + width / 2, y: y + height / 2};
})`

// clickAt clicks the element that an expression returns. It aims again if the page has moved under the pointer.
func (w *window) clickAt(element string) {
	w.t.Helper()
	w.eventually("a click at "+element, func(ctx context.Context) error {
		at, err := chromedp.Run(ctx, chromedp.Evaluate[struct{ X, Y float64 }](aimAtElement+"("+element+")"))
		if err != nil {
			return err
		}
		w.do(chromedp.MouseClickXY(at.X, at.Y))

		if w.hasMissed() {
			return errors.New("it has missed")
		}
		return nil
	})
}

// hasMissed reports whether no click has hit the element that was last passed to aimAtElement.
func (w *window) hasMissed() bool {
	ctx, cancel := context.WithTimeout(w.page, windowDeadline)
	defer cancel()

	// A hit may lead to another page, which has no such variable, or cannot be asked yet.
	missed, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`window.missed === true`))
	return err == nil && missed
}

// lacks checks that the page does not have a text now.
func (w *window) lacks(text string) {
	w.t.Helper()
	if evaluate[bool](w, fmt.Sprintf(`document.body.innerText.includes(%q)`, text)) {
		w.t.Errorf("the page says %q", text)
	}
}

// mentionsNoFlags checks that the page names no command-line flag, which would be of no use in a browser.
func (w *window) mentionsNoFlags() {
	w.t.Helper()
	w.lacks("--")
}

// has waits until a number of elements match a selector.
func (w *window) has(number int, selector string) {
	w.t.Helper()
	w.waitUntil(fmt.Sprintf(`document.querySelectorAll(%q).length === %d`, selector, number))
}

// hasOnScreen waits until the first element that matches a selector can be seen without scrolling.
func (w *window) hasOnScreen(selector string) {
	w.t.Helper()
	w.waitUntil(fmt.Sprintf(`((element) => {
	  const {x, y, width, height} = element.getBoundingClientRect();
	  return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
	})(document.querySelector(%q))`, selector))
}

// fill sets the value of a field.
func (w *window) fill(selector, value string) {
	w.t.Helper()
	w.do(chromedp.SetValue(chromedp.CSS(selector), value))
}

// doubleClick clicks an element, and then whatever is in its place.
func (w *window) doubleClick(selector string) {
	w.t.Helper()
	w.has(1, selector)
	at := evaluate[struct{ X, Y float64 }](w, fmt.Sprintf(`((element) => {
	  element.scrollIntoView({block: 'center'});
	  const {x, y, width, height} = element.getBoundingClientRect();
	  return {x: x + width / 2, y: y + height / 2};
	})(document.querySelector(%q))`, selector))
	w.do(chromedp.MouseClickXY(at.X, at.Y), chromedp.MouseClickXY(at.X, at.Y, chromedp.ClickCount(2)))
}

// tabTo presses Tab until the control with a name has the focus. The control may appear later. Each
// focus on the way must be visible.
func (w *window) tabTo(name string) {
	w.t.Helper()
	for begin := time.Now(); time.Since(begin) < windowDeadline; {
		if w.tab() == name {
			return
		}
	}
	w.t.Fatalf("the key Tab never leads to %s", name)
}

// tab presses Tab once, checks that the focus is visible, and returns the name of the control that has it.
func (w *window) tab() string {
	w.t.Helper()
	w.do(chromedp.KeyEvent(kb.Tab))
	focus := evaluate[struct{ Name, Fault string }](w, focused)
	if focus.Fault != "" {
		w.t.Errorf("%s: %s", focus.Name, focus.Fault)
	}
	return focus.Name
}

// press finds a control with the key Tab and presses it with Enter.
func (w *window) press(name string) {
	w.t.Helper()
	w.tabTo(name)
	w.waitUntil(`!document.activeElement.hasAttribute('aria-disabled')`)
	w.do(chromedp.KeyEvent(kb.Enter))
}

// screenshot returns what the window shows, as PNG.
func (w *window) screenshot() []byte {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.page, windowDeadline)
	defer cancel()
	picture, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err != nil {
		w.t.Fatal(err)
	}
	return picture
}

// resize changes the width and the color scheme of the window.
func (w *window) resize(width int64, scheme string) {
	w.t.Helper()
	w.do(chromedp.EmulateViewport(width, 1000))
	features := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"}}
	if _, err := chromedp.Call(w.page, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: features}); err != nil {
		w.t.Fatal(err)
	}
}

// aroundToday returns the dates of an event that a door lists by the real clock, whatever its city's time zone, and even if
// midnight passes.
func aroundToday() (yesterday, tomorrow string) {
	now := time.Now().UTC()
	return now.AddDate(0, 0, -1).Format(time.DateOnly), now.AddDate(0, 0, 1).Format(time.DateOnly)
}
