package rest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"dems"
	"dems/test/fakecluster"
)

const (
	hamlet       = "/v1/events/play/TOR:hamlet"
	builtInTypes = `{"types":[{"eventType":"conference"},{"eventType":"seminar"},{"eventType":"tradeshow"}`
)

// A type's name is case-insensitive, and its plural means the same type. But the s of "class" is not a plural ending.
func TestTypes(t *testing.T) {
	s := newSite(t)
	other := s.viaNewFrontEnd(s.cluster)
	other.expect(400, "GET /v1/events/play", "", "invalid_event_type", "demsctl type add")

	s.expect(201, "PUT /v1/types/Play", "", `{"outcome":"created","type":{"eventType":"play"}}`)
	s.expect(200, "PUT /v1/types/plays", `{"label":"Theatre"}`, `"type":{"eventType":"play","label":"Theatre"}`)
	s.expect(200, "PUT /v1/types/play", "{}", `"outcome":"updated"`, "Theatre")
	s.expect(201, "PUT /v1/types/class", "")
	s.expect(400, "PUT /v1/types/x", "", "invalid_event_type")
	s.as("TORC0001").expect(403, "PUT /v1/types/opera", "", "forbidden_role")

	other.expect(200, "GET /v1/events/Plays", "", `{"eventType":"play","events":[]}`)
	other.expect(200, "GET /v1/events/class", "", `"eventType":"class"`)
	other.as("").expect(200, "GET /v1/types", "",
		builtInTypes+`,{"eventType":"class"},{"eventType":"play","label":"Theatre"}]}`)
}

func TestTypeWithAnEmptyBodyOfUnknownLength(t *testing.T) {
	s := newSite(t)
	request := httptest.NewRequest("PUT", "http://localhost/v1/types/play", strings.NewReader(""))
	request.ContentLength = -1
	request.Header.Set("Dems-User", s.user)

	response := httptest.NewRecorder()
	s.handler.ServeHTTP(response, request)
	if response.Code != http.StatusCreated || response.Header().Get("Location") != "/v1/types" {
		t.Errorf("%d %v %s", response.Code, response.Header(), response.Body)
	}
}

// Each request goes to a new front end, which hasn't heard of the type yet.
func TestNewTypeWorksAtOnceInEveryPlace(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT /v1/types/play", "")
	s.expect(201, "PUT "+hamlet, `{"capacity":2,"date":"2031-01-15"}`)
	s.expect(201, "PUT /v1/events/seminar/TORM100131", `{"capacity":2}`)

	for _, target := range []string{
		hamlet, "/v1/events?eventType=play", "/v1/events?after=play/TORM100131", "/v1/changes?eventType=plays",
		"/v1/events/seminar/TORM100131/removal?to=play/TOR:hamlet",
	} {
		s.viaNewFrontEnd(s.cluster).expect(200, "GET "+target, "")
	}
	s.viaNewFrontEnd(s.cluster).create("bookings", "TORC0001", "play/TOR:hamlet")
	s.viaNewFrontEnd(s.cluster).expectBatch("200", `{"op":"browseEvents","eventType":"play","eventID":"TOR:hamlet"}`)

	s.expect(200, "GET /v1/changes?eventType=play", "", "TOR:hamlet", lacks("TORM100131"))
	s.expect(400, "GET /v1/events?after=opera/TORM100131", "", "malformed_request")
}

// A request must become the same command on every front end, whether or not that front end knows the type "play".
func TestRepeatedAddTypeIsReplayedAnywhere(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT /v1/types/play", "")
	s.expect(200, "GET /v1/types", "") // this front end now knows the type

	keyed := s.with("Idempotency-Key", "k")
	keyed.expect(200, "PUT /v1/types/plays", `{"label":"Theatre"}`)
	keyed.viaNewFrontEnd(s.cluster).expect(200, "PUT /v1/types/plays", `{"label":"Theatre"}`)
}

func TestStreamUsesTheTypesThatItAdds(t *testing.T) {
	const event = `{"op":"addEvent","eventType":"%s","eventID":"TOR:a","capacity":1,"date":"2031-01-15"}`
	answers := newSite(t).expectBatch("400 201 201 400 201 201 201 200",
		fmt.Sprintf(event, "play"), // 400: the type doesn't exist yet
		`{"op":"addType","eventType":"play","label":""}`,
		fmt.Sprintf(event, "plays"),
		fmt.Sprintf(event, "opera"), // 400 for the same reason
		`{"op":"addType","eventType":"opera"}`,
		fmt.Sprintf(event, "opera"),
		`{"op":"bookEvent","customerID":"TORC:Ann","eventType":"play","eventID":"tor:A"}`,
		`{"op":"listEventAvailability","eventType":"opera"}`)

	for _, part := range []string{
		`"type":{"eventType":"play"}`, `{"customerID":"TORC:Ann","eventID":"TOR:a","eventType":"play",`,
		`"body":{"eventType":"opera","events":[{`,
	} {
		if !strings.Contains(answers, part) {
			t.Errorf("%s\nlacks %s", answers, part)
		}
	}
}

