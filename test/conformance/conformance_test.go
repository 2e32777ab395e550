package conformance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"dems"
	"dems/cluster"
	"dems/test/fakecluster"
)

// checkedTransport runs the fake cluster's consistency check after each request.
type checkedTransport struct {
	http.RoundTripper
	cluster *fakecluster.Cluster
}

func (c checkedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := c.RoundTripper.RoundTrip(request)
	return response, errors.Join(err, c.cluster.Check())
}

// TestMachine runs the cases through the REST layer in front of one state machine, at every level that serves clients.
func TestMachine(t *testing.T) {
	for level := cluster.Floor; level <= cluster.MaxLevel; level++ {
		t.Run(fmt.Sprint("at level ", level), func(t *testing.T) {
			nodes, frontEnd := fakecluster.New(t)
			if _, err := nodes.Change(t.Context(), cluster.Change{Kind: cluster.Raise, Level: level}); err != nil {
				t.Fatal(err)
			}

			client := &http.Client{Transport: checkedTransport{fakecluster.PipesTo(t, frontEnd), nodes}}
			Run(t, REST{BaseURL: frontEnd.URL + "/", Client: client})
		})
	}
}

// TestCases checks the cases themselves: each has a unique name, every step is well-formed, and the basic error codes
// all occur.
func TestCases(t *testing.T) {
	cases, err := Cases()
	if err != nil {
		t.Fatal(err)
	}
	seen, codes := map[string]bool{}, map[string]bool{}
	for _, c := range cases {
		if c.Name == "" || seen[c.Name] || len(c.Steps) == 0 {
			t.Errorf("case %q: no name, no steps, or a second one of that name", c.Name)
		}
		seen[c.Name] = true
		for i, step := range c.Steps {
			if _, ok := dems.ParseOp(step.Do.Text("op")); !ok || step.As == "" || step.Want.Status < 200 {
				t.Errorf("case %q, step %d: %+v", c.Name, i+1, step)
			}
			if _, ok := dems.ParseCode(codeOf(step.Want.Body)); codeOf(step.Want.Body) != "" && !ok {
				t.Errorf("case %q, step %d: unknown code %q", c.Name, i+1, codeOf(step.Want.Body))
			}
			codes[codeOf(step.Want.Body)] = true
		}
	}
	for code := dems.InvalidUserID; code <= dems.IdempotencyKeyReused; code++ {
		switch code {
		case dems.Unauthenticated, dems.NotFound, dems.MethodNotAllowed, dems.PayloadTooLarge, dems.UnsupportedMediaType:
			// These concern the HTTP request, which a case does not describe.
		default:
			if !codes[code.String()] {
				t.Errorf("no case shows %s", code)
			}
		}
	}
}

// A response may have more fields than expected, but its arrays must match exactly. The "no HTTP" cases have no status,
// so only success or failure is compared. None of the responses is replayed.
func TestMismatch(t *testing.T) {
	yes, no := true, false
	for name, test := range map[string]struct {
		want    Want
		status  int
		body    string
		differs bool
	}{
		"equal":                    {want: Want{Status: 200}, status: 200, body: `{"a":1}`},
		"another status":           {want: Want{Status: 201}, status: 200, body: `{}`, differs: true},
		"no HTTP, success":         {want: Want{Status: 201}, body: `{"outcome":"booked"}`},
		"no HTTP, refusal":         {want: Want{Status: 409}, body: `{"code":"event_full"}`},
		"no HTTP, refused instead": {want: Want{Status: 201}, body: `{"code":"event_full"}`, differs: true},
		"no HTTP, done instead":    {want: Want{Status: 409}, body: `{"outcome":"booked"}`, differs: true},
		"replayed":                 {want: Want{Status: 200, Replayed: &yes}, status: 200, body: `{}`, differs: true},
		"not replayed":             {want: Want{Status: 200, Replayed: &no}, status: 200, body: `{}`},
		"more keys":                {want: bodyOf(`{"a":1}`), status: 200, body: `{"a":1,"b":2}`},
		"a key missing":            {want: bodyOf(`{"a":1,"b":2}`), status: 200, body: `{"a":1}`, differs: true},
		"null is not missing":      {want: bodyOf(`{"a":null}`), status: 200, body: `{}`, differs: true},
		"another number":           {want: bodyOf(`{"a":1}`), status: 200, body: `{"a":2}`, differs: true},
		"a number as text":         {want: bodyOf(`{"a":1}`), status: 200, body: `{"a":"1"}`, differs: true},
		"nested":                   {want: bodyOf(`{"a":{"b":[{"c":1}]}}`), status: 200, body: `{"a":{"b":[{"c":2,"d":3}]}}`, differs: true},
		"a shorter array":          {want: bodyOf(`{"a":[1,2]}`), status: 200, body: `{"a":[1]}`, differs: true},
		"a longer array":           {want: bodyOf(`{"a":[1]}`), status: 200, body: `{"a":[1,2]}`, differs: true},
		"an empty array":           {want: bodyOf(`{"a":[]}`), status: 200, body: `{"a":[]}`},
		"no array":                 {want: bodyOf(`{"a":[]}`), status: 200, body: `{"a":null}`, differs: true},
		"no object":                {want: bodyOf(`{"a":{}}`), status: 200, body: `{"a":[]}`, differs: true},
		"another order":            {want: bodyOf(`{"a":[1,2]}`), status: 200, body: `{"a":[2,1]}`, differs: true},
	} {
		answer := Answer{Status: test.status}
		if err := decode([]byte(test.body), &answer.Body); err != nil {
			t.Fatal(err)
		}
		got := test.want.Mismatch(answer)
		if (got != "") != test.differs {
			t.Errorf("%s: %q, want a difference: %t", name, got, test.differs)
		}
	}
}

