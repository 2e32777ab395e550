//go:build linux

package faults

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/node/repair"
	"dems/node/storage"
	"dems/test/conformance"
	"dems/test/internal/harness"
)

// interruption is one replacement during which a process is killed. The role says which one.
type interruption struct{ step, role string }

// interruptions returns every step with every role that can be killed there or, at the short scale,
// every step once.
func interruptions() []interruption {
	roles := []string{"leader", "accused", "front end"}
	var all []interruption
	for i, step := range append(slices.Clone(repair.Steps), storage.Steps...) {
		for j, role := range roles {
			if harness.Full || j == i%len(roles) {
				all = append(all, interruption{step, role})
			}
		}
	}
	return all
}

// TestReplacementIsInterrupted kills the leader, the accused node or the front end at every step of
// a replacement, under load: the replacement is still finished, and nothing that was acknowledged
// is lost.
func TestReplacementIsInterrupted(t *testing.T) {
	t.Parallel()
	const perCluster = 6 // each node is convicted twice: more would put it into quarantine
	for chunk := range slices.Chunk(interruptions(), perCluster) {
		points := harness.Failpoints{Dir: t.TempDir()}
		c := harness.StartProcesses(t, 3, "DEMSD_FAILPOINTS="+points.Dir)
		tr := harness.NewTraffic(t, 4, c.REST())
		tr.Every = 5 * time.Millisecond
		tr.Start()
		for i, interrupted := range chunk {
			t.Run(interrupted.step+" "+interrupted.role, func(t *testing.T) {
				defer points.Disarm(t)
				interrupt(c, t, points, interrupted, c.Nodes[i%3], c.Nodes[(i+1)%3])
				tr.Wrong.ExpectNone(t, "wrong answers")
				tr.Failed.ExpectNone(t, "failed requests")
			})
			if t.Failed() {
				break
			}
		}
		tr.Finish()
		tr.Verify()
		tr.Wrong.ExpectNone(t, "wrong answers")
		tr.Failed.ExpectNone(t, "failed requests")
		c.WaitEqual(20 * time.Second)
		c.ExpectEqualCityLogs()
		if t.Failed() {
			return
		}
		c.Close()
	}
}

// interrupt makes a node wrong, kills a process at a step of the node's replacement, starts the
// process again, and waits until the replacement is finished.
func interrupt(c *harness.ProcessCluster, t *testing.T, points harness.Failpoints, i interruption, accused, other string) {
	t.Helper()
	c.WaitHealthy(harness.StepDeadline)
	if i.step == "hand-over" { // only a leader that is convicted itself hands over
		c.Lead(accused)
	} else {
		c.Lead(other)
	}
	before := c.Sequence()
	points.Arm(t, i.step)
	begin := c.Fault(accused, "wrong-state")
	reached := points.WaitReached(t, i.step)
	killed := map[string]string{"accused": accused, "front end": "fe1"}[i.role]
	if i.role == "leader" {
		if killed = reached; reached == accused && i.step != "hand-over" { // the accused node takes this step itself
			killed = c.LeaderNow()
		}
	}
	c.Kill(killed)
	points.Disarm(t)
	c.Start(killed)
	c.WaitIncident("readdition", accused, before, harness.StepDeadline)
	c.WaitHealthy(harness.StepDeadline)
	t.Logf("%s replaced although %s was killed when %s had reached %s: %v after the fault", accused, killed, reached, i.step, harness.Rounded(time.Since(begin)))
	c.ExpectOnlyReplaced(accused, before)
}

// TestOneWrongAndOneDead kills one of five nodes at the moment at which another one becomes wrong.
func TestOneWrongAndOneDead(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 5)
	tr := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	tr.Start()
	tr.WaitFor(harness.Scale[int64](1000, 10_000))
	for _, kind := range []string{"wrong-results", "wrong-state"} {
		for _, role := range []string{"follower", "leader"} {
			leader := c.Leading()
			at := slices.Index(c.Nodes, leader)
			wrong, dead := c.Nodes[(at+1)%5], c.Nodes[(at+2)%5]
			if role == "leader" {
				dead = leader
			}
			before := c.Sequence()
			begin := time.Now()
			c.Kill(dead)
			c.Fault(wrong, kind)
			c.WaitReplaced(wrong, before, harness.StepDeadline)
			t.Logf("%s, and the %s killed: voter again after %v", kind, role, harness.Rounded(time.Since(begin)))
			c.Start(dead)
			c.WaitHealthy(harness.StepDeadline)
			tr.WaitFor(harness.Scale[int64](500, 5000))
			c.ExpectOnlyReplaced(wrong, before)
		}
	}
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	c.WaitEqual(20 * time.Second)
	c.ExpectEqualCityLogs()
	t.Logf("%d answers, all checked against the model", tr.Done.Load())
}

