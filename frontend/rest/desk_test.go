package rest_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

const (
	searchTickets = "POST /v1/ticket-searches"
	// A school class orders 28 seats, far more than the event allows per customer. classItems lacks its closing brace,
	// so that tests can add fields. classList is such an order as a file to import.
	classOrder = "PUT /v1/customers/TORC:Class-4b/orders/trip"
	classItems = `{"items":[{"eventType":"seminar","eventID":"TOR:pan","seats":28}]`
	classList  = "customer,event,seats,orderID\nclass,seminar/TOR:pan,28,trip\n"
)

// newDesk returns a site for tests of the box-office desk. Its event TOR:pan allows 4 seats per customer.
func newDesk(t *testing.T) site {
	s := newSite(t)
	s.expect(201, "PUT /v1/events/seminar/TOR:pan", `{"capacity":300,"date":"2098-06-14","seatsPerCustomer":4}`)
	return s
}

// wantFound checks the numbers of the tickets that a search finds.
func (s site) wantFound(query, want string) {
	s.t.Helper()
	var found struct{ Tickets []struct{ Ticket int } }
	response, body := s.send(searchTickets, fmt.Sprintf(`{"query":%q}`, query))
	if err := json.Unmarshal([]byte(body), &found); err != nil || response.StatusCode != 200 {
		s.t.Fatalf("%q: %d %s", query, response.StatusCode, body)
	}
	if got := strings.NewReplacer("{", "", "}", "").Replace(fmt.Sprint(found.Tickets)); got != want {
		s.t.Errorf("%s finds %s with %q, want %s", s.user, got, query, want)
	}
}

func TestTicketSearch(t *testing.T) {
	s := newDesk(t)
	s.expect(201, "PUT /v1/events/seminar/TOR:past", `{"capacity":9,"date":"2001-01-01"}`)
	s.as("MTLM0001").expect(201, "PUT /v1/events/seminar/MTL:away", `{"capacity":9,"date":"2098-01-01"}`)

	sell := func(order, event string) ticket {
		return s.as("TORS:web").buy("/v1/customers/"+order, `{"eventType":"seminar","eventID":"`+event+`"}`)[0]
	}
	// In an ID, a letter of another script is an underscore and its code point in base 36; see spelling.Name.
	sell("TORC:Anna-Muller/orders/A-1", "TOR:past")             // ticket 1
	code := sell("TORC:Anna-Muller/orders/A-2", "TOR:pan").Code // 2
	sell("TORC:Anna-Muller/orders/A-3", "MTL:away")             // 3
	sell("TORC:_mtn_ptf/orders/muller", "TOR:pan")              // 4, for 王芳
	sell("TORC:Muller/orders/2", "TOR:past")                    // 5
	sell("TORC0042/orders/B-1", "TOR:pan")                      // 6
	sell("TORC:_ql_qh_qi_qn_qq/orders/B-2", "TOR:pan")          // 7, for Νικος
	sell("TORC:_ql_qh_qi_qn_qr/orders/B-3", "TOR:pan")          // 8, for ΝΙΚΟΣ
	retyped := " " + strings.ToLower(code[:5]+"-"+code[5:])

	// A manager searches only their own city. A shop searches all cities, but not by customer. Matches are sorted: ticket
	// number or code, order ID, names at upcoming events, names at past events. Whole names precede partial matches.
	for query, want := range map[string]struct{ manager, shop string }{
		code:               {manager: "[2]", shop: "[2]"},
		retyped:            {manager: "[2]", shop: "[2]"},
		"2":                {manager: "[2 5]", shop: "[2 5]"}, // ticket 5 has the order ID 2
		"#2":               {manager: "[2 5]", shop: "[2 5]"},
		"A-3":              {manager: "[]", shop: "[3]"},
		"Müller":           {manager: "[2 5 1]", shop: "[]"},
		"muller":           {manager: "[4 2 5 1]", shop: "[4]"}, // also the order ID of ticket 4
		"MÜLL ann":         {manager: "[2 1]", shop: "[]"},
		"王芳":               {manager: "[4]", shop: "[]"},
		"anna smith":       {manager: "[]", shop: "[]"},
		"?":                {manager: "[]", shop: "[]"},
		"ΝΙΚΟΣ":            {manager: "[8 7]", shop: "[]"}, // the IDs differ in the form of the last sigma
		"Νικος":            {manager: "[7 8]", shop: "[]"},
		"0042":             {manager: "[6]", shop: "[]"},
		"TORC0042":         {manager: "[6]", shop: "[]"},
		"TORC:Anna-Muller": {manager: "[2 1]", shop: "[]"},
	} {
		s.wantFound(query, want.manager)
		s.as("OTWS:web").wantFound(query, want.shop)
	}

	s.expect(200, searchTickets, `{"query":"A-2"}`, `"ticket":2`, `"customerID":"TORC:Anna-Muller"`, `"orderID":"A-2"`,
		`"eventID":"TOR:pan"`, `"more":false`, lacks(`"code"`), lacks(code))
	s.expect(200, "DELETE /v1/tickets/2", "")
	s.expect(200, searchTickets, `{"query":"`+code+`"}`, `{"tickets":[],"more":false}`)
}

