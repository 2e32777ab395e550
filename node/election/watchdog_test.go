package election

import (
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchdog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchdog{limit: time.Second}
		var group sync.WaitGroup
		write := func(takes time.Duration) {
			group.Go(func() {
				_ = w.write(func() error {
					time.Sleep(takes) // of the bubble's clock
					return nil
				})
			})
		}
		check := func(want bool) {
			t.Helper()
			synctest.Wait()
			if w.stalled() != want {
				t.Errorf("stalled: %t", !want)
			}
		}
		check(false)
		write(1500 * time.Millisecond)
		write(2 * time.Second) // waits for the other one
		time.Sleep(999 * time.Millisecond)
		check(false)
		if remaining := w.remaining(); remaining != time.Millisecond {
			t.Errorf("the disk has %v left, want 1ms", remaining)
		}
		time.Sleep(2 * time.Millisecond)
		check(true)
		time.Sleep(500 * time.Millisecond) // the first one ends: there is progress
		check(false)
		group.Wait()
		check(false)
		group.Go(func() { // a write that fails ends its goroutine
			_ = w.write(func() error {
				runtime.Goexit()
				return nil
			})
		})
		time.Sleep(time.Hour)
		check(false)
	})
}

// A stall also ends when the watchdog has got used to a slow disk, which is no recovery.
func TestEndOfStallMentionsASlowDisk(t *testing.T) {
	for _, isLeader := range []bool{false, true} {
		for _, wasSlow := range []bool{false, true} {
			got := endOfStall(isLeader, wasSlow)
			if strings.Contains(got, "still the leader") != isLeader || strings.Contains(got, "slow") != (isLeader && wasSlow) {
				t.Errorf("leader: %t, slow: %t: %q", isLeader, wasSlow, got)
			}
		}
	}
}
