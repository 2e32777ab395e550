// Package cluster defines the data that DEMS servers send to each other and store in the Raft log, such as entries,
// votes, members, incidents and the history. Each value has exactly one binary encoding, which
// docs/internals/formats.md describes. The rules that act on this data are in package quorum.
//
// A function whose name ends in Fields defines the encoding of one type. It both encodes and decodes, depending on the
// Codec that it is passed.
//
// "Level" always means the cluster's feature level (see Level). The encodings of released levels never change, so later
// fields are added in ways that leave the bytes of existing values as they were.
//
// The package starts no goroutines, and uses no locks, clock or I/O.
package cluster
