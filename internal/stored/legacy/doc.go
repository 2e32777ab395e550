// Package legacy decodes what the prototype (commit 0efb4f2, before version 0.1.0) stored, where it differs from level
// 1: the framing of backups, verdict entries, incidents and city logs. The files named legacy.go in fsm, backup, node
// and node/storage use it to convert backups and data directories.
//
// It never writes these formats, opens no file and starts no goroutine.
package legacy

// Version identifies the prototype in messages. It has no version number.
const Version = "0efb4f2"
