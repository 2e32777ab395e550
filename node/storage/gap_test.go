package storage

import "testing"

// TestEntriesBelowAGapAreDeleted opens logs that were left behind by a snapshot from a leader.
func TestEntriesBelowAGapAreDeleted(t *testing.T) {
	const snapshot = 20
	for name, c := range map[string]struct {
		runs        [][2]uint64
		first, last uint64
	}{
		"no gap":                     {[][2]uint64{{1, 25}}, 1, 25},
		"ends with the snapshot":     {[][2]uint64{{5, 20}}, 5, 20},
		"begins after the snapshot":  {[][2]uint64{{21, 25}}, 21, 25},
		"ends before the snapshot":   {[][2]uint64{{1, 19}}, 0, 0},
		"gap up to the snapshot":     {[][2]uint64{{1, 10}, {21, 25}}, 21, 25},
		"gaps of earlier snapshots":  {[][2]uint64{{1, 3}, {7, 10}, {12, 25}}, 12, 25},
		"one entry before a big gap": {[][2]uint64{{1, 1}, {21, 21}}, 21, 21},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			folder := mustOpen(t, config(dir))
			for _, run := range c.runs {
				fill(t, folder, run[0], run[1])
			}
			snapshotAt(t, folder, snapshot)
			mustClose(t, folder)

			for range 2 {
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
