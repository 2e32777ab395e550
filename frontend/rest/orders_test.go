package rest_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const (
	show     = "/v1/events/seminar/TORM100531"
	showItem = `{"eventType":"seminar","eventID":"TORM100531","seats":2,"category":"stalls"}`
	annOrder = "/v1/customers/TORC:ann/orders/A|1" // the | has to be escaped in a Location header
)

// newBoxOffice returns a site with the event at the path show. It has five seats, of which at most four can be sold in
// the stalls, and two in the box.
func newBoxOffice(t *testing.T) site {
	s := newSite(t)
	s.expect(201, "PUT "+show, `{"capacity":5,"seatsPerCustomer":4,"categories":{"Stalls":4,"box":2}}`,
		`"categories":{"box":2,"stalls":4}`, `"stalls":{"booked":0,"held":0,"available":4}`)
	return s
}

type ticket struct {
	Ticket uint64
	Code   string
}

// buy books an order of one item, and returns its tickets.
func (s site) buy(order, item string) []ticket {
	s.t.Helper()
	response, text := s.send("PUT "+order, `{"items":[`+item+`]}`)

	var body struct {
		Order struct{ Items []struct{ Tickets []ticket } }
	}
	if err := json.Unmarshal([]byte(text), &body); err != nil || len(body.Order.Items) != 1 {
		s.t.Fatalf("%s: %s (%v)", order, text, err)
	}
	if control := response.Header.Get("Cache-Control"); control != "no-store" {
		s.t.Errorf("an answer with codes has Cache-Control %q", control)
	}
	return body.Order.Items[0].Tickets
}

func TestLifeOfAnOrder(t *testing.T) {
	s := newBoxOffice(t)
	shop, held := s.as("TORS:web"), `{"items":[`+showItem+`],"holdSeconds":600}`

	response, _ := shop.send("PUT "+annOrder, held)
	location := response.Header.Get("Location")
	if response.StatusCode != 201 || location != "/v1/customers/TORC:ann/orders/A%7C1" {
		t.Fatalf("%d at %s", response.StatusCode, location)
	}
	shop.expect(200, "PUT "+location, held, `"outcome":"held"`, `"expires"`, lacks("tickets"))
	s.expect(200, "GET "+show+"/bookings?state=held", "", `"orderID":"A|1"`, `"expires"`, `"held":2`)
	shop.expect(404, "GET /v1/customers/TORC:ann/orders/a|1", "", "order_not_found")

	tickets := shop.buy(location, showItem)
	shop.expect(409, "DELETE "+location+"?state=held", "", "already_booked")
	s.expect(201, "PUT /v1/events/seminar/TORA100531", `{"capacity":1}`)
	shop.expect(409, "POST /v1/customers/TORC:ann/swaps",
		`{"oldEventType":"seminar","oldEventID":"TORM100531","newEventType":"seminar","newEventID":"TORA100531"}`, "in_order")
	s.as("TORC:ann").expect(200, "GET /v1/customers/TORC:ann/bookings", "", `"seats":2`, tickets[1].Code)
	s.as("TORC:ann").expect(200, "GET /v1/customers/TORC:ann/bookings/TORM100531", "", tickets[1].Code)

	first := fmt.Sprint("DELETE /v1/tickets/", tickets[0].Ticket)
	s.as("TORC:bob").expect(404, first, "", "unknown_ticket")
	s.as("TORC:ann").expect(200, first, "", `"outcome":"cancelled"`)
	shop.expect(200, "GET "+location, "", `"seats":1`, tickets[1].Code, lacks(tickets[0].Code))
	shop.expect(200, "DELETE "+location, "", `"state":"cancelled","items":[]`)
	s.expect(200, "GET /v1/changes", "", `"op":"cancelOrder"`, `"dropped"`)
}

