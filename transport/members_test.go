package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/cluster"
)

// inspector is a stub that records the arguments of calls about members.
type inspector struct {
	stub
	mu         sync.Mutex
	reports    []cluster.Report
	suspicions []cluster.Suspicion
	indexes    []uint64
	replaced   []cluster.NodeID
	faults     []cluster.Fault
}

var (
	opinion = cluster.Opinion{Agrees: true, Term: 1<<64 - 1, LastTerm: 1 << 63, LastIndex: 1 << 62}
	state   = cluster.Digest{1, 2, 3, 15: 255}
)

func newInspector() *inspector {
	i := &inspector{}
	keep := func(add func()) {
		i.mu.Lock()
		defer i.mu.Unlock()
		add()
	}
	i.report = func(_ context.Context, report cluster.Report) error {
		keep(func() { i.reports = append(i.reports, report) })
		return nil
	}
	i.suspect = func(_ context.Context, suspicion cluster.Suspicion) (cluster.Opinion, error) {
		keep(func() { i.suspicions = append(i.suspicions, suspicion) })
		return opinion, nil
	}
	i.stateAt = func(_ context.Context, index uint64) (cluster.Digest, error) {
		keep(func() { i.indexes = append(i.indexes, index) })
		return state, nil
	}
	i.replace = func(_ context.Context, id cluster.NodeID) error {
		keep(func() { i.replaced = append(i.replaced, id) })
		return nil
	}
	i.inject = func(_ context.Context, fault cluster.Fault) error {
		keep(func() { i.faults = append(i.faults, fault) })
		return nil
	}
	return i
}

// got returns how many calls arrived.
func (i *inspector) got() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return len(i.reports) + len(i.suspicions) + len(i.indexes) + len(i.replaced) + len(i.faults)
}

func TestCallsAboutMembers(t *testing.T) {
	inspector := newInspector()
	_, replica := pair(t, &inspector.stub)
	ctx := t.Context()
	evidence := strings.Repeat("é", cluster.MaxEvidenceBytes/2)
	reports := []cluster.Report{
		{Kind: cluster.WrongAnswerReport, Node: "n2", Incarnation: 1, Strikes: 1, Indexes: []uint64{7}},
		{
			Kind: cluster.AccusationReport, Node: "n3", Incarnation: 1<<64 - 1, Strikes: 1<<31 - 1,
			Indexes: []uint64{0, 1, 2, 3, 4, 5, 6, 1<<64 - 1}, Expected: evidence, Answered: evidence,
		},
		{Kind: cluster.NoMajorityReport, Expected: "a"},
	}
	for _, report := range reports {
		if err := replica.Report(ctx, report); err != nil {
			t.Errorf("Report: %v", err)
		}
	}
	suspicion := cluster.Suspicion{Leader: "n2", Term: 1<<64 - 1}
	if got, err := replica.Suspect(ctx, suspicion); err != nil || got != opinion {
		t.Errorf("Suspect: %+v, %v", got, err)
	}
	if got, err := replica.StateAt(ctx, 1<<64-1); err != nil || got != state {
		t.Errorf("StateAt: %v, %v", got, err)
	}
	if err := replica.Replace(ctx, "n3"); err != nil {
		t.Errorf("Replace: %v", err)
	}
	faults := []cluster.Fault{
		{},
		{Kind: cluster.WrongResults, Requests: cluster.MaxFaultRequests},
		{Kind: cluster.WrongState},
		{Kind: cluster.Slow, Requests: 1, Delay: cluster.MaxFaultDelay},
		{Kind: cluster.Slow, Delay: time.Millisecond},
		{Kind: cluster.Mute, Requests: 2},
		{Kind: cluster.Partition, Lasts: cluster.MaxFaultLasts},
		{Kind: cluster.Partition, Lasts: time.Millisecond, Direction: cluster.Outgoing, Peers: []string{"n1", "n3", cluster.FrontEnds}},
		{Kind: cluster.Latency, Delay: time.Second, Jitter: 9 * time.Second, Direction: cluster.Incoming, Lasts: time.Minute},
	}
	for _, fault := range faults {
		if err := replica.Inject(ctx, fault); err != nil {
			t.Errorf("Inject: %v", err)
		}
	}
	inspector.mu.Lock()
	defer inspector.mu.Unlock()
	for what, pair := range map[string][2]any{
		"reports":    {inspector.reports, reports},
		"suspicions": {inspector.suspicions, []cluster.Suspicion{suspicion}},
		"indexes":    {inspector.indexes, []uint64{1<<64 - 1}},
		"replaced":   {inspector.replaced, []cluster.NodeID{"n3"}},
		"faults":     {inspector.faults, faults},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Errorf("%s arrived as %+v, want %+v", what, pair[0], pair[1])
		}
	}
}

