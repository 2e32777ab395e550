package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/internal/wait"
	"dems/node/election"
	"dems/node/internal/rollback"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"golang.org/x/sys/unix"
)

const (
	logFile     = "raft.db"
	probePrefix = ".writable-" // begins the names of the temporary files with which prepare tests for write access
)

// Config specifies which data directory to open, and for which node.
type Config struct {
	Dir    string
	ID     cluster.NodeID
	Cities dems.Cities
	Logger *slog.Logger
	// Founders is the number of nodes in --peers, including this one. If the files don't show how many members the
	// cluster has, it determines the advice in errors about damage. If it is 0, the advice is always to replace the
	// node.
	Founders int
	// Fail is called with the error when a write has failed or damage was found. The node must then
	// stop.
	Fail func(error)
	// Observe is called with the duration of each write of log entries. It may be nil.
	Observe func(time.Duration)
	// Writing is called before each write to the Raft log. Tests block in it to simulate a slow disk. It may be nil.
	Writing func()
	// Storing is called with the data of each entry, before and after it is stored. Tests damage data in it. It may be
	// nil.
	Storing func(data []byte, isStored bool)
}

// Folder is an open data directory, locked against other processes. Marker, Topology, Extent and Newest describe the
// directory as it was when it was opened, and are not updated afterwards.
type Folder struct {
	Marker    Marker           // the content of node.json
	Topology  cluster.Topology // the content of topology.json; zero if there is none
	Log       *Log
	Snapshots *Snapshots
	Deletion  *Deletion
	Extent    Extent             // describes the Raft log
	Newest    *raft.SnapshotMeta // the newest snapshot; nil if there was none
	applied   applied            // the node's progress before the directory was opened
	marking   *marking           // keeps node.json up to date
	config    *Config
	lock      *os.File // the directory itself, on which the lock is held
}

// Fresh reports whether this incarnation has never been part of a cluster: the directory has neither log entries nor
// snapshots, or only what was restored from a backup.
func (f *Folder) Fresh() bool { return f.Extent.Last == 0 && f.Newest == nil || f.isFreshlyRestored() }

// Open checks and opens a data directory. It creates the directory if it does not exist, and finishes an interrupted
// Empty.
func Open(ctx context.Context, config Config) (*Folder, error) {
	if config.Observe == nil {
		config.Observe = func(time.Duration) {}
	}
	if config.Writing == nil {
		config.Writing = func() {}
	}
	fail := config.Fail
	config.Fail = func(err error) { fail(advise(&config, err)) }

	if err := RefuseLegacy(config.Dir); err != nil {
		return nil, err
	}
	if err := checkPermissions(config.Dir); err != nil {
		return nil, err
	}
	if err := prepare(config.Dir); err != nil {
		return nil, err
	}
	lock, err := Lock(ctx, config.Dir)
	if err != nil {
		return nil, err
	}
	folder, err := openLocked(ctx, config)
	if err != nil {
		return nil, errors.Join(advise(&config, err), lock.Close())
	}
	folder.lock = lock
	return folder, nil
}

// openLocked does the work of Open once the directory is locked.
func openLocked(ctx context.Context, config Config) (*Folder, error) {
	removal, err := finishEmptying(ctx, &config, func(string) {})
	if err != nil {
		return nil, err
	}
	if removal != nil {
		config.Logger.Info("finished emptying the data directory, which a restart had interrupted", "removed", removal.Incarnation, "next", removal.Next,
			"peers", removal.Peers)
	}
	restored, err := readRestoration(config.Dir)
	if err != nil {
		return nil, err
	}
	marker, marked, err := readMarker(config.Dir)
	if err != nil {
		return nil, err
	}
	if !marked { // this is the first start, and initialize will write node.json
		marker = Marker{Format: markerFormat, ID: config.ID, Incarnation: 1, Cities: config.Cities.String()}
		if restored != nil {
			marker.Format = restored.Format
			marker.Cities = restored.Cities
			marker.Backup = restored.Backup
			marker.Lacks = restored.Lacks
		}
	}
	if err := marker.check(&config); err != nil {
		return nil, err
	}
	folder := &Folder{Marker: marker, marking: &marking{dir: config.Dir, marker: marker}, config: &config}
	folder.applied = lastApplied(config.Dir, &marker)
	if err := folder.check(ctx, &config, marked); err != nil {
		return nil, err
	}
	if err := folder.checkApplied(&config); err != nil {
		return nil, err
	}
	if folder.Topology, err = readTopology(config.Dir, marked); err != nil {
		return nil, err
	}
	if err := folder.checkAgreement(config.Dir); err != nil {
		return nil, err
	}
	path := filepath.Join(config.Dir, logFile)
	bolt, err := openBolt(path)
	if err != nil {
		return nil, err
	}
	if _, err := removeLogCopy(path); err != nil {
		config.Logger.Warn("could not delete an unfinished copy of the Raft log; the node does not need it", "error", err)
	}
	if folder.Deletion, err = watchDeletion(path); err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	folder.Log = &Log{
		bolt: bolt, path: path, dir: config.Dir, fail: config.Fail, observe: config.Observe, writing: config.Writing,
		storing: config.Storing,
	}
	folder.Log.deletion = folder.Deletion
	folder.Snapshots.deletion = folder.Deletion
	folder.marking.deletion = folder.Deletion
	folder.Log.noteRaise(folder.Extent.raise)
	folder.Log.marking, folder.Snapshots.marking = folder.marking, folder.marking
	if err = folder.initialize(&config, marked, restored); err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	if err := folder.sealAll(config.Dir); err != nil {
		config.Logger.Warn("could not add checksums to files from an earlier version; the next start tries again", "error", err)
	}
	return folder, nil
}

