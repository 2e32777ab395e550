package rest

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems"
	"dems/cluster"
	"dems/frontend"
)

// The response omits the internal fields Cities and Session of a registration.
func TestRegistry(t *testing.T) {
	registered := time.Date(2026, 5, 10, 9, 30, 0, 125_000_000, time.UTC)
	h := newRESTTest(&restFake{registry: func(context.Context) (cluster.Registry, error) {
		return cluster.Registry{
			Cities:    dems.DefaultCities(),
			Nodes:     []cluster.Registration{{ID: "n1", Address: "127.0.0.1:7001", Version: "1.0.0", Time: registered, Incarnation: 2, Cities: "hidden"}},
			FrontEnds: []cluster.Registration{{ID: "fe1", Address: "http://127.0.0.1:8080", Version: "1.0.0", Time: registered, Session: 77}},
		}, nil
	}})
	_, body := send(t, h, validCalls["getRegistry"])
	want := `{"cities":[{"city":"MTL","name":"Montreal"},{"city":"OTW","name":"Ottawa"},{"city":"TOR","name":"Toronto"}],` +
		`"nodes":[{"id":"n1","address":"127.0.0.1:7001","version":"1.0.0","registered":"2026-05-10T09:30:00.125Z","incarnation":2}],` +
		`"frontEnds":[{"id":"fe1","address":"http://127.0.0.1:8080","version":"1.0.0","registered":"2026-05-10T09:30:00.125Z"}],"level":10}`
	if body != want {
		t.Errorf("got  %s\nwant %s", body, want)
	}
	h = newRESTTest(&restFake{registry: func(context.Context) (cluster.Registry, error) { return cluster.Registry{}, nil }})
	if _, body := send(t, h, validCalls["getRegistry"]); body != `{"cities":[],"nodes":[],"frontEnds":[],"level":10}` {
		t.Errorf("an empty registry is %s", body)
	}
}

func TestCluster(t *testing.T) {
	digest := cluster.Digest{0x00, 0x11, 0x22, 0xff}
	h := newRESTTest(&restFake{status: cluster.Status{Leader: "n2", Term: 7, Nodes: []cluster.NodeView{
		{ID: "n1", Incarnation: 1, State: "down", Suffrage: cluster.Voter,
			Problems: cluster.NewProblems(cluster.Problemf(cluster.NoProgress, "It stands still."))},
		{ID: "n2", Incarnation: 3, State: "healthy", Suffrage: cluster.Voter, Applied: 812, Digest: digest, Strikes: 1},
	}}})
	_, body := send(t, h, validCalls["getCluster"])
	want := `{"leader":"n2","term":7,"nodes":[` +
		`{"id":"n1","incarnation":1,"state":"down","suffrage":"voter","applied":0,"digest":"00000000000000000000000000000000","strikes":0,"problems":[{"code":"no_progress","detail":"It stands still."}]},` +
		`{"id":"n2","incarnation":3,"state":"healthy","suffrage":"voter","applied":812,"digest":"001122ff000000000000000000000000","strikes":1,"problems":[]}]}`
	if body != want {
		t.Errorf("got  %s\nwant %s", body, want)
	}
	if _, body := send(t, newRESTTest(new(restFake)), validCalls["getCluster"]); body != `{"leader":"","term":0,"nodes":[]}` {
		t.Errorf("nothing known is %s", body)
	}
}

