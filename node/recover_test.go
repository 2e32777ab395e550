package node_test

import (
	"bytes"
	"dems"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/backup"
	"dems/cluster"
	"dems/node/offline"
	"dems/node/storage"
	"dems/test/testcluster"
)

// folderState returns the times and contents of everything in a directory, and the directory's own time.
func folderState(t *testing.T, dir string) map[string]string {
	t.Helper()
	state := map[string]string{}
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		var data []byte
		if !info.IsDir() {
			data, err = os.ReadFile(path)
		}
		state[path] = fmt.Sprint(info.ModTime(), string(data))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return state
}

// recoverUnchanged calls Recover, and checks that the directory stays as it is.
func recoverUnchanged(t *testing.T, dir string) (offline.Recovered, []byte, error) {
	t.Helper()
	before := folderState(t, dir)
	var data bytes.Buffer
	recovered, err := offline.Recover(t.Context(), dir, 0, &data)
	if !maps.Equal(before, folderState(t, dir)) {
		t.Errorf("%s was changed", dir)
	}
	return recovered, data.Bytes(), err
}

// expectOwnBackups kills all nodes. Recovering each data directory must yield the same backup as the running cluster
// did.
func expectOwnBackups(t *testing.T, c *testcluster.Cluster) []byte {
	t.Helper()
	time.Sleep(5 * time.Second) // until the pending registrations and incidents are in the log
	c.WaitEqual()
	_, want := takeBackup(t, c, "n1", 0)
	for _, id := range c.IDs() {
		// All stop together, so that no survivor appends an entry. KillNode below waits for each to exit.
		c.Node(id).Kill()
	}

	for _, id := range c.IDs() {
		c.KillNode(id)
		got, data, err := recoverUnchanged(t, c.Dir(id))
		if err != nil || !bytes.Equal(data, want) || len(got.Notes) > 0 {
			t.Fatalf("%s gives another backup: %+v, %v", id, got, err)
		}
	}
	return want
}

// TestRecoverGivesTheClustersBackup reads directories without a snapshot, of a replaced node, freshly restored, and of
// a restored cluster that has run.
func TestRecoverGivesTheClustersBackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		old, last, _, _ := startUsedCluster(t)
		if _, err := offline.Recover(t.Context(), old.Dir("n2"), 0, io.Discard); !errors.Is(err, storage.ErrInUse) {
			t.Errorf("a running node: %v", err)
		}
		// Before its replacement, n2 had an event in each of three cities, 200 bookings in Montreal and one in Toronto.
		// The helper book stamps its commands with 2 ms.
		former, _, err := recoverUnchanged(t, filepath.Join(old.Dir("n2"), storage.ReplacedFolder))
		if err != nil || former.Events != 3 || former.Bookings != 201 || former.LastOperation.UnixMilli() != 2 {
			t.Errorf("its former data: %+v, %v", former, err)
		}
		want := expectOwnBackups(t, old)

		c := newRestoredCluster(t, want, testcluster.Config{})
		if _, data, err := recoverUnchanged(t, c.Dir("n1")); err != nil || !bytes.Equal(data, want) {
			t.Errorf("a restored folder gives another backup: %v", err)
		}
		startAll(c)
		expectAllBookings(t, c, last)
		expectOwnBackups(t, c)
	})
}

func TestRecoverWithoutMarkerReportsNoLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, _, _ := startUsedCluster(t)
		want := expectOwnBackups(t, c)
		// n1 loses its marker, node.json. That of n3 is cut off after a few bytes.
		err := errors.Join(os.Remove(filepath.Join(c.Dir("n1"), "node.json")), os.Truncate(filepath.Join(c.Dir("n3"), "node.json"), 9))
		if err != nil {
			t.Fatal(err)
		}

		for _, id := range []cluster.NodeID{"n1", "n3"} {
			got, data, err := recoverUnchanged(t, c.Dir(id))
			if err != nil || !bytes.Equal(data, want) || len(got.Notes) != 1 || !strings.Contains(got.Notes[0], "node.json") {
				t.Errorf("%s: %+v, %v; want the whole backup, and only a note on node.json", id, got, err)
			}
		}
	})
}

// survivorFolder returns a directory of level 1 with two snapshots and a log tail, and its backup. Most records of
// Montreal lie before the newest snapshot, all of Toronto after it.
func survivorFolder(t *testing.T) (dir string, want []byte) {
	dir = t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Config{Nodes: 1})
		old := c.OldData(cluster.Level1)
		old.Do(addEvent("MTL", 500))
		for number := 1; number <= 9; number++ {
			old.Do(book("MTL", number))
		}
		old.Compact()
		old.Do(book("MTL", 10))
		old.Snapshot()

		keyed := book("MTL", 77)
		keyed.Key = "in-the-tail" // a text that tests can find in raft.db, to damage this entry
		for _, command := range []dems.Command{addEvent("TOR", 5), book("TOR", 1), keyed} {
			old.Do(command)
		}
		old.Write()
		want = old.Backup()
		if err := os.CopyFS(dir, os.DirFS(c.Dir("n1"))); err != nil {
			t.Fatal(err)
		}
	})
	return dir, want
}

