package health_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dems/node"
	"dems/node/election"
)

func shortLogs(config *node.Config) {
	config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = 200*time.Millisecond, 20, 2
}

// rot is damage to one file of a snapshot.
type rot struct {
	file   string
	change func([]byte) []byte // nil: the file is deleted
}

func rottenMeta(from, to string) rot {
	return rot{election.SnapshotMetaFile, func(data []byte) []byte {
		return bytes.Replace(data, []byte(from), []byte(to), 1)
	}}
}

var rots = map[string]rot{
	"a byte of the state": {election.SnapshotStateFile, func(data []byte) []byte {
		data[len(data)/2] ^= 1
		return data
	}},
	"no folder":      {},
	"no JSON":        rottenMeta("{", "z"),
	"a higher index": rottenMeta(`"Index":`, `"Index":9`),
	"another size":   rottenMeta(`"Size":`, `"Size":1`),
}

// rotSnapshot has n1 take a snapshot, and damages it.
func (h *harness) rotSnapshot(r rot) {
	h.write(30)
	time.Sleep(4 * time.Second)
	all, _, err := election.ListSnapshots(h.Dir("n1"))
	h.must(err)

	path := filepath.Join(h.Dir("n1"), election.SnapshotFolder, all[0].ID, r.file)
	if r.change == nil {
		h.must(os.RemoveAll(path))
		return
	}
	h.must(os.WriteFile(path, r.change([]byte(h.read(path))), 0o600))
}

func TestFollowerCatchesUpDespiteARottenSnapshot(t *testing.T) {
	for name, r := range rots {
		t.Run(name, func(t *testing.T) {
			simulate(t, shortLogs, func(h *harness) {
				h.start()
				h.StopNode("n3")
				h.rotSnapshot(r)

				h.StartNode("n3")
				h.awaitStates(allHealthy)
				h.write(1)
				h.WaitEqual()
				h.wantLine(h.Log.Of("n1"), "level=WARN", "snapshot cannot be read")
			})
		})
	}
}

func TestSingleNodeReplacesARottenSnapshot(t *testing.T) {
	for name, r := range rots {
		t.Run(name, func(t *testing.T) {
			simulateNodes(t, 1, shortLogs, func(h *harness) {
				h.StartNode("n1")
				h.awaitStates("healthy")
				h.rotSnapshot(r)
				applied := h.Status("n1").Applied

				time.Sleep(11 * time.Second)
				h.KillNode("n1")
				h.StartNode("n1")
				h.WaitApplied("n1", applied)
				h.write(1)
			})
		})
	}
}