// Without a target, the cluster chooses one, and the response shows the leader in its status: n3. The text of an
// unexpected error ("secret") must not reach the client.
func TestTransfer(t *testing.T) {
	for _, test := range []struct {
		body string
		err  error
		to   cluster.NodeID
		want string
	}{
		{`{"to":"n2"}`, nil, "n2", `{"leader":"n2"}`},
		{`{"to":""}`, nil, "", `{"leader":"n3"}`},
		{`{}`, nil, "", `{"leader":"n3"}`},
		{`{"to":"n9"}`, &dems.Error{Code: dems.NotFound, Detail: `There is no node "n9". GET /v1/cluster lists the nodes.`}, "n9", `"detail":"There is no node \"n9\". GET /v1/cluster lists the nodes.","code":"not_found"}`},
		{`{"to":"n2"}`, &dems.Error{Code: dems.Unavailable, Detail: "No node leads."}, "n2", `"detail":"No node leads.","code":"unavailable"}`},
		{`{"to":"n2"}`, context.DeadlineExceeded, "n2", `"code":"indeterminate"}`},
		{`{"to":"n2"}`, errors.New("secret"), "n2", `"code":"internal"}`},
	} {
		var asked []cluster.NodeID
		h := newRESTTest(&restFake{status: cluster.Status{Leader: "n3"}, transfer: func(_ context.Context, to cluster.NodeID) error {
			asked = append(asked, to)
			return test.err
		}})
		_, body := send(t, h, validCalls["transferLeadership"].with(func(c *call) { c.body = test.body }))
		if !strings.HasSuffix(body, test.want) || len(asked) != 1 || asked[0] != test.to || strings.Contains(body, "secret") {
			t.Errorf("%s, %v: %s, asked %v", test.body, test.err, body, asked)
		}
	}
}

func TestCityLog(t *testing.T) {
	lines := `{"seq":1,"op":"addEvent"}` + "\n" + `{"seq":2,"op":"bookEvent"}` + "\n"
	var city dems.City
	var first uint64
	h := newRESTTest(&restFake{cityLog: func(_ context.Context, c dems.City, from uint64) (cluster.CityLogPage, error) {
		city, first = c, from
		return cluster.CityLogPage{First: from, Total: from + 2, Records: []byte(lines)}, nil
	}})
	// The position is math.MaxUint64 - 2, so with the two records, the total is the largest possible.
	response, body := send(t, h, call{method: "GET", target: "/v1/logs/tor?from=18446744073709551613"})
	want := "200\nCache-Control: no-store\nContent-Type: application/x-ndjson\nDems-Length: " + strconv.Itoa(len(lines)) +
		"\nDems-Log-First: 18446744073709551613\nDems-Log-Total: 18446744073709551615\n" + lines
	if got := transcript(response, body); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if city.String() != "TOR" || first != 18446744073709551613 {
		t.Errorf("asked for %s from %d", city, first)
	}
	if _, body := send(t, h, call{method: "GET", target: "/v1/logs/OTW"}); body != lines || first != 0 || city.String() != "OTW" {
		t.Errorf("asked for %s from %d, got %s", city, first, body)
	}
}

func TestHealth(t *testing.T) {
	passed := frontend.Check{Name: "cities"}
	failed := frontend.Check{Name: "majority", Err: errors.New("1 of 3\nnodes  answers")}
	for _, test := range []struct {
		target string
		checks []frontend.Check
		status int
		want   string
	}{
		{"/livez", []frontend.Check{failed}, 200, "ok"},
		{"/readyz", []frontend.Check{passed}, 200, "ok"},
		{"/readyz", nil, 200, "ok"},
		{"/readyz?verbose", []frontend.Check{passed, passed}, 200, "[+]cities ok\n[+]cities ok\nreadyz check passed\n"},
		{"/readyz", []frontend.Check{{Name: "node n2", Warning: "slow"}}, 200, "ok"},
		{"/readyz?verbose", []frontend.Check{{Name: "node n2", Warning: "a\nb"}}, 200, "[!]node n2: a b\nreadyz check passed\n"},
		{"/readyz?verbose=True", []frontend.Check{passed}, 200, "[+]cities ok\nreadyz check passed\n"},
		{"/readyz?verbose=true", []frontend.Check{passed}, 200, "[+]cities ok\nreadyz check passed\n"},
		{"/readyz?verbose=1", nil, 200, "readyz check passed\n"},
		{"/readyz", []frontend.Check{passed, failed}, 503, "[+]cities ok\n[-]majority failed: 1 of 3 nodes answers\nreadyz check failed\n"},
		{"/readyz?verbose", []frontend.Check{failed, passed}, 503, "[-]majority failed: 1 of 3 nodes answers\n[+]cities ok\nreadyz check failed\n"},
	} {
		response, body := send(t, newRESTTest(&restFake{checks: test.checks}), call{method: "GET", target: test.target})
		if response.StatusCode != test.status || body != test.want || response.Header.Get("Content-Type") != "text/plain; charset=utf-8" {
			t.Errorf("%s with %v: %d %q", test.target, test.checks, response.StatusCode, body)
		}
		if retry := response.Header.Get("Retry-After"); (retry == "1") != (test.status == 503) {
			t.Errorf("%s: Retry-After is %q", test.target, retry)
		}
	}
}

