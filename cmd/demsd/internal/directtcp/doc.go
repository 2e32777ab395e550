// Package directtcp has TCP connections whose reads and writes bypass Go's scheduler, as the UDP socket of package
// transport does. That is safe because those system calls never block.
//
// A call through the scheduler wakes the runtime's monitor thread, which then polls every 20 µs while the process
// works. A front end pauses for every batch, so it would wake the monitor every time.
//
// Only 64-bit Linux has such connections. The package starts no goroutine.
package directtcp
