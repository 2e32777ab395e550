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

func (h *harness) wantAlarm(want bool, when string) {
	h.t.Helper()
	if status, _ := get(h.handler, "/healthz/all"); (status != http.StatusOK) != want {
		_, problems := get(h.handler, "/v1/cluster")
		h.t.Fatalf("%s, /healthz/all returns %d, and the status is %s", when, status, problems)
	}
}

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
					h.wantAlarm(false, fmt.Sprint("before restart ", restarts))
					h.restartFrontEnd()
				}
				time.Sleep(time.Second)
				h.wantAlarm(true, "after eleven restarts")
				_, status := get(h.handler, "/v1/cluster")
				h.wantLine(status, `"crash_loop"`, "minutes: fe1.")
				_, sentence := get(h.handler, "/v1/trouble")
				h.wantLine(sentence, "that a server keeps restarting.")

				h.restartFrontEnd()
				h.wantAlarm(true, "at the first poll of a new process")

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
				h.wantAlarm(true, "after the nodes have restarted, too")

				for range 24 {
					time.Sleep(5 * time.Second)
					get(h.handler, "/healthz/all")
				}
				h.wantAlarm(false, "two minutes after the last restart")
			})
		})
	}
}
