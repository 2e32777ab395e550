package frontend

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// adminCalls decides how nodes answer Replace and Inject, and records these calls.
type adminCalls struct {
	h       *harness
	replace func(ctx context.Context, leads bool) error // leads: the node is the leader
	inject  map[string]error                            // by address; errHangs: there is no answer

	mu       sync.Mutex
	replaced []cluster.NodeID
	injected map[string][]cluster.Fault
}

var errHangs = errors.New("no answer comes")

// adminReplica is a fake replica with the answers of adminCalls.
type adminReplica struct {
	NodeClient
	*adminCalls
	address string
}

// Replace implements cluster.Replica.
func (r *adminReplica) Replace(ctx context.Context, id cluster.NodeID) error {
	r.mu.Lock()
	r.replaced = append(r.replaced, id)
	r.mu.Unlock()
	r.h.fake.mu.Lock()
	leads := r.h.fake.leader != nil && r.h.fake.leader.address == r.address
	r.h.fake.mu.Unlock()
	return r.replace(ctx, leads)
}

// Inject implements cluster.Replica.
func (r *adminReplica) Inject(ctx context.Context, fault cluster.Fault) error {
	err := r.inject[r.address]
	if errors.Is(err, errHangs) {
		<-ctx.Done()
		return &cluster.ReplicaError{Kind: cluster.UnknownOutcome, Err: ctx.Err()}
	}
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.injected[r.address] = append(r.injected[r.address], fault)
	}
	return err
}

// replaceCalls returns the argument of each call of Replace that a node has received.
func (c *adminCalls) replaceCalls() []cluster.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.replaced)
}

// withAdminCalls runs body with a front end and three nodes that answer as adminCalls says.
func withAdminCalls(t *testing.T, body func(h *harness, c *adminCalls)) {
	t.Helper()
	c := &adminCalls{inject: map[string]error{}, injected: map[string][]cluster.Fault{}}
	withoutFrontEnd(t, func(h *harness) {
		c.h = h
		h.core = h.start("fe1", func(config *Config) {
			config.Dial = func(address string) NodeClient { return &adminReplica{h.fake.dial(address), c, address} }
		})
		h.awaitReady(h.core)
		body(h, c)
	})
}

// callWithTimeout returns the error of call, whose context expires after limit. It fails the test if call takes longer.
func callWithTimeout(t *testing.T, limit time.Duration, call func(ctx context.Context) error) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	started := time.Now()
	err := call(ctx)
	if took := time.Since(started); took > limit {
		t.Errorf("took %v", took)
	}
	return err
}

// wantCode checks the code of an error, and that its text contains the detail.
func wantCode(t *testing.T, err error, code dems.Code, detail string) {
	t.Helper()
	if dems.CodeOf(err) != code || code != dems.OK && !strings.Contains(err.Error(), detail) {
		t.Errorf("got %v, want %s: %s", err, code, detail)
	}
}

func (h *harness) replace(id cluster.NodeID) error {
	h.t.Helper()
	return callWithTimeout(h.t, time.Second, func(ctx context.Context) error { return h.core.Replace(ctx, id) })
}

func rejectUnlessLeader(leads bool) error {
	if leads {
		return nil
	}
	return &cluster.ReplicaError{Kind: cluster.NotLeader}
}

func TestLeaderReplacesNodes(t *testing.T) {
	withAdminCalls(t, func(h *harness, c *adminCalls) {
		c.replace = func(_ context.Context, leads bool) error { return rejectUnlessLeader(leads) }
		wantCode(t, h.replace("n3"), dems.OK, "")
		wantCode(t, h.replace("n9"), dems.NotFound, "no node n9")
		equal(t, []cluster.NodeID{"n3"}, c.replaceCalls())
		h.fake.elect(h.node(2)) // the old leader refuses
		wantCode(t, h.replace("n1"), dems.OK, "")
		if asked := c.replaceCalls(); len(asked) < 2 || asked[len(asked)-1] != "n1" {
			t.Errorf("asked for %v", asked)
		}
	})
}

// A front end that has just started does not know the nodes' IDs. It waits for them, instead of reporting that a node
// does not exist.
func TestReplacementWaitsUntilNodesAreKnown(t *testing.T) {
	withoutFrontEnd(t, func(h *harness) {
		h.eachNode(func(n *fakeNode) { h.fake.setReach(n, dead) })
		h.core = h.start("fe1")
		wantCode(t, h.replace("n3"), dems.Unavailable, "")
		wantCode(t, callWithTimeout(t, time.Second, func(ctx context.Context) error {
			return h.core.Inject(ctx, "n3", cluster.Fault{Kind: cluster.Mute})
		}),
			dems.Unavailable, "")
		wantCode(t, callWithTimeout(t, time.Second, h.core.EndFaults), dems.Unavailable, "")
		h.eachNode(func(n *fakeNode) { h.fake.setReach(n, up) })
		wantCode(t, h.replace("n3"), dems.OK, "")
	})
}

