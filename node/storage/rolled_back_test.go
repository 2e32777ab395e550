package storage

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems/node/internal/rollback"
)

// writeNote writes a rollback.Note, which says that the incarnation has committed entries that the cluster has lost.
// Such data must never be deleted. The index in it is arbitrary.
func writeNote(t *testing.T, dir string, incarnation uint64) {
	t.Helper()
	write(t, filepath.Join(dir, rollback.NoteFile), fmt.Sprintf(`{"incarnation":%d,"committed":9}`, incarnation))
}

// TestLostEntriesSurviveEveryCrash empties a directory that has a rollback.Note, while replaced/ already holds earlier
// data, with or without such a note. Either way, the earlier data moves to replaced-1. want lists the directories that
// have a note in the end.
func TestLostEntriesSurviveEveryCrash(t *testing.T) {
	for _, step := range append([]string{""}, Steps...) {
		for _, want := range [][]string{{"replaced"}, {"replaced", "replaced-1"}} {
			synctest.Test(t, func(t *testing.T) {
				dir := usedFolder(t, 1)
				if len(want) > 1 {
					writeNote(t, dir, 1)
				}
				first := dataOf(t, dir)
				emptyUntil(t, dir, 1, "")

				storeEntries(t, dir, 9)
				writeNote(t, dir, 2)
				log := content(t, dir)[logFile]
				emptyUntil(t, dir, 2, step)
				mustClose(t, mustOpen(t, config(dir)))

				// Later data without a note overwrites neither of the two.
				storeEntries(t, dir, 5)
				time.Sleep(2 * ReplacedLifetime)
				emptyUntil(t, dir, 3, "")

				files := content(t, dir)
				if got := RolledBack(dir); !slices.Equal(got, want) || files[rollback.NoteFile] != "" {
					t.Errorf("after %q: %q have a note, want %q; left: %q", step, got, want, files[rollback.NoteFile])
				}
				if files["replaced/"+logFile] != log || !maps.Equal(content(t, filepath.Join(dir, "replaced-1")), first) {
					t.Errorf("after %q: a generation has changed: %q", step, slices.Sorted(maps.Keys(files)))
				}
			})
		}
	}
}

func TestNoteOfAnEarlierIncarnationKeepsNothing(t *testing.T) {
	dir := usedFolder(t, 2)
	writeNote(t, dir, 1)
	emptyUntil(t, dir, 2, "")

	expectNew(t, dir, 3)
	if got := RolledBack(dir); got != nil {
		t.Errorf("%q have a note", got)
	}
}
