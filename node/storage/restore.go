package storage

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/stored/durable"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// A data directory that was restored from a backup has a snapshot of the state, the history, and restored.json, which
// identifies the backup. The first node that opens the directory becomes its owner. While the directory is being
// filled, the file is called restoring.json, so that a half-filled directory is never mistaken for a complete one.
const (
	restoringFile     = "restoring.json"
	restoredFile      = "restored.json"
	restorationFormat = 1 // the lowest format, which a backup of feature level 1 has
	restoredTerm      = 1 // the Raft term in which a restored cluster starts, like a new one
)

// restoredFolders are the subdirectories that a restore fills.
var restoredFolders = []string{snapshotFolder, HistoryFolder, CityLogFolder}

// restoration is the content of restored.json.
type restoration struct {
	Format int              `json:"format"` // the feature level of the state; it becomes the format of node.json
	Backup cluster.BackupID `json:"backup"`
	Cities string           `json:"cities"`
	Lacks  *Lacks           `json:"lacks,omitzero"`
}

// Lacks describes the history that is missing from a backup of feature level 2 or higher. The restored state still
// refers to that history, until the first leader of the new cluster appends an entry that drops it.
type Lacks struct {
	KeepFrom uint64      `json:"keepFrom,omitzero"` // the number of the history segment after the last missing one
	Logs     []dems.City `json:"logs,omitempty"`    // the cities whose logs from feature level 1 are missing
}

// readRestoration returns the content of restored.json, or nil if there is none. It returns an error if a restore into
// dir was interrupted.
func readRestoration(dir string) (*restoration, error) {
	unusable := func(path string, cause error) error {
		// If a node has used the directory, it may hold orders that the backup lacks, so don't advise restoring again.
		if exists(filepath.Join(dir, markerFile)) {
			return fmt.Errorf("%s is damaged or left over, and a node has used the directory since the restore: "+
				"delete it, and keep all other files", path)
		}
		return fmt.Errorf("%s: %w: %s", path, cause, restoreAgain)
	}

	path := filepath.Join(dir, restoringFile)
	if _, err := os.Lstat(path); err == nil {
		return nil, unusable(path, errors.New("restoring a backup was interrupted"))
	}
	data, err := readFile(dir, restoredFile)
	if data == nil {
		return nil, err
	}

	path, r := filepath.Join(dir, restoredFile), new(restoration)
	if err := checkNotNewer(path, data); err != nil {
		return nil, fmt.Errorf("%w. If that was this one, %v", err, unusable(path, errors.New("it is damaged")))
	}
	if err := json.Unmarshal(data, r); err != nil {
		return nil, unusable(path, fmt.Errorf("it is damaged (%w)", err))
	}
	_, err = dems.ParseCities(r.Cities)
	if err != nil || !bytes.Equal(encodeJSON(r), data) || r.Format < restorationFormat || r.Backup.Index == 0 {
		return nil, unusable(path, errors.New("it is damaged, or another version wrote it"))
	}
	return r, nil
}

// IsRestored reports whether dir is the data directory of a node whose cluster was restored from a backup.
func IsRestored(dir string) bool {
	marker, _, _ := readMarker(dir) // a node with a damaged marker doesn't start
	return marker.Backup != cluster.BackupID{} || exists(filepath.Join(dir, restoredFile))
}

// Origin returns the backup that the cluster was restored from, or the zero ID.
func (s *Stopped) Origin() cluster.BackupID { return s.backup }

// restoreAgain is the advice for an unusable restored directory. It is safe only if no cluster has used the directory.
const restoreAgain = "move the directory away, and restore the backup again"

// CheckRestored detects damage to restored.json, which has no checksum. backup and cities are the values in the
// restored state. If the directory is freshly restored, they must match those that were taken from the file.
func (f *Folder) CheckRestored(backup cluster.BackupID, cities dems.Cities) error {
	if !f.isFreshlyRestored() || backup == f.Marker.Backup && cities.String() == f.Marker.Cities {
		return nil
	}
	return fmt.Errorf("data directory %s was restored from %s with the cities %s, according to its %s, but its state "+
		"is %s with %s: %s",
		f.config.Dir, f.Marker.Backup, f.Marker.Cities, restoredFile, backup, cities, restoreAgain)
}

