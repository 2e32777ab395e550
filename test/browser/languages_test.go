//go:build linux

package browser

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
	"dems/test/internal/harness"
)

// A sentence that only the catalogue of its language has.
const (
	englishSentence = "Each code admits one person"
	frenchSentence  = "Chaque code est valide pour une seule personne"
)

// TestChoiceOfLanguage checks which language a page has, and what that makes the browser download.
func TestChoiceOfLanguage(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	start := func(t *testing.T, languages ...string) *consoleProxy {
		p := startConsoleProxy(t, browser, rest.Config{Languages: languages})
		p.stageOperaHouse()
		return p
	}

	for name, test := range map[string]struct {
		site          []string
		browser, want string
	}{
		"English by default":         {browser: "fr-CA", want: "en"},
		"the browser's language":     {site: []string{"en", "fr"}, browser: "fr-CA,en", want: "fr"},
		"its second language":        {site: []string{"fr", "en"}, browser: "de,en-US", want: "en"},
		"otherwise the site's first": {site: []string{"fr", "en"}, browser: "de", want: "fr"},
		"French alone":               {site: []string{"fr"}, browser: "en", want: "fr"},
	} {
		t.Run(name, func(t *testing.T) {
			p := start(t, test.site...)
			downloaded := p.watchFiles()
			w := p.openIn(test.browser, visitor)
			w.expectLanguage(test.want)
			w.has(max(len(test.site)-1, 0), ".languages a")

			files := downloaded()
			if strings.Contains(files, englishSentence) != (test.want == "en") || strings.Contains(files, frenchSentence) != (test.want == "fr") {
				t.Errorf("the browser has not downloaded exactly the language %s", test.want)
			}
		})
	}

	t.Run("switch", func(t *testing.T) { testSwitchIsRemembered(start(t, "fr", "en")) })
	t.Run("staff", func(t *testing.T) { testStaffReadEnglish(start(t, "fr")) })
	t.Run("cache", func(t *testing.T) { testCacheIgnoresLanguage(start(t, "fr", "en")) })
	t.Run("size", func(t *testing.T) { testLanguagesAreLight(start(t, "fr", "en")) })
}

// openIn is like open, in a browser that prefers languages.
func (p *consoleProxy) openIn(languages, user string) *window {
	p.t.Helper()
	w := p.prepare(user, phoneWidth)
	w.preferLanguages(languages)
	w.do(chromedp.Navigate(p.url + "/"))
	return w
}

// expectLanguage waits for a programme or an event's page in the language with code.
func (w *window) expectLanguage(code string) {
	w.t.Helper()
	w.shows("Tosca")
	w.waitUntil(`document.documentElement.lang === '` + code + `' && location.search === ''`)
	w.showsIn(".skip", map[string]string{"en": "Skip to content", "fr": "Aller au contenu"}[code])
}

// watchFiles returns a function that returns the content of all files that the browser has fetched.
func (p *consoleProxy) watchFiles() (downloaded func() string) {
	var mu sync.Mutex
	var content strings.Builder
	p.on("GET /($|[?]|console/)", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		r.Header.Del("Accept-Encoding")
		response := httptest.NewRecorder()
		frontEnd.ServeHTTP(response, r)
		mu.Lock()
		content.WriteString(response.Body.String())
		mu.Unlock()
		forward(w, response)
	})
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return content.String()
	}
}

func testSwitchIsRemembered(p *consoleProxy) {
	w := p.openIn("en", visitor)
	w.click("Tosca")
	w.has(1, ".event h1")
	link := evaluate[string](w, `location.href`)
	w.press("Français")
	w.expectLanguage("fr")
	w.waitUntil(`location.href === '` + link + `'`) // so whoever is sent this link gets their own language

	// The page has to change its language before it takes the secret out of the address.
	w.do(chromedp.Navigate(p.url+"/livez"), chromedp.Navigate(p.url+"/#token=forged"))
	w.waitUntil(`document.documentElement.lang === 'fr' && location.hash === ''`)
	w.has(1, "[data-do=decline]")

	w.do(chromedp.Navigate(p.url+"/livez"), chromedp.Navigate(link))
	w.expectLanguage("fr")
	w.press("English")
	w.expectLanguage("en")
}

func testStaffReadEnglish(p *consoleProxy) {
	w := p.openIn("fr", clerk)
	w.click("Events")
	w.expectLanguage("en")
	w.has(0, ".languages")
	w.shows("Showing") // a text from the catalogue
}

// testCacheIgnoresLanguage answers every request for the page in French. The page must not reload without end.
func testCacheIgnoresLanguage(p *consoleProxy) {
	p.on("GET /($|[?])", answerWith(http.StatusOK, "text/html", p.mustSend(noUser, http.MethodGet, "/", "")))
	p.openIn("en", visitor).expectLanguage("fr")
}

// testLanguagesAreLight holds the first visit to the requests that it takes with English alone.
func testLanguagesAreLight(p *consoleProxy) {
	for _, code := range []string{"en", "fr"} {
		seen := p.watchTraffic(p.frontEnd)
		w := p.openIn(code, visitor)
		w.expectLanguage(code)
		harness.Eventually(p.t, windowDeadline, "a first poll", seen.hasPolled)
		w.close()

		files, size := seen.take()
		p.t.Logf("the first visit in %s fetches %d bytes in %q", code, size, files)
		if needed := withoutIcon(files); len(needed) != 2 || !slices.Contains(needed, "/") {
			p.t.Errorf("the first visit in %s fetches %q, want the page and one script", code, needed)
		}
	}
}
