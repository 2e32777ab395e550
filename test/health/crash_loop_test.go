package health_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"dems/frontend/rest"
)

// restartFrontEnd replaces the only front end by a new one, whose alarm remembers nothing.
func (h *harness) restartFrontEnd() {
	h.core = h.RestartCore("fe1")
	h.handler = rest.NewHandler(h.core, rest.Config{})
}

// These are the values for the first argument of wantAlarm.
const raised, notRaised = true, false

// wantAlarm checks whether /healthz/all fails. when describes the moment, for the failure message.
func (h *harness) wantAlarm(want bool, when string) {
	h.t.Helper()
	if status, _ := get(h.handler, "/healthz/all"); (status != http.StatusOK) != want {
		_, problems := get(h.handler, "/v1/cluster")
		h.t.Fatalf("%s, /healthz/all returns %d, and the status is %s", when, status, problems)
	}
}

// A front end that keeps crashing can't count its own restarts, so the nodes do. They report crash_loop after more than
// ten restarts over at least five minutes, until a minute has passed without one.
func TestCrashLoopOfTheOnlyFrontEnd(t *testing.T) {
	const period = 28 * time.Second // so that the eleventh restart is also the first after five minutes
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			simulateNodes(t, nodes, nil, func(h *harness) {
				for _, id := range h.IDs() {
					h.StartNode(id)
				}
				for restarts := 1; restarts <= 11; restarts++ {
					time.Sleep(period)
					h.wantAlarm(notRaised, fmt.Sprint("before restart ", restarts))
					h.restartFrontEnd()
				}
				time.Sleep(time.Second)
				h.wantAlarm(raised, "after eleven restarts")
				_, status := get(h.handler, "/v1/cluster")
				h.wantLine(status, `"crash_loop"`, "minutes: fe1.") // the message ends with the affected front ends
				_, sentence := get(h.handler, "/v1/trouble")
				h.wantLine(sentence, "that a server keeps restarting.")

				h.restartFrontEnd()
				h.wantAlarm(raised, "at the first poll of a new process")

				// The report of n1 alone counts only if n1 is the whole cluster.
				for _, id := range h.IDs()[1:] {
					h.StopNode(id)
				}
				if _, status := get(h.handler, "/v1/cluster"); strings.Contains(status, "crash_loop") != (nodes == 1) {
					t.Errorf("only n1 reports the loop, and the status is %s", status)
				}

				h.StopNode("n1") // as if whole servers had crashed
				for _, id := range h.IDs() {
					h.StartNode(id)
				}
				h.restartFrontEnd()
				time.Sleep(10 * time.Second)
				h.wantAlarm(raised, "after the nodes have restarted, too")

				for range 24 { // poll for two minutes, as a monitor would
					time.Sleep(5 * time.Second)
					get(h.handler, "/healthz/all")
				}
				h.wantAlarm(notRaised, "two minutes after the last restart")
			})
		})
	}
}
