package storage

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"
)

// TestEntriesThatContinueTheSnapshot has a log of term 2 up to index 8. A recovery reads the entries after the
// snapshot. If the snapshot's term shows that they are stale, it leaves them out, and says so in a note to the
// operator.
func TestEntriesThatContinueTheSnapshot(t *testing.T) {
	for name, test := range map[string]struct {
		first       uint64 // of the log
		index, term uint64 // of the snapshot
		want        []uint64
		notes       int
	}{
		"no snapshot":             {first: 1, want: []uint64{1, 2, 3, 4, 5, 6, 7, 8}},
		"snapshot within the log": {first: 1, index: 5, term: 2, want: []uint64{6, 7, 8}},
		"snapshot before the log": {first: 6, index: 5, term: 2, want: []uint64{6, 7, 8}},
		"snapshot beyond the log": {first: 1, index: 12, term: 3},
		"stale, of an older term": {first: 1, index: 5, term: 3, notes: 1},
		"stale, of a newer term":  {first: 1, index: 5, term: 1, notes: 1},
		"stale and compacted":     {first: 6, index: 5, term: 3, notes: 1},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			folder := mustOpen(t, config(dir))
			fill(t, folder, test.first, 8)
			if test.index > 0 {
				snapshotOf(t, folder, test.index, test.term)
			}
			mustClose(t, folder)

			reading, err := OpenStopped(t.Context(), dir)
			if err != nil {
				t.Fatal(err)
			}
			defer reading.Close()

			var got []uint64
			err = reading.ReadEntries(t.Context(), func(entry *raft.Log) error {
				got = append(got, entry.Index)
				return nil
			})
			if err != nil || !slices.Equal(got, test.want) || len(reading.Notes) != test.notes {
				t.Errorf("entries %v, want %v; notes %q, %v", got, test.want, reading.Notes, err)
			}
		})
	}
}
