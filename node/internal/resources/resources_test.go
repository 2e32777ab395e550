package resources

import "testing"

func TestIsScarce(t *testing.T) {
	for _, c := range []struct {
		left, all, unit uint64
		want            bool
	}{
		{0, 0, 1, false}, // not known
		{0, 100 << 30, 1, true},
		{511 << 20, 100 << 30, 1, true},
		{512 << 20, 100 << 30, 1, false},
		{511 << 10, 100 << 20, 1 << 10, true},
		{3 << 20, 64 << 20, 1, true}, // a small disk
		{4 << 20, 64 << 20, 1, false},
	} {
		if got := isScarce(c.left, c.all, c.unit); got != c.want {
			t.Errorf("%d of %d units of %d: %v", c.left, c.all, c.unit, got)
		}
	}
}
