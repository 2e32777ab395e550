package resources

import (
	"runtime"
	"testing"
)

// A process with one thread gets a second, until the last caller has released it. Any other keeps its number.
func TestSpareThread(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))

	for threads, wantDuringWork := range map[int]int{1: 2, 2: 2, 4: 4} {
		runtime.GOMAXPROCS(threads)
		releaseFirst, releaseSecond := TakeSpareThread(), TakeSpareThread()

		releaseFirst()
		if got := runtime.GOMAXPROCS(0); got != wantDuringWork {
			t.Errorf("%d threads become %d during the work, want %d", threads, got, wantDuringWork)
		}

		releaseSecond()
		if got := runtime.GOMAXPROCS(0); got != threads {
			t.Errorf("%d threads become %d after the work", threads, got)
		}
	}
}
