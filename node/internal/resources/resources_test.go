package resources

import (
	"testing"

	"dems/cluster"
)

func TestDiskIsShort(t *testing.T) {
	for _, c := range []struct {
		left, all, next, stored uint64 // MiB
		want                    string
	}{
		{0, 0, 1, 0, ""}, // not known
		{255, 100 << 10, 0, 0, cluster.LogDisk},
		{511, 100 << 10, 0, 0, "disk"},
		{512, 100 << 10, 0, 0, ""},
		{1511, 100 << 10, 1000, 2000, "disk"}, // a large state
		{1512, 100 << 10, 1000, 2000, ""},
		{612, 100 << 10, 1000, 2900, ""},  // while the third snapshot is being written
		{511, 100 << 10, 1, 2000, "disk"}, // the state has shrunk since the stored snapshots
		{63, 200, 0, 0, "disk"},
		{22, 64, 0, 0, ""},
		{33, 64, 4, 0, "disk"}, // before the first snapshot
		{10, 64, 4, 8, cluster.LogDisk},
	} {
		disk := Disk{NextSnapshot: func() uint64 { return c.next << 20 }, Snapshots: func() uint64 { return c.stored << 20 }}
		if got := disk.shortWith(c.left<<20, c.all<<20); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
