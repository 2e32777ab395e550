// Package backup implements the backup format, which docs/internals/formats.md describes. A backup has the state at one
// log index, as fsm writes it, and the history up to that index: the city log records from feature level 1, and the
// sealed segments.
//
// The package writes and reads streams. Verify detects any damage without a node. One checksum covers everything, the
// state must match the digest in the header, and each log and segment must match its digest in the state. Parts of the
// history may be left out; Coverage says which.
//
// It opens no files and starts no goroutine.
package backup
