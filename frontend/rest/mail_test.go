package rest_test

import (
	"slices"
	"strings"
	"testing"

	"dems/frontend/rest"
	"dems/internal/mail"
	"dems/test/testmail"
)

const (
	gala        = " /v1/events/seminar/TOR:gala"
	writeToGala = "POST" + gala + "/messages"
	resendGala  = "POST" + gala + "/resends"
)

// newMailSite returns a site whose messages stay in the outbox. TORC:g1 and TORC:g2 have tickets, and g1 has an address.
func newMailSite(t *testing.T) (site, *testmail.Server) {
	s, server := newSite(t), testmail.Start(t, testmail.Config{})
	s.expect(201, "PUT"+gala, `{"capacity":9,"date":"2099-12-31"}`)
	s.expect(201, "PUT"+zoesContact, zoe)
	s.create("bookings", "TORC:g1", "seminar/TOR:gala")
	s.create("bookings", "TORC:g2", "seminar/TOR:gala")
	s.expect(409, "POST /v1/mail/start", "", "mail_off") // this front end has no mail server yet

	s.handler = rest.NewHandler(s.cluster, rest.Config{Mailer: mail.New(mail.Config{Transport: server.Client()}), FrontEndID: "fe1"})
	s.expect(200, "POST /v1/mail/start", "", `"state":"on"`)
	return s, server
}

// A letter is a manager's message to the guests of an event. Its retry is replayed even after the event was removed.
func TestLetterIsQueuedOnceAndListedUntilItIsDropped(t *testing.T) {
	s, _ := newMailSite(t)
	s.expect(200, "GET"+gala+"/audience", "", `"recipients":1,"unreachable":1,"unreachableIDs":["TORC:g2"]`)
	longest := `{"text":"` + strings.Repeat(`\ud83c\udf89`, 10_000) + `"}` // the most characters, each in its longest JSON form
	s.with("Idempotency-Key", "k").expect(202, writeToGala, longest, `"recipients":1`)
	s.expect(200, "DELETE"+gala, "")
	s.with("Idempotency-Key", "k").expect(202, writeToGala, longest, `"recipients":1`)

	s.expect(200, "GET /v1/mail/unsent?eventType=seminar&eventID=TOR:gala", "", `"TORC:g1","kind":"announcement"`, lacks("@"))
	s.expect(200, "GET /v1/mail/unsent?eventType=seminar&eventID=TOR:gal", "", `{"messages":[]}`) // a prefix of the ID doesn't match
	s.expect(200, "POST /v1/mail/stop", "", `"state":"stopped"`, `"waiting":1`)
	s.expect(400, "POST /v1/mail/start", "") // the operator must say whether to send or drop the waiting message
	s.expect(200, "POST /v1/mail/start", `{"unsent":"drop"}`, `"state":"on"`, `"waiting":0`)
}

func TestOnlyTheAudienceOfARemovalIncludesTheWaitingList(t *testing.T) {
	s, _ := newMailSite(t)
	s.expect(200, "PUT"+gala, `{"capacity":2}`) // sold out, so that the waiting list opens
	s.create("waits", "TORC:g3", "seminar/TOR:gala")
	s.expect(200, "GET"+gala+"/audience", "", `"unreachable":1`)
	s.expect(200, "GET"+gala+"/audience?for=removal", "", `"unreachable":2`) // g2 and g3
	s.expect(400, "GET"+gala+"/audience?for=party", "", "malformed_request")
}

