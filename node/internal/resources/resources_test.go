package resources

import (
	"testing"

	"dems/cluster"
)

// A disk is short if it lacks room for the reserve and for three snapshots of the size next, minus those that are stored.
// Below half of the reserve, the result is LogDisk. The reserve is 512 MiB of 100 GiB, 64 of 200 MiB, and a third of 64 MiB.
func TestDiskIsShort(t *testing.T) {
	const gib = 1024 // in MiB
	for _, c := range []struct {
		left, all, next, stored uint64 // MiB
		want                    string
	}{
		{left: 0, all: 0, next: 1, want: ""}, // not known
		{left: 255, all: 100 * gib, want: cluster.LogDisk},
		{left: 511, all: 100 * gib, want: "disk"},
		{left: 512, all: 100 * gib, want: ""},
		{left: 1511, all: 100 * gib, next: 1000, stored: 2000, want: "disk"}, // a large state, which needs 512 + 3*1000 - 2000
		{left: 1512, all: 100 * gib, next: 1000, stored: 2000, want: ""},
		{left: 612, all: 100 * gib, next: 1000, stored: 2900, want: ""},  // while the third snapshot is being written
		{left: 511, all: 100 * gib, next: 1, stored: 2000, want: "disk"}, // the state has shrunk since the stored snapshots
		{left: 63, all: 200, want: "disk"},
		{left: 22, all: 64, want: ""},
		{left: 33, all: 64, next: 4, want: "disk"}, // before the first snapshot
		{left: 10, all: 64, next: 4, stored: 8, want: cluster.LogDisk},
	} {
		disk := Disk{NextSnapshot: func() uint64 { return c.next << 20 }, Snapshots: func() uint64 { return c.stored << 20 }}
		if got := disk.shortWith(c.left<<20, c.all<<20); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
