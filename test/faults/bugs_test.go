//go:build linux

package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/internal/harness"
)

// The order IDs in this file, such as "oversell" and "write-panic", trigger the bugs that sharedBugs describes.
// c.program is the binary with those bugs, and harness.Demsd() stands for a fixed one. The box has 2 seats.

// withOneAndThreeNodes runs a test on clusters of both sizes.
func withOneAndThreeNodes(t *testing.T, test func(t *testing.T, size int)) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			test(t, size)
		})
	}
}

func TestBugByTheManual(t *testing.T) {
	t.Parallel()
	for bug, cause := range map[string]string{"panic": "panics", "hang": "hangs", "overflow": "crashes the process"} {
		t.Run(bug, func(t *testing.T) {
			withOneAndThreeNodes(t, func(t *testing.T, size int) {
				// The nodes would reject an order that panics or hangs, but cannot reject one that overflows the stack.
				var environment []string
				if bug != "overflow" {
					environment = []string{"NO_REFUSALS=1"}
				}
				c := startWithSharedBugs(t, size, environment...)
				if status, _ := c.send(http.MethodPut, orderPath("write-"+bug), orderBody("stalls", 1)); status < 500 {
					t.Fatalf("the order got %d", status)
				}
				c.awaitProblem(cluster.Stuck, "(putOrder) "+cause, "demsd recover")
				if advice := c.Errors() + c.Try("cluster", "status").String(); strings.Contains(advice, "replace") {
					t.Errorf("the advice would cost the data:\n%s", advice)
				}

				c.recoverByTheManual("(putOrder) "+cause, `order "write-`+bug, "the previous version", "assume that these entries were acknowledged")
				c.expectOrdersKeptAndSalesWork()
			})
		})
	}
}

func TestOversoldCategory(t *testing.T) {
	withOneAndThreeNodes(t, func(t *testing.T, size int) {
		c := startWithSharedBugs(t, size, frequentSnapshots...)
		c.expect(http.StatusCreated, http.MethodPut, orderPath("oversell"), orderBody("box", 5))
		c.sold = append(c.sold, "oversell")
		c.sell(20) // enough entries for a Raft snapshot, before which the state is checked
		c.awaitProblem(cluster.BrokenState, "TORM100531", "Sales continue")
		refused := c.Try("snapshot", "save", "--timeout", "5s", filepath.Join(t.TempDir(), "backup"))
		harness.MustSucceed(t, checkContains(refused.Stderr, "a bug has broken its state", "docs/operating/bugs.md"))
		_, answer := c.send(http.MethodPut, orderPath("one-more"), orderBody("box", 1))
		harness.MustSucceed(t, checkContains(answer, "event_full"))
		_, answer = c.send(http.MethodGet, "/v1/events/seminar/TORM100531", "")
		harness.MustSucceed(t, checkContains(answer, `"available":0`))

		c.restart(c.program)
		c.expectOrdersKeptAndSalesWork()
		c.recoverByTheManual("category box is raised from 2 to 5")
		c.expectOrdersKeptAndSalesWork()
	})
}

// TestRaisedCategoryOutlastsTheRepair shows the safe order of repairs after overselling: first raise the limit of the
// category, then install the fixed binary. Before that, the fixed binary would replay the log and reject the
// acknowledged order.
func TestRaisedCategoryOutlastsTheRepair(t *testing.T) {
	withOneAndThreeNodes(t, func(t *testing.T, size int) {
		c := startWithSharedBugs(t, size)
		c.expect(http.StatusCreated, http.MethodPut, orderPath("oversell"), orderBody("box", 5))
		c.sold = append(c.sold, "oversell")
		c.awaitProblem(cluster.BrokenState)

		harness.MustSucceed(t, c.Stop(syscall.SIGTERM))
		tooEarly := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", c.DataDir, "--listen", "127.0.0.1:0", "--nodes", fmt.Sprint(size))
		harness.MustSucceed(t, checkContains(tooEarly.Stderr, "start the previous binary"))
		tooEarly = harness.RunProgram(t, harness.Demsd(), "recover", "--data-dir", filepath.Join(c.DataDir, "n1"), "--to", filepath.Join(t.TempDir(), "backup"))
		harness.MustSucceed(t, checkContains(tooEarly.Stdout, "acknowledged orders may be missing"))
		c.start(c.program)
		c.awaitProblem(cluster.BrokenState)

		c.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--categories", "stalls=8000,box=5")
		c.awaitProblemCleared(cluster.BrokenState)

		c.restart(harness.Demsd())
		c.expectOrdersKeptAndSalesWork()
	})
}

