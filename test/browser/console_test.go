//go:build linux

package browser

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/internal/wait"
	"dems/test/conformance"
	"dems/test/internal/harness"
)

// TestConsole uses the console of a development cluster as customers, a manager and an operator do.
func TestConsole(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	c := harness.StartDev(t, t.TempDir(), harness.DefaultElectionTimeout)
	for event, capacity := range map[string]int{"TORM100133": 2, "TORA110133": 5, "MTLM120133": 9, "MTLA120133": 9, "MTLE120133": 9, "OTWE130133": 9} {
		c.Must(event[:3]+"M0001", seminar(event, conformance.Operation{"op": "addEvent", "capacity": capacity})) // as a manager of its city
	}
	t.Run("customers", func(t *testing.T) {
		testCustomers(t, c, openWindow(t, browser, c.URL, 1600), openWindow(t, browser, c.URL, phoneWidth))
	})
	t.Run("manager", func(t *testing.T) { testManager(t, c, openWindow(t, browser, c.URL, 1600)) })
	t.Run("operator", func(t *testing.T) { testOperator(t, c, openWindow(t, browser, c.URL, 1600)) })
}

// seminar adds the ID and type of a seminar to operation.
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
func testCustomers(t *testing.T, c *harness.DevCluster, keyboard, mobile *window) {
	mobile.selectRole("Book events", "Ottawa")
	mobile.shows("2 of 2 available")

	keyboard.shows("All 3 nodes agree.")
	keyboard.press("Choose a role")
	keyboard.press("Continue")
	keyboard.shows("2 of 2 available")
	keyboard.tabTo("Book: Seminar, Toronto, Mon 10 Jan, morning")
	keyboard.do(chromedp.KeyEvent(kb.Enter))
	mobile.shows("1 of 2 available")
	keyboard.shows("Yours")
	keyboard.auditLayouts("events", "body", allWidths...)

	keyboard.press("Swap Seminar, Toronto, Mon 10 Jan, morning")
	keyboard.press("Swap to this: Seminar, Toronto, Tue 11 Jan, afternoon")
	keyboard.press("Cancel Seminar, Toronto, Tue 11 Jan, afternoon")
	keyboard.press("Yes, cancel it")
	mobile.shows("2 of 2 available")

	// The customer on the phone is OTWC0001. Three bookings in Montreal use up their monthly limit.
	for _, event := range []string{"MTLM120133", "MTLA120133", "MTLE120133"} {
		c.Must("OTWC0001", seminar(event, conformance.Operation{"op": "bookEvent", "customerID": "OTWC0001"}))
	}
	mobile.click("Book: Seminar, Toronto, Mon 10 Jan, morning")
	mobile.shows("You can book at most 3 events per month outside Ottawa.")
	mobile.auditLayouts("a refusal", "body", allWidths...)
	mobile.click("Book Thu 13 Jan, evening")
	mobile.waitUntil(`document.querySelectorAll('.yours').length === 4`) // three in Montreal, and this one in Ottawa

	hold := conformance.Operation{"op": "holdSeat", "customerID": "TORC0001", "seconds": 1}
	c.Must("TORC0001", seminar("TORM100133", hold))
	keyboard.shows("Your hold has expired.")
	keyboard.press("Got it")
}

// testManager adds, reads and removes events, without a mouse.
func testManager(t *testing.T, c *harness.DevCluster, w *window) {
	w.selectRole("Manage a city", "Toronto")
	w.press("Add an event")
	w.auditLayouts("a new event", "body", allWidths...)
	w.do(chromedp.SetValue(chromedp.CSS("#date"), "2033-01-11"), chromedp.SetValue(chromedp.CSS("#seats"), "1"))
	w.press(eventIDFold)
	w.click("Use a short ID")
	w.press("Add event")
	w.shows("Event added.")
	for _, customer := range []string{"TORC0005", "TORC0006"} {
		c.Must(customer, seminar("TORM100133", conformance.Operation{"op": "bookEvent", "customerID": customer}))
	}
	w.press("Seminar, Mon 10 Jan, morning, 2 of 2 booked")
	w.press(removeEventButton)
	w.tabTo(moveBookings)
	w.typeKeys(" ")
	w.tabTo("Move them to")
	w.typeKeys("L")                  // Later events of this type
	w.shows("→ Tue 11 Jan, morning") // the new event has one seat, so the second guest gets the next event
	w.shows("→ Tue 11 Jan, afternoon")
	w.auditLayouts("city", "body", allWidths...)
	w.press("Remove event (move 2, cancel 0)")
	w.press("Remove event with 2 bookings")
	w.shows("2 bookings moved, 0 cancelled.")
}

// testOperator makes a node return wrong results, and then kills the leader. The page shows each step without a reload.
func testOperator(t *testing.T, c *harness.DevCluster, w *window) {
	w.shows("All 3 nodes agree.")
	w.auditLayouts("cluster", "body", allWidths...)
	w.runScript(`window.stays = true`) // a reload would clear this

	// The page lists only the results of writes. Wrong reads can get the node convicted in half a second, which on a busy
	// machine is before the page's first sample booking. So bookings are already under way.
	stopBooking := keepBooking(t, c)
	defer stopBooking()
	w.waitUntil(`document.querySelector('.tape [role=row]') !== null`)

	buttonLabel := evaluate[string](w, `document.querySelector('[data-do=lie]').innerText`)
	w.press(buttonLabel)
	var node string
	if _, err := fmt.Sscanf(buttonLabel, "Make %s lie", &node); err != nil {
		t.Fatal(err)
	}
	w.waitUntil(`document.querySelector('.tape .odd') !== null`) // a result that differs from the other nodes'
	stopBooking()

	w.resize(1280, "light")
	w.waitUntil(`[...document.querySelectorAll('.story button')].some((step) => step.innerText === 'Convicted' && !step.disabled)`)
	w.click("Convicted") // the page keeps showing this step
	w.shows(node + " is convicted.")
	w.expectOddPattern(node)
	w.screenshotForManual("console.png", 1280, 1000)
	w.auditLayouts("a conviction", "body", allWidths...)
	w.click("Resume")
	w.shows(node + " is back, as incarnation 2.")
	w.waitUntil(`document.querySelector('.tape .by[title*=C90]') !== null`) // the button has also started the sample customers

	leader := c.Leader()
	c.Signal(leader, syscall.SIGKILL)
	w.waitUntil(fmt.Sprintf(`[...document.querySelectorAll('.node')].some((node) => node.dataset.key !== %q && node.querySelector('.lead'))`, leader))
	w.waitUntil(`window.stays`)
}

// keepBooking books and cancels a seat in the background, until stop is called.
func keepBooking(t *testing.T, c *harness.DevCluster) (stop func()) {
	const customer = "MTLC0042"
	ctx, cancel := context.WithCancel(t.Context())

	var booking sync.WaitGroup
	booking.Go(func() {
		for turn := 0; wait.For(ctx, 25*time.Millisecond); turn++ {
			op := []string{"bookEvent", "cancelEvent"}[turn%2]
			operation := seminar("MTLM120133", conformance.Operation{"op": op, "customerID": customer})
			request, release := context.WithTimeout(t.Context(), harness.StopDeadline)
			answer, err := c.REST().Do(request, customer, operation)
			release()
			if err != nil || answer.Status >= 300 {
				t.Errorf("%s: %+v, %v", op, answer, err)
				return
			}
		}
	})
	return func() {
		cancel()
		booking.Wait()
	}
}