func TestOpenAPIIsServedAsItIs(t *testing.T) {
	response, body := send(t, newRESTTest(new(restFake)), call{method: "GET", target: "/openapi.json"})
	if body != string(openAPIDocument) || response.Header.Get("Content-Type") != "application/json" {
		t.Errorf("%d bytes of %s", len(body), response.Header.Get("Content-Type"))
	}
}

func TestMetrics(t *testing.T) {
	registry := prometheus.NewRegistry()
	h := newRESTTest(new(restFake), func(c *Config) { c.Registry = registry })
	_, fresh := send(t, h, call{method: "GET", target: "/metrics"})
	for _, line := range []string{
		`dems_frontend_requests_total{class="5xx",method="DELETE",route="/v1/events/{eventType}/{eventID}"} 0`,
		`dems_frontend_problems_total{code="no_majority"} 0`,
	} {
		if !strings.Contains(fresh, line+"\n") {
			t.Errorf("the line is missing before the first request: %s", line)
		}
	}
	for range 3 {
		send(t, h, validCalls["bookEvent"])
	}
	send(t, h, validCalls["bookEvent"].with(func(c *call) { c.body = "x" }))
	send(t, h, call{method: "HEAD", target: "/livez"}) // counted as GET
	// Four requests match no route: three have an unknown path, and one only has the unknown method BREW.
	for _, target := range []string{"/secret/a", "/secret/b", "/v1/events/seminar/x/y"} {
		send(t, h, call{method: "BREW", target: target})
	}
	send(t, h, call{method: "BREW", target: "/livez"})
	_, body := send(t, h, call{method: "GET", target: "/metrics", headers: []string{"Accept-Encoding", "gzip"}})
	for _, line := range []string{
		`dems_frontend_requests_total{class="2xx",method="POST",route="/v1/customers/{customerID}/bookings"} 3`,
		`dems_frontend_requests_total{class="4xx",method="POST",route="/v1/customers/{customerID}/bookings"} 1`,
		`dems_frontend_requests_total{class="2xx",method="GET",route="/livez"} 1`,
		`dems_frontend_requests_total{class="4xx",method="any",route="unmatched"} 4`,
		`dems_frontend_request_duration_seconds_count{method="POST",route="/v1/customers/{customerID}/bookings"} 4`,
		`dems_frontend_problems_total{code="malformed_request"} 1`,
		`dems_frontend_problems_total{code="not_found"} 3`,
		`dems_frontend_problems_total{code="method_not_allowed"} 1`,
		`dems_frontend_requests_in_flight 0`,
	} {
		if !strings.Contains(body, line+"\n") {
			t.Errorf("the line is missing: %s", line)
		}
	}
	for _, word := range []string{"secret", "BREW", "MTLC0001"} {
		if strings.Contains(body, word) {
			t.Errorf("the metrics contain a client's input: %s", word)
		}
	}
}

// The values are those in config.go. WriteTimeout is readTimeout (10 s) + the default Deadline (10 s) + writeTimeout
// (20 s).
func TestLimitsOfTheServer(t *testing.T) {
	server := NewServer(nil, Config{})
	if server.ReadTimeout != 10*time.Second || server.ReadHeaderTimeout != 5*time.Second || server.WriteTimeout != 40*time.Second ||
		server.IdleTimeout != 2*time.Minute || server.MaxHeaderBytes != 16<<10 {
		t.Errorf("the limits of the server are %+v", server)
	}
}

// TestAccessLog shows that requests are logged at debug level only, and that clients cannot forge
// lines.
func TestAccessLog(t *testing.T) {
	for _, level := range []slog.Level{slog.LevelDebug, slog.LevelInfo} {
		var log bytes.Buffer
		logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: level}))
		h := newRESTTest(new(restFake), func(c *Config) { c.Logger = logger })
		send(t, h, call{method: "GET", target: "/v1/events/party%0Alevel=ERROR", user: "TORM0001"})
		if level == slog.LevelInfo && log.Len() > 0 {
			t.Errorf("logged: %s", &log)
		}
		if level == slog.LevelDebug && (strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), "code=invalid_event_type")) {
			t.Errorf("logged: %s", &log)
		}
	}
}