// TestRepairedCheckStarts has a bug in the consistency check itself. The state is valid, so the fixed binary accepts
// it.
func TestRepairedCheckStarts(t *testing.T) {
	withOneAndThreeNodes(t, func(t *testing.T, size int) {
		c := startWithSharedBugs(t, size)
		c.mustOrder("lawful")
		c.sell(20)
		c.awaitProblem(cluster.BrokenState)

		harness.MustSucceed(t, c.Stop(syscall.SIGTERM))
		got := harness.RunProgram(t, harness.Demsd(), "recover", "--data-dir", filepath.Join(c.DataDir, "n1"), "--to", filepath.Join(t.TempDir(), "backup"))
		if got.Status != 0 || strings.Contains(got.Stdout, "acknowledged orders may be missing") {
			t.Error(got)
		}

		c.start(harness.Demsd())
		c.expectOrdersKeptAndSalesWork()
		c.awaitProblemCleared(cluster.BrokenState)
	})
}

// TestNoteWithoutADigest starts a fixed binary on a failures.json in the format of 0.5.0. That format records a broken
// state without its digest. The binary therefore checks its replay against the city logs. If there are none, it cannot
// rule out that a write which it now rejects was acknowledged earlier.
func TestNoteWithoutADigest(t *testing.T) {
	t.Parallel()
	noCityLogs := []string{"DEMSD_NO_CITY_LOGS=true"}
	for name, test := range map[string]struct {
		order        string
		boxSeats     int
		environment  []string
		hasRejection bool   // the log also has an order that was rightly rejected
		refusal      string // why the fixed binary refuses to start; "" if it starts
	}{
		"false alarm":                   {order: "lawful", boxSeats: 1, hasRejection: true},
		"false alarm without city logs": {order: "lawful", boxSeats: 1, environment: noCityLogs},
		"a refusal without city logs": {
			order: "lawful", boxSeats: 1, environment: noCityLogs, hasRejection: true, refusal: "it rejects a write",
		},
		"oversold":                   {order: "oversell", boxSeats: 5, hasRejection: true, refusal: "a record that differs from the city logs"},
		"oversold without city logs": {order: "oversell", boxSeats: 5, environment: noCityLogs, refusal: "it rejects a write"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startWithSharedBugs(t, 1, test.environment...)
			if test.hasRejection {
				c.expect(http.StatusConflict, http.MethodPut, orderPath("too-many"), orderBody("box", 3))
			}
			c.expect(http.StatusCreated, http.MethodPut, orderPath(test.order), orderBody("box", test.boxSeats))
			c.sold = append(c.sold, test.order)
			c.sell(3)
			c.awaitProblem(cluster.BrokenState)
			harness.MustSucceed(t, c.Stop(syscall.SIGTERM))

			folder := filepath.Join(c.DataDir, "n1")
			dropDigest(t, filepath.Join(folder, "failures.json"))
			// An older version may have worded its records differently, which must not count as a difference.
			if records, err := os.ReadFile(filepath.Join(folder, "logs", "TOR.log")); err == nil {
				reworded := strings.ReplaceAll(string(records), `"text":"`, `"text":"In former words: `)
				harness.MustSucceed(t, os.WriteFile(filepath.Join(folder, "logs", "TOR.log"), []byte(reworded), 0o600))
			}
			got := harness.RunProgram(t, harness.Demsd(), "recover", "--data-dir", folder, "--to", filepath.Join(t.TempDir(), "backup"))
			if warns := strings.Contains(got.Stdout, "acknowledged orders may be missing"); got.Status != 0 || warns != (test.refusal != "") {
				t.Error(got)
			}

			if test.refusal != "" {
				got := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", c.DataDir, "--listen", "127.0.0.1:0", "--nodes", "1")
				harness.MustSucceed(t, checkContains(got.Stderr, test.refusal, "start the previous binary"))
				return
			}
			c.start(harness.Demsd())
			c.expectOrdersKeptAndSalesWork()
			c.awaitProblemCleared(cluster.BrokenState)
		})
	}
}

