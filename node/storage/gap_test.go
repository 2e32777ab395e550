package storage

import "testing"

// TestEntriesBelowAGapAreDeleted opens logs that were left behind by a snapshot from a leader. Entries that don't
// connect to the snapshot may be stale, so Open deletes them.
func TestEntriesBelowAGapAreDeleted(t *testing.T) {
	const snapshot = 20
	for name, c := range map[string]struct {
		runs        [][2]uint64 // the first and last index of each run of stored entries
		first, last uint64      // of the log after it is reopened; 0 if it is empty
	}{
		"no gap":                     {runs: [][2]uint64{{1, 25}}, first: 1, last: 25},
		"ends with the snapshot":     {runs: [][2]uint64{{5, 20}}, first: 5, last: 20},
		"begins after the snapshot":  {runs: [][2]uint64{{21, 25}}, first: 21, last: 25},
		"ends before the snapshot":   {runs: [][2]uint64{{1, 19}}, first: 0, last: 0},
		"gap up to the snapshot":     {runs: [][2]uint64{{1, 10}, {21, 25}}, first: 21, last: 25},
		"gaps of earlier snapshots":  {runs: [][2]uint64{{1, 3}, {7, 10}, {12, 25}}, first: 12, last: 25},
		"one entry before a big gap": {runs: [][2]uint64{{1, 1}, {21, 21}}, first: 21, last: 21},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			folder := mustOpen(t, config(dir))
			for _, run := range c.runs {
				fill(t, folder, run[0], run[1])
			}
			snapshotAt(t, folder, snapshot)
			mustClose(t, folder)

			for range 2 { // the second start must find the same log
				folder = mustOpen(t, config(dir))
				first, _ := folder.Log.FirstIndex()
				last, _ := folder.Log.LastIndex()
				if first != c.first || last != c.last || folder.Extent.First != first || folder.Extent.Last != last {
					t.Errorf("the log has %d to %d, want %d to %d: %+v", first, last, c.first, c.last, folder.Extent)
				}
				mustClose(t, folder)
			}
		})
	}
}
