package election

import (
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// The disk counts as stalled while writes are in progress, and none has finished within the limit.
func TestWatchdog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchdog{limit: time.Second}
		var group sync.WaitGroup
		startWrite := func(takes time.Duration) {
			group.Go(func() {
				_ = w.write(func() error {
					time.Sleep(takes) // of the bubble's clock
					return nil
				})
			})
		}
		expectStalled := func(want bool) {
			t.Helper()
			synctest.Wait()
			if w.stalled() != want {
				t.Errorf("stalled: %t", !want)
			}
		}
		expectStalled(false)
		startWrite(1500 * time.Millisecond)
		startWrite(2 * time.Second) // overlaps the first, as if it were queued behind it
		time.Sleep(999 * time.Millisecond)
		expectStalled(false)
		if remaining := w.remaining(); remaining != time.Millisecond {
			t.Errorf("the disk has %v left, want 1ms", remaining)
		}
		time.Sleep(2 * time.Millisecond)
		expectStalled(true)
		time.Sleep(500 * time.Millisecond) // the first one ends: there is progress
		expectStalled(false)
		group.Wait()
		expectStalled(false)
		group.Go(func() { // a write that fails ends its goroutine
			_ = w.write(func() error {
				runtime.Goexit()
				return nil
			})
		})
		time.Sleep(time.Hour)
		expectStalled(false)
	})
}

// The watchdog raises its limit after a slow write, so a stall can end although the disk is no faster. The leader's log
// message must then say that it is still slow.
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
