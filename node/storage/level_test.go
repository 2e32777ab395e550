package storage

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"

	"github.com/hashicorp/raft"
)

// snapshotsByLevel has a fake snapshot for each feature level. The byte after DEMSSNAP is the version of the format,
// from which the store learns the level.
var snapshotsByLevel = map[cluster.Level]string{1: "DEMSSNAP\x02 state", 2: "DEMSSNAP\x03 state", 3: "DEMSSNAP\x04 state"}

var testTopology = cluster.Topology{
	Level: cluster.Level2, Cluster: cluster.ID{7}, Index: 9, Cities: "CAL=Calgary,VAN=Vancouver",
	FirstCities: "VAN=Vancouver", Sites: []cluster.Site{{Node: "n1", Phase: cluster.Joined, Address: "n1:7000"}},
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectLevel(t *testing.T, dir string, want cluster.Level) {
	t.Helper()
	if level, err := StoredLevel(dir); level != want || err != nil {
		t.Errorf("%s has level %d, want %d: %v", dir, level, want, err)
	}
}

// obstruct makes writes of the file name fail until the returned function is called. It puts a directory in the place
// of the temporary file.
func obstruct(t *testing.T, dir, name string) (end func()) {
	path := filepath.Join(dir, name+".tmp")
	must(t, os.MkdirAll(filepath.Join(path, "obstacle"), 0o700))
	return func() { must(t, os.RemoveAll(path)) }
}

// storeSnapshot stores a snapshot byte by byte, as a slow network may deliver it.
func storeSnapshot(folder *Folder, index uint64, state string) error {
	sink, err := createSnapshot(folder, index)
	if err != nil {
		return err
	}
	for _, b := range []byte(state) {
		_, failure := sink.Write([]byte{b})
		err = errors.Join(err, failure)
	}
	return errors.Join(err, sink.Close())
}

// node.json, the marker, must show a feature level before any data of that level is stored. An older binary then
// refuses to open the directory.
func TestFolderIsMarkedBeforeItGetsALevel(t *testing.T) {
	for _, step := range [][2]cluster.Level{{1, 2}, {1, 3}, {2, 3}} {
		t.Run(fmt.Sprint(step), func(t *testing.T) { testMarking(t, step[0], step[1]) })
	}
}

func testMarking(t *testing.T, from, to cluster.Level) {
	raise, topology := command(7), testTopology
	raise.Data = cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: cluster.Change{
		Kind: cluster.Raise, Level: to, Cluster: cluster.ID{7}, Time: time.UnixMilli(1),
	}})
	topology.Level = to

	for name, store := range map[string]func(*Folder) error{
		"the raise":  func(f *Folder) error { return f.Log.StoreLogs([]*raft.Log{command(6), raise}) },
		"a snapshot": func(f *Folder) error { return storeSnapshot(f, 5, snapshotsByLevel[to]) },
		"a topology": func(f *Folder) error { return f.KeepTopology(&topology) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			folder := mustOpen(t, config(dir))
			defer mustClose(t, folder)
			must(t, folder.WishLevel(to)) // merely requesting a level doesn't mark the directory
			fill(t, folder, 1, 5)
			must(t, storeSnapshot(folder, 3, snapshotsByLevel[from]))
			expectLevel(t, dir, from)

			before, end := content(t, dir), obstruct(t, dir, markerFile)
			if err := store(folder); err == nil || !maps.Equal(content(t, dir), before) {
				t.Errorf("it was stored without the mark: %v", err)
			}

			end()
			must(t, store(folder))
			expectLevel(t, dir, to)
		})
	}
}

func TestEmptiedFolderKeepsItsLevel(t *testing.T) {
	for _, step := range Steps {
		t.Run(step, func(t *testing.T) {
			dir := usedFolder(t, 1)
			folder := mustOpen(t, config(dir))
			must(t, folder.KeepTopology(&testTopology))
			mustClose(t, folder)

			flags := config(dir)
			flags.Cities = flags.Cities[:1] // from level 2 on, the configured cities are ignored
			at, err := runUntilFailpoint(func() error { return Empty(t.Context(), flags, proof(t, 1, 2), stopAt(step)) })
			if at != step {
				t.Fatalf("ended at %q: %v", at, err)
			}
			expectLevel(t, dir, cluster.Level2)

			for i, dir := range []string{dir, filepath.Join(dir, ReplacedFolder)} {
				flags.Dir = dir
				folder := mustOpen(t, flags)
				// The format is the level. The emptied directory belongs to incarnation 2, and replaced/ still to 1.
				want := Marker{Format: 2, ID: "n1", Incarnation: uint64(2 - i), Cities: dems.DefaultCities().String()}
				if folder.Marker != want || !folder.Topology.Equal(&testTopology) {
					t.Errorf("%s: %+v, %+v", dir, folder.Marker, folder.Topology)
				}
				mustClose(t, folder)
			}
		})
	}
}

