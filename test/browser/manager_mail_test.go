//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/internal/mail"
	"dems/test/internal/harness"
	"dems/test/testmail"
)

// TestManagerEmailsGuests has one guest whom email reaches, one with a mistyped address, one with a full mailbox, and
// one without an address.
func TestManagerEmailsGuests(t *testing.T) {
	t.Parallel()
	server := testmail.Start(t, testmail.Config{})
	server.SetRule(func(stage mail.Stage, to string) error {
		if stage != mail.StageRecipient {
			return nil
		}
		// These are SMTP's replies for an unknown mailbox and a full one.
		return map[string]error{"bne@example.org": testmail.Reply(550, "5.1.1"), "cleo@example.org": testmail.Reply(552, "5.2.2")}[to]
	})
	w, send := openAsManager(t, server)
	send(http.MethodPut, "/v1/events/seminar/TOR:pottery", `{"title":"Pottery","date":"2093-06-12","startTime":"19:30","venue":"Old kiln (east)","capacity":4}`)

	managerImportsRecipients(w, server)
	managerCorrectsAddress(w, server)

	send(http.MethodPut, "/v1/customers/TORC:eve/contact", `{"name":"Eve;=Late","email":"eve@example.org"}`)
	send(http.MethodPut, "/v1/customers/TORC:fay/contact", `{"name":"Fay Gold"}`)
	send(http.MethodPut, "/v1/customers/TORC:gus/contact", `{"name":"Gus Hill"}`)
	send(http.MethodPut, "/v1/events/seminar/TOR:pottery", `{"capacity":5}`)
	send(http.MethodPost, "/v1/customers/TORC:hal/holds", `{"eventType":"seminar","eventID":"TOR:pottery"}`) // Hal has never waited
	for _, customer := range []string{"TORC:fay", "TORC:eve", "TORC:gus"} {
		send(http.MethodPost, "/v1/customers/"+customer+"/waits", `{"eventType":"seminar","eventID":"TOR:pottery"}`)
	}
	send(http.MethodPut, "/v1/events/seminar/TOR:pottery", `{"capacity":6,"offerSeconds":3600}`) // Fay gets an offer
	managerWritesToGuests(w, server)
	managerDownloadsWaitingList(w)
	managerCorrectsVenue(w)
	managerPreviewsNews(w)

	send(http.MethodPut, "/v1/events/seminar/TOR:past", `{"title":"Weaving","date":"2093-06-13","capacity":1}`)
	send(http.MethodPost, "/v1/customers/TORC:eve/bookings", `{"eventType":"seminar","eventID":"TOR:past"}`)
	send(http.MethodPut, "/v1/events/seminar/TOR:past", `{"date":"2020-06-13"}`)
	managerPreviewsRemovalOfFinishedEvent(w)
}

// openAsManager starts a site that sends its email to server. It returns a manager's console, and a function that sends
// requests as that manager.
func openAsManager(t *testing.T, server *testmail.Server) (*window, func(method, path, body string)) {
	c := harness.StartForGuests(t, 1, server)
	manager := c.NewUserClient(clerk, 1)
	send := func(method, path, body string) {
		t.Helper()
		if status := manager.Ask(t.Context(), method, c.URL+path, body); status != http.StatusCreated && status != http.StatusOK {
			t.Fatalf("%s %s: status %d", method, path, status)
		}
	}

	w := openWindow(t, startBrowser(t), c.URL, desktopWidth)
	w.has(1, accountLink)
	w.goToFragment("token=" + manager.Token)
	w.click("Sign in as " + clerk)
	w.has(1, "[data-do=unsent]")
	return w, send
}

// awaitMessages waits until address has got exactly want messages that contain text.
func awaitMessages(t *testing.T, server *testmail.Server, want int, address, text string) {
	t.Helper()
	harness.Eventually(t, windowDeadline, "messages with "+text+" for "+address, func() error {
		got := 0
		for _, message := range server.Messages() {
			if message.To == address && strings.Contains(message.Text, text) {
				got++
			}
		}
		if got != want {
			return fmt.Errorf("there are %d, want %d", got, want)
		}
		return nil
	})
}

// threeOfFourReached counts every guest who has an address, which Dev doesn't.
const threeOfFourReached = "3 guests will get an email. 1 guest can’t be reached"

