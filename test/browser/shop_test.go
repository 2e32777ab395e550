//go:build linux

package browser

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/test/internal/harness"
	"dems/test/testport"
)

const hallOfShop = `document.querySelector('dems-hall')`

// startShop runs the example shop until the test ends.
func startShop(t *testing.T, address string, environment []string, arguments ...string) {
	t.Helper()
	program := filepath.Join(t.TempDir(), "checkout")
	harness.MustSucceed(t, harness.Build(filepath.Dir(program), "dems/examples/checkout"))
	startProgram(t, t.TempDir(), environment, append([]string{program, "-listen", address}, arguments...)...)
	harness.Eventually(t, harness.ReadyDeadline, "the shop", func() error {
		_, err := http.Head("http://" + address)
		return err
	})
}

// TestExampleShop buys numbered seats in examples/checkout, from a cluster that requires tokens. A rival takes one of
// the selected seats. Without -event, the shop adds its own play, TOR:tempest.
func TestExampleShop(t *testing.T) {
	t.Parallel()
	const hall = hallOfShop
	browser := startBrowser(t)
	address := testport.Address(t) // the cluster must know the shop's origin before the shop starts
	origin := "http://" + address
	c := harness.StartDevOf(t, 1, t.TempDir(), "DEMSD_AUTH=true", "DEMSD_PUBLIC_EVENTS=true", "DEMSD_CORS_ORIGINS="+origin,
		"DEMSD_CITY=TOR=Toronto", "DEMSD_ZONE=America/Toronto")
	startShop(t, address, []string{"DEMS_KEY=" + c.TokenKey()}, "-endpoint", c.URL)

	buyer, rival := openWindow(t, browser, origin, desktopWidth, c.URL), openWindow(t, browser, origin, desktopWidth, c.URL)
	buyer.clickAt(seatIn(hall, "Stalls, row C, seat 7"))
	buyer.clickAt(seatIn(hall, "Stalls, row C, seat 8"))
	rival.clickAt(seatIn(hall, "Stalls, row C, seat 8"))
	rival.click("Hold these seats")
	buyer.hallShows(hall, "No longer available: Stalls, row C, seat 8.")
	buyer.chooseType(hall+".shadowRoot", "Stalls/C/7", "Child")
	buyer.auditLayouts("shop-hall", "body")

	buyer.click("Hold these seats")
	buyer.click("Change the seats")
	buyer.clickAt(seatIn(hall, "Balcony, row A, seat 1"))
	buyer.click("Hold these seats")
	buyer.clickOn("[name=name]")
	buyer.typeKeys("Søren Weiß", kb.Enter)
	buyer.click("Pretend to pay")
	buyer.has(2, "figure") // the tickets
	buyer.shows("Stalls/C/7 stalls Child")
	buyer.shows("Balcony/A/1 balcony Adult")
	buyer.auditLayouts("shop-tickets", "body")

	code := evaluate[string](buyer, `document.querySelector('code').innerText`)
	scan := harness.RunDemsctl(t, c.TokenKey(), "--endpoint", c.URL, "--user", "TORD:gate", "check-in", "play/TOR:tempest", code)
	if scan.Status != 0 {
		t.Errorf("the door refuses the ticket: %v", scan)
	}
}