func TestRefusalNamesTheItem(t *testing.T) {
	s := newBoxOffice(t)
	for _, test := range []struct {
		second string // the order's second item, which has the index 1
		status int
		code   string
	}{
		{`{"eventType":"seminar","eventID":"TORA100531"}`, 404, "event_not_found"},
		{`{"eventType":"seminar","eventID":"TORM100531"}`, 409, "unknown_category"},
		{`{"eventType":"seminar","eventID":"NYCM100531"}`, 400, "invalid_event_id"},
		{`{"eventType":"opera","eventID":"TORM100531"}`, 400, "invalid_event_type"},
		{`{"eventType":"seminar","eventID":"TORA100531","seats":0}`, 400, "malformed_request"},
		{`{"eventType":"seminar","eventID":"TORA100531","quantity":2}`, 400, `unknown field \"quantity\"`},
		{`{"eventType":"seminar","eventID":42}`, 400, "eventID must be a JSON string"},
		{`"seminar/TORA100531"`, 400, "An item must be a JSON object"},
		{`{"eventType":"seminar","eventID":"TORA100531","seats":99}`, 400, "at most 100 seats in total"},
		{showItem, 400, "malformed_request"}, // the same item twice
	} {
		items := `"items":[` + showItem + "," + test.second + "]"
		s.expect(test.status, "PUT "+annOrder, "{"+items+"}", test.code, `"item":1`)

		line := `{"op":"putOrder","customerID":"TORC:ann","orderID":"a",` + items + "}"
		if answer := s.expectBatch(fmt.Sprint(test.status), line); !strings.Contains(answer, `"item":1`) {
			t.Errorf("%s: %s", line, answer)
		}
	}

	s.expect(404, "PUT "+annOrder, `{"items":[{"eventType":"seminar","eventID":"TORA100531"}]}`, `"item":0`)
	s.expect(200, "GET "+show, "", `"booked":0,"available":5`)
}

// TestAdviceFitsPartiesAndOrders shows that an error never advises a request that would also be rejected.
func TestAdviceFitsPartiesAndOrders(t *testing.T) {
	s := newBoxOffice(t)
	const ann, bob = "/v1/customers/TORC:ann", "/v1/customers/TORC:bob"
	const threeInBox = `{"eventType":"seminar","eventID":"TORM100531","seats":3,"category":"box"}`

	s.expect(409, "POST "+bob+"/bookings", threeInBox, "event_full", "does not have enough free seats")
	s.expect(409, "PUT "+annOrder, `{"items":[`+threeInBox+`]}`, "event_full", "does not have enough free seats")
	s.expect(409, "POST "+bob+"/waits", showItem, "seats_available", "There are enough free seats")

	s.expect(201, "POST "+bob+"/bookings", showItem)
	s.expect(409, "POST "+bob+"/bookings", showItem, "already_booked", "To add more seats, use an order")

	held := `{"items":[` + showItem + `],"holdSeconds":600}`
	s.expect(201, "PUT "+annOrder, held)
	s.expect(409, "POST "+ann+"/bookings", showItem, "already_held", "confirm, update or cancel that order")
	s.expect(404, "DELETE "+ann+"/holds/seminar/TORM100531", "", "not_held", "held in an order, cancel the order")

	s.buy(annOrder, showItem)
	s.expect(409, "PUT "+annOrder, held, "already_booked", "The order is already booked")
}

func TestBadItems(t *testing.T) {
	s := newBoxOffice(t)
	for _, items := range []string{
		"null", "[]", "{}", "true", "1", `"x"`, `"[]"`, "[null,1]", showItem, `[{"surprise":1}]`,
		`[{"eventType":"seminar","eventID":"TORM100531","seats":1,"seats":2}]`,
		"[" + strings.Repeat(showItem+",", 20) + showItem + "]", // one more than dems.MaxOrderItems
	} {
		s.expect(400, "PUT "+annOrder, `{"items":`+items+"}", "malformed_request")
		s.expectBatch("400", `{"op":"putOrder","customerID":"TORC:ann","orderID":"a","items":`+items+"}")
	}

	s.expect(400, "PUT "+annOrder, "{}", "items must be a list")
	s.expect(400, "PUT "+annOrder, `{"items":[`+showItem+`],"holdSeconds":0}`, "holdSeconds must be")
	s.expect(400, "PUT /v1/customers/TORC:ann/orders/...", `{"items":[`+showItem+`]}`, "orderID")
}

func TestFieldsForOrdersHaveTheirJSONTypes(t *testing.T) {
	s := newBoxOffice(t)
	const line = `{"op":"addEvent","eventType":"seminar","eventID":"TORM100531",%s}`
	for _, field := range []string{
		`"paid":1`, `"paid":"true"`, `"paid":{}`, `"categories":"box=2"`, `"categories":true`, `"categories":[]`,
		`"categories":{"box":-1}`, `"seatsPerCustomer":0`, `"seatsPerCustomer":101`,
	} {
		s.expect(400, "PUT "+show, "{"+field+"}", "malformed_request")
		s.expectBatch("400", fmt.Sprintf(line, field))
	}

	s.expect(200, "PUT "+show, `{"paid":true}`, `"paid":true`, "byCategory")
	s.expect(200, "PUT "+show, `{"paid":null,"categories":null}`, lacks("paid"), lacks("ategor")) // neither "categories" nor "byCategory"
	s.expectBatch("200", fmt.Sprintf(line, `"paid":true,"categories":{"box":1}`))
	s.expect(200, "GET /v1/events", "", `"paid":true`, `"byCategory":{"box"`)
	s.expectBatch("200", fmt.Sprintf(line, `"paid":false,"categories":{}`))
	s.expect(200, "GET "+show, "", lacks("paid"), lacks("ategor"))
}