// reachedWithWaitlist adds Eve, who has an address, and Fay and Gus, who don't.
const reachedWithWaitlist = "4 guests will get an email. 3 guests can’t be reached"

func managerImportsRecipients(w *window, server *testmail.Server) {
	w.click("Import")
	w.has(1, ".dropzone")
	w.dropText("guests.csv", guestFile([]person{
		{"Ada", "Brown", "ada@example.org"}, {"Ben", "Chen", "bne@example.org"}, {"Cleo", "Diaz", "cleo@example.org"}, {"Dev", "Evans", ""},
	}))
	w.fill("#import-event", "seminar/TOR:pottery")
	w.showsIn("[data-key=reach]", threeOfFourReached)
	w.auditLayouts("mail-import", ".summary")
	w.click("Import 4 rows")
	w.shows("Imported guests.csv")
	awaitMessages(w.t, server, 1, "ada@example.org", "Pottery")
}

func managerCorrectsAddress(w *window, server *testmail.Server) {
	w.click("Toronto")
	w.click("Unsent email")
	w.showsIn(unsentEmails, "waiting for a correct address")
	w.has(2, unsentEmails+" li") // Ben's ticket and Cleo's
	w.showsIn(unsentEmails, "Cleo Diaz")
	w.auditLayouts("mail-unsent", ".panel")

	w.click("Ben Chen")
	w.showsIn(".contact", "undeliverable")
	w.auditLayouts("mail-undeliverable", ".panel")
	w.click("Edit contact details")
	w.fill("#contactEmail", "ben@example.org")
	w.click("Save the details")
	awaitMessages(w.t, server, 1, "ben@example.org", "Pottery")

	w.click("Resend by email")
	awaitMessages(w.t, server, 2, "ben@example.org", "Pottery")
	w.auditLayouts("mail-resent", ".panel")
}

func managerWritesToGuests(w *window, server *testmail.Server) {
	const text = "Bring an <apron> & old shoes."
	w.clickOn("[data-do=jump]") // to the event's month
	w.clickOn(calendarEvent)
	w.click("Email the guests")
	w.showsIn("[data-key=reach]", threeOfFourReached)
	w.clickOn("[name=includeWaitlist]")
	w.showsIn("[data-key=reach]", reachedWithWaitlist)
	w.fill("#messageText", text)
	w.click("Send…")
	w.auditLayouts("mail-message", "[data-do=confirm]")
	w.doubleClick("[data-do=confirm]")
	w.shows("will be sent to 4 guests")
	w.waitUntil(`messageText.value === ''`)

	w.has(5, unsentEmails+" li") // Dev, Fay and Gus, and both of Cleo's messages
	w.showsIn(unsentEmails, "Dev Evans")
	w.lacks("TORC:")
	awaitMessages(w.t, server, 1, "ada@example.org", text)
	awaitMessages(w.t, server, 1, "eve@example.org", text)
	w.click("Back")
}

// shortenWaitlistPages makes the pages of a downloaded waiting list one line long.
const shortenWaitlistPages = `((send) => window.fetch = (url, init) => {
  return send(String(url).includes('/waits?') ? String(url).replace('limit=1000', 'limit=1') : url, init);
})(fetch)`

func managerDownloadsWaitingList(w *window) {
	w.captureDownloads()
	w.retryScript(shortenWaitlistPages)
	w.retryScript(`performance.clearResourceTimings()`)
	w.clickOn("[data-do=saveWaitlist]")
	want := regexp.MustCompile("^eventType,eventID,date,title,customerID,status,position,heldUntil,seats,category,name,email\n" +
		`seminar,TOR:pottery,2093-06-12,Pottery,TORC:eve,waiting,1,,1,,Eve;=Late,eve@example.org\n` +
		`.*,TORC:gus,waiting,2,,1,.*\n` +
		`.*,TORC:fay,pending,,\d{4}-[^,]+,1,.*\n$`)
	if got := w.nextTableText(); !want.MatchString(got) {
		w.t.Errorf("got the file %q, want %s", got, want)
	}
	w.waitUntil(`performance.getEntriesByType('resource').some(({name}) => /waits\?.*after=/.test(name))`) // a second page was read
	w.auditLayouts("mail-waitlist", "[data-do=saveWaitlist]")
}

