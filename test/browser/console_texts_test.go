//go:build linux

package browser

import (
	"fmt"
	"os"
	"testing"

	"dems/test/internal/harness"
)

// testPagePlacesAndLinks checks the page's copy of the rule for places, and where it finds links in a description.
func testPagePlacesAndLinks(t *testing.T, p *consoleProxy) {
	places, err := os.ReadFile("../../internal/calendar/testdata/places.json")
	harness.MustSucceed(t, err)

	w := p.open(noUser, desktopWidth)
	w.runScript(`Promise.all([import('./sources/common/captions.js'), import('./sources/common/links.js')])
	  .then((modules) => Object.assign(window, ...modules))`)
	w.waitUntil(`Boolean(window.placeOf)`)

	wrong := evaluate[[]string](w, string(places)+`
	  .map(({venue, city, place}) => [placeOf({cityName: () => city}, {eventID: 'TOR:a', venue}), place])
	  .filter(([got, want]) => got !== want).map((pair) => pair.join(' instead of '))`)
	if len(wrong) > 0 {
		t.Errorf("pages and messages have different places: %q", wrong)
	}

	const link = "https://example.org/map"
	for text, want := range map[string]string{
		"(See " + link + ".)":             link,
		"[" + link + "](" + link + ")":    link,
		"Voir «" + link + "», merci":      link,
		"‘" + link + "’!":                 link,
		"'" + link + "'":                  link,
		"**" + link + "**":                link,
		link + "… or ask":                 link,
		link + "—bring a coat":            link,
		link + "。地図":                      link,
		link + "🎉":                        link,
		link + "\u200e":                   link,
		"(" + link + "_(Toronto)).":       link + "_(Toronto)",
		link + "?a[]=1&b=l'eau_#x-, then": link + "?a[]=1&b=l'eau_#x-",
		"Https://example.org":             "Https://example.org",
		"https://. javascript:alert(1)":   "",
	} {
		if got := evaluate[string](w, fmt.Sprintf(`firstLinkIn(%q) ?? ''`, text)); got != want {
			t.Errorf("the link in %q is %q, want %q", text, got, want)
		}
	}
}
