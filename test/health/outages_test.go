package health_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/frontend/rest"
	"dems/test/internal/story"
	"dems/test/testcluster"
)

// bookAs books the event of harness.write for a new customer, and returns the status.
func (h *harness) bookAs(customer int) int {
	id := fmt.Sprintf("TORC%04d", customer)
	request := httptest.NewRequest(http.MethodPost, "http://localhost/v1/customers/"+id+"/bookings",
		strings.NewReader(`{"eventType":"seminar","eventID":"TORM100530"}`))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Dems-User", id)

	response := httptest.NewRecorder()
	h.handler.ServeHTTP(response, request)
	return response.Code
}

// A single server may be down for five minutes without an alarm, to allow for a reboot. But three outages of at least
// 15 s that total over six minutes are reported as repeated_outages. Here they last 200, 200 and 30 s.
func TestSingleServerThatIsDownMostOfTheTime(t *testing.T) {
	simulateNodes(t, 1, nil, func(h *harness) {
		h.StartNode("n1")
		h.write(1)
		go h.handler.(*rest.Handler).Watch(h.t.Context()) // runs the alarm's timers

		customer := 0
		// sellFor keeps booking for the given time, checks that there is no alarm, and counts the server errors.
		sellFor := func(length time.Duration) (failed int) {
			for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(2 * time.Second) {
				customer++
				if h.bookAs(customer) >= http.StatusInternalServerError {
					failed++
				}
				h.wantAlarm(notRaised, fmt.Sprint("after customer ", customer))
			}
			return failed
		}
		for range 2 {
			h.KillNode("n1")
			if failed := sellFor(200 * time.Second); failed < 10 { // only confirms that there was an outage
				t.Fatalf("only %d bookings have failed", failed)
			}
			h.StartNode("n1")
			sellFor(80 * time.Second)
		}

		h.KillNode("n1")
		time.Sleep(30 * time.Second)
		h.wantAlarm(raised, "in the third outage")
		_, status := get(h.handler, "/v1/cluster")
		h.wantLine(status, `"repeated_outages"`, "node/n1")
	})
}

// A permanent front end is expected to run at all times. The cluster status must still list it as unreachable after
// every other server has restarted.
func TestDeadFrontEndOutlastsRebootsOfAllServers(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		permanent := func() cluster.Bulletin { return cluster.Bulletin{IsPermanent: true} }
		h := &harness{t: t, Cluster: &story.Cluster{Cluster: testcluster.New(t, testcluster.Config{Bulletin: permanent})}}
		for _, id := range h.IDs() {
			h.StartNode(id)
		}
		h.Core("fe2")
		h.Core("fe1")
		time.Sleep(10 * time.Second) // both front ends report to the nodes

		h.StopCore("fe2")
		for _, id := range h.IDs() {
			h.KillNode(id)
			h.StartNode(id)
			time.Sleep(5 * time.Second) // the node rejoins
		}
		core := h.RestartCore("fe1")
		time.Sleep(10 * time.Second) // fe2 has now been silent for well over the limit of 15 s

		_, status := get(rest.NewHandler(core, rest.Config{}), "/v1/cluster")
		h.wantLine(status, `{"id":"fe2","problems":[{"code":"unreachable"`)
	})
}
