//go:build linux

package browser

import (
	"net"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"dems/test/internal/harness"
)

// TestExampleShop buys picked places on another origin, from a cluster that demands tokens. A rival takes one of them.
func TestExampleShop(t *testing.T) {
	const hall = `document.querySelector('dems-hall')`
	browser := startBrowser(t)
	program := filepath.Join(t.TempDir(), "checkout")
	harness.RunTool(t, ".", "go", "build", "-o", program, "dems/examples/checkout")

	reserved, err := net.Listen("tcp", "127.0.0.1:0")
	harness.MustSucceed(t, err)
	origin := "http://" + reserved.Addr().String()
	c := harness.StartDevOf(t, 1, t.TempDir(), "DEMSD_AUTH=true", "DEMSD_PUBLIC_EVENTS=true", "DEMSD_CORS_ORIGINS="+origin)
	reserved.Close()
	startProgram(t, t.TempDir(), []string{"DEMS_KEY=" + c.TokenKey()}, program, "-endpoint", c.URL, "-listen", reserved.Addr().String())
	harness.Eventually(t, harness.ReadyDeadline, "the shop", func() error {
		_, err := http.Head(origin)
		return err
	})

	buyer, rival := openWindow(t, browser, origin, desk, c.URL), openWindow(t, browser, origin, desk, c.URL)
	buyer.clickAt(placeIn(hall, "Stalls, row C, place 7"))
	buyer.clickAt(placeIn(hall, "Stalls, row C, place 8"))
	rival.clickAt(placeIn(hall, "Stalls, row C, place 8"))
	rival.click("Hold these places")
	buyer.hallSays(hall, "No longer free: Stalls, row C, place 8.")
	buyer.inspectLooks("shop-hall", "body")

	buyer.click("Hold these places")
	buyer.click("Change the places")
	buyer.clickAt(placeIn(hall, "Balcony, row A, place 1"))
	buyer.click("Hold these places")
	buyer.clickOn("[name=name]")
	buyer.typeKeys("Søren Weiß", kb.Enter)
	buyer.click("Pretend to pay")
	buyer.has(2, "figure")
	buyer.shows("Stalls/C/7")
	buyer.shows("Balcony/A/1")
	buyer.inspectLooks("shop-tickets", "body")

	code := evaluate[string](buyer, `document.querySelector('code').innerText`)
	scan := harness.RunDemsctl(t, c.TokenKey(), "--endpoint", c.URL, "--user", "TORD:gate", "check-in", "play/TOR:tempest", code)
	if scan.Status != 0 {
		t.Errorf("the door refuses the ticket: %v", scan)
	}
}