// TestTwoOfThreeWrong makes two of three nodes wrong in different ways: requests that depend on the
// wrong state are not answered, and no node is convicted, because no majority agrees. After one
// node is repaired, the cluster replaces the other one by itself.
func TestTwoOfThreeWrong(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		wrong  string
		repair func(c *harness.ProcessCluster, node string)
	}{
		{"both followers", func(c *harness.ProcessCluster, node string) { c.Replace(node) }},            // from the leader, which is correct
		{"both followers, restarted", func(c *harness.ProcessCluster, node string) { c.Restart(node) }}, // memory from disk
		{"the leader and a follower", func(c *harness.ProcessCluster, node string) { c.Restart(node) }},
	} {
		t.Run(test.wrong, func(t *testing.T) {
			c := harness.StartProcesses(t, 3)
			event := conformance.Operation{"eventID": "TORM010133", "eventType": "seminar"}
			book := func(number int) (string, conformance.Operation) {
				customer := fmt.Sprintf("TORC%04d", number)
				return customer, harness.With(event, conformance.Operation{"op": "bookEvent", "customerID": customer, "key": fmt.Sprint("two-wrong-", number)})
			}
			for _, slot := range "AEM" { // enough state for two nodes to be wrong in different ways
				for day := range 10 {
					event["eventID"] = fmt.Sprintf("TOR%c%02d0133", slot, 1+day)
					c.Must("TORM0001", harness.With(event, conformance.Operation{"op": "addEvent", "capacity": 100}))
				}
			}
			const bookings = 20
			for number := range bookings {
				c.Must(book(number))
			}
			leader := c.Leader()
			at := slices.Index(c.Nodes, leader)
			victims := []string{c.Nodes[(at+1)%3], c.Nodes[(at+2)%3]}
			if strings.Contains(test.wrong, "leader") {
				victims[1] = leader
			}
			before := c.Sequence()
			var injecting sync.WaitGroup
			for i, victim := range victims { // at once, so that no majority finds the first
				injecting.Go(func() {
					for range i + 1 {
						c.Fault(victim, "wrong-state")
					}
				})
			}
			injecting.Wait()

			customer, booking := book(bookings)
			expectNoMajority(&c.Cluster, customer, booking)
			all, err := c.Incidents(before + 1)
			if err != nil {
				t.Error(err)
			}
			for _, i := range harness.Accusations(all) {
				if i.Kind != "no-majority" && i.Kind != "verdict" {
					t.Errorf("accused without a majority: %v", i)
				}
			}

			begin := time.Now()
			test.repair(c, victims[0])
			c.WaitReplaced(victims[1], before, harness.StepDeadline)
			t.Logf("%s repaired by hand, and then %s replaced by itself, after %v", victims[0], victims[1], harness.Rounded(time.Since(begin)))
			if body := c.Must(book(bookings)); body["outcome"] != "booked" {
				t.Errorf("the request that was refused, again: %v", body)
			}
			for number := range bookings + 1 {
				customer := fmt.Sprintf("TORC%04d", number)
				if body := c.Must(customer, harness.ScheduleOf(customer)); len(body["bookings"].([]any)) != 1 {
					t.Errorf("schedule of %s: %v", customer, body)
				}
			}
			c.WaitEqual(20 * time.Second)
			c.ExpectEqualCityLogs()
		})
	}
}

