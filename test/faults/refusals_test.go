//go:build linux

package faults

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"dems/cluster"
	"dems/test/internal/harness"
)

// The order IDs and idempotency keys in this file, such as "write-panic", trigger the bugs that sharedBugs describes.
// The nodes skip such a command, which fails with status 409 and the code command_failed.

// batchStatuses sends lines as one batch stream, and returns the HTTP status of each result, separated by spaces.
func (c *shopCluster) batchStatuses(lines ...string) string {
	c.T.Helper()
	_, answers := c.send(http.MethodPost, "/v1/batch", strings.Join(lines, "\n")+"\n")

	var statuses []string
	for _, found := range regexp.MustCompile(`(?m)^\{"line":\d+,"status":(\d+)`).FindAllStringSubmatch(answers, -1) {
		statuses = append(statuses, found[1])
	}
	return strings.Join(statuses, " ")
}

// exportAndChanges returns the export and the change feed, as one text.
func (c *shopCluster) exportAndChanges() string {
	var all string
	for _, path := range []string{"/v1/export", "/v1/changes"} {
		_, body := c.send(http.MethodGet, path, "")
		harness.MustSucceed(c.T, checkContains(body, "cart2")) // the last order of startWithSharedBugs
		all += body
	}
	return all
}

func orderLine(id, key string) string {
	return fmt.Sprintf(`{"op":"putOrder","customerID":"TORC:%s","orderID":%[1]q,"key":%q,`, id, key) + strings.TrimPrefix(orderBody("stalls", 1), "{")
}

func TestFailedCommandsChangeNothing(t *testing.T) {
	t.Parallel()
	const event = `"eventType":"seminar","eventID":"TORM100531"`
	lines := []string{
		orderLine("new", "KEY"),
		`{"op":"cancelOrder","customerID":"TORC:cart0","orderID":"cart0","key":"KEY"}`,
		`{"op":"holdSeat","customerID":"TORC0007",` + event + `,"category":"box","seconds":600,"key":"KEY"}`,
		`{"op":"removeEvent",` + event + `,"bookings":"cancel","key":"KEY"}`,
	}

	for name, size := range map[string]int{"1": 1, "3": 3, "5": 5, "2 of 3": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startWithSharedBugs(t, size, frequentSnapshots...)
			resume := func() {}
			if name == "2 of 3" { // only two nodes are running
				resume = c.Suspend(c.Follower())
			}

			before, expectNoRestarts := c.exportAndChanges(), c.watchForRestarts()
			for i, line := range lines {
				for _, moment := range []string{"before", "middle", "after"} {
					line := strings.Replace(line, "KEY", fmt.Sprintf("%s-panic-%d", moment, i), 1)
					_, answer := c.send(http.MethodPost, "/v1/batch", line+"\n")
					harness.MustSucceed(t, checkContains(answer, `"status":409`, "command_failed"))
				}
			}
			_, answer := c.send(http.MethodPut, orderPath("overdraw"), orderBody("box", 5))
			harness.MustSucceed(t, checkContains(answer, "command_failed"))

			if after := c.exportAndChanges(); after != before {
				t.Errorf("before:\n%s\nafter:\n%s", before, after)
			}
			c.expectOrdersKeptAndSalesWork()
			resume()
			c.WaitEqual(harness.ReadyDeadline)
			expectNoRestarts()
			c.ExpectNoAccusations()

			// A binary without the bugs must skip the same commands when it replays the log.
			before = c.exportAndChanges()
			c.restart(harness.Demsd())
			if after := c.exportAndChanges(); after != before {
				t.Errorf("before:\n%s\nwith the repaired program:\n%s", before, after)
			}
		})
	}
}

