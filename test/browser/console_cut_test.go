//go:build linux

package browser

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	"dems/test/cutproxy"
	"dems/test/internal/harness"
)

// truncateWith passes the requests that match pattern to a proxy that truncates responses.
func (p *consoleProxy) truncateWith(pattern string, proxy *cutproxy.Proxy) {
	proxy.FrontEnd = p.frontEnd
	p.on(pattern, func(w http.ResponseWriter, r *http.Request, _ http.Handler) { proxy.ServeHTTP(w, r) })
}

// testPageCutChanges truncates a page of the change feed at each position that cutproxy.Every chooses. readChanges must
// fail on all of them, because a view would otherwise move its bookmark past changes that it has not seen.
func testPageCutChanges(t *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 5, booked: 2})
	w := p.open("TORM0001", desktopWidth)
	w.has(1, "[data-do=choose]")

	// The number 77 is arbitrary. It lets the proxy tell this request from the page's own.
	const read = `window.outcome = '', (async () => {
	  const [{Api}, {readChanges}] = await Promise.all([import('./sources/common/api.js'), import('./sources/common/feed.js')]);
	  const {signal} = new AbortController();
	  const api = new Api({current: async () => ({'Dems-User': 'TORM0001'})}, signal, () => {});
	  window.outcome = await readChanges(api, {filter: {}, last: 77}, signal).then(
	    ({changes}) => changes.length + ' changes', (failure) => failure.message);
	})()`

	for proxy := range cutproxy.Every(t) {
		p.truncateWith("GET /v1/changes.last=77", proxy)
		w.runScript(read)
		w.waitUntil(`outcome !== ''`)

		want := "3 changes" // the event and its two bookings
		if proxy.HasCut() {
			want = "network.incomplete" // the key of the message, since these modules have no catalogue
		}
		if got := evaluate[string](w, `outcome`); got != want {
			t.Errorf("%v: %s", proxy, got)
		}
	}
}

func testPageCutDoorList(t *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 5, booked: 2})
	w := p.open("TORM0001", desktopWidth)
	w.clickOn("[data-do=choose]")
	w.has(1, doorListButton)

	expectOnlyWholeFiles(t, p, w, "GET .*/bookings.limit=1000", doorListButton)
}

func testPageCutWorkbook(t *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 5, booked: 2})
	w := p.open("TORM0001", desktopWidth)
	w.clickOn("[data-do=choose]")
	w.has(1, doorListButton)

	expectOnlyWholeFiles(t, p, w, "POST /v1/workbooks", doorListButton)
}

func testPageCutBackup(t *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 5, booked: 1})
	w := p.open(noUser, desktopWidth)
	w.has(1, "[data-do=backup]")

	expectOnlyWholeFiles(t, p, w, "GET /v1/snapshot", "[data-do=backup]")
}

// expectOnlyWholeFiles clicks a download button once for each way to truncate the responses that match pattern. The
// page must save a file only if nothing was cut off.
func expectOnlyWholeFiles(t *testing.T, p *consoleProxy, w *window, pattern, button string) {
	w.captureDownloads()

	for proxy := range cutproxy.Every(t) {
		p.truncateWith(pattern, proxy)
		w.runScript(fmt.Sprintf(`files.length = 0, document.querySelector(%q).click()`, button))
		harness.Eventually(t, windowDeadline, "the page asks", func() error {
			if proxy.Answers() == 0 {
				return errors.New("no request")
			}
			return nil
		})

		if proxy.HasCut() {
			w.waitUntil(fmt.Sprintf(`!document.querySelector(%q).ariaDisabled`, button))
			w.shows("The response from the server was incomplete.")
			w.waitUntil(`files.length === 0`)
		} else {
			w.waitUntil(fmt.Sprintf(`files.length === 1 && !document.querySelector(%q).ariaDisabled`, button))
		}
	}
}

// testPageChecksum compares the page's SHA-256 with the browser's. The sizes lie around the ends of SHA-256's 64-byte
// blocks and of the 1 MiB pieces that the page reads, with and without the 9 bytes of minimal padding. The content
// repeats every 251 bytes, a prime, so that neighbouring blocks differ.
func testPageChecksum(t *testing.T, p *consoleProxy) {
	w := p.open("TORC0001", desktopWidth)
	w.runScript(`(async () => {
	  const {endsWithChecksum} = await import('./sources/common/checksum.js');
	  const wrong = [];
	  for (const size of [0, 1, 55, 56, 63, 64, 119, 120, 2 ** 20 - 9, 2 ** 20 - 8, 2 ** 21 + 1]) {
	    const content = new Uint8Array(size).map((_, i) => i % 251);
	    const sum = await crypto.subtle.digest('SHA-256', content);
	    if (!await endsWithChecksum(new Blob([content, sum])) || await endsWithChecksum(new Blob([content, 'x', sum]))) {
	      wrong.push(size);
	    }
	  }
	  window.wrongSizes = wrong.join(' ');
	})()`)

	w.waitUntil(`'wrongSizes' in window`)
	if sizes := evaluate[string](w, `wrongSizes`); sizes != "" {
		t.Errorf("the checksum is wrong for %s bytes", sizes)
	}
}
