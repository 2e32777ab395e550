package rest

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// allDetails has every field set.
var allDetails = dems.Details{
	Title: `Café "Zoë"; 東京`, Venue: "<script>", Description: "=1+1\nnull",
	StartTime: dems.NewTimeOfDay(0, 0), EndTime: dems.NewTimeOfDay(23, 59),
	Opens:  time.Date(2019, 5, 1, 13, 0, 0, 0, time.UTC),
	Closes: time.Date(2019, 5, 10, 0, 0, 0, 500e6, time.UTC), OfferSeconds: 300,
}

func addEventCall(body string, headers ...string) call {
	return validCalls["addEvent"].with(func(c *call) { c.body, c.headers = body, headers })
}

// handlerReturning returns a handler whose cluster has the same result for every operation.
func handlerReturning(result dems.Result) *Handler {
	return newRESTTest(&restFake{answer: func(context.Context, dems.Command) (frontend.Reply, error) {
		return frontend.Reply{Result: result, Sequence: 812, Agreeing: 2, Asked: 3}, nil
	}})
}

func TestAbsentDetailsStayAndNullClears(t *testing.T) {
	for body, want := range map[string]*dems.Patch{
		`{"capacity":3}`:                     nil,
		`{"title":"null"}`:                   dems.NewPatch(dems.Details{Title: "null"}),
		`{"title":null}`:                     dems.NewPatch(dems.Details{}, dems.ParamTitle),
		`{"venue":"","offerSeconds":0}`:      dems.NewPatch(dems.Details{}, dems.ParamVenue, dems.ParamOfferSeconds),
		`{"opens":null,"offerSeconds":null}`: dems.NewPatch(dems.Details{}, dems.ParamOpens, dems.ParamOfferSeconds),

		`{"title":"Café \"Zoë\"; 東京","venue":"\u003cscript>","description":"=1+1\nnull","startTime":"00:00",
		"endTime":"23:59","opens":"2019-05-01T09:00:00-04:00","closes":"2019-05-10T00:00:00.5Z",
		"offerSeconds":300}`: dems.NewPatch(allDetails),
	} {
		if got := commandOf(t, addEventCall(body)).Patch; !reflect.DeepEqual(got, want) {
			t.Errorf("%s arrives as %+v, want %+v", body, got, want)
		}
	}
}

// Conditional headers become the precondition of the command. A proxy that compresses responses may add W/ or a suffix
// such as -gzip to an ETag, and those are ignored. If no tag is a revision, the command gets math.MaxUint64, which
// never matches.
func TestPreconditionsArrive(t *testing.T) {
	for _, test := range []struct {
		operation, header, value string
		want                     dems.Precondition
	}{
		{"addEvent", "If-Match", `"7"`, dems.Precondition{Revision: 7}},
		{"addEvent", "If-Match", `"7-gzip"`, dems.Precondition{Revision: 7}},
		{"addEvent", "If-Match", `"7--gzip"`, dems.Precondition{Revision: 7}},
		{"addEvent", "If-Match", `"7"-gzip`, dems.Precondition{Revision: 7}},
		{"addEvent", "If-Match", `W/"7-br-zstd"`, dems.Precondition{Revision: 7}},
		{"addEvent", "If-Match", `"a,b", "7-deflate",, "7"`, dems.Precondition{Revision: 7}},
		{"addEvent", "If-Match", `"7-other", "0"`, dems.Precondition{Revision: math.MaxUint64}},
		{"addEvent", "If-Match", `*`, dems.Precondition{Exists: true}},
		{"addEvent", "If-None-Match", `*`, dems.Precondition{Absent: true}},
		{"removeEvent", "If-Match", `W/"7"`, dems.Precondition{Revision: 7}},
		{"removeEvent", "If-None-Match", `*`, dems.Precondition{Absent: true}},
		{"getEvent", "If-None-Match", `"7"`, dems.Precondition{}}, // ignored: seat counts change without a new revision
	} {
		c := validCalls[test.operation].with(func(c *call) { c.headers = []string{test.header, test.value} })
		if got := commandOf(t, c).If; got != test.want {
			t.Errorf("%s with %s: %s arrives as %+v", test.operation, test.header, test.value, got)
		}
	}
}

