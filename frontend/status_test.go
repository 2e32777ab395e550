package frontend

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/trouble"
)

func TestStatus(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.w.elect(h.node(2))
		status := h.core.Status(context.Background())
		if status.Leader != "n2" || status.Term != 2 || len(status.Nodes) != 3 {
			t.Fatalf("got %+v", status)
		}
		for i, node := range status.Nodes {
			want := cluster.NodeView{
				ID: h.w.nodes[i].id, Incarnation: 1, State: "healthy", Suffrage: cluster.Voter,
				Applied: uint64(h.w.length()),
				Digest:  h.w.nodes[i].machine.Digest(), MaxLevel: cluster.Level1, Address: h.w.nodes[i].address,
			}
			equal(t, want, node)
		}
	})
}

func TestStatusOfUnhealthyNodes(t *testing.T) {
	ready(t, 5, func(h *harness) {
		applied := uint64(h.w.length())
		time.Sleep(2 * members.PollInterval)
		h.w.set(h.node(2), dead)
		h.w.set(h.node(3), hanging)
		h.w.change(func() { h.node(4).unready = true })
		h.w.setLies(h.node(5), lies{status: func(s *cluster.NodeStatus) {
			s.Leader, s.Term, s.Applied, s.Configuration = "n5", 1<<60, 1<<60, 1<<60
			s.Members[4].Suffrage = cluster.None
		}})
		started := time.Now()
		status := h.core.Status(context.Background())
		if took := time.Since(started); took > members.PollTimeout {
			t.Errorf("took %v", took)
		}
		if status.Leader != "n1" || status.Term != 1 {
			t.Errorf("leader %s in term %d", status.Leader, status.Term)
		}
		for i, want := range []cluster.NodeState{"healthy", "down", "down", "down", "healthy"} {
			node := status.Nodes[i]
			if node.State != want || node.Suffrage != cluster.Voter || node.ID != h.w.nodes[i].id {
				t.Errorf("got %+v, want it %s", node, want)
			}
			if i < 4 && node.Applied != applied {
				t.Errorf("%s last said that it applied %d, not %d", node.ID, applied, node.Applied)
			}
		}
	})
}

func TestStatusOfNonvoters(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.change(func() { h.w.addMember(h.w.addNode(), cluster.Nonvoter) })
		time.Sleep(2 * members.PollInterval)
		h.w.change(func() { h.w.members = h.w.members[1:]; h.w.configuration = 50; h.w.leader = h.node(2) })
		time.Sleep(2 * members.PollInterval)
		var got []string
		for _, node := range h.core.Status(context.Background()).Nodes {
			got = append(got, fmt.Sprint(node.ID, " ", node.Suffrage))
		}
		equal(t, []string{"n1 none", "n2 voter", "n3 voter", "n4 nonvoter"}, got)
	})
}

// failed returns the names of the checks that fail.
func (h *harness) failed() string {
	var names []string
	for _, check := range h.core.Checks(context.Background()) {
		if check.Err != nil {
			names = append(names, check.Name)
		}
	}
	return strings.Join(names, " ")
}

func TestChecks(t *testing.T) {
	withoutFrontEnd(t, func(h *harness) {
		h.eachNode(func(n *fakeNode) { h.w.set(n, dead) })
		h.core = h.start("fe1")
		equal(t, "majority leader session cities", h.failed())
		h.w.suspendLeadership() // first, or the front end may open its session in between
		h.eachNode(func(n *fakeNode) { h.w.set(n, up) })
		time.Sleep(2 * members.PollInterval)
		equal(t, "leader session", h.failed())
		h.w.elect(h.node(1))
		h.awaitReady(h.core)
		equal(t, "", h.failed())
		h.w.set(h.node(2), hanging)
		equal(t, "", h.failed())
		h.w.change(func() { h.node(1).unready, h.node(1).lagging = true, true })
		equal(t, "majority", h.failed())
	})
}

