//go:build linux

package browser

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/internal/visit"
)

const consoleAssets = "../../frontend/internal/assets"

// TestBundleIsReproducible bundles the sources again. It compares uncompressed content, because another version of Go
// may compress differently.
func TestBundleIsReproducible(t *testing.T) {
	t.Parallel()
	output := t.TempDir()
	harness.RunTool(t, consoleSources, "go", "run", "./internal/bundler", ".", output)

	content := func(folder string) map[string]string {
		files := map[string]string{}
		entries, err := os.ReadDir(folder)
		harness.MustSucceed(t, err)
		for _, entry := range entries {
			files[entry.Name()] = harness.RunTool(t, folder, "gzip", "--decompress", "--stdout", "--force", entry.Name())
		}
		return files
	}
	if !maps.Equal(content(output), content(filepath.Join(consoleAssets, "bundle"))) {
		t.Error("the bundle differs from what the sources give; run make bundle")
	}
}

// traffic is what a browser has requested from a front end.
type traffic struct {
	mu    sync.Mutex
	files []string
	bytes int      // of the responses with files, including their headers
	reads []string // the URLs of API requests
}

// watchTraffic gives all requests to a front end, and notes them.
func (p *consoleProxy) watchTraffic(frontEnd http.Handler) *traffic {
	seen := new(traffic)
	p.on("/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		response := httptest.NewRecorder()
		frontEnd.ServeHTTP(response, r)
		seen.note(r, response)
		forward(w, response)
	})
	return seen
}

func (s *traffic) note(r *http.Request, response *httptest.ResponseRecorder) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !isFile(r) {
		s.reads = append(s.reads, r.URL.RequestURI())
		return
	}

	var header bytes.Buffer
	_ = response.Header().Write(&header) // a buffer takes everything
	s.files = append(s.files, r.URL.Path)
	s.bytes += header.Len() + response.Body.Len()
}

// take returns the files that were requested since its last call, and their size in bytes.
func (s *traffic) take() (files []string, size int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	files, size = s.files, s.bytes
	s.files, s.bytes = nil, 0
	return files, size
}

// hasPolled returns an error until the browser has listed the events twice: once to load them, and once as a poll. It
// has certainly finished loading by then.
func (s *traffic) hasPolled() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	listsEvents := func(read string) bool { return strings.HasPrefix(read, "/v1/events?") }
	if others := slices.DeleteFunc(slices.Clone(s.reads), listsEvents); len(s.reads)-len(others) < 2 {
		return errors.New("the browser does not poll yet, so it may not have finished loading")
	}
	return nil
}

func isFile(r *http.Request) bool { return !strings.HasPrefix(r.URL.Path, "/v1/") }

// TestPageIsLight keeps the number and size of the files that a visitor downloads within a budget, both for the console
// and for the <dems-hall> element.
func TestPageIsLight(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	t.Run("programme", func(t *testing.T) { testProgrammeIsLight(t, startConsoleProxy(t, browser, rest.Config{})) })
	t.Run("element", func(t *testing.T) { testElementIsLight(t, startConsoleProxy(t, browser, rest.Config{})) })
}

func testProgrammeIsLight(t *testing.T, p *consoleProxy) {
	p.stageOperaHouse()
	seen := p.watchTraffic(p.frontEnd)
	w := p.open(visitor, phoneWidth)
	w.shows("Tosca")

	harness.Eventually(t, windowDeadline, "a first poll", seen.hasPolled)

	files, size := seen.take()
	t.Logf("the first visit fetches %d bytes in %q", size, files)
	if len(files) > 12 || size > 120_000 {
		t.Errorf("the first visit fetches %d bytes in %d files, want at most 120 kB in 12", size, len(files))
	}

	// The bundler makes sure that the files which the page lists contain no code for staff. They must load in two round
	// trips: first the page, and then all others together. The benchmark in test/compare also uses visit.Files.
	rounds, err := visit.Files(func(path string) ([]byte, error) { return []byte(p.mustSend(noUser, http.MethodGet, path, "")), nil })
	harness.MustSucceed(t, err)
	if listed := slices.Concat(rounds...); len(rounds) != 2 || !slices.Equal(withoutIcon(files), withoutIcon(listed)) {
		t.Errorf("Chromium fetches %q, but the page lists %q, and the benchmark fetches those", files, rounds)
	}

	w.do(chromedp.Navigate(p.url + "/"))
	w.shows("Tosca")
	if files, _ := seen.take(); len(files) > 2 || !slices.Contains(files, "/") {
		t.Errorf("a repeat visit requests %q, want the page and at most one other file", files)
	}
}