// The response omits empty fields, and a count of 1.
func TestIncidents(t *testing.T) {
	when := time.Date(2026, 5, 10, 9, 30, 0, 125_000_000, time.UTC)
	var asked []uint64
	h := newRESTTest(&restFake{incident: func(_ context.Context, from uint64) ([]cluster.Incident, error) {
		asked = append(asked, from)
		return []cluster.Incident{
			{Sequence: 815, Count: 1, Time: when, Kind: cluster.VerdictIncident, Node: "n2", Incarnation: 3, By: "n1", Index: 812,
				Expected: "results \"1\"", Answered: "results 2", Detail: "Wrong."},
			{Sequence: 816, Count: 258, Time: when, Kind: cluster.NoMajorityIncident},
		}, nil
	}})
	want := `{"incidents":[{"sequence":815,"time":"2026-05-10T09:30:00.125Z","kind":"verdict","node":"n2","incarnation":3,"by":"n1",` +
		`"index":812,"expected":"results \"1\"","answered":"results 2","detail":"Wrong."},` +
		`{"sequence":816,"count":258,"time":"2026-05-10T09:30:00.125Z","kind":"no-majority"}]}`
	for _, target := range []string{"/v1/incidents", "/v1/incidents?from=0", "/v1/incidents?from=18446744073709551615"} {
		if _, body := send(t, h, call{method: "GET", target: target}); body != want {
			t.Errorf("%s: got  %s\nwant %s", target, body, want)
		}
	}
	if len(asked) != 3 || asked[0] != 0 || asked[1] != 0 || asked[2] != 1<<64-1 {
		t.Errorf("asked from %v", asked)
	}
	if _, body := send(t, newRESTTest(new(restFake)), validCalls["getIncidents"]); body != `{"incidents":[]}` {
		t.Errorf("no incidents are %s", body)
	}
}

// send fails the test if openapi.json doesn't list the kind.
func TestEveryKindOfIncidentIsDocumented(t *testing.T) {
	for _, kind := range cluster.IncidentKinds() {
		h := newRESTTest(&restFake{incident: func(context.Context, uint64) ([]cluster.Incident, error) {
			return []cluster.Incident{{Sequence: 1, Count: 2, Time: restTime, Kind: kind}}, nil
		}})
		if _, body := send(t, h, validCalls["getIncidents"]); !strings.Contains(body, `"kind":"`+kind.String()+`"`) {
			t.Errorf("%s is %s", kind, body)
		}
	}
}

// failures are errors that the cluster may return for a change, and the responses to clients.
var failures = []struct {
	err    error
	status int
	want   string
}{
	{&dems.Error{Code: dems.NotFound, Detail: "There is no node n2."}, 404, `"detail":"There is no node n2.","code":"not_found"`},
	{&dems.Error{Code: dems.Unavailable, Detail: "Another one."}, 503, `"detail":"Another one.","code":"unavailable"`},
	{&dems.Error{Code: dems.Indeterminate, Detail: "Look."}, 504, `"detail":"Look.","code":"indeterminate"`},
	{context.DeadlineExceeded, 504, `"code":"indeterminate"`},
	{errors.New("secret"), 500, `"code":"internal"`},
}

func TestReplaceNode(t *testing.T) {
	var asked []cluster.NodeID
	var answer error
	h := newRESTTest(&restFake{replace: func(_ context.Context, id cluster.NodeID) error {
		asked = append(asked, id)
		return answer
	}})
	response, body := send(t, h, call{method: "POST", target: "/v1/cluster/nodes/n%32/replace"}) // %32 is an escaped 2
	if response.StatusCode != 202 || body != `{"outcome":"accepted","node":"n2"}` || len(asked) != 1 || asked[0] != "n2" {
		t.Errorf("%d %s, asked %v", response.StatusCode, body, asked)
	}
	for _, failure := range failures {
		answer = failure.err
		response, body := send(t, h, validCalls["replaceNode"])
		if response.StatusCode != failure.status || !strings.Contains(body, failure.want) || strings.Contains(body, "secret") {
			t.Errorf("%v: %d %s", failure.err, response.StatusCode, body)
		}
		if retry := response.Header.Get("Retry-After"); (retry == "1") != (failure.status == 503) {
			t.Errorf("%v: Retry-After is %q", failure.err, retry)
		}
	}
}

