package health_test

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/test/internal/story"
)

// adviceFor returns the detail of the problem data_deleted of the node id, or "".
func (h *harness) adviceFor(id cluster.NodeID) string {
	var status struct {
		Nodes []struct {
			ID       cluster.NodeID
			Problems []cluster.Problem
		}
	}
	_, body := get(h.handler, "/v1/cluster")
	h.must(json.Unmarshal([]byte(body), &status))

	for _, n := range status.Nodes {
		for _, problem := range n.Problems {
			if n.ID == id && problem.Code == cluster.DataDeleted {
				return problem.Detail
			}
		}
	}
	return ""
}

func (h *harness) wantNoWrite() {
	h.t.Helper()
	by, _ := dems.ParseUserID("TORM0001")
	event, _ := dems.ParseEventID("TORM110530")
	_, err := story.Ask(h.core, 3*time.Second, dems.Command{
		Op: dems.AddEvent, Time: time.Now(), By: by, Capacity: 1, Event: dems.EventKey{Type: dems.Seminar, ID: event},
	})
	if err == nil {
		h.t.Error("a write was acknowledged")
	}
}

func (h *harness) wantIncarnations(want ...uint64) {
	h.t.Helper()
	for i, id := range h.IDs() {
		if got := h.Status(id).Incarnation; got != want[i] {
			h.t.Errorf("%s runs as incarnation %d, want %d", id, got, want[i])
		}
	}
}

func TestNothingIsAcknowledgedOrEmptiedWithoutAnIntactMajority(t *testing.T) {
	for name, deleted := range map[string][]cluster.NodeID{
		"both followers": {"n2", "n3"}, "the leader and a follower": {"n1", "n2"}, "all": {"n1", "n2", "n3"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(h *harness) {
				h.start()
				for _, id := range deleted {
					h.must(os.RemoveAll(h.Dir(id)))
				}

				h.wantNoWrite() // the first one, before any node has looked at its files
				time.Sleep(20 * time.Second)
				h.wantNoWrite()
				if err := h.core.Replace(h.t.Context(), "n2"); err == nil {
					t.Error("an operator can replace a node")
				}

				h.wantIncarnations(1, 1, 1)
				for _, id := range deleted {
					if advice := h.adviceFor(id); !strings.HasPrefix(advice, "Do not restart") {
						t.Errorf("the advice for %s is %q", id, advice)
					}
				}
				h.must(h.core.Backup(h.t.Context(), func(frontend.Backup) (io.Writer, error) { return io.Discard, nil }))
			})
		})
	}
}

func TestNodeWithADeletedLogWaitsForAnIntactMajority(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		h.StopNode("n3")
		h.must(os.Remove(filepath.Join(h.Dir("n2"), "raft.db")))
		h.wantNoWrite()

		time.Sleep(20 * time.Second)
		if advice := h.adviceFor("n2"); !strings.HasPrefix(advice, "Do not restart") || h.Status("n2").Incarnation != 1 {
			t.Errorf("n2 runs as incarnation %d, with the advice %q", h.Status("n2").Incarnation, advice)
		}

		h.StartNode("n3")
		time.Sleep(6 * time.Second)
		h.write(1)
		if advice := h.adviceFor("n2"); advice == "" || strings.HasPrefix(advice, "Do not restart") {
			t.Errorf("with an intact majority, the advice is %q", advice)
		}

		time.Sleep(10 * time.Second)
		h.awaitStates(allHealthy)
		h.wantIncarnations(1, 2, 1)
	})
}

func TestNodeFindsOutThatItCouldNotStartAgain(t *testing.T) {
	simulateNodes(t, 1, nil, func(h *harness) {
		h.StartNode("n1")
		h.awaitStates("healthy")

		path := filepath.Join(h.Dir("n1"), "node.json")
		h.write(1)
		h.must(os.Rename(path, path+".moved"))
		time.Sleep(time.Minute)
		h.wantShown("n1", "cannot_restart", "node.json")
		h.write(1)

		h.must(os.Rename(path+".moved", path))
		h.awaitStates("healthy")
	})
}
