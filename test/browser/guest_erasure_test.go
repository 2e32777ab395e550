//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"dems/frontend/rest"
)

// otherRecordsAdvice selects the advice that other contacts may have the same address.
const otherRecordsAdvice = "[data-key=records]"

// failWaits is a script that keeps the page from ending waiting-list entries.
const failWaits = `(() => {
  const realFetch = fetch;
  window.fetch = (url, ...rest) => String(url).includes('/waits/') ? Promise.reject(new TypeError()) : realFetch(url, ...rest);
})()`

// giveCommitments gives customer something at each of five new events, whose IDs begin with TOR:prefix. They end in
// booked, paid, held, waiting and offered.
func giveCommitments(send func(method, path, body string) string, customer, prefix string) {
	post := func(customer, list, name string) {
		send(http.MethodPost, "/v1/customers/"+customer+"/"+list, fmt.Sprintf(`{"eventType":"seminar","eventID":"TOR:%s%s"}`, prefix, name))
	}
	for _, name := range []string{"booked", "paid", "held", "waiting", "offered"} {
		send(http.MethodPut, "/v1/events/seminar/TOR:"+prefix+name,
			fmt.Sprintf(`{"title":"Seminar %s","date":"2093-06-12","capacity":1,"offerSeconds":3600,"paid":%t}`, name, name == "paid"))
	}
	post(customer, "bookings", "booked")
	post(customer, "bookings", "paid")
	post(customer, "holds", "held")
	for _, name := range []string{"waiting", "offered"} {
		post("TORC:first", "bookings", name)
		post(customer, "waits", name)
	}
	send(http.MethodDelete, "/v1/customers/TORC:first/bookings/TOR:"+prefix+"offered", "")
}

// expectCommitments checks which of the things from giveCommitments customer still has.
func expectCommitments(t *testing.T, send func(method, path, body string) string, customer, want string) {
	t.Helper()
	schedule := send(http.MethodGet, "/v1/customers/"+customer+"/bookings", "")
	var got []string
	for _, name := range []string{"booked", "paid", "held", "waiting", "offered"} {
		if strings.Contains(schedule, "Seminar "+name) {
			got = append(got, name)
		}
	}
	if strings.Join(got, " ") != want {
		t.Errorf("%s has %q, want %q", customer, got, want)
	}
}

func TestGuestErasureEndsWaits(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)

	t.Run("keeps her seats", func(t *testing.T) {
		s := s.in(t)
		giveCommitments(s.manage, "TORC:ann", "a")
		w := s.signInAs("ann")
		w.clickOn(accountLink)
		w.click("Erase my details")
		w.has(1, otherRecordsAdvice)
		w.has(4, ".commitments li") // she can't cancel the paid booking
		if top := evaluate[float64](w, `document.querySelector('[data-key="note erase"] > p').getBoundingClientRect().top`); top < 56 {
			t.Errorf("the question begins at %.0f px, behind the header or above it", top)
		}
		w.auditGuestScreen("15-erase-seats")

		w.runScript(failWaits) // the erasure itself ends them
		w.click("Yes, erase them")
		w.has(1, "#email")
		w.shows("Other records may also have your address")
		expectCommitments(t, s.manage, "TORC:ann", "booked paid held")
	})

	t.Run("cancels her seats, but none unseen", func(t *testing.T) {
		s := s.in(t)
		giveCommitments(s.manage, "TORC:eve", "e")
		w := s.signInAs("eve")
		w.clickOn(accountLink)
		w.click("Erase my details")
		w.click("Also cancel these seats:")
		s.manage(http.MethodPost, "/v1/customers/TORC:eve/bookings", `{"eventType":"seminar","eventID":"TOR:eoffered"}`)
		w.click("Yes, erase them")
		w.has(1, "[role=alert]")
		w.has(2, ".commitments li") // the new booking, and the waiting-list entry
		expectCommitments(t, s.manage, "TORC:eve", "paid waiting offered")

		w.click("Yes, erase them")
		w.has(1, "#email")
		expectCommitments(t, s.manage, "TORC:eve", "paid")
	})
}

// The proxy's cluster is at level 10, where the console has to end the waiting-list entries before an erasure.
func TestManagerEndsCommitments(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	const guest, contact = "TORC:ann", "/v1/customers/TORC:ann/contact"

	start := func(t *testing.T) (p *consoleProxy, w *window, send func(method, path, body string) string) {
		p = startConsoleProxy(t, browser, rest.Config{})
		send = func(method, path, body string) string { return p.mustSend(clerk, method, path, body) }
		send(http.MethodPut, contact, `{"name":"Ann Lee","email":"ann@example.org","signIn":true}`)
		giveCommitments(send, guest, "")
		w = p.open(clerk, desktopWidth)
		w.findGuest(guest)
		return p, w, send
	}

	t.Run("erasing", func(t *testing.T) {
		p, w, send := start(t)
		w.click("Erase…")
		w.showsIn(otherRecordsAdvice, "ann@example.org")
		w.auditLayouts("contacts-erase-seats", ".panel")

		p.on("DELETE .*/waits/", answerProblem(http.StatusServiceUnavailable, "unavailable"))
		w.click("Yes, erase them")
		w.has(1, ".contact [role=alert]")
		send(http.MethodGet, contact, "") // it still exists

		// An erasure that is rejected ends nothing.
		p.on("DELETE .*/waits/", passOn)
		send(http.MethodPut, contact, `{"name":"Ann Roy","email":"ann@example.org"}`)
		w.click("Yes, erase them")
		w.has(1, `[data-key="note overtaken"]`)
		expectCommitments(t, send, guest, "booked paid held waiting offered")

		w.click("Erase…")
		w.click("Yes, erase them")
		w.shows("Contact details erased.")
		expectCommitments(t, send, guest, "booked paid held")
	})

	t.Run("erasing and cancelling", func(t *testing.T) {
		_, w, send := start(t)
		w.click("Erase…")
		w.click("Also cancel these seats:")
		w.click("Yes, erase them")
		w.shows("Contact details erased.")
		expectCommitments(t, send, guest, "")
	})

	t.Run("unticking May sign in", func(t *testing.T) {
		_, w, send := start(t)
		toggle := func() {
			w.click("Edit contact details")
			w.click("May sign in with this address")
			w.click("Save the details")
			w.has(0, "#contactName")
			w.shows("Contact details saved.")
		}

		toggle()
		w.has(5, ".commitments li")
		w.auditLayouts("contacts-cancel-all", ".panel")
		w.click("Keep them")
		expectCommitments(t, send, guest, "booked paid held waiting offered")

		toggle()
		w.has(0, ".commitments")
		toggle()
		w.click("Yes, cancel them")
		w.has(0, ".commitments")
		expectCommitments(t, send, guest, "")
	})
}
