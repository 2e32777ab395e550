// Package resources watches the machine that a node runs on. It reports when the disk or memory is nearly full, which
// means that less than a reserve is free. It also lets long computations use a second thread.
//
// The package remembers the result of the last check. It never decides which requests a shortage blocks (front ends
// do), and starts no goroutine. The caller runs Shortage.Run.
package resources
