package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/quorum"
)

// The subdirectories of a data directory whose files are managed by other packages.
const (
	CityLogFolder = "logs"
	HistoryFolder = "history"                 // the sealed segments, from feature level 2
	Level1Folder  = HistoryFolder + "/level1" // the city logs as they were when the cluster left level 1
)

// Steps are the steps of Empty, in order, after which it calls its failpoint. Tests use that to pause or crash there.
var Steps = []string{
	"empty-proof", "empty-kept", "empty-log", "empty-snapshots", "empty-city-logs", "empty-marker", "empty-done",
}

// Empty prepares the data directory of a removed incarnation for the next incarnation. It moves the Raft log with its
// term and vote, the snapshots, the history and the city logs to ReplacedFolder. Other files stay where they are.
//
// If ReplacedFolder already holds clients' operations, and is less than ReplacedLifetime old, it is not overwritten,
// and the data of this incarnation is deleted instead. However, data with committed entries that the cluster has lost
// is always kept; see RolledBack.
//
// removal must prove the removal of the incarnation that owns the directory, or Empty changes nothing. Empty first
// stores the proof in removal.json, so that Open can finish the work after a crash. The directory must not be open in
// any process. failpoint, which may be nil, is called after each of Steps.
func Empty(ctx context.Context, config Config, removal *quorum.Removal, failpoint func(step string)) (err error) {
	if failpoint == nil {
		failpoint = func(string) {}
	}
	if config.Logger == nil {
		config.Logger = slog.New(slog.DiscardHandler)
	}
	if removal == nil {
		return errors.New("nothing is deleted without proof that the node was removed")
	}
	if err := removal.Check(); err != nil {
		return fmt.Errorf("nothing is deleted: %w", err)
	}
	if err := prepare(config.Dir); err != nil {
		return err
	}
	lock, err := Lock(ctx, config.Dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	done, err := finishEmptying(ctx, &config, failpoint)
	if err != nil {
		return err
	}
	if done != nil && done.ID == removal.ID && done.Next == removal.Next {
		return nil // an earlier call for this removal was interrupted, and has now been finished
	}
	isEmptied, err := checkOwner(ctx, &config, removal)
	if err == nil && isEmptied {
		err = fmt.Errorf("data directory %s already belongs to incarnation %d", config.Dir, removal.Next)
	}
	if err == nil {
		err = checkBackup(ctx, &config, removal)
	}
	if err != nil {
		return fmt.Errorf("nothing is deleted: %w", err)
	}
	if err := replaceFile(config.Dir, removalFile, encodeRemoval(removal)); err != nil {
		return err
	}
	failpoint("empty-proof")
	_, err = finishEmptying(ctx, &config, failpoint)
	return err
}

// checkOwner returns an error unless removal applies to the data directory. It does if the directory belongs to the
// removed incarnation or the next one, or has never been used. isEmptied reports whether it already belongs to the next
// one.
func checkOwner(ctx context.Context, config *Config, removal *quorum.Removal) (isEmptied bool, err error) {
	if removal.ID != config.ID {
		return false, fmt.Errorf("node %s was removed, and this is node %s", removal.ID, config.ID)
	}
	marker, marked, err := readMarker(config.Dir)
	if err != nil {
		return false, err
	}
	// Without node.json (the marker), nothing shows which incarnation the data belongs to. Folder.check then fails if
	// any node has stored data here.
	if !marked {
		return false, (&Folder{}).check(ctx, config, false)
	}
	if err := marker.check(config); err != nil {
		return false, err
	}
	if marker.Incarnation != removal.Incarnation && marker.Incarnation != removal.Next {
		return false, fmt.Errorf("incarnation %d was removed, but data directory %s belongs to incarnation %d",
			removal.Incarnation, config.Dir, marker.Incarnation)
	}
	return marker.Incarnation == removal.Next, nil
}

// checkBackup returns an error if the data directory has data from a different cluster than the one that removed the
// node. That can happen if two clusters have the same node IDs, but weren't restored from the same backup.
func checkBackup(ctx context.Context, config *Config, removal *quorum.Removal) error {
	marker, marked, err := readMarker(config.Dir)
	if err != nil || !marked || marker.Backup == removal.Backup {
		return err
	}
	folder := Folder{Marker: marker}
	if err := folder.check(ctx, config, true); err != nil {
		return err
	}
	if !folder.Fresh() || folder.isFreshlyRestored() {
		return fmt.Errorf("the cluster that removed it comes from %s, and data directory %s from %s", removal.Backup,
			config.Dir, marker.Backup)
	}
	return nil
}

// finishEmptying empties the data directory if it has a removal.json, and returns the proof in that file, or nil if
// there is none. The directory must be locked.
//
// Every step can be repeated after a crash. Once node.json has the number of the next incarnation, the directory
// belongs to that incarnation, and finishEmptying deletes only removal.json.
func finishEmptying(ctx context.Context, config *Config, failpoint func(step string)) (*quorum.Removal, error) {
	path := filepath.Join(config.Dir, removalFile)
	data, err := readFile(config.Dir, removalFile)
	if data == nil {
		return nil, err
	}
	// If a newer version of DEMS wrote node.json, it also wrote removal.json. Report the version, and not that this
	// binary cannot decode the file, which would look like damage.
	if _, _, err := readMarker(config.Dir); errors.Is(err, cluster.ErrNewer) {
		return nil, err
	}
	removal, err := decodeRemoval(data)
	if err != nil {
		return nil, damaged("%s is damaged (%w), so nothing is deleted (%s)", path, err, moveAway)
	}
	isEmptied, err := checkOwner(ctx, config, removal)
	if err != nil {
		return nil, damaged("%s does not belong here, so nothing is deleted: %w (%s)", path, withoutAdvice(err), moveAway)
	}
	if !isEmptied {
		if err := keepReplaced(ctx, config); err != nil {
			return nil, WriteError("the node's former data", filepath.Join(config.Dir, ReplacedFolder), err)
		}
		failpoint("empty-kept")

		if err := deleteAll(config, failpoint); err != nil {
			return nil, WriteError("an emptied data directory", config.Dir, err)
		}
		marker := Marker{
			Format: markerFormat, ID: config.ID, Incarnation: removal.Next, Cities: config.Cities.String(),
			Backup: removal.Backup,
		}
		former, marked, err := readMarker(config.Dir)
		if err != nil {
			return nil, err
		}
		if marked {
			marker.Format, marker.Cities = former.Format, former.Cities
		}
		if err := writeMarker(config.Dir, marker); err != nil {
			return nil, err
		}
	}
	failpoint("empty-marker")
	if err := errors.Join(os.Remove(path), durable.SyncFolder(config.Dir)); err != nil {
		return nil, WriteError("an emptied data directory", config.Dir, err)
	}
	failpoint("empty-done")
	return removal, nil
}

// moveAway says what to do about a removal.json that cannot be used.
const moveAway = "first move the file away and start the node again"

// deleteAll deletes the data of the removed incarnation, and creates an empty raft.db, because a directory with a
// node.json must have one. All of this is durable when deleteAll returns, so a power failure can't bring old files back
// once the directory belongs to the next incarnation.
func deleteAll(config *Config, failpoint func(step string)) error {
	path := filepath.Join(config.Dir, logFile)
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	// Make this deletion durable before the others. keepReplaced relies on the rest of the data being complete as long
	// as raft.db exists, even after a power failure.
	if err := durable.SyncFolder(config.Dir); err != nil {
		return err
	}
	if err := forgetLostHistory(config.Dir); err != nil {
		return err
	}
	failpoint("empty-log")
	if err := deleteContent(filepath.Join(config.Dir, snapshotFolder)); err != nil {
		return err
	}
	failpoint("empty-snapshots")
	for _, name := range []string{HistoryFolder, CityLogFolder} {
		setAside(config.Dir, name)
		if err := deleteContent(filepath.Join(config.Dir, name)); err != nil {
			return err
		}
	}
	failpoint("empty-city-logs")
	bolt, err := openBolt(path)
	if err != nil {
		return err
	}
	return errors.Join(bolt.Close(), durable.SyncFolder(config.Dir))
}

// deleteContent deletes everything in dir, if it exists. dir itself stays, because it may be a mount point.
func deleteContent(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
	}
	if err != nil {
		return err
	}
	return durable.SyncFolder(dir)
}
