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
			c := startWithQuietBugs(t, faulty, frequentSnapshots...)
			c.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--capacity", "9000", "--ticket-types", "Adult,Child")
			shop := &shopCluster{DevCluster: &harness.DevCluster{Cluster: c.Cluster}}
			sell := func(ticketTypes string) {
				id := fmt.Sprint("cart", len(shop.sold))
				shop.expect(http.StatusCreated, http.MethodPut, orderPath(id),
					`{"items":[{"eventType":"seminar","eventID":"TORM100531","seats":1`+ticketTypes+`}]}`)
				shop.sold = append(shop.sold, id)
			}

			// Snapshots are right until a ticket has a type.
			for len(harness.Snapshots(c.DataDir, "n1")) == 0 {
				sell("")
			}
			c.Lead("n1")
			ordersWithoutType, lastSound := len(shop.sold), appliedIndex(&c.Cluster)
			c.Kill("n3")
			for range 40 { // enough for several snapshots
				sell(`,"ticketTypes":["Child"]`)
			}

			// The faulty nodes now discard their snapshots. They must keep their logs instead, or n3 could not catch
			// up.
			isFailing := func(n cluster.NodeView) bool { return n.Problems.Has(cluster.SnapshotsFailing) }
			awaitNode(c, "n1", "reports failing snapshots", isFailing)
			c.Start("n3")
			c.WaitEqual(harness.ReadyDeadline)
			for _, name := range faulty {
				awaitNode(c, name, "reports failing snapshots", isFailing)
				c.WaitForLog(name, "read back")
			}
			const otherEntries = 8 // allows for entries before the first ticket type, such as the incident about n3
			if kept := harness.Snapshots(c.DataDir, "n1"); len(kept) == 0 || harness.SnapshotIndex(kept[0]) > lastSound+otherEntries {
				t.Errorf("n1 keeps %q, although the ticket types began after %d", kept, lastSound)
			}

			// Restart all nodes with the fixed binary. No ticket may have lost its type.
			last := appliedIndex(&c.Cluster)
			for _, name := range c.Nodes {
				c.Kill(name)
			}
			clear(c.Programs)
			for _, name := range c.Nodes {
				c.Start(name)
			}
			c.WaitEqual(harness.ReadyDeadline)

			for i, id := range shop.sold {
				status, order := shop.send(http.MethodGet, orderPath(id), "")
				if status != http.StatusOK || strings.Contains(order, "Child") != (i >= ordersWithoutType) {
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

	// The cancelled seat should go to the customer on the waiting list. On n3 it stays free, which is inconsistent.
	for _, step := range []struct{ op, customer string }{
		{"bookEvent", "TORC0001"}, {"joinWaitlist", "TORC0002"}, {"cancelEvent", "TORC0001"},
	} {
		c.Must(step.customer, conformance.Operation{"op": step.op, "customerID": step.customer, "eventID": "TORM100531", "eventType": "seminar"})
	}

	// Each replacement replays the log, and hits the bug again.
	awaitNode(c, "n3", "is quarantined with a broken state", func(n cluster.NodeView) bool {
		isQuarantined := n.State == cluster.Incorrect && n.Suffrage == cluster.None && n.Problems.Has(cluster.InQuarantine)
		return isQuarantined && strings.Contains(n.Problems.String(), "demsctl cluster replace n3") && n.Problems.Has(cluster.BrokenState)
	})

	// The majority is correct, so backups work without a warning, and nobody is told to stop the cluster.
	backups := t.TempDir()
	for _, command := range [][]string{{"rotate", backups}, {"save", filepath.Join(backups, "manual.backup")}} {
		if got := c.Try(append([]string{"snapshot"}, command...)...); got.Status != 0 || got.Stderr != "" {
			t.Errorf("%s: %v", command[0], got)
		}
	}
	_, told, err := c.Get("/v1/trouble")
	said := string(told) + c.Try("cluster", "status", "--check").String()
	harness.MustSucceed(t, errors.Join(err, checkContains(said, "quarantined")))
	if strings.Contains(said, "damaged") || strings.Contains(said, "stop all") {
		t.Errorf("one broken node is reported as a broken cluster:\n%s", said)
	}

	// The advice works: a fixed binary starts on that node's data, and the node can be replaced.
	c.Kill("n3")
	clear(c.Programs)
	c.Start("n3")
	c.Replace("n3")
	awaitNode(c, "n3", "is healthy", func(n cluster.NodeView) bool { return n.State == cluster.Healthy && n.Problems.All() == nil })
}
