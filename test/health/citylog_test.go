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
	"dems/node/offline"
	"dems/test/testcluster"
)

func (h *harness) cityLog(id cluster.NodeID) string {
	return filepath.Join(h.Dir(id), "logs", "TOR.log")
}

func frequentSnapshots(config *node.Config) {
	config.SnapshotInterval, config.SnapshotThreshold = 200*time.Millisecond, 2
}

// level1Writes is the number of writes in the data of level1Data.
const level1Writes = 10

// level1Data returns the cluster's data at level 1. A Raft snapshot covers its writes, so a restart can't rebuild their
// records from the Raft log.
func (h *harness) level1Data() *testcluster.OldData {
	old := h.OldData(cluster.Level1)
	for range level1Writes {
		old.Do(h.nextWrite())
	}
	old.Compact()
	return old
}

// startFromLevel1 starts the nodes on level1Data, and returns the records that Toronto's city log has from that level.
func (h *harness) startFromLevel1() (records string) {
	old := h.level1Data()
	old.Write()
	h.start()
	time.Sleep(time.Second)
	return string(old.CityLog(toronto))
}

// wantLevel1Records checks that every node has and serves records as Toronto's log of level 1, and has complete city
// logs.
func (h *harness) wantLevel1Records(records string) {
	h.t.Helper()
	h.wantCompleteCityLogs()
	for _, id := range h.IDs() {
		served, err := testcluster.CityLog(h.t.Context(), h.Node(id), toronto)
		if stored := h.read(h.level1File(id)); err != nil || string(served) != records || stored != records {
			h.t.Errorf("%s stores %q, and serves %q, %v", id, stored, served, err)
		}
	}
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

// The remaining tests are about the city logs of level 1, which cannot be rendered from the history.

func TestCityLogIsRepairedFromAPeer(t *testing.T) {
	simulate(t, frequentSnapshots, func(h *harness) {
		old := h.level1Data()
		old.Write()
		records := string(old.CityLog(toronto))
		h.must(os.Truncate(h.cityLog("n3"), 100)) // before the raise
		h.start()
		h.wantLevel1Records(records)

		h.must(os.Truncate(h.level1File("n1"), 0))
		h.write(3)
		h.wantLevel1Records(records)
		h.wantLine(h.Log.Of("n1"), "level=ERROR", h.level1File("n1"), "truncated")

		h.StopNode("n2")
		h.must(os.Remove(h.level1File("n2")))
		h.StartNode("n2")
		h.wantLevel1Records(records)
		h.wantLine(h.Log.Of("n2"), "level=ERROR", h.level1File("n2"), "deleted")
	})
}

func TestCityLogRotatedOnAllRunningNodesComesBack(t *testing.T) {
	simulate(t, frequentSnapshots, func(h *harness) {
		records := h.startFromLevel1()
		for _, id := range h.IDs() {
			path := h.level1File(id)
			h.must(errors.Join(os.Rename(path, path+".1"), os.WriteFile(path, nil, 0o600)))
		}
		h.write(3)
		h.wantLevel1Records(records)
	})
}

// The logs are copied and then truncated, as by logrotate's copytruncate. A restart doesn't help. Putting the copy back
// on one node does, as docs/operating/monitoring.md advises.
func TestCityLogTruncatedOnAllNodes(t *testing.T) {
	const lost = "healthy history_lost"
	simulate(t, frequentSnapshots, func(h *harness) {
		copied := h.startFromLevel1()
		for _, id := range h.IDs() {
			h.must(os.Truncate(h.level1File(id), 0))
		}

		h.write(5)
		h.awaitStates(lost + ", " + lost + ", " + lost)
		h.wantProblemShown("n1", "history_lost", "history/level1/TOR.log")
		// A backup must still succeed, without the lost records.
		if status, body := get(h.handler, "/v1/snapshot"); status != http.StatusOK || strings.Contains(body, copied) {
			h.t.Errorf("no backup without the lost log: %d", status)
		}
		if status, body := get(h.handler, "/v1/logs/TOR"); status != http.StatusOK || strings.Count(body, "\n") != int(h.writes)-level1Writes {
			h.t.Errorf("the log without the lost records: %d %q", status, body)
		}

		for _, id := range h.IDs() {
			h.StopNode(id)
		}
		for _, id := range h.IDs() {
			h.StartNode(id)
		}
		h.write(5)
		h.awaitStates(lost + ", " + lost + ", " + lost)

		h.StopNode("n2")
		h.must(os.WriteFile(h.level1File("n2"), []byte(copied), 0o600))
		h.StartNode("n2")
		h.write(1)
		h.wantLevel1Records(copied)
	})
}

func TestCityLogComesBackFromABackup(t *testing.T) {
	simulate(t, frequentSnapshots, func(h *harness) {
		records := h.startFromLevel1()
		_, backup := get(h.handler, "/v1/snapshot")
		for _, id := range h.IDs() {
			h.must(os.Truncate(h.level1File(id), 0))
		}
		h.write(5)

		scratch := h.t.TempDir()
		_, err := offline.Restore(h.t.Context(), strings.NewReader(backup), nil, scratch)
		h.must(err)
		h.StopNode("n2")
		h.must(os.Rename(filepath.Join(scratch, "history", "level1", "TOR.log"), h.level1File("n2")))
		h.StartNode("n2")
		h.wantLevel1Records(records)
	})
}
