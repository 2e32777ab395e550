// Package backup owns the form of backups: the state at one index, as fsm writes it, and the history up
// to there: the records of level 1 and the sealed segments. docs/internals/formats.md draws it.
//
// It writes and reads streams. Verify finds any damage without a node: everything is under one
// checksum, the state has to have the digest that the head names, and each log and each segment the
// digest that the state names. History may be left out; Coverage says which.
//
// It opens no files and starts no goroutine.
package backup