func TestRefusedReplacement(t *testing.T) {
	withAdminCalls(t, func(h *harness, c *adminCalls) {
		c.replace = func(context.Context, bool) error {
			return &cluster.ReplicaError{Kind: cluster.BadRequest, Err: errors.New("n1 is being replaced")}
		}
		wantCode(t, h.replace("n3"), dems.Unavailable, "Node n3 cannot be replaced now: n1 is being replaced.")
		equal(t, 1, len(c.replaceCalls())) // the refusal is final, and the leader is still trusted
		equal(t, "n1", string(h.core.Status(context.Background()).Leader))
	})
}

// If the outcome of a request is unknown, a second request could replace the node twice.
func TestReplacementIsRequestedOnce(t *testing.T) {
	withAdminCalls(t, func(h *harness, c *adminCalls) {
		c.replace = func(context.Context, bool) error { return &cluster.ReplicaError{Kind: cluster.UnknownOutcome} }
		wantCode(t, h.replace("n3"), dems.Indeterminate, "before you retry")
		equal(t, 1, len(c.replaceCalls()))
		c.replace = func(ctx context.Context, _ bool) error {
			<-ctx.Done()
			return ctx.Err()
		}
		wantCode(t, h.replace("n3"), dems.Indeterminate, "before you retry")
		equal(t, 2, len(c.replaceCalls()))
		// A request that the leader has certainly not carried out is retried until the context is done.
		c.replace = func(context.Context, bool) error { return &cluster.ReplicaError{Kind: cluster.NotApplied} }
		wantCode(t, h.replace("n3"), dems.Unavailable, "No leader is responding")
		const earlierCalls = 2
		// There is at least one retry, and the pauses between retries keep their number low.
		if asked := len(c.replaceCalls()); asked < earlierCalls+2 || asked > 100 {
			t.Errorf("asked %d times", asked-earlierCalls)
		}
	})
}

func TestInjection(t *testing.T) {
	withAdminCalls(t, func(h *harness, c *adminCalls) {
		fault := cluster.Fault{Kind: cluster.Slow, Requests: 3, Delay: time.Second}
		inject := func(id cluster.NodeID) error {
			return callWithTimeout(t, members.NodeTimeout, func(ctx context.Context) error { return h.core.Inject(ctx, id, fault) })
		}
		wantCode(t, inject("n2"), dems.OK, "")
		equal(t, map[string][]cluster.Fault{h.node(2).address: {fault}}, maps.Clone(c.injected))
		wantCode(t, inject("n9"), dems.NotFound, "no node n9")
		for _, test := range []struct {
			err    error
			code   dems.Code
			detail string
		}{
			{&cluster.ReplicaError{Kind: cluster.BadRequest, Err: errors.New("not started for drills")}, dems.NotFound,
				"not started for drills"},
			{&cluster.ReplicaError{Kind: cluster.NotApplied}, dems.Unavailable, "No response from n2"},
			{&cluster.ReplicaError{Kind: cluster.UnknownOutcome}, dems.Indeterminate, "the fault may or may not be active"},
			{errors.New("anything"), dems.Indeterminate, "the fault may or may not be active"},
			{errHangs, dems.Indeterminate, "the fault may or may not be active"},
		} {
			c.inject[h.node(2).address] = test.err
			wantCode(t, inject("n2"), test.code, test.detail)
		}
		equal(t, 1, len(c.injected)) // no node but n2 has received a fault
	})
}

// EndFaults sends the zero Fault to every node, which clears the fault that a drill has injected.
func TestEndFaults(t *testing.T) {
	refusal := &cluster.ReplicaError{Kind: cluster.BadRequest, Err: errors.New("not started for drills")}
	gone := &cluster.ReplicaError{Kind: cluster.NotApplied}
	for _, test := range []struct {
		answers [3]error // of n1, n2 and n3
		code    dems.Code
		cleared int // how many nodes accept the zero Fault
		detail  string
	}{
		{answers: [3]error{}, code: dems.OK, cleared: 3},
		{answers: [3]error{gone, nil, gone}, code: dems.OK, cleared: 1},
		{answers: [3]error{refusal, nil, gone}, code: dems.OK, cleared: 1},
		{answers: [3]error{refusal, gone, refusal}, code: dems.NotFound, cleared: 0, detail: "not started for drills"},
		{answers: [3]error{gone, gone, gone}, code: dems.Unavailable, cleared: 0, detail: "No response from n1, n2, n3"},
		{
			answers: [3]error{nil, errHangs, nil},
			code:    dems.Indeterminate,
			cleared: 2,
			detail:  "n2 did not respond in time",
		},
	} {
		withAdminCalls(t, func(h *harness, c *adminCalls) {
			for i, answer := range test.answers {
				c.inject[h.fake.nodes[i].address] = answer
			}
			wantCode(t, callWithTimeout(t, members.NodeTimeout, h.core.EndFaults), test.code, test.detail)
			for address, faults := range c.injected {
				if len(faults) != 1 || !reflect.DeepEqual(faults[0], cluster.Fault{}) {
					t.Errorf("%s got %v", address, faults)
				}
			}
			equal(t, test.cleared, len(c.injected))
		})
	}
}

