// Package render generates the city logs from the history, from feature level 2 on. Each city has a file
// logs/<CITY>.log, which begins with the records that the city had at level 1. When the file reaches half of
// Config.MaxBytes, it is renamed to <CITY>.log.old.
//
// The node does not need these files, and operators may rename, truncate or delete them at any time. A file is
// therefore opened by name for every write, and a failed write is retried without stopping the node.
//
// After a restart, a log continues after its last line. If the file has no lines, the cursor file (package rendered)
// says where to continue. The cursor is stored with the history, and is updated after the logs are written.
//
// The package never decides what a line says, and starts no goroutine. The caller runs Renderer.Run.
package render
