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
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.elect(h.node(2))
		status := h.core.Status(context.Background())
		if status.Leader != "n2" || status.Term != 2 || len(status.Nodes) != 3 {
			t.Fatalf("got %+v", status)
		}
		for i, node := range status.Nodes {
			want := cluster.NodeView{
				ID: h.fake.nodes[i].id, Incarnation: 1, State: "healthy", Suffrage: cluster.Voter,
				Applied: uint64(h.fake.logLength()),
				Digest:  h.fake.nodes[i].machine.Digest(), MaxLevel: cluster.MaxLevel, Address: h.fake.nodes[i].address,
				Phase: cluster.Joined,
			}
			equal(t, want, node)
		}
	})
}

func TestStatusOfUnhealthyNodes(t *testing.T) {
	withReadyFrontEnd(t, 5, func(h *harness) {
		applied := uint64(h.fake.logLength())
		waitForPolls()
		h.fake.setReach(h.node(2), dead)
		h.fake.setReach(h.node(3), hanging)
		h.fake.change(func() { h.node(4).unready = true })
		h.fake.setLies(h.node(5), lies{status: func(s *cluster.NodeStatus) {
			// n5 claims to lead, to be far ahead, and to be no voter. One node's word changes none of that for the
			// cluster.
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
			if node.State != want || node.Suffrage != cluster.Voter || node.ID != h.fake.nodes[i].id {
				t.Errorf("got %+v, want it %s", node, want)
			}
			if i < 4 && node.Applied != applied { // all but the liar n5
				t.Errorf("%s last said that it applied %d, not %d", node.ID, applied, node.Applied)
			}
		}
	})
}

func TestStatusOfNonvoters(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.change(func() { h.fake.addMember(h.fake.addNode(), cluster.Nonvoter) })
		waitForPolls()
		// A later configuration removes n1.
		h.fake.change(func() { h.fake.members = h.fake.members[1:]; h.fake.reconfigure(); h.fake.leader = h.node(2) })
		waitForPolls()
		var got []string
		for _, node := range h.core.Status(context.Background()).Nodes {
			got = append(got, fmt.Sprint(node.ID, " ", node.Suffrage))
		}
		equal(t, []string{"n1 none", "n2 voter", "n3 voter", "n4 nonvoter"}, got)
	})
}

// failedChecks returns the names of the checks that fail.
func (h *harness) failedChecks() string {
	var names []string
	for _, check := range h.core.Checks(context.Background()) {
		if check.Err != nil {
			names = append(names, check.Name)
		}
	}
	return strings.Join(names, " ")
}

// The readiness checks pass one after another as the cluster comes up. Each string lists those that fail.
func TestChecks(t *testing.T) {
	withoutFrontEnd(t, func(h *harness) {
		h.eachNode(func(n *fakeNode) { h.fake.setReach(n, dead) })
		h.core = h.start("fe1")
		equal(t, "majority leader session cities", h.failedChecks())
		h.fake.suspendLeadership() // first, or the front end may open its session in between
		h.eachNode(func(n *fakeNode) { h.fake.setReach(n, up) })
		waitForPolls()
		equal(t, "leader session", h.failedChecks())
		h.fake.elect(h.node(1))
		h.awaitReady(h.core)
		equal(t, "", h.failedChecks())
		h.fake.setReach(h.node(2), hanging)
		equal(t, "", h.failedChecks())
		h.fake.change(func() { h.node(1).unready, h.node(1).lagging = true, true })
		equal(t, "majority", h.failedChecks())
	})
}

// withoutFrontEnd runs body with three nodes. It starts no front end.
func withoutFrontEnd(t *testing.T, body func(h *harness)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, fake: newFakeCluster(t, 3)}
		defer h.stop()
		body(h)
	})
}

// TestMetricsAreRegistered also checks that those with labels have all their values from the start.
// Prometheus does not see an increase from nothing to 1.
func TestMetricsAreRegistered(t *testing.T) {
	registry := prometheus.NewRegistry()
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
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
			// The number of series follows from the number of labels. Without a label there is one. With one label,
			// there is one for each of the three nodes or kinds of report. With two, there is one for each node and
			// problem code.
			byLabels := []int{1, 3, 3 * len(cluster.ProblemCodes())}
			if family.GetName() == "dems_frontend_server_problem" {
				byLabels[1] = len(trouble.ServerCodes())
			}
			if len(family.Metric) != byLabels[len(family.Metric[0].GetLabel())] {
				t.Errorf("%s: %v", family.GetName(), family.Metric)
			}
		}
		if len(families) != 19 { // all of the core's metrics; update it when you add one
			t.Errorf("%d metrics", len(families))
		}
	}, func(c *Config) { c.Metrics = registry })
}

// While a majority is nearly out of disk space, nothing can be added, but all other requests work. If there is not even
// room for the city logs, only writes that remove something work. The claim of one node changes nothing.
func TestNearlyFullNodes(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		nearlyFull := lies{status: func(status *cluster.NodeStatus) { status.Short = "disk" }}
		noRoomForLogs := lies{status: func(status *cluster.NodeStatus) { status.Short = cluster.LogDisk }}
		h.mustSucceed(addEvent(1, 5), immediately)
		h.mustSucceed(book(1, 1), immediately)
		h.fake.setLies(h.node(3), nearlyFull)
		waitForPolls()
		h.mustSucceed(book(2, 1), immediately)
		h.fake.setLies(h.node(2), nearlyFull)
		waitForPolls()
		h.mustFail(book(3, 1), dems.Unavailable, immediately)
		h.mustFail(addEvent(2, 5), dems.Unavailable, immediately)
		h.wantEvent(h.mustSucceed(addEvent(1, 6), immediately), seatCount{capacity: 6, booked: 2}) // an update adds nothing
		h.mustSucceed(getEvent(1), immediately)
		cancellation := book(1, 1)
		cancellation.Op = dems.CancelEvent
		h.mustSucceed(cancellation, immediately)
		// The second cancellation removes nothing. It reaches the nodes only while they have room to log its rejection.
		cancelAgain := func() {
			if reply, err := h.do(cancellation); reply.Result.Code != dems.NotBooked {
				t.Errorf("%+v, %v", reply, err)
			}
		}
		cancelAgain()
		h.fake.setLies(h.node(3), noRoomForLogs)
		waitForPolls()
		cancelAgain()
		h.fake.setLies(h.node(2), noRoomForLogs)
		waitForPolls()
		entries := h.fake.logLength()
		h.mustFail(cancellation, dems.Unavailable, immediately)
		h.mustFail(addEvent(1, 7), dems.Unavailable, immediately)
		removal := dems.Command{Op: dems.RemoveEvent, Time: time.Now().UTC(), By: manager, Event: testEvent(1), Bookings: dems.Refuse}
		h.mustFail(removal, dems.Unavailable, immediately) // it would remove nothing, because customer 2 is still booked
		if now := h.fake.logLength(); now != entries {
			t.Errorf("%d entries were added to the log", now-entries)
		}
		cancellation.By, cancellation.Customer = testCustomer(2), testCustomer(2)
		h.mustSucceed(cancellation, immediately)
		h.mustSucceed(removal, immediately)
		h.fake.setLies(h.node(3), lies{})
		waitForPolls()
		h.mustSucceed(addEvent(1, 5), immediately)
		h.mustSucceed(book(3, 1), immediately)
	})
}
