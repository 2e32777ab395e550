package memory

import (
	"math"
	"testing"
	"testing/fstest"
)

func TestBudgetFollowsOnlyOtherProcesses(t *testing.T) {
	for _, test := range []struct{ others, own, want int }{
		{100, 20, 580}, {100, 500, 580}, {100, 800, 580}, {400, 20, 280}, {700, 20, 100},
	} {
		if got := int(server(test.others, test.own, 0).Budget() >> 20); got != test.want {
			t.Errorf("%+v: got %d MiB", test, got)
		}
	}
	if got := Find(fstest.MapFS{}).Budget(); got != math.MaxInt64 {
		t.Errorf("without the kernel's files, the budget is %d, want no limit", got)
	}
}