// dropDigest writes a record of failures again without the digest of its broken state, and without a checksum.
func dropDigest(t *testing.T, path string) {
	var record map[string]any
	data, err := os.ReadFile(path)
	harness.MustSucceed(t, errors.Join(err, json.Unmarshal(data, &record)))
	if record["brokenDigest"] == nil {
		t.Fatalf("no digest in %s", data)
	}

	delete(record, "brokenDigest")
	delete(record, "checksum")
	data, err = json.Marshal(record)
	harness.MustSucceed(t, errors.Join(err, os.WriteFile(path, data, 0o600)))
}

func TestResultThatDependsOnTheProcess(t *testing.T) {
	t.Parallel()
	c := startWithSharedBugs(t, 3)
	if _, body := c.send(http.MethodPut, orderPath("pid"), orderBody("stalls", 1)); !strings.Contains(body, "no_majority") {
		t.Fatal(body)
	}
	c.recoverByTheManual()
	c.expectOrdersKeptAndSalesWork()
}

// TestBadUpgrade upgrades to a binary that panics on an order which is already in the log, and then downgrades.
func TestBadUpgrade(t *testing.T) {
	t.Parallel()
	c := startWithSharedBugs(t, 3)
	c.restart(harness.Demsd())
	c.mustOrder("write-panic")
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))

	logs := t.TempDir()
	upgraded := harness.StartChild(t, logs, nil, c.program, "dev", "--data-dir", c.DataDir, "--listen", "127.0.0.1:0")
	harness.Eventually(t, bugDeadline, "dev says that the nodes are stuck", func() error {
		return checkContains(harness.Tail(filepath.Join(logs, "log")), "is stuck", "start the previous version")
	})
	harness.MustSucceed(t, upgraded.End(syscall.SIGTERM))

	c.start(harness.Demsd())
	c.expectOrdersKeptAndSalesWork()
}

func TestBugOfOneNode(t *testing.T) {
	t.Parallel()
	for _, bug := range []string{"panic", "hang"} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			c := startWithSharedBugs(t, 3)
			leader, before, began := c.Leader(), c.Sequence(), time.Now()
			c.mustOrder(leader + "-" + bug) // triggers the bug on the leader only
			c.sell(1)
			harness.ExpectWithin(t, "the pause", time.Since(began), 5*time.Second)

			c.WaitIncident("readdition", leader, before, bugDeadline)
			c.WaitEqual(harness.ReadyDeadline)
			c.WaitForLog(leader, "fsm.(*Machine).operatePutOrder") // the stack trace
			c.expectOrdersKeptAndSalesWork()
		})
	}
}

func TestReadThatPanics(t *testing.T) {
	withOneAndThreeNodes(t, func(t *testing.T, size int) {
		c := startWithSharedBugs(t, size)
		expectNoRestarts := c.watchForRestarts()
		defer expectNoRestarts()

		const read = `{"op":"getOrder","customerID":"TORC:read-panic","orderID":"read-panic"}` + "\n"
		write := `{"op":"putOrder","customerID":"TORC:read-panic","orderID":"read-panic",` + strings.TrimPrefix(orderBody("stalls", 1), "{") + "\n"
		for _, lines := range []string{write + read, read} { // the read directly after a write, and alone
			_, answers := c.send(http.MethodPost, "/v1/batch", lines)
			harness.MustSucceed(t, checkContains(answers, `"internal"`))
		}
		c.expect(http.StatusInternalServerError, http.MethodGet, orderPath("read-panic"), "")
		c.expectOrdersKeptAndSalesWork()
	})
}

