package rest_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"dems"
	"dems/test/fakecluster"
)

const (
	annBookings = "POST /v1/customers/TORC:ann/bookings"
	showSeats   = `{"eventType":"seminar","eventID":"TORM100531","seats":%d,"category":%q}`
	showLine    = `{"op":"bookEvent","customerID":"TORC:ann","eventType":"seminar","eventID":"TORM100531","seats":%d,"category":%q}`
)

// expectAdvice requests seats at the event "show" through each kind of request, and checks that every rejection
// contains advice.
func (s site) expectAdvice(seats int, category, advice string) {
	s.t.Helper()
	item := strings.Replace(fmt.Sprintf(showSeats, seats, category), `,"category":""`, "", 1)
	s.expect(409, annBookings, item, advice)
	s.expect(409, "POST /v1/customers/TORC:ann/holds", item, advice)
	s.expect(409, "PUT "+annOrder, `{"items":[{"eventType":"seminar","eventID":"TORA100531"},`+item+`]}`, advice, `"item":1`)

	line := strings.Replace(fmt.Sprintf(showLine, seats, category), `,"category":""`, "", 1)
	if answer := s.expectBatch("409", line); !strings.Contains(answer, advice) {
		s.t.Errorf("%s lacks %s", answer, advice)
	}
}

func TestRefusalsNameWhatWouldHaveWorked(t *testing.T) {
	s := newBoxOffice(t)
	s.expect(201, "PUT /v1/events/seminar/TORA100531", `{"capacity":1}`) // the valid first item of expectAdvice's order
	ann := s.as("TORC:ann")

	// The event from newBoxOffice allows 4 seats per customer, and has the categories box and stalls.
	ann.expectAdvice(5, "stalls", "at most 4 seats at this event")
	ann.expectAdvice(1, "gallery", "no category gallery. Choose from box, stalls.")
	ann.expectAdvice(1, "", "needs a category. Choose from box, stalls.")
	ann.expect(409, annBookings, `{"eventType":"seminar","eventID":"TORA100531","category":"box"}`, "has no categories")

	// The advice must reflect a change that was made just before the rejection.
	s.expect(200, "PUT "+show, `{"seatsPerCustomer":1}`)
	ann.expectAdvice(2, "stalls", "at most 1 seat at this event")
	s.expect(200, "PUT "+show, `{"opens":"2099-05-01T09:00:00-04:00"}`)
	ann.expectAdvice(1, "stalls", "not on sale yet: sales open at 2099-05-01T13:00:00")
	ann.expect(409, annBookings, fmt.Sprintf(showSeats, 1, "box"), lacks("ales closed")) // "Sales" or "sales"
	s.expect(200, "PUT "+show, `{"opens":null,"closes":"2020-01-01T00:00:00Z"}`)
	ann.expectAdvice(1, "stalls", "sales closed at 2020-01-01T00:00:00")
}

func TestSalesDoNotChangeAReplayedRefusal(t *testing.T) {
	s := newBoxOffice(t)
	s.expect(201, annBookings, fmt.Sprintf(showSeats, 1, "box"))
	// Both requests are rejected: the box has only two seats, and it can't be dropped while Ann has one of them.
	refusals := func() (bodies string) {
		for i, request := range [][2]string{
			{"POST /v1/customers/TORC:bob/bookings", fmt.Sprintf(showSeats, 3, "box")}, {"PUT " + show, `{"categories":{"stalls":4}}`},
		} {
			response, body := s.with("Idempotency-Key", fmt.Sprint("refused-", i)).send(request[0], request[1])
			if bodies += body; response.StatusCode != 409 {
				t.Fatalf("%s: %d %s", request[0], response.StatusCode, body)
			}
		}
		return bodies
	}

	first := refusals()
	s.expect(201, "POST /v1/customers/TORC:eve/bookings", fmt.Sprintf(showSeats, 1, "box"))
	if again := refusals(); again != first {
		t.Errorf("first %s\nand then %s", first, again)
	}
}

