// Package crash decides how a program ends when it crashes, and keeps a panic from ending it. It starts no goroutine.
package crash

import (
	"os"
	"runtime/debug"
	"syscall"
)

// Signal is the signal that ends a program which has crashed.
const Signal = syscall.SIGABRT

// BySignal makes a panic, a fatal error of the runtime or a fault end the process by Signal, after it
// has printed its stacks. By default Go exits with status 2, which here means wrong flags, so service
// managers would not start the program again.
//
// After a fatal signal from another process, the process can end by SIGSEGV instead. Go prints the stacks without
// waiting for all threads to stop, and faults if one of them starts the goroutine that is being printed. It survives
// that fault during a panic, but not in a signal handler, where SIGSEGV is blocked.
//
// The memory holds customers' data and keys, so there is no core dump unless GOTRACEBACK=crash asks
// for one.
func BySignal() {
	if os.Getenv("GOTRACEBACK") != "crash" {
		forbidCoreDumps()
	}
	debug.SetTraceback("crash")
}

// forbidCoreDumps keeps the memory of this process and its children out of core dumps.
func forbidCoreDumps() {
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}) // a limit can always be lowered

	// Linux ignores the limit if it pipes dumps to a collector. This filter leaves out all memory. Making
	// the process undumpable would also hide its sockets and files from its own user's ss and lsof.
	filter, err := os.OpenFile("/proc/self/coredump_filter", os.O_WRONLY, 0)
	if err != nil {
		return // not Linux
	}
	_, _ = filter.WriteString("0") // if this fails, RLIMIT_CORE still applies
	_ = filter.Close()
}
