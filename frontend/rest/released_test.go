package rest_test

import (
	"fmt"
	"strings"
	"testing"
)

const (
	shortEvent = "/v1/events/seminar/TORM100131"
	tooOld     = "client is too old"
)

// asOldClient sends the User-Agent of versions 0.1.0 and 0.2.0 of the Go client. They can't parse custom ("own") IDs,
// which contain a colon, or custom types such as play. The front end omits those from lists, and rejects the request if
// the response has to be complete.
func (s site) asOldClient() site { return s.with("User-Agent", "dems-client") }

func TestReleasedClientGetsListsWithoutOwnNames(t *testing.T) {
	s := newSiteAtLevel(t, 3)
	s.expect(201, "PUT /v1/types/play", "")
	for _, key := range []string{"seminar/TORM100131", "seminar/TOR:a", "seminar/TOR:b", "seminar/TOR:c", "play/TORM100131"} {
		s.expect(201, "PUT /v1/events/"+key, `{"capacity":3,"date":"2031-01-10"}`)
	}
	s.expect(200, "PUT /v1/events/seminar/TOR:c", `{"capacity":1}`) // so that Ann's booking fills it
	s.create("bookings", "TORC0001", "seminar/TORM100131")
	s.create("bookings", "TORC:ann", "seminar/TORM100131")
	s.create("holds", "TORC:bob", "seminar/TORM100131")
	s.create("bookings", "TORC:ann", "seminar/TOR:c")
	s.create("bookings", "TORC0001", "seminar/TOR:a")
	s.create("holds", "TORC0001", "seminar/TOR:b")
	s.create("waits", "TORC0001", "seminar/TOR:c")
	s.create("bookings", "TORC0002", "play/TORM100131")

	old, current := s.asOldClient(), s.with("User-Agent", "dems-client/0.3.0")
	for _, target := range []string{"/v1/events", "/v1/events/seminar", "/v1/customers/TORC0001/bookings"} {
		current.expect(200, "GET "+target, "", "TOR:a") // the page is now cached
		old.expect(200, "GET "+target, "", "TORM100131", lacks("TOR:"), lacks("play"))
		current.expect(200, "GET "+target, "", "TOR:a")
	}
	// The seat counts still include Ann's booking and Bob's hold.
	old.expect(200, "GET /v1/events?limit=1", "", `"booked":2,"available":0,"held":1`, lacks("next"))
	old.expect(200, "GET "+shortEvent+"/removal", "", `"booked":2`, "TORC0001", lacks("TORC:"))

	answers := old.expectBatch("200 200 409 200 200 200",
		`{"op":"browseEvents"}`,
		`{"op":"getBookingSchedule","customerID":"TORC0001"}`,
		`{"op":"listBookings","eventType":"seminar","eventID":"TORM100131"}`, // 409: a guest list can't omit Ann
		`{"op":"getBooking","customerID":"TORC0002","eventID":"TORM100131"}`,
		`{"op":"cancelEvent","customerID":"TORC0002","eventID":"TORM100131"}`,
		`{"op":"removeEvent","eventType":"seminar","eventID":"TORM100131"}`)
	for _, own := range []string{"TOR:", "TORC:", "play", `"eventType":""`} {
		if strings.Contains(answers, own) {
			t.Errorf("%s\nhas %s", answers, own)
		}
	}
}

func TestReleasedClientGetsWholeGuestListsOrNone(t *testing.T) {
	s := newSiteAtLevel(t, 3)
	s.expect(201, "PUT "+shortEvent, `{"capacity":2}`)
	s.create("bookings", "TORC0001", "seminar/TORM100131")
	s.create("bookings", "TORC:ann", "seminar/TORM100131")
	s.create("waits", "TORC0002", "seminar/TORM100131")
	s.create("waits", "TORC:bob", "seminar/TORM100131")

	for _, list := range []string{"/bookings", "/waits"} {
		s.asOldClient().expect(200, "GET "+shortEvent+list+"?limit=1", "", "TORC000", `"next"`) // TORC0001 or TORC0002
		s.asOldClient().expect(409, "GET "+shortEvent+list, "", "upgrade_required", tooOld)
		s.expect(200, "GET "+shortEvent+list, "", "TORC:")
	}
}

func TestReleasedClientGetsWholeChangesOrNone(t *testing.T) {
	for name, change := range map[string]func(s site){
		"a type":        func(s site) { s.expect(200, "PUT /v1/types/seminar", `{"label":"Talks"}`) },
		"an own event":  func(s site) { s.expect(201, "PUT /v1/events/seminar/TOR:a", `{"capacity":1,"date":"2031-01-10"}`) },
		"an own guest":  func(s site) { s.create("bookings", "TORC:ann", "seminar/TORM100131") },
		"an own author": func(s site) { s.as("TORM:boss").expect(200, "PUT "+shortEvent, `{"capacity":3}`) },
		"another type":  func(s site) { s.expect(200, "DELETE "+shortEvent+"?to=conference/TORM100131", "") },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSiteAtLevel(t, 3)
			s.expect(201, "PUT "+shortEvent, `{"capacity":2}`)
			s.expect(201, "PUT /v1/events/conference/TORM100131", `{"capacity":2}`)
			s.create("bookings", "TORC0001", "seminar/TORM100131")
			s.expect(200, "PUT "+shortEvent, `{"venue":"Hall","endDate":"2031-01-11"}`)
			s.asOldClient().expect(200, "GET /v1/changes", "", "Hall")

			change(s)
			s.asOldClient().expect(409, "GET /v1/changes", "", "upgrade_required", tooOld)
			s.asOldClient().expect(200, "GET /v1/changes?limit=4", "", "Hall") // the four writes before change(s)
			s.expect(200, "GET /v1/changes", "")
		})
	}
}

// The request must be rejected before the first byte is sent, although the custom ID comes long after the first piece
// of the response.
func TestReleasedClientIsRefusedBeforeALongAnswer(t *testing.T) {
	s := newSiteAtLevel(t, 3)
	// These 57 events have over 100 KB of descriptions. The slots are morning, afternoon and evening.
	for day := 10; day < 29; day++ {
		for _, slot := range "MAE" {
			s.expect(201, fmt.Sprintf("PUT /v1/events/seminar/TOR%c%d0131", slot, day),
				`{"capacity":1,"description":"`+strings.Repeat("x", 2000)+`"}`)
		}
	}
	s.asOldClient().expect(200, "GET /v1/export", "", "TORE280131")

	s.create("bookings", "TORC:ann", "seminar/TORE280131")
	s.asOldClient().expect(409, "GET /v1/changes", "", tooOld)
	s.asOldClient().expect(409, "GET /v1/export", "", tooOld)
	s.asOldClient().expect(200, "GET /v1/export?city=MTL", "")
	s.expect(200, "GET /v1/export", "", "TORC:ann")

	s.expect(200, "DELETE /v1/customers/TORC:ann/bookings/TORE280131", "")
	s.asOldClient().expect(200, "GET /v1/export", "", "TORE280131")
	s.expect(200, "PUT /v1/types/seminar", `{"label":"Talks"}`)
	s.asOldClient().expect(409, "GET /v1/export", "", tooOld)
}
