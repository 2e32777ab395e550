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

// The folders of a data folder whose files other packages keep.
const (
	CityLogFolder = "logs"
	HistoryFolder = "history"                 // the sealed segments, from level 2 on
	Level1Folder  = HistoryFolder + "/level1" // the city logs as they were when the level was raised
)

// Steps are the steps of Empty, in order, at which it calls its failpoint.
var Steps = []string{
	"empty-proof", "empty-kept", "empty-log", "empty-snapshots", "empty-city-logs", "empty-marker", "empty-done",
}

// Empty moves the log, terms, votes, snapshots, history and city logs of a removed incarnation to
// ReplacedFolder, and makes the folder that of the next incarnation. Everything else in the folder
// stays. Operations that were put into ReplacedFolder less than ReplacedLifetime ago are never
// overwritten: the data of this incarnation is deleted instead. Data with committed entries that the
// cluster has lost is always kept; see RolledBack.
//
// The proof must be of the folder's own incarnation; otherwise Empty changes nothing. It writes the
// proof into the folder first, so that Open can finish what a crash interrupts. The folder must not
// be open, here or in another process. The failpoint, which may be nil, is called after each of
// Steps.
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
		return nil // the same, begun before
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

// whose returns an error unless a data folder is that of the removed incarnation or has no past. It
// reports whether the folder is already that of the next incarnation.
func checkOwner(ctx context.Context, config *Config, removal *quorum.Removal) (isEmptied bool, err error) {
	if removal.ID != config.ID {
		return false, fmt.Errorf("node %s was removed, and this is node %s", removal.ID, config.ID)
	}
	marker, marked, err := readMarker(config.Dir)
	if err != nil {
		return false, err
	}
	if !marked { // its content could be of any incarnation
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

// checkBackup returns an error if a folder with a past is not of the cluster that removed the node,
// but of one with the same names that was restored from another backup.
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

// finish finishes emptying a data folder if removal.json says that this was begun. It returns the
// proof, nil if there is none. The folder must be locked. Steps may be repeated. Once node.json
// names the next incarnation, the folder belongs to it, and finish deletes nothing more.
func finishEmptying(ctx context.Context, config *Config, failpoint func(step string)) (*quorum.Removal, error) {
	path := filepath.Join(config.Dir, removalFile)
	data, err := readFile(config.Dir, removalFile)
	if data == nil {
		return nil, err
	}
	if _, _, err := readMarker(config.Dir); errors.Is(err, cluster.ErrNewer) { // so is the proof, then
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

// deleteAll deletes what an incarnation has left, and makes an empty raft.db, which node.json
// requires. All of it is durable when deleteAll returns, so nothing comes back once the folder is
// that of the next incarnation.
func deleteAll(config *Config, failpoint func(step string)) error {
	path := filepath.Join(config.Dir, logFile)
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	// Even after a power loss, a folder that still has its log has everything else.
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

// deleteContent deletes what is in a folder, if it exists. The folder itself stays: a disk may be
// mounted there.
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
