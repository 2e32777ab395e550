package storage

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/program/safetext"
	"dems/internal/stored/legacy"
	"dems/node/election"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// RefuseLegacy returns an error if dir is a legacy data directory (see IsLegacy), and nil otherwise. The error lists
// the commands that convert the directory. RefuseLegacy writes nothing.
func RefuseLegacy(dir string) error {
	if !IsLegacy(dir) {
		return nil
	}

	// The data directories on different machines often have the same name, so the backup is named after the node.
	file := "upgrade.backup"
	if marker, _, _ := readMarker(dir); cluster.ValidName(string(marker.ID)) {
		file = fmt.Sprintf("upgrade-%s.backup", marker.ID)
	}
	return fmt.Errorf(`data folder %s was written by DEMS %s and has an older format; nothing in it was changed.
Stop all servers, and make a backup of each node's folder, each in a file of its own. For this one:
  demsd recover --data-dir %s --to %[4]s
Take the one with the highest index, and restore it for every node, into an empty folder:
  demsd restore --from %[4]s --data-dir NEW-DIR
Where the authority is, add the key that signs tokens; use your folder and the IDs of your servers:
  demsd pki all --dir dems-pki --nodes n1,n2,n3 --frontends fe1
Give tokens.pub to every server. Then start the nodes with the new folders`,
		dir, legacy.Version, safetext.ShellWord(dir), file)
}

// IsLegacy reports whether dir was written by commit 0efb4f2, an early version of DEMS with a different storage format
// (see package legacy). It writes nothing.
//
// That version's node.json has the same format number as today's at level 1, but its log entries have a different
// checksum. If no entry can be read, IsLegacy looks for JSON fields, and headers of city log index files, that only
// that version wrote.
func IsLegacy(dir string) bool {
	marker, _, _ := readMarker(dir)
	if marker.Format > markerFormat {
		return false
	}
	if isLegacy, known := hasLegacyEntries(filepath.Join(dir, logFile)); known {
		return isLegacy
	}

	for name, field := range map[string]string{markerFile: "origin", restoredFile: "origin", removalFile: "witnesses"} {
		var fields map[string]any
		data, _ := readFile(dir, name)
		if json.Unmarshal(data, &fields) == nil && fields[field] != nil {
			return true
		}
	}

	logs := os.DirFS(filepath.Join(dir, CityLogFolder))
	indexes, _ := fs.Glob(logs, "*.index")
	return slices.ContainsFunc(indexes, func(name string) bool {
		data, _ := fs.ReadFile(logs, name)
		return bytes.HasPrefix(data, []byte(legacy.IndexHeader))
	})
}

// hasLegacyEntries reports whether the entries of the Raft log at path have legacy checksums. It tries the last and the
// first entry, because one may be damaged. known is false if neither can be read. Errors are ignored here, because
// opening the directory reports them.
func hasLegacyEntries(path string) (isLegacy, known bool) {
	_ = viewLog(path, func(log raft.LogStore, first, last uint64) error {
		for _, index := range []uint64{last, first} {
			current := checkedLog{log}.GetLog(index, new(raft.Log)) == nil
			if current || (legacyLog{log}).GetLog(index, new(raft.Log)) == nil {
				isLegacy, known = !current, true
				break
			}
		}
		return nil
	})
	return isLegacy, known
}

// viewLog opens the Raft log at path read-only, and calls view with it and its first and last index. If a node has the
// log open, viewLog fails instead of waiting.
func viewLog(path string, view func(log raft.LogStore, first, last uint64) error) (err error) {
	// The file is mapped into memory, so damage can cause a memory fault as well as a panic in bbolt.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = corrupt(path, cause)
		}
	}()

	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("raft log %s is not a file", path)
	}
	switch err := checkMeta(path); {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("raft log: %w", err)
	case err != nil:
		return corrupt(path, err)
	}
	if _, err := checkStructure(path); err != nil {
		return err
	}

	options := boltOptions(true)
	options.Timeout = time.Nanosecond // 0 would wait forever
	store, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: options})
	if err != nil {
		return openError(path, err)
	}
	defer store.Close() // only read

	first, firstErr := store.FirstIndex()
	last, lastErr := store.LastIndex()
	if err := errors.Join(firstErr, lastErr); err != nil {
		return corrupt(path, err)
	}
	return view(store, first, last)
}