// bodyOf expects a status of 200 with a body.
func bodyOf(body string) Want {
	want := Want{Status: 200}
	if err := decode([]byte(body), &want.Body); err != nil {
		panic(err)
	}
	return want
}

// TestEveryEventIsRemoved shows that a case removes its events, whichever user added them.
func TestEveryEventIsRemoved(t *testing.T) {
	_, frontEnd := fakecluster.New(t)
	target := REST{BaseURL: frontEnd.URL, Client: &http.Client{Transport: fakecluster.PipesTo(t, frontEnd)}}
	// The cleanup must cope with the unusual spelling. runCase replaces $RUN with random text, so each run has a new
	// key.
	add := Operation{"op": "addEvent", "eventID": "mtlm100519", "eventType": "Seminars", "capacity": json.Number("1"), "key": "$RUN-1"}
	book := Operation{"op": "bookEvent", "customerID": "TORC0001", "eventID": "MTLM100519", "eventType": "seminar"}
	added := Case{Steps: []Step{
		{As: "MTLM0001", Do: add, Want: Want{Status: 201}}, {As: "TORC0001", Do: book, Want: Want{Status: 201}},
	}}
	runCase(t, target, added)
	runCase(t, target, added) // gets 201 again only if the first run has removed the event
	answer, err := target.Do(t.Context(), "TORM0001", Operation{"op": "listEventAvailability", "eventType": "seminar"})
	if problem := bodyOf(`{"events":[]}`).Mismatch(answer); err != nil || problem != "" {
		t.Errorf("%v: %s", err, problem)
	}
	if add["key"] != "$RUN-1" {
		t.Error("running a case changed it")
	}
}

// Values must reach the server as the case wrote them, even invalid ones, because the cases test its validation.
func TestRESTRequests(t *testing.T) {
	for _, test := range []struct{ operation, want, body string }{
		{`{"op":"addEvent","eventID":" torm100519","eventType":"Trade Shows","capacity":1.5}`, "PUT /v1/events/Trade%20Shows/%20torm100519", `{"capacity":1.5}`},
		{`{"op":"removeEvent","eventID":"TORM100519","eventType":"seminar"}`, "DELETE /v1/events/seminar/TORM100519", ""},
		{`{"op":"removeEvent","eventID":"TORM100519","eventType":"seminar","bookings":"a&b"}`, "DELETE /v1/events/seminar/TORM100519?bookings=a%26b", ""},
		{`{"op":"listEventAvailability","eventType":"a/b"}`, "GET /v1/events/a%2Fb", ""},
		{`{"op":"getEvent","eventID":"TORM100519","eventType":"seminar"}`, "GET /v1/events/seminar/TORM100519", ""},
		{`{"op":"bookEvent","customerID":"TORC0001","eventID":"TORM100519","eventType":"seminar"}`, "POST /v1/customers/TORC0001/bookings", `{"eventID":"TORM100519","eventType":"seminar"}`},
		{`{"op":"getBookingSchedule","customerID":"TORC0001"}`, "GET /v1/customers/TORC0001/bookings", ""},
		{`{"op":"cancelEvent","customerID":"TORC0001","eventID":"TORM100519","eventType":"seminar"}`, "DELETE /v1/customers/TORC0001/bookings/TORM100519?eventType=seminar", ""},
		{`{"op":"swapEvent","customerID":"TORC0001","newEventID":"A","newEventType":"B","oldEventID":"C","oldEventType":"D"}`, "POST /v1/customers/TORC0001/swaps", `{"newEventID":"A","newEventType":"B","oldEventID":"C","oldEventType":"D"}`},
	} {
		var operation Operation
		if err := decode([]byte(test.operation), &operation); err != nil {
			t.Fatal(err)
		}
		request, err := REST{BaseURL: "http://h"}.request(t.Context(), operation)
		if err != nil {
			t.Fatal(err)
		}
		body := make([]byte, max(0, request.ContentLength))
		if request.Body != nil {
			if _, err := request.Body.Read(body); err != nil {
				t.Fatal(err)
			}
		}
		if got := request.Method + " " + request.URL.RequestURI(); got != test.want || string(body) != test.body {
			t.Errorf("%s is %s %s, want %s %s", test.operation, got, body, test.want, test.body)
		}
	}
	if _, err := (REST{}).Do(t.Context(), "TORM0001", Operation{"op": "fly"}); err == nil {
		t.Error("an operation that does not exist has a request")
	}
}

// REST.Do must fail if a response is not a single JSON value, or if its body contradicts its headers.
func TestContradictoryAnswers(t *testing.T) {
	for name, handler := range map[string]http.HandlerFunc{
		"no JSON": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) },
		"a problem of another type": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusConflict)
			_, _ = w.Write([]byte(`{"code":"event_full","status":409}`))
		},
		"a problem with another status": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusConflict)
			_, _ = w.Write([]byte(`{"code":"event_full","status":404}`))
		},
		"two values": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write([]byte(`{}{}`))
		},
	} {
		server := httptest.NewServer(handler)
		_, err := REST{server.URL, server.Client()}.Do(t.Context(), "TORM0001", Operation{"op": "getBookingSchedule", "customerID": "TORC0001"})
		if err == nil || errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", name, err)
		}
		server.Close()
	}
}
