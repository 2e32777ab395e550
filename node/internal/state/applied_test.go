package state

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestAppliedIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var applied appliedIndex
		var mu sync.Mutex
		woken := make(map[uint64]bool)
		var group sync.WaitGroup
		for _, index := range []uint64{5, 3, 9, 7, 3, 20} {
			group.Go(func() {
				if applied.wait(t.Context(), index) == nil {
					mu.Lock()
					defer mu.Unlock()
					woken[index] = true
				}
			})
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := applied.wait(ctx, 100); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		applied.advance(7)
		applied.advance(4) // never goes back
		synctest.Wait()
		mu.Lock()
		if fmt.Sprint(woken) != "map[3:true 5:true 7:true]" || applied.get() != 7 {
			t.Errorf("woken %v at %d", woken, applied.get())
		}
		mu.Unlock()
		applied.advance(20)
		group.Wait()
		if err := applied.wait(t.Context(), 20); err != nil {
			t.Error(err)
		}
	})
}
