package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dems"
	"dems/cluster"
	"dems/internal/lineage"
	"dems/node/election"
	"dems/node/internal/rollback"
	"dems/node/internal/seal"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// ErrNoData means that a directory has neither a snapshot nor a log entry.
var ErrNoData = errors.New("holds no data")

// ErrAboveNodes means that a directory is not a data directory itself, but contains the data directories of nodes.
var ErrAboveNodes = errors.New("specify the data directory of a single node")

// Stopped is the data directory of a stopped node, opened read-only. Its errors say which file they concern. They never
// advise replacing the node, because the directory may be the last copy of the data.
type Stopped struct {
	Cities dems.Cities // the initial cities, for replaying a log without a snapshot
	Notes  []string    // for the operator: harmless damage, and entries that are left out

	dir    string
	lock   *os.File
	all    []election.SnapshotName // the snapshots, newest first
	base   election.SnapshotName   // where reading begins: normally all[0], or zero for the empty state
	extent Extent

	hasLog    bool             // false for a restored directory that no node has opened, which has no raft.db
	backup    cluster.BackupID // the backup that the cluster was restored from, if any
	committed lineage.Lineage  // the terms of the committed entries, from rollback.CommittedFile
	applied   applied          // how far the node had applied the log, according to the other files
	salvaged  *salvage         // replaces raft.db as the source of entries if that is damaged; otherwise nil
	loss      *Loss            // the entries that damage has destroyed, or nil
}

// OpenStopped checks a data directory and locks it, so that no node starts with it. It writes nothing.
func OpenStopped(ctx context.Context, dir string) (*Stopped, error) {
	lock, err := Lock(ctx, dir)
	if err != nil {
		return nil, err
	}

	s := &Stopped{dir: dir, lock: lock}
	if err := s.check(ctx); err != nil {
		return nil, errors.Join(withoutAdvice(err), lock.Close())
	}
	return s, nil
}

// Refusals returns the encoded list of commands that the node skips because they trigger a bug, as Log.SetRefusals
// stored it last, or "".
func (s *Stopped) Refusals() string { return s.extent.Refusals }

// Close unlocks the directory.
func (s *Stopped) Close() error { return s.lock.Close() }

func (s *Stopped) check(ctx context.Context) (err error) {
	if s.hasLog, err = s.readCities(); err != nil {
		return err
	}
	if s.all, _, err = election.ListSnapshots(s.dir); err != nil {
		return err
	}

	marker, _, _ := readMarker(s.dir) // readCities has reported damage
	s.backup = marker.Backup
	s.committed = rollback.ReadCommitted(s.dir, marker.Incarnation)
	s.applied = lastApplied(s.dir, &marker)
	return s.examine(ctx)
}

// readCities sets s.Cities from node.json or restored.json, or from topology.json if node.json is damaged or missing.
// marked reports whether a node has ever opened the directory, which is when node.json is written.
func (s *Stopped) readCities() (marked bool, err error) {
	marked, err = s.readOwnCities()
	topology, unreadable := readTopology(s.dir, true)
	if unreadable != nil || !topology.HasID() { // recovery can do without topology.json
		return marked, err
	}

	path := filepath.Join(s.dir, topologyFile)
	if errors.Is(err, ErrReplace) { // node.json is damaged or missing
		s.Notes = append(s.Notes, fmt.Sprintf("%v; the cities are taken from %s", withoutAdvice(err), path))
		s.Cities, err = dems.ParseCities(topology.FirstCities)
		return true, err
	}
	if err != nil {
		return false, err
	}

	marker, _, _ := readMarker(s.dir) // it was just read
	if topology.Site(marker.ID).Phase == cluster.Removed {
		s.Notes = append(s.Notes, fmt.Sprintf("%s says that node %s was removed from its cluster, so the directory is "+
			"missing everything that has happened since", path, marker.ID))
	}
	return marked, marker.checkCities(s.dir, &topology)
}

// readOwnCities is like readCities, but doesn't use topology.json.
func (s *Stopped) readOwnCities() (marked bool, err error) {
	marker, marked, err := readMarker(s.dir)
	if err != nil {
		return false, err
	}

	path, cities := filepath.Join(s.dir, markerFile), marker.Cities
	if err := marker.checkFormat(path); marked && err != nil {
		return false, err
	}
	if !marked {
		restored, err := readRestoration(s.dir)
		if err != nil {
			return false, err
		}
		if restored == nil {
			return false, explainUnmarked(s.dir)
		}
		path, cities = filepath.Join(s.dir, restoredFile), restored.Cities
	}

	s.Cities, err = dems.ParseCities(cities)
	if err != nil {
		return false, damaged("%s is damaged (%w)", path, err)
	}
	return marked, nil
}

