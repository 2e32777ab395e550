//go:build linux

package browser

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

// TestConsole uses the console of a development cluster as customers, a manager and an operator do.
func TestConsole(t *testing.T) {
	browser := startBrowser(t)
	c := harness.StartDev(t, t.TempDir())
	for event, capacity := range map[string]int{"TORM100133": 2, "TORA110133": 5, "MTLM120133": 9, "MTLA120133": 9, "MTLE120133": 9, "OTWE130133": 9} {
		c.Must(event[:3]+"M0001", seminar(event, conformance.Operation{"op": "addEvent", "capacity": capacity}))
	}
	t.Run("customers", func(t *testing.T) {
		testCustomers(t, c, openWindow(t, browser, c.URL, 1600), openWindow(t, browser, c.URL, 380))
	})
	t.Run("manager", func(t *testing.T) { testManager(t, c, openWindow(t, browser, c.URL, 1600)) })
	t.Run("operator", func(t *testing.T) { testOperator(t, c, openWindow(t, browser, c.URL, 1600)) })
}

func seminar(event string, operation conformance.Operation) conformance.Operation {
	return harness.With(conformance.Operation{"eventID": event, "eventType": "seminar"}, operation)
}

// selectRole chooses a role and a city in a console without sign-in.
func (w *window) selectRole(role, city string) {
	w.t.Helper()
	w.click("Choose a role")
	w.click(role)
	w.click(city)
	w.click("Continue")
}

// testCustomers books with the keyboard alone, while another customer follows on a phone.
func testCustomers(t *testing.T, c *harness.DevCluster, keys, phone *window) {
	phone.selectRole("Book events", "Ottawa")
	phone.shows("2 of 2 available")

	keys.shows("All 3 nodes agree.")
	keys.press("Choose a role")
	keys.press("Continue")
	keys.shows("2 of 2 available")
	keys.tabTo("Book: Seminar, Toronto, Mon 10 Jan, morning")
	keys.do(chromedp.KeyEvent(kb.Enter))
	phone.shows("1 of 2 available")
	keys.shows("Yours")
	keys.inspectLooks("events", "body", allWidths...)

	keys.press("Swap Seminar, Toronto, Mon 10 Jan, morning")
	keys.press("Swap to this: Seminar, Toronto, Tue 11 Jan, afternoon")
	keys.press("Cancel Seminar, Toronto, Tue 11 Jan, afternoon")
	keys.press("Yes, cancel it")
	phone.shows("2 of 2 available")

	for _, event := range []string{"MTLM120133", "MTLA120133", "MTLE120133"} {
		c.Must("OTWC0001", seminar(event, conformance.Operation{"op": "bookEvent", "customerID": "OTWC0001"}))
	}
	phone.click("Book: Seminar, Toronto, Mon 10 Jan, morning")
	phone.shows("You can book at most 3 events per month outside Ottawa.")
	phone.inspectLooks("a refusal", "body", allWidths...)
	phone.click("Book Thu 13 Jan, evening")
	phone.until(`document.querySelectorAll('.yours').length === 4`)

	hold := conformance.Operation{"op": "holdSeat", "customerID": "TORC0001", "seconds": 1}
	c.Must("TORC0001", seminar("TORM100133", hold))
	keys.shows("Your hold has expired.")
	keys.press("Got it")
}

// testManager adds, reads and removes events, without a mouse.
func testManager(t *testing.T, c *harness.DevCluster, w *window) {
	w.selectRole("Manage a city", "Toronto")
	w.press("Add an event")
	w.inspectLooks("a new event", "body", allWidths...)
	w.do(chromedp.SetValue(chromedp.CSS("#date"), "2033-01-11"), chromedp.SetValue(chromedp.CSS("#seats"), "1"))
	w.click("Use a short ID")
	w.press("Add event")
	w.shows("Event added.")
	for _, customer := range []string{"TORC0005", "TORC0006"} {
		c.Must(customer, seminar("TORM100133", conformance.Operation{"op": "bookEvent", "customerID": customer}))
	}
	w.press("Seminar, Mon 10 Jan, morning, 2 of 2 booked")
	w.press(removalStep)
	w.shows("→ Tue 11 Jan, morning")
	w.shows("→ Tue 11 Jan, afternoon")
	w.inspectLooks("city", "body", allWidths...)
	w.press("Remove event (move 2, cancel 0)")
	w.press("Remove event with 2 bookings")
	w.shows("2 bookings moved, 0 cancelled.")
}

// testOperator makes a node wrong and kills the leader. The page shows each step without being
// loaded again.
func testOperator(t *testing.T, c *harness.DevCluster, w *window) {
	w.shows("All 3 nodes agree.")
	w.inspectLooks("cluster", "body", allWidths...)
	evaluate[bool](w, `window.stays = true`)
	liar := evaluate[string](w, `document.querySelector('[data-do=lie]').innerText`)
	w.press(liar)
	var node string
	if _, err := fmt.Sscanf(liar, "Make %s lie", &node); err != nil {
		t.Fatal(err)
	}
	w.until(`document.querySelector('.tape .odd') !== null`)
	w.resize(1280, "light")
	w.until(`[...document.querySelectorAll('.story button')].some((step) => step.innerText === 'Convicted' && !step.disabled)`)
	w.click("Convicted") // the page keeps showing this step
	w.shows(node + " is convicted.")
	w.expectOddPattern(node)
	w.illustrate("console.png", 1280, 1000)
	w.inspectLooks("a conviction", "body", allWidths...)
	w.click("Resume")
	w.shows(node + " is back, as incarnation 2.")

	leader := c.Leader()
	c.Signal(leader, syscall.SIGKILL)
	w.until(fmt.Sprintf(`[...document.querySelectorAll('.node')].some((node) => node.dataset.key !== %q && node.querySelector('.lead'))`, leader))
	w.until(`window.stays`)
}
