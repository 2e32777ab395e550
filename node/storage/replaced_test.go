package storage

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// dataOf returns the files of a directory from usedFolder that belong to the incarnation.
func dataOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := content(t, dir)
	maps.DeleteFunc(files, func(name, _ string) bool { return slices.Contains(keptFiles, name) })
	return files
}

func expectKept(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	got := content(t, filepath.Join(dir, ReplacedFolder))
	if !maps.Equal(got, want) {
		t.Errorf("kept %q, want the unchanged %q", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
	}
}

// emptyUntil empties the data directory of the given incarnation, and simulates a crash at step, unless step is "".
func emptyUntil(t *testing.T, dir string, incarnation uint64, step string) {
	t.Helper()
	removal := proof(t, incarnation, incarnation+1)
	at, err := runUntilFailpoint(func() error { return Empty(t.Context(), config(dir), removal, stopAt(step)) })
	if at != step || err != nil {
		t.Fatalf("stopped at %q, want %q: %v", at, step, err)
	}
}

// storeEntries writes entries into an empty directory. All but the first are operations.
func storeEntries(t *testing.T, dir string, entries uint64) {
	t.Helper()
	folder := mustOpen(t, config(dir))
	fill(t, folder, 1, entries)
	mustClose(t, folder)
}

// TestFormerDataSurvivesEveryCrash crashes at each step of Empty. It also restarts days later, when the half-deleted
// data must not overwrite the complete copy in replaced/.
func TestFormerDataSurvivesEveryCrash(t *testing.T) {
	for _, step := range append([]string{""}, Steps...) {
		for _, downtime := range []time.Duration{0, 2 * ReplacedLifetime} {
			synctest.Test(t, func(t *testing.T) {
				dir := usedFolder(t, 1)
				want := dataOf(t, dir)
				emptyUntil(t, dir, 1, step)
				if step != "empty-proof" { // the only step before replaced/ is filled
					expectKept(t, dir, want)
				}

				time.Sleep(downtime)
				expectNew(t, dir, 2)
				expectKept(t, dir, want)
			})
		}
	}
}

func TestOnlyDataIsLoggedAsKept(t *testing.T) {
	empty := t.TempDir()
	mustClose(t, mustOpen(t, config(empty)))

	for dir, want := range map[string]bool{empty: false, usedFolder(t, 1): true} {
		var logged strings.Builder
		logging := config(dir)
		logging.Logger = slog.New(slog.NewTextHandler(&logged, nil))
		if err := keepReplaced(t.Context(), &logging); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(logged.String(), "previous data") != want {
			t.Errorf("the directory has data: %t, but the log says %s", want, &logged)
		}
	}
}

func TestFormerDataIsNotCopied(t *testing.T) {
	dir := usedFolder(t, 1)
	before, beforeErr := os.Stat(filepath.Join(dir, logFile))
	emptyUntil(t, dir, 1, "")

	after, err := os.Stat(filepath.Join(dir, ReplacedFolder, logFile))
	if !os.SameFile(before, after) {
		t.Errorf("the kept log is another file: %v, %v", beforeErr, err)
	}
}

// TestPartialFolderIsDiscarded crashes while replaced/ is filled, and while it is deleted.
func TestPartialFolderIsDiscarded(t *testing.T) {
	dir := usedFolder(t, 1)
	want, partial := dataOf(t, dir), filepath.Join(dir, partialFolder)
	emptyUntil(t, dir, 1, "empty-proof")
	if err := linkData(dir, partial); err != nil {
		t.Fatal(err)
	}
	remove(t, filepath.Join(partial, CityLogFolder))
	expectNew(t, dir, 2)
	expectKept(t, dir, want)

	if err := os.Rename(filepath.Join(dir, ReplacedFolder), partial); err != nil {
		t.Fatal(err)
	}
	expectNew(t, dir, 2)
}

// TestWhichGenerationIsKept replaces a node twice, and replaced/ has room for only one incarnation's data. The names of
// the cases describe the data of the first.
func TestWhichGenerationIsKept(t *testing.T) {
	for name, test := range map[string]struct {
		first, second uint64        // how many entries each incarnation stores
		age           time.Duration // the time between the two replacements
		damaged       bool
		want          uint64 // the incarnation whose data is kept
	}{
		"a young one stays":          {first: 5, second: 9, age: ReplacedLifetime - time.Second, want: 1},
		"a damaged young one stays":  {first: 5, second: 9, damaged: true, want: 1},
		"an old one gives way":       {first: 5, second: 9, age: ReplacedLifetime, want: 2},
		"but not to an empty one":    {first: 5, second: 0, age: ReplacedLifetime, want: 1},
		"an empty one gives way":     {first: 0, second: 9, want: 2},
		"one without operations too": {first: 1, second: 9, want: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				replaced := filepath.Join(dir, ReplacedFolder)
				storeEntries(t, dir, test.first)
				if test.damaged {
					write(t, filepath.Join(dir, logFile), "damaged")
				}
				emptyUntil(t, dir, 1, "")

				time.Sleep(test.age)
				storeEntries(t, dir, test.second)
				emptyUntil(t, dir, 2, "")

				expectNew(t, dir, 3)
				marker, _, err := readMarker(replaced)
				if marker.Incarnation != test.want || !HoldsOperations(t.Context(), replaced) {
					t.Errorf("kept %+v, %v", marker, err)
				}
			})
		})
	}
}

// TestCityLogsOnAnotherDisk has logs/ on another file system where the machine has /dev/shm.
func TestCityLogsOnAnotherDisk(t *testing.T) {
	disk, err := os.MkdirTemp("/dev/shm", "dems-")
	if err != nil {
		disk = t.TempDir()
	}
	defer remove(t, disk)

	dir := usedFolder(t, 1)
	want, logs := dataOf(t, dir), filepath.Join(dir, CityLogFolder)
	if err := errors.Join(os.CopyFS(disk, os.DirFS(logs)), os.RemoveAll(logs), os.Symlink(disk, logs)); err != nil {
		t.Fatal(err)
	}

	emptyUntil(t, dir, 1, "")
	expectKept(t, dir, want)
	if target, _ := os.Readlink(logs); target != disk || len(content(t, disk)) > 0 {
		t.Errorf("logs/ leads to %q, and the disk holds %v", target, content(t, disk))
	}
}

func TestFormerDataStaysWhileItIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := usedFolder(t, 1)
		emptyUntil(t, dir, 1, "")
		reading, err := OpenStopped(t.Context(), filepath.Join(dir, ReplacedFolder))
		if err != nil {
			t.Fatal(err)
		}
		if err := DeleteReplaced(t.Context(), dir); !errors.Is(err, ErrInUse) {
			t.Error(err)
		}

		err = errors.Join(reading.Close(), DeleteReplaced(t.Context(), dir))
		if _, found := ReplacedAt(dir); found || err != nil || exists(filepath.Join(dir, partialFolder)) {
			t.Errorf("it was not deleted: %v", err)
		}
	})
}
