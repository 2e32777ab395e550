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
	"sync/atomic"
	"time"

	"dems/internal/stored/durable"
	"dems/node/election"
	"dems/node/internal/resources"
	"dems/node/internal/seal"

	"github.com/hashicorp/raft"
)

const (
	snapshotFolder  = election.SnapshotFolder
	retainSnapshots = 2 // if the newest is damaged, an operator or demsd recover can fall back on the older one
)

// Snapshots keeps the snapshots in DIR/snapshots. It implements raft.SnapshotStore.
//
// It wraps raft.FileSnapshotStore, which trusts each meta.json. A damaged one could hide its snapshot, or make it look
// like the newest forever. So List returns the metadata from memory, and old snapshots are chosen for deletion by the
// term and index in their directory names.
type Snapshots struct {
	store    *raft.FileSnapshotStore
	dir      string // the data directory
	fail     func(error)
	marking  *marking      // records each snapshot's feature level in node.json
	deletion *Deletion     // detects that the data directory was deleted
	naming   chan struct{} // a lock, held while Create chooses a name
	renewing atomic.Bool   // Renew is in progress

	mu         sync.Mutex
	known      []*raft.SnapshotMeta     // the metadata as it was when it was written or first read; newest first
	unfinished map[string]*snapshotSink // the open sinks, by ID
}

func openSnapshots(dir string, logger *slog.Logger, fail func(error)) (*Snapshots, error) {
	// With this retention limit, Raft's store never deletes a snapshot. commit does that instead.
	store, err := raft.NewFileSnapshotStoreWithLogger(dir, math.MaxInt, election.NewLogger(logger))
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, err)
	}
	return &Snapshots{store: store, dir: dir, fail: fail, naming: make(chan struct{}, 1),
		unfinished: map[string]*snapshotSink{}}, nil
}

// Create implements raft.SnapshotStore. A snapshot's name consists of its term, its index and the time in milliseconds.
// A node may take one snapshot and receive another for the same index simultaneously, so Create waits briefly to give
// them different names.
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

// Bytes returns the disk space that the snapshots use, including unfinished ones.
func (s *Snapshots) Bytes() (total uint64) {
	dir := filepath.Join(s.dir, snapshotFolder)
	folders, _ := os.ReadDir(dir) // files that cannot be read are not counted
	for _, folder := range folders {
		if info, err := os.Stat(filepath.Join(dir, folder.Name(), election.SnapshotStateFile)); err == nil {
			total += uint64(info.Size())
		}
	}
	return total
}

// loadMeta reads the metadata of the snapshot id, which was just written, into s.known.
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

// setMeta replaces the metadata of the snapshot id in s.known. If meta is nil, it removes the snapshot from the list.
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

// commit adds a checksum to the meta.json of the snapshot id, which was just written, and adds the snapshot to the
// list. It then deletes all but the newest retainSnapshots snapshots.
func (s *Snapshots) commit(id string) error {
	if err := sealFile(filepath.Join(s.dir, snapshotFolder, id), election.SnapshotMetaFile); err != nil {
		return err
	}
	if err := s.loadMeta(id); err != nil {
		return err
	}
	return s.prune()
}

// Renew replaces all snapshots with new ones. take writes one. The node doesn't need them to continue, so meanwhile a
// failed write is only returned, and doesn't stop it.
func (s *Snapshots) Renew(take func() error) error {
	s.renewing.Store(true)
	defer s.renewing.Store(false)

	for range retainSnapshots {
		if err := take(); err != nil {
			return err
		}
	}
	return nil
}