// watchedCluster counts the reads of the catalogue, and can hold them up.
type watchedCluster struct {
	*fakecluster.Cluster
	reads atomic.Int32
	gate  chan struct{} // reads wait until it is closed; nil: they do not wait
}

func (w *watchedCluster) Catalogue(ctx context.Context) (dems.Catalogue, error) {
	w.reads.Add(1)
	catalogue, err := w.Cluster.Catalogue(ctx)
	if w.gate == nil {
		return catalogue, err
	}

	select {
	case <-w.gate:
		return catalogue, err
	case <-ctx.Done():
		return dems.Catalogue{}, &dems.Error{Code: dems.Unavailable}
	}
}

func TestOnlyUnknownTypesCostARead(t *testing.T) {
	s := newSite(t)
	watched := &watchedCluster{Cluster: s.cluster}
	s = s.viaNewFrontEnd(watched)
	s.expect(201, "PUT /v1/types/play", "")
	s.expect(200, "GET /v1/events/seminar", "")
	s.expect(400, "GET /v1/events/a.b", "") // malformed, so no read could help
	s.expect(400, "GET /v1/events/opera/TORX", "", "invalid_event_id")
	for range 3 {
		s.expect(200, "GET /v1/events/plays", "")
	}
	if reads := watched.reads.Swap(0); reads != 2 {
		t.Errorf("%d reads for the first request and one new type", reads)
	}

	var lines []string
	for i := range 500 {
		lines = append(lines, fmt.Sprintf(`{"op":"listEventAvailability","eventType":"t%d"}`, i))
	}
	s.expectBatch(strings.TrimSpace(strings.Repeat("400 ", len(lines))), lines...)
	if reads := watched.reads.Load(); reads > 10 { // lines that arrive together share a read, so a few are enough for all 500
		t.Errorf("%d reads for one stream of wrong types", reads)
	}
}

// A front end that can't read the catalogue can't check an unknown type. If the cluster had no custom types at the last
// read, it rejects the type as invalid (400). Otherwise, it reports that it is unavailable (503).
func TestWithoutAMajorityOnlyAClusterWithoutOwnTypesRefusesOne(t *testing.T) {
	s := newSite(t)
	synctest.Test(t, func(t *testing.T) {
		s.t = t
		expectAfterLoss := func(status int) {
			watched := &watchedCluster{Cluster: s.cluster}
			frontEnd := s.viaNewFrontEnd(watched)
			frontEnd.expect(200, "GET /v1/events/seminar", "")

			watched.gate = make(chan struct{}) // reads now hang, as they do without a majority
			frontEnd.expect(status, "GET /v1/events/opera", "")
		}

		expectAfterLoss(400)
		s.expect(201, "PUT /v1/types/play", "")
		expectAfterLoss(503)
	})
}

// Requests with unknown types share one read of the catalogue, but not one that began before they arrived, because that
// could miss a new type.
func TestUnknownTypesShareOnlyLaterReads(t *testing.T) {
	s := newSite(t)
	synctest.Test(t, func(t *testing.T) {
		watched := &watchedCluster{Cluster: s.cluster}
		s.t = t
		s = s.viaNewFrontEnd(watched)
		s.expect(200, "GET /v1/events/seminar", "")
		watched.reads.Store(0)
		watched.gate = make(chan struct{})

		var requests sync.WaitGroup
		requests.Go(func() { s.expect(400, "GET /v1/events/play", "") })
		synctest.Wait()

		s.expect(201, "PUT /v1/types/play", "")
		for i := range 50 {
			user := s.as(fmt.Sprintf("MTLM%04d", i)) // different users, to stay within the limits for one caller
			requests.Go(func() { user.expect(200, "GET /v1/events?eventType=play", "") })
			requests.Go(func() { user.expect(400, fmt.Sprint("GET /v1/events?eventType=t", i), "") })
		}
		synctest.Wait()
		s.expect(200, "GET /v1/events/seminar", "") // a request for a known type doesn't wait for the blocked read

		close(watched.gate)
		requests.Wait()
		if reads := watched.reads.Load(); reads != 2 {
			t.Errorf("%d reads, want one before the type was added and one after", reads)
		}
	})
}

// A front end that has never read the catalogue can't know whether a type exists.
func TestUnknownTypeWithoutMajority(t *testing.T) {
	s := newSite(t)
	synctest.Test(t, func(t *testing.T) {
		s.t = t
		silent := &watchedCluster{Cluster: s.cluster, gate: make(chan struct{})}
		s.viaNewFrontEnd(silent).expect(503, "GET /v1/events/play", "")
	})
}