func TestAReplayedRefusalQuotesNothingOfTheCurrentState(t *testing.T) {
	const bookings, seminar = "POST /v1/customers/MTLC0001/bookings", `{"eventType":"seminar","eventID":"TORM100599"`
	const event, settings = "PUT /v1/events/seminar/TORM100599", "PUT /v1/settings"

	for _, c := range []struct {
		changed       string // the request that sets a rule
		before, after string // its bodies before the first attempt, and before the retry
		request, body string // what the rule rejects
		first         string // a part of the first rejection
		unwanted      string // what the replayed rejection must not contain
	}{
		{event, `{"seatsPerCustomer":1}`, `{"seatsPerCustomer":4}`, bookings, seminar + `,"seats":2}`, "at most 1 seat", "at most"},
		{event, `{"categories":{"box":2}}`, `{"categories":{"yard":2}}`, bookings, seminar + "}", "Choose from box", "yard"},
		{event, `{"opens":"2098-01-01T00:00:00Z"}`, `{"opens":"2099-01-01T00:00:00Z"}`, bookings, seminar + "}", "2098", "2099-01"},
		{settings, `{"monthlyLimit":0}`, `{"monthlyLimit":5}`, bookings, seminar + "}", "limit is 0", "no more than"},
	} {
		t.Run(c.first, func(t *testing.T) {
			s := newSite(t)
			s.expect(201, event, `{"capacity":9}`)
			s.expect(200, c.changed, c.before)

			retrying := s.as("MTLC0001").with("Idempotency-Key", "once")
			retrying.expect(409, c.request, c.body, c.first)
			s.expect(200, c.changed, c.after)
			retrying.expect(409, c.request, c.body, lacks(c.unwanted))
		})
	}
}

func TestRefusalsNameSettingsTypesAndPlans(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT /v1/types/play", "{}")
	s.expect(400, "GET /v1/events?eventType=opera", "", "This cluster has ", "play")
	s.expect(400, "PUT "+annOrder, `{"items":[{"eventType":"opera","eventID":"TOR:aida"}]}`, "This cluster has ", `"item":0`)

	s.expect(201, "PUT /v1/plans/TOR:main", `{"rows":[{"row":"A","places":"1-4"}]}`)
	s.expect(409, "PUT "+show, `{"plan":"TOR:mian"}`, "The city's seating plans are TOR:main.") // misspelt on purpose

	// A short event ID ends in its date, so two of these events are on 10 May 2099, and one was on 10 May 2019.
	for _, event := range []string{"seminar/TORM100599", "play/TORM100599", "seminar/TORM100519"} {
		s.expect(201, "PUT /v1/events/"+event, `{"capacity":2,"seatsPerCustomer":3}`)
	}
	s.create("bookings", "MTLC0001", "seminar/TORM100599")
	s.create("bookings", "MTLC0001", "play/TORM100599")
	s.expect(409, "DELETE /v1/customers/MTLC0001/bookings/TORM100599", "", "Choose from play, seminar.")

	const seminar = `{"eventType":"seminar","eventID":"TORM100599"`
	s.expect(409, "POST /v1/customers/TORC0001/waits", seminar+`,"seats":3}`, "waiting list for at most 2 seats")
	s.expect(200, "PUT /v1/settings", `{"monthlyLimit":1,"closeWhenOver":true}`)
	s.create("bookings", "MTLC0002", "play/TORM100599")
	s.expect(409, "POST /v1/customers/MTLC0002/bookings", seminar+"}", "no more than 1 event a month")
	s.as("TORC:ann").expect(409, annBookings, `{"eventType":"seminar","eventID":"TORM100519"}`, "last day was 2019-05-10")

	// Ticket 1 is MTLC0001's for the seminar. Transferring it would give MTLC0003 a second seat.
	s.create("bookings", "MTLC0003", "seminar/TORM100599")
	s.expect(200, "PUT /v1/events/seminar/TORM100599", `{"seatsPerCustomer":1}`)
	s.expect(409, "POST /v1/tickets/1/replacements", `{"customerID":"MTLC0003"}`, "seatsPerCustomer is 1,")
}

// failingLookups is a cluster in which Peek fails. That is the read with which a front end looks up details for its
// advice.
type failingLookups struct {
	*fakecluster.Cluster
	peeks *atomic.Int32
}

func (b failingLookups) Peek(context.Context, dems.Command) (dems.Result, error) {
	b.peeks.Add(1)
	return dems.Result{}, &dems.Error{Code: dems.Unavailable}
}

func TestAdviceStaysPlainWithoutALookup(t *testing.T) {
	s, peeks := newBoxOffice(t), new(atomic.Int32)
	s = s.viaNewFrontEnd(failingLookups{s.cluster, peeks})

	s.expect(201, "PUT /v1/events/seminar/TORA100531", `{"capacity":1}`)
	s.create("bookings", "TORC:bob", "seminar/TORA100531")
	s.expect(409, annBookings, `{"eventType":"seminar","eventID":"TORA100531"}`, dems.EventFull.Advice())
	s.expect(409, annBookings, fmt.Sprintf(showSeats, 5, "stalls"), dems.TooManySeats.Advice())
	if peeks.Load() != 1 {
		t.Errorf("%d lookups, want one for too_many_seats and none for event_full", peeks.Load())
	}
}