// withoutFrontEnd runs body with three nodes. It starts no front end.
func withoutFrontEnd(t *testing.T, body func(h *harness)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, w: newFakeCluster(t, 3)}
		defer h.stop()
		body(h)
	})
}

// TestMetricsAreRegistered also checks that those with labels have all their values from the start.
// Prometheus does not see an increase from nothing to 1.
func TestMetricsAreRegistered(t *testing.T) {
	registry := prometheus.NewRegistry()
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, family := range families {
			if !strings.HasPrefix(family.GetName(), "dems_frontend_") || family.GetHelp() == "" {
				t.Errorf("metric %s: %q", family.GetName(), family.GetHelp())
			}
			if name := family.GetName(); name == "dems_frontend_batch_commands" &&
				family.Metric[0].GetHistogram().GetSampleCount() != 1 {
				t.Errorf("%s: %v", name, family.Metric)
			}
			// A metric has one series, one for each node or kind of report, or one for each node and code.
			byLabels := []int{1, 3, 3 * len(cluster.ProblemCodes())}
			if family.GetName() == "dems_frontend_server_problem" {
				byLabels[1] = len(trouble.ServerCodes())
			}
			if len(family.Metric) != byLabels[len(family.Metric[0].GetLabel())] {
				t.Errorf("%s: %v", family.GetName(), family.Metric)
			}
		}
		if len(families) != 22 { // three of them under their former names, too
			t.Errorf("%d metrics", len(families))
		}
	}, func(c *Config) { c.Metrics = registry })
}

// While a majority is nearly out of disk space, nothing can be added, but all other requests work. The claim of one
// node changes nothing.
func TestNearlyFullNodes(t *testing.T) {
	ready(t, 3, func(h *harness) {
		full := lies{status: func(status *cluster.NodeStatus) { status.Short = "disk" }}
		logs := lies{status: func(status *cluster.NodeStatus) { status.Short = cluster.LogDisk }}
		h.must(addEvent(1, 5), 0)
		h.must(book(1, 1), 0)
		h.w.setLies(h.node(3), full)
		time.Sleep(2 * members.PollInterval)
		h.must(book(2, 1), 0)
		h.w.setLies(h.node(2), full)
		time.Sleep(2 * members.PollInterval)
		h.fails(book(3, 1), dems.Unavailable, 0)
		h.fails(addEvent(2, 5), dems.Unavailable, 0)
		h.wantView(h.must(addEvent(1, 6), 0), 6, 2)
		h.must(getEvent(1), 0)
		cancellation := book(1, 1)
		cancellation.Op = dems.CancelEvent
		h.must(cancellation, 0)
		cancelAgain := func() {
			if reply, err := h.do(cancellation); reply.Result.Code != dems.NotBooked {
				t.Errorf("%+v, %v", reply, err)
			}
		}
		cancelAgain()
		h.w.setLies(h.node(3), logs)
		time.Sleep(2 * members.PollInterval)
		cancelAgain()
		h.w.setLies(h.node(2), logs)
		time.Sleep(2 * members.PollInterval)
		ordered := h.w.length()
		h.fails(cancellation, dems.Unavailable, 0)
		h.fails(addEvent(1, 7), dems.Unavailable, 0)
		removal := dems.Command{Op: dems.RemoveEvent, Time: time.Now().UTC(), By: manager, Event: testEvent(1), Bookings: dems.Refuse}
		h.fails(removal, dems.Unavailable, 0)
		if now := h.w.length(); now != ordered {
			t.Errorf("%d entries were ordered", now-ordered)
		}
		cancellation.By, cancellation.Customer = testCustomer(2), testCustomer(2)
		h.must(cancellation, 0)
		h.must(removal, 0)
		h.w.setLies(h.node(3), lies{})
		time.Sleep(2 * members.PollInterval)
		h.must(addEvent(1, 5), 0)
		h.must(book(3, 1), 0)
	})
}
