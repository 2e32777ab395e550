//go:build linux

package browser

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/testmail"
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
	s := startGuestSite(t, "--site-name", "Harbour <Seminars>", "--languages", "en,fr")
	put := func(path, body string) { s.manage(http.MethodPut, "/v1/events/seminar/"+path, body) }
	put("TOR:pottery", `{"title":"Pottery","date":"2093-06-11","capacity":9}`)
	put("TOR:sky", fmt.Sprintf(`{"title":"Night <i>Sky</i>","date":"2093-06-12","startTime":"19:30","venue":"Pier 4, Toronto",
		"capacity":9,"description":%q}`, "Stars <img src=x>\nand planets.\n\n\nBring:\n- a coat\n• https://example.org/map\n"+
		"3) third\n4. fourth\n-5 degrees, see javascript:alert(1) or http://example.org"))

	t.Run("stranger", func(t *testing.T) { testEventPageOfStranger(s.in(t)) })
	t.Run("damaged links", func(t *testing.T) { testDamagedLinks(s.in(t)) })
	t.Run("festival in French", func(t *testing.T) { testFestivalOnPhone(s.in(t)) })
	t.Run("returning guest", func(t *testing.T) { testEventPageComesFirst(s.in(t)) })
	t.Run("link in another browser", func(t *testing.T) { testLinkSaysWhatIsLeft(s.in(t)) })
	t.Run("switch", func(t *testing.T) { testSwitchInMidBooking(s.in(t)) })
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

func testDamagedLinks(s guestSite) {
	s.manage(http.MethodPut, "/v1/events/seminar/TOR:jr.", `{"title":"Junior","date":"2093-06-13","capacity":9}`)
	const (
		sky    = "#events/seminar/TOR:sky"
		junior = "#events/seminar/TOR:jr%2E"
	)

	w := s.openPhone(s.url + "/")
	for damaged, want := range map[string]string{
		"?utm_source=news" + sky:                             sky,
		sky + "?utm_source=news&utm_medium=email":            sky,
		sky + "&fbclid=1#top":                                sky,
		"%23events/seminar/TOR:sky?utm_source=news":          sky,
		"%2523events%252Fseminar%252FTOR%253Asky":            sky,
		"?utm_source=news%23events%2Fseminar%2FTOR%3Asky":    sky,
		"/" + sky + "/":                                      sky,
		sky + "...":                                          sky,
		sky + ").":                                           sky,
		sky + "%C2%A0%C2%BB":                                 sky,
		"#/Events/Seminar/TOR:s%E2%80%8Bky%20and%20more%E2%": sky,
		"#events/seminar/TOR:jr..":                           junior,
		junior:                                               junior,
	} {
		s.t.Log("opening", damaged)
		w.reopen(s.url + "/" + damaged)
		w.has(1, ".event [data-do=book]")
		w.waitUntil(fmt.Sprintf(`location.hash.toLowerCase() === %q`, strings.ToLower(want)))
	}

	w.reopen(s.url + "/?utm_source=news" + sky)
	w.runScript(`navigator.share = async ({url}) => window.shared = url`)
	w.clickOn("[data-do=share]")
	w.waitUntil(fmt.Sprintf(`window.shared === %q`, s.url+"/"+sky))
}

