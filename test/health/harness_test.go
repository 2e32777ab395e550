// Package health_test checks what operators are told about a whole cluster, in synthetic time. It looks
// only at what they see: the REST interface, metrics, logs and files.
package health_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/node"
	"dems/test/internal/story"
)

// harness is a cluster with the front end fe1.
type harness struct {
	*story.Cluster
	t       *testing.T
	core    *frontend.Core
	handler http.Handler
	metrics map[cluster.NodeID]*prometheus.Registry
	writes  uint32        // so far; each adds one record to Toronto's city log
	shift   time.Duration // added to the time of the commands that write sends
}

// simulate runs body in virtual time, with three nodes that aren't started yet. change adjusts each node's
// configuration, and may be nil.
func simulate(t *testing.T, change func(*node.Config), body func(h *harness)) {
	simulateNodes(t, 3, change, body)
}

func simulateNodes(t *testing.T, nodes int, change func(*node.Config), body func(h *harness)) {
	story.Run(t, func(t *testing.T) {
		h := &harness{t: t, metrics: map[cluster.NodeID]*prometheus.Registry{}}
		h.Cluster = story.New(t, nodes, func(config *node.Config) {
			h.metrics[config.ID] = prometheus.NewRegistry()
			config.Metrics = h.metrics[config.ID]
			config.ShortOf = func() string { return "" } // ignore the real machine's disk and memory
		}, change)
		h.core = h.Core("fe1")
		h.handler = rest.NewHandler(h.core, rest.Config{})
		body(h)
	})
}

// start starts all nodes, sends one write, and waits until they are healthy and n1 leads.
func (h *harness) start() {
	h.t.Helper()
	for _, id := range h.IDs() {
		h.StartNode(id)
	}
	h.awaitStates(allHealthy)
	h.write(1)
	h.must(h.core.Transfer(h.t.Context(), "n1"))
	h.awaitStates(allHealthy)
}

func (h *harness) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// write sends that many writes; see nextWrite.
func (h *harness) write(records int) {
	h.t.Helper()
	for range records {
		_, err := story.Ask(h.core, 10*time.Second, h.nextWrite())
		h.must(err)
	}
}

// nextWrite counts a write, and returns its command. It sets an event's capacity to the write's number, and adds a record
// to Toronto's city log.
func (h *harness) nextWrite() dems.Command {
	by, _ := dems.ParseUserID("TORM0001")
	event, _ := dems.ParseEventID("TORM100530")

	h.writes++
	return dems.Command{
		Op: dems.AddEvent, Time: time.Now().Add(h.shift), By: by, Capacity: h.writes,
		Event: dems.EventKey{Type: dems.Seminar, ID: event},
	}
}

func get(handler http.Handler, path string) (status int, body string) {
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil))
	return response.Code, response.Body.String()
}

const allHealthy = "healthy, healthy, healthy"

// states describes the nodes in order, separated by commas: each one's state, followed by the codes of its problems.
// For example, "healthy, healthy wrong_clock, down unreachable".
func (h *harness) states() string {
	var status struct {
		Nodes []struct {
			State    string
			Problems []struct{ Code string }
		}
	}
	_, body := get(h.handler, "/v1/cluster")
	h.must(json.Unmarshal([]byte(body), &status))

	var states []string
	for _, n := range status.Nodes {
		for _, problem := range n.Problems {
			n.State += " " + problem.Code
		}
		states = append(states, n.State)
	}
	return strings.Join(states, ", ")
}

func (h *harness) awaitStates(want string) {
	h.t.Helper()
	for deadline := time.Now().Add(15 * time.Second); h.states() != want; time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			h.t.Fatalf("the nodes are %q, want %q", h.states(), want)
		}
	}
}

func (h *harness) read(path ...string) string {
	h.t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	h.must(err)
	return string(data)
}

// wantLine checks that a text has a line with all the parts.
func (h *harness) wantLine(text string, parts ...string) {
	h.t.Helper()
	for line := range strings.Lines(text) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			return
		}
	}
	h.t.Errorf("no line with %q in\n%s", parts, text)
}

func (h *harness) wantMetric(id cluster.NodeID, line string) {
	h.t.Helper()
	_, metrics := get(promhttp.HandlerFor(h.metrics[id], promhttp.HandlerOpts{}), "/metrics")
	h.wantLine(metrics, line+"\n")
}

// wantProblemShown checks that a node's problem appears in its log, in its metrics and in /readyz, which must still pass.
func (h *harness) wantProblemShown(id cluster.NodeID, code, detail string) {
	h.t.Helper()
	time.Sleep(6 * time.Second) // a node learns later than a front end that its peers are silent

	_, checks := get(h.handler, "/readyz?verbose")
	h.wantLine(checks, "readyz check passed")
	h.wantLine(checks, fmt.Sprintf("[!]node %s %s: ", id, code), detail)
	if strings.Contains(checks, h.Dir(id)) {
		h.t.Errorf("anybody learns where the data folder is:\n%s", checks)
	}

	h.wantLine(h.Log.Of(string(id)), "level=WARN", "code="+code, detail)
	h.wantMetric(id, fmt.Sprintf("dems_node_problem{code=%q} 1", code))
}
