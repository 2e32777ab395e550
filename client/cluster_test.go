package client_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/test/fakecluster"
)

func TestRegistry(t *testing.T) {
	s := start(t, "", 1, nil)
	view, err := s.Registry(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	check(t, err, dems.DefaultCities(), view.Cities)
	if len(view.Nodes) != 3 || view.Nodes[0].ID != "n1" || view.Nodes[0].Incarnation != 1 || view.Nodes[0].Time.Year() != 2026 {
		t.Errorf("nodes %+v", view.Nodes)
	}
	if len(view.FrontEnds) != 2 || view.FrontEnds[1].Address != s.frontEnds[0].URL {
		t.Errorf("front ends %+v", view.FrontEnds)
	}
}

func TestClusterStatus(t *testing.T) {
	s := start(t, "", 1, nil)
	view, err := s.ClusterStatus(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if view.Leader != "n1" || view.Term != 7 || len(view.Nodes) != 3 {
		t.Fatalf("%+v", view)
	}
	want := cluster.NodeView{ID: "n3", Incarnation: 2, State: "down", Suffrage: cluster.Voter, Strikes: 1,
		MaxLevel: cluster.MaxLevel, Address: "127.0.0.1:7003", Phase: cluster.Joined}
	want.Problems = cluster.NewProblems(cluster.Problemf(cluster.Unreachable, "It does not respond to this front end."))
	check(t, err, want, view.Nodes[2])
}

func TestTransferLeadership(t *testing.T) {
	s := start(t, "", 1, nil)
	for _, test := range []struct{ to, want cluster.NodeID }{{"n3", "n3"}, {"", "n2"}} {
		transferred, err := s.TransferLeadership(t.Context(), test.to)
		check(t, err, test.want, transferred.Leader)
	}
	_, err := s.TransferLeadership(t.Context(), "n9")
	wantError(t, err, dems.NotFound)
}

func TestCityLog(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	for _, id := range []string{"TORM100519", "TORA100519", "TORE100519"} {
		if _, err := s.AddEvent(t.Context(), eventKey(t, dems.Seminar, id), 1); err != nil {
			t.Fatal(err)
		}
	}
	city := dems.City{'T', 'O', 'R'}
	var ids []string
	from := uint64(0)
	for {
		page, err := s.CityLog(t.Context(), city, from)
		if err != nil {
			t.Fatal(err)
		}
		if page.Total != 3 {
			t.Fatalf("total %d, want 3", page.Total)
		}
		if len(page.Records) == 0 {
			break
		}
		for _, line := range page.Records {
			var record struct{ Op, EventID string }
			if err := json.Unmarshal(line, &record); err != nil {
				t.Fatal(err)
			}
			ids = append(ids, record.Op+" "+record.EventID)
		}
		from += uint64(len(page.Records))
	}
	check(t, nil, []string{"addEvent TORM100519", "addEvent TORA100519", "addEvent TORE100519"}, ids)
	_, err := s.CityLog(t.Context(), dems.City{'X', 'Y', 'Z'}, 0)
	wantError(t, err, dems.NotFound)
}

func TestIncidents(t *testing.T) {
	s := start(t, "", 1, nil)
	list, err := s.Incidents(t.Context(), 0)
	check(t, err, 1, len(list.Incidents))
	afterTheRaise := list.Incidents[0].Sequence + 1
	for _, incident := range []cluster.Incident{
		{Kind: cluster.AccusationIncident, Node: "n2", Incarnation: 1, By: "fe1", Index: 7, Expected: "a", Answered: "b", Detail: "c"},
		{Kind: cluster.NoMajorityIncident, By: "fe1"},
		{Kind: cluster.NoMajorityIncident, By: "fe2"},
	} {
		if err := s.cluster.Report(incident); err != nil {
			t.Fatal(err)
		}
	}
	list, err = s.Incidents(t.Context(), afterTheRaise)
	if err != nil || len(list.Incidents) != 2 {
		t.Fatalf("%v, %+v", err, list)
	}
	when := time.Date(2026, 1, 2, 3, 4, 6, 0, time.UTC)
	last := list.Incidents[1].Sequence
	want := []cluster.Incident{
		{Sequence: last - 2, Time: when, Kind: cluster.AccusationIncident, Node: "n2", Incarnation: 1, By: "fe1", Index: 7, Expected: "a", Answered: "b", Detail: "c"},
		{Sequence: last, Count: 2, Time: when.Add(2 * time.Second), Kind: cluster.NoMajorityIncident, By: "fe2"},
	}
	if difference := cmp.Diff(want, list.Incidents); difference != "" {
		t.Error(difference)
	}
	list, err = s.Incidents(t.Context(), last)
	check(t, err, 1, len(list.Incidents))
	list, err = s.Incidents(t.Context(), last+1)
	check(t, err, 0, len(list.Incidents))
}

// TestReplaceNode follows a replacement to its end.
func TestReplaceNode(t *testing.T) {
	s := start(t, "", 1, nil)
	replacing, err := s.ReplaceNode(t.Context(), "n2")
	check(t, err, "accepted", replacing.Outcome)
	check(t, err, "n2", string(replacing.Node))
	var states []string
	for range 5 {
		view, err := s.ClusterStatus(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		states = append(states, fmt.Sprint(view.Nodes[1].State, " ", view.Nodes[1].Suffrage))
	}
	want := []string{"incorrect voter", "replacing none", "replacing nonvoter", "healthy voter", "healthy voter"}
	if !slices.Equal(states, want) {
		t.Errorf("states %v, want %v", states, want)
	}
	view, err := s.ClusterStatus(t.Context())
	check(t, err, 2, view.Nodes[1].Incarnation)
	list, err := s.Incidents(t.Context(), 0)
	var kinds []string
	for _, incident := range list.Incidents[1:] { // the first is the raise
		kinds = append(kinds, incident.Kind.String()+" "+string(incident.Node))
	}
	check(t, err, "conviction n2, removal n2, readdition n2", strings.Join(kinds, ", "))
}

// TestInvalidNodeIDs shows that an invalid ID never becomes a part of a URL.
func TestInvalidNodeIDs(t *testing.T) {
	s := start(t, "", 1, nil)
	for _, id := range []cluster.NodeID{"", "N2", "..", "n2/../n1", "n2?x=1", cluster.NodeID(strings.Repeat("n", 33)), "n2\x1b[0m"} {
		_, err := s.ReplaceNode(t.Context(), id)
		wantError(t, err, dems.NotFound)
	}
	if requests := s.frontEnds[0].Requests(); len(requests) != 0 {
		t.Errorf("sent %v", requests)
	}
	_, err := s.ReplaceNode(t.Context(), "n9")
	wantError(t, err, dems.NotFound)
	_, err = s.InjectFault(t.Context(), "n9", cluster.Fault{Kind: cluster.Mute})
	wantError(t, err, dems.NotFound)
}

func TestFaults(t *testing.T) {
	s := start(t, "", 1, nil)
	faults := map[cluster.NodeID]cluster.Fault{
		"n1": {Kind: cluster.Slow, Requests: 7, Delay: 200 * time.Millisecond},
		"n2": {Kind: cluster.WrongResults},
	}
	networks := map[cluster.NodeID]cluster.Fault{ // replace the faults above
		"n1": {Kind: cluster.Partition, Peers: []string{"n2", cluster.FrontEnds}, Direction: cluster.Outgoing, Lasts: 3 * time.Second},
		"n2": {Kind: cluster.Latency, Delay: time.Second, Jitter: 20 * time.Millisecond},
	}
	for id, fault := range faults {
		injected, err := s.InjectFault(t.Context(), id, fault)
		check(t, err, fault.Kind.String(), injected.Kind)
		check(t, err, id, injected.Node)
		check(t, err, fault.Requests, int(injected.Requests))
		check(t, err, fault.Delay.Milliseconds(), int64(injected.Milliseconds))
	}
	if difference := cmp.Diff(faults, s.cluster.Faults()); difference != "" {
		t.Error(difference)
	}
	for id, fault := range networks {
		injected, err := s.InjectFault(t.Context(), id, fault)
		check(t, err, fault.Direction.String(), injected.Direction)
		check(t, err, fault.Lasts.Milliseconds(), int64(injected.LastsMilliseconds))
		check(t, err, fault.Jitter.Milliseconds(), int64(injected.JitterMilliseconds))
		check(t, err, strings.Join(fault.Peers, " "), strings.Join(injected.Peers, " "))
	}
	if difference := cmp.Diff(networks, s.cluster.Faults()); difference != "" {
		t.Error(difference)
	}
	ended, err := s.EndFaults(t.Context())
	check(t, err, "ended", ended.Outcome)
	check(t, err, 0, len(s.cluster.Faults()))
	s.cluster.Fail(dems.NotFound, dems.NotFound) // as without --enable-faults
	_, err = s.InjectFault(t.Context(), "n1", cluster.Fault{Kind: cluster.Mute})
	wantError(t, err, dems.NotFound)
	_, err = s.EndFaults(t.Context())
	wantError(t, err, dems.NotFound)
}

// TestNonIdempotentRequestsAreNotRepeated shows that such a request is sent again only if no
// earlier attempt can have arrived.
func TestNonIdempotentRequestsAreNotRepeated(t *testing.T) {
	for _, test := range []struct {
		name     string
		faults   []fakecluster.Fault // of the first front end
		codes    []dems.Code
		want     dems.Code
		requests int // in all
	}{
		{"cut before", []fakecluster.Fault{fakecluster.CutBefore}, nil, dems.Indeterminate, 1},
		{"cut after", []fakecluster.Fault{fakecluster.CutAfter}, nil, dems.Indeterminate, 1},
		{"silence", []fakecluster.Fault{fakecluster.HangAfter}, nil, dems.Indeterminate, 1},
		{"bad gateway", []fakecluster.Fault{fakecluster.BadGateway}, nil, dems.Indeterminate, 1},
		{"indeterminate", nil, []dems.Code{dems.Indeterminate}, dems.Indeterminate, 1},
		{"internal", nil, []dems.Code{dems.Internal}, dems.Internal, 1},
		{"not ours", []fakecluster.Fault{fakecluster.NotOurs}, nil, dems.OK, 2},
		{"unavailable", nil, []dems.Code{dems.Unavailable}, dems.OK, 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			for _, do := range []func(*testing.T, *system) error{
				func(t *testing.T, s *system) error { _, err := s.ReplaceNode(t.Context(), "n2"); return err },
				func(t *testing.T, s *system) error { _, err := s.TransferLeadership(t.Context(), ""); return err },
				func(t *testing.T, s *system) error { _, err := s.TransferLeadership(t.Context(), "n3"); return err },
				func(t *testing.T, s *system) error {
					_, err := s.InjectFault(t.Context(), "n2", cluster.Fault{Kind: cluster.WrongState})
					return err
				},
			} {
				s := start(t, "", 2, func(c *client.Config) { c.Timeout, c.AttemptTimeout = 500*time.Millisecond, 50*time.Millisecond })
				s.frontEnds[0].Fault(test.faults...)
				s.cluster.Fail(test.codes...)
				s.inBubble(t, func(t *testing.T) {
					err := do(t, s)
					if dems.CodeOf(err) != test.want {
						t.Errorf("got %v, want %s", err, test.want)
					}
					if test.want == dems.Indeterminate && test.codes == nil && !strings.Contains(err.Error(), "Check the cluster status before you retry") {
						t.Errorf("the error does not say what to do: %v", err)
					}
					if sent := len(s.frontEnds[0].Requests()) + len(s.frontEnds[1].Requests()); sent != test.requests {
						t.Errorf("%d requests, want %d", sent, test.requests)
					}
				})
			}
		})
	}
	s := start(t, "", 0, func(c *client.Config) { c.Endpoints, c.Timeout = []string{deadEndpoint}, 100*time.Millisecond })
	s.inBubble(t, func(t *testing.T) {
		_, err := s.ReplaceNode(t.Context(), "n2")
		wantError(t, err, dems.Unavailable)
	})
}

// TestEndFaultsIsRepeated shows that EndFaults, which is idempotent, is sent again after a failure.
func TestEndFaultsIsRepeated(t *testing.T) {
	s := start(t, "", 1, nil)
	s.frontEnds[0].Fault(fakecluster.CutAfter)
	_, err := s.EndFaults(t.Context())
	if requests := s.frontEnds[0].Requests(); err != nil || len(requests) != 2 || requests[1].Method+requests[1].Path != "DELETE/v1/faults" {
		t.Errorf("%v, %v", err, requests)
	}
}
