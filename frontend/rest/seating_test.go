package rest_test

import (
	"strings"
	"testing"
)

const (
	mainPlan = "/v1/plans/TOR:main"
	mainRows = `"rows":[{"section":"Süd","row":"A","category":"stalls","places":"1-4 | 5,6"}]` // | is an aisle
)

// newHall returns a site whose event at the path show has the six numbered seats Süd/A/1 to Süd/A/6.
func newHall(t *testing.T) site { return withHall(newSite(t)) }

func withHall(s site) site {
	s.expect(201, "PUT "+mainPlan, "{"+mainRows+"}", `"plan":{"planID":"TOR:main","places":6}`)
	s.expect(201, "PUT "+show, `{"plan":"TOR:main","seatsPerCustomer":6}`, `"capacity":6`)
	return s
}

func TestPlansAreReadBackAtOnce(t *testing.T) {
	s := newSite(t)
	other := s.viaNewFrontEnd(s.cluster).as("")
	other.expect(200, "GET /v1/plans", "", `{"plans":[]}`)
	other.expect(404, "GET "+mainPlan, "", "plan_not_found")
	other.expect(400, "GET /v1/plans/main", "", "TOR:main")

	location := s.expectHeader(201, "PUT /v1/plans/tor:Main", "{"+mainRows+"}", "Location")
	other.expect(200, "GET /v1/plans", "", "TOR:main", lacks("rows"))
	other.expect(200, "GET /v1/plans?city=MTL", "", lacks("TOR:main"))
	withETag := other.with("If-None-Match", other.expectHeader(200, "GET "+location, "", "ETag"))
	withETag.expect(304, "GET "+mainPlan, "")

	s.expect(200, "PUT "+mainPlan, `{"name":"Hall",`+mainRows+"}")
	withETag.expect(200, "GET "+mainPlan, "", mainRows, "Hall")
	s.expect(200, "DELETE "+mainPlan, "")
	other.expect(404, "GET "+mainPlan, "")
}

func TestPlanListsEachPlace(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT "+mainPlan, `{"rows":[{"row":"A","category":"box","places":"2-1 | W"}]}`)

	s.expect(200, "GET "+mainPlan+"?expand=True", "", `"places":[{"place":"/A/2","category":"box"},`+
		`{"place":"/A/1","category":"box"},{"place":"/A/W","category":"box","aisleBefore":true}]`)
	s.expect(200, "GET "+mainPlan+"?expand=false", "", lacks("/A/2"))
}

func TestMapKeepsItsTagUntilAPlaceChanges(t *testing.T) {
	s := newHall(t)
	const poll = "GET " + show + "/places"
	withETag := s.with("If-None-Match", s.expectHeader(200, poll, "", "ETag"))

	// A write to another event doesn't change the tag. Each poll uses a new front end, to bypass the page cache.
	s.expect(201, "PUT /v1/events/seminar/TORA100531", `{"capacity":1}`)
	withETag.viaNewFrontEnd(s.cluster).expect(304, poll, "", lacks("state"))
	s.expect(200, "PUT "+show, `{"blocked":["Süd/A/5-6"]}`, `"available":4`)
	s.buy(annOrder, `{"eventType":"seminar","eventID":"TORM100531","category":"stalls","places":["Süd/A/2"]}`)
	withETag.viaNewFrontEnd(s.cluster).expect(200, poll, "", `{"plan":"TOR:main","state":".x..##"}`) // . free, x taken, # blocked

	s.expect(404, "GET /v1/events/seminar/TORA100531/places", "", "plan_not_found")
	s.expect(404, "GET /v1/events/seminar/TORE100531/places", "", "event_not_found")
	s.expect(200, "GET /v1/events", "", `"plan":"TOR:main"`, lacks("blocked"))
	s.expect(200, "GET /v1/events/seminar", "", lacks("blocked"))
	s.expect(200, "GET /v1/export", "", mainRows, `"blocked":["Süd/A/5-6"]`, `"places":["Süd/A/2"]`)
	// Ann's ticket can't be moved to the other event, which has no category stalls.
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
		// A line of a batch may exceed the larger limits by 1 KiB, for its operation and IDs.
		s.expectBatch("413 200", padded(test.head+test.members, test.limit+2000), padded(test.head+test.members, test.limit))
	}

	// A shop can't upload plans, so its body isn't read, and its lines have the usual limit of 64 KiB.
	s.as("TORS:web").expect(403, "PUT "+mainPlan, "not read", "forbidden_role")
	s.as("TORS:web").expectBatch("403 413", "{"+ofPlan+`"rows":[]}`, padded(ofPlan+mainRows, 65<<10))
}

func TestBadRows(t *testing.T) {
	s := newSite(t)
	for rows, want := range map[string]string{
		`null`:                           "is null, but it must be a JSON array",
		`[]`:                             "rows must be a list",
		`{}`:                             "rows must be a list",
		`"1-3"`:                          "rows must be a list",
		`[{"places":3}]`:                 "places must be a JSON string",
		`[{"seats":"1-3"}]`:              `unknown field \"seats\"`,
		`[{"places":"1-100001"}]`:        "at most 100000 seats",
		`[{"row":"A","places":"1-3,2"}]`: "/A/2", // the seat that occurs twice
	} {
		s.expect(400, "PUT "+mainPlan, `{"rows":`+rows+"}", want)
		s.expectBatch("400", `{"op":"putPlan","planID":"TOR:main","rows":`+rows+"}")
	}
}