func TestOrderFindsNewTypesAndCities(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT /v1/cities/VAN", `{"name":"Vancouver"}`)
	s.as("VANM0001").expectBatch("201 201 201",
		`{"op":"addType","eventType":"play"}`,
		`{"op":"addEvent","eventType":"play","eventID":"VANM100531","capacity":5}`,
		`{"op":"putOrder","customerID":"TORC:ann","orderID":"a","items":[{"eventType":"plays","eventID":"VANM100531"}]}`)
	s.viaNewFrontEnd(s.cluster).expect(201, "PUT /v1/customers/TORC:bob/orders/b",
		`{"items":[{"eventType":"play","eventID":"VANM100531"}]}`, `"eventType":"play"`)
}

func TestSeveralSeats(t *testing.T) {
	s := newBoxOffice(t)
	const party = `{"eventType":"seminar","eventID":"TORM100531","seats":%d,"category":"stalls"}`
	s.expect(409, "POST /v1/customers/TORC0001/bookings", fmt.Sprintf(party, 5), "too_many_seats")
	s.expect(201, "POST /v1/customers/TORC0001/holds", fmt.Sprintf(party, 3), `"seats":3,"category":"stalls"`)
	s.expect(201, "POST /v1/customers/TORC0002/waits", fmt.Sprintf(party, 2), `"seats":2`)
	s.expect(200, "GET "+show+"/waits", "", `"seats":2,"category":"stalls"`)
	s.expect(409, "PUT "+show, `{"categories":{"stalls":2}}`, "capacity_below_booked", "category") // three are held

	answer := s.expectBatch("201", `{"op":"bookEvent","customerID":"TORC0001","eventType":"seminar","eventID":"TORM100531"}`)
	if !strings.Contains(answer, `"seats":3,"category":"stalls","ticket":`) {
		t.Errorf("the hold became %s", answer)
	}
	s.expect(200, "GET "+show+"/removal", "", `"seats":3`, `"seats":2`) // the booking, and the waiting-list entry
	s.expect(200, "GET /v1/export", "", `"seats":3,"category":"stalls","tickets":[{"ticket":`)
}

func TestCheckIn(t *testing.T) {
	s := newBoxOffice(t)
	s.expect(201, "PUT /v1/events/seminar/TORA100531", `{"capacity":1}`)
	tickets, door := s.buy(annOrder, showItem), s.as("TORD:gate-1")
	scan := `{"code":"` + strings.ToLower(tickets[0].Code) + `"}`

	door.expect(409, "POST /v1/events/seminar/TORA100531/check-ins", scan, "wrong_event", lacks("TORC:ann"))
	door.expect(404, "POST "+show+"/check-ins", `{"code":"https://example.org"}`, "unknown_ticket")
	s.as("MTLD:gate-1").expect(403, "POST "+show+"/check-ins", scan, "forbidden_city")
	s.as("MTLM0001").expect(403, "GET "+show+"/bookings", "", "forbidden_city", "guest lists")
	s.as("MTLM0001").expect(403, "GET "+show+"/waits", "", "forbidden_city", "waiting lists")

	response, body := door.send("POST "+show+"/check-ins", scan)
	location := response.Header.Get("Location")
	if response.StatusCode != 201 || location != fmt.Sprint(show, "/check-ins/", tickets[0].Ticket) {
		t.Fatalf("%d at %s: %s", response.StatusCode, location, body)
	}

	// The rejection says who scanned the ticket first, and when. Of the time, only the year's first digit is checked.
	s.as("TORD:gate-2").expect(409, "POST "+show+"/check-ins", scan, "already_checked_in", `"by":"TORD:gate-1"`, `"checkedIn":"2`)
	again := door.expectBatch("409", `{"op":"checkIn","eventType":"seminar","eventID":"TORM100531",`+scan[1:]) // scan without its opening brace
	if !strings.Contains(again, `"by":"TORD:gate-1"`) {
		t.Errorf("a second scan in a batch gets %s", again)
	}
	door.expect(200, "GET /v1/events", "", `"checkedIn":1`)

	for _, target := range []string{"/v1/changes", "/v1/export", show + "/bookings", "/v1/logs/TOR", "/metrics"} {
		_, text := s.send("GET "+target, "")
		if regexp.MustCompile("(?i)" + tickets[0].Code + "|" + tickets[1].Code).MatchString(text) {
			t.Errorf("%s has a code: %s", target, text)
		}
	}

	door.expect(200, "DELETE "+location, "", `"outcome":"undone"`)
	door.expect(404, "DELETE "+location, "", "not_checked_in")
}