func TestIncidentsNeedAMajority(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		const from = 5                        // any sequence before that of the incident; it has to reach the nodes
		version := uint64(h.fake.logLength()) // not more than the nodes have applied, or they would wait for it
		happened := []cluster.Incident{{Sequence: 7, Count: 1, Time: time.UnixMilli(1000).UTC(),
			Kind: cluster.RemovalIncident, Node: "n2", Incarnation: 1}}
		answer := func(incidents []cluster.Incident) lies {
			return lies{answer: func(q *cluster.Query, a *cluster.Answer) {
				if q.Kind == cluster.IncidentsQuery && q.From == from {
					*a = cluster.Answer{Version: version, Result: cluster.AppendIncidents(nil, incidents)}
				}
			}}
		}
		h.fake.setLies(h.node(1), answer(happened))
		h.fake.setLies(h.node(2), answer(nil))
		h.fake.setLies(h.node(3), answer(happened))
		read := func() (incidents []cluster.Incident, err error) {
			err = callWithTimeout(t, 2*time.Second, func(ctx context.Context) error {
				incidents, err = h.core.Incidents(ctx, from)
				return err
			})
			return incidents, err
		}
		incidents, err := read()
		wantCode(t, err, dems.OK, "")
		equal(t, happened, incidents)

		// No two nodes agree.
		h.fake.setLies(h.node(3), answer(append(happened, happened...)))
		_, err = read()
		wantCode(t, err, dems.NoMajority, "")
		// A majority gives an answer that cannot be decoded.
		nonsense := lies{answer: func(q *cluster.Query, a *cluster.Answer) {
			*a = cluster.Answer{Version: version, Result: []byte{0xff}}
		}}
		h.eachNode(func(n *fakeNode) { h.fake.setLies(n, nonsense) })
		_, err = read()
		wantCode(t, err, dems.Internal, "")
	})
}

func TestTransferOfLeadership(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		ctx, cancel := context.WithTimeout(context.Background(), requestDeadline)
		defer cancel()
		// The second transfer to n3 finds it leading already. "" stands for any other node.
		for _, to := range []cluster.NodeID{"n2", "n3", "n3", ""} {
			before := h.core.Status(ctx)
			if err := h.core.Transfer(ctx, to); err != nil {
				t.Fatalf("to %q: %v", to, err)
			}
			after := h.core.Status(ctx)
			if to != "" && after.Leader != to || to == "" && after.Leader == before.Leader {
				t.Errorf("to %q: %s leads after %s", to, after.Leader, before.Leader)
			}
			// Writes continue; the term serves as an event number.
			h.mustSucceed(addEvent(int(after.Term), 5), 50*time.Millisecond)
		}
		if err := h.core.Transfer(ctx, "n9"); dems.CodeOf(err) != dems.NotFound {
			t.Errorf("got %v", err)
		}
	})
}

func TestTransferFails(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		transfer := func(to cluster.NodeID, want dems.Code) {
			t.Helper()
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			started := time.Now()
			if err := h.core.Transfer(ctx, to); dems.CodeOf(err) != want {
				t.Errorf("got %v, want %s", err, want)
			}
			if took := time.Since(started); took > time.Second {
				t.Errorf("took %v", took)
			}
		}
		h.fake.setReach(h.node(1), hanging)
		transfer("n2", dems.Unavailable)
		h.fake.failLeader(h.node(1), dead)
		transfer("n2", dems.Unavailable)
		h.fake.elect(h.node(3)) // with a leader, transfers work again
		transfer("n2", dems.OK)
		// n3 is still a member, but no node has that ID any more, and nothing responds at its address.
		h.fake.change(func() { h.fake.nodes[2].id = "n7"; h.fake.nodes[2].reach = dead })
		transfer("n3", dems.UnsafeChange)
		h.fake.change(func() { h.fake.members = h.fake.members[:2] }) // n3 is no longer a member
		transfer("n3", dems.NotFound)
	})
}

// TestTransferToFormerLeader asks for the node that the front end still takes for the leader, as it does for a moment
// after a quick restart.
func TestTransferToFormerLeader(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		former := h.fake.suspendLeadership()
		if err := h.core.Transfer(ctx, former.id); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("without a leader: got %v, want unavailable", err)
		}
	})
}

// The leader reports that it has handed over, but it has not.
func TestLeaderOnlyClaimsToTransfer(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLies(h.node(1), lies{transfer: true})
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if err := h.core.Transfer(ctx, "n2"); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("got %v", err)
		}
		if status := h.core.Status(context.Background()); status.Leader != "n1" {
			t.Errorf("%s leads", status.Leader)
		}
	})
}