// prune deletes all but the newest retainSnapshots snapshots.
func (s *Snapshots) prune() error {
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

// Open implements raft.SnapshotStore. It also verifies meta.json. Passing the reader to Received yields the snapshot's
// metadata.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	// If the file is unreadable, s.store.Open reports that below.
	description, _ := readFile(filepath.Join(s.dir, snapshotFolder, id), election.SnapshotMetaFile)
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

// Remove deletes the snapshot id. Callers must remove a snapshot that turns out to be unusable, or the next start would
// fail on it.
func (s *Snapshots) Remove(id string) error {
	s.setMeta(id, nil)
	folder := filepath.Join(s.dir, snapshotFolder)
	if err := os.RemoveAll(filepath.Join(folder, id)); err != nil {
		return err
	}
	return durable.SyncFolder(folder)
}

// snapshotSink wraps Raft's sink. It syncs the file as it grows, and reports failed writes to the node.
type snapshotSink struct {
	raft.SnapshotSink
	snapshots *Snapshots
	sync      func(path string) error // durable.SyncFolder, which also syncs files, unless a test replaces it
	head      snapshotHead            // the first bytes written, which contain the feature level
	written   int64                   // the number of bytes written
	tail      []byte                  // the last of those bytes, for ReadUnfinished
	unsynced  int                     // the number of bytes written since the last sync
	isClosed  bool                    // Raft closes the sink again after the state machine has closed it
}

// syncedBytes is how much of a snapshot is written between two syncs. If a large snapshot were synced all at once,
// writes to the Raft log would have to wait for it.
const syncedBytes = 4 << 20

// Write fails before the snapshot fills the disk. The node can keep serving without a new snapshot, but not without
// room for its log.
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

// stateFile returns the temporary path of the file that Raft writes the state to. Close renames its directory.
func (s *snapshotSink) stateFile() string {
	return filepath.Join(s.snapshots.dir, snapshotFolder, s.ID()+".tmp", election.SnapshotStateFile)
}

// Close completes the snapshot. It records the snapshot's feature level in node.json before Raft gives the snapshot its
// final name.
func (s *snapshotSink) Close() error {
	if s.isClosed {
		return nil
	}
	s.isClosed = true
	s.snapshots.untrack(s)

	if err := s.snapshots.marking.raise(s.head.level()); err != nil {
		return errors.Join(s.report(err), s.Cancel())
	}
	// Raft syncs both files and the directory snapshots/, but not the snapshot's own directory, which holds the files'
	// names.
	if err := s.sync(filepath.Dir(s.stateFile())); err != nil {
		return errors.Join(s.report(err), s.Cancel())
	}
	if err := s.SnapshotSink.Close(); err != nil {
		return s.report(err)
	}
	return s.report(s.snapshots.commit(s.ID()))
}

// Cancel deletes the unfinished snapshot. Raft's sink leaves it on the disk if it can't flush or close the file.
func (s *snapshotSink) Cancel() error {
	s.snapshots.untrack(s)
	return errors.Join(s.SnapshotSink.Cancel(), os.RemoveAll(filepath.Dir(s.stateFile())))
}

func (s *snapshotSink) report(err error) error { return s.snapshots.report(err) }

// report stops the node if err is a failed write, and returns err. If files were deleted, only the snapshot fails. The
// rest of the data directory may be deleted next, and the node's memory would then be the last copy.
func (s *Snapshots) report(err error) error {
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !s.renewing.Load() && !s.deletion.Check() {
		s.fail(WriteError("snapshot", s.dir, err))
	}
	return err
}

// newest verifies the checksums of the snapshots in all, which are sorted newest first, and fills s.known. It returns
// the newest snapshot, or nil if there is none. If that one is damaged, it returns an error. Raft would silently fall
// back on an older snapshot, although the log may no longer have the entries after it.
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

// configure writes configuration into the meta.json of the restored snapshot id, which has none yet. A node that
// receives the snapshot needs it to know which voters can confirm the snapshot's state.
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

// snapshotReader is a reader for a snapshot that also carries its metadata, for Received.
type snapshotReader struct {
	io.ReadCloser
	meta *raft.SnapshotMeta
}

// Received returns the metadata of the snapshot behind reader, which must be the reader that Raft has passed to the
// state machine's Restore.
func Received(reader io.ReadCloser) (*raft.SnapshotMeta, error) {
	if opened, ok := election.OpenedSnapshot(reader).(*snapshotReader); ok {
		return opened.meta, nil
	}
	return nil, errors.New("the snapshot does not say which it is")
}
