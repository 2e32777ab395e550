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

func snapshotEvery20Entries(config *node.Config) {
	config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = 200*time.Millisecond, 20, 2
}

// snapshotDamage is damage to one file of a Raft snapshot. The zero value deletes the snapshot's whole directory.
type snapshotDamage struct {
	file   string
	change func([]byte) []byte // nil: the file is deleted
}

func replaceInMeta(from, to string) snapshotDamage {
	return snapshotDamage{election.SnapshotMetaFile, func(data []byte) []byte {
		return bytes.Replace(data, []byte(from), []byte(to), 1)
	}}
}

var snapshotDamages = map[string]snapshotDamage{
	"a byte of the state": {election.SnapshotStateFile, func(data []byte) []byte {
		data[len(data)/2] ^= 1
		return data
	}},
	"no folder":      {},
	"no JSON":        replaceInMeta("{", "z"),
	"a higher index": replaceInMeta(`"Index":`, `"Index":9`), // puts a digit in front of the number
	"another size":   replaceInMeta(`"Size":`, `"Size":1`),
}

// damageSnapshot has n1 take a snapshot, and damages it.
func (h *harness) damageSnapshot(damage snapshotDamage) {
	h.write(30)                 // more than the 20 entries for a snapshot
	time.Sleep(4 * time.Second) // the node takes it, and discards the older log
	all, _, err := election.ListSnapshots(h.Dir("n1"))
	h.must(err)

	path := filepath.Join(h.Dir("n1"), election.SnapshotFolder, all[0].ID, damage.file) // the newest
	if damage.change == nil {
		h.must(os.RemoveAll(path))
		return
	}
	h.must(os.WriteFile(path, damage.change([]byte(h.read(path))), 0o600))
}

func TestFollowerCatchesUpDespiteARottenSnapshot(t *testing.T) {
	for name, damage := range snapshotDamages {
		t.Run(name, func(t *testing.T) {
			simulate(t, snapshotEvery20Entries, func(h *harness) {
				h.start()
				h.StopNode("n3")
				h.damageSnapshot(damage)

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
	for name, damage := range snapshotDamages {
		t.Run(name, func(t *testing.T) {
			simulateNodes(t, 1, snapshotEvery20Entries, func(h *harness) {
				h.StartNode("n1")
				h.awaitStates("healthy")
				h.damageSnapshot(damage)
				applied := h.Status("n1").Applied

				time.Sleep(11 * time.Second) // a node verifies its newest snapshot every 10 s
				h.KillNode("n1")
				h.StartNode("n1")
				h.WaitApplied("n1", applied)
				h.write(1)
			})
		})
	}
}