func TestMembersAndIncidentsInOtherCalls(t *testing.T) {
	status := cluster.NodeStatus{
		ID: "n1", Incarnation: 2, Digest: cluster.Digest{7}, Time: time.UnixMilli(5).UTC(),
		Members: []cluster.Member{
			{ID: "n1", Incarnation: 2, Address: "a:1", Suffrage: cluster.Voter},
			{ID: "n2", Incarnation: 1<<64 - 1, Address: "b:2", Suffrage: cluster.Nonvoter},
			{ID: "n3", Incarnation: 4, Suffrage: cluster.None},
		},
	}
	for condition := cluster.Correct; condition <= cluster.Quarantined; condition++ {
		status.MemberStatuses = append(status.MemberStatuses, cluster.MemberStatus{
			Node: "n2", Incarnation: 3, Condition: condition, Since: 1 << 40,
		})
	}
	queries := cluster.QueryBatch{Queries: []cluster.Query{
		{Kind: cluster.IncidentsQuery}, {Kind: cluster.IncidentsQuery, From: 1<<64 - 1}, {Kind: cluster.RegistryQuery},
	}}
	incidents := cluster.AppendIncidents(nil, []cluster.Incident{{
		Sequence: 9, Kind: cluster.VerdictIncident, Time: time.UnixMilli(5).UTC(), Node: "n2", Incarnation: 3, By: "n1", Index: 8,
	}})
	_, replica := pair(t, &stub{
		status: func(context.Context) (cluster.NodeStatus, error) { return status, nil },
		query: func(_ context.Context, got cluster.QueryBatch) (cluster.QueryReply, error) {
			if !reflect.DeepEqual(got, queries) {
				return cluster.QueryReply{}, fmt.Errorf("got %+v", got)
			}
			return cluster.QueryReply{Incarnation: 3, Applied: 10, Answers: []cluster.Answer{{Version: 9, Result: incidents}, {}, {}}}, nil
		},
	})
	if got, err := replica.Status(t.Context()); err != nil || !reflect.DeepEqual(got, status) {
		t.Errorf("got %+v, %v; want %+v", got, err, status)
	}
	reply, err := replica.Query(t.Context(), queries)
	if err != nil || reply.Incarnation != 3 || reply.Node != "n1" || !bytes.Equal(reply.Answers[0].Result, incidents) {
		t.Errorf("got %+v, %v", reply, err)
	}
}

