//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestPageWithForeignFiles serves the page through a CDN that adds files of its own, all of which fail. The console's
// recovery.js fetches index.html again when a script is missing, as happens during an upgrade. It must do that only for
// the console's own scripts.
func TestPageWithForeignFiles(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)

	t.Run("no recovery", func(t *testing.T) {
		p := startHoldingCustomer(t, browser)
		w := p.openWithForeignFiles("/bundle/")
		p.expectHeldSeats(w)

		// A script can also fail after the console has started. The recovery would hear of that before onerror does.
		w.runScript(`document.head.appendChild(Object.assign(document.createElement('script'),
			{src: '/cdn-cgi/late.js', onerror: () => { window.hasLateFailed = true; }}))`)
		w.waitUntil(`window.hasLateFailed === true`)
		if recoveries := evaluate[int](w, `Number(sessionStorage.recoveries ?? 0)`); recoveries != 0 {
			t.Errorf("the recovery has asked for the page %d times, want 0", recoveries)
		}
	})

	t.Run("recovery finds the console's script", func(t *testing.T) {
		p := startHoldingCustomer(t, browser)
		w := p.openWithForeignFiles("/bundle/other-") // the console's own files are missing too
		p.expectHeldSeats(w)
		if recoveries := evaluate[int](w, `Number(sessionStorage.recoveries ?? 0)`); recoveries != 1 {
			t.Errorf("the recovery has asked for the page %d times, want 1", recoveries)
		}
	})
}

// countRecoveries counts a tab's requests for the page in sessionStorage.recoveries. The recovery makes its request
// before the error event reaches the failed element, so a test doesn't have to wait to see that there is none.
const countRecoveries = `{
  const original = fetch;
  fetch = (address, ...rest) => {
    if (String(address).endsWith('/index.html')) {
      sessionStorage.recoveries = Number(sessionStorage.recoveries ?? 0) + 1;
    }
    return original(address, ...rest);
  };
}`

// openWithForeignFiles opens the console as a visitor, with foreign files before and after the console's script in every
// copy of the page. In the first copy, bundlePrefix replaces "/bundle/" in the addresses of the console's files.
func (p *consoleProxy) openWithForeignFiles(bundlePrefix string) *window {
	p.t.Helper()
	cdn := httptest.NewServer(http.NotFoundHandler())
	p.t.Cleanup(cdn.Close)

	p.on("GET /cdn-cgi/count", answerWith(http.StatusOK, "text/javascript", countRecoveries))
	p.on("GET /cdn-cgi/throws", answerWith(http.StatusOK, "text/javascript", `throw new Error('foreign')`))
	p.on("GET /cdn-cgi/rejects", answerWith(http.StatusOK, "text/javascript", `Promise.reject(new Error('foreign'))`))
	foreign := fmt.Sprintf(`
		<script defer src="%[1]s/console/beacon.js"></script>
		<script src="/cdn-cgi/missing.js"></script>
		<script type="module" src="./cdn-cgi/missing.js"></script>
		<script src="./cdn-cgi/throws.js"></script>
		<script src="./cdn-cgi/rejects.js"></script>
		<link rel="stylesheet" href="./cdn-cgi/missing.css">`, cdn.URL)

	const ownScript = `<script type="module"`
	page := p.mustSend(noUser, http.MethodGet, "/", "")
	if !strings.Contains(page, ownScript) || !strings.Contains(page, "</body>") {
		p.t.Fatalf("the page has no place for the foreign files: %s", page)
	}
	page = strings.NewReplacer(
		ownScript, `<script src="./cdn-cgi/count.js"></script>`+foreign+ownScript,
		"</body>", foreign+`<img alt="" src="./cdn-cgi/missing.gif"></body>`,
	).Replace(page)
	p.on("GET /$", answerWith(http.StatusOK, "text/html", strings.ReplaceAll(page, "/bundle/", bundlePrefix)))
	p.on("GET /console/index.html", answerWith(http.StatusOK, "text/html", page))

	w := p.open(visitor, desktopWidth)
	w.expectsFaults = true
	return w
}
