package rest_test

import (
	"log/slog"
	"strings"
	"testing"

	"dems/frontend/rest"
)

const (
	annsGuestList = "Customer,Name,Email\n243,Ann Lee,ann@example.org\n" // her customer ID becomes TORC:243
	annsContact   = "/v1/customers/TORC:243/contact"
	toHamlet      = "set=event%3Dseminar/TOR:hamlet" // the import option that sets the event of every row
)

func TestImportStoresContactsOnlyOnRequest(t *testing.T) {
	s := newSite(t)
	s.expect(200, s.requestAfterPreview("contacts=true", twoShows), twoShows, `"created":2`, lacks(`"contacts"`))
	s.expect(200, s.requestAfterPreview(toHamlet, annsGuestList), annsGuestList, `"booked":1`)
	s.expect(404, "GET "+annsContact, "")

	confirm := s.requestAfterPreview(toHamlet+"&contacts=true", annsGuestList, `"contact":"guestName"`, `"outcome":"created","name":"Ann Lee"`)
	s.expect(200, confirm, annsGuestList, `"booked":0`, `"contacts":{"created":1`, lacks("Ann"), lacks("ann@"))
	s.expect(200, "GET "+annsContact, "", `"email":"ann@example.org"`, lacks("signIn"))

	// A late retry does not undo an erasure.
	s.expect(200, "DELETE "+annsContact, "")
	s.expect(200, confirm, annsGuestList)
	s.expect(404, "GET "+annsContact, "")
}

func TestConfirmationCoversOnlyThePreviewedContacts(t *testing.T) {
	const toLear = "set=event%3Dseminar/TOR:lear&contacts=true"
	s := newSite(t)
	s.expect(200, s.requestAfterPreview("", twoShows), twoShows)
	s.expect(200, s.requestAfterPreview(toHamlet, annsGuestList), annsGuestList)
	// TORC:243 already has a booking, and might be somebody else. So the preview has no token ("plan") with which to
	// confirm it, until the option contact-changes decides.
	s.expect(200, previewImport+toLear, annsGuestList, lacks(`"plan"`), `"option":"contact-changes"`, `"conflict":"other_bookings"`)

	confirm := s.requestAfterPreview(toLear+"&contact-changes=apply", annsGuestList)
	s.expect(201, "PUT "+annsContact, `{"name":"Bob"}`) // makes the preview outdated
	s.expect(412, confirm, annsGuestList)

	s.expect(200, previewImport+toLear, annsGuestList, lacks(`"plan"`), `"previousName":"Bob","conflict":"differs"`)
	s.expect(200, s.requestAfterPreview(toLear+"&contact-changes=keep", annsGuestList), annsGuestList, `"booked":1`, `"kept":1`)
	s.expect(200, "GET "+annsContact, "", `"name":"Bob"`, lacks("email"))
}

func TestPreviewCountsMessagesWhileMailIsOn(t *testing.T) {
	const request, guests = previewImport + "set=event%3Dseminar/TOR:gala&contacts=true", annsGuestList + "244,Bob,\n"
	s, _ := newMailSite(t)
	// Ann has an email address, and Bob has none.
	s.expect(200, request, guests, `"mail":{"recipients":1,"unreachable":1}`)
	s.expect(200, "POST /v1/mail/stop", "")
	s.expect(200, request, guests, lacks(`"mail"`))
}

// loggedLines receives each line of a log.
type loggedLines chan string

func (l loggedLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestImportedContactsAreAuditedByID(t *testing.T) {
	s, lines := newSite(t), make(loggedLines, 100)
	s.handler = rest.NewHandler(s.cluster, rest.Config{Logger: slog.New(slog.NewTextHandler(lines, nil))})
	s.expect(200, s.requestAfterPreview("", twoShows), twoShows)
	s.expect(200, s.requestAfterPreview(toHamlet+"&contacts=true", annsGuestList), annsGuestList)

	if line := <-lines; !strings.Contains(line, "created=TORC:243") || strings.Contains(line, "Ann") {
		t.Errorf("got the first line %q, want one with the guest's ID, and no name", line)
	}
}
