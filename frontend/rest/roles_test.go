package rest_test

import (
	"slices"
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

func (s site) withBearer(token string) site { return s.with("Authorization", "Bearer "+token) }

// TestRolesOfOperations tries every operation with every kind of user, against the real rules. TestRoles has the
// other routes and roles.
func TestRolesOfOperations(t *testing.T) {
	// The requests are about an event in Toronto, and for the customer MTLC0001.
	const (
		customer, otherCustomer = "MTLC0001", "MTLC0002"
		manager, otherManager   = "TORM0001", "OTWM0001"
		shop                    = "OTWS:web"
		door, otherDoor         = "TORD:gate", "OTWD:gate"
	)
	var (
		users       = []string{customer, otherCustomer, manager, otherManager, shop, door, otherDoor}
		forCustomer = []string{customer, manager, otherManager, shop}
		ofCity      = []string{manager}
		managers    = []string{manager, otherManager}
		atTheDoor   = []string{manager, door}
		// Somebody else's ticket is reported as unknown, not as forbidden.
		forTicket = []string{customer, otherCustomer, manager, otherManager, shop}
	)
	// Each row has the users who don't get 403.
	rows := map[dems.Op][]string{
		dems.AddEvent: ofCity, dems.RemoveEvent: ofCity, dems.ListBookings: ofCity, dems.ListWaitlist: ofCity,
		dems.PreviewRemoval: ofCity, dems.PutPlan: ofCity, dems.RemovePlan: ofCity,
		dems.ListEventAvailability: managers, dems.AddType: managers, dems.GetEvent: {manager, otherManager, shop},
		dems.CheckIn: atTheDoor, dems.UndoCheckIn: atTheDoor, dems.CheckOut: atTheDoor,
		dems.GetTicket: forTicket, dems.CancelTicket: forTicket, dems.ReplaceTicket: forTicket, dems.ReseatTicket: forTicket,
		dems.SetTicketType: forTicket,
	}

	s := newSite(t).withTokens()
	if _, err := s.cluster.Change(t.Context(), cluster.Change{Kind: cluster.Raise}); err != nil {
		t.Fatal(err)
	}
	for _, op := range dems.Ops() {
		row := rows[op]
		if op.ForCustomer() {
			row = forCustomer
		}
		if row == nil {
			t.Fatalf("%s is not in the table", op)
		}

		for _, user := range users {
			response, body := s.withBearer(user).send(rest.ValidCall(op))
			if refused := response.StatusCode == 403; refused == slices.Contains(row, user) || response.StatusCode == 400 {
				t.Errorf("%s by %s: %d %s", op, user, response.StatusCode, body)
			}
		}
	}
}

// Ann's order, whose ID is A|1, fills the box. When she cancels it, Bob gets a seat from the waiting list. That is one
// change, of which each customer sees only their own part.
func TestWhoSeesAnOrderInTheFeed(t *testing.T) {
	s := newBoxOffice(t)
	s.as("MTLM0001").expect(201, "PUT /v1/events/seminar/MTLM100531", `{"capacity":1}`)
	s.buy(annOrder, `{"eventType":"seminar","eventID":"TORM100531","seats":2,"category":"box"}`)
	s.expect(201, "POST /v1/customers/TORC:bob/waits", `{"eventType":"seminar","eventID":"TORM100531","category":"box"}`)
	s.expect(200, "DELETE "+annOrder, "")

	s = s.withTokens()
	s.withBearer("TORC:bob").expect(200, "GET /v1/changes", "", `"reason":"waitlist"`, lacks("ann"), lacks("A|1"), lacks("dropped"))
	s.withBearer("TORC:ann").expect(200, "GET /v1/changes", "", "A|1", lacks("bob"))
	s.withBearer("TORM0001").expect(200, "GET /v1/changes", "", `"op":"putOrder"`, `"op":"cancelOrder"`)
	s.withBearer("MTLM0001").expect(200, "GET /v1/changes", "", lacks("A|1"))
	s.withBearer("OTWS:web").expect(200, "GET /v1/changes", "", "A|1", "bob", "MTLM100531")
	s.withBearer("OTWS:web").expect(200, "GET /v1/export", "", "bob", "MTLM100531")

	if _, body := s.withBearer("TORD:gate").send("GET /v1/identity", ""); !strings.Contains(body, `"user":"TORD:gate","role":"door"`) {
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
	s.withBearer("MTLM0001").expect(200, "GET /v1/changes", "", `"op":"removeEvent"`, `"reason":"event_removed"`, lacks("TORC:ann"))
	s.withBearer("TORM0001").expect(200, "GET /v1/changes", "", `"affected":[{"customerID":"TORC:ann"`)
}