func TestInjectFault(t *testing.T) {
	type injection struct {
		node  cluster.NodeID
		fault cluster.Fault
	}
	for _, test := range []struct {
		body  string
		want  injection // without a node, the request is malformed
		reply string    // the end of the response, or a part of the error message
	}{
		{`{"node":"n2","kind":"wrong-results"}`, injection{"n2", cluster.Fault{Kind: cluster.WrongResults}}, `"kind":"wrong-results"}`},
		{`{"node":"n1","kind":"wrong-results","requests":1000000}`, injection{"n1", cluster.Fault{Kind: cluster.WrongResults, Requests: 1_000_000}},
			`"kind":"wrong-results","requests":1000000}`},
		{`{"node":"n1","kind":"wrong-state"}`, injection{"n1", cluster.Fault{Kind: cluster.WrongState}}, `"kind":"wrong-state"}`},
		{`{"node":"n1","kind":"mute"}`, injection{"n1", cluster.Fault{Kind: cluster.Mute}}, `"kind":"mute"}`},
		{`{"milliseconds":10000,"node":"n1","kind":"slow"}`, injection{"n1", cluster.Fault{Kind: cluster.Slow, Delay: 10 * time.Second}},
			`"kind":"slow","milliseconds":10000}`},
		{`{"node":"n2","kind":"partition","lastsMilliseconds":600000}`, injection{"n2", cluster.Fault{Kind: cluster.Partition, Lasts: 10 * time.Minute}},
			`"kind":"partition","direction":"both","lastsMilliseconds":600000}`},
		{`{"node":"n2","kind":"partition","peers":["n1","frontends"],"direction":"incoming","lastsMilliseconds":3000}`,
			injection{"n2", cluster.Fault{Kind: cluster.Partition, Peers: []string{"n1", "frontends"}, Direction: cluster.Incoming, Lasts: 3 * time.Second}},
			`"kind":"partition","peers":["n1","frontends"],"direction":"incoming","lastsMilliseconds":3000}`},
		{`{"node":"n2","kind":"latency","milliseconds":50,"jitterMilliseconds":25,"direction":"outgoing"}`,
			injection{"n2", cluster.Fault{Kind: cluster.Latency, Delay: 50 * time.Millisecond, Jitter: 25 * time.Millisecond, Direction: cluster.Outgoing}},
			`"kind":"latency","milliseconds":50,"jitterMilliseconds":25,"direction":"outgoing"}`},
		{`{"node":"n2","kind":"partition"}`, injection{}, "needs how long it lasts"},
		{`{"node":"n2","kind":"partition","lastsMilliseconds":600001}`, injection{}, "from 1 to 600000"},
		{`{"node":"n2","kind":"partition","lastsMilliseconds":1,"peers":["n1","n1"]}`, injection{}, "n1 is listed twice"},
		{`{"node":"n2","kind":"partition","lastsMilliseconds":1,"peers":["n1,n3"]}`, injection{}, "is neither"},
		{`{"node":"n2","kind":"partition","lastsMilliseconds":1,"peers":[""]}`, injection{}, "is neither"},
		{`{"node":"n2","kind":"partition","lastsMilliseconds":1,"peers":[]}`, injection{}, "at least one"},
		{`{"node":"n2","kind":"partition","lastsMilliseconds":1,"direction":"in"}`, injection{}, "The direction is"},
		{`{"node":"n2","kind":"latency"}`, injection{}, "needs milliseconds"},
		{`{"node":"n2","kind":"latency","milliseconds":50,"jitterMilliseconds":9951}`, injection{}, "at most 10000"}, // the sum is 10001
		{`{"node":"n2","kind":"latency","milliseconds":50,"jitterMilliseconds":-1}`, injection{}, "whole and not too large"},
		{`{"node":"n2","kind":"latency","milliseconds":50,"requests":3}`, injection{}, "not after a number of requests"},
		{`{"node":"n2","kind":"mute","peers":["n1"]}`, injection{}, "Only partition and latency"},
		{`{"node":"n1","kind":"slow"}`, injection{}, "needs milliseconds"},
		{`{"node":"n1","kind":"mute","milliseconds":1}`, injection{}, "Only a slow node"},
		{`{"node":"n1","kind":"slow","milliseconds":10001}`, injection{}, "1 to 10000"},
		{`{"node":"n1","kind":"slow","milliseconds":0}`, injection{}, "1 to 10000"},
		{`{"node":"n1","kind":"mute","requests":1000001}`, injection{}, "0 to 1000000"},
		{`{"node":"n1","kind":"mute","requests":0}`, injection{"n1", cluster.Fault{Kind: cluster.Mute}}, `"kind":"mute"}`},
		{`{"node":"n1","kind":"none"}`, injection{}, "The kind is"},
		{`{"node":"n1","kind":""}`, injection{}, "The kind is"},
		{`{"node":"n1"}`, injection{}, "The kind is"},
		{`{"kind":"mute"}`, injection{}, "Specify the node"},
	} {
		var got []injection
		h := newRESTTest(&restFake{inject: func(_ context.Context, id cluster.NodeID, fault cluster.Fault) error {
			got = append(got, injection{id, fault})
			return nil
		}})
		response, body := send(t, h, validCalls["injectFault"].with(func(c *call) { c.body = test.body }))
		if test.want.node == "" {
			if response.StatusCode != 400 || !strings.Contains(body, test.reply) || !strings.Contains(body, "malformed_request") || len(got) != 0 {
				t.Errorf("%s: %d %s, injected %v", test.body, response.StatusCode, body, got)
			}
			continue
		}
		want := `{"outcome":"injected","node":"` + string(test.want.node) + `",` + test.reply
		if response.StatusCode != 200 || body != want || len(got) != 1 || !reflect.DeepEqual(got[0], test.want) {
			t.Errorf("%s: %d %s, injected %v", test.body, response.StatusCode, body, got)
		}
	}
}

