// Package legacy decodes what the programs of commit 0efb4f2 stored, where it differs from level 1: the
// framing of backups, verdict entries, incidents and city logs. The files named legacy.go in fsm, backup,
// node and node/storage use it to convert backups and data folders.
//
// It never writes these formats, opens no file and starts no goroutine.
package legacy

// Version names the programs in messages. They have no version number.
const Version = "0efb4f2"