// expectNoMajority sends a request that has to be refused because no majority agrees.
func expectNoMajority(c *harness.Cluster, as string, operation conformance.Operation) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), harness.AttemptDeadline)
	defer cancel()
	answer, err := c.REST().Do(ctx, as, operation)
	if err != nil {
		c.T.Fatal(err)
	}
	if body, _ := answer.Body.(map[string]any); body["code"] != "no_majority" {
		c.T.Errorf("%v with two of three nodes wrong: %d %v, want no_majority", operation, answer.Status, answer.Body)
	}
}

// copyFolder copies a folder with everything in it.
func copyFolder(t *testing.T, from, to string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

// TestOldFolderIsKeptOut replaces a wrong node and then starts it from its former folder, with the
// wrong snapshot and log: it gets no vote. After an operator requests its replacement, it is
// correct.
func TestOldFolderIsKeptOut(t *testing.T) {
	t.Parallel()
	points := harness.Failpoints{Dir: t.TempDir()}
	c := harness.StartProcesses(t, 3, "DEMSD_FAILPOINTS="+points.Dir, "DEMSD_SNAPSHOT_INTERVAL=100ms", "DEMSD_SNAPSHOT_THRESHOLD=20", "DEMSD_TRAILING_LOGS=10")
	tr := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	tr.Start()
	tr.WaitFor(2000)
	leader := c.Leading()
	victim := c.Nodes[(slices.Index(c.Nodes, leader)+1)%3]
	before := c.Sequence()
	points.Arm(t, "remove")
	tr.Finish() // a node that lags may get a snapshot, which would correct its state
	c.WaitEqual(20 * time.Second)
	right := harness.Snapshots(c.DataDir, victim)
	c.Fault(victim, "wrong-state")
	c.Must("TORM0001", conformance.Operation{
		"op": "addEvent", "eventID": "TORM010133", "eventType": "seminar", "capacity": 1,
	})
	points.WaitReached(t, "remove")
	tr.Start()
	tr.WaitFor(1000) // the node is still a member and may take a snapshot of its wrong state
	if now := harness.Snapshots(c.DataDir, victim); slices.Equal(now, right) {
		t.Logf("%s has taken no snapshot since it is wrong", victim)
	} else {
		t.Logf("%s has taken a snapshot of its wrong state", victim)
	}
	c.Kill(victim)
	folder, old := filepath.Join(c.DataDir, victim), filepath.Join(t.TempDir(), "old")
	copyFolder(t, folder, old)
	points.Disarm(t)
	c.Start(victim)
	c.WaitReplaced(victim, before, harness.StepDeadline)
	tr.WaitFor(500)

	c.Kill(victim)
	c.WaitDown(victim)
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	copyFolder(t, old, folder)
	after := c.Sequence()
	c.Start(victim)
	expectKeptOut(&c.Cluster, victim, after, func() { tr.WaitFor(100) })
	c.Replace(victim)
	c.WaitIncident("readdition", victim, after, harness.StepDeadline)
	tr.WaitFor(500)
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	for _, n := range c.WaitEqual(20 * time.Second).Nodes {
		if want := uint64(1); n.ID == victim && n.Incarnation < 3 || n.ID != victim && n.Incarnation != want {
			t.Errorf("%s has incarnation %d", n.ID, n.Incarnation)
		}
	}
}

// expectKeptOut checks that a node does not become a voter while meanwhile runs.
func expectKeptOut(c *harness.Cluster, name string, after uint64, meanwhile func()) {
	c.T.Helper()
	seen := map[string]int{}
	for begin := time.Now(); time.Since(begin) < harness.Scale(2*time.Second, 10*time.Second); meanwhile() {
		status, err := c.ClusterStatus()
		if err != nil {
			c.T.Fatal(err)
		}
		for _, n := range status.Nodes {
			if n.ID != name {
				continue
			}
			if seen[fmt.Sprintf("%s/%d %s %s", n.ID, n.Incarnation, n.State, n.Suffrage)]++; n.State == "healthy" {
				c.T.Fatalf("%s is back: %+v", name, status)
			}
		}
	}
	c.T.Logf("kept out, and seen as: %v", seen)
	all, err := c.Incidents(after + 1)
	if err != nil {
		c.T.Fatal(err)
	}
	for _, i := range harness.Accusations(all) {
		c.T.Errorf("accused without a wrong vote: %v", i)
	}
}
