//go:build linux

package reliability

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/test/internal/harness"
)

const (
	phoneWidth, phoneHeight = 380, 660        // in CSS pixels
	phoneDeadline           = 2 * time.Minute // for each step
)

// phone is a small browser with its own storage. Package browser tests the pages in detail.
type phone struct {
	t    *testing.T
	page context.Context
}

// withPhone opens link on a new phone, for which the domain points to server, and turns the phone off after use.
// Don't add a machine meanwhile, because Chromium aborts its requests when a network interface appears.
func withPhone(server *debian, link string, use func(phone)) {
	t := server.t
	program, err := exec.LookPath("chromium")
	harness.MustSucceed(t, err)

	allocator, stop := chromedp.NewExecAllocator(t.Context(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(program), chromedp.NoSandbox, chromedp.IgnoreCertErrors, chromedp.WSURLReadTimeout(phoneDeadline),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP "+domain+" "+server.address()))...)
	defer stop()
	page, closePage := chromedp.NewContext(allocator)
	defer closePage()
	harness.MustSucceed(t, chromedp.Do(page)) // starts the browser, which must outlive the deadline of a step

	p := phone{t: t, page: page}
	p.do(chromedp.EmulateViewport(phoneWidth, phoneHeight), chromedp.Navigate(link))
	use(p)
}

func (p phone) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.page, phoneDeadline)
	defer cancel()
	harness.MustSucceed(p.t, chromedp.Do(ctx, steps...))
}

// await waits until the element that matches selector is visible, and the JavaScript function accept returns true for it.
func (p phone) await(selector, accept string) {
	p.t.Helper()
	script := fmt.Sprintf(`((element) => element?.checkVisibility() && (%s)(element) ? '' : 'the page shows: ' + document.body.innerText)
		(document.querySelector(%q))`, accept, selector)

	harness.Eventually(p.t, phoneDeadline, selector, func() error {
		ctx, cancel := context.WithTimeout(p.page, phoneDeadline)
		defer cancel()
		problem, err := chromedp.Run(ctx, chromedp.Evaluate[string](script))
		if problem != "" {
			return errors.New(problem)
		}
		return err
	})
}

// tap clicks the button whose accessible name begins with name.
func (p phone) tap(name string) {
	p.t.Helper()
	p.await(fmt.Sprintf("button[aria-label^=%q]:not([aria-disabled])", name), `(button) => { button.click(); return true; }`)
}

// tapText clicks the button or link whose text is text.
func (p phone) tapText(text string) {
	p.t.Helper()
	p.await("body", fmt.Sprintf(`(body) => {
		const controls = [...body.querySelectorAll(':is(a, button):not([aria-disabled], :disabled)')];
		const control = controls.find((found) => found.checkVisibility() && found.innerText.trim() === %q);
		control?.click();
		return control !== undefined;
	}`, text))
}

// submit types text into the field that matches selector, and presses Enter.
func (p phone) submit(selector, text string) {
	p.t.Helper()
	p.await("form:has(button.main:not([aria-disabled])) "+selector, `(field) => { field.focus(); return true; }`)
	p.do(chromedp.KeyEvent(text + kb.Enter))
}

func (p phone) awaitText(selector, text string) {
	p.t.Helper()
	p.await(selector, fmt.Sprintf(`(element) => element.innerText.includes(%q)`, text))
}

// awaitOnScreen waits until the element that matches selector can be seen without scrolling.
func (p phone) awaitOnScreen(selector string) {
	p.t.Helper()
	p.await(selector, `(element) => {
		const {x, y, width, height} = element.getBoundingClientRect();
		return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
	}`)
}