// explainUnmarked returns the error for a directory without node.json. The user may have specified the parent of the
// nodes' directories, such as the directory of a development cluster, in which case the error lists them.
func explainUnmarked(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	path := filepath.Join(dir, markerFile)
	var nodes []string
	for _, entry := range entries {
		if entry.Name() == logFile || entry.Name() == snapshotFolder {
			return damaged("%s is missing: it lists the cities", path)
		}
		if exists(filepath.Join(dir, entry.Name(), markerFile)) {
			nodes = append(nodes, filepath.Join(dir, entry.Name()))
		}
	}

	if len(nodes) > 0 {
		return fmt.Errorf("there is no %s: %w: %s", path, ErrAboveNodes, strings.Join(nodes, ", "))
	}
	return fmt.Errorf("data directory %s %w: there is no %s", dir, ErrNoData, path)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// BeginBefore makes ReadSnapshot and ReadEntries begin with the newest state before index. That is a snapshot, or the
// empty state if the log still starts at entry 1. It returns the index of that state, and reports whether there is one.
func (s *Stopped) BeginBefore(index uint64) (begin uint64, exists bool) {
	for _, snapshot := range s.all {
		if snapshot.Index < index {
			s.base = snapshot
			return snapshot.Index, true
		}
	}

	if s.extent.First != 1 || index == 0 {
		return 0, false
	}
	s.base = election.SnapshotName{}
	return 0, true
}

// Continues reports whether the log has every entry from the state with which reading begins up to the newest snapshot.
// That can be false after BeginBefore has chosen an older state.
func (s *Stopped) Continues() bool {
	if len(s.all) == 0 || s.base == s.all[0] {
		return true
	}
	return !s.extent.stale && s.extent.First <= s.base.Index+1 && s.extent.Last >= s.all[0].Index
}

// ReadSnapshot calls restore with the snapshot with which reading begins, if there is one. That is the newest, unless
// BeginBefore or SkipSnapshot has chosen another. restore must read the state to its end, verify it, and return its
// index.
func (s *Stopped) ReadSnapshot(restore func(io.Reader) (index uint64, err error)) error {
	if s.base.ID == "" {
		return nil
	}

	folder := filepath.Join(s.dir, snapshotFolder, s.base.ID)
	state, err := os.Open(filepath.Join(folder, election.SnapshotStateFile))
	if err != nil {
		return snapshotError{fmt.Errorf("snapshot: %w", err)}
	}
	defer state.Close() // only read

	hash := election.NewSnapshotHash()
	index, err := restore(io.TeeReader(state, hash))
	if errors.Is(err, cluster.ErrNewer) {
		return fmt.Errorf("%s: %w", state.Name(), err)
	}
	if err != nil {
		return snapshotError{fmt.Errorf("%s is damaged, or not of the cities in %s: %w", state.Name(), markerFile, err)}
	}

	path := filepath.Join(folder, election.SnapshotMetaFile)
	meta, err := os.ReadFile(path)
	if err == nil {
		err = cmp.Or(seal.Check(meta), election.CheckSnapshotMeta(meta, s.base, hash.Sum(nil)))
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrPermission): // the file may be intact
		return snapshotError{fmt.Errorf("snapshot: %w", err)}
	// Only meta.json is damaged. The state has passed its own checksums, and its index matches the directory's name.
	case index == s.base.Index:
		s.Notes = append(s.Notes, fmt.Sprintf("%s is damaged (%v); the snapshot is intact without it", path, err))
		return nil
	}
	return snapshotError{fmt.Errorf("%s is damaged, or %s is not its state: %w", path, state.Name(), err)}
}

// ReadEntries calls apply with each entry after the snapshot of ReadSnapshot, in order. Raft does not store the commit
// index, so the last entries may be uncommitted. Entries that the snapshot proves to be uncommitted are left out.
func (s *Stopped) ReadEntries(ctx context.Context, apply func(*raft.Log) error) error {
	if s.extent.Last <= s.base.Index || !s.Continues() {
		return nil
	}
	if s.extent.stale {
		s.noteStale(s.base.Index + 1)
		return nil
	}

	path := filepath.Join(s.dir, logFile)
	get := s.salvaged.GetLog
	if s.salvaged == nil {
		store, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: boltOptions(true)})
		if err != nil {
			return withoutAdvice(openError(path, err))
		}
		defer store.Close() // only read
		get = checkedLog{store}.GetLog
	}

	term := s.base.Term
	for index := s.base.Index + 1; index <= s.extent.Last && ctx.Err() == nil; index++ {
		var entry raft.Log
		if err := get(index, &entry); err != nil {
			return withoutAdvice(corruptAt(path, index, err))
		}

		// Terms never decrease in a valid log, so this entry and the rest were never committed. s.extent.stale misses
		// this case if the entry at the snapshot's index has been compacted away.
		if entry.Term < term {
			s.noteStale(index)
			return nil
		}
		term = entry.Term

		if err := apply(&entry); err != nil {
			return fmt.Errorf("raft log %s: %w", path, err)
		}
	}
	return ctx.Err()
}

func (s *Stopped) noteStale(first uint64) {
	s.Notes = append(s.Notes, fmt.Sprintf("entries %d to %d of %s were never committed and are left out",
		first, s.extent.Last, filepath.Join(s.dir, logFile)))
}
