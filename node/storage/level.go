package storage

import (
	"cmp"
	"encoding/json/v2"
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
)

// topologyFile stores the newest topology that the node knows, from feature level 2. A node needs it to reach its peers
// before it has replayed its log. Empty leaves the file in place.
const topologyFile = "topology.json"

// marking keeps the marker (node.json) of an open data directory up to date. It is safe for concurrent use.
type marking struct {
	dir      string
	deletion *Deletion

	mu     sync.Mutex
	marker Marker
}

// update applies change to the marker, and writes node.json if the result is different.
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

// unlessDeleted calls write, unless the Raft log was deleted. In that case the directory may be gone, or may hold other
// data by now. It also ignores an error that coincides with a deletion, because the error would stop a node whose
// memory may hold the last copy of the data.
func (m *marking) unlessDeleted(write func() error) (isWritten bool, err error) {
	if m.deletion.Check() {
		return false, nil
	}
	if err = write(); err != nil && m.deletion.Check() {
		return false, nil
	}
	return err == nil, err
}

// raise increases the format number in node.json to level; that number is the highest feature level of any data in the
// directory. It must be called before any data of that feature level is stored. An older binary then reports an
// unsupported format, instead of mistaking the data for damage.
func (m *marking) raise(level cluster.Level) error {
	// A level above MaxLevel isn't recorded, because this binary would then reject its own directory.
	if level <= markerFormat || level > cluster.MaxLevel {
		return nil
	}
	return m.update(func(marker *Marker) { marker.Format = max(marker.Format, int(level)) })
}

// snapshotHead is an io.Writer that keeps the first bytes of a snapshot, which contain its feature level.
type snapshotHead []byte

func (h *snapshotHead) Write(data []byte) (int, error) {
	*h = append(*h, data[:min(len(data), fsm.SnapshotHeadBytes-len(*h))]...)
	return len(data), nil
}

func (h *snapshotHead) level() cluster.Level { return fsm.LevelOfSnapshot(*h) }

// WishLevel records in node.json the feature level that this node requests for the cluster that it is bootstrapping.
func (f *Folder) WishLevel(level cluster.Level) error {
	return f.marking.update(func(marker *Marker) { marker.FoundingLevel = level })
}

// FoundingLevel returns the feature level at which this node wants to bootstrap ("found") the cluster, as WishLevel has
// recorded it now or before a restart.
func (f *Folder) FoundingLevel() cluster.Level {
	f.marking.mu.Lock()
	defer f.marking.mu.Unlock()
	return f.marking.marker.FoundingLevel
}

// KeepTopology writes topology to topology.json. Calls must not overlap.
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

// Enter assigns an empty data directory to a running cluster, by storing the cluster's feature level, initial cities
// and topology. The directory must be opened again afterwards.
//
// added is true for a node that an operator has added, which also stores backup, the cluster's backup ID. It is false
// for a member that has lost its data and is about to be replaced.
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

// readTopology returns the topology in topology.json, or the zero Topology if there is none. marked says whether dir
// has a node.json. If it doesn't, topology.json is left over from earlier data, and is deleted.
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
	// The node sends the topology to other servers, so it must also be valid in the network encoding.
	if err == nil {
		encoded := cluster.Append(nil, &topology, cluster.TopologyFields)
		_, err = cluster.Decode(encoded, "topology", cluster.TopologyFields)
	}
	if err != nil {
		return topology, fmt.Errorf("%s is damaged (%w): delete it, and start the node with the current "+
			"members in --peers", path, err)
	}
	return topology, nil
}
