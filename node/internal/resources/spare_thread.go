package resources

import (
	"runtime"
	"sync"
)

// spareThread counts the calls of TakeSpareThread that have not been released yet.
var spareThread struct {
	sync.Mutex
	users int
}

// TakeSpareThread raises GOMAXPROCS from 1 to 2, until all callers have called release. It does nothing if the process
// already has more than one thread for other reasons.
//
// Call it before a long computation, such as one that visits the whole state. With GOMAXPROCS=1, the computation would
// delay each step of every request by Go's time slice of 10 ms or more. With a second thread, the kernel preempts it
// immediately.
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