func TestSettings(t *testing.T) {
	s := newSite(t)
	s.expect(200, "GET /v1/settings", "", `{"monthlyLimit":3,"closeWhenOver":false,"closeAtEnd":false,"offlineDoors":false}`) // the defaults
	for _, limit := range []string{"null", "1000", "0"} {
		field := `{"monthlyLimit":` + limit
		s.expect(200, "PUT /v1/settings", field+"}", field+",")
		s.viaNewFrontEnd(s.cluster).expect(200, "GET /v1/settings", "", field+",")
	}

	for _, body := range []string{`{}`, `{"monthlyLimit":1001}`, `{"monthlyLimit":""}`, `{"limit":1}`} {
		s.expect(400, "PUT /v1/settings", body, "malformed_request")
	}

	// The limit on bookings in other cities is now 0, so the advice must not quote the default of three.
	s.expect(201, "PUT /v1/events/seminar/TORM100131", `{"capacity":2}`)
	s.expect(409, "POST /v1/customers/MTLC0001/bookings", `{"eventType":"seminar","eventID":"TORM100131"}`,
		"monthly_limit", lacks("three"))
}

func TestAPutKeepsTheSettingsThatItOmits(t *testing.T) {
	s := newSite(t)
	s.expect(200, "GET /v1/settings", "", `{"monthlyLimit":3,"closeWhenOver":false,`)
	s.expect(200, "PUT /v1/settings", `{"closeWhenOver":true}`, `{"monthlyLimit":3,"closeWhenOver":true,`)
	s.expect(200, "PUT /v1/settings", `{"monthlyLimit":null}`, `{"monthlyLimit":null,"closeWhenOver":true,`)
	s.expect(200, "PUT /v1/settings", `{"monthlyLimit":5,"closeWhenOver":false}`, `{"monthlyLimit":5,"closeWhenOver":false,`)
	for _, body := range []string{`{"closeWhenOver":null}`, `{"closeWhenOver":"true"}`, `{"closeWhenOver":true,"monthlyLimit":""}`} {
		s.expect(400, "PUT /v1/settings", body, "malformed_request")
	}
}

func TestZones(t *testing.T) {
	s := newSite(t)
	s.expect(200, "GET /v1/registry", "", `{"city":"MTL","name":"Montreal","zone":"America/Toronto"}`)

	s.expect(400, "PUT /v1/cities/VAN", `{"zone":"America/Vancouver"}`, "must also include its name")
	s.expect(201, "PUT /v1/cities/VAN", `{"name":"Vancouver","zone":"America/Vancouver"}`, "America/Vancouver")
	s.expect(201, "PUT /v1/cities/NYC", `{"name":"New York"}`, lacks("zone"))
	for typed, zone := range map[string]string{
		"utc": "UTC", "Etc/GMT+5": "Etc/GMT+5", "America/Port-au-Prince": "America/Port-au-Prince",
		" america/new york": "America/New_York",
	} {
		s.expect(200, "PUT /v1/cities/nyc", `{"zone":"`+typed+`"}`, `"city":"NYC","name":"New York","zone":"`+zone+`"`)
	}

	for _, zone := range []string{
		`""`, `"Local"`, `"local"`, `"localtime"`, `"posix/UTC"`, `"America"`, `"Mars/Olympus"`, `"../UTC"`,
		`"+02:00"`, `"UTC\u0000"`,
	} {
		s.expect(400, "PUT /v1/cities/VAN", `{"name":"Gastown","zone":`+zone+`}`, "malformed_request", "not a known time zone")
	}
	s.expect(400, "PUT /v1/cities/VAN", `{"name":"Gastown","zone":null}`, "malformed_request", `\"zone\" is null`)
	s.expect(200, "PUT /v1/cities/VAN", `{"name":"Van"}`, `"name":"Van","zone":"America/Vancouver"`)
	s.expect(200, "GET /v1/registry", "", `{"city":"VAN","name":"Van","zone":"America/Vancouver"}`)
}

