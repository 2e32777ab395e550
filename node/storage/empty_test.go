package storage

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/node/election"
	"dems/quorum"
	"dems/test/removed"
)

// keptFiles stay when a directory is emptied.
var keptFiles = []string{"pid", "log", "notes of an operator"}

// usedFolder returns a data directory of n1 in which an incarnation has left every kind of file. Its log has the
// entries 1 to 20.
func usedFolder(t *testing.T, incarnation uint64) string {
	t.Helper()
	dir := t.TempDir()
	folder := mustOpen(t, config(dir))
	fill(t, folder, 1, 20)
	snapshotAt(t, folder, 5)
	snapshotAt(t, folder, 10)
	mustClose(t, folder)
	marker := folder.Marker
	marker.Incarnation = incarnation
	if err := errors.Join(writeMarker(dir, marker), os.Mkdir(filepath.Join(dir, CityLogFolder), 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"MTL.log", "MTL.index", "OTW.log", "OTW.log.damaged", "OTW.fetch-1234"} {
		write(t, filepath.Join(dir, CityLogFolder, name), "old records")
	}
	if err := os.MkdirAll(filepath.Join(dir, Level1Folder), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, HistoryFolder, "1.zst"), "old facts")
	write(t, filepath.Join(dir, Level1Folder, "MTL.log"), "older records")
	for _, name := range keptFiles {
		write(t, filepath.Join(dir, name), "stays")
	}
	return dir
}

// content returns the files of a directory with their content.
func content(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := make(map[string]string)
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		all[strings.TrimPrefix(path, dir+"/")] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// expectNew makes sure that a directory opens as that of a new incarnation and holds nothing of an older one outside
// ReplacedFolder.
func expectNew(t *testing.T, dir string, incarnation uint64) {
	t.Helper()
	folder := mustOpen(t, config(dir))
	_, err := folder.Log.GetUint64([]byte(election.KeyTerm))
	if !folder.Fresh() || folder.Marker.Incarnation != incarnation || err == nil {
		t.Errorf("%+v, term: %v", folder, err)
	}
	if err := DeleteRemains(dir); err != nil {
		t.Error(err)
	}
	mustClose(t, folder)
	for name, text := range content(t, dir) {
		if strings.HasPrefix(name, ReplacedFolder+"/") {
			continue
		}
		if name != logFile && name != markerFile && !(slices.Contains(keptFiles, name) && text == "stays") {
			t.Errorf("%s is left", name)
		}
	}
}

// stopAt returns a failpoint that ends the call with a panic at a step.
func stopAt(step string) func(string) {
	return func(at string) {
		if at == step {
			panic(stopped(step))
		}
	}
}

type stopped string

// runUntilFailpoint calls do, and returns the step at which a failpoint from stopAt interrupted it, or "".
func runUntilFailpoint(do func() error) (at string, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			at = string(cause.(stopped))
		}
	}()
	return "", do()
}

func TestEmptiedFolderBelongsToNextIncarnation(t *testing.T) {
	for incarnation, next := range map[uint64]uint64{1: 2, 2: 3, 3: 9} {
		dir := usedFolder(t, incarnation)
		var seen []string
		err := Empty(t.Context(), config(dir), proof(t, incarnation, next), func(step string) { seen = append(seen, step) })
		if err != nil || !slices.Equal(seen, Steps) {
			t.Fatalf("%v, steps %q", err, seen)
		}
		expectNew(t, dir, next)
		for _, name := range keptFiles {
			if content(t, dir)[name] != "stays" {
				t.Errorf("%s did not stay", name)
			}
		}
		folder := mustOpen(t, config(dir))
		fill(t, folder, 1, 5) // the new incarnation writes
		mustClose(t, folder)
		folder = mustOpen(t, config(dir))
		if folder.Fresh() || folder.Extent.Last != 5 || folder.Marker.Incarnation != next {
			t.Errorf("%+v", folder)
		}
		mustClose(t, folder)
	}
}