// testFestivalOnPhone books the one seat that a guest may have at an event of three days, on a small phone.
func testFestivalOnPhone(s guestSite) {
	s.manage(http.MethodPut, "/v1/events/seminar/TOR:festival", `{"title":"Festival des lanternes","date":"2094-07-01","startTime":"18:00",
		"endDate":"2094-07-03","endTime":"09:30","venue":"Grande salle","capacity":9,"ticketTypes":["Adulte","Enfant"]}`)
	const (
		when  = "du jeudi 1er juillet 2094 à 18 h au samedi 3 juillet 2094 à 9 h 30"
		place = "Grande salle, Toronto"
	)
	says := func(text, part string) bool { // whatever the kinds of spaces, and the case
		return strings.Contains(strings.ToLower(strings.Join(strings.Fields(text), " ")), strings.ToLower(part))
	}

	w := s.signInAs("lea")
	w.reopen(s.url + "/?lang=fr#events/seminar/TOR:festival")
	w.clickOn(".event [data-do=book]")
	if header := evaluate[string](w, `document.querySelector('.event header').innerText`); !says(header, when+" "+place) {
		s.t.Errorf("the page says %q, want %q and %q", header, when, place)
	}

	for _, step := range []struct{ more, want string }{{"Enfant", "0,1"}, {"Adulte", "1,0"}, {"Enfant", "0,1"}} {
		w.clickOn("[data-type=" + step.more + "] + button")
		w.waitUntil(fmt.Sprintf(`[...document.querySelectorAll('.quantity input')].map(({value}) => value).join() === %q`, step.want))
	}
	w.auditGuestScreen("festival-choice")

	w.do(chromedp.EmulateViewport(phoneWidth, 600))
	w.clickOn(".chooser .main")
	w.showsIn(ticketCard, "Enfant")
	w.has(1, ticketCard+" .qr")
	for _, selector := range []string{".passes h1", ".passes .note[role=status]", ticketCard + " .qr"} {
		w.hasOnScreen(selector)
	}
	w.savePicture("festival-booked")
	w.auditGuestScreen("festival-ticket")

	harness.Eventually(s.t, windowDeadline, "an email with the page's words", func() error {
		if !slices.ContainsFunc(s.delivered(), func(m testmail.Message) bool { return says(m.Text, when) && says(m.Text, place) }) {
			return errors.New("none has them")
		}
		return nil
	})

	w.clickOn("[data-do=programme]")
	w.captureDownloads()
	w.clickOn("[data-do=calendar]")
	if file := w.nextDownload(); !strings.Contains(file, `LOCATION:Grande salle\, Toronto`) {
		s.t.Errorf("the calendar file lacks the city:\n%s", file)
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
	w.waitUntil(`document.activeElement.matches('h1')`)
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

// testSwitchInMidBooking changes to French in an English browser, after the guest has chosen her event.
func testSwitchInMidBooking(s guestSite) {
	w := s.openPhone(s.url + "/#events/seminar/TOR:sky")
	w.clickOn("[data-do=book]")
	w.showsIn(".account .note", "Fri 12 Jun")
	w.click("Français")
	w.showsIn(".account .note", "ven. 12 juin")

	s.register(w, "eve@example.org", "Ève")
	first := slices.IndexFunc(s.delivered(), func(message testmail.Message) bool { return message.To == "eve@example.org" })
	if page := s.delivered()[first].HTML; !strings.Contains(page, `lang="fr`) || strings.Contains(page, `lang="en`) {
		s.t.Errorf("the sign-in message is not in French alone: %s", page)
	}

	// A reload asks for the browser's language first.
	w.has(1, ticketCard)
	w.runScript(`window.isOld = true`)
	w.do(chromedp.Reload())
	w.waitUntil(`!window.isOld && document.documentElement.lang === 'fr'`)
	w.has(1, ticketCard)

	w.goToFragment("token=" + s.manager.Token)
	w.has(1, "[data-submit=accept]")
	w.has(0, ".languages") // the switch would lose the token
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

// TestEventPageBesideOthers brings other events, and failures, onto the page of one event.
func TestEventPageBesideOthers(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	const full, later = "seminar/TOR:full", "seminar/TOR:later"
	for name, run := range map[string]func(*consoleProxy, *window){
		"the next event is named": func(_ *consoleProxy, w *window) {
			w.goToFragment("events/" + full)
			w.clickOn("[data-do=next]")
			w.expectOneProminent("[data-key=offer]")
			w.clickOn("[data-key=offer]")
			w.showsIn(".chooser", "Later")
		},
		"an order of other events": func(p *consoleProxy, w *window) {
			p.putEvent("seminar/TOR:third", eventFields{"title": "Third", "date": "2033-06-13", "capacity": 9})
			p.holdOrder(visitor, "console-1", orderItem("seminar/TOR:third", 1, noCategory))
			w.has(1, ".order")
			w.goToFragment("events/" + later)
			w.expectOneProminent(".event [data-do=book]")
			w.has(0, "[data-do=confirmOrder]")
			w.click("Go to the order")
			w.has(1, "[data-do=confirmOrder]")
		},
		"removed while seats are chosen": func(p *consoleProxy, w *window) {
			w.goToFragment("events/" + later)
			w.clickOn(".event [data-do=book]")
			w.has(1, ".chooser")
			p.mustSend(clerk, http.MethodDelete, "/v1/events/"+later, "")
			w.showsIn("h1", "Event not found")
			w.has(0, ".chooser")
		},
		"a paid event that is newer than the cached list": func(p *consoleProxy, w *window) {
			const paid = "seminar/TOR:paid"
			p.putEvent(paid, eventFields{"title": "Paid", "date": "2033-06-13", "capacity": 9, "paid": true})
			p.mustSend(clerk, http.MethodPost, "/v1/customers/"+visitor+"/bookings", `{"eventType":"seminar","eventID":"TOR:paid"}`)
			var lookups atomic.Int32
			p.on("GET /v1/events[?]", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
				if r.URL.Query().Get("eventID") == "" || lookups.Add(1) == 1 {
					answerWith(http.StatusOK, "application/json", `{"events":[]}`)(w, r, frontEnd)
					return
				}
				frontEnd.ServeHTTP(w, r)
			})
			w.do(chromedp.Reload())
			w.showsIn(bookingCard, "contact the seller")
			w.has(0, "[data-do=cancel]")
		},
		"tickets without the list of events": func(p *consoleProxy, w *window) {
			p.book(visitor, later)
			p.on("GET /v1/events[?]", answerProblem(http.StatusServiceUnavailable, "unavailable"))
			w.goToFragment("events/" + later)
			w.do(chromedp.Reload())
			w.showsIn("h1", "Later")
			w.has(1, ".event [role=alert]")
			w.clickOn("[data-do=tickets]")
			w.has(1, ticketCard)
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := startConsoleProxy(t, browser, rest.Config{})
			p.putEvent(full, eventFields{"title": "Full", "date": "2033-06-11", "capacity": 1})
			p.putEvent(later, eventFields{"title": "Later", "date": "2033-06-12", "capacity": 9, "seatsPerCustomer": 2})
			p.book("TORC:first", full)
			w := p.open(visitor, phoneWidth)
			w.shows("Later")
			run(p, w)
		})
	}
}
