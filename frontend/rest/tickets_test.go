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

	// The hold lasts for the maximum of 14 days. The tags "99" and "1" below match no revision of the order.
	held := s.with("If-None-Match", "*").expectHeader(201, "PUT "+annOrder, `{"holdSeconds":1209600,"items":[`+showItem+`]}`, "ETag")
	if read := s.expectHeader(200, "GET "+annOrder, "", "ETag"); read != held || held == "" {
		t.Fatalf("the order is put with the tag %s, and read with %s", held, read)
	}

	paid := s.with("If-Match", `"99", W/`+held+`, "1"`).expectHeader(200, "PUT "+annOrder, booked, "ETag")
	s.expect(200, "GET "+annOrder, "", `"revision":`+strings.Trim(paid, `"`))
	s.with("If-Match", held).expect(412, "DELETE "+annOrder, "", "The order does not match")
	s.with("If-Match", `"99", `+paid).expect(200, "DELETE "+annOrder, "")
	s.with("If-Match", held+","+paid).expect(412, "PUT "+annOrder, booked)
}

// Ann's order A|1 has the tickets 1 and 2. Ticket 1 is replaced by 3, which is then transferred to Bob as ticket 4, in
// a new order with the ID ticket-4.
func TestReplacementsAndTransfers(t *testing.T) {
	s := newHall(t)
	ann, old := s.as("TORC:ann"), s.buy(annOrder, showItem)[0]

	next := ann.expectHeader(201, fmt.Sprintf("POST /v1/tickets/%d/replacements", old.Ticket), "", "Location")
	ann.expect(200, "GET "+next, "", `"orderID":"A|1"`, `"place":"Süd/A/`, `"code":"`, lacks(old.Code))
	s.expect(404, "POST "+show+"/check-ins", `{"code":"`+old.Code+`"}`, "unknown_ticket")

	transfer := "POST " + next + "/replacements"
	s.expect(400, transfer, `{"customerID":""}`, "invalid_user_id")
	s.expect(400, transfer, `{"customerID":"TORC:bob","orderID":""}`, "orderID must be")
	s.expectBatch("400", `{"op":"replaceTicket","ticket":3,"customerID":""}`)
	ann.expect(403, transfer, `{"customerID":"TORC:bob"}`)
	if control := s.expectHeader(201, transfer, `{"customerID":"TORC:bob"}`, "Cache-Control"); control != "no-store" {
		t.Errorf("an answer with a code has Cache-Control %q", control)
	}

	s = s.withTokens()
	s.withBearer("TORC:ann").expect(200, "GET /v1/changes", "", `"replaced":{"ticket":3`, lacks("bob"), lacks("ticket-4"), lacks("putPlan"))
	s.withBearer("TORC:bob").expect(200, "GET /v1/changes", "", "ticket-4", lacks("ann"), lacks("A|1"), lacks(`"replaced":`))
	s.withBearer("TORM0001").expect(200, "GET /v1/changes", "", "putPlan", "ann", "bob", lacks(`"code"`))
	s.withBearer("MTLM0001").expect(200, "GET /v1/changes", "", lacks("putPlan"), lacks("replaceTicket"))
	s.withBearer("MTLM0001").expect(200, "GET /v1/export", "", lacks("putPlan"))
}

func TestSteppingOut(t *testing.T) {
	s := newHall(t)
	door, code := s.as("TORD:gate"), `"code":"`+s.buy(annOrder, showItem)[0].Code+`"`
	in, out, scan := "POST "+show+"/check-ins", "POST "+show+"/check-outs", "{"+code+"}"

	door.expect(409, out, scan, "not_inside")
	door.expect(201, in, scan, lacks("again"), `"place":"Süd/A/`)
	door.expect(201, out, scan, `"outcome":"checkedOut"`, lacks(`"code"`))
	s.expect(200, "GET "+show+"/bookings", "", `"checkedIn":1`, `"inside":0`, `"outside":true`)
	door.expect(201, in, scan, `"again":true`)

	door.expect(403, in, `{"ticket":2}`) // only a manager can check in by number
	s.expect(201, in, `{"ticket":2}`)
	s.expect(400, out, `{"all":"yes"}`, "true or false")
	s.expect(400, out, `{"all":true,"ticket":2}`, "exactly one")
	s.expect(201, out, `{"all":true}`, `"count":2`)
	s.expect(201, out, `{"all":true}`, `"count":0`)
	s.expect(200, "GET /v1/changes", "", `"again":true`, `"count":2`, lacks(`"code"`))

	const rightEvent = `"eventType":"seminar","eventID":"TORM100531"`
	s.expect(201, "PUT /v1/events/seminar/TORA100531", `{"capacity":1}`)
	door.expect(409, "POST /v1/events/seminar/TORA100531/check-ins", scan, rightEvent)
	answer := door.expectBatch("409", `{"op":"checkIn","eventType":"seminar","eventID":"TORA100531",`+code+"}")
	if !strings.Contains(answer, rightEvent) {
		t.Errorf("%s does not name the right event", answer)
	}
}

// itemsWithSeats returns the JSON field items for an order of the given seats in row Süd/A, at the event of newHall. It
// includes "split", a field of responses, which must be ignored in a request.
func itemsWithSeats(labels ...string) string {
	event, _, _ := strings.Cut(showItem, `,"seats"`)
	return `"items":[` + event + `,"category":"stalls","split":true,"places":["Süd/A/` + strings.Join(labels, `","Süd/A/`) + `"]}]`
}