func TestEmptyNeedsTheRightProof(t *testing.T) {
	for name, test := range map[string]struct {
		incarnation uint64 // that owns the directory
		removal     *quorum.Removal
		change      func(t *testing.T, config *Config)
		want        string
	}{
		"no proof":                    {incarnation: 1, removal: nil, want: "nothing is deleted without proof"},
		"an empty proof":              {incarnation: 1, removal: new(quorum.Removal), want: "nothing is deleted"},
		"of the previous incarnation": {incarnation: 2, removal: proof(t, 1, 2), want: "already belongs to incarnation 2"},
		"of an older incarnation":     {incarnation: 3, removal: proof(t, 1, 2), want: "incarnation 1 was removed, but"},
		"of the next incarnation":     {incarnation: 1, removal: proof(t, 2, 3), want: "incarnation 2 was removed, but"},
		"of another node": {incarnation: 1, removal: proof(t, 1, 2), change: func(t *testing.T, config *Config) {
			config.ID = "n2"
		}, want: "node n1 was removed, and this is node n2"},
		"in another node's folder": {incarnation: 1, removal: proof(t, 1, 2), change: func(t *testing.T, config *Config) {
			write(t, filepath.Join(config.Dir, markerFile), `{"format":1,"id":"n2","incarnation":1}`)
		}, want: "belongs to node n2"},
		"for other cities": {incarnation: 1, removal: proof(t, 1, 2), change: func(t *testing.T, config *Config) {
			config.Cities = config.Cities[:1]
		}, want: "cannot change the cities of a cluster"},
		"node.json is damaged": {incarnation: 1, removal: proof(t, 1, 2), change: func(t *testing.T, config *Config) {
			write(t, filepath.Join(config.Dir, markerFile), "{")
		}, want: "is damaged"},
		"node.json is missing": {incarnation: 1, removal: proof(t, 1, 2), change: func(t *testing.T, config *Config) {
			remove(t, filepath.Join(config.Dir, markerFile))
		}, want: "but no node.json"},
		"node.json and snapshots are missing": {incarnation: 1, removal: proof(t, 1, 2), change: func(t *testing.T, config *Config) {
			remove(t, filepath.Join(config.Dir, markerFile))
			remove(t, filepath.Join(config.Dir, snapshotFolder))
		}, want: "but no node.json"},
		"only snapshots are left": {incarnation: 1, removal: proof(t, 1, 2), change: func(t *testing.T, config *Config) {
			remove(t, filepath.Join(config.Dir, markerFile))
			remove(t, filepath.Join(config.Dir, logFile))
		}, want: "but no node.json"},
	} {
		t.Run(name, func(t *testing.T) {
			config := config(usedFolder(t, test.incarnation))
			if test.change != nil {
				test.change(t, &config)
			}
			before := content(t, config.Dir)
			err := Empty(t.Context(), config, test.removal, nil)
			if err == nil || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), "nothing is deleted") {
				t.Errorf("%v\nwant %q", err, test.want)
			}
			if after := content(t, config.Dir); !maps.Equal(before, after) {
				t.Errorf("the folder changed: it has %q", slices.Sorted(maps.Keys(after)))
			}
		})
	}
}

func TestOpenFolderIsNotEmptied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := usedFolder(t, 1)
		folder := mustOpen(t, config(dir))
		if err := Empty(t.Context(), config(dir), proof(t, 1, 2), nil); !errors.Is(err, ErrInUse) {
			t.Error(err)
		}
		mustClose(t, folder)
		folder = mustOpen(t, config(dir))
		if folder.Extent.Last != 20 || folder.Marker.Incarnation != 1 {
			t.Errorf("%+v", folder)
		}
		mustClose(t, folder)
	})
}

// TestEmptyingIsFinished interrupts Empty at each step, then interrupts the attempt to finish it at each step, and
// finally starts the node.
func TestEmptyingIsFinished(t *testing.T) {
	for i, first := range Steps {
		for _, second := range append([]string{""}, Steps[1:]...) { // "" is no interruption; the first step is never repeated
			t.Run(first+" "+second, func(t *testing.T) {
				dir, removal := usedFolder(t, 2), proof(t, 2, 3)
				if at, err := runUntilFailpoint(func() error { return Empty(t.Context(), config(dir), removal, stopAt(first)) }); at != first || err != nil {
					t.Fatalf("stopped at %q, %v", at, err)
				}
				// The proof stays on disk until the last step.
				if _, err := os.Stat(filepath.Join(dir, removalFile)); (err == nil) != (first != "empty-done") {
					t.Fatal(err)
				}
				finishing := config(dir)
				at, err := runUntilFailpoint(func() error {
					_, err := finishEmptying(t.Context(), &finishing, stopAt(second))
					return err
				})
				// Once the new marker is written, the earlier steps are skipped, so the second failpoint may not be reached.
				if err != nil || at != second && i < slices.Index(Steps, "empty-marker") {
					t.Fatalf("stopped at %q, %v", at, err)
				}
				expectNew(t, dir, 3)
			})
		}
	}
}

