package rest_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/test/draw"
	"dems/test/fakecluster"
)

// racingCluster simulates a concurrent change by another manager, just after the next read.
type racingCluster struct {
	*fakecluster.Cluster
	afterRead func()
}

func (c *racingCluster) Read(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	reply, err := c.Cluster.Read(ctx, command)
	if act := c.afterRead; act != nil {
		c.afterRead = nil
		act()
	}
	return reply, err
}

// taggedEvent is an event in an upgraded cluster. Its ETag is its revision, which is 3 at first, and each change adds
// 1. The tests use 98 and 99 as revisions that never match.
type taggedEvent struct {
	t        *testing.T
	cluster  *racingCluster
	frontEnd http.Handler
}

func newTaggedEvent(t *testing.T) *taggedEvent {
	fake, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}

	e := &taggedEvent{t: t, cluster: &racingCluster{Cluster: fake}}
	e.frontEnd = rest.NewHandler(e.cluster, rest.Config{})

	e.expect(`201 "1"`, "PUT")
	e.expect(`200 "2"`, "PUT")
	e.expect(`200 "3"`, "PUT")
	return e
}

// expect sends a request with headers, and compares the status, the ETag and whether it was replayed.
func (e *taggedEvent) expect(want, method string, headers ...string) {
	e.t.Helper()
	body := map[string]string{"PUT": `{"capacity":5}`}[method]
	request := httptest.NewRequest(method, "http://127.0.0.1/v1/events/seminar/TORM100531", strings.NewReader(body))
	request.Header = http.Header{"Content-Type": {"application/json"}, "Dems-User": {"TORM0001"}}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Add(name, value)
	}

	answer := httptest.NewRecorder()
	e.frontEnd.ServeHTTP(answer, request)

	got := strings.TrimSpace(fmt.Sprint(answer.Code, " ", answer.Header().Get("ETag")))
	if answer.Header().Get("Idempotency-Replayed") != "" {
		got += " replayed"
	}
	if got != want {
		e.t.Errorf("%s %q: got %s, want %s\n%s", method, headers, got, want, answer.Body)
	}
}

func TestListOfTagsMatchesAnyOfThem(t *testing.T) {
	e := newTaggedEvent(t)
	e.expect(`412`, "PUT", `If-Match: "1", "2", "99"`)
	e.expect(`200 "4"`, "PUT", `If-Match: "1", "3-gzip"`)
	e.expect(`200 "5"`, "PUT", `If-Match: "99", W/"4", "1"`)
	e.expect(`200 "6"`, "PUT", `If-Match: "5"`, `If-Match: "99"`)
	e.expect(`412`, "PUT", `If-Match: "6", "99"`, `If-None-Match: *`)

	e.expect(`412`, "DELETE", `If-Match: "5", "99"`)
	e.expect(`200`, "DELETE", `If-Match: "6", "99"`)
	e.expect(`412`, "PUT", `If-Match: "6", "99"`)
}

// For a list of tags, the front end first reads the event's revision. A change between that read and the write must not
// be overwritten.
func TestListOfTagsOverwritesNoColleague(t *testing.T) {
	e := newTaggedEvent(t)
	e.cluster.afterRead = func() { e.expect(`200 "4"`, "PUT") }

	e.expect(`412`, "PUT", `If-Match: "2", "3"`)
	e.expect(`200 "4"`, "GET")
}

func TestListOfTagsHasOneEffectUnderOneKey(t *testing.T) {
	e := newTaggedEvent(t)
	const list = `If-Match: "1", "3", "4", "99"` // the revision after the change is among them

	e.expect(`200 "4"`, "PUT", list, "Idempotency-Key: a")
	e.expect(`200 "4" replayed`, "PUT", list, "Idempotency-Key: a")
	e.expect(`200 "5"`, "PUT")
	e.expect(`200 "4" replayed`, "PUT", list, "Idempotency-Key: a")
	e.expect(`422`, "PUT", `If-Match: "5", "98"`, "Idempotency-Key: a") // the same key with another request

	e.expect(`412`, "PUT", `If-Match: "2", "6"`, "Idempotency-Key: b")
	e.expect(`200 "6"`, "PUT")
	e.expect(`412 replayed`, "PUT", `If-Match: "2", "6"`, "Idempotency-Key: b")

	e.expect(`200`, "DELETE", `If-Match: "6", "99"`, "Idempotency-Key: c")
	e.expect(`200 replayed`, "DELETE", `If-Match: "6", "99"`, "Idempotency-Key: c")
	e.expect(`200 "4" replayed`, "PUT", list, "Idempotency-Key: a")
}

// A proxy that compresses responses adds -gzip to their ETags.
func TestBatchLineTakesARewrittenTag(t *testing.T) {
	const line = `{"op":"removeEvent","eventID":"TORM100531","eventType":"seminar","ifMatch":"\"3-gzip\""}`
	request := httptest.NewRequest("POST", "http://127.0.0.1/v1/batch", strings.NewReader(line))
	request.Header = http.Header{"Content-Type": {"application/x-ndjson"}, "Dems-User": {"TORM0001"}}

	answer := httptest.NewRecorder()
	newTaggedEvent(t).frontEnd.ServeHTTP(answer, request)
	if !strings.Contains(answer.Body.String(), `"status":200`) {
		t.Error(answer.Body)
	}
}

// TestFalseConditionStopsEveryOperation runs against the real state machine, with both single requests and batch
// lines.
func TestFalseConditionStopsEveryOperation(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT "+show, `{"capacity":9}`)
	s.buy(annOrder, `{"eventType":"seminar","eventID":"TORM100531"}`)

	for header, value := range map[string]string{"If-Match": `"99"`, "If-None-Match": "*"} {
		s.with(header, value).expect(412, "PUT "+show, `{"capacity":1}`)
		s.with(header, value).expect(412, "DELETE "+show, "")
		s.with(header, value).expect(412, "PUT "+annOrder, `{"items":[`+showItem+`]}`)
		s.with(header, value).expect(412, "DELETE "+annOrder, "")
	}

	for _, op := range dems.Ops() {
		for _, condition := range []string{`"ifMatch":99`, `"ifNoneMatch":"*"`, `"ifUnmodifiedSince":"1994"`} {
			line, want := fmt.Sprintf(`{"op":%q,%s`, op, condition), 400
			// Only operations with header parameters take conditions, and none takes ifUnmodifiedSince.
			isSupported := op.Locations().Header != 0 && !strings.Contains(condition, "Since")
			switch {
			case isSupported && op.ForCustomer():
				line, want = line+`,"customerID":"TORC:ann","orderID":"A|1"`, 412
				line += map[dems.Op]string{dems.PutOrder: `,"items":[` + showItem + `]`}[op]
			case isSupported:
				line, want = line+`,"eventType":"seminar","eventID":"TORM100531"`, 412
				line += map[dems.Op]string{dems.AddEvent: `,"capacity":1`}[op]
			default:
				example := draw.Example(t, op)
				line += string(example.AppendMembers(nil, op.Parameters()&^dems.PreconditionParameters))
			}

			answer := s.expectBatch(fmt.Sprint(want), line+"}")
			if want == 400 && !strings.Contains(answer, "does not accept") {
				t.Errorf("%s: %s", line, answer)
			}
		}
	}
	s.expect(200, "GET /v1/events/seminar", "", `"capacity":9`) // nothing has changed the event
}
