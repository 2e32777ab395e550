package resources

import (
	"runtime"
	"sync"
)

// spareThread counts the long computations of this process that have a second thread.
var spareThread struct {
	sync.Mutex
	users int
}

// TakeSpareThread lets a process that runs one thread at a time run two, until release is called. It is
// for work on the whole state. Go would let that keep the only thread for 10 ms or more at each step of
// a request; the kernel switches at once.
func TakeSpareThread() (release func()) {
	spareThread.Lock()
	defer spareThread.Unlock()

	if spareThread.users == 0 && runtime.GOMAXPROCS(0) > 1 {
		return func() {}
	}
	spareThread.users++
	runtime.GOMAXPROCS(2)

	return func() {
		spareThread.Lock()
		defer spareThread.Unlock()

		spareThread.users--
		if spareThread.users == 0 {
			runtime.GOMAXPROCS(1)
		}
	}
}
