// Package memberfile reads and writes a server's record that its cluster exists, and of who the members are. The file
// lies outside the data directory, so it survives if that is lost. The package starts no goroutine.
package memberfile

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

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
	Former  Former                    `json:"former,omitzero"`
}

// Former lists the members of the previous cluster that were left behind when this cluster was restored from its data.
type Former struct {
	Cluster   cluster.ID `json:"cluster"`
	Addresses []string   `json:"addresses"`
	// Own is the previous address of this server's node. It is cleared once the node has checked whether the original
	// is still running there, which would make the restore a rehearsal.
	Own   string    `json:"own,omitzero"`
	Index uint64    `json:"index,omitzero"` // of the last log entry in the restored data
	Left  time.Time `json:"left"`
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

// Refusal wraps cause with advice for a node that has a record at path, but whose data directory dir is empty.
func Refusal(cause error, path, dir string) error {
	return fmt.Errorf("%w, according to %s: mount its disk or move %s back. If the data is lost, get the latest "+
		"sales from your backups and log archive with demsd recover, and then run demsd restore. "+
		"To start again without any data, delete that file", cause, path, dir)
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

// After returns r as the successor of previous at the time now. If previous is of another cluster, its other members
// become the former ones, and restored is the log index of the backup. Members that have joined again are left out.
func (r Record) After(previous Record, restored uint64, now time.Time) Record {
	r.Former = previous.Former
	if others := previous.Others(); previous.Node == r.Node && previous.Cluster != r.Cluster && len(others) > 0 {
		r.Former = Former{
			Cluster: previous.Cluster, Addresses: slices.Sorted(maps.Values(others)), Own: previous.Members[r.Node],
			Index: restored, Left: now.UTC().Truncate(time.Second),
		}
	}

	present := slices.Collect(maps.Values(r.Members))
	r.Former.Addresses = slices.DeleteFunc(slices.Clone(r.Former.Addresses), func(address string) bool {
		return slices.Contains(present, address)
	})
	if len(r.Former.Addresses) == 0 {
		r.Former = Former{}
	}
	return r
}

// Others returns the members besides this server's node.
func (r Record) Others() map[cluster.NodeID]string {
	others := maps.Clone(r.Members)
	delete(others, r.Node)
	return others
}

// IsNewcomer reports whether the node has set out to join a cluster, and has not learned that it is a voting member.
func (r Record) IsNewcomer() bool { return len(r.Members) > 0 && r.Members[r.Node] == "" }
