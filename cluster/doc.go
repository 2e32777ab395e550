// Package cluster holds what the servers of DEMS send each other and keep in the replicated log:
// entries, votes, members and incidents. Everything has one canonical binary form, which
// docs/internals/formats.md draws. Package quorum holds the rules.
//
// It is pure: no goroutine, no lock, no clock and no I/O.
package cluster