// withoutIcon returns the sorted paths except for the icon, which a browser fetches whenever it likes.
func withoutIcon(paths []string) []string {
	return slices.DeleteFunc(slices.Sorted(slices.Values(paths)), func(path string) bool { return strings.HasSuffix(path, ".svg") })
}

func testElementIsLight(t *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.putEvent(concert, eventFields{"plan": "TOR:main"})
	origin := p.serveShopPage(`<dems-hall id="hall" event="` + concert + `"></dems-hall>`)
	seen := p.watchTraffic(p.anonymousFrontEnd(rest.Config{PublicEvents: true, Origins: []string{origin}}))

	w := openWindow(t, p.browser, origin, phoneWidth, p.url)
	w.waitUntil(seatIn("hall", "Stalls, row B, seat 1") + `.offsetHeight >= 26`) // a seat's size once its styles have loaded
	if files, _ := seen.take(); len(files) > 4 || !slices.Contains(files, "/embed/hall.js") {
		t.Errorf("the element fetches %q, want at most 4 files", files)
	}
}

// TestPageDuringUpgrade serves the page and its files from versions with different bundles, to a customer who holds seats.
func TestPageDuringUpgrade(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	t.Run("page of another bundle", func(t *testing.T) { testPageOfAnotherBundle(t, startHoldingCustomer(t, browser)) })
	t.Run("open page", func(t *testing.T) { testOpenPageMissesFile(t, startHoldingCustomer(t, browser)) })
}

// withoutFilesUntilReload acts as a front end of another version, which lacks the files of a page that is already open.
// It does serve index.html, in which recovery.js looks up the new files.
func withoutFilesUntilReload(frontEnd http.Handler) http.Handler {
	var isReloaded atomic.Bool
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			isReloaded.Store(true)
		}
		if !isReloaded.Load() && r.URL.Path != "/console/index.html" {
			http.NotFound(w, r)
			return
		}
		frontEnd.ServeHTTP(w, r)
	})
}

// startHoldingCustomer starts a site at which visitor holds two seats, in an order with the ID "cart".
func startHoldingCustomer(t *testing.T, browser context.Context) *consoleProxy {
	p := startConsoleProxy(t, browser, rest.Config{})
	p.stageOperaHouse()
	p.holdOrder(visitor, "cart", orderItem(recital, 2, noCategory))
	return p
}

// expectHeldSeats expects a page with styles that shows the customer's hold, and that has changed nothing.
func (p *consoleProxy) expectHeldSeats(w *window) {
	p.t.Helper()
	w.waitUntil(`document.body.innerText.includes('Order cart is on hold')`)
	w.waitUntil(`getComputedStyle(document.querySelector('.top')).display !== 'block'`) // the header is a block only without styles
	p.expectEvent(recital, `"held":2`)
	p.expectWrites(0)
}

// pageOfAnotherBundle answers with a page whose files have other names, as those of a later version will.
func (p *consoleProxy) pageOfAnotherBundle() proxyFault {
	page := p.mustSend(noUser, http.MethodGet, "/", "")
	return answerWith(http.StatusOK, "text/html", strings.ReplaceAll(page, "/bundle/", "/bundle/other-"))
}

func testPageOfAnotherBundle(_ *testing.T, p *consoleProxy) {
	p.on("GET /$", p.pageOfAnotherBundle())
	w := p.open(visitor, desktopWidth)
	p.expectHeldSeats(w)
	w.has(1, `script[src*="other-"]`) // the page has recovered without a reload
}

// testOpenPageMissesFile replaces the front end under an open page, which then needs the code for staff.
func testOpenPageMissesFile(_ *testing.T, p *consoleProxy) {
	w := p.open(visitor, desktopWidth)
	p.expectHeldSeats(w)
	w.runScript(`window.isFirstLoad = true`)

	other := withoutFilesUntilReload(p.frontEnd)
	p.on("GET /($|console/)", func(w http.ResponseWriter, r *http.Request, _ http.Handler) { other.ServeHTTP(w, r) })
	w.click("Cluster")
	w.waitUntil(`!window.isFirstLoad && document.querySelector('.loom') !== null`) // reloaded, and shows the table of nodes
	w.click("Events")
	p.expectHeldSeats(w)
}
