// Package backupjob defines what the backup jobs leave on disk for other programs: the names of backups, and small
// files that report on the jobs to a front end, which cannot read the backup directory.
//
// Those files are beside the stamp, the file that records the last full backup. Functions that take the stamp's path do
// nothing if it is "". The package starts no goroutine.
package backupjob

import (
	"strings"
	"time"

	"dems/cluster"
)

const (
	// timeLayout begins a backup's name. It has no colon, which scp and some file systems would not accept.
	timeLayout = "dems-2006-01-02T150405Z"
	// Extension ends a backup's name.
	Extension = ".backup"
)

// FileName returns the name for a backup of the cluster id that began at the time at.
func FileName(at time.Time, id cluster.ID) string {
	return at.UTC().Format(timeLayout) + "-" + id.String() + Extension
}

// ParseFileName is the inverse of FileName, and reports whether name has that form. It does not check id.
func ParseFileName(name string) (at time.Time, id string, ok bool) {
	stem, isBackup := strings.CutSuffix(name, Extension)
	stamp, id, _ := strings.Cut(stem, "Z-")
	at, err := time.Parse(timeLayout, stamp+"Z")
	return at, id, isBackup && err == nil
}
