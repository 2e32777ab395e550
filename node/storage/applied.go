package storage

import (
	"fmt"
	"path/filepath"
	"slices"

	"dems/cluster"
	"dems/node/election"
	"dems/node/internal/rendered"
	"dems/node/internal/rollback"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// An older raft.db is a valid file. Only the other files of the folder show that it lacks entries.

// applied is how far the files beside the log show that a node has got. An entry is durable before it is applied, so
// no crash leaves such a file ahead of the log.
type applied struct {
	index    uint64 // the last entry that the node has begun
	file     string // which shows that
	rendered uint64 // the last entry in the city logs
}

// lastApplied reads the evidence of dir: the file of committed entries, and the cursor of the city logs.
func lastApplied(dir string, marker *Marker) applied {
	cursor := filepath.Join(dir, HistoryFolder, rendered.File)
	a := applied{
		index: rollback.ReadCommitted(dir, marker.Incarnation).End().Last, file: filepath.Join(dir, rollback.CommittedFile),
		rendered: rendered.Read(cursor).LastIndex(),
	}
	if a.rendered > a.index {
		a.index, a.file = a.rendered, cursor
	}
	return a
}

// LastExecuted returns the last entry that the files of dir show its node to have got past, or 0.
func LastExecuted(dir string) uint64 {
	marker, _, _ := readMarker(dir) // without it, any incarnation counts
	last := lastApplied(dir, &marker)

	// A follower also counts an entry as committed that it is still executing, when it meets a new leader.
	if last.index > last.rendered && countMembers(&Config{Dir: dir, ID: marker.ID}) != 1 {
		return last.rendered
	}
	return last.index
}

// HasExecuted reports whether the files of dir show that its node has got past the entry at index.
func HasExecuted(dir string, index uint64) bool { return index <= LastExecuted(dir) }

// MayHaveExecuted reports whether the node may have executed entry before the folder was opened. It is the counterpart
// of HasExecuted: the log had the entry then, or another file shows that it once had.
func (f *Folder) MayHaveExecuted(entry *raft.Log) bool {
	// An entry of a later term may have taken the place of one that was never committed.
	wasLogged := entry.Index <= f.Extent.LastCommand && entry.Term <= f.Extent.Term
	return wasLogged || entry.Index <= f.applied.index
}

// beyond returns the finding that the data of dir ends at index last, which is too early.
func (a applied) describeMissing(dir string, last uint64) string {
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

	if f.applied.index <= last {
		return nil
	}

	self := cluster.Incarnation{Node: f.Marker.ID, Number: f.Marker.Incarnation}
	electsItself := slices.Equal(quorum.VotersOf(election.Members(f.configuration())), quorum.Voters{self})
	bootstrapsAlone := f.Fresh() && f.Marker.IsFounder() && config.Founders == 1
	if electsItself || bootstrapsAlone || countMembers(config) == 1 {
		return damaged("%s", f.applied.describeMissing(config.Dir, last))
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
		return damaged("%s or the %s of the newest snapshot is damaged: node %s is not a voting member of "+
			"its own cluster",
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
	return damaged("%s has the initial cities %s, and %s has %s, so one is damaged (first move the wrong one away)",
		filepath.Join(dir, markerFile), m.Cities, filepath.Join(dir, topologyFile), topology.FirstCities)
}
