//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dems/cluster"
)

// showNodes sets the answer to GET /v1/cluster: a node for each list of JSON fields, all with the same data.
func (p *consoleProxy) showNodes(fields ...string) {
	var nodes []string
	for i, own := range fields {
		const node = `{"id":"n%d","incarnation":2,"suffrage":"voter","applied":40,"digest":"%s",%s}`
		nodes = append(nodes, fmt.Sprintf(node, i+1, cluster.DigestOf([]byte("data")), own))
	}
	status := `{"leader":"n1","nodes":[` + strings.Join(nodes, ",") + `],"notes":["Backups aren't copied."]}`
	p.on("GET /v1/cluster", answerWith(http.StatusOK, "application/json", status))
}

// showIncidents sets the answer to GET /v1/incidents. They are numbered from 1.
func (p *consoleProxy) showIncidents(incidents ...cluster.Incident) {
	for i := range incidents {
		incidents[i].Sequence = uint64(i + 1)
	}
	p.on("GET /v1/incidents", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		from, _ := strconv.Atoi(r.FormValue("from")) // 0 if it is absent
		later := incidents[min(max(from-1, 0), len(incidents)):]
		_ = json.NewEncoder(w).Encode(map[string]any{"incidents": later}) // the browser may have gone
	})
}

// expectOddPattern checks the bar patterns with which the page pictures digests. The node odd must differ from the
// result that the client got, and the other nodes must match that result.
func (w *window) expectOddPattern(odd string) {
	w.t.Helper()
	patterns := evaluate[map[string][]int](w, `Object.fromEntries([...document.querySelectorAll('.bars')].map((bars) =>
	  [bars.parentElement.dataset.key ?? 'client', [...bars.children].map((bar) => +bar.getAttribute('height'))]))`)
	for _, node := range []string{"n1", "n2", "n3"} {
		pattern := patterns[node]
		isBlank := slices.Min(pattern) == slices.Max(pattern)
		if isBlank || slices.Equal(pattern, patterns["client"]) == (node == odd) {
			w.t.Errorf("%s differs; %s has the pattern %v, the client %v", odd, node, pattern, patterns["client"])
		}
	}
}

const healthyFields = `"state":"healthy"`

// testPageProblems checks how the cluster view shows the problems of nodes. Only an unreachable node has "No response".
func testPageProblems(_ *testing.T, p *consoleProxy) {
	p.showNodes(healthyFields, healthyFields, healthyFields+`,"problems":[]`)
	w := p.open(noUser, phoneWidth)
	w.shows("All 3 nodes agree.")
	w.has(0, ".problems")
	w.showsIn("[aria-label=Notes]", "Backups aren't copied.")

	lacksHistory := healthyFields + `,"problems":[{"code":"history_missing","detail":"<b>TOR.log</b> is too short."}]`
	p.showNodes(healthyFields, lacksHistory, healthyFields)
	w.shows("n2 needs attention.")
	w.shows("n2\n<b>TOR.log</b> is too short. history_missing")

	stalls := `"state":"down","problems":[{"code":"no_progress","detail":"It has applied nothing for 12 s."}]`
	p.showNodes(healthyFields, lacksHistory, stalls)
	w.shows("n3\nIt has applied nothing for 12 s. no_progress")
	w.lacks("No response")
	w.hasOnScreen(".problems")
	w.auditView("problems")
	w.resize(desktopWidth, "dark")
	w.auditView("problems")

	p.showNodes(healthyFields, healthyFields, `"state":"down","problems":[{"code":"unreachable","detail":"Silent."}]`)
	w.shows("n3 is unavailable.")
	w.shows("No response")
}

// testPageReplay steps through the replacement of n2 after it is over. Each step must show the wrong digest from the
// incident, although n2 now has the same data as the others.
func testPageReplay(t *testing.T, p *consoleProxy) {
	incident := func(second int, kind cluster.IncidentKind, node cluster.NodeID, incarnation uint64) cluster.Incident {
		at := time.Date(2033, time.May, 14, 12, 0, second, 0, time.UTC)
		return cluster.Incident{Time: at, Kind: kind, Node: node, Incarnation: incarnation, Detail: "leads"}
	}
	first := incident(1, cluster.LeaderChangeIncident, "n2", 1)
	verdict := incident(2, cluster.VerdictIncident, "n2", 1)
	verdict.Index = 31 // any entry before the 40 that showNodes reports as applied
	verdict.Expected = "results " + cluster.DigestOf([]byte("right")).String()
	verdict.Answered = "results " + cluster.DigestOf([]byte("wrong")).String()

	p.showNodes(healthyFields, healthyFields, healthyFields)
	p.showIncidents(first)
	w := p.open(noUser, desktopWidth)
	w.resize(desktopWidth, "light") // this also turns animations off
	w.shows("n2 leads.")
	p.showIncidents(first, verdict,
		incident(3, cluster.ConvictionIncident, "n2", 1), incident(4, cluster.LeaderChangeIncident, "n1", 2),
		incident(5, cluster.RemovalIncident, "n2", 1), incident(6, cluster.ReadditionIncident, "n2", 2))

	for _, step := range []string{"Wrong result", "Outvoted", "Convicted"} {
		w.click(step)
		w.waitUntil(fmt.Sprintf(`document.querySelector('[aria-current=step]').innerText === %q`, step))
		w.expectOddPattern("n2")
	}
	// Read the seconds from each HH:MM:SS.
	seconds := evaluate[[]int](w, `[...document.querySelectorAll('.inc time')].map((at) => +at.innerText.slice(6, 8))`)
	wantNewestFirst := []int{4, 2, 1} // the incidents at 3, 5 and 6 are listed as one with the verdict at 2
	if !slices.Equal(seconds, wantNewestFirst) {
		t.Errorf("the incidents are shown at the seconds %v", seconds)
	}

	w.auditView("replay")
	w.resize(phoneWidth, "light")
	w.auditView("replay")
}

// testPageOperatorActions sends requests that have no idempotency key, so none may be retried.
func testPageOperatorActions(_ *testing.T, p *consoleProxy) {
	p.on("POST", answerHTML(http.StatusGatewayTimeout))
	p.showIncidents()
	w := p.open(noUser, desktopWidth)
	w.shows("responses per second")
	w.shows("None so far.")
	w.click("Replace n2")
	w.click("Go back")
	w.waitUntil(`document.activeElement.innerText === 'Manage node'`)
	w.click("Replace n2")
	w.shows("Healthy nodes until it is back: 1 of 3.") // one node of the fake cluster is always down
	p.expectWrites(0)

	w.click("Wipe and replace n2")
	w.shows("We could not confirm whether that worked.")
	w.has(1, "[data-do=lead][aria-disabled]")
	w.click("Unblock the form")
	p.expectWrites(1)

	p.on("POST", passOn)
	w.click("Make n2 the leader")
	w.has(1, "[data-key=n2] .lead")

	w.runScript(`HTMLAnchorElement.prototype.click = () => {}`) // no file is written
	w.click("Save a backup")
	w.shows("Saved as dems-2033-05-")
	p.on("GET /v1/snapshot", answerHTML(http.StatusOK))
	w.click("Save a backup")
	w.shows("The server returned a web page instead of a response from DEMS.")
}