func TestWrongDetailsAndPreconditionsAreNamed(t *testing.T) {
	const seats = `{"capacity":3}`
	holdSeatCall := func(seconds string) call {
		body := `{"eventType":"seminar","eventID":"TORM100519","seconds":` + seconds + `}`
		return validCalls["holdSeat"].with(func(c *call) { c.body = body })
	}

	for _, test := range []struct {
		call call
		want string
	}{
		{addEventCall(`{"title":3}`), `"title" must be a JSON string`},
		{addEventCall(`{"title":"a","title":null}`), `"title" appears twice`},
		{addEventCall(`{"offerSeconds":"3"}`), `"offerSeconds" must be a JSON number`},
		{addEventCall(`{"offerSeconds":604801}`), "offerSeconds must be a whole number"}, // dems.MaxOfferSeconds + 1
		{addEventCall(`{"title":"a","capacity":"null"}`), `"capacity" must be a JSON number`},
		{addEventCall(`{"title":"a","capacity":0}`), `"0" is not valid`},
		{addEventCall(`{"title":"a\u001b[2J"}`), "title must be text"},                       // a terminal escape sequence
		{addEventCall(`{"venue":"` + strings.Repeat("é", 201) + `"}`), "venue must be text"}, // the limit is 200 characters
		{addEventCall(`{"startTime":"24:00"}`), "startTime must be a time from 00:00 to 23:59 in HH:MM"},
		{addEventCall(`{"opens":"2019-05-01T09:00:00"}`), "with an offset"},
		{addEventCall(`{"opens":"2019-05-02T09:00:00Z","closes":"2019-05-01T09:00:00Z"}`), "later than opens"},
		{addEventCall(`{"ifMatch":"7"}`), `unknown field "ifMatch"`},
		{addEventCall(seats, "If-Match", ""), "If-Match"},
		{addEventCall(seats, "If-Match", `"7"`, "If-Match", `*`), "If-Match"},
		{addEventCall(seats, "If-Match", `"7" "8"`), "If-Match"},
		{addEventCall(seats, "If-Match", `"7", "8`), "If-Match"},
		{addEventCall(seats, "If-Match", `7, 8`), "If-Match"},
		{addEventCall(seats, "If-Match", strings.Repeat(`"7", `, 33)), "at most 32 tags"},
		{addEventCall(seats, "If-None-Match", `"7"`), "If-None-Match"},
		{addEventCall(seats, "If-None-Match", " "), "If-None-Match"},
		{holdSeatCall("0"), "seconds must be a whole number"},
		{holdSeatCall("3601"), "seconds must be a whole number"}, // dems.MaxHoldSeconds + 1
		{call{method: "GET", target: "/v1/events?q=%0Aa%00"}, "q must be text"},
	} {
		fake := new(restFake)
		response, body := send(t, newRESTTest(fake), test.call)

		var problem dems.Problem
		err := json.Unmarshal([]byte(body), &problem)
		if err != nil || response.StatusCode != 400 || !strings.Contains(problem.Detail, test.want) {
			t.Errorf("%s %q: %d %s, want %q", test.call.body, test.call.headers, response.StatusCode, body, test.want)
		}
		if len(fake.calledMethods()) > 0 {
			t.Errorf("%s %q reaches the cluster", test.call.body, test.call.headers)
		}
	}
}