// Restoration is a data directory that is being filled from a backup. It is not safe for concurrent use.
type Restoration struct {
	dir    string
	backup cluster.BackupID
	cities string        // in the format of dems.Cities.String
	level  cluster.Level // the feature level of the state, once State has written it
	lacks  *Lacks
	store  *raft.FileSnapshotStore
	lock   *os.File
}

// BeginRestore starts filling the data directory dir from a backup. dir must be empty or not exist, or hold only the
// remains of an interrupted restore, which are deleted. The caller must call Finish or Abort.
func BeginRestore(ctx context.Context, dir string, backup cluster.BackupID, cities dems.Cities) (*Restoration, error) {
	if err := prepare(dir); err != nil {
		return nil, err
	}
	lock, err := Lock(ctx, dir)
	if err != nil {
		return nil, err
	}
	r := &Restoration{dir: dir, backup: backup, cities: cities.String(), level: cluster.Level1, lock: lock}
	if err = checkEmpty(dir); err == nil {
		err = r.begin()
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return r, nil
}

// begin writes restoring.json, and deletes the remains of an interrupted restore.
func (r *Restoration) begin() error {
	err := r.mark()
	if err == nil {
		err = errors.Join(r.deleteContent(), os.Mkdir(filepath.Join(r.dir, CityLogFolder), 0o700))
	}
	if err == nil {
		r.store, err = raft.NewFileSnapshotStoreWithLogger(r.dir, 1, hclog.NewNullLogger())
	}
	if err != nil {
		return fmt.Errorf("restore into data directory %s: %w", r.dir, err)
	}
	return nil
}

// mark writes restoring.json. It doesn't use replaceFile, whose errors advise starting the node again.
func (r *Restoration) mark() error {
	data := encodeJSON(restoration{int(r.level), r.backup, r.cities, r.lacks})
	return durable.Write(filepath.Join(r.dir, restoringFile), 0o600, data)
}

// checkEmpty returns an error if dir holds anything but the remains of an interrupted restore.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("data directory %s: %w", dir, err)
	}
	_, statErr := os.Lstat(filepath.Join(dir, restoringFile))
	for _, entry := range entries {
		switch name := entry.Name(); {
		case name == "lost+found":
		case name == restoringFile+".tmp", strings.HasPrefix(name, probePrefix):
			// These are left by a restore that was interrupted before it wrote anything else.
		case statErr == nil && (name == restoringFile || slices.Contains(restoredFolders, name)):
		default:
			return fmt.Errorf("data directory %s is not empty (it holds %s): a backup can only be restored into an "+
				"empty directory", dir, name)
		}
	}
	return nil
}

// deleteContent deletes the subdirectories that a restore fills.
func (r *Restoration) deleteContent() (err error) {
	for _, name := range restoredFolders {
		err = errors.Join(err, os.RemoveAll(filepath.Join(r.dir, name)))
	}
	return err
}

// State stores the state as a Raft snapshot, and records its feature level in restoring.json. write must write the
// encoded state.
func (r *Restoration) State(write func(io.Writer) error) error {
	var head snapshotHead
	sink, err := r.store.Create(raft.SnapshotVersionMax, r.backup.Index, restoredTerm, raft.Configuration{}, 0, nil)
	if err == nil {
		if err = write(io.MultiWriter(sink, &head)); err == nil {
			err = sink.Close()
		} else {
			err = errors.Join(err, sink.Cancel())
		}
	}
	if err == nil && feature.Has(head.level(), feature.History) {
		r.level = head.level()
		err = errors.Join(r.mark(), os.MkdirAll(filepath.Join(r.dir, Level1Folder), 0o700))
	}
	if err != nil {
		return fmt.Errorf("restore into data directory %s: %w", r.dir, err)
	}
	return nil
}

// ReplaceState is like State, but replaces the stored state with another one of the same feature level, which has id.
func (r *Restoration) ReplaceState(id cluster.BackupID, write func(io.Writer) error) error {
	snapshots := filepath.Join(r.dir, snapshotFolder)
	r.backup = id
	if err := errors.Join(os.RemoveAll(snapshots), os.Mkdir(snapshots, 0o700), r.mark()); err != nil {
		return fmt.Errorf("restore into data directory %s: %w", r.dir, err)
	}
	return r.State(write)
}

