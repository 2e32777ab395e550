//go:build linux

package faults

import (
	"testing"

	"dems/test/internal/harness"
)

// TestTrend checks which series count as growing.
func TestTrend(t *testing.T) {
	t.Parallel()
	level, leaking, sawtooth := []int64{}, []int64{}, []int64{}
	for i := range int64(300) {
		level = append(level, 100<<20+i%7<<20)
		leaking = append(leaking, 100<<20+i<<20/4)
		sawtooth = append(sawtooth, 60<<20+i%30<<20)
	}
	for name, test := range map[string]struct {
		series []int64
		grows  bool
	}{"level": {level, false}, "leaking": {leaking, true}, "sawtooth": {sawtooth, false}, "nothing": {nil, true}} {
		if _, _, grows := harness.Trend(test.series); grows != test.grows {
			t.Errorf("%s grows: %t", name, grows)
		}
	}
}