func managerCorrectsVenue(w *window) {
	w.click("Edit details")
	w.fill("[name=venue]", "Old  Kiln (East)")
	w.showsIn("[data-key=effect]", "nobody will get an email")
	w.fill("[name=venue]", "Old kiln (west)")
	w.showsIn("[data-key=effect]", reachedWithWaitlist)
	w.lacks("those on the waiting list")
	w.click("Discard")
}

// withholdMailStatus fails every request for the state of email until hasMailStatus is set.
const withholdMailStatus = `((send) => window.fetch = (url, init) => {
  const isWithheld = new URL(url, location.href).pathname === '/v1/mail' && !window.hasMailStatus;
  return isWithheld ? Promise.reject(new TypeError('withheld')) : send(url, init);
})(fetch)`

// managerPreviewsNews checks that postponing and removing an event say who will get an email, even before the console
// has learnt that the site sends email.
func managerPreviewsNews(w *window) {
	w.addScript(withholdMailStatus)
	w.do(chromedp.Reload())
	w.clickOn(calendarEvent)

	w.click("Postpone")
	w.showsIn("[data-key=effect]", reachedWithWaitlist)
	w.auditLayouts("mail-postpone", "[data-key=effect]")
	w.click("Discard")

	w.click(removeEventButton)
	w.click(cancelBookings)
	w.showsIn("[data-key=reach]", "4 guests will get an email") // the waiting list hears of a removal
	w.has(0, "[data-do=unsent]")                                // this button appears once the console knows
	w.retryScript(`window.hasMailStatus = true`)
	w.showsIn(".people", "Ada Brown")
	w.auditLayouts("mail-removal", "[data-do=remove]")
	w.clickOn("[data-do=remove]")
	w.clickOn("[data-do=confirm]")
	w.showsIn(reportTable, "Dev Evans")
	w.auditLayouts("mail-removed", ".panel")

	w.click("Unsent email")
	w.showsIn(unsentEmails, "Cancelled event")
	w.showsIn(unsentEmails, "Cleo Diaz")
	w.lacks("TOR:")
}

func managerPreviewsRemovalOfFinishedEvent(w *window) {
	w.clickOn("[data-do=jump]") // to the event's month
	w.clickOn(calendarEvent)
	w.click(removeEventButton)
	w.moveBookingsTo(clustersChoice)
	w.showsIn("[data-key=reach]", "only guests who are moved to a future event")
	w.auditLayouts("mail-removal-finished", "[data-do=remove]")
}

// emptyFirstPage makes the list of unsent email begin with an empty page, as it does after many changes without a message.
const emptyFirstPage = `((send) => window.fetch = (url, init) => {
  const {pathname, searchParams} = new URL(url, location.href);
  if (pathname !== '/v1/mail/unsent') {
    return send(url, init);
  }
  return searchParams.has('after') ? send(pathname, init) : Promise.resolve(Response.json({messages: [], next: 'more'}));
})(fetch)`

func TestManagerSeesWhoMissedAnOffer(t *testing.T) {
	t.Parallel()
	server := testmail.Start(t, testmail.Config{})
	server.SetRule(func(stage mail.Stage, _ string) error {
		if stage != mail.StageRecipient {
			return nil
		}
		return testmail.Reply(452, "4.2.2") // the mailbox is full
	})
	w, send := openAsManager(t, server)

	const event = "/v1/events/seminar/TOR:pottery"
	send(http.MethodPut, event, `{"title":"Pottery","date":"2093-06-12","capacity":1,"offerSeconds":1}`)
	send(http.MethodPut, "/v1/customers/TORC:eve/contact", `{"name":"Eve Late","email":"eve@example.org"}`)
	send(http.MethodPost, "/v1/customers/TORC:ada/bookings", `{"eventType":"seminar","eventID":"TOR:pottery"}`)
	send(http.MethodPost, "/v1/customers/TORC:eve/waits", `{"eventType":"seminar","eventID":"TOR:pottery"}`)
	send(http.MethodPut, event, `{"capacity":2}`) // Eve gets an offer for one second

	w.retryScript(emptyFirstPage)
	w.click("Unsent email")
	w.has(1, unsentEmails+" .missed")
	w.showsIn(unsentEmails, "Eve Late")
	w.auditLayouts("mail-missed", ".panel")
}