// TestRecoverNamesDamage expects the damaged file to be mentioned in every case: in a note if the state can be
// recovered, and otherwise in the error.
func TestRecoverNamesDamage(t *testing.T) {
	t.Parallel()
	source, want := survivorFolder(t)
	snapshots, err := fs.Glob(os.DirFS(source), "snapshots/*")
	if err != nil || len(snapshots) != 2 {
		t.Fatal(snapshots, err)
	}
	older, err := os.ReadFile(filepath.Join(source, snapshots[0], "state.bin"))
	if err != nil {
		t.Fatal(err)
	}
	state, meta := snapshots[1]+"/state.bin", snapshots[1]+"/meta.json"

	edit := func(change func([]byte) []byte) func(string) error {
		return func(path string) error {
			data, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			return os.WriteFile(path, change(data), 0o600)
		}
	}
	replace := func(from, to string) func(string) error {
		return edit(func(data []byte) []byte { return bytes.ReplaceAll(data, []byte(from), []byte(to)) })
	}
	halve := edit(func(data []byte) []byte { return data[:len(data)/2] })
	cut := func(size int) func(string) error { return edit(func(data []byte) []byte { return data[:size] }) }

	const (
		fails      = iota // no backup is written
		withoutLog        // the backup lacks Montreal's city log
		harmless          // the backup is complete: the older snapshot or the Raft log makes up for the damage
	)
	const allBookings = 10 + 2 // before and after the newest snapshot; see survivorFolder
	for _, test := range []struct {
		file, how string
		damage    func(path string) error
		outcome   int
	}{
		{"node.json", "missing", os.Remove, fails},
		{"node.json", "cut", halve, fails},
		{"node.json", "newer", replace(`"format": 1`, `"format": 99`), fails},
		{"node.json", "no cities", replace("MTL=", "?"), fails},
		{"raft.db", "missing", os.Remove, fails},
		{"raft.db", "empty", cut(0), fails},
		{"raft.db", "cut", cut(2 * os.Getpagesize()), fails}, // leaves only bbolt's two meta pages
		{"raft.db", "changed", replace("in-the-tail", "in-the-tale"), fails},
		{"snapshots", "missing", os.RemoveAll, fails},
		{state, "missing", os.Remove, harmless},
		{state, "cut", halve, harmless},
		{state, "older", edit(func([]byte) []byte { return older }), harmless},
		{meta, "missing", os.Remove, harmless},
		{meta, "cut", halve, harmless},
		{"logs/MTL.log", "missing", os.Remove, withoutLog},
		{"logs/MTL.log", "cut", halve, withoutLog},
		{"logs/MTL.log", "changed", replace("MTLC0003", "MTLC0004"), withoutLog},
		{"logs/MTL.log", "zeroed", edit(func([]byte) []byte { return make([]byte, 1<<17) }), withoutLog},
		{"logs/MTL.log", "torn", edit(func(data []byte) []byte { return data[:len(data)-9] }), harmless}, // within the last record
		{"logs/MTL.log", "ahead", edit(func(data []byte) []byte { return append(data, data...) }), harmless},
		{"logs/TOR.log", "missing", os.Remove, harmless},
		{"logs/TOR.log", "behind", cut(0), harmless},
		{"logs/TOR.log", "changed", replace("TORM0001", "TORM0002"), harmless},
	} {
		t.Run(filepath.Base(test.file)+" "+test.how, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, test.file)
			unfinished := filepath.Join(dir, "snapshots", "9-99-1.tmp") // a starting node would delete it
			err := errors.Join(os.CopyFS(dir, os.DirFS(source)), os.Mkdir(unfinished, 0o700), test.damage(path))
			if err != nil {
				t.Fatal(err)
			}

			got, data, err := recoverUnchanged(t, dir)
			messages := fmt.Sprint(got.Notes, err)
			switch {
			// The advice to replace the node would be wrong here: a recovery is for when no cluster is left.
			case !strings.Contains(messages, path) || strings.Contains(messages, storage.ErrReplace.Error()):
				t.Errorf("said %s", messages)
			case test.outcome == harmless && (err != nil || !bytes.Equal(data, want)):
				t.Errorf("not the whole backup: %s", messages)
			case test.outcome == fails && (err == nil || len(data) > 0):
				t.Errorf("wrote %d bytes: %s", len(data), messages)
			case test.outcome == withoutLog:
				contents, err := backup.Inspect(bytes.NewReader(data))
				if err != nil || fmt.Sprint(contents.Coverage.LostLogs) != "[MTL]" || got.Bookings != allBookings {
					t.Errorf("%+v, %v: %s", contents.Coverage, err, messages)
				}
			}
		})
	}

	t.Run("the older snapshot serves instead", func(t *testing.T) {
		if err := os.RemoveAll(filepath.Join(source, snapshots[1])); err != nil {
			t.Fatal(err)
		}
		if _, data, err := recoverUnchanged(t, source); err != nil || !bytes.Equal(data, want) {
			t.Errorf("not the whole backup: %v", err)
		}
	})
}
