package storage

import (
	"fmt"
	"os"
	"path/filepath"

	"dems/node/election"
	"dems/node/internal/seal"
)

// CheckStart repeats the cheap checks of Open while the node is running, and returns an error if the next Open would
// fail. It creates, locks and repairs nothing. It doesn't report a deleted Raft log, which Deletion does. Nor does it
// read the states in the snapshots, which the node verifies separately in the background.
func (f *Folder) CheckStart() error {
	if f.Deletion.Check() {
		return nil
	}

	if err := checkPermissions(f.config.Dir); err != nil {
		return err
	}

	// The usual advice for damage assumes that the node has stopped. This node still has its data in memory.
	if err := withoutAdvice(f.checkSmallFiles()); err != nil {
		return fmt.Errorf("%w. If you cannot repair that, take a backup while the node is running. Then replace the node "+
			"or, with fewer than three nodes, restore the backup", err)
	}
	return nil
}

// checkSmallFiles checks the JSON files in the data directory: restored.json, node.json (the marker, which says which
// node owns the directory), topology.json, and the newest snapshot's meta.json.
func (f *Folder) checkSmallFiles() error {
	dir := f.config.Dir
	if _, err := readRestoration(dir); err != nil {
		return err
	}

	marker, marked, err := readMarker(dir)
	switch {
	case err != nil:
		return err
	case !marked:
		return fmt.Errorf("%s is missing", filepath.Join(dir, markerFile))
	case marker.ID == f.Marker.ID && marker.Incarnation != f.Marker.Incarnation:
		return fmt.Errorf("%s is of incarnation %d, but the node runs as incarnation %d",
			filepath.Join(dir, markerFile), marker.Incarnation, f.Marker.Incarnation)
	}
	if err := marker.check(f.config); err != nil {
		return err
	}

	if _, err := readTopology(dir, true); err != nil {
		return err
	}
	return f.Snapshots.checkNewest()
}

// checkNewest returns an error unless the newest snapshot is still on the disk, with an intact meta.json.
func (s *Snapshots) checkNewest() error {
	known, _ := s.List() // before reading the disk, or a snapshot that is finished in between would seem to be missing
	all, _, err := election.ListSnapshots(s.dir)
	if err != nil {
		return err
	}

	folder := filepath.Join(s.dir, snapshotFolder)
	if len(known) > 0 && (len(all) == 0 || all[0].Index < known[0].Index) {
		return fmt.Errorf("snapshot %s is missing", filepath.Join(folder, known[0].ID))
	}
	if len(all) == 0 {
		return nil
	}

	newest := filepath.Join(folder, all[0].ID)
	description, err := os.ReadFile(filepath.Join(newest, election.SnapshotMetaFile))
	if err == nil {
		err = seal.Check(description)
	}
	if err == nil {
		_, err = os.Stat(filepath.Join(newest, election.SnapshotStateFile))
	}
	if err != nil {
		return fmt.Errorf("snapshot %s is damaged: %w", newest, err)
	}
	return nil
}