// Ann's order A|1 has the tickets 1 and 2, and Bob has ticket 3. An item is "split" while its seats aren't adjacent.
func TestReseating(t *testing.T) {
	s := withHall(newSite(t))
	s.expect(201, "PUT "+annOrder, "{"+itemsWithSeats("1", "2")+"}", lacks("split"), lacks("formerPlaces"))
	s.expect(200, "PUT "+annOrder, "{"+itemsWithSeats("1", "3")+"}", `"split":true,"formerPlaces":["Süd/A/1","Süd/A/2"]`)
	s.expect(201, "PUT /v1/customers/TORC:bob/orders/b", "{"+itemsWithSeats("5")+"}")

	ann := s.as("TORC:ann")
	ann.expect(409, "PUT /v1/tickets/1/place", `{"place":"Süd/A/5"}`, "place_taken", `"places":["Süd/A/5"]`)
	ann.expect(200, "PUT /v1/tickets/1/place", `{"place":" Süd / A / 4"}`, `"reseated"`, `"formerPlaces":["Süd/A/1"]`, `"code"`)
	ann.expect(200, "GET "+annOrder, "", lacks("split"), lacks("formerPlaces"))
	exchanged := s.expectBatch("200", `{"op":"reseatTicket","ticket":1,"place":"Süd/A/5","exchange":true}`)
	if !strings.Contains(exchanged, `"exchanged":{"ticket":3`) {
		t.Errorf("an exchange is answered with %s", exchanged)
	}

	const bobsMove = `"place":"Süd/A/4","formerPlaces":["Süd/A/5"]`
	s = s.withTokens()
	s.withBearer("TORM0001").expect(200, "GET /v1/changes", "", `"exchanged":{"ticket":3,"customerID":"TORC:bob","orderID":"b",`+bobsMove, lacks(`"code"`))
	s.withBearer("TORC:bob").expect(200, "GET /v1/changes", "", bobsMove, lacks("ann"), lacks("A|1"))
	s.withBearer("TORC:ann").expect(200, "GET /v1/changes", "", `"place":"Süd/A/5","formerPlaces":["Süd/A/4"]`, lacks("bob"))
}

// A cart is a held order. With fromOrder, Ann's order takes over seats from the cart of the customer "guest".
func TestCartChangesItsOwner(t *testing.T) {
	fieldsWithCart := itemsWithSeats("1") + `,"fromOrder":{"customerID":"torc:guest","orderID":"cart"}}`
	s := withHall(newSite(t))
	s.expect(201, "PUT /v1/customers/TORC:guest/orders/cart", `{"holdSeconds":60,`+itemsWithSeats("1", "2")+"}")
	for _, wrong := range []string{
		`{}`, `"cart"`, `[]`, `{"orderID":"cart"}`, `{"customerID":"TORM0001","orderID":"cart"}`,
		`{"customerID":"TORC:ann","orderID":"A|1"}`, `{"customerID":"TORC:guest","orderID":"cart","all":true}`,
	} {
		s.expect(400, "PUT "+annOrder, "{"+itemsWithSeats("1")+`,"fromOrder":`+wrong+"}", "fromOrder must")
	}

	s.as("TORC:ann").expect(403, "PUT "+annOrder, "{"+fieldsWithCart, "forbidden_role")
	s.expectBatch("201", `{"op":"putOrder","customerID":"TORC:ann","orderID":"A|1",`+fieldsWithCart)
	s.expect(404, "PUT "+annOrder, "{"+fieldsWithCart, "order_not_found", "fromOrder") // the cart is gone

	const ended = `{"orderID":"cart","customerID":"TORC:guest","state":"released","items":[]}`
	s = s.withTokens()
	s.withBearer("TORM0001").expect(200, "GET /v1/changes", "", `"order":{"orderID":"A|1"`, ended+"]", `"fromOrder":{`)
	s.withBearer("TORC:guest").expect(200, "GET /v1/changes", "", ended, lacks("ann"), lacks("A|1"))
	s.withBearer("TORC:ann").expect(200, "GET /v1/changes", "", "A|1", lacks("guest"))
}

func TestAdviceAboutWaitingCanBeFollowed(t *testing.T) {
	s := withHall(newSite(t))
	event, _, _ := strings.Cut(showItem[1:], `,"seats"`) // the fields eventType and eventID
	line := func(op, customer, seats string) string {
		return fmt.Sprintf(`{"op":%q,"customerID":%q,%s,"category":"stalls","seats":%s}`, op, customer, event, seats)
	}

	answers := s.expectBatch("409 201 409 201 409",
		line("bookEvent", "TORC:ann", "5"), // only four seats are adjacent
		line("bookEvent", "TORC:ann", "4"),
		line("joinWaitlist", "TORC:ann", "3"), // she already has a booking
		line("joinWaitlist", "TORC:bob", "3"),
		line("joinWaitlist", "TORC:bob", "4"), // he is already waiting, for another number of seats
	)
	for advice, isRight := range map[string]bool{
		"join the waiting list": false, "nothing more to do": false, "cannot join its waiting list": true, "leave the list": true,
	} {
		if strings.Contains(answers, advice) != isRight {
			t.Errorf("whether the answers say %q is not %t:\n%s", advice, isRight, answers)
		}
	}
}
