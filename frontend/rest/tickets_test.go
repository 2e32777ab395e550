package rest_test

import (
	"fmt"
	"strings"
	"testing"
)

// expectHeader sends a request whose answer must have a status, and returns one of its headers.
func (s site) expectHeader(status int, request, body, header string) string {
	s.t.Helper()
	response, answer := s.send(request, body)
	if response.StatusCode != status {
		s.t.Fatalf("%s: %d %.500s, want %d", request, response.StatusCode, answer, status)
	}
	return response.Header.Get(header)
}

func TestOrdersHaveTags(t *testing.T) {
	s := newHall(t)
	const booked = `{"items":[` + showItem + `]}`

	held := s.with("If-None-Match", "*").expectHeader(201, "PUT "+annOrder, `{"holdSeconds":1209600,`+booked[1:], "ETag")
	if read := s.expectHeader(200, "GET "+annOrder, "", "ETag"); read != held || held == "" {
		t.Fatalf("the order is put with the tag %s, and read with %s", held, read)
	}

	paid := s.with("If-Match", `"99", W/`+held+`, "1"`).expectHeader(200, "PUT "+annOrder, booked, "ETag")
	s.expect(200, "GET "+annOrder, "", `"revision":`+strings.Trim(paid, `"`))
	s.with("If-Match", held).expect(412, "DELETE "+annOrder, "", "The order is not as")
	s.with("If-Match", `"99", `+paid).expect(200, "DELETE "+annOrder, "")
	s.with("If-Match", held+","+paid).expect(412, "PUT "+annOrder, booked)
}

func TestReplacementsAndTransfers(t *testing.T) {
	s := newHall(t)
	ann, old := s.as("TORC:ann"), s.buy(annOrder, showItem)[0]

	next := ann.expectHeader(201, fmt.Sprintf("POST /v1/tickets/%d/replacements", old.Ticket), "", "Location")
	ann.expect(200, "GET "+next, "", `"orderID":"A|1"`, `"place":"Süd/A/`, `"code":"`, "!"+old.Code)
	s.expect(404, "POST "+show+"/check-ins", `{"code":"`+old.Code+`"}`, "unknown_ticket")

	transfer := "POST " + next + "/replacements"
	s.expect(400, transfer, `{"customerID":""}`, "invalid_user_id")
	s.expect(400, transfer, `{"customerID":"TORC:bob","orderID":""}`, "orderID")
	s.expectBatch("400", `{"op":"replaceTicket","ticket":3,"customerID":""}`)
	ann.expect(403, transfer, `{"customerID":"TORC:bob"}`)
	if control := s.expectHeader(201, transfer, `{"customerID":"TORC:bob"}`, "Cache-Control"); control != "no-store" {
		t.Errorf("an answer with a code has Cache-Control %q", control)
	}

	s = s.withTokens()
	s.bearing("TORC:ann").expect(200, "GET /v1/changes", "", `"replaced":{"ticket":3`, "!bob", "!ticket-4", "!putPlan")
	s.bearing("TORC:bob").expect(200, "GET /v1/changes", "", "ticket-4", "!ann", "!A|1", `!"replaced":`)
	s.bearing("TORM0001").expect(200, "GET /v1/changes", "", "putPlan", "ann", "bob", `!"code"`)
	s.bearing("MTLM0001").expect(200, "GET /v1/changes", "", "!putPlan", "!replaceTicket")
	s.bearing("MTLM0001").expect(200, "GET /v1/export", "", "!putPlan")
}

func TestSteppingOut(t *testing.T) {
	s := newHall(t)
	door, code := s.as("TORD:gate"), `"code":"`+s.buy(annOrder, showItem)[0].Code+`"`
	in, out, scan := "POST "+show+"/check-ins", "POST "+show+"/check-outs", "{"+code+"}"

	door.expect(409, out, scan, "not_inside")
	door.expect(201, in, scan, "!again", `"place":"Süd/A/`)
	door.expect(201, out, scan, `"outcome":"checkedOut"`, `!"code"`)
	s.expect(200, "GET "+show+"/bookings", "", `"checkedIn":1`, `"inside":0`, `"outside":true`)
	door.expect(201, in, scan, `"again":true`)

	door.expect(403, in, `{"ticket":2}`)
	s.expect(201, in, `{"ticket":2}`)
	s.expect(400, out, `{"all":"yes"}`, "true or false")
	s.expect(400, out, `{"all":true,"ticket":2}`, "exactly one")
	s.expect(201, out, `{"all":true}`, `"count":2`)
	s.expect(201, out, `{"all":true}`, `"count":0`)
	s.expect(200, "GET /v1/changes", "", `"again":true`, `"count":2`, `!"code"`)

	const rightEvent = `"eventType":"seminar","eventID":"TORM100531"`
	s.expect(201, "PUT /v1/events/seminar/TORA100531", `{"capacity":1}`)
	door.expect(409, "POST /v1/events/seminar/TORA100531/check-ins", scan, rightEvent)
	answer := door.expectBatch("409", `{"op":"checkIn","eventType":"seminar","eventID":"TORA100531",`+code+"}")
	if !strings.Contains(answer, rightEvent) {
		t.Errorf("%s does not name the right event", answer)
	}
}
