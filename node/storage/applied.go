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

// If raft.db is replaced with an older copy, it is still a valid file. Only the other files of the data directory can
// show that it lacks entries.

// applied says how far the node has applied the Raft log, according to files other than the log. An entry is synced
// before it is applied, so a crash never leaves these files ahead of the log. If they are ahead, the log has lost
// entries.
type applied struct {
	index    uint64 // the last entry that the node has at least started to apply
	file     string // the path of the file that shows index
	rendered uint64 // the last entry that was written to the city logs
}

// lastApplied reads the two files in dir that record the node's progress: rollback.CommittedFile, and the cursor that
// says how far the city logs were generated.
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

// LastExecuted returns the last index that the node has finished executing, as far as the files in dir prove it, or 0.
func LastExecuted(dir string) uint64 {
	marker, _, _ := readMarker(dir) // if node.json is unreadable, the files of any incarnation count
	last := lastApplied(dir, &marker)

	// rollback.CommittedFile can be ahead: when a follower hears from a new leader, it records every entry that Raft
	// has passed to the state machine, even one that is still being executed. So unless the node is the only member,
	// only the city logs prove that an entry was finished.
	if last.index > last.rendered && countMembers(&Config{Dir: dir, ID: marker.ID}) != 1 {
		return last.rendered
	}
	return last.index
}

// HasExecuted reports whether the files in dir prove that the node has finished executing the entry at index.
func HasExecuted(dir string, index uint64) bool { return index <= LastExecuted(dir) }

// MayHaveExecuted reports whether the node may have executed entry before the data directory was opened. That is the
// case if the log had the entry at that time, or if another file shows that the node had reached its index. Unlike
// HasExecuted, it returns true when in doubt.
func (f *Folder) MayHaveExecuted(entry *raft.Log) bool {
	// An entry of a later term can't have been in the log. It may have replaced an uncommitted entry at the same index.
	wasLogged := entry.Index <= f.Extent.LastCommand && entry.Term <= f.Extent.Term
	return wasLogged || entry.Index <= f.applied.index
}

// describeMissing returns a message saying that the data in dir ends at index last, although the node has applied more.
func (a applied) describeMissing(dir string, last uint64) string {
	return fmt.Sprintf("entries %d to %d are missing: raft log %s and the snapshots in %s end before them, but %s shows "+
		"that this node has applied them", last+1, a.index, filepath.Join(dir, logFile),
		filepath.Join(dir, snapshotFolder), a.file)
}

// checkApplied returns an error if the data directory has lost entries that the node has applied, and the node would
// continue without consulting any peer. A node with peers may start, because it gets the entries back from the leader;
// see rollback.Guard.CheckCandidate.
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
	// With an empty log, an initial node whose --peers lists only itself would bootstrap a new, empty cluster.
	bootstrapsAlone := f.Fresh() && f.Marker.IsFounder() && config.Founders == 1
	if electsItself || bootstrapsAlone || countMembers(config) == 1 {
		return damaged("%s", f.applied.describeMissing(config.Dir, last))
	}
	return nil
}

// configuration returns the Raft configuration with which the node is going to start.
func (f *Folder) configuration() raft.Configuration {
	if f.Extent.ConfigurationIndex == 0 && f.Newest != nil {
		return f.Newest.Configuration
	}
	return f.Extent.Configuration
}

// checkAgreement compares node.json, topology.json and the newest snapshot's meta.json with each other. That detects
// damage to files that an earlier version wrote without a checksum. It is skipped if node.json and meta.json both have
// one.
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

// checkCities returns an error if m and topology disagree about the cluster's initial cities. Replaying the log with
// the wrong cities would produce a different state. The check applies only if node.json has no checksum (isSealed), the
// node is one of the cluster's initial nodes (IsFounder), and the cluster wasn't restored from a backup.
func (m *Marker) checkCities(dir string, topology *cluster.Topology) error {
	if isSealed(dir, markerFile) || !m.IsFounder() || m.Backup != (cluster.BackupID{}) || m.Cities == topology.FirstCities {
		return nil
	}
	return damaged("%s has the initial cities %s, and %s has %s, so one is damaged (first move the wrong one away)",
		filepath.Join(dir, markerFile), m.Cities, filepath.Join(dir, topologyFile), topology.FirstCities)
}