// TestFamilyOnPhone buys places for two adults and a child with fingers alone, and shows the child's ticket at the door.
func TestFamilyOnPhone(t *testing.T) {
	t.Parallel()
	const hall, play = hallOfShop, "seminar/TOR:peter-pan"
	browser := startBrowser(t)
	address := testport.Address(t)
	origin := "http://" + address
	c := harness.StartDevOf(t, 1, t.TempDir(), "DEMSD_PUBLIC_EVENTS=true", "DEMSD_CORS_ORIGINS="+origin,
		"DEMSD_CITY=TOR=Toronto", "DEMSD_ZONE=America/Toronto")

	putAsManager(t, c.URL+"/v1/plans/TOR:theatre", theatre())
	yesterday, tomorrow := aroundToday()
	putAsManager(t, c.URL+"/v1/events/"+play, fmt.Sprintf(`{"title":"Peter Pan","date":%q,"endDate":%q,"plan":"TOR:theatre",
		"seatsPerCustomer":6,"paid":true,"ticketTypes":["Adult","Child"]}`, yesterday, tomorrow))
	startShop(t, address, nil, "-endpoint", c.URL, "-event", play)

	w := blankWindow(t, browser, []string{origin, c.URL})
	w.emulateTouchPhone()
	w.do(chromedp.Navigate(origin))
	place := func(number int) string { return seatIn(hall, fmt.Sprint("Stalls, row C, seat ", number)) }
	at := w.middleOf(place(14))
	w.auditView("family-1-hall")

	w.pinch(at, 40, 200)
	w.expectAt(place(14), at, pinchTolerance)
	w.waitUntil(`visualViewport.scale === 1`) // the map has zoomed, and not the page
	w.auditView("family-2-pinched")
	// Drag the map to the left, to bring seats 18 to 20 into view.
	from := w.middleOf(place(17)).plus(0, 80)
	w.slide([2]point{from, from.plus(-200, 0)})
	w.expectAt(place(14), at.plus(-200, 0), slideTolerance)
	w.expectRowName(hall+".shadowRoot", "C", place(17))
	w.waitUntil(hall + `.shadowRoot.querySelector('.bearings').innerText.includes('Stage')`) // the bar points to the stage

	for number := 18; number <= 20; number++ {
		w.tapInPlace(place(number))
		w.waitUntil(place(number) + `.matches('.is-chosen')`)
	}
	w.hallShows(hall, "Stalls, row C, seats 18, 19, 20 (Front stalls).")
	w.auditView("family-3-picked")

	// Simulated touches can't reach the native menu of a <select>, so this step uses the keyboard.
	w.chooseType(hall+".shadowRoot", "Stalls/C/19", "Child")
	w.waitUntil(hall + `.shadowRoot.activeElement.computedName.trim() === 'Stalls, row C, seat 19'`)
	w.waitUntil(hall + `.items[0].ticketTypes.join() === 'Adult,Child,Adult'`)
	w.scrollTo("form > button")
	w.auditView("family-4-types")

	w.tapInPlace(`document.querySelector('form > button')`)
	w.shows("Stalls/C/19 Front stalls Child")
	w.tapInPlace(`document.querySelector('[name=name]')`)
	w.typeKeys("Wendy Darling", kb.Enter)
	w.shows("No money changes hands.")
	w.auditView("family-5-pay")
	w.tapInPlace(`document.querySelector('form > button')`)
	w.has(3, "figure")
	w.auditView("family-6-tickets")
	code := evaluate[string](w, `[...document.querySelectorAll('figure')].find(({innerText}) => innerText.includes('Child'))
	  .querySelector('code').innerText`)

	door := openWindow(t, browser, c.URL, phoneWidth)
	door.emulateTouchPhone()
	door.click("Sign in")
	door.click("Scan tickets")
	door.click("Continue")
	door.clickOn(doorEventList + " button")
	door.waitUntil(`document.activeElement.id === 'code'`)
	door.scan(code)
	door.showsScanResult("Admit\n\nChild\n\nStalls, row C, seat 19\n\nFront stalls")
	door.waitUntil(`parseFloat(getComputedStyle(document.querySelector('.ticket-type')).fontSize) >= 36`) // legible at a glance
	door.waitUntil(`document.getAnimations().length === 0`)
	door.auditView("family-7-door")
}

func putAsManager(t *testing.T, address, body string) {
	t.Helper()
	request, err := http.NewRequest(http.MethodPut, address, strings.NewReader(body))
	harness.MustSucceed(t, err)
	request.Header.Set("Dems-User", "TORM0001")
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	harness.MustSucceed(t, err)
	defer response.Body.Close()
	if answer, _ := io.ReadAll(response.Body); response.StatusCode >= 300 {
		t.Fatalf("%s: %s", address, answer)
	}
}
