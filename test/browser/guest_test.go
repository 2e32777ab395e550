//go:build linux

package browser

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/test/internal/harness"
	"dems/test/testmail"
)

const stayBox = "[data-change=stay]"

// guestSite is a server at which guests sign in by email.
type guestSite struct {
	t         *testing.T
	browser   context.Context
	url       string
	delivered func() []testmail.Message // all messages so far, oldest first
	manager   *harness.UserClient
}

// startGuestSite starts a server whose front end has flags, and a browser.
func startGuestSite(t *testing.T, flags ...string) guestSite {
	t.Helper()
	server := testmail.Start(t, testmail.Config{})
	c := harness.StartForGuests(t, 1, server, flags...)
	return guestSite{t: t, browser: startBrowser(t), url: c.URL, delivered: server.Messages, manager: c.NewUserClient(clerk, 1)}
}

// in returns the site for use in the subtest t.
func (s guestSite) in(t *testing.T) guestSite {
	s.t = t
	return s
}

// manage sends a manager's request, which must succeed, and returns the response.
func (s guestSite) manage(method, path, body string) string {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	harness.MustSucceed(s.t, err)
	request.Header.Set("Authorization", "Bearer "+s.manager.Token)
	request.Header.Set("Content-Type", "application/json")
	response, err := s.manager.Client.Do(request)
	harness.MustSucceed(s.t, err)
	defer response.Body.Close()

	answer, err := io.ReadAll(response.Body)
	harness.MustSucceed(s.t, err)
	if response.StatusCode >= 300 {
		s.t.Fatalf("%s %s: %s", method, path, answer)
	}
	return string(answer)
}

// signInAs gives the customer TORC:name an account, and signs in to it on a new phone, which stays signed in.
func (s guestSite) signInAs(name string) *window {
	s.t.Helper()
	address := name + "@example.org"
	s.manage(http.MethodPut, "/v1/customers/TORC:"+name+"/contact", fmt.Sprintf(`{"name":%q,"email":%q,"signIn":true}`, name, address))
	w := s.openPhone(s.url + "/#who")
	code, _ := s.askForCode(w, address)
	w.clickOn(stayBox)
	w.submitField("#code", code)
	w.showsIn(accountLink, name)
	return w
}

// openPhone opens link on a new phone.
func (s guestSite) openPhone(link string) *window {
	s.t.Helper()
	w := blankWindow(s.t, s.browser, []string{s.url})
	w.do(chromedp.EmulateViewport(phoneWidth, 1000), chromedp.Navigate(link))
	return w
}

// askForCode enters address into the form that w shows, and returns what the message contains.
func (s guestSite) askForCode(w *window, address string) (code, link string) {
	s.t.Helper()
	return harness.AwaitSignIn(s.t, s.delivered, address, func() {
		w.submitField("#email", address)
		w.has(1, "#code")
	})
}

// register takes a new guest through the forms for the address, the code and the name.
func (s guestSite) register(w *window, address, name string) {
	s.t.Helper()
	code, _ := s.askForCode(w, address)
	w.submitField("#code", code)
	w.submitField("#name", name)
	w.showsIn(accountLink, name)
}

// submitField fills in a field, and clicks the main button of its form.
func (w *window) submitField(selector, value string) {
	w.t.Helper()
	w.has(1, selector)
	w.fill(selector, value)
	w.clickOn("form:has(" + selector + ") button.main")
}

// auditGuestScreen inspects the page on a phone, and checks that it shows no IDs.
func (w *window) auditGuestScreen(name string) {
	w.t.Helper()
	for _, id := range []string{"TOR:", "TORC", "account-", "console-"} {
		w.lacks(id)
	}
	w.auditLayouts("guest-"+name, "body", phoneWidth)
}

const (
	potteryLabel = "Pottery, Toronto, Fri 12 Jun, 19:30"
	lectureLabel = "Night Sky, Toronto, Sat 13 Jun, 19:30"
)

// TestGuestsSignInByEmail follows several guests who begin as strangers, which means without an account.
func TestGuestsSignInByEmail(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t, "--site-name", "Harbour Seminars")
	put := func(path, body string) { s.manage(http.MethodPut, path, body) }
	put("/v1/plans/TOR:hall", `{"rows":[{"section":"Stalls","row":"A","places":"1-6"}]}`)
	put("/v1/events/seminar/TOR:pottery", `{"title":"Pottery","date":"2093-06-12","startTime":"19:30","capacity":1}`)
	put("/v1/events/seminar/TOR:sky", `{"title":"Night Sky","date":"2093-06-13","startTime":"19:30","plan":"TOR:hall","seatsPerCustomer":4}`)

	// This guest begins to book the only seat, but Zoë signs in faster.
	slow := s.openPhone(s.url + "/")
	slow.click("Book: " + potteryLabel)
	zoe := strangerBooksWithCode(s)
	strangerFindsLastSeatTaken(s, slow)
	strangerJoinsWaitingList(s)
	strangerKeepsSeatsThroughLink(s)
	// Zoë's address now has two accounts.
	put("/v1/customers/TORC:brother/contact", `{"name":"Max Côté","email":"zoe@example.org","signIn":true}`)
	other := guestReturnsOnAnotherPhone(s)
	other.reopen(s.url + "/livez") // leaves the console, so this phone learns of the erasure only when it returns
	guestRenamesAndErases(zoe)
	eventLinkSurvivesEndedSignIn(s, other)
}

