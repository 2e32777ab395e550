package storage

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dems"
	"dems/cluster"

	"github.com/hashicorp/raft"
)

// booking returns a log entry with a write.
func booking(index uint64) *raft.Log {
	by, _ := dems.ParseUserID("TORC0001")
	event, _ := dems.ParseEventID("TORM100530")
	entry := command(index)
	entry.Data = cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
		Session: 1, Number: index, Commands: []dems.Command{
			{Op: dems.BookEvent, Time: time.UnixMilli(1), By: by, Customer: by, Event: dems.EventKey{Type: dems.Seminar, ID: event}},
		},
	}})
	return entry
}

func TestWritesToADeletedLogAreKnown(t *testing.T) {
	for name, lose := range map[string]func(dir string) error{
		"file deleted":      func(dir string) error { return os.Remove(filepath.Join(dir, logFile)) },
		"directory deleted": os.RemoveAll,
		"directory replaced by a copy": func(dir string) error {
			return errors.Join(os.Rename(dir, dir+".old"), os.CopyFS(dir, os.DirFS(dir+".old")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			var failed failures
			settings := config(filepath.Join(t.TempDir(), "n1"))
			settings.Fail = failed.fail
			folder := mustOpen(t, settings)
			defer mustClose(t, folder)
			fill(t, folder, 1, 2)

			// Nothing looks at the file between the deletion and the write.
			err := errors.Join(folder.Log.StoreLog(booking(3)), lose(settings.Dir),
				folder.Log.StoreLog(booking(4)), folder.Log.StoreLog(command(5)))
			if err != nil {
				t.Fatal(err)
			}
			// Only a write that went into the deleted file is affected. Entry 3 came earlier, and entry 5 is a read.
			for index, want := range map[uint64]bool{3: false, 4: true, 5: false} {
				if got := folder.Deletion.Affects(index); got != want {
					t.Errorf("entry %d is affected: %t, want %t", index, got, want)
				}
			}

			_, err = createSnapshot(folder, 5)
			if !errors.Is(err, errDeleted) {
				t.Errorf("a snapshot: %v", err)
			}
			// The node must keep running, because its memory may be the last copy of the data.
			if err := folder.KeepTopology(&cluster.Topology{Level: cluster.MaxLevel}); err != nil || len(failed.all) > 0 {
				t.Errorf("the node would stop: %v, %v", err, failed.all)
			}
		})
	}
}

func TestLogThatIsMovedBackIsIntact(t *testing.T) {
	dir := t.TempDir()
	folder := mustOpen(t, config(dir))
	defer mustClose(t, folder)
	fill(t, folder, 1, 2)

	path := filepath.Join(dir, logFile)
	if err := errors.Join(os.Rename(path, path+".1"), folder.Log.StoreLog(booking(3))); err != nil || !folder.Deletion.Affects(3) {
		t.Fatalf("the move was not noticed: %v", err)
	}
	if err := os.Rename(path+".1", path); err != nil || folder.Deletion.Check() || folder.Deletion.Affects(3) {
		t.Errorf("the log still counts as deleted: %v", err)
	}
}

// CheckStart fails exactly if the next Open does, and changes nothing.
func TestCheckStartAgreesWithOpen(t *testing.T) {
	write := func(name, text string) func(string) error {
		return func(dir string) error { return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600) }
	}
	for name, test := range map[string]struct {
		change func(dir string) error
		fails  bool
	}{
		"somebody's notes":      {write("notes.txt", "hello"), false},
		"no node.json":          {func(dir string) error { return os.Remove(filepath.Join(dir, markerFile)) }, true},
		"damaged node.json":     {write(markerFile, "{"), true},
		"another node":          {write(markerFile, `{"format":1,"id":"n2","incarnation":1}`), true},
		"damaged topology.json": {write(topologyFile, "{"), true},
		"restore begun":         {write(restoringFile, ""), true},
		"stray directory":       {func(dir string) error { return os.Mkdir(filepath.Join(dir, snapshotFolder, "old"), 0o700) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			folder := mustOpen(t, config(dir))
			fill(t, folder, 1, 2)
			if err := test.change(dir); err != nil {
				t.Fatal(err)
			}

			before, _ := fs.Glob(os.DirFS(dir), "*")
			predicted := folder.CheckStart()
			after, _ := fs.Glob(os.DirFS(dir), "*")
			mustClose(t, folder)

			again, err := Open(t.Context(), config(dir))
			if err == nil {
				mustClose(t, again)
			}
			if (predicted != nil) != test.fails || (err != nil) != test.fails || len(before) != len(after) {
				t.Errorf("CheckStart: %v; Open: %v; files %v, then %v", predicted, err, before, after)
			}
		})
	}
}