// TestEmptyingIsBegunAgain calls Empty, not Open, after a crash: with the same proof, or with that
// of the next removal.
func TestEmptyingIsBegunAgain(t *testing.T) {
	for _, step := range Steps {
		for incarnation, next := range map[uint64]uint64{1: 2, 2: 3} {
			dir := usedFolder(t, 1)
			if at, err := runUntilFailpoint(func() error { return Empty(t.Context(), config(dir), proof(t, 1, 2), stopAt(step)) }); at != step || err != nil {
				t.Fatalf("stopped at %q, %v", at, err)
			}
			err := Empty(t.Context(), config(dir), proof(t, incarnation, next), nil)
			// The same proof is rejected only if the first call had finished.
			if wantError := step == "empty-done" && next == 2; (err != nil) != wantError {
				t.Errorf("after %s: %v", step, err)
			}
			expectNew(t, dir, next)
		}
	}
}

// TestEmptyingIsKilled kills the process at each step.
func TestEmptyingIsKilled(t *testing.T) {
	for _, step := range Steps {
		dir := usedFolder(t, 1)
		child := exec.CommandContext(t.Context(), os.Args[0])
		child.Env = append(os.Environ(), childFolder+"="+dir, childStep+"="+step)
		out, err := child.StdoutPipe()
		if err == nil {
			err = child.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		line, err := bufio.NewReader(out).ReadString('\n')
		killed := errors.Join(child.Process.Kill(), child.Wait())
		if line != step+"\n" || killed == nil || !strings.Contains(killed.Error(), "signal: killed") {
			t.Fatalf("%q %v %v", line, err, killed)
		}
		expectNew(t, dir, 2)
	}
}

// These environment variables tell the child of TestEmptyingIsKilled which directory to empty, and at which step to
// wait until it is killed.
const childFolder, childStep = "DEMS_TEST_EMPTY", "DEMS_TEST_EMPTY_STEP"

func emptyAndWait(dir string) {
	removal, err := quorum.ProveRemoval("n1", 1, removed.Nodes(), removed.Statuses(2, "n2", "n3"))
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(Empty(context.Background(), config(dir), removal, func(step string) {
		if step == os.Getenv(childStep) {
			fmt.Println(step)
			time.Sleep(time.Minute) // until it is killed; the runtime may end an empty select as a deadlock
		}
	}))
}

func TestUnusableRemovalFile(t *testing.T) {
	good := encodeRemoval(proof(t, 1, 2))
	other := forged("n2", 1, 2, []cluster.NodeID{"n1", "n3"})
	foreign := encodeRemoval(other)
	for name, test := range map[string]struct {
		incarnation uint64 // that owns the directory
		text, want  string
	}{
		"empty":             {incarnation: 1, text: "", want: "is damaged"},
		"half":              {incarnation: 1, text: string(good[:len(good)/2]), want: "is damaged"},
		"wrong checksum":    {incarnation: 1, text: strings.Replace(string(good), `"next": 2`, `"next": 3`, 1), want: "wrong checksum"},
		"another node's":    {incarnation: 1, text: string(foreign), want: "does not belong here, so nothing is deleted: node n2 was removed, and this is node n1"},
		"of an earlier one": {incarnation: 3, text: string(good), want: "incarnation 1 was removed, but"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := usedFolder(t, test.incarnation)
			write(t, filepath.Join(dir, removalFile), test.text)
			before := content(t, dir)
			expectOpenError(t, config(dir), test.want)
			expectOpenError(t, config(dir), "move the file away and start the node again")
			if err := Empty(t.Context(), config(dir), proof(t, 1, 2), nil); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Error(err)
			}
			if after := content(t, dir); !maps.Equal(before, after) {
				t.Errorf("the folder changed: it has %q", slices.Sorted(maps.Keys(after)))
			}
			remove(t, filepath.Join(dir, removalFile)) // as the error says
			folder := mustOpen(t, config(dir))
			if folder.Extent.Last != 20 {
				t.Errorf("%+v", folder)
			}
			mustClose(t, folder)
		})
	}
}