func TestWaitingListRulesOfLevel11(t *testing.T) {
	const letter = `{"text":"Hello","includeWaitlist":true}`
	s, _ := newMailSite(t)
	s.expect(200, "PUT"+gala, `{"capacity":2}`)
	s.expect(201, "PUT /v1/customers/TORC:g3/contact", `{"email":"g3@example.org"}`)
	s.create("waits", "TORC:g3", "seminar/TOR:gala")
	s.expect(200, "GET"+gala+"/audience", "", `"waiting":1`, lacks("waitlist"))
	s.with("Idempotency-Key", "k").expect(409, writeToGala, letter, "upgrade_required")

	s.expect(200, "POST /v1/cluster/upgrade", "")
	s.expect(200, "GET"+gala+"/audience", "", `"waitlist":{"recipients":1,"unreachable":0,"unreachableIDs":[]}`)
	s.with("Idempotency-Key", "k").expect(202, writeToGala, letter, `"recipients":2`)
	s.expect(200, "PUT"+gala, `{"venue":"Cellar"}`)
	s.expect(200, "GET /v1/changes", "", `"holders":["TORC:g1","TORC:g2"],"waitlist":["TORC:g3"]`)

	s.as("TORC:g3").expect(200, "DELETE /v1/customers/TORC:g3/contact", "")
	s.expect(200, "GET"+gala, "", `"waiting":0`)
}

// TestRoles covers the roles without a user ID.
func TestWhoMayMailGuests(t *testing.T) {
	s, _ := newMailSite(t)
	for _, c := range []struct {
		request, body string
		status        int
		allowed       []string
	}{
		{"GET" + gala + "/audience", "", 200, []string{"TORM0001"}},
		{writeToGala, `{"text":"Hello"}`, 202, []string{"TORM0001"}},
		{resendGala, `{"customerID":"TORC:g1"}`, 202, []string{"TORM0001", "MTLM0001"}},
	} {
		for _, user := range []string{"TORM0001", "MTLM0001", "TORC:g1", "TORS:web", "TORD:gate"} {
			want := 403
			if slices.Contains(c.allowed, user) {
				want = c.status
			}
			s.as(user).expect(want, c.request, c.body)
			s.withTokens().withBearer(user).expect(want, c.request, c.body)
		}
	}
}

func TestRejectedMailRequestsQueueNothing(t *testing.T) {
	s, _ := newMailSite(t)
	for _, body := range []string{`{}`, `{"text":" "}`, `{"text":"a\u0000b"}`, `{"subject":"a\nBcc: b","text":"a"}`} {
		s.expect(400, writeToGala, body, "malformed_request")
	}
	s.expect(400, writeToGala, `{"text":"`+strings.Repeat("a", 10_001)+`"}`, "malformed_request")
	s.expect(400, "GET /v1/mail/unsent?after=040000", "") // a cursor into cluster.SharedLane (4), which holds no messages
	s.expect(400, "GET /v1/mail/unsent?eventID=TOR:gala", "", "invalid_event_type")
	s.expect(400, "POST /v1/mail/stop", `{"unsent":"maybe"}`)
	s.expect(404, "POST /v1/events/seminar/TOR:other/messages", `{"text":"a"}`, "event_not_found")
	s.expect(404, resendGala, `{"customerID":"TORC:g2"}`, "contact_not_found")
	s.expect(200, "DELETE /v1/customers/TORC:g1/bookings/TOR:gala", "")
	s.expect(404, resendGala, `{"customerID":"TORC:g1"}`, "not_booked")

	s.expect(200, "POST /v1/mail/stop", "", `"waiting":0`)
	s.expect(409, writeToGala, `{"text":"a"}`, "mail_off")
	s.expect(200, "PUT"+gala, `{"date":"2001-01-01"}`)
	s.expect(409, writeToGala, `{"text":"a"}`, "event_finished")
}

func TestTestMessageReportsTheCauseWithoutTheAddress(t *testing.T) {
	s, server := newMailSite(t)
	s.expect(200, "POST /v1/mail/test", `{"email":" you@example.org "}`, `{"delivered":true}`)
	server.SetRule(func(mail.Stage, string) error { return testmail.Reply(550, "5.4.5") }) // SMTP: over quota
	s.expect(200, "POST /v1/mail/test", `{"email":"you@example.org"}`, `"delivered":false`, "550", lacks("you@"))
	s.expect(400, "POST /v1/mail/test", `{"email":"Mark"}`, lacks("Mark")) // an invalid address isn't quoted either
}
