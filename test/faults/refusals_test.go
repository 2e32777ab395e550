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

// stream sends lines as one user, and returns the statuses of the answers.
func (h *house) stream(lines ...string) string {
	h.T.Helper()
	_, answers := h.send(http.MethodPost, "/v1/batch", strings.Join(lines, "\n")+"\n")

	var statuses []string
	for _, found := range regexp.MustCompile(`(?m)^\{"line":\d+,"status":(\d+)`).FindAllStringSubmatch(answers, -1) {
		statuses = append(statuses, found[1])
	}
	return strings.Join(statuses, " ")
}

// published returns the export and the changes.
func (h *house) published() string {
	var all string
	for _, path := range []string{"/v1/export", "/v1/changes"} {
		_, body := h.send(http.MethodGet, path, "")
		harness.MustSucceed(h.T, lacking(body, "cart2"))
		all += body
	}
	return all
}

func orderLine(id, key string) string {
	return fmt.Sprintf(`{"op":"putOrder","customerID":"TORC:%s","orderID":%[1]q,"key":%q,`, id, key) + items("stalls", 1)[1:]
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
			h := openHouse(t, size, append([]string{"DEMSD_LEVEL=5"}, eagerSnapshots...)...)
			resume := func() {}
			if name == "2 of 3" {
				resume = h.Suspend(h.Follower())
			}

			before, nobodyEnded := h.published(), h.expectNobodyEnds()
			for i, line := range lines {
				for _, moment := range []string{"before", "middle", "after"} {
					line := strings.Replace(line, "KEY", fmt.Sprintf("%s-panic-%d", moment, i), 1)
					_, answer := h.send(http.MethodPost, "/v1/batch", line+"\n")
					harness.MustSucceed(t, lacking(answer, `"status":409`, "command_failed"))
				}
			}
			_, answer := h.send(http.MethodPut, orderPath("oversell"), items("box", 5))
			harness.MustSucceed(t, lacking(answer, "command_failed"))

			if after := h.published(); after != before {
				t.Errorf("before:\n%s\nafter:\n%s", before, after)
			}
			h.expectSales()
			resume()
			h.WaitEqual(harness.ReadyDeadline)
			nobodyEnded()
			h.ExpectNoAccusations()

			before = h.published()
			h.restart(harness.Demsd())
			if after := h.published(); after != before {
				t.Errorf("before:\n%s\nwith the repaired program:\n%s", before, after)
			}
		})
	}
}

func TestStreamGoesOnPastAFailedLine(t *testing.T) {
	t.Parallel()
	h := openHouse(t, 3, "DEMSD_LEVEL=5")
	failing := func(key string) string { return orderLine("write-panic", key) }

	if got := h.stream(orderLine("a", "a"), failing("1"), orderLine("b", "b"), failing("2"), failing("3")); got != "201 409 201 409 409" {
		t.Error(got)
	}
	if got := h.stream(failing("1"), failing("4"), orderLine("c", "c")); got != "409 429" {
		t.Error(got)
	}
	h.expect(http.StatusNotFound, http.MethodGet, orderPath("c"), "")
	h.expect(http.StatusTooManyRequests, http.MethodPut, orderPath("write-panic"), items("stalls", 1))

	_, metrics, _ := h.Get("/metrics")
	harness.MustSucceed(t, lacking(string(metrics), "dems_frontend_commands_failed_total 3"))
	harness.MustSucceed(t, lacking(h.Demsctl("incidents"), "bug", "putOrder of TORM0001"))
	h.expectSales()
}

func TestKillDuringTheRebuild(t *testing.T) {
	withOneAndThree(t, func(t *testing.T, size int) {
		h := openHouse(t, size, "DEMSD_LEVEL=5", "SLOW_REBUILD=1")
		h.stream(orderLine("write-panic", "key"))
		for _, id := range h.Nodes {
			h.WaitSaid(id, "the rebuild is slow")
		}
		h.awaitEndOf(cluster.Unreachable) // they give their status, so no service manager would kill them

		h.PowerLoss()
		h.environment = nil
		h.start(h.program)
		h.expectSales()
		if got := h.stream(orderLine("write-panic", "key")); got != "409" {
			t.Error(got)
		}
	})
}

func TestEndlessLoopIsRefused(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"1": 1, "3": 3, "5": 5, "2 of 3": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := openHouse(t, size, "DEMSD_LEVEL=6")
			resume := func() {}
			if name == "2 of 3" {
				resume = h.Suspend(h.Follower())
			}

			before := h.published()
			harness.Eventually(t, bugDeadline, "the order is refused", func() error {
				return lacking(h.stream(orderLine("write-hang", "key")), "409")
			})
			if after := h.published(); after != before {
				t.Errorf("before:\n%s\nafter:\n%s", before, after)
			}

			h.expectSales()
			resume()
			h.WaitEqual(bugDeadline)
			h.ExpectNoAccusations()
		})
	}
}

func TestBugThatReachesTheSavepoint(t *testing.T) {
	t.Parallel()
	h := openHouse(t, 3, "DEMSD_LEVEL=6")
	defer h.expectNobodyEnds()()

	const fallback = "the state is read from the disk"
	h.expect(http.StatusConflict, http.MethodPut, orderPath("write-panic"), items("stalls", 1))
	if h.Logged(h.Nodes, fallback) > 0 {
		t.Error("a sound savepoint was not used")
	}

	h.expect(http.StatusConflict, http.MethodPut, orderPath("in-place"), items("stalls", 1))
	harness.Eventually(t, bugDeadline, "a majority reads its disk", func() error {
		if count := h.Logged(h.Nodes, fallback); count < 2 {
			return fmt.Errorf("%d nodes have", count)
		}
		return nil
	})
	h.expectSales()
}
