package storage

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/lineage"
	"dems/node/election"
	"dems/node/internal/rollback"
	"dems/quorum"

	"github.com/go-json-experiment/json"
	"github.com/hashicorp/raft"
)

// An older raft.db is a valid file. Only the other files of the folder show that it lacks entries.

// cursorFile says how far the city logs are rendered.
const cursorFile = HistoryFolder + "/city-logs.cursor"

// applied is the last entry that a file shows the node to have applied. An entry is durable before it is applied, so
// no crash leaves such a file ahead of the log.
type applied struct {
	index uint64
	file  string
}

// lastApplied returns the later of the end of committed and the last entry in the city logs of dir.
func lastApplied(dir string, committed lineage.Lineage) applied {
	if rendered := lastRendered(dir); rendered > committed.End().Last {
		return applied{rendered, filepath.Join(dir, cursorFile)}
	}
	return applied{committed.End().Last, filepath.Join(dir, rollback.CommittedFile)}
}

// lastRendered returns the last entry of which a city log has got a record, or 0 if the cursor is not intact.
func lastRendered(dir string) (index uint64) {
	data, _ := readFile(dir, cursorFile)
	line, _, _ := bytes.Cut(data, []byte("\n"))
	sum, encoded, _ := bytes.Cut(line, []byte(" "))

	var cities map[string]struct {
		Next struct {
			From dems.Position `json:"from"`
		} `json:"next"`
	}
	if string(sum) != fmt.Sprintf("%08x", crc32.ChecksumIEEE(encoded)) || json.Unmarshal(encoded, &cities) != nil {
		return 0
	}
	for _, city := range cities {
		if next := city.Next.From; next.Place > 0 {
			index = max(index, next.Index)
		}
	}
	return index
}

// HasExecuted reports whether the files of dir show that its node has got past the entry at index.
func HasExecuted(dir string, index uint64) bool {
	if lastRendered(dir) >= index {
		return true
	}

	// A follower also counts an entry as committed that it is still executing, when it meets a new leader.
	marker, _, _ := readMarker(dir) // without it, any incarnation counts
	committed := rollback.ReadCommitted(dir, marker.Incarnation)
	return committed.End().Last >= index && countMembers(&Config{Dir: dir, ID: marker.ID}) == 1
}

// beyond returns the finding that the data of dir ends at index last, which is too early.
func (a applied) beyond(dir string, last uint64) string {
	return fmt.Sprintf("entries %d to %d are missing: raft log %s and the snapshots in %s end before them, but %s shows "+
		"that this node has applied them", last+1, a.index, filepath.Join(dir, logFile),
		filepath.Join(dir, snapshotFolder), a.file)
}

// checkApplied returns an error if the folder has lost applied entries, and the node would go on without asking a
// peer. Any other node gets them from its leader; see rollback.Guard.CheckCandidate.
func (f *Folder) checkApplied(config *Config) error {
	last := f.Extent.Last
	if f.Newest != nil {
		last = max(last, f.Newest.Index)
	}

	known := lastApplied(config.Dir, rollback.ReadCommitted(config.Dir, f.Marker.Incarnation))
	if known.index <= last {
		return nil
	}

	self := cluster.Incarnation{Node: f.Marker.ID, Number: f.Marker.Incarnation}
	electsItself := slices.Equal(quorum.VotersOf(election.Members(f.configuration())), quorum.Voters{self})
	foundsAnew := f.Fresh() && f.Marker.IsFounder() && config.Founders == 1
	if electsItself || foundsAnew || countMembers(config) == 1 {
		return damaged("%s", known.beyond(config.Dir, last))
	}
	return nil
}

// configuration returns the one with which Raft is going to start.
func (f *Folder) configuration() raft.Configuration {
	if f.Extent.ConfigurationIndex == 0 && f.Newest != nil {
		return f.Newest.Configuration
	}
	return f.Extent.Configuration
}

// checkAgreement compares the files of a folder with each other. That finds damage to those that have no checksum yet.
func (f *Folder) checkAgreement(dir string) error {
	isChecked := isSealed(dir, markerFile)
	if f.Newest != nil {
		isChecked = isChecked && isSealed(filepath.Join(dir, snapshotFolder, f.Newest.ID), election.SnapshotMetaFile)
	}
	if isChecked || f.Fresh() || !f.Topology.HasID() {
		return nil
	}

	self := cluster.Incarnation{Node: f.Marker.ID, Number: f.Marker.Incarnation}
	isVoter := slices.Contains(quorum.VotersOf(election.Members(f.configuration())), self)
	isAlone := len(f.Topology.Sites) == 1 && f.Topology.Sites[0].Node == self.Node && len(f.configuration().Servers) == 1
	if isAlone && !isVoter {
		return damaged("%s or the %s of the newest snapshot is damaged: node %s is no voter of its own cluster",
			filepath.Join(dir, markerFile), election.SnapshotMetaFile, self)
	}
	return f.Marker.checkCities(dir, &f.Topology)
}

// checkCities returns an error if a founder's marker has no checksum, and other first cities than topology. With wrong
// ones, the log would give another state.
func (m *Marker) checkCities(dir string, topology *cluster.Topology) error {
	if isSealed(dir, markerFile) || !m.IsFounder() || m.Backup != (cluster.BackupID{}) || m.Cities == topology.FirstCities {
		return nil
	}
	return damaged("%s has the first cities %s, and %s has %s, so one is damaged (first move the wrong one away)",
		filepath.Join(dir, markerFile), m.Cities, filepath.Join(dir, topologyFile), topology.FirstCities)
}
