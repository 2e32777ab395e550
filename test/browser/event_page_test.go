//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"
)

// prominentButtons is a script that counts the buttons that are filled with the colour of the text.
const prominentButtons = `[...document.querySelectorAll('main :is(button, a.button):not(.spot)')]
  .filter((button) => getComputedStyle(button).backgroundColor === getComputedStyle(document.documentElement).color).length`

// expectOneProminent waits until the control at selector is the only prominent button.
func (w *window) expectOneProminent(selector string) {
	w.t.Helper()
	w.has(1, selector)
	w.waitUntil(prominentButtons + ` === 1`)
}

// TestEventPage opens the links of events as guests do.
func TestEventPage(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t, "--site-name", "Harbour <Seminars>")
	put := func(path, body string) { s.manage(http.MethodPut, "/v1/events/seminar/"+path, body) }
	put("TOR:pottery", `{"title":"Pottery","date":"2093-06-11","capacity":9}`)
	put("TOR:sky", fmt.Sprintf(`{"title":"Night <i>Sky</i>","date":"2093-06-12","startTime":"19:30","venue":"Pier 4, Toronto",
		"capacity":9,"description":%q}`, "Stars <img src=x>\nand planets.\n\n\nBring:\n- a coat\n• https://example.org/map\n"+
		"3) third\n4. fourth\n-5 degrees, see javascript:alert(1) or http://example.org"))

	t.Run("stranger", func(t *testing.T) { testEventPageOfStranger(s.in(t)) })
	t.Run("returning guest", func(t *testing.T) { testEventPageComesFirst(s.in(t)) })
	t.Run("link in another browser", func(t *testing.T) { testLinkSaysWhatIsLeft(s.in(t)) })
	t.Run("expired staff", func(t *testing.T) { testStaffAreToldHowToSignIn(s.in(t)) })
}

func testEventPageOfStranger(s guestSite) {
	w := s.openPhone(s.url + "/#events/seminar/TOR:sky")
	w.expectOneProminent("[data-do=book]")
	w.hasOnScreen("[data-do=book]")
	w.has(0, "[data-do=collect], form, .event details")
	w.auditLayouts("event-page", "body")

	for script, want := range map[string]string{
		`document.title`:                         "Night <i>Sky</i> · Harbour <Seminars>",
		`document.querySelector('h1').innerText`: "Night <i>Sky</i>",
		`[...document.querySelectorAll('.event header p')].map((p) => p.innerText).join('|')`: "Friday 12 June 2093\n19:30|Pier 4, Toronto",
		`[...document.querySelectorAll('.prose > *')].map((e) => e.localName).join()`:         "p,p,ul,ol,p",
		`document.querySelector('.prose p').innerText`:                                        "Stars <img src=x>\nand planets.",
		`[...document.querySelectorAll('.prose ol li')].map((e) => e.value).join()`:           "3,4",
		`[...document.querySelectorAll('.prose a')].map((a) => a.href).join()`:                "https://example.org/map",
	} {
		if got := evaluate[string](w, script); got != want {
			s.t.Errorf("%s is %q, want %q", script, got, want)
		}
	}

	for _, damaged := range []string{"seminar/TOR:sk", "seminar/TO", "semi%20nar/TOR:sky"} {
		w.reopen(s.url + "/#events/" + damaged)
		w.showsIn("h1", "Event not found")
	}
}

func testEventPageComesFirst(s guestSite) {
	w := s.signInAs("ida")
	s.manage(http.MethodPost, "/v1/customers/TORC:ida/bookings", `{"eventType":"seminar","eventID":"TOR:pottery"}`)
	w.reopen(s.url + "/#events/seminar/TOR:sky")
	w.expectOneProminent("[data-do=book]")
	w.showsIn(".news", "The organiser booked it")
	w.hasOnScreen("h1")
	w.waitUntil(`document.querySelector('h1').offsetTop < document.querySelector('.news').offsetTop`)
	w.has(0, ".bookings, [data-do=collect]")
	w.auditGuestScreen("event-returning")

	w.clickOn("[data-do=book]")
	w.click("Back to the event")
	w.expectOneProminent("[data-do=tickets]")
	w.has(0, "[data-do=swap]")
	w.click("All events and your bookings")
	w.has(2, bookingCard)
}

func testLinkSaysWhatIsLeft(s guestSite) {
	first := s.openPhone(s.url + "/#events/seminar/TOR:sky")
	first.clickOn("[data-do=book]")
	_, link := s.askForCode(first, "una@example.org")

	other := s.openPhone(link)
	other.submitField("#name", "Una")
	other.showsIn(".event .note", "nothing is booked yet")
	other.expectOneProminent("[data-do=book]")
	other.auditGuestScreen("event-unfinished")
	other.clickOn("[data-do=book]")
	other.click("Back to the event")
	other.has(1, ".bookings")
	other.lacks("nothing is booked yet")
}

// testStaffAreToldHowToSignIn uses a manager's token with a wrong signature, which is rejected like an expired one.
func testStaffAreToldHowToSignIn(s guestSite) {
	const advice = "Staff need a new sign-in link"
	rejected := s.manager.Token[:len(s.manager.Token)-8] + "AAAAAAAA"

	w := s.openPhone(s.url + "/#token=" + rejected)
	w.showsIn("[role=alert]", advice)

	w.runScript(fmt.Sprintf(`sessionStorage.dems = '{"Authorization":"Bearer %s"}'`, rejected))
	w.do(chromedp.Reload())
	w.has(1, "#token")
	w.showsIn("[role=alert]", advice)
	w.waitUntil(`!document.querySelector('#email').checkVisibility()`)
	w.auditLayouts("staff-expired", "body")
	w.clickOn("details summary")
	w.hasOnScreen("#email")
}
