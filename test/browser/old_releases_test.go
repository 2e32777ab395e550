//go:build linux && oldreleases

package browser

import (
	"archive/zip"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestUpgradeOfUnbundledPage simulates a rolling upgrade from 0.7.0, in which the page and its files can come from
// different versions. A customer must still see their held seats.
func TestUpgradeOfUnbundledPage(t *testing.T) {
	browser := startBrowser(t)
	released := startUnbundledRelease(t)
	t.Run("archive", func(t *testing.T) { testArchiveIsReleased(t, startConsoleProxy(t, browser, rest.Config{}), released) })

	// Each function reports whether 0.7.0 serves the nth request. Request 1 is for the page, and the others are for its files.
	for name, isReleased := range map[string]func(path string, n int64) bool{
		"released page, current files": func(path string, _ int64) bool { return path == "/" },
		"current page, released files": func(path string, _ int64) bool { return path != "/" },
		"in turns, released page":      func(_ string, n int64) bool { return n%2 == 1 },
		"in turns, current page":       func(_ string, n int64) bool { return n%2 == 0 },
	} {
		t.Run(name, func(t *testing.T) {
			p := startHoldingCustomer(t, browser)
			var requests, fromRelease atomic.Int64
			p.on("GET /($|console/)", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
				if isReleased(r.URL.Path, requests.Add(1)) {
					fromRelease.Add(1)
					frontEnd = released
				}
				frontEnd.ServeHTTP(w, r)
			})

			p.expectHeldSeats(p.open(visitor, desktopWidth))
			if fromRelease.Load() == 0 || fromRelease.Load() == requests.Load() {
				t.Error("only one version has answered")
			}
		})
	}

	t.Run("open page", func(t *testing.T) { testOpenPageMissesFile(t, startHoldingCustomer(t, browser), released) })
}

// startUnbundledRelease returns a front end of the last version that served its modules one by one.
func startUnbundledRelease(t *testing.T) http.Handler {
	index := slices.IndexFunc(release.All, func(r release.Release) bool { return r.Version == "0.7.0" })
	program := filepath.Join(harness.ReleasedPrograms(t, release.All[index]), "demsd")
	address, err := url.Parse(harness.StartDevWith(t, program, 3, t.TempDir()).URL)
	harness.MustSucceed(t, err)
	return httputil.NewSingleHostReverseProxy(address)
}

// testArchiveIsReleased checks the archive from which the current front end serves the files of 0.7.0 to old pages.
// Each file must be the same as in that release.
func testArchiveIsReleased(t *testing.T, p *consoleProxy, released http.Handler) {
	archive, err := zip.OpenReader(filepath.Join(consoleAssets, "console-0.7.0.zip"))
	harness.MustSucceed(t, err)
	defer archive.Close()

	for _, file := range archive.File {
		want := httptest.NewRecorder()
		released.ServeHTTP(want, httptest.NewRequest(http.MethodGet, "http://127.0.0.1/console/"+file.Name, nil))
		if p.mustSend(noUser, http.MethodGet, "/console/"+file.Name, "") != want.Body.String() {
			t.Errorf("%s is not that of the release", file.Name)
		}
	}
}
