package rest_test

import (
	"strings"
	"testing"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/frontend/rest"
)

// withTokens returns the site of a front end whose tokens are user IDs.
func (s site) withTokens() site {
	s.handler = rest.NewHandler(s.cluster, rest.Config{Verify: func(token string) (access.Identity, error) {
		user, _ := dems.ParseUserID(token)
		return access.UserIdentity(user), nil
	}})
	return s.as("")
}

func (s site) bearing(token string) site { return s.with("Authorization", "Bearer "+token) }

// TestRolesOfOperations tries every operation with every kind of user, against the real rules. TestRoles has the
// other routes and roles.
func TestRolesOfOperations(t *testing.T) {
	users := []string{"MTLC0001", "MTLC0002", "TORM0001", "OTWM0001", "OTWS:web", "TORD:gate", "OTWD:gate"}
	const (
		forCustomer = "✓-✓✓✓--"
		ofCity      = "--✓----"
		atTheDoor   = "--✓--✓-"
	)
	rows := map[dems.Op]string{
		dems.AddEvent: ofCity, dems.RemoveEvent: ofCity, dems.ListBookings: ofCity, dems.ListWaitlist: ofCity,
		dems.PreviewRemoval: ofCity, dems.ListEventAvailability: "--✓✓---", dems.AddType: "--✓✓---",
		dems.GetEvent: "--✓✓✓--", dems.CancelTicket: "✓✓✓✓✓--", dems.CheckIn: atTheDoor, dems.UndoCheckIn: atTheDoor,
		dems.GetTicket: "✓✓✓✓✓--", dems.ReplaceTicket: "✓✓✓✓✓--", dems.CheckOut: atTheDoor,
		dems.ReseatTicket: "✓✓✓✓✓--",
		dems.PutPlan:      ofCity, dems.RemovePlan: ofCity,
	}

	s := newSite(t, int(cluster.MaxLevel)).withTokens()
	for _, op := range dems.Ops() {
		row := rows[op]
		if op.ForCustomer() {
			row = forCustomer
		}
		if row == "" {
			t.Fatalf("%s is not in the table", op)
		}

		for i, may := range []rune(row) {
			response, body := s.bearing(users[i]).send(rest.ValidCall(op))
			if refused := response.StatusCode == 403; refused == (may == '✓') || response.StatusCode == 400 {
				t.Errorf("%s by %s: %d %s", op, users[i], response.StatusCode, body)
			}
		}
	}
}

func TestWhoSeesAnOrderInTheFeed(t *testing.T) {
	s := newBoxOffice(t)
	s.as("MTLM0001").expect(201, "PUT /v1/events/seminar/MTLM100531", `{"capacity":1}`)
	s.buy(annOrder, `{"eventType":"seminar","eventID":"TORM100531","seats":2,"category":"box"}`)
	s.expect(201, "POST /v1/customers/TORC:bob/waits", `{"eventType":"seminar","eventID":"TORM100531","category":"box"}`)
	s.expect(200, "DELETE "+annOrder, "")

	s = s.withTokens()
	s.bearing("TORC:bob").expect(200, "GET /v1/changes", "", `"reason":"waitlist"`, "!ann", "!A|1", "!dropped")
	s.bearing("TORC:ann").expect(200, "GET /v1/changes", "", "A|1", "!bob")
	s.bearing("TORM0001").expect(200, "GET /v1/changes", "", `"op":"putOrder"`, `"op":"cancelOrder"`)
	s.bearing("MTLM0001").expect(200, "GET /v1/changes", "", "!A|1")
	s.bearing("OTWS:web").expect(200, "GET /v1/changes", "", "A|1", "bob", "MTLM100531")
	s.bearing("OTWS:web").expect(200, "GET /v1/export", "", "bob", "MTLM100531")

	if _, body := s.bearing("TORD:gate").send("GET /v1/identity", ""); !strings.Contains(body, `"user":"TORD:gate","role":"door"`) {
		t.Errorf("the identity of a door is %s", body)
	}
}

// A removal that releases an order touches other cities, whose managers may not list the event's bookings.
func TestOnlyItsOwnManagersSeeWhomARemovalAffects(t *testing.T) {
	const elsewhere = `{"eventType":"seminar","eventID":"MTLM100531"}`

	s := newBoxOffice(t)
	s.as("MTLM0001").expect(201, "PUT /v1/events/seminar/MTLM100531", `{"capacity":1}`)
	s.buy(annOrder, showItem)
	s.expect(201, "PUT /v1/customers/TORC:bob/orders/B", `{"items":[`+showItem+`,`+elsewhere+`],"holdSeconds":600}`)
	s.expect(200, "DELETE "+show+"?bookings=cancel", "")

	s = s.withTokens()
	s.bearing("MTLM0001").expect(200, "GET /v1/changes", "", `"op":"removeEvent"`, `"reason":"event_removed"`, "!TORC:ann")
	s.bearing("TORM0001").expect(200, "GET /v1/changes", "", `"affected":[{"customerID":"TORC:ann"`)
}
