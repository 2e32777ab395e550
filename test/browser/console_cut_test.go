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

// through lets a proxy that cuts answer the requests that match a pattern.
func (p *consoleProxy) through(pattern string, proxy *cutproxy.Proxy) {
	proxy.FrontEnd = p.frontEnd
	p.on(pattern, func(w http.ResponseWriter, r *http.Request, _ http.Handler) { proxy.ServeHTTP(w, r) })
}

// testPageCutChanges reads changes as every view does. A view moves on to the position of what it gets.
func testPageCutChanges(t *testing.T, p *consoleProxy) {
	p.raise()
	p.add(friday, 5, 2)
	w := p.open("TORM0001", 1400)
	w.has(1, "[data-do=choose]")

	const read = `Boolean(window.outcome = '', (async () => {
	  const [{Api}, {readChanges}] = await Promise.all([import('./sources/common/api.js'), import('./sources/common/feed.js')]);
	  const {signal} = new AbortController();
	  const api = new Api({current: async () => ({'Dems-User': 'TORM0001'})}, signal, () => {});
	  window.outcome = await readChanges(api, {filter: {}, last: 77}, signal).then(
	    ({changes}) => changes.length + ' changes', (failure) => failure.message);
	})())`

	for proxy := range cutproxy.Every(t) {
		p.through("GET /v1/changes.last=77", proxy)
		evaluate[bool](w, read)
		w.until(`outcome !== ''`)

		want := "3 changes"
		if proxy.HasCut() {
			want = "The response from the server was incomplete."
		}
		if got := evaluate[string](w, `outcome`); got != want {
			t.Errorf("%v: %s", proxy, got)
		}
	}
}

func testPageCutDoorList(t *testing.T, p *consoleProxy) {
	p.raise()
	p.add(friday, 5, 2)
	w := p.open("TORM0001", 1400)
	w.clickOn("[data-do=choose]")
	w.has(1, "[data-do=door]")

	expectOnlyWholeFiles(t, p, w, "GET .*/bookings.limit=1000", "[data-do=door]")
}

func testPageCutBackup(t *testing.T, p *consoleProxy) {
	p.add(friday, 5, 1) // at level 1 a backup has lines: the records of the city logs
	w := p.open("", 1400)
	w.has(1, "[data-do=backup]")

	expectOnlyWholeFiles(t, p, w, "GET /v1/snapshot", "[data-do=backup]")
}

// expectOnlyWholeFiles presses a button that saves a file, with every cut of the answers that match a pattern.
func expectOnlyWholeFiles(t *testing.T, p *consoleProxy, w *window, pattern, button string) {
	w.catchFiles()

	for proxy := range cutproxy.Every(t) {
		p.through(pattern, proxy)
		evaluate[bool](w, fmt.Sprintf(`Boolean(files.length = 0, document.querySelector(%q).click())`, button))
		harness.Eventually(t, windowDeadline, "the page asks", func() error {
			if proxy.Answers() == 0 {
				return errors.New("no request")
			}
			return nil
		})

		if proxy.HasCut() {
			w.until(fmt.Sprintf(`!document.querySelector(%q).ariaDisabled`, button))
			w.shows("The response from the server was incomplete.")
			w.until(`files.length === 0`)
		} else {
			w.until(fmt.Sprintf(`files.length === 1 && !document.querySelector(%q).ariaDisabled`, button))
		}
	}
}

// testPageChecksum compares the page's SHA-256 with the browser's, at the edges of a block and of a piece.
func testPageChecksum(t *testing.T, p *consoleProxy) {
	w := p.open("TORC0001", 1400)
	evaluate[bool](w, `Boolean((async () => {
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
	})())`)

	w.until(`'wrongSizes' in window`)
	if sizes := evaluate[string](w, `wrongSizes`); sizes != "" {
		t.Errorf("the checksum is wrong for %s bytes", sizes)
	}
}
