// Package history keeps a node's sealed segments: DIR/history/<number>-<digest>.zst. The replicated
// state says which segments exist and what their digests are. Files are written once and never changed.
//
// A segment is written after it is sealed, off the apply path. Sync makes it durable before a snapshot
// is kept; until then Raft's replay seals it again after a crash. Every read verifies the digest. A
// segment that is missing or damaged is fetched from a peer, and accepted by its digest alone.
//
// The node's own state may be wrong. So a file's name has its digest, and other bytes never overwrite
// it. Files are deleted only by a state that a majority has confirmed.
//
// The package never decodes a fact. Run starts one goroutine that fetches, one that checks files and one
// that deletes them, and waits for them.
package history