// TestProofOfPreviousRemovalDeletesNothing puts an old removal.json, perhaps from a backup, into the directory of the
// incarnation that followed.
func TestProofOfPreviousRemovalDeletesNothing(t *testing.T) {
	dir := usedFolder(t, 2)
	before := content(t, dir)
	data := encodeRemoval(proof(t, 1, 2))
	write(t, filepath.Join(dir, removalFile), string(data))
	folder := mustOpen(t, config(dir))
	if folder.Fresh() || folder.Extent.Last != 20 || folder.Newest == nil {
		t.Errorf("%+v", folder)
	}
	mustClose(t, folder)
	if after := content(t, dir); !slices.Equal(slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(after))) {
		t.Errorf("the folder has %q", slices.Sorted(maps.Keys(after)))
	}
}

// A node that has lost its data counts as incarnation 1. It takes whichever number the cluster expects next, here 7.
func TestEmptyingAFolderWithoutAPast(t *testing.T) {
	for name, prepare := range map[string]func(t *testing.T, dir string){
		"no folder":            func(t *testing.T, dir string) { remove(t, dir) },
		"an empty folder":      func(t *testing.T, dir string) {},
		"raft.db of no bytes":  func(t *testing.T, dir string) { write(t, filepath.Join(dir, logFile), "") },
		"opened but never run": func(t *testing.T, dir string) { mustClose(t, mustOpen(t, config(dir))) },
		"without its node.json": func(t *testing.T, dir string) {
			mustClose(t, mustOpen(t, config(dir)))
			remove(t, filepath.Join(dir, markerFile))
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, step := range append([]string{""}, Steps...) {
				dir := t.TempDir()
				prepare(t, dir)
				if at, err := runUntilFailpoint(func() error { return Empty(t.Context(), config(dir), proof(t, 1, 7), stopAt(step)) }); at != step || err != nil {
					t.Fatalf("stopped at %q, %v", at, err)
				}
				expectNew(t, dir, 7)
			}
		})
	}
}

// TestEmptyingThatFails has a file in the place of a directory. When it is removed, the next start finishes the
// emptying.
func TestEmptyingThatFails(t *testing.T) {
	for _, name := range []string{snapshotFolder, CityLogFolder} {
		dir := usedFolder(t, 1)
		remove(t, filepath.Join(dir, name))
		write(t, filepath.Join(dir, name), "")
		err := Empty(t.Context(), config(dir), proof(t, 1, 2), nil)
		if err == nil || !strings.Contains(err.Error(), "write an emptied data directory") || !strings.Contains(err.Error(), dir) {
			t.Error(err)
		}
		expectOpenError(t, config(dir), "write an emptied data directory")
		remove(t, filepath.Join(dir, name))
		expectNew(t, dir, 2)
	}
}

// TestCrashOfALaterIncarnationBeforeItsFirstEntry leaves a term and a vote, which a node can have
// before its first entry. Both must survive.
func TestCrashOfALaterIncarnationBeforeItsFirstEntry(t *testing.T) {
	dir := usedFolder(t, 1)
	if err := Empty(t.Context(), config(dir), proof(t, 1, 2), nil); err != nil {
		t.Fatal(err)
	}
	folder := mustOpen(t, config(dir))
	if err := errors.Join(folder.Log.SetUint64([]byte(election.KeyTerm), 9), folder.Log.SetUint64([]byte(election.KeyVoteTerm), 9),
		folder.Log.Set([]byte(election.KeyVote), []byte("n3"))); err != nil {
		t.Fatal(err)
	}
	mustClose(t, folder)
	for range 2 {
		folder = mustOpen(t, config(dir))
		term, err := folder.Log.GetUint64([]byte(election.KeyTerm))
		vote, voteErr := folder.Log.Get([]byte(election.KeyVote))
		if !folder.Fresh() || term != 9 || string(vote) != "n3" || err != nil || voteErr != nil {
			t.Errorf("%+v, term %d, vote %q, %v, %v", folder, term, vote, err, voteErr)
		}
		mustClose(t, folder)
	}
	// Without raft.db, the node would have forgotten its vote.
	remove(t, filepath.Join(dir, logFile))
	expectOpenError(t, config(dir), "is missing")
}
