//go:build linux

package browser

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/test/internal/harness"
)

const hallOfShop = `document.querySelector('dems-hall')`

// startShop runs the example shop until the test ends.
func startShop(t *testing.T, address string, environment []string, arguments ...string) {
	t.Helper()
	program := filepath.Join(t.TempDir(), "checkout")
	harness.RunTool(t, ".", "go", "build", "-o", program, "dems/examples/checkout")
	startProgram(t, t.TempDir(), environment, append([]string{program, "-listen", address}, arguments...)...)
	harness.Eventually(t, harness.ReadyDeadline, "the shop", func() error {
		_, err := http.Head("http://" + address)
		return err
	})
}

// TestExampleShop buys picked places on another origin, from a cluster that demands tokens. A rival takes one of them.
func TestExampleShop(t *testing.T) {
	const hall = hallOfShop
	browser := startBrowser(t)
	reserved, err := net.Listen("tcp", "127.0.0.1:0")
	harness.MustSucceed(t, err)
	origin := "http://" + reserved.Addr().String()
	c := harness.StartDevOf(t, 1, t.TempDir(), "DEMSD_AUTH=true", "DEMSD_PUBLIC_EVENTS=true", "DEMSD_CORS_ORIGINS="+origin,
		"DEMSD_CITY=TOR=Toronto", "DEMSD_ZONE=America/Toronto")
	reserved.Close()
	startShop(t, reserved.Addr().String(), []string{"DEMS_KEY=" + c.TokenKey()}, "-endpoint", c.URL)

	buyer, rival := openWindow(t, browser, origin, desk, c.URL), openWindow(t, browser, origin, desk, c.URL)
	buyer.clickAt(placeIn(hall, "Stalls, row C, seat 7"))
	buyer.clickAt(placeIn(hall, "Stalls, row C, seat 8"))
	rival.clickAt(placeIn(hall, "Stalls, row C, seat 8"))
	rival.click("Hold these seats")
	buyer.hallSays(hall, "No longer available: Stalls, row C, seat 8.")
	buyer.chooseType(hall+".shadowRoot", "Stalls/C/7", "Child")
	buyer.inspectLooks("shop-hall", "body")

	buyer.click("Hold these seats")
	buyer.click("Change the seats")
	buyer.clickAt(placeIn(hall, "Balcony, row A, seat 1"))
	buyer.click("Hold these seats")
	buyer.clickOn("[name=name]")
	buyer.typeKeys("Søren Weiß", kb.Enter)
	buyer.click("Pretend to pay")
	buyer.has(2, "figure")
	buyer.shows("Stalls/C/7 stalls Child")
	buyer.shows("Balcony/A/1 balcony Adult")
	buyer.inspectLooks("shop-tickets", "body")

	code := evaluate[string](buyer, `document.querySelector('code').innerText`)
	scan := harness.RunDemsctl(t, c.TokenKey(), "--endpoint", c.URL, "--user", "TORD:gate", "check-in", "play/TOR:tempest", code)
	if scan.Status != 0 {
		t.Errorf("the door refuses the ticket: %v", scan)
	}
}

// TestFamilyOnPhone buys places for two adults and a child with fingers alone, and shows the child's ticket at the door.
func TestFamilyOnPhone(t *testing.T) {
	const hall, play = hallOfShop, "seminar/TOR:peter-pan"
	browser := startBrowser(t)
	reserved, err := net.Listen("tcp", "127.0.0.1:0")
	harness.MustSucceed(t, err)
	origin := "http://" + reserved.Addr().String()
	c := harness.StartDevOf(t, 1, t.TempDir(), "DEMSD_PUBLIC_EVENTS=true", "DEMSD_CORS_ORIGINS="+origin,
		"DEMSD_CITY=TOR=Toronto", "DEMSD_ZONE=America/Toronto")
	reserved.Close()

	putAsManager(t, c.URL+"/v1/plans/TOR:theatre", theatre())
	putAsManager(t, c.URL+"/v1/events/"+play, fmt.Sprintf(`{"title":"Peter Pan","date":%q,"endDate":%q,"plan":"TOR:theatre",
		"seatsPerCustomer":6,"paid":true,"ticketTypes":["Adult","Child"]}`,
		time.Now().Format(time.DateOnly), time.Now().AddDate(0, 0, 1).Format(time.DateOnly)))
	startShop(t, reserved.Addr().String(), nil, "-endpoint", c.URL, "-event", play)

	w := blankWindow(t, browser, []string{origin, c.URL})
	w.takeInHand()
	w.do(chromedp.Navigate(origin))
	place := func(number int) string { return placeIn(hall, fmt.Sprint("Stalls, row C, seat ", number)) }
	at := w.middleOf(place(14))
	w.inspect("family-1-hall")

	w.pinch(at, 40, 200)
	w.expectAt(place(14), at, 3)
	w.until(`visualViewport.scale === 1`)
	w.inspect("family-2-pinched")
	from := w.middleOf(place(17)).plus(0, 80)
	w.slide([2]point{from, from.plus(-200, 0)})
	w.expectAt(place(14), at.plus(-200, 0), 25)
	w.expectRowName(hall+".shadowRoot", "C", place(17))
	w.until(hall + `.shadowRoot.querySelector('.bearings').innerText.includes('Stage')`)

	for number := 18; number <= 20; number++ {
		w.tapInPlace(place(number))
		w.until(place(number) + `.matches('.is-chosen')`)
	}
	w.hallSays(hall, "Stalls, row C, seats 18, 19, 20 (Front stalls).")
	w.inspect("family-3-picked")

	// The list of a field is the browser's own, and no finger of a test reaches it.
	w.chooseType(hall+".shadowRoot", "Stalls/C/19", "Child")
	w.until(hall + `.shadowRoot.activeElement.computedName.trim() === 'Stalls, row C, seat 19'`)
	w.until(hall + `.items[0].ticketTypes.join() === 'Adult,Child,Adult'`)
	w.scrollTo("form > button")
	w.inspect("family-4-types")

	w.tapInPlace(`document.querySelector('form > button')`)
	w.shows("Stalls/C/19 Front stalls Child")
	w.tapInPlace(`document.querySelector('[name=name]')`)
	w.typeKeys("Wendy Darling", kb.Enter)
	w.shows("No money changes hands.")
	w.inspect("family-5-pay")
	w.tapInPlace(`document.querySelector('form > button')`)
	w.has(3, "figure")
	w.inspect("family-6-tickets")
	code := evaluate[string](w, `[...document.querySelectorAll('figure')].find(({innerText}) => innerText.includes('Child'))
	  .querySelector('code').innerText`)

	door := openWindow(t, browser, c.URL, phone)
	door.takeInHand()
	door.click("Sign in")
	door.click("Scan tickets")
	door.click("Continue")
	door.clickOn(".candidates button")
	door.until(`document.activeElement.id === 'code'`)
	door.scan(code)
	door.answers("Admit\n\nChild\n\nStalls, row C, seat 19\n\nFront stalls")
	door.until(`parseFloat(getComputedStyle(document.querySelector('.ticket-type')).fontSize) >= 36`)
	door.until(`document.getAnimations().length === 0`)
	door.inspect("family-7-door")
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
