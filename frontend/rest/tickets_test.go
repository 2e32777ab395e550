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
	s.with("If-Match", held).expect(412, "DELETE "+annOrder, "", "The order does not match")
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

// picking returns the JSON field items for an order of the seats labels at the event "show".
func picking(labels ...string) string {
	event, _, _ := strings.Cut(showItem, `,"seats"`)
	return `"items":[` + event + `,"category":"stalls","split":true,"places":["Süd/A/` + strings.Join(labels, `","Süd/A/`) + `"]}]`
}

func TestLevel4RefusesLevel5(t *testing.T) {
	s := newHall(t)
	s.expect(409, "PUT /v1/tickets/1/place", `{"place":"Süd/A/3"}`, "upgrade_required")
	s.expect(409, "PUT "+annOrder, "{"+picking("1")+`,"fromOrder":{"customerID":"TORC:b","orderID":"c"}}`, "upgrade_required")
}

func TestReseating(t *testing.T) {
	s := withHall(newSite(t, 5))
	s.expect(201, "PUT "+annOrder, "{"+picking("1", "2")+"}", "!split", "!formerPlaces")
	s.expect(200, "PUT "+annOrder, "{"+picking("1", "3")+"}", `"split":true,"formerPlaces":["Süd/A/1","Süd/A/2"]`)
	s.expect(201, "PUT /v1/customers/TORC:bob/orders/b", "{"+picking("5")+"}")

	ann := s.as("TORC:ann")
	ann.expect(409, "PUT /v1/tickets/1/place", `{"place":"Süd/A/5"}`, "place_taken", `"places":["Süd/A/5"]`)
	ann.expect(200, "PUT /v1/tickets/1/place", `{"place":" Süd / A / 4"}`, `"reseated"`, `"formerPlaces":["Süd/A/1"]`, `"code"`)
	ann.expect(200, "GET "+annOrder, "", "!split", "!formerPlaces")
	exchanged := s.expectBatch("200", `{"op":"reseatTicket","ticket":1,"place":"Süd/A/5","exchange":true}`)
	if !strings.Contains(exchanged, `"exchanged":{"ticket":3`) {
		t.Errorf("an exchange is answered with %s", exchanged)
	}

	const bobsMove = `"place":"Süd/A/4","formerPlaces":["Süd/A/5"]`
	s = s.withTokens()
	s.bearing("TORM0001").expect(200, "GET /v1/changes", "", `"exchanged":{"ticket":3,"customerID":"TORC:bob","orderID":"b",`+bobsMove, `!"code"`)
	s.bearing("TORC:bob").expect(200, "GET /v1/changes", "", bobsMove, "!ann", "!A|1")
	s.bearing("TORC:ann").expect(200, "GET /v1/changes", "", `"place":"Süd/A/5","formerPlaces":["Süd/A/4"]`, "!bob")
}

func TestCartChangesItsOwner(t *testing.T) {
	taking := picking("1") + `,"fromOrder":{"customerID":"torc:guest","orderID":"cart"}}`
	s := withHall(newSite(t, 5))
	s.expect(201, "PUT /v1/customers/TORC:guest/orders/cart", `{"holdSeconds":60,`+picking("1", "2")+"}")
	for _, wrong := range []string{
		`{}`, `"cart"`, `[]`, `{"orderID":"cart"}`, `{"customerID":"TORM0001","orderID":"cart"}`,
		`{"customerID":"TORC:ann","orderID":"A|1"}`, `{"customerID":"TORC:guest","orderID":"cart","all":true}`,
	} {
		s.expect(400, "PUT "+annOrder, "{"+picking("1")+`,"fromOrder":`+wrong+"}", "fromOrder")
	}

	s.as("TORC:ann").expect(403, "PUT "+annOrder, "{"+taking, "forbidden_role")
	s.expectBatch("201", `{"op":"putOrder","customerID":"TORC:ann","orderID":"A|1",`+taking)
	s.expect(404, "PUT "+annOrder, "{"+taking, "order_not_found", "fromOrder")

	const ended = `{"orderID":"cart","customerID":"TORC:guest","state":"released","items":[]}`
	s = s.withTokens()
	s.bearing("TORM0001").expect(200, "GET /v1/changes", "", `"order":{"orderID":"A|1"`, ended+"]", `"fromOrder":{`)
	s.bearing("TORC:guest").expect(200, "GET /v1/changes", "", ended, "!ann", "!A|1")
	s.bearing("TORC:ann").expect(200, "GET /v1/changes", "", "A|1", "!guest")
}

func TestAdviceAboutWaitingCanBeFollowed(t *testing.T) {
	s := withHall(newSite(t, 5))
	event, _, _ := strings.Cut(showItem[1:], `,"seats"`)
	line := func(op, customer, seats string) string {
		return fmt.Sprintf(`{"op":%q,"customerID":%q,%s,"category":"stalls","seats":%s}`, op, customer, event, seats)
	}

	answers := s.expectBatch("409 201 409 201 409", line("bookEvent", "TORC:ann", "5"), line("bookEvent", "TORC:ann", "4"),
		line("joinWaitlist", "TORC:ann", "3"), line("joinWaitlist", "TORC:bob", "3"), line("joinWaitlist", "TORC:bob", "4"))
	for advice, isRight := range map[string]bool{
		"join the waiting list": false, "nothing more to do": false, "cannot join its waiting list": true, "leave the list": true,
	} {
		if strings.Contains(answers, advice) != isRight {
			t.Errorf("whether the answers say %q is not %t:\n%s", advice, isRight, answers)
		}
	}
}