const addedByOperator = true

// Enter assigns an empty directory to a running cluster. It writes the marker first, and then the topology.
func TestInterruptedEnterIsRepeated(t *testing.T) {
	for _, file := range []string{markerFile, topologyFile} {
		t.Run(file, func(t *testing.T) {
			dir := t.TempDir()
			folder := mustOpen(t, config(dir))
			end := obstruct(t, dir, file)
			if folder.Enter(&testTopology, testBackup, addedByOperator) == nil {
				t.Fatal("it was not interrupted")
			}
			mustClose(t, folder)
			end()

			folder = mustOpen(t, config(dir))
			if !folder.Fresh() || !folder.Topology.Cluster.IsZero() || folder.Marker.IsFounder() != (file == markerFile) {
				t.Errorf("after the interruption: %+v", folder)
			}
			must(t, folder.Enter(&testTopology, testBackup, addedByOperator))
			mustClose(t, folder)

			folder = mustReopen(t, dir)
			want := Marker{Format: 2, ID: "n1", Incarnation: 1, Cities: "VAN=Vancouver", Backup: testBackup, Added: true}
			if folder.Marker != want || !folder.Topology.Equal(&testTopology) {
				t.Errorf("%+v, %+v", folder.Marker, folder.Topology)
			}
		})
	}
}

func TestOnlyAnEmptyFolderEnters(t *testing.T) {
	for _, dir := range []string{usedFolder(t, 1), restoredFolder(t)} {
		folder := mustReopen(t, dir)
		before := content(t, dir)
		if err := folder.Enter(&testTopology, testBackup, addedByOperator); err == nil || !maps.Equal(content(t, dir), before) {
			t.Errorf("a folder with data has entered: %v", err)
		}
	}
}

func TestDamagedTopology(t *testing.T) {
	dir := usedFolder(t, 1)
	path, right := filepath.Join(dir, topologyFile), string(encodeJSON(&testTopology))
	for _, text := range []string{
		"", "{}", "null", right[:len(right)/2], strings.Replace(right, "joined", "joyned", 1),
		// The cluster's ID lacks a digit, a node's ID is invalid, or a field is misspelt.
		strings.Replace(right, `"07`, `"7`, 1), strings.Replace(right, `"n1"`, `"N1"`, 1),
		strings.Replace(right, `"cluster"`, `"clusder"`, 1), strings.Replace(right, `"nodes"`, `"nodez"`, 1),
	} {
		write(t, path, text)
		expectOpenError(t, config(dir), topologyFile+" is damaged")
	}

	stopped, err := OpenStopped(t.Context(), dir) // a recovery does not need the file
	must(t, err)
	must(t, stopped.Close())

	must(t, os.Remove(path))                                    // as the error advises
	if folder := mustReopen(t, dir); folder.Extent.Last != 20 { // all entries of usedFolder
		t.Errorf("%+v", folder.Extent)
	}
}

func TestTopologyWithoutAMarkerIsDeleted(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, topologyFile)
	write(t, path, string(encodeJSON(&testTopology)))
	if folder := mustReopen(t, dir); !folder.Topology.Cluster.IsZero() || exists(path) {
		t.Errorf("%+v", folder.Topology)
	}
}

func TestRestoredFolderHasTheLevelOfItsState(t *testing.T) {
	for level, state := range snapshotsByLevel {
		dir := t.TempDir()
		expectLevel(t, dir, 0)

		r, err := BeginRestore(t.Context(), dir, testBackup, dems.DefaultCities())
		must(t, err)
		must(t, r.State(func(w io.Writer) error {
			_, err := io.WriteString(w, state)
			return err
		}))
		must(t, r.Finish())
		expectLevel(t, dir, level)

		mustReopen(t, dir)
		expectLevel(t, dir, level)
	}
}

func TestNewerFolderIsCalledNewer(t *testing.T) {
	const newer = `{"format":99,"cities":[{"code":"TOR"}]}`
	for _, files := range [][]string{{markerFile}, {restoredFile}, {markerFile, removalFile, topologyFile, logFile}} {
		dir := t.TempDir()
		for _, name := range files {
			write(t, filepath.Join(dir, name), newer)
		}
		before := content(t, dir)

		_, opening := Open(t.Context(), config(dir))
		_, recovering := OpenStopped(t.Context(), dir)
		for _, err := range []error{opening, recovering} {
			if !errors.Is(err, cluster.ErrNewer) || errors.Is(err, ErrReplace) || !strings.Contains(err.Error(), "is newer") {
				t.Errorf("%v: %v", files, err)
			}
		}
		if !maps.Equal(content(t, dir), before) {
			t.Errorf("%v: the folder was changed", files)
		}
	}
}