// TestRequestsAboutMembersAreChecked sends requests that this package's client refuses to send.
func TestRequestsAboutMembersAreChecked(t *testing.T) {
	inspector := newInspector()
	_, replica := pair(t, &inspector.stub)
	long := strings.Repeat("x", cluster.MaxEvidenceBytes+1)
	accusation := func(change func(*cluster.Report)) []byte {
		report := cluster.Report{Kind: cluster.AccusationReport, Node: "n2"}
		change(&report)
		return rawRequest("report", report, reportFields)
	}
	fault := func(fault cluster.Fault) []byte { return rawRequest("inject", fault, faultFields) }
	for what, request := range map[string][]byte{
		"a report of no kind":         accusation(func(r *cluster.Report) { r.Kind = 0 }),
		"a report of a later kind":    accusation(func(r *cluster.Report) { r.Kind = 4 }),
		"a report about nobody":       accusation(func(r *cluster.Report) { r.Node = "" }),
		"a report about no name":      accusation(func(r *cluster.Report) { r.Node = "N/2" }),
		"no majority of no name":      accusation(func(r *cluster.Report) { r.Kind, r.Node = cluster.NoMajorityReport, "N/2" }),
		"negative strikes":            accusation(func(r *cluster.Report) { r.Strikes = -1 }),
		"too many indexes":            accusation(func(r *cluster.Report) { r.Indexes = make([]uint64, cluster.MaxReportIndexes+1) }),
		"too long an expectation":     accusation(func(r *cluster.Report) { r.Expected = long }),
		"too long an answer":          accusation(func(r *cluster.Report) { r.Answered = long }),
		"a suspicion of nobody":       rawRequest("suspect", cluster.Suspicion{Term: 1}, suspicionFields),
		"a suspicion of no name":      rawRequest("suspect", cluster.Suspicion{Leader: "N"}, suspicionFields),
		"a replacement of nobody":     rawRequest("replace", "", (*cluster.Codec).Node),
		"a replacement of no name":    rawRequest("replace", "n 2", (*cluster.Codec).Node),
		"an unknown fault":            fault(cluster.Fault{Kind: cluster.Bug + 1}),
		"too many requests":           fault(cluster.Fault{Kind: cluster.Mute, Requests: cluster.MaxFaultRequests + 1}),
		"negative requests":           fault(cluster.Fault{Kind: cluster.Mute, Requests: -1}),
		"a slow node without a delay": fault(cluster.Fault{Kind: cluster.Slow}),
		"too long a delay":            fault(cluster.Fault{Kind: cluster.Slow, Delay: cluster.MaxFaultDelay + time.Millisecond}),
		"the longest delay":           fault(cluster.Fault{Kind: cluster.Slow, Delay: 1<<63 - 1}),
		"a mute node with a delay":    fault(cluster.Fault{Kind: cluster.Mute, Delay: time.Millisecond}),
		"more than a name":            rawRequest("replace", [2]byte{}, func(c *cluster.Codec, two *[2]byte) { c.Fixed([]byte("\x02n2x")) }),
	} {
		t.Run(what, func(t *testing.T) {
			failure := kind(t, sendRaw(t, replica, request), cluster.BadRequest)
			if len(failure.Error()) > 2*cluster.MaxEvidenceBytes {
				t.Errorf("the node answers %d bytes", len(failure.Error()))
			}
		})
	}
	if got := inspector.got(); got != 0 {
		t.Errorf("%d of them got through", got)
	}
}

func TestClientsCheckFaultsBeforeTheySendThem(t *testing.T) {
	replica := start(t, "fe1", Config{}).Replica("127.0.0.1:1") // nobody is there
	kind(t, replica.Inject(t.Context(), cluster.Fault{Kind: cluster.Slow}), cluster.BadRequest)
	kind(t, replica.Inject(t.Context(), cluster.Fault{Kind: cluster.Mute, Requests: -1}), cluster.BadRequest)
}

func TestErrorsOfCallsAboutMembersKeepTheirKind(t *testing.T) {
	answer := &cluster.ReplicaError{Kind: cluster.NotLeader, Leader: "n3", Err: errors.New("text")}
	_, replica := pair(t, &stub{
		report:  func(context.Context, cluster.Report) error { return answer },
		suspect: func(context.Context, cluster.Suspicion) (cluster.Opinion, error) { return opinion, answer },
		stateAt: func(context.Context, uint64) (cluster.Digest, error) { return state, answer },
		replace: func(context.Context, cluster.NodeID) error { return answer },
		inject:  func(context.Context, cluster.Fault) error { return answer },
	})
	for name, call := range membersCalls(t, replica) {
		if got := kind(t, call(), cluster.NotLeader); got.Leader != "n3" || got.Err.Error() != "text" {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// membersCalls returns valid calls about members. Values that come with an error must be zero.
func membersCalls(t *testing.T, replica *Replica) map[string]func() error {
	return map[string]func() error{
		"Report": func() error { return replica.Report(t.Context(), cluster.Report{Kind: cluster.NoMajorityReport}) },
		"Suspect": func() error {
			got, err := replica.Suspect(t.Context(), cluster.Suspicion{Leader: "n2"})
			if got != (cluster.Opinion{}) {
				t.Errorf("Suspect: %+v comes with %v", got, err)
			}
			return err
		},
		"StateAt": func() error {
			got, err := replica.StateAt(t.Context(), 1)
			if got != (cluster.Digest{}) {
				t.Errorf("StateAt: %v comes with %v", got, err)
			}
			return err
		},
		"Replace": func() error { return replica.Replace(t.Context(), "n2") },
		"Inject":  func() error { return replica.Inject(t.Context(), cluster.Fault{}) },
	}
}

func TestCallsAboutMembersBeforeServe(t *testing.T) {
	node := start(t, "n1", Config{})
	for name, call := range membersCalls(t, start(t, "fe1", Config{}).Replica(node.Addr().String())) {
		t.Run(name, func(t *testing.T) { kind(t, call(), cluster.NotReady) })
	}
}
