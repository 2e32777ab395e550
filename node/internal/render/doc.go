// Package render writes the city logs of level 2 from the history: logs/<CITY>.log, which begins with
// the records of level 1. A file that has reached half of the limit is renamed to <CITY>.log.old.
//
// Nothing depends on these files, and anybody may rename, truncate or delete them. So a file is opened
// by its name for every write, and a failed write is only tried again.
//
// After a start, a log goes on behind its last line. If it has none, the cursor file says where it
// was. The cursor lies beside the history, and is written after the logs.
//
// The package never decides what a line says, and starts no goroutine.
package render
