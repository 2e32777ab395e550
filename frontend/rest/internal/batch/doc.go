// Package batch serves batch streams: HTTP requests that contain many operations, one per line. Each line gets an
// answer, which is one line of the response.
//
// The package owns the size and time limits of streams, the decoding and answering of lines, and their order. It never
// does routing or identifies a caller, and never executes a line after one whose outcome is unknown.
//
// Three goroutines work on each stream (stream.go). They have all exited when Server.Serve returns.
package batch
