package health_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
)

func (h *harness) cityLog(id cluster.NodeID) string {
	return filepath.Join(h.Dir(id), "logs", "TOR.log")
}

func frequentSnapshots(config *node.Config) {
	config.SnapshotInterval, config.SnapshotThreshold = 200*time.Millisecond, 2
}

// atLevel1 is for the city logs of level 1, which are replicated data.
func atLevel1(config *node.Config) {
	frequentSnapshots(config)
	config.Level = cluster.Level1
}

// startWithSnapshots starts the nodes, and waits until Raft snapshots cover their first 11 writes. A restart therefore
// can't rebuild those records from the Raft log.
func (h *harness) startWithSnapshots() {
	h.start()
	h.write(10)
	time.Sleep(time.Second)
}

// wantCompleteCityLogs checks that every node's file has every record, and that a backup succeeds.
func (h *harness) wantCompleteCityLogs() {
	h.t.Helper()
	time.Sleep(2100 * time.Millisecond) // nodes inspect their city logs once a second; wait for two rounds
	h.awaitStates(allHealthy)

	for _, id := range h.IDs() {
		log := h.read(h.cityLog(id))
		if strings.Count(log, "\n") != int(h.writes) || log != h.read(h.cityLog("n1")) {
			h.t.Fatalf("after %d writes %s has\n%s", h.writes, id, log)
		}
	}
	if status, body := get(h.handler, "/v1/snapshot"); status != http.StatusOK {
		h.t.Errorf("no backup: %s", body)
	}
}

func TestCityLogIsRepairedFromAPeer(t *testing.T) {
	simulate(t, atLevel1, func(h *harness) {
		h.startWithSnapshots()
		h.must(os.Truncate(h.cityLog("n1"), 0))
		h.write(3)
		h.wantCompleteCityLogs()
		h.wantLine(h.Log.Of("n1"), "level=ERROR", h.cityLog("n1"), "truncated")

		h.StopNode("n2")
		h.must(os.Remove(h.cityLog("n2")))
		h.StartNode("n2")
		h.wantCompleteCityLogs()
		h.wantLine(h.Log.Of("n2"), "level=ERROR", h.cityLog("n2"), "deleted")
	})
}

func TestCityLogRotatedOnAllRunningNodesComesBack(t *testing.T) {
	simulate(t, atLevel1, func(h *harness) {
		h.startWithSnapshots()
		for _, id := range h.IDs() {
			path := h.cityLog(id)
			h.must(errors.Join(os.Rename(path, path+".1"), os.WriteFile(path, nil, 0o600)))
		}
		h.write(3)
		h.wantCompleteCityLogs()
	})
}

// The logs are copied and then truncated, as by logrotate's copytruncate. A restart doesn't help. Putting the copy back
// on one node does, as docs/operating/monitoring.md advises.
func TestCityLogTruncatedOnAllNodes(t *testing.T) {
	const lacking = "healthy history_missing snapshots_failing"
	simulate(t, atLevel1, func(h *harness) {
		h.startWithSnapshots()
		copied := h.read(h.cityLog("n2"))
		h.write(1) // between copying and truncating
		for _, id := range h.IDs() {
			h.must(os.Truncate(h.cityLog(id), 0))
		}

		h.write(5)
		h.awaitStates(lacking + ", " + lacking + ", " + lacking)
		h.wantProblemShown("n1", "history_missing", "logs/TOR.log")
		h.wantProblemShown("n2", "snapshots_failing", "snapshot")
		// A backup must still succeed, without the lost records.
		if status, body := get(h.handler, "/v1/snapshot"); status != http.StatusOK || strings.Contains(body, copied) {
			h.t.Errorf("no backup without the lost log: %d", status)
		}
		if status, body := get(h.handler, "/v1/logs/TOR"); status != http.StatusServiceUnavailable {
			h.t.Errorf("a lost log is served: %d %q", status, body)
		}

		for _, id := range h.IDs() {
			h.StopNode(id)
		}
		for _, id := range h.IDs() {
			h.StartNode(id)
		}
		h.write(5)
		h.awaitStates(lacking + ", " + lacking + ", " + lacking)

		h.StopNode("n2")
		h.must(os.WriteFile(h.cityLog("n2"), []byte(copied), 0o600))
		h.StartNode("n2")
		h.write(1)
		h.wantCompleteCityLogs()
	})
}

func TestCityLogComesBackFromABackup(t *testing.T) {
	simulate(t, atLevel1, func(h *harness) {
		h.startWithSnapshots()
		_, backup := get(h.handler, "/v1/snapshot")
		for _, id := range h.IDs() {
			h.must(os.Truncate(h.cityLog(id), 0))
		}
		h.write(5)

		scratch := h.t.TempDir()
		_, err := node.Restore(h.t.Context(), strings.NewReader(backup), nil, scratch)
		h.must(err)
		h.StopNode("n2")
		h.must(os.Rename(filepath.Join(scratch, "logs", "TOR.log"), h.cityLog("n2")))
		h.StartNode("n2")
		h.wantCompleteCityLogs()
	})
}
