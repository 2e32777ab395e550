//go:build linux

package reliability

import (
	"os"
	"regexp"
	"strings"

	"dems/test/internal/harness"
	"dems/test/qrreader"
	"dems/test/testmail"
)

// guideValues adapts the commands of docs/box-office/free-event.md to the test. Toronto is the last of the three cities
// on the server. So if a new account is in Toronto, it got that city from the event, not as a default.
var guideValues = strings.NewReplacer(
	"BRS", "TOR",
	"tickets.example.org", domain,
	"you@example.org", "maria@guests.test",
	"2031-", "2093-", // nobody gets email about a finished event
	"--capacity 20", "--capacity 1")

type guest struct{ address, name string }

// runFreeEvent follows "Run a free event", with two strangers who want its only seat.
func (v *mailVenue) runFreeEvent() {
	first := guest{address: "zoe@guests.test", name: "Zoë Côté"}
	second := guest{address: "sam@guests.test", name: "Sam Late"}

	v.runGuideStep("--title")               // creates the event
	v.postfix.take("maria@guests.test", "") // the test message of that step

	withPhone(v.first, v.linkInGuide(), func(p phone) {
		p.tap("Book: Pottery")
		v.register(p, first)
		p.awaitOnScreen(".pass .qr")
		p.awaitText(".pass", first.name)
	})
	v.expectAdmitted(v.postfix.take(first.address, "Your ticket"))

	withPhone(v.first, v.linkInGuide(), func(p phone) {
		p.tap("Join the waiting list: Pottery")
		v.register(p, second)
		p.awaitText(".waits", "Position 1")
	})
	v.runGuideStep("export waitlist", second.name, second.address)
	v.runGuideStep("--capacity 30") // makes room for the second guest
	secondTicket := v.postfix.take(second.address, "Your ticket from the waiting list")

	v.runGuideStep("--date 2031-06-19")
	v.expectTold("New date", "19 June 2093", first, second)
	v.runGuideStep("mail write")
	v.expectTold("A message from the organiser", "Please bring an apron.", first, second)

	v.expectAdmitted(secondTicket) // although it was sent before the postponement
	v.runGuideStep("event bookings", first.name, second.name, "TORC:account-")

	v.runGuideStep("event remove")
	v.expectTold("Event cancelled", "Pottery", first, second)
	v.first.await("demsctl mail untold | grep 'no unsent messages'")

	// No guest's address or name may be in the system log.
	v.first.run("journalctl > journal; ! grep -F -e @guests.test -e '" + first.name + "' -e '" + second.name + "' journal")
}

// runGuideStep runs the guide's script that contains part, and expects it to print texts.
func (v *mailVenue) runGuideStep(part string, texts ...string) {
	v.t.Helper()
	const patiently = "export DEMSCTL_TIMEOUT=2m\n"    // the machine may be overloaded
	const asInTerminal = "export DEMSCTL_NAMES=true\n" // the guide's reader has one
	v.t.Log(v.first.run(patiently+asInTerminal+guideValues.Replace(scriptWith(v.t, "../box-office/free-event.md", part)), texts...))
}

// linkInGuide returns the link that the guide tells the manager to share.
func (v *mailVenue) linkInGuide() string {
	page, err := os.ReadFile("../../docs/box-office/free-event.md")
	harness.MustSucceed(v.t, err)
	return guideValues.Replace(regexp.MustCompile("https://[^`]+").FindString(string(page)))
}

// register types all that a stranger has to type: an address, a code and a name.
func (v *mailVenue) register(p phone, g guest) {
	v.t.Helper()
	p.submit("#email", g.address)
	p.submit("#code", signInCode.FindString(v.postfix.take(g.address, "Sign in").Text))
	p.submit("#name", g.name)
}

// expectAdmitted reads the QR code in a delivered message, and scans it at the door.
func (v *mailVenue) expectAdmitted(ticket testmail.Message) {
	v.t.Helper()
	if len(ticket.Pictures) != 1 {
		v.t.Fatalf("%q has %d pictures, want one QR code", ticket.Subject, len(ticket.Pictures))
	}
	code, err := qrreader.Read(ticket.Pictures[0])
	harness.MustSucceed(v.t, err)
	v.first.run("echo "+code+" | demsctl --timeout 2m --user TORD:front check-in seminar/TOR:pottery", "ADMIT")
}

// expectTold waits until each of guests has a message about subject, which must contain text.
func (v *mailVenue) expectTold(subject, text string, guests ...guest) {
	v.t.Helper()
	for _, g := range guests {
		if got := v.postfix.take(g.address, subject); !strings.Contains(got.Text, text) {
			v.t.Errorf("the message %q to %s lacks %q:\n%s", got.Subject, g.address, text, got.Text)
		}
	}
}