func TestFaultErrors(t *testing.T) {
	var answer error
	h := newRESTTest(&restFake{
		inject: func(context.Context, cluster.NodeID, cluster.Fault) error { return answer },
		end:    func(context.Context) error { return answer },
	})
	for _, name := range []string{"injectFault", "endFaults"} {
		for _, failure := range failures {
			answer = failure.err
			response, body := send(t, h, validCalls[name])
			if response.StatusCode != failure.status || !strings.Contains(body, failure.want) || strings.Contains(body, "secret") {
				t.Errorf("%s, %v: %d %s", name, failure.err, response.StatusCode, body)
			}
		}
	}
	answer = nil
	if _, body := send(t, h, validCalls["endFaults"]); body != `{"outcome":"ended"}` {
		t.Errorf("ended: %s", body)
	}
}

// TestFaultsAreNotFoundUnlessEnabled shows that /v1/faults does not exist without --enable-faults,
// whatever the method and the body.
func TestFaultsAreNotFoundUnlessEnabled(t *testing.T) {
	fake := new(restFake)
	h := newRESTTest(fake, func(c *Config) { c.EnableFaults = false })
	for _, method := range []string{"GET", "POST", "PUT", "DELETE", "OPTIONS"} {
		for _, body := range []string{"", "{", validCalls["injectFault"].body} {
			response, text := send(t, h, call{method: method, target: "/v1/faults", body: body})
			if response.StatusCode != 404 || !strings.Contains(text, `"not_found"`) || !strings.Contains(text, "--enable-faults") ||
				response.Header.Get("Allow") != "" {
				t.Errorf("%s %q: %d %s", method, body, response.StatusCode, text)
			}
		}
	}
	if calls := fake.calledMethods(); len(calls) != 0 {
		t.Errorf("the cluster was asked: %v", calls)
	}
	// Other operations on the cluster are served.
	for _, name := range []string{"replaceNode", "getIncidents"} {
		if response, body := send(t, h, validCalls[name]); response.StatusCode >= 300 {
			t.Errorf("%s: %d %s", name, response.StatusCode, body)
		}
	}
}