// A search returns at most 100 tickets (dems.MaxFoundTickets), and its query may have 200 characters.
func TestTicketSearchIsBounded(t *testing.T) {
	s := newDesk(t)
	s.expect(201, classOrder, strings.Replace(classItems, "28", "100", 1)+`,"overLimit":true}`)
	s.expect(200, searchTickets, `{"query":"class"}`, `"ticket":100`, `"more":false`)
	s.expect(201, "POST /v1/customers/TORC:Class-5a/bookings", `{"eventType":"seminar","eventID":"TOR:pan"}`)
	s.expect(200, searchTickets, `{"query":"class"}`, `"ticket":100`, lacks(`"ticket":101`), `"more":true`)

	s.wantFound(strings.Repeat("\ufdfa", 200), "[]") // the character that expands the most when it is normalised
	for _, body := range []string{`{}`, `{"query":""}`, `{"query":" \t"}`, `{"query":7}`, `{"query":"` + strings.Repeat("a", 201) + `"}`} {
		s.expect(400, searchTickets, body, "malformed_request")
	}
}

func TestWhoMayUseTheDesk(t *testing.T) {
	s := newDesk(t)
	for _, user := range []string{"TORC:Class-4b", "TORD:gate"} {
		s.as(user).expect(403, searchTickets, `{"query":"1"}`, "forbidden_role")
		s.withTokens().withBearer(user).expect(403, searchTickets, `{"query":"1"}`, "forbidden_role")
	}
	for _, user := range []string{"TORC:Class-4b", "TORS:web"} {
		s.as(user).expect(403, classOrder, classItems+`,"overLimit":true}`, "forbidden_role")
		s.as(user).expect(409, classOrder, classItems+`,"overLimit":false}`, "too_many_seats")
	}

	// overLimit lifts the limit per customer only for a manager in the event's city.
	s.as("MTLM0001").expect(409, classOrder, classItems+`,"overLimit":true}`, "too_many_seats")
	s.expect(201, classOrder, classItems+`,"overLimit":true}`)
	s.expect(200, "GET /v1/changes", "", `"overLimit":true`)
	s.withTokens().withBearer("TORM0001").expect(200, searchTickets, `{"query":"1"}`, `"ticket":1`)
}

func TestCloseAtEndIsASetting(t *testing.T) {
	s := newSite(t)
	s.expect(200, "GET /v1/settings", "", `{"monthlyLimit":3,"closeWhenOver":false,"closeAtEnd":false,`)
	s.expect(200, "PUT /v1/settings", `{"closeAtEnd":true}`, `{"monthlyLimit":3,"closeWhenOver":false,"closeAtEnd":true,`)
	s.expect(200, "PUT /v1/settings", `{"monthlyLimit":5,"closeWhenOver":true}`, `"closeAtEnd":true`)
}

func TestUploadOverLimit(t *testing.T) {
	s := newDesk(t)

	s.expect(200, previewImport, classList, "too_many_seats", "over-limit")
	s.expect(200, s.requestAfterPreview("over-limit=true", classList, `"booked":1`), classList, `"booked":1`)
	s.expect(200, "GET /v1/customers/TORC:class/orders/trip", "", `"seats":28`)
}
