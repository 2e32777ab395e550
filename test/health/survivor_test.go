package health_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/frontend/rest"
)

func TestSurvivorAmongEmptyNodes(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		for _, id := range h.IDs() {
			h.KillNode(id)
			h.wantNone(h.Log.Of(string(id)), "survivor")
		}

		h.must(os.RemoveAll(h.Dir("n2")))
		h.must(os.RemoveAll(h.Dir("n3")))
		h.wantSurvivor()
	})
}

func TestSurvivorWithDataOfLevel1(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.OldData(cluster.Level1).Write("n1")
		h.wantSurvivor()
	})
}

// wantSurvivor starts the nodes, of which only n1 has data. n1 must report survivor: it has the only copy, which the
// operator has to recover.
func (h *harness) wantSurvivor() {
	for _, id := range h.IDs() {
		h.StartNode(id)
	}

	for range 2 { // a front end that knew the cluster, then a new one
		time.Sleep(6 * time.Second) // longer than the grace periods after a start
		h.awaitStates("down survivor no_leader, down waiting, down waiting")

		_, checks := get(h.handler, "/readyz?verbose")
		h.wantLine(checks, "[!]node n1 survivor: It holds data", "n2, n3", "Keep its data directory", "demsd recover")
		// /readyz must not show an empty cluster, blame the flag --nodes, or claim that writes work.
		h.wantNone(checks, "0 of 0", "--nodes", "[+]writes")
		h.handler = rest.NewHandler(h.RestartCore("fe1"), rest.Config{})
	}

	log := h.Log.Of("n1")
	h.wantLine(log, "level=WARN", "code=survivor", "demsd recover")
	h.wantLine(log, "component=raft", `error="the peer rejects Raft messages`)
	h.wantNone(log, "with error code 1") // QUIC's raw form of that error
	h.wantMetric("n1", `dems_node_problem{code="survivor"} 1`)
}

func TestFounderThatNeverStartedIsCounted(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.StartNode("n1")
		h.StartNode("n2")
		h.awaitStates("down waiting, down waiting, down unreachable")

		_, checks := get(h.handler, "/readyz?verbose")
		h.wantLine(checks, "[!]nodes: 1 of 3 have never responded")
		h.wantNone(checks, h.Address("n3")) // /readyz is public, so it shows no addresses
	})
}

// wantNone checks that a text has none of the parts.
func (h *harness) wantNone(text string, parts ...string) {
	h.t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			h.t.Errorf("%q in\n%s", part, text)
		}
	}
}
