package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/node/internal/seal"

	"github.com/go-json-experiment/json"
)

// topologyFile has the newest topology that the node knows, from level 2 on. A node needs it to
// reach its peers before it has applied its log again. It stays when the folder is emptied.
const topologyFile = "topology.json"

// marking keeps node.json of an open folder up to date. It is safe for concurrent use.
type marking struct {
	dir      string
	deletion *Deletion

	mu     sync.Mutex
	marker Marker
}

func (m *marking) update(change func(*Marker)) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	next := m.marker
	change(&next)
	if next == m.marker {
		return nil
	}
	isWritten, err := m.unlessDeleted(func() error { return writeMarker(m.dir, next) })
	if isWritten {
		m.marker = next
	}
	return err
}

// unlessDeleted calls write, unless the Raft log was deleted. The folder may be gone or belong to other data then, and
// a failed write would stop a node that has the last copy in its memory.
func (m *marking) unlessDeleted(write func() error) (isWritten bool, err error) {
	if m.deletion.Check() {
		return false, nil
	}
	if err = write(); err != nil && m.deletion.Check() {
		return false, nil
	}
	return err == nil, err
}

// raise marks the folder before it gets data of a level. An older program then names the format,
// and does not take the data for damage.
func (m *marking) raise(level cluster.Level) error {
	if level <= markerFormat || level > cluster.MaxLevel { // the node keeps nothing that it cannot read
		return nil
	}
	return m.update(func(marker *Marker) { marker.Format = max(marker.Format, int(level)) })
}

// snapshotHead is a writer that keeps the first bytes of a snapshot, which name its level.
type snapshotHead []byte

func (h *snapshotHead) Write(data []byte) (int, error) {
	*h = append(*h, data[:min(len(data), fsm.SnapshotHeadBytes-len(*h))]...)
	return len(data), nil
}

func (h *snapshotHead) level() cluster.Level { return fsm.LevelOfSnapshot(*h) }

// WishLevel records the level at which the cluster that this node founds is to begin.
func (f *Folder) WishLevel(level cluster.Level) error {
	return f.marking.update(func(marker *Marker) { marker.FoundingLevel = level })
}

// FoundingLevel returns what WishLevel has recorded, now or before a restart.
func (f *Folder) FoundingLevel() cluster.Level {
	f.marking.mu.Lock()
	defer f.marking.mu.Unlock()
	return f.marking.marker.FoundingLevel
}

// KeepTopology stores a topology. Calls must not overlap.
func (f *Folder) KeepTopology(topology *cluster.Topology) error {
	if err := f.marking.raise(topology.Level); err != nil {
		return err
	}
	_, err := f.marking.unlessDeleted(func() error { return writeTopology(f.marking.dir, topology) })
	return err
}

func writeTopology(dir string, topology *cluster.Topology) error {
	return replaceFile(dir, topologyFile, seal.Add(encodeJSON(topology)))
}

// Enter gives an empty folder to a running cluster: to a node that an operator has added, or else
// to one that is about to be replaced. The folder has to be opened again afterwards.
func (f *Folder) Enter(topology *cluster.Topology, backup cluster.BackupID, added bool) error {
	if !f.Fresh() || f.isFreshlyRestored() {
		return fmt.Errorf("data directory %s is not empty: a node must join a running cluster with an empty one",
			f.marking.dir)
	}

	err := f.marking.update(func(marker *Marker) {
		marker.Format, marker.Cities = int(topology.Level), topology.FirstCities
		if added {
			marker.Backup, marker.Added = backup, true
		}
	})
	if err != nil {
		return err
	}
	return f.KeepTopology(topology)
}

// readTopology returns the stored topology, or the zero one. In a folder without node.json, the
// file is a leftover and is deleted.
func readTopology(dir string, marked bool) (topology cluster.Topology, err error) {
	path := filepath.Join(dir, topologyFile)
	if !marked {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return topology, err
		}
	}

	data, err := readFile(dir, topologyFile)
	if data == nil {
		return topology, err
	}

	err = cmp.Or(json.Unmarshal(data, &topology), seal.Check(data))
	if err == nil && (!feature.Has(topology.Level, feature.Topology) || !topology.HasID() || len(topology.Sites) == 0) {
		err = errors.New("it lacks the level, the cluster or the nodes")
	}
	if err == nil { // the node sends it to others
		encoded := cluster.Append(nil, &topology, cluster.TopologyFields)
		_, err = cluster.Decode(encoded, "topology", cluster.TopologyFields)
	}
	if err != nil {
		return topology, fmt.Errorf("%s is damaged (%w): delete it, and start the node with the current "+
			"members in --peers", path, err)
	}
	return topology, nil
}
