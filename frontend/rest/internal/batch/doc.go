// Package batch serves batch streams: many operations in one request, a line each.
//
// It owns the limits of streams, the reading and answering of lines, and their order. It never finds a route or
// identifies a caller, and never executes a line after one whose outcome is not known.
//
// Three goroutines work on each stream (stream.go). They have ended when Server.Serve returns.
package batch
