package storage

import (
	"bytes"
	"context"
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

	"github.com/go-json-experiment/json"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// A data folder that was restored from a backup has the state, its history and restored.json,
// which names the backup. The first node that opens the folder owns it. While the folder is being
// filled, the file is called restoring.json, so a half-filled folder is never taken for a whole
// one.
const (
	restoringFile     = "restoring.json"
	restoredFile      = "restored.json"
	restorationFormat = 1 // of a backup of level 1
	restoredTerm      = 1 // in which a restored log begins, as a new one does
)

// restoredFolders are the folders that a restoration fills.
var restoredFolders = []string{snapshotFolder, HistoryFolder, CityLogFolder}

// restoration is the content of restored.json.
type restoration struct {
	Format int              `json:"format"` // the level of the state; it becomes the format of node.json
	Backup cluster.BackupID `json:"backup"`
	Cities string           `json:"cities"`
	Lacks  *Lacks           `json:"lacks,omitzero"`
}

// Lacks is the history that a backup of level 2 has lacked. The first leader of the restored cluster
// has it dropped from the state.
type Lacks struct {
	KeepFrom uint64      `json:"keepFrom,omitzero"` // the number after that of the last missing segment
	Logs     []dems.City `json:"logs,omitempty"`    // whose level-1 records are missing
}

// readRestoration reads restored.json, nil if there is none. A folder that was not filled to its
// end is an error.
func readRestoration(dir string) (*restoration, error) {
	unusable := func(path string, cause error) error {
		if exists(filepath.Join(dir, markerFile)) { // it may have orders that the backup lacks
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

// restoreAgain is the cure only for a restored folder that has never been part of a cluster.
const restoreAgain = "move the directory away, and restore the backup again"

// CheckRestored returns an error if a folder that has only a restored state names another backup or other cities than
// that state does. restored.json has no checksum.
func (f *Folder) CheckRestored(backup cluster.BackupID, cities dems.Cities) error {
	if !f.isFreshlyRestored() || backup == f.Marker.Backup && cities.String() == f.Marker.Cities {
		return nil
	}
	return fmt.Errorf("data directory %s was restored from %s with the cities %s, according to its %s, but its state "+
		"is %s with %s: %s",
		f.config.Dir, f.Marker.Backup, f.Marker.Cities, restoredFile, backup, cities, restoreAgain)
}

// Restoration is a data folder that is being filled from a backup. It is not safe for concurrent
// use.
type Restoration struct {
	dir    string
	backup cluster.BackupID
	cities string        // as dems.Cities.String
	level  cluster.Level // of the state, once it is written
	lacks  *Lacks
	store  *raft.FileSnapshotStore
	lock   *os.File
}

// BeginRestore begins to fill a data folder from a backup. The folder must be empty or not exist,
// or hold what an interrupted restoration has left, which is deleted. Finish or Abort ends the
// restoration.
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

// begin marks the folder, and deletes what an interrupted restoration has left.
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

// mark writes restoring.json. No node has stopped, so the advice of WriteError would be wrong.
func (r *Restoration) mark() error {
	data := encodeJSON(restoration{int(r.level), r.backup, r.cities, r.lacks})
	return durable.Write(filepath.Join(r.dir, restoringFile), 0o600, data)
}

// checkEmpty makes sure that a folder holds nothing but what an interrupted restoration has left.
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
			// Left by a restoration that was interrupted before it wrote anything else.
		case statErr == nil && (name == restoringFile || slices.Contains(restoredFolders, name)):
		default:
			return fmt.Errorf("data directory %s is not empty (it holds %s): a backup can only be restored into an "+
				"empty directory", dir, name)
		}
	}
	return nil
}

// deleteContent deletes what a restoration fills a folder with.
func (r *Restoration) deleteContent() (err error) {
	for _, name := range restoredFolders {
		err = errors.Join(err, os.RemoveAll(filepath.Join(r.dir, name)))
	}
	return err
}

// State writes the state that write returns, and marks the folder with its level.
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

// Records adds the next level-1 records of a city, whole lines, to its log. The state comes first.
func (r *Restoration) Records(city dems.City, lines []byte) error {
	file, err := os.OpenFile(r.logOf(city), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(lines)
	return errors.Join(err, file.Close())
}

// DropRecords deletes the records that a city has so far.
func (r *Restoration) DropRecords(city dems.City) error { return os.RemoveAll(r.logOf(city)) }

func (r *Restoration) logOf(city dems.City) string {
	folder := CityLogFolder
	if feature.Has(r.level, feature.History) {
		folder = Level1Folder
	}
	return filepath.Join(r.dir, folder, city.String()+".log")
}

// Lack records the history that the backup lacks.
func (r *Restoration) Lack(lacks Lacks) error {
	r.lacks = &lacks
	return r.mark()
}

// Finish makes the folder one that a node can be started with. After an error a node can start with
// all of it or with nothing.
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

// syncTree makes a folder and everything in it durable, if it exists.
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

// Abort deletes what was written. The folder itself stays.
func (r *Restoration) Abort() error {
	err := r.deleteContent()
	if err == nil {
		err = os.Remove(filepath.Join(r.dir, restoringFile))
	}
	return errors.Join(err, durable.SyncFolder(r.dir), r.lock.Close())
}

// adopt deletes restored.json when node.json says the same. A crash may have come between the two.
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

// isSeed reports whether the folder has only what was restored from a backup: the incarnation has
// no log yet.
func (f *Folder) isFreshlyRestored() bool {
	return f.Marker.Backup != cluster.BackupID{} && f.Marker.IsFounder() && f.Extent.Last == 0 &&
		f.Newest != nil && f.Newest.Index == f.Marker.Backup.Index
}

// StartFromBackup begins the log of a cluster that was restored from a backup. It follows on the
// state with an entry that ends the old cluster, and the configuration of the new one. Nodes that
// were restored from the same backup, and are given the same configuration, write the same.
func (f *Folder) StartFromBackup(configuration raft.Configuration) error {
	if !f.isFreshlyRestored() {
		return errors.New("the data directory has not been restored from a backup, or has been used since")
	}
	// A crash after this one leaves a folder that is still a seed.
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