func strangerBooksWithCode(s guestSite) *window {
	w := s.openPhone(s.url + "/#events/seminar/TOR:pottery")
	w.shows("Pottery")
	w.auditGuestScreen("01-event")
	w.click("Book: " + potteryLabel)
	w.shows("No seat is held yet")
	w.auditGuestScreen("02-address")
	w.submitField("#email", "zoe.example.org")
	w.has(1, "[role=alert]")

	code, _ := s.askForCode(w, "zoe@example.org")
	w.do(chromedp.Reload()) // as a phone does while its owner reads the message
	w.submitField("#code", "00000-00000")
	w.has(1, "[role=alert]")
	w.auditGuestScreen("03-code")
	w.submitField("#code", strings.ToLower(strings.ReplaceAll(code, "-", " "))) // case and separators don't matter

	w.has(1, `form:has(#name) a[href="https://example.org/privacy"]`) // StartForGuests sets this --privacy-url
	w.auditGuestScreen("04-name")
	w.do(chromedp.EmulateViewport(phoneWidth, 660)) // the ticket must be visible even on a short screen
	w.submitField("#name", "Zoë <b>Côté</b>")
	w.hasOnScreen(ticketCard + " .qr")
	w.showsIn(ticketCard, "Zoë <b>Côté</b>")
	w.auditGuestScreen("05-ticket")
	return w
}

func strangerFindsLastSeatTaken(s guestSite, w *window) {
	s.register(w, "sam@example.org", "Sam Late")
	w.has(1, "[role=alert]")
	w.has(1, "[data-do=join]")
	w.auditGuestScreen("14-too-late")
}

func strangerJoinsWaitingList(s guestSite) {
	w := s.openPhone(s.url + "/")
	w.click("Join the waiting list: " + potteryLabel)
	s.register(w, "bob@example.org", "Bob Roy")
	w.showsIn(".waits", "Position 1")
	w.auditGuestScreen("06-waiting")
}

// reopen opens link with nothing but the device's storage, as a new tab does.
func (w *window) reopen(link string) {
	w.t.Helper()
	w.runScript(`addEventListener('pagehide', () => sessionStorage.clear())`)
	w.do(chromedp.Navigate("about:blank"), chromedp.Navigate(link))
}

func strangerKeepsSeatsThroughLink(s guestSite) {
	w := s.openPhone(s.url + "/")
	w.click("Book: " + lectureLabel)
	w.click("Stalls, row A, seat 1, available")
	w.click("Stalls, row A, seat 6, available")
	w.auditGuestScreen("07-seats")
	w.click("Book 2 seats")
	_, link := s.askForCode(w, "ann@example.org")

	w.reopen(link)
	w.submitField("#name", "Ann Lee")
	w.has(2, ticketCard+" .qr")
	w.shows("row A, seat 1")
	w.shows("row A, seat 6")
	w.waitUntil(`navigation.entries().every(({url}) => !url.includes('sign-in'))`) // the secret isn't in the history

	other := s.openPhone(link[:len(link)-4]) // a truncated link
	other.has(1, "[role=alert]")
	other.has(1, "#email")
	other.auditGuestScreen("08-broken-link")
	s.askForCode(other, "ann@example.org")
	other.do(chromedp.Reload())
	other.has(1, "#code")
	_, link = harness.AwaitSignIn(s.t, s.delivered, "ann@example.org", func() {
		s.manage(http.MethodPost, "/v1/sign-ins", `{"email":"ann@example.org","eventType":"seminar","eventID":"TOR:sky"}`)
	})
	other.reopen(strings.Replace(link, "#", "%23", 1)) // as if a mail program had escaped the #
	other.shows("Continue as Ann Lee")
	other.auditGuestScreen("09-link")
	other.click("Continue")
	other.showsIn(".bookings", "2 seats")
	other.waitUntil(`location.hash === '#events/seminar/TOR:sky'`)
}

func guestReturnsOnAnotherPhone(s guestSite) *window {
	w := s.openPhone(s.url + "/")
	w.click("Sign in to see your tickets")
	code, _ := s.askForCode(w, "zoe@example.org")
	w.clickOn(stayBox)
	w.submitField("#code", code)
	w.has(2, "[data-do=useAccount]")
	w.auditGuestScreen("10-accounts")
	w.clickOn(`[data-do=useAccount]:not([value="TORC:brother"])`)
	w.showsIn(".bookings", "Pottery")

	w.reopen(s.url + "/")
	w.showsIn(".bookings", "Pottery")
	w.auditGuestScreen("11-bookings")
	return w
}

// eventLinkSurvivesEndedSignIn opens a link to an event on a phone whose account has been erased. After signing in
// again, the guest arrives at that event.
func eventLinkSurvivesEndedSignIn(s guestSite, w *window) {
	w.do(chromedp.Navigate(s.url + "/#events/seminar/TOR:sky"))
	code, _ := s.askForCode(w, "zoe@example.org")
	w.submitField("#code", code)
	w.showsIn(accountLink, "Max Côté") // the address's only account by now
	w.waitUntil(`location.hash === '#events/seminar/TOR:sky'`)
}

func guestRenamesAndErases(w *window) {
	w.clickOn(accountLink)
	w.submitField("#name", "Zoë Roy")
	w.showsIn(accountLink, "Zoë Roy")
	w.click("Erase my details")
	w.shows("Your tickets stay valid")
	w.auditGuestScreen("12-details")
	w.click("Yes, erase them")
	w.has(1, "#email")
	w.shows("have been erased")
	w.auditGuestScreen("13-erased")
	w.waitUntil(`!/zo[eë]|Bearer/i.test(JSON.stringify([localStorage, sessionStorage]))`)
}
