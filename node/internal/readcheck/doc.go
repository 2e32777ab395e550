// Package readcheck finds out whether a node really returns wrong results for reads, after front ends have said so.
//
// Checker collects the front ends' hints, has all voters repeat those reads, and passes what it finds to the replica
// manager, which gives the verdict. Sampler is the other side: it repeats a read, and returns the digest of the result.
// The rule is quorum.CheckRead.
//
// The package never writes to the log, and never acts on a hint alone. The caller runs Checker.Run, which waits for
// the goroutines that it starts.
package readcheck
