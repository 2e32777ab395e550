package rest_test

import (
	"fmt"
	"strings"
	"testing"
)

const (
	mainPlan = "/v1/plans/TOR:main"
	mainRows = `"rows":[{"section":"Süd","row":"A","category":"stalls","places":"1-4 | 5,6"}]`
)

// newHall returns a site with the event show, which has six places.
func newHall(t *testing.T) site { return withHall(newSite(t, 4)) }

func withHall(s site) site {
	s.expect(201, "PUT "+mainPlan, "{"+mainRows+"}", `"plan":{"planID":"TOR:main","places":6}`)
	s.expect(201, "PUT "+show, `{"plan":"TOR:main","seatsPerCustomer":6}`, `"capacity":6`)
	return s
}

func TestPlansAreReadBackAtOnce(t *testing.T) {
	s := newSite(t, 4)
	other := s.through(s.cluster).as("")
	other.expect(200, "GET /v1/plans", "", `{"plans":[]}`)
	other.expect(404, "GET "+mainPlan, "", "plan_not_found")
	other.expect(400, "GET /v1/plans/main", "", "TOR:main")

	location := s.expectHeader(201, "PUT /v1/plans/tor:Main", "{"+mainRows+"}", "Location")
	other.expect(200, "GET /v1/plans", "", "TOR:main", "!rows")
	other.expect(200, "GET /v1/plans?city=MTL", "", "!TOR:main")
	knowing := other.with("If-None-Match", other.expectHeader(200, "GET "+location, "", "ETag"))
	knowing.expect(304, "GET "+mainPlan, "")

	s.expect(200, "PUT "+mainPlan, `{"name":"Hall",`+mainRows+"}")
	knowing.expect(200, "GET "+mainPlan, "", mainRows, "Hall")
	s.expect(200, "DELETE "+mainPlan, "")
	other.expect(404, "GET "+mainPlan, "")
}

func TestPlanListsEachPlace(t *testing.T) {
	s := newSite(t, 4)
	s.expect(201, "PUT "+mainPlan, `{"rows":[{"row":"A","category":"box","places":"2-1 | W"}]}`)

	s.expect(200, "GET "+mainPlan+"?expand=True", "", `"places":[{"place":"/A/2","category":"box"},`+
		`{"place":"/A/1","category":"box"},{"place":"/A/W","category":"box","aisleBefore":true}]`)
	s.expect(200, "GET "+mainPlan+"?expand=false", "", "!/A/2")
}

func TestMapKeepsItsTagUntilAPlaceChanges(t *testing.T) {
	s := newHall(t)
	const poll = "GET " + show + "/places"
	knowing := s.with("If-None-Match", s.expectHeader(200, poll, "", "ETag"))

	// A new front end has no page yet.
	s.expect(201, "PUT /v1/events/seminar/TORA100531", `{"capacity":1}`)
	knowing.through(s.cluster).expect(304, poll, "", "!state")
	s.expect(200, "PUT "+show, `{"blocked":["Süd/A/5-6"]}`, `"available":4`)
	s.buy(annOrder, `{"eventType":"seminar","eventID":"TORM100531","category":"stalls","places":["Süd/A/2"]}`)
	knowing.through(s.cluster).expect(200, poll, "", `{"plan":"TOR:main","state":".x..##"}`)

	s.expect(404, "GET /v1/events/seminar/TORA100531/places", "", "plan_not_found")
	s.expect(404, "GET /v1/events/seminar/TORE100531/places", "", "event_not_found")
	s.expect(200, "GET /v1/events", "", `"plan":"TOR:main"`, "!blocked")
	s.expect(200, "GET /v1/events/seminar", "", "!blocked")
	s.expect(200, "GET /v1/export", "", mainRows, `"blocked":["Süd/A/5-6"]`, `"places":["Süd/A/2"]`)
	s.expect(200, "DELETE "+show, "", `"tickets":[1]`, `"cause":"unknown_category"`)
}

