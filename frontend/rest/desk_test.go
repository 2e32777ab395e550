package rest_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

const (
	searchTickets = "POST /v1/ticket-searches"
	classOrder    = "PUT /v1/customers/TORC:Class-4b/orders/trip"
	classItems    = `{"items":[{"eventType":"seminar","eventID":"TOR:pan","seats":28}]`
	classList     = "customer,event,seats,orderID\nclass,seminar/TOR:pan,28,trip\n"
)

func newDesk(t *testing.T, level int) site {
	s := newSite(t, level)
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
	s := newDesk(t, 8)
	s.expect(201, "PUT /v1/events/seminar/TOR:past", `{"capacity":9,"date":"2001-01-01"}`)
	s.as("MTLM0001").expect(201, "PUT /v1/events/seminar/MTL:away", `{"capacity":9,"date":"2098-01-01"}`)

	sell := func(order, event string) ticket {
		return s.as("TORS:web").buy("/v1/customers/"+order, `{"eventType":"seminar","eventID":"`+event+`"}`)[0]
	}
	sell("TORC:Anna-Muller/orders/A-1", "TOR:past")
	code := sell("TORC:Anna-Muller/orders/A-2", "TOR:pan").Code
	sell("TORC:Anna-Muller/orders/A-3", "MTL:away")
	sell("TORC:_mtn_ptf/orders/muller", "TOR:pan")
	sell("TORC:Muller/orders/2", "TOR:past")
	sell("TORC0042/orders/B-1", "TOR:pan")
	sell("TORC:_ql_qh_qi_qn_qq/orders/B-2", "TOR:pan") // Νικος
	sell("TORC:_ql_qh_qi_qn_qr/orders/B-3", "TOR:pan") // ΝΙΚΟΣ

	for query, want := range map[string][2]string{ // for a manager and for a shop
		code: {"[2]", "[2]"}, " " + strings.ToLower(code[:5]+"-"+code[5:]): {"[2]", "[2]"},
		"2": {"[2 5]", "[2 5]"}, "#2": {"[2 5]", "[2 5]"}, "A-3": {"[]", "[3]"},
		"Müller": {"[2 5 1]", "[]"}, "muller": {"[4 2 5 1]", "[4]"}, "MÜLL ann": {"[2 1]", "[]"}, "王芳": {"[4]", "[]"},
		"anna smith": {"[]", "[]"}, "?": {"[]", "[]"}, "ΝΙΚΟΣ": {"[8 7]", "[]"}, "Νικος": {"[7 8]", "[]"},
		"0042": {"[6]", "[]"}, "TORC0042": {"[6]", "[]"}, "TORC:Anna-Muller": {"[2 1]", "[]"},
	} {
		s.wantFound(query, want[0])
		s.as("OTWS:web").wantFound(query, want[1])
	}

	s.expect(200, searchTickets, `{"query":"A-2"}`, `"ticket":2`, `"customerID":"TORC:Anna-Muller"`, `"orderID":"A-2"`,
		`"eventID":"TOR:pan"`, `"more":false`, `!"code"`, "!"+code)
	s.expect(200, "DELETE /v1/tickets/2", "")
	s.expect(200, searchTickets, `{"query":"`+code+`"}`, `{"tickets":[],"more":false}`)
}

func TestTicketSearchIsBounded(t *testing.T) {
	s := newDesk(t, 8)
	s.expect(201, classOrder, strings.Replace(classItems, "28", "100", 1)+`,"overLimit":true}`)
	s.expect(200, searchTickets, `{"query":"class"}`, `"ticket":100`, `"more":false`)
	s.expect(201, "POST /v1/customers/TORC:Class-5a/bookings", `{"eventType":"seminar","eventID":"TOR:pan"}`)
	s.expect(200, searchTickets, `{"query":"class"}`, `"ticket":100`, `!"ticket":101`, `"more":true`)

	s.wantFound(strings.Repeat("\ufdfa", 200), "[]") // the character that expands the most when it is normalised
	for _, body := range []string{`{}`, `{"query":""}`, `{"query":" \t"}`, `{"query":7}`, `{"query":"` + strings.Repeat("a", 201) + `"}`} {
		s.expect(400, searchTickets, body, "malformed_request")
	}
}

func TestWhoMayUseTheDesk(t *testing.T) {
	s := newDesk(t, 8)
	for _, user := range []string{"TORC:Class-4b", "TORD:gate"} {
		s.as(user).expect(403, searchTickets, `{"query":"1"}`, "forbidden_role")
		s.withTokens().bearing(user).expect(403, searchTickets, `{"query":"1"}`, "forbidden_role")
	}
	for _, user := range []string{"TORC:Class-4b", "TORS:web"} {
		s.as(user).expect(403, classOrder, classItems+`,"overLimit":true}`, "forbidden_role")
		s.as(user).expect(409, classOrder, classItems+`,"overLimit":false}`, "too_many_seats")
	}

	s.as("MTLM0001").expect(409, classOrder, classItems+`,"overLimit":true}`, "too_many_seats")
	s.expect(201, classOrder, classItems+`,"overLimit":true}`)
	s.expect(200, "GET /v1/changes", "", `"overLimit":true`)
	s.withTokens().bearing("TORM0001").expect(200, searchTickets, `{"query":"1"}`, `"ticket":1`)
}

func TestDeskNeedsLevel8(t *testing.T) {
	s := newDesk(t, 7)
	s.expect(409, searchTickets, `{"query":"1"}`, "upgrade_required")
	s.expect(409, classOrder, classItems+`,"overLimit":true}`, "upgrade_required")
	s.expect(200, previewImport+"over-limit=true", classList, "upgrade_required")
	s.expect(409, "PUT /v1/settings", `{"closeAtEnd":true}`, "upgrade_required")

	s.expect(200, "POST /v1/cluster/upgrade?to=8", "")
	s.expect(200, "GET /v1/settings", "", `{"monthlyLimit":3,"closeWhenOver":false,"closeAtEnd":false}`)
	s.expect(200, "PUT /v1/settings", `{"closeAtEnd":true}`, `{"monthlyLimit":3,"closeWhenOver":false,"closeAtEnd":true}`)
	s.expect(200, "PUT /v1/settings", `{"monthlyLimit":5,"closeWhenOver":true}`, `"closeAtEnd":true`)
}

func TestUploadOverLimit(t *testing.T) {
	s := newDesk(t, 8)

	s.expect(200, previewImport, classList, "too_many_seats", "over-limit")
	s.expect(200, s.confirmation("over-limit=true", classList, `"booked":1`), classList, `"booked":1`)
	s.expect(200, "GET /v1/customers/TORC:class/orders/trip", "", `"seats":28`)
}
