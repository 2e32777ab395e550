// Package citylog keeps the city logs of one node: DIR/<CITY>.log, with one JSON line for each
// ordered operation, and DIR/<CITY>.index, with checkpoints that say how many records lie before an
// offset. Records are numbered from 0 and are the same on every node.
//
// These are the records of level 1. At the raise they move to another folder, where they are kept and
// repaired in the same way, and no more are added.
//
// Reads are the node's own. Their records go into DIR/<CITY>.reads.log, which is bounded and never
// made durable.
//
// After a crash, a log is cut at the first line that is not whole. Raft replays the records that
// are missing then, because Sync makes the log durable before a snapshot is kept. More may be
// missing if the node installed the snapshot of another one, or if files were damaged. Those
// records are fetched from the peers, and appended only if their chain digest is the one in the
// replicated state.
//
// Every second and before a snapshot, each file is compared with what was written by its identity,
// size and time. It is read whole after the start and when there is doubt. A damaged log is rebuilt
// from the part of the open file that matches its checkpoints; the rest is fetched.
//
// The package never decides what a record says and never applies commands. Run is one goroutine
// that writes the logs, and starts one for reads and one that verifies files. While a log has a gap,
// another one repairs it. Run waits for them before it returns.
package citylog