func TestRefusalNamesThePlaces(t *testing.T) {
	s := newHall(t)
	const places = `"places":["Süd/A/2"]`
	const pick = `"eventType":"seminar","eventID":"TORM100531","category":"stalls",` + places
	s.expect(201, "POST /v1/customers/TORC:bob/holds", "{"+pick+"}", places)

	for range 2 { // the second answer is replayed
		s.with("Idempotency-Key", "k").expect(409, "PUT "+annOrder, `{"items":[{`+pick+`}]}`, "place_taken", `"item":0`, places)
	}
	s.expect(409, "PUT "+show, `{"plan":null}`, "place_in_use", places)
	if answer := s.expectBatch("409", `{"op":"bookEvent","customerID":"TORC:ann",`+pick+"}"); !strings.Contains(answer, places) {
		t.Errorf("%s does not name the place", answer)
	}
}

func TestOnlyPlansAndBlockedPlacesMayBeLarge(t *testing.T) {
	s := newHall(t)
	const ofPlan, ofEvent = `"op":"putPlan","planID":"TOR:main",`, `"op":"addEvent","eventType":"seminar","eventID":"TORM100531",`
	padded := func(members string, size int) string {
		return "{" + members + strings.Repeat(" ", size-len(members)-len("{}")) + "}"
	}

	for _, test := range []struct {
		target, head, members string
		limit                 int
	}{
		{mainPlan, ofPlan, mainRows, 1 << 20},
		{show, ofEvent, `"blocked":["Süd/A/1"]`, 256 << 10},
		{show, ofEvent, `"title":"a"`, 64 << 10},
	} {
		s.expect(200, "PUT "+test.target, padded(test.members, test.limit))
		s.expect(413, "PUT "+test.target, padded(test.members, test.limit+1))
		s.expectBatch("413 200", padded(test.head+test.members, test.limit+2000), padded(test.head+test.members, test.limit))
	}

	s.as("TORS:web").expect(403, "PUT "+mainPlan, "not read", "forbidden_role")
	s.as("TORS:web").expectBatch("403 413", "{"+ofPlan+`"rows":[]}`, padded(ofPlan+mainRows, 65<<10))
}

func TestOlderClientsGetWholeExportsOfPlansOrNone(t *testing.T) {
	s := newHall(t)
	third := s.through(&watchedCluster{Cluster: s.cluster, level: 4}).with("User-Agent", "dems-client/0.3.0")
	third.expect(200, "GET /v1/export", "", mainRows)
	s.expect(200, "PUT "+show, `{"categories":{"a":1,"inside":7}}`)
	third.expect(200, "GET "+show, "", `"inside":7`, `!"inside":0`)
	s.released().expect(409, "GET /v1/export", "", tooOld)
	s.released().expect(409, "GET /v1/changes", "", tooOld)

	rows := make([]string, 3000)
	for i := range rows {
		rows[i] = fmt.Sprintf(`{"row":"%d","places":"1"}`, i)
	}
	s.expect(201, "PUT /v1/plans/TOR:long", `{"rows":[`+strings.Join(rows, ",")+"]}")
	third.expect(409, "GET /v1/export", "", tooOld, "0.4.0")
	third.expect(200, "GET /v1/export?city=MTL", "")
}

func TestPlansBelowTheirLevel(t *testing.T) {
	s := newSite(t, 3)
	for _, target := range []string{"/v1/plans", mainPlan, show + "/places", "/v1/tickets/1"} {
		s.expect(409, "GET "+target, "", "upgrade_required")
	}
	s.expect(409, "PUT "+mainPlan, "{"+mainRows+"}", "upgrade_required")
}

func TestBadRows(t *testing.T) {
	s := newSite(t, 4)
	for rows, want := range map[string]string{
		`null`: "null", `[]`: "rows must be a list", `{}`: "rows must be a list", `"1-3"`: "rows must be a list",
		`[{"places":3}]`:                 "places must be a JSON string",
		`[{"seats":"1-3"}]`:              `unknown field \"seats\"`,
		`[{"places":"1-100001"}]`:        "100",
		`[{"row":"A","places":"1-3,2"}]`: "/A/2",
	} {
		s.expect(400, "PUT "+mainPlan, `{"rows":`+rows+"}", want)
		s.expectBatch("400", `{"op":"putPlan","planID":"TOR:main","rows":`+rows+"}")
	}
}
