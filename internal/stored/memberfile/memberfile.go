// Package memberfile reads and writes a server's record that its cluster exists, and of who the members are. The file
// lies outside the data folder, so it outlasts the loss of that. The package starts no goroutine.
package memberfile

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems/cluster"
	"dems/internal/stored/durable"
)

// Record is the content of the file.
type Record struct {
	Exists  bool                      `json:"-"`
	Node    cluster.NodeID            `json:"node"` // of this server
	Cluster cluster.ID                `json:"cluster,omitzero"`
	Index   uint64                    `json:"index,omitzero"` // of the topology
	Members map[cluster.NodeID]string `json:"members"`        // the nodes that have joined, with their addresses
}

// Of returns the record of the node self, which knows topology.
func Of(self cluster.NodeID, topology *cluster.Topology) Record {
	record := Record{
		Exists: true, Node: self, Cluster: topology.Cluster, Index: topology.Index, Members: map[cluster.NodeID]string{},
	}
	for _, id := range topology.Nodes(cluster.Joined) {
		record.Members[id] = topology.Site(id).Address
	}
	return record
}

// Read returns the record at path. A file that is empty, damaged or unreadable names no members, but still says
// that the cluster exists.
func Read(path string) Record {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Record{}
	}

	var record Record
	if err != nil || json.Unmarshal(data, &record) != nil {
		record = Record{}
	}
	record.Exists = true
	return record
}

// Write stores the record at path, unless it is there already.
func (r Record) Write(path string) error {
	data, err := json.Marshal(r, json.Deterministic(true), jsontext.WithIndent("  "))
	if err != nil {
		return err
	}
	data = append(data, '\n')
	if stored, _ := os.ReadFile(path); bytes.Equal(stored, data) {
		return nil
	}

	if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	return durable.Write(path, 0o644, data)
}

// Others returns the members besides this server's node.
func (r Record) Others() map[cluster.NodeID]string {
	others := maps.Clone(r.Members)
	delete(others, r.Node)
	return others
}

// IsNewcomer reports whether the node has set out to join a cluster, and has not learned that it votes there.
func (r Record) IsNewcomer() bool { return len(r.Members) > 0 && r.Members[r.Node] == "" }