func TestReadThatHangs(t *testing.T) {
	withOneAndThreeNodes(t, func(t *testing.T, size int) {
		c := startWithSharedBugs(t, size)
		c.mustOrder("read-hang")
		c.sold = c.sold[:len(c.sold)-1] // the final check must not read this order

		// Each node hangs once and exits. After its restart, it rejects that read without running it.
		harness.Eventually(t, bugDeadline, "every node holds the read back", func() error {
			_, body := c.send(http.MethodGet, orderPath("read-hang"), "")
			if ended := c.Logged(c.Nodes, "demsd: DEMS has hit a bug"); ended != size {
				return fmt.Errorf("%d nodes have ended", ended)
			}
			return checkContains(body, `"internal"`)
		})
		c.WaitHealthy(harness.ReadyDeadline)

		expectNoRestarts := c.watchForRestarts()
		defer expectNoRestarts()
		c.expect(http.StatusInternalServerError, http.MethodGet, orderPath("read-hang"), "")
		c.expectOrdersKeptAndSalesWork()
	})
}

// TestBugsInOtherWork shows that a bug in an export, a search, an audit, the city logs or the feed stops no process or
// sale.
func TestBugsInOtherWork(t *testing.T) {
	t.Parallel()
	for _, bug := range []string{"panic", "hang"} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			c := startWithSharedBugs(t, 1)
			expectNoRestarts := c.watchForRestarts()
			defer expectNoRestarts()

			c.mustOrder("other-" + bug)
			for _, path := range []string{"/v1/export", "/v1/events?q=other-" + bug} {
				if status, body := c.send(http.MethodGet, path, ""); status < 500 {
					t.Errorf("%s has not met the bug: %d %s", path, status, body)
				}
			}
			c.awaitProblem(cluster.WorkFailed, "the audit", "the rendering of the city logs")

			c.mustOrder("feed-panic")
			c.expect(http.StatusInternalServerError, http.MethodGet, "/v1/changes", "")
			c.expectOrdersKeptAndSalesWork()
		})
	}
}

// TestBreachThatCannotBeRaised breaks the state in a way that demsd recover cannot repair by raising a capacity. It can
// only drop the entries from the bug onwards, which the operator must request with a second command.
func TestBreachThatCannotBeRaised(t *testing.T) {
	t.Parallel()
	c := startWithSharedBugs(t, 1, frequentSnapshots...)
	soldBeforeBug := c.sold
	c.mustOrder("breach")
	c.sell(20)
	c.awaitProblem(cluster.BrokenState, "TORM100531")

	c.recoverByTheManual("the last valid index is", `order "breach"`, "were acknowledged")
	c.expect(http.StatusNotFound, http.MethodGet, orderPath("breach"), "")
	c.sold = soldBeforeBug
	c.expectOrdersKeptAndSalesWork()
}

// TestBrokenSnapshot recovers from Raft snapshots with a broken state, which version 0.4.0 kept without checking them.
func TestBrokenSnapshot(t *testing.T) {
	t.Parallel()
	c := startWithSharedBugs(t, 1, append([]string{"UNCHECKED_SNAPSHOTS=1"}, frequentSnapshots...)...)
	c.expect(http.StatusCreated, http.MethodPut, orderPath("oversell"), orderBody("box", 5))
	c.sold = append(c.sold, "oversell")

	// Sell until both of the newest snapshots have the oversold order.
	for oversold := appliedIndex(&c.Cluster); ; c.sell(1) {
		if all := harness.Snapshots(c.DataDir, "n1"); len(all) > 1 && harness.SnapshotIndex(all[1]) > oversold {
			break
		}
	}
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))

	c.program = harness.Demsd()
	got := harness.RunProgram(t, c.program, "dev", "--data-dir", c.DataDir, "--listen", "127.0.0.1:0", "--nodes", "1")
	if err := checkContains(got.Stderr, "category box", "demsd recover"); err != nil || strings.Contains(got.Stderr, "empty") {
		t.Fatal(got)
	}
	c.recoverByTheManual("category box is raised from 2 to 5")
	c.expectOrdersKeptAndSalesWork()
}