func TestStreamGoesOnPastAFailedLine(t *testing.T) {
	t.Parallel()
	c := startWithSharedBugs(t, 3)
	failing := func(key string) string { return orderLine("write-panic", key) }

	// Each failing line gets 409, and the lines after it still run.
	if got := c.batchStatuses(orderLine("a", "a"), failing("1"), orderLine("b", "b"), failing("2"), failing("3")); got != "201 409 201 409 409" {
		t.Error(got)
	}

	// The retry with key 1 gets its stored result. After three failures, a new attempt is held back with 429. That ends
	// the stream, so the order c is never created.
	if got := c.batchStatuses(failing("1"), failing("4"), orderLine("c", "c")); got != "409 429" {
		t.Error(got)
	}
	c.expect(http.StatusNotFound, http.MethodGet, orderPath("c"), "")
	c.expect(http.StatusTooManyRequests, http.MethodPut, orderPath("write-panic"), orderBody("stalls", 1))

	_, metrics, _ := c.Get("/metrics")
	harness.MustSucceed(t, checkContains(string(metrics), "dems_frontend_commands_failed_total 3")) // the keys 1, 2 and 3
	harness.MustSucceed(t, checkContains(c.Demsctl("incidents"), "bug", "putOrder of TORM0001"))
	c.expectOrdersKeptAndSalesWork()
}

// TestKillDuringTheRebuild kills the nodes while they rebuild their state to undo a command that has panicked.
func TestKillDuringTheRebuild(t *testing.T) {
	withOneAndThreeNodes(t, func(t *testing.T, size int) {
		c := startWithSharedBugs(t, size, "SLOW_REBUILD=1")
		c.batchStatuses(orderLine("write-panic", "key"))
		for _, id := range c.Nodes {
			c.WaitForLog(id, "the rebuild is slow")
		}
		c.awaitProblemCleared(cluster.Unreachable) // they still respond, so no watchdog would kill them

		c.PowerLoss()
		c.environment = nil // without SLOW_REBUILD
		c.start(c.program)
		c.expectOrdersKeptAndSalesWork()
		if got := c.batchStatuses(orderLine("write-panic", "key")); got != "409" {
			t.Error(got)
		}
	})
}

func TestEndlessLoopIsRefused(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"1": 1, "3": 3, "5": 5, "2 of 3": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startWithSharedBugs(t, size)
			resume := func() {}
			if name == "2 of 3" { // only two nodes are running
				resume = c.Suspend(c.Follower())
			}

			before := c.exportAndChanges()
			harness.Eventually(t, bugDeadline, "the order is refused", func() error {
				return checkContains(c.batchStatuses(orderLine("write-hang", "key")), "409")
			})
			if after := c.exportAndChanges(); after != before {
				t.Errorf("before:\n%s\nafter:\n%s", before, after)
			}

			c.expectOrdersKeptAndSalesWork()
			resume()
			c.WaitEqual(bugDeadline)
			c.ExpectNoAccusations()
		})
	}
}

// TestBugThatReachesTheSavepoint covers both ways to undo a panic. A node normally returns to its savepoint, a
// copy-on-write view of a recent state. The bug "in-place" damages that too, so the node must load the state from disk.
func TestBugThatReachesTheSavepoint(t *testing.T) {
	t.Parallel()
	c := startWithSharedBugs(t, 3)
	expectNoRestarts := c.watchForRestarts()
	defer expectNoRestarts()

	const fallback = "the state is read from the disk"
	c.expect(http.StatusConflict, http.MethodPut, orderPath("write-panic"), orderBody("stalls", 1))
	if c.Logged(c.Nodes, fallback) > 0 {
		t.Error("a sound savepoint was not used")
	}

	c.expect(http.StatusConflict, http.MethodPut, orderPath("in-place"), orderBody("stalls", 1))
	harness.Eventually(t, bugDeadline, "a majority reads its disk", func() error {
		if count := c.Logged(c.Nodes, fallback); count < 2 {
			return fmt.Errorf("%d nodes have", count)
		}
		return nil
	})
	c.expectOrdersKeptAndSalesWork()
}
