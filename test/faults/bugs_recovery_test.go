//go:build linux

package faults

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems/cluster"
	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/test/planted"
)

// quietBugs do not make a node fail. Its snapshots omit the ticket types, and it never serves a waiting list.
var quietBugs = []planted.Edit{
	{
		File: "fsm/snapshot_writer.go", Old: "put func(*cluster.Codec)) {",
		New: "put func(*cluster.Codec)) {\nif kind == typesBlock { return }",
	},
	{
		File: "fsm/waitlist.go", Old: "func (m *Machine) serveWaitlist(e *event) {",
		New: "func (m *Machine) serveWaitlist(e *event) {\nif e != nil { return }",
	},
}

// startWithQuietBugs starts three nodes, of which those in faulty have the quietBugs.
func startWithQuietBugs(t *testing.T, faulty []string, environment ...string) *harness.ProcessCluster {
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 3), Environment: environment, Programs: map[string]string{}}
	for _, name := range faulty {
		c.Programs[name] = harness.DemsdWith(t, quietBugs...)
	}
	c.StartAll()
	return c
}

// awaitNode waits until check accepts what the cluster status shows of the node name.
func awaitNode(c *harness.ProcessCluster, name, what string, check func(cluster.NodeView) bool) {
	c.T.Helper()
	harness.Eventually(c.T, bugDeadline, name+" "+what, func() error {
		var status cluster.Status
		err := c.Decode("/v1/cluster", &status)
		if !slices.ContainsFunc(status.Nodes, func(n cluster.NodeView) bool { return string(n.ID) == name && check(n) }) {
			return fmt.Errorf("%+v, %v", status.Nodes, err)
		}
		return nil
	})
}

func TestBugInTheSnapshotWriter(t *testing.T) {
	t.Parallel()
	for name, faulty := range map[string][]string{"of the leader": {"n1"}, "of all nodes": {"n1", "n2", "n3"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startWithQuietBugs(t, faulty, eagerSnapshots...)
			c.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--capacity", "9000", "--ticket-types", "Adult,Child")
			h := &house{DevCluster: &harness.DevCluster{Cluster: c.Cluster}}
			sell := func(ticketTypes string) {
				id := fmt.Sprint("cart", len(h.sold))
				h.expect(http.StatusCreated, http.MethodPut, orderPath(id),
					`{"items":[{"eventType":"seminar","eventID":"TORM100531","seats":1`+ticketTypes+`}]}`)
				h.sold = append(h.sold, id)
			}

			// Snapshots are right until a ticket has a type.
			for len(harness.Snapshots(c.DataDir, "n1")) == 0 {
				sell("")
			}
			c.Lead("n1")
			c.Kill("n3")
			untyped, lastSound := len(h.sold), c.Sequence()
			for range 40 {
				sell(`,"ticketTypes":["Child"]`)
			}

			// n3 is much further behind than the trailing log reaches, so it depends on what the leader has kept.
			isFailing := func(n cluster.NodeView) bool { return n.Problems.Has(cluster.SnapshotsFailing) }
			awaitNode(c, "n1", "reports its snapshots", isFailing)
			c.Start("n3")
			c.WaitEqual(harness.ReadyDeadline)
			for _, name := range faulty {
				awaitNode(c, name, "reports its snapshots", isFailing)
				c.WaitSaid(name, "read back")
			}
			if kept := harness.Snapshots(c.DataDir, "n1"); len(kept) == 0 || harness.SnapshotIndex(kept[0]) > lastSound+8 {
				t.Errorf("n1 keeps %q, although the ticket types began after %d", kept, lastSound)
			}

			last := c.Sequence()
			for _, name := range c.Nodes {
				c.Kill(name)
			}
			clear(c.Programs)
			for _, name := range c.Nodes {
				c.Start(name)
			}
			c.WaitEqual(harness.ReadyDeadline)

			for i, id := range h.sold {
				status, order := h.send(http.MethodGet, orderPath(id), "")
				if status != http.StatusOK || strings.Contains(order, "Child") != (i >= untyped) {
					t.Errorf("order %s: %d %s", id, status, order)
				}
			}
			harness.Eventually(t, bugDeadline, "the fixed binary keeps a snapshot", func() error {
				if kept := harness.Snapshots(c.DataDir, "n1"); harness.SnapshotIndex(kept[0]) < last {
					sell(`,"ticketTypes":["Adult"]`)
					return fmt.Errorf("n1 keeps %q", kept)
				}
				return nil
			})
			c.ExpectNoAccusations()
		})
	}
}

func TestBrokenStateOfOneNode(t *testing.T) {
	t.Parallel()
	c := startWithQuietBugs(t, []string{"n3"})
	c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM100531", "eventType": "seminar", "capacity": 1})
	for _, step := range [][2]string{{"bookEvent", "TORC0001"}, {"joinWaitlist", "TORC0002"}, {"cancelEvent", "TORC0001"}} {
		c.Must(step[1], conformance.Operation{"op": step[0], "customerID": step[1], "eventID": "TORM100531", "eventType": "seminar"})
	}

	// Each replacement replays the log, and hits the bug again.
	awaitNode(c, "n3", "is quarantined with a broken state", func(n cluster.NodeView) bool {
		isQuarantined := n.State == cluster.Incorrect && n.Suffrage == cluster.None
		return isQuarantined && strings.Contains(n.Problems.String(), "demsctl cluster replace n3") && n.Problems.Has(cluster.BrokenState)
	})

	backups := t.TempDir()
	for _, command := range [][]string{{"rotate", backups}, {"save", filepath.Join(backups, "manual.backup")}} {
		if got := c.Try(append([]string{"snapshot"}, command...)...); got.Status != 0 || got.Stderr != "" {
			t.Errorf("%s: %v", command[0], got)
		}
	}
	_, told, err := c.Get("/v1/trouble")
	said := string(told) + c.Try("cluster", "status", "--check").String()
	harness.MustSucceed(t, errors.Join(err, lacking(said, "a server is down")))
	if strings.Contains(said, "damaged") || strings.Contains(said, "stop all") {
		t.Errorf("one node counts for the cluster:\n%s", said)
	}

	// The advice works: a fixed binary starts on that node's data, and the node can be replaced.
	c.Kill("n3")
	clear(c.Programs)
	c.Start("n3")
	c.Replace("n3")
	awaitNode(c, "n3", "is healthy", func(n cluster.NodeView) bool { return n.State == cluster.Healthy && n.Problems.All() == nil })
}