// Records appends lines to the log of city. They must be whole city log records from feature level 1. Records must be
// called after State, because the feature level determines where the log is stored.
func (r *Restoration) Records(city dems.City, lines []byte) error {
	file, err := os.OpenFile(r.logOf(city), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(lines)
	return errors.Join(err, file.Close())
}

// DropRecords deletes the records that Records has stored for city.
func (r *Restoration) DropRecords(city dems.City) error { return os.RemoveAll(r.logOf(city)) }

func (r *Restoration) logOf(city dems.City) string {
	folder := CityLogFolder
	if feature.Has(r.level, feature.History) {
		folder = Level1Folder
	}
	return filepath.Join(r.dir, folder, city.String()+".log")
}

// Lack records in restoring.json which history is missing from the backup.
func (r *Restoration) Lack(lacks Lacks) error {
	r.lacks = &lacks
	return r.mark()
}

// Finish syncs the directory, makes it available for a node to start with, and releases its lock. Even after an error,
// a node never starts with only part of the backup.
func (r *Restoration) Finish() error {
	err := durable.SyncFolder(r.dir)
	for _, name := range restoredFolders {
		err = errors.Join(err, syncTree(filepath.Join(r.dir, name)))
	}
	if err == nil {
		err = os.Rename(filepath.Join(r.dir, restoringFile), filepath.Join(r.dir, restoredFile))
	}
	if err != nil {
		return errors.Join(fmt.Errorf("restore into data directory %s: %w", r.dir, err), r.Abort())
	}
	return errors.Join(durable.SyncFolder(r.dir), r.lock.Close())
}

// syncTree makes a directory and everything in it durable, if it exists.
func syncTree(dir string) error {
	if !exists(dir) {
		return nil
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return durable.SyncFolder(path)
	})
}

// Abort deletes what was written. The directory itself stays.
func (r *Restoration) Abort() error {
	err := r.deleteContent()
	if err == nil {
		err = os.Remove(filepath.Join(r.dir, restoringFile))
	}
	return errors.Join(err, durable.SyncFolder(r.dir), r.lock.Close())
}

// removeFile deletes restored.json, whose content is now in marker, the content of node.json. It first checks that the
// two agree, because after a crash node.json may have been written by an earlier start.
func (r *restoration) removeFile(dir string, marker *Marker) error {
	if marker.Backup != r.Backup || marker.Incarnation != 1 {
		return damaged("data directory %s holds %s, but %s says that it was restored from %s", dir, marker.Backup,
			restoredFile, r.Backup)
	}
	if err := errors.Join(os.Remove(filepath.Join(dir, restoredFile)), durable.SyncFolder(dir)); err != nil {
		return WriteError("a restored data directory", dir, err)
	}
	return nil
}

// isFreshlyRestored reports whether the directory holds only what was restored from a backup, and has no log entries
// yet.
func (f *Folder) isFreshlyRestored() bool {
	return f.Marker.Backup != cluster.BackupID{} && f.Marker.IsFounder() && f.Extent.Last == 0 &&
		f.Newest != nil && f.Newest.Index == f.Marker.Backup.Index
}

// StartFromBackup bootstraps the log of a freshly restored node. After the restored state, it appends an entry that
// discards the old cluster's members and sessions, and then configuration, the Raft configuration of the new cluster.
// Nodes that were restored from the same backup, and are given the same configuration, write identical entries.
func (f *Folder) StartFromBackup(configuration raft.Configuration) error {
	if !f.isFreshlyRestored() {
		return errors.New("the data directory has not been restored from a backup, or has been used since")
	}
	// After a crash between these two writes, the directory still counts as freshly restored, so both are repeated.
	if err := f.Snapshots.configure(f.Newest.ID, configuration); err != nil {
		return err
	}
	backup := f.Marker.Backup
	first := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RestoreEntry, Backup: backup})
	return f.Log.StoreLogs([]*raft.Log{
		{Index: backup.Index + 1, Term: restoredTerm, Type: raft.LogCommand, Data: first},
		{Index: backup.Index + 2, Term: restoredTerm, Type: raft.LogConfiguration,
			Data: raft.EncodeConfiguration(configuration)},
	})
}