// initialize makes the writes that are needed before Raft starts. It claims a new directory for this node, and cleans
// up what a crash has left half done. marked says whether node.json exists, and restored is the content of
// restored.json, or nil.
func (f *Folder) initialize(config *Config, marked bool, restored *restoration) (err error) {
	marker := f.Marker
	// Raft's term must not be lower than that of the restored snapshot.
	if !marked && f.isFreshlyRestored() {
		err = f.Log.SetUint64([]byte(election.KeyTerm), restoredTerm)
	}
	if !marked && err == nil {
		// A record of committed entries can only be left over from earlier data. It would make the new log look
		// incomplete.
		leftover := filepath.Join(config.Dir, rollback.CommittedFile)
		err = errors.Join(os.RemoveAll(leftover), durable.SyncFolder(config.Dir), writeMarker(config.Dir, marker))
	}
	if restored != nil && err == nil {
		err = restored.removeFile(config.Dir, &marker)
	}
	// An initial node of the cluster (a founder) with a term but no entries has crashed in the middle of bootstrapping.
	if err == nil && marker.IsFounder() && f.Fresh() && !f.isFreshlyRestored() && f.Extent.Term > 0 {
		err = election.UndoBootstrap(f.Log)
	}
	if err == nil && f.Extent.stale {
		config.Logger.Warn("removing entries from the Raft log that were never committed, and contradict the newest "+
			"snapshot; no acknowledged write is lost", "first", f.Extent.First, "last", f.Extent.Last, "snapshot", f.Newest.ID)
		err = f.Log.DeleteRange(f.Extent.First, f.Extent.Last)
		f.Extent.First, f.Extent.Last = 0, 0
	}
	if err == nil {
		err = f.Extent.closeGap(f.Log)
	}
	return err
}

// Close closes the data directory. Raft must have stopped.
func (f *Folder) Close() error { return errors.Join(f.Log.bolt.Close(), f.lock.Close()) }

// Lock locks dir. The lock is held until the returned file is closed, both in this process and in any child process
// that has inherited it. Callers must take the lock before they clean up anything, because files that look like the
// remains of a crash may belong to a running node.
func Lock(ctx context.Context, dir string) (*os.File, error) {
	folder, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, err)
	}
	err = wait.While(ctx, syscall.EWOULDBLOCK, lockTimeout, func() error {
		return syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	})
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = fmt.Errorf("%w: stop that process first", ErrInUse)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("data directory %s: %w", dir, err), folder.Close())
	}
	return folder, nil
}

// prepare creates dir if it does not exist, and checks that it is writable.
func prepare(dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("data directory %s cannot be created: %w", dir, err)
		}
	case err != nil:
		return fmt.Errorf("data directory %s: %w", dir, err)
	case !info.IsDir():
		return fmt.Errorf("data directory %s is not a directory: specify another or move the file away", dir)
	}
	if !exists(filepath.Join(dir, markerFile)) {
		if err := syncParents(dir); err != nil {
			return fmt.Errorf("data directory %s cannot be created: %w", dir, err)
		}
	}
	probe, err := os.CreateTemp(dir, probePrefix+"*")
	if err != nil {
		return fmt.Errorf("data directory %s cannot be written: %w", dir, errors.Unwrap(err))
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

// syncParents syncs the ancestors of a new data directory, so that its path survives a power failure. Any of them may
// have just been created, possibly by the caller. It stops at the first one that this user cannot read and write, and
// therefore hasn't created.
func syncParents(dir string) error {
	dir, err := filepath.Abs(dir)
	for err == nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		if unix.Access(dir, unix.R_OK|unix.W_OK) != nil {
			break
		}
		err = durable.SyncFolder(dir)
	}

	if errors.Is(err, syscall.EINVAL) { // an ancestor is on a file system that doesn't support syncing directories
		return nil
	}
	return err
}

