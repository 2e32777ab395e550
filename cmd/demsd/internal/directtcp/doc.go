// Package directtcp provides "direct" TCP connections, which read and write with raw system calls that bypass Go's
// scheduler. The UDP socket in package transport does the same. That is safe because the sockets are non-blocking.
//
// An ordinary system call wakes the runtime's monitor thread (sysmon) if it is asleep, and that thread then polls every
// 20 µs while the process is busy. A front end goes idle whenever it waits for the nodes to execute a batch, so it
// would wake the monitor once for every batch.
//
// Direct connections exist only on Linux for amd64 and arm64. The package starts no goroutine.
package directtcp
