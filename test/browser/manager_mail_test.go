//go:build linux

package browser

import (
	"fmt"
	"net/http"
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
	c := harness.StartForGuests(t, 1, server)
	manager := c.NewUserClient(clerk, 1)
	const event = `{"title":"Pottery","date":"2093-06-12","startTime":"19:30","capacity":9}`
	if status := manager.Ask(t.Context(), http.MethodPut, c.URL+"/v1/events/seminar/TOR:pottery", event); status != http.StatusCreated {
		t.Fatalf("adding the event: status %d", status)
	}

	w := openWindow(t, startBrowser(t), c.URL, desktopWidth)
	w.has(1, accountLink)
	w.goToFragment("token=" + manager.Token)
	w.click("Sign in as " + clerk)
	w.has(1, "[data-do=unsent]")

	managerImportsRecipients(w, server)
	managerCorrectsAddress(w, server)
	managerWritesToGuests(w, server)
	managerPreviewsNews(w)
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
	w.fill("#messageText", text)
	w.click("Send…")
	w.auditLayouts("mail-message", "[data-do=confirm]")
	w.doubleClick("[data-do=confirm]")
	w.shows("will be sent to 3 guests")
	w.waitUntil(`messageText.value === ''`)

	w.has(3, unsentEmails+" li") // Dev, and both of Cleo's messages
	w.showsIn(unsentEmails, "Dev Evans")
	w.lacks("TORC:")
	awaitMessages(w.t, server, 1, "ada@example.org", text)
	w.click("Back")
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
	w.showsIn("[data-key=effect]", threeOfFourReached)
	w.auditLayouts("mail-postpone", "[data-key=effect]")
	w.click("Discard")

	w.click(removeEventButton)
	w.showsIn("[data-key=reach]", threeOfFourReached)
	w.has(0, "[data-do=unsent]") // this button appears once the console knows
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
