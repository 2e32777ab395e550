// Package history stores a node's sealed segments, as the files DIR/history/<number>-<digest>.zst. The replicated state
// lists the segments that should exist (the "kept" segments), with their digests. A file is written once and never
// changed.
//
// A segment is written in the background after it is sealed. Before a Raft snapshot is stored, Sync waits until the
// segments that it covers are on disk. A later segment may be lost in a crash, because replaying the Raft log seals it
// again. Every read of a file verifies its digest. A segment that is missing or damaged is fetched from a peer. One
// peer suffices, because the digest proves the copy correct.
//
// The node's own state may be wrong, and must not be able to destroy correct files. A file's name therefore includes
// its digest, so a segment with different content never overwrites it. Files are deleted only according to a state that
// a majority has confirmed.
//
// The package never decodes a fact. Run starts three goroutines, and waits for them: fetchMissing fetches segments,
// scrub verifies files, and sweep deletes obsolete ones.
package history
