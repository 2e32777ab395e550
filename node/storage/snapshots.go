package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"dems/internal/stored/durable"
	"dems/node/election"
	"dems/node/internal/resources"
	"dems/node/internal/seal"

	"github.com/hashicorp/raft"
)

const (
	snapshotFolder  = election.SnapshotFolder
	retainSnapshots = 2 // the older one stands in if the newest is damaged
)

// Snapshots keeps the snapshots in DIR/snapshots. It implements raft.SnapshotStore.
//
// Raft's store trusts each meta.json. A damaged one would hide its snapshot, or make it the
// newest for ever. So descriptions are listed from memory, and old snapshots are deleted by their names.
type Snapshots struct {
	store    *raft.FileSnapshotStore
	dir      string // of the node
	fail     func(error)
	marking  *marking
	deletion *Deletion
	naming   chan struct{} // full while a snapshot gets its name

	mu         sync.Mutex
	known      []*raft.SnapshotMeta     // as they were when they were written or the folder was opened; newest first
	unfinished map[string]*snapshotSink // the open sinks, by ID
}

func openSnapshots(dir string, logger *slog.Logger, fail func(error)) (*Snapshots, error) {
	store, err := raft.NewFileSnapshotStoreWithLogger(dir, math.MaxInt, election.NewLogger(logger))
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, err)
	}
	return &Snapshots{store: store, dir: dir, fail: fail, naming: make(chan struct{}, 1),
		unfinished: map[string]*snapshotSink{}}, nil
}

// Create implements raft.SnapshotStore. A node may take and receive a snapshot of the same index at
// once. Create waits so that they get different names.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, transport raft.Transport,
) (raft.SnapshotSink, error) {
	if s.deletion.Check() { // the directory may belong to other data by now, such as a restored backup
		return nil, errDeleted
	}

	s.naming <- struct{}{}
	time.Sleep(election.SnapshotNameInterval)
	sink, err := s.store.Create(version, index, term, configuration, configurationIndex, transport)
	<-s.naming
	if err != nil {
		return nil, s.report(err)
	}

	created := &snapshotSink{SnapshotSink: sink, snapshots: s, sync: durable.SyncFolder}
	s.track(created)
	return created, nil
}

func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.known), nil
}

// OlderIndex returns the index of the snapshot before the newest, or 0 if there is none.
func (s *Snapshots) OlderIndex() uint64 {
	if known, _ := s.List(); len(known) > 1 {
		return known[1].Index
	}
	return 0
}

// Bytes returns how much of the disk the snapshots take, unfinished ones too.
func (s *Snapshots) Bytes() (total uint64) {
	dir := filepath.Join(s.dir, snapshotFolder)
	folders, _ := os.ReadDir(dir) // what cannot be seen does not count
	for _, folder := range folders {
		if info, err := os.Stat(filepath.Join(dir, folder.Name(), election.SnapshotStateFile)); err == nil {
			total += uint64(info.Size())
		}
	}
	return total
}

// learn reads the description of a snapshot that was just written.
func (s *Snapshots) loadMeta(id string) error {
	listed, err := s.store.List()
	if err != nil {
		return err
	}

	for _, meta := range listed {
		if meta.ID == id {
			s.setMeta(id, meta)
			return nil
		}
	}
	return fmt.Errorf("snapshot %s cannot be listed", id)
}

// describe replaces what is known of a snapshot. Nil forgets it.
func (s *Snapshots) setMeta(id string, meta *raft.SnapshotMeta) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.known = slices.DeleteFunc(s.known, func(known *raft.SnapshotMeta) bool { return known.ID == id })
	if meta != nil {
		s.known = append(s.known, meta)
	}
	slices.SortFunc(s.known, newestFirst)
	s.known = s.known[:min(len(s.known), retainSnapshots)]
}

