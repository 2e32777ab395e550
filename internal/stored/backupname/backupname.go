// Package backupname defines the names that demsctl snapshot rotate chooses for backups.
package backupname

import (
	"strings"
	"time"

	"dems/cluster"
)

const (
	// timeLayout begins the name. It has no colon, which scp and some file systems would not accept.
	timeLayout = "dems-2006-01-02T150405Z"
	// Extension ends the name.
	Extension = ".backup"
)

// Of returns the name for a backup of the cluster id that began at the time at.
func Of(at time.Time, id cluster.ID) string {
	return at.UTC().Format(timeLayout) + "-" + id.String() + Extension
}

// Parse is the inverse of Of, and reports whether name has that form. It does not check id.
func Parse(name string) (at time.Time, id string, ok bool) {
	stem, isBackup := strings.CutSuffix(name, Extension)
	stamp, id, _ := strings.Cut(stem, "Z-")
	at, err := time.Parse(timeLayout, stamp+"Z")
	return at, id, isBackup && err == nil
}
