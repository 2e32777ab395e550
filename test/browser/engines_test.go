//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"dems/frontend/rest"
	"dems/test/internal/harness"
)

// WebDriver's codes for special keys.
const tabKey, enterKey, downKey, endKey = "\ue004", "\ue007", "\ue015", "\ue010"

// engine is a window of Firefox or WebKit.
type engine struct {
	t    *testing.T
	send webDriver
}

func (e engine) must(command string, parameters object) {
	e.t.Helper()
	_, err := e.send(command, parameters)
	harness.MustSucceed(e.t, err)
}

// waitUntil waits until an expression is truthy, and returns its value. An expression that ends in ", true" is run for
// its side effects, and is retried only while it throws.
func (e engine) waitUntil(expression string) (value json.RawMessage) {
	e.t.Helper()
	script := `try {
	  const value = (` + expression + `);
	  if (!value) throw new Error('it is false');
	  return value;
	} catch (error) {
	  throw new Error(error + '; ' + location.href + ' shows: ' + document.body.innerText);
	}`
	harness.Eventually(e.t, engineDeadline, expression, func() (err error) {
		value, err = e.send("ExecuteScript", object{"script": script, "args": []any{}})
		return err
	})
	return value
}

func (e engine) shows(text string) {
	e.t.Helper()
	e.waitUntil(fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
}

// clickByScript presses a button without the mouse, which could miss it while the page is loading.
func (e engine) clickByScript(selector string) {
	e.t.Helper()
	e.waitUntil(fmt.Sprintf(`document.querySelector(%q).click(), true`, selector))
}

func (e engine) click(selector string) {
	e.t.Helper()
	element := e.waitUntil(fmt.Sprintf(`((found) => (found.scrollIntoView({block: 'center'}), found))(document.querySelector(%q))`, selector))
	e.must("PerformActions", object{"actions": []object{{"type": "pointer", "id": "mouse", "actions": []object{
		{"type": "pointerMove", "origin": element, "x": 0, "y": 0},
		{"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0},
	}}}})
}

func (e engine) typeKeys(keys ...string) {
	e.t.Helper()
	var actions []object
	for _, key := range strings.Join(keys, "") {
		actions = append(actions, object{"type": "keyDown", "value": string(key)}, object{"type": "keyUp", "value": string(key)})
	}
	e.must("PerformActions", object{"actions": []object{{"type": "key", "id": "keys", "actions": actions}}})
}

// TestOtherEngines runs the main paths in Firefox and WebKit: recovering from an upgrade, selling at the counter,
// scanning at the door, and selecting seats in a shop's <dems-hall> element.
func TestOtherEngines(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) webDriver{"Firefox": startFirefox, "WebKit": startWebKit} {
		t.Run(name, func(t *testing.T) {
			p := startConsoleProxy(t, t.Context(), rest.Config{})
			p.stageHall(wideHall()[:11])         // only the stalls, so there is one category
			yesterday, tomorrow := aroundToday() // these pages have the real clock
			p.putEvent(concert, eventFields{"plan": "TOR:main", "date": yesterday, "endDate": tomorrow, "seatsPerCustomer": 30})

			e := engine{t, start(t)}
			e.switchVersion(startConsoleProxy(t, t.Context(), rest.Config{}))
			e.sellAndScan(p)
			e.decodePictures(p)
			e.pickInShop(p)
		})
	}
}

// switchVersion opens a page whose files are missing, as during an upgrade. It must still get to show the choice of
// roles.
func (e engine) switchVersion(p *consoleProxy) {
	p.on("GET /$", p.pageOfAnotherBundle())
	e.must("Navigate", object{"url": p.url + "/#who"})
	e.waitUntil(`document.querySelector('script[src*="other-"]') && document.querySelector('[name=role]') !== null`)
}

func (e engine) sellAndScan(p *consoleProxy) {
	e.must("Navigate", object{"url": p.url + "/#who"})
	e.waitUntil(fmt.Sprintf(`location.href.startsWith(%q)`, p.url)) // Firefox may still show the previous page, with the same form
	e.clickByScript("[name=role][value=M]")                         // manager
	e.clickByScript("[data-submit=pick] .main")
	e.clickByScript(calendarEvent)
	e.clickByScript("[data-do=counter]")
	e.waitUntil(`document.querySelector('.floor')`)
	e.click("#buyer") // takes the focus away, so that the next click enters the field for seats anew
	e.click("[name=seats]")
	e.typeKeys("2", enterKey)
	e.shows("Sold 2 seats")

	e.clickByScript("[data-do=nextSale]")
	e.waitUntil(`document.activeElement.name === 'seats'`)
	e.typeKeys(tabKey, tabKey, downKey, endKey, " ") // into the map, down to row B, and to its last seat
	e.shows("Stalls, row B, seat 20.")
	e.click("#buyer")
	e.typeKeys("lee", enterKey)
	e.shows("Sold a seat to lee.")

	e.clickByScript(`[href="#door"]`)
	e.clickByScript(doorEventList + " button")
	e.waitUntil(`document.activeElement.localName === 'input'`)
	e.typeKeys(p.codesOf(p.customerNamed("lee"))[0], enterKey)
	e.shows("Admit")
	p.expectEvent(concert, `"booked":3`, `"checkedIn":1`)
}

func (e engine) pickInShop(p *consoleProxy) {
	const hall = `document.querySelector('dems-hall')`
	origin := p.serveShopPage(`<form><dems-hall name="items" event="` + concert + `"></dems-hall></form>`)
	p.serveAnonymously(rest.Config{PublicEvents: true, Origins: []string{origin}})

	e.must("Navigate", object{"url": origin})
	e.waitUntil(seatIn(hall, "Stalls, row C, seat 1") + `.focus(), true`)
	e.typeKeys(downKey, " ")
	e.waitUntil(`new FormData(document.forms[0]).get('items').includes('["Stalls/D/1"]')`)
	e.waitUntil(seatIn(hall, "Stalls, row D, seat 1") + `.offsetHeight >= 26`) // a seat's size once its styles have loaded
	e.pickInDrawing(p)
}