// legacyLog is a log whose GetLog verifies the checksums of a legacy data directory.
type legacyLog struct{ raft.LogStore }

func (l legacyLog) GetLog(index uint64, entry *raft.Log) error {
	if err := l.LogStore.GetLog(index, entry); err != nil {
		return err
	}

	sum := legacy.EntryChecksum(index, entry.Term, byte(entry.Type), entry.Data)
	if entry.Index != index || !bytes.Equal(entry.Extensions, sum) {
		return errors.New("wrong checksum")
	}
	return nil
}

// Legacy is like Stopped, for a legacy data directory (see IsLegacy).
type Legacy struct {
	Stopped
	marked bool // node.json exists; if not, the directory was restored but never used, and has no log
}

// OpenLegacy opens the legacy data directory dir, and locks it, so that no node of either version can start with it. It
// writes nothing.
func OpenLegacy(ctx context.Context, dir string) (*Legacy, error) {
	lock, err := Lock(ctx, dir)
	if err != nil {
		return nil, err
	}

	l := &Legacy{Stopped: Stopped{dir: dir, lock: lock}, marked: exists(filepath.Join(dir, markerFile))}
	snapshots, _, err := election.ListSnapshots(dir)
	if err == nil {
		err = l.readCities()
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}

	if len(snapshots) > 0 {
		l.base = snapshots[0]
	}
	return l, nil
}

func (l *Legacy) readCities() error {
	name := restoredFile
	if l.marked {
		name = markerFile
	}
	data, err := readFile(l.dir, name)
	if err != nil {
		return err
	}
	if data == nil {
		return withoutAdvice(explainUnmarked(l.dir))
	}

	var content struct {
		Cities string `json:"cities"`
	}
	err = json.Unmarshal(data, &content)
	if err == nil {
		l.Cities, err = dems.ParseCities(content.Cities)
	}
	if err != nil {
		return fmt.Errorf("%s is damaged (%w)", filepath.Join(l.dir, name), err)
	}
	return nil
}

// ReadEntries is like Stopped.ReadEntries. The error wraps ErrNoData if there is neither a snapshot nor an entry.
func (l *Legacy) ReadEntries(ctx context.Context, apply func(*raft.Log) error) error {
	path := filepath.Join(l.dir, logFile)
	if l.marked {
		err := viewLog(path, func(log raft.LogStore, first, last uint64) error {
			l.extent.First, l.extent.Last = first, last
			return l.replay(ctx, path, legacyLog{log}, apply)
		})
		if err != nil {
			return withoutAdvice(err)
		}
	}

	if l.base.ID == "" && l.extent.Last == 0 {
		return fmt.Errorf("data directory %s %w: no entry in %s, no snapshot in %s",
			l.dir, ErrNoData, path, filepath.Join(l.dir, snapshotFolder))
	}
	return nil
}

func (l *Legacy) replay(ctx context.Context, path string, log raft.LogStore, apply func(*raft.Log) error) error {
	if l.extent.First > l.base.Index+1 {
		return fmt.Errorf("raft log %s begins at index %d, and the snapshot before it is missing in %s",
			path, l.extent.First, filepath.Join(l.dir, snapshotFolder))
	}

	term := l.base.Term
	stale, err := election.Contradicts(log, &raft.SnapshotMeta{Index: l.base.Index, Term: term})
	if err != nil {
		return corruptAt(path, l.base.Index, err)
	}

	for index := l.base.Index + 1; index <= l.extent.Last && ctx.Err() == nil; index++ {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil {
			return corruptAt(path, index, err)
		}
		if stale || entry.Term < term { // terms never decrease in a valid log, so the rest was never committed
			l.noteStale(index)
			return nil
		}
		term = entry.Term

		if err := apply(&entry); err != nil {
			return fmt.Errorf("raft log %s: %w", path, err)
		}
	}
	return ctx.Err()
}