// Custom user IDs survive URLs unchanged, and similar ones remain different customers, each with one booking.
func TestOwnUserIDsStayThemselves(t *testing.T) {
	s := newSite(t).as("TORM:Box|Office")
	s.expect(201, "PUT /v1/events/seminar/TORM100131", `{"capacity":20}`)

	customers := []string{
		"TORC2345", "TORC:2345", "TORC:ann", "TORC:Ann", "TORC:..", "TORC::", "TORC:auth0|5f:._-",
		"TORC:abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._",
	}
	for _, customer := range customers {
		own, member := s.as(customer), `"customerID":"`+customer+`"`
		response, _ := own.send("POST /v1/customers/"+customer+"/bookings", `{"eventType":"seminar","eventID":"TORM100131"}`)
		location := response.Header.Get("Location")
		if response.StatusCode != http.StatusCreated || strings.Contains(location, "|") {
			t.Fatalf("%s: %d at %s", customer, response.StatusCode, location)
		}

		own.expect(200, "GET "+location, "", member)
		own.expect(200, "GET /v1/customers/"+url.QueryEscape(customer)+"/bookings", "", member)
		if _, changes := s.send("GET /v1/changes?customerID="+url.QueryEscape(customer), ""); strings.Count(changes, "\n") != 1 {
			t.Errorf("the changes of %s are\n%s", customer, changes)
		}
	}
	s.as("TORC:ann").expect(403, "GET /v1/customers/TORC:Ann/bookings", "", "forbidden_customer")
}

func TestCursorsOfOwnEvents(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT /v1/types/play", "")

	// All events run on 10 January 2031, and are listed in the expected order: by first day, slot and start time, and
	// then by type and ID. A short ID has its slot in its fourth letter (M for morning, E for evening), and its
	// startTime is ignored. No start time sorts first. See dems.StartOf.
	events := []struct{ key, details string }{
		{"seminar/TOR:..", `,"date":"2031-01-09","endDate":"2031-01-12"`},
		{"seminar/TORM100131", `,"startTime":"11:00"`},
		{"play/TORM100131", ""},
		{"play/TOR:-", `,"date":"2031-01-10"`},
		{"play/TOR:abcdefghijklmnopqrstuvwxyz0123456789._-", `,"date":"2031-01-10","startTime":"00:00"`},
		{"seminar/TORE100131", ""},
		{"play/TOR:0", `,"date":"2031-01-10","startTime":"23:59"`},
	}
	var want, got []string
	for _, event := range events {
		s.expect(201, "PUT /v1/events/"+event.key, `{"capacity":1`+event.details+"}")
		want = append(want, event.key)
	}

	for after := ""; len(got) <= len(want); {
		var page struct {
			Events []struct{ EventID, EventType string }
			Next   string
		}
		_, text := s.send("GET /v1/events?from=2031-01-10&limit=1"+after, "")
		if err := json.Unmarshal([]byte(text), &page); err != nil || len(page.Events) != 1 {
			t.Fatalf("%s: %s (%v)", after, text, err)
		}

		got = append(got, page.Events[0].EventType+"/"+page.Events[0].EventID)
		if page.Next == "" {
			break
		}
		after = "&after=" + page.Next
	}
	if !slices.Equal(got, want) {
		t.Errorf("the pages have %v, want %v", got, want)
	}

	s.expect(200, "GET /v1/events?eventID=torm100131", "", `"seminar"`, `"play"`, lacks("TOR:"), lacks("TORE"))
}

func TestNewDateAndRemovalToATarget(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT /v1/types/play", "")
	s.expect(400, "PUT "+hamlet, `{"capacity":2}`, "needs a date")
	s.expect(201, "PUT "+hamlet, `{"capacity":2,"date":"2031-01-15","title":"Hamlet","startTime":"19:30"}`,
		`"date":"2031-01-15","slot":"evening"`)
	s.expect(201, "PUT /v1/events/seminar/TOR:talk", `{"capacity":1,"date":"2031-01-02","title":"Talk"}`)
	s.create("bookings", "TORC:ann", "play/TOR:hamlet")
	s.create("holds", "TORC:bob", "play/TOR:hamlet")

	s.expect(200, "PUT "+hamlet, `{"date":"2031-01-16"}`)
	s.expect(200, "GET /v1/customers/TORC:bob/bookings", "", `"date":"2031-01-16"`, `"eventType":"play"`)
	s.expect(200, "GET /v1/changes", "", `"date":"2031-01-15"},"holders":["TORC:ann","TORC:bob"]`)
	s.expect(200, "GET /v1/export", "", `{"kind":"type","op":"addType","eventType":"play"}`)

	s.expect(400, "DELETE "+hamlet+"?to=seminar/MTL:talk", "") // in another city
	s.expect(404, "DELETE "+hamlet+"?to=play/TOR:talk", "")    // the talk is a seminar
	s.expect(409, "DELETE "+hamlet+"?to=play/TOR:hamlet", "", "same_event")
	const moved = `"outcome":"rebooked","eventID":"TOR:talk","eventType":"seminar"`
	s.expect(200, "GET "+hamlet+"/removal?to=seminar/TOR:talk", "", moved, `"title":"Talk"`)
	s.expect(200, "DELETE "+hamlet+"?to=seminars%2Ftor:Talk", "", moved)
	s.expect(200, "GET /v1/changes?last=1", "", moved, `"title":"Hamlet"`)
}