func TestEventsShowDetailsAndRevision(t *testing.T) {
	event := dems.EventView{
		Key: seminar, Capacity: 3, Booked: 1, Held: 2, Waiting: 4, Revision: 7, Details: &allDetails,
	}

	for name, outcome := range map[string]dems.Outcome{"addEvent": dems.Updated, "getEvent": dems.NoOutcome} {
		response, body := send(t, handlerReturning(dems.Result{Outcome: outcome, Event: event}), validCalls[name])

		var got dems.ResultBody
		if err := json.Unmarshal([]byte(body), &got); err != nil || got.Event != event.Body() {
			t.Errorf("%s: %s, %v", name, body, err)
		}
		if tag := response.Header.Get("ETag"); tag != `"7"` {
			t.Errorf("%s: the ETag is %s", name, tag)
		}
	}

	// The default event of restFake has no revision.
	response, _ := send(t, newRESTTest(new(restFake)), validCalls["getEvent"])
	if tag := response.Header.Get("ETag"); tag != "" {
		t.Errorf("an event without a revision has the ETag %s", tag)
	}
}

func TestRefusalsOfAChangeSayWhatIsMissing(t *testing.T) {
	for code, want := range map[dems.Code]string{
		dems.InvalidCapacity:    "does not exist yet",
		dems.MalformedRequest:   "opens must be earlier than closes",
		dems.PreconditionFailed: "Read the event again",
	} {
		response, body := send(t, handlerReturning(dems.Result{Code: code}), addEventCall(`{"closes":"2019-05-01T09:00:00Z"}`))
		if response.StatusCode != api.StatusOf(code) || !strings.Contains(body, want) {
			t.Errorf("%s: %d %s, want %q", code, response.StatusCode, body, want)
		}
	}
}

func TestRefusalsNameHolds(t *testing.T) {
	for operation, code := range map[string]dems.Code{
		"bookEvent": dems.MonthlyLimit, "addEvent": dems.CapacityBelowBooked, "removeEvent": dems.HasBookings,
	} {
		fake := &restFake{answer: func(context.Context, dems.Command) (frontend.Reply, error) {
			return frontend.Reply{Result: dems.Result{Code: code}, Sequence: 812, Agreeing: 2, Asked: 3}, nil
		}}
		h := newRESTTest(fake)
		call := validCalls[operation]
		if operation == "removeEvent" {
			call.target = "/v1/events/seminar/TORM100519?bookings=refuse"
		}
		response, body := send(t, h, call)
		if !strings.Contains(body, "hold") && !strings.Contains(body, "held") {
			t.Errorf("%s: %d %s", code, response.StatusCode, body)
		}

		_, body = send(t, h, batchCall(`{"op":"removeEvent","eventID":"TORM100519","eventType":"seminar","bookings":"refuse"}`))
		if !strings.Contains(body, "hold") && !strings.Contains(body, "held") {
			t.Errorf("%s in a batch: %s", code, body)
		}
	}
}

func TestHoldsAndWaitsLeadToTheSchedule(t *testing.T) {
	for _, name := range []string{"holdSeat", "joinWaitlist"} {
		response, _ := send(t, newRESTTest(new(restFake)), validCalls[name])

		location := response.Header.Get("Location")
		if response.StatusCode != http.StatusCreated || location != validCalls["getBookingSchedule"].target {
			t.Errorf("%s: %d, Location %s", name, response.StatusCode, location)
		}
	}
}

// The handler's JSON for a list of events must equal the encoding of dems.Result.Body, which omits descriptions.
func TestListsHaveTheBodyOfTheDomain(t *testing.T) {
	for _, events := range [][]dems.EventView{
		nil,
		{{Key: seminar, Capacity: 3, Held: 1, Revision: 7, Details: &allDetails}, {Key: seminar, Capacity: 1}},
	} {
		result := dems.Result{Type: dems.Seminar, Events: events}
		want := new(response{header: http.Header{}})
		if err := want.encode(result.Body(dems.ListEventAvailability)); err != nil {
			t.Fatal(err)
		}

		_, body := send(t, handlerReturning(result), validCalls["listEventAvailability"])
		if body != string(want.output) || strings.Contains(body, "description") {
			t.Errorf("got  %s\nwant %s", body, want.output)
		}
	}
}
