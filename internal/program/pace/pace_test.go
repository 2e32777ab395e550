package pace

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacer(t *testing.T) {
	const steps = 1000
	for name, test := range map[string]struct {
		step   time.Duration
		busy   int // steps during which entries are applied
		rested time.Duration
	}{
		"an idle node":       {paceSlice, 0, 0},
		"a busy node":        {paceSlice, steps, steps * paceRest * paceSlice},
		"small steps":        {paceSlice / 10, steps, steps / 10 * paceRest * paceSlice},
		"a slow disk":        {time.Second, steps, steps * maxRest},
		"a node gets idle":   {paceSlice, 1, 167 * paceRest * paceSlice}, // so many slices begin in busyTime
		"work takes no time": {0, steps, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var index uint64
				pacer, start := New(func() uint64 { return index }), time.Now()
				paced := pacer.Writer(io.Discard)
				for step := range steps {
					if step < test.busy {
						index++
					}
					time.Sleep(test.step)
					if count, err := paced.Write([]byte("block")); count != 5 || err != nil {
						t.Fatal(count, err)
					}
				}

				if rested := time.Since(start) - steps*test.step; rested != test.rested || pacer.Rested() != rested {
					t.Errorf("it has rested for %v and says %v, want %v", rested, pacer.Rested(), test.rested)
				}
			})
		})
	}
}