// check checks the Raft log and the snapshots before anything is opened for writing, and sets f.Snapshots, f.Newest and
// f.Extent. marked says whether the directory has a node.json.
func (f *Folder) check(ctx context.Context, config *Config, marked bool) error {
	path := filepath.Join(config.Dir, logFile)
	info, err := os.Stat(path)
	present := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("raft log %s: %w", path, err)
	}
	switch {
	case present && !info.Mode().IsRegular():
		return damaged("raft log %s is not a file", path)
	case marked && !present:
		return damaged("raft log %s is missing, but node %s has run here (move it back if you can)", path, config.ID)
	case marked && info.Size() == 0:
		return damaged("raft log %s is empty, but node %s has run here", path, config.ID)
	case !marked && present && isUnfinished(path, info.Size()): // a crash has interrupted the first start
		if err := os.Remove(path); err != nil {
			return WriteError("raft log", config.Dir, err)
		}
		present = false
	}
	if err := f.checkSnapshots(ctx, config); err != nil {
		return err
	}
	after := uint64(0)
	if f.Newest != nil {
		after = f.Newest.Index
	}
	if present {
		if f.Extent, err = checkLog(ctx, path, f.Newest, marked); err != nil {
			return err
		}
	}

	// A restored snapshot has no members until the node bootstraps its cluster. Any other snapshot, and any log entry,
	// shows that a node has run here.
	hasOwnData := f.Extent.Last > 0 || f.Newest != nil && len(f.Newest.Configuration.Servers) > 0
	switch isFromBackup := f.Marker.Backup != (cluster.BackupID{}); {
	case marked || hasOwnData: // this is not a freshly restored directory, which the other cases are about
	case isFromBackup && !f.isFreshlyRestored():
		return fmt.Errorf("data directory %s does not hold %s, which its %s specifies: %s",
			config.Dir, f.Marker.Backup, restoredFile, restoreAgain)
	case !isFromBackup && !present && f.Newest != nil:
		return fmt.Errorf("data directory %s holds a restored state, but neither %s nor %s: %s",
			config.Dir, restoringFile, restoredFile, restoreAgain)
	}
	if !marked && (!f.Fresh() || f.Extent.Term > 0 && !f.isFreshlyRestored()) {
		return damaged("data directory %s holds a Raft log or snapshots but no %s (move it back if you can)",
			config.Dir, markerFile)
	}
	return f.checkContinuity(path, after, marked)
}

func (f *Folder) checkSnapshots(ctx context.Context, config *Config) error {
	all, err := election.FindSnapshots(config.Dir)
	if err != nil {
		return err
	}
	if f.Snapshots, err = openSnapshots(config.Dir, config.Logger, config.Fail); err != nil {
		return err
	}
	f.Newest, err = f.Snapshots.newest(all, config.Logger)
	if errors.Is(err, ErrReplace) && canRebuildNewest(ctx, config.Dir, all) {
		return damaged("%w (the Raft log contains all of its data, so first move that snapshot out of the data "+
			"directory, and start the node again)", withoutAdvice(err))
	}
	return err
}

// canRebuildNewest reports whether the node could do without the newest snapshot, all[0]. It can if the log has every
// entry up to that snapshot, starting from the previous snapshot or, if there is none, from the beginning.
func canRebuildNewest(ctx context.Context, dir string, all []election.SnapshotName) bool {
	var older election.SnapshotName
	if len(all) > 1 {
		older = all[1]
	}
	extent, err := checkLog(ctx, filepath.Join(dir, logFile), metaOf(older), true)
	return err == nil && !extent.stale && extent.First <= older.Index+1 && extent.Last >= all[0].Index
}

// checkContinuity checks that the log at path continues from the newest snapshot, which ends at index after, and that
// the log's term is consistent with the rest of the directory.
func (f *Folder) checkContinuity(path string, after uint64, marked bool) error {
	extent := &f.Extent
	switch {
	case extent.Last > after && extent.First > after+1:
		return damaged("raft log %s begins at index %d, but the newest snapshot ends at %d: snapshots are missing "+
			"(move them back if you can)", path, extent.First, after)
	// A restored directory without node.json is exempt, because initialize has yet to set its term.
	case f.Newest != nil && extent.Term < f.Newest.Term && marked:
		return damaged("raft log %s is at term %d, but the newest snapshot is of term %d: it is not this node's log",
			path, extent.Term, f.Newest.Term)
	// An initial node writes its first entry while bootstrapping, before it can vote or reach term 2. If it has done
	// either and its log is empty, it has lost its entries. Other nodes are exempt: they store a term before they
	// receive their first entry, and may crash in between. That is harmless, because they don't count towards a
	// majority until they have entries.
	case f.Marker.IsFounder() && f.Fresh() && (extent.Term > 1 || extent.voted):
		return damaged("raft log %s is empty, but this node has taken part in term %d: its log is lost", path, extent.Term)
	}
	return nil
}

// openBolt opens raft.db for writing. The earlier checks find most damage, but bbolt may still panic on some.
func openBolt(path string) (bolt *raftboltdb.BoltStore, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = corrupt(path, cause)
		}
	}()
	bolt, err = raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: boltOptions(false)})
	if err != nil {
		return nil, openError(path, err)
	}
	return bolt, nil
}
