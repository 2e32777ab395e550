// Package backup owns the form of backups: the state at one index, as fsm writes it, and the
// ordered records of the city logs up to there. docs/internals/formats.md draws it.
//
// It writes and reads streams. Verify finds any damage without a node: everything is under one
// checksum, the state has to have the digest that the head names, and each log its number of
// records and their chain digest.
//
// It opens no files, never builds a state, and starts no goroutine.
package backup