// keep lists a snapshot that was just written, and deletes the oldest ones.
func (s *Snapshots) commit(id string) error {
	if err := sealFile(filepath.Join(s.dir, snapshotFolder, id), election.SnapshotMetaFile); err != nil {
		return err
	}
	if err := s.loadMeta(id); err != nil {
		return err
	}

	folders, err := os.ReadDir(filepath.Join(s.dir, snapshotFolder))
	known, _ := s.List() // never fails
	if err != nil || len(known) < retainSnapshots {
		return err
	}

	for _, folder := range folders {
		named := &raft.SnapshotMeta{ID: folder.Name()}
		_, err := fmt.Sscanf(named.ID, "%d-%d-", &named.Term, &named.Index)
		isComplete := err == nil && !strings.HasSuffix(named.ID, ".tmp")
		if isComplete && newestFirst(named, known[retainSnapshots-1]) > 0 {
			if err := s.Remove(named.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

func newestFirst(a, b *raft.SnapshotMeta) int {
	return -cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index), cmp.Compare(a.ID, b.ID))
}

// Open implements raft.SnapshotStore. Received knows the reader.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	description, _ := readFile(filepath.Join(s.dir, snapshotFolder, id), election.SnapshotMetaFile) // the store reports it
	if err := seal.Check(description); err != nil {
		return nil, nil, fmt.Errorf("its %s has a %w", election.SnapshotMetaFile, err)
	}

	meta, reader, err := s.store.Open(id)
	if err != nil {
		return nil, nil, err
	}

	known, _ := s.List() // never fails
	differs := func(known *raft.SnapshotMeta) bool { return known.ID == id && !reflect.DeepEqual(known, meta) }
	if slices.ContainsFunc(known, differs) {
		return nil, nil, errors.Join(errors.New("its meta.json has changed"), reader.Close())
	}
	return meta, &snapshotReader{reader, meta}, nil
}

// Remove deletes a snapshot. One that cannot be used has to go, or the next start would fail on it.
func (s *Snapshots) Remove(id string) error {
	s.setMeta(id, nil)
	folder := filepath.Join(s.dir, snapshotFolder)
	if err := os.RemoveAll(filepath.Join(folder, id)); err != nil {
		return err
	}
	return durable.SyncFolder(folder)
}

// snapshotSink reports writes that fail.
type snapshotSink struct {
	raft.SnapshotSink
	snapshots *Snapshots
	sync      func(path string) error
	head      snapshotHead
	written   int64  // bytes
	tail      []byte // the last of them, for ReadUnfinished
	unsynced  int    // bytes
	isClosed  bool   // Raft closes a sink again after the state machine has
}

// syncedBytes is how much of a snapshot goes to the disk at a time. The log's writes would wait behind
// one sync of a large snapshot.
const syncedBytes = 4 << 20

// Write gives a snapshot up before it fills the disk. The node can serve without it, but not without its log.
func (s *snapshotSink) Write(data []byte) (int, error) {
	if !resources.Fits(s.snapshots.dir, len(data)) {
		return 0, fmt.Errorf("the disk of %s has no room for a snapshot: free some space", s.snapshots.dir)
	}

	_, _ = s.head.Write(data) // never fails
	n, err := s.SnapshotSink.Write(data)
	s.noteWritten(data[:n])
	s.unsynced += n
	if err == nil && s.unsynced >= syncedBytes {
		s.unsynced = 0
		err = s.sync(s.stateFile())
	}
	return n, s.report(err)
}

// stateFile returns the file into which Raft writes, under the name that it has until Close.
func (s *snapshotSink) stateFile() string {
	return filepath.Join(s.snapshots.dir, snapshotFolder, s.ID()+".tmp", election.SnapshotStateFile)
}

// Close marks the folder with the snapshot's level before the snapshot gets its name.
func (s *snapshotSink) Close() error {
	if s.isClosed {
		return nil
	}
	s.isClosed = true
	s.snapshots.untrack(s)

	if err := s.snapshots.marking.raise(s.head.level()); err != nil {
		return errors.Join(s.report(err), s.Cancel())
	}
	// Raft syncs both files and the folder above, but not the folder that has their names.
	if err := s.sync(filepath.Dir(s.stateFile())); err != nil {
		return errors.Join(s.report(err), s.Cancel())
	}
	if err := s.SnapshotSink.Close(); err != nil {
		return s.report(err)
	}
	return s.report(s.snapshots.commit(s.ID()))
}

// Cancel deletes the unfinished snapshot.
func (s *snapshotSink) Cancel() error {
	s.snapshots.untrack(s)
	return s.SnapshotSink.Cancel()
}

func (s *snapshotSink) report(err error) error { return s.snapshots.report(err) }

// report stops the node after a failed write, and returns err. Deleted files only fail the snapshot, because the rest
// of the folder may be deleted next, and the node's memory is the last copy then.
func (s *Snapshots) report(err error) error {
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !s.deletion.Check() {
		s.fail(WriteError("snapshot", s.dir, err))
	}
	return err
}

// newest checks all snapshots against their checksums and returns the newest, nil if there is none.
// Raft would use an older one instead, although the entries after it may be gone.
func (s *Snapshots) newest(all []election.SnapshotName, logger *slog.Logger) (*raft.SnapshotMeta, error) {
	var newest *raft.SnapshotMeta
	for i, snapshot := range all {
		meta, reader, err := s.Open(snapshot.ID)
		if err == nil {
			err = reader.Close()
		}
		if err == nil && (meta.Index != snapshot.Index || meta.Term != snapshot.Term || meta.ID != snapshot.ID) {
			err = errors.New("its meta.json is another snapshot's")
		}
		path := filepath.Join(s.dir, snapshotFolder, snapshot.ID)
		switch {
		case err != nil && i == 0:
			return nil, damaged("snapshot %s is damaged, in its %s or %s: %w", path, election.SnapshotStateFile,
				election.SnapshotMetaFile, err)
		case err != nil:
			logger.Warn("an older Raft snapshot is damaged; the node does not need it, but check the disk", "path", path, "error", err)
		case i == 0:
			newest = meta
		}
	}

	listed, err := s.store.List()
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", s.dir, err)
	}
	for _, meta := range listed {
		if slices.Contains(all, election.SnapshotName{ID: meta.ID, Term: meta.Term, Index: meta.Index}) {
			s.setMeta(meta.ID, meta)
		}
	}
	if known, _ := s.List(); newest != nil && (len(known) == 0 || known[0].ID != newest.ID) {
		return nil, damaged("snapshot %s cannot be listed: its %s is damaged", filepath.Join(s.dir, snapshotFolder, newest.ID),
			election.SnapshotMetaFile)
	}
	return newest, nil
}

// configure gives a snapshot a configuration. Nodes that are sent the snapshot ask these members
// whether it is right.
func (s *Snapshots) configure(id string, configuration raft.Configuration) error {
	dir := filepath.Join(s.dir, snapshotFolder, id)
	data, err := os.ReadFile(filepath.Join(dir, election.SnapshotMetaFile))
	if err == nil {
		data, err = election.WithConfiguration(data, configuration)
	}
	if err == nil {
		err = replaceFile(dir, election.SnapshotMetaFile, seal.Add(data))
	}
	if err != nil {
		return err
	}
	return s.loadMeta(id)
}

// snapshotReader reads a snapshot, and says which one it is.
type snapshotReader struct {
	io.ReadCloser
	meta *raft.SnapshotMeta
}

// Received returns which snapshot a state machine is given to restore.
func Received(reader io.ReadCloser) (*raft.SnapshotMeta, error) {
	if opened, ok := election.OpenedSnapshot(reader).(*snapshotReader); ok {
		return opened.meta, nil
	}
	return nil, errors.New("the snapshot does not say which it is")
}
