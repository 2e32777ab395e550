// Package citylog keeps the city logs of one node at feature level 1, where they are replicated data. DIR/<CITY>.log
// has one JSON line, called an ordered record, for each write that concerns the city. These records are numbered from
// 0, and are the same on every node. The replicated state holds their number and their chain digest, a running hash.
// DIR/<CITY>.index holds checkpoints, which map record numbers to offsets.
//
// When the cluster is raised to level 2 or higher, these files move to an archive directory. They are still served and
// repaired there, but no records are added. From then on, package render generates the city logs from the history.
//
// At every level, the package also records the reads that this node serves, in DIR/<CITY>.reads.log. These records
// differ from node to node. The file has a limited size, and is never synced.
//
// After a crash, a log is truncated at the first torn line. Raft then replays the missing records, because Sync makes
// the log durable before a Raft snapshot is kept. More records can be missing if the node has installed a snapshot from
// the leader, or if files were damaged. The log then has a gap. The missing records are fetched from the peers, and are
// appended only if they lead to the chain digest in the replicated state.
//
// Every second, and before each snapshot, each file is checked for changes from outside by its identity, size and
// modification time. It is read completely after a start, and whenever it may have been edited. A damaged log is
// rebuilt from the part of the open file that matches its checkpoints, and the rest is fetched.
//
// The package never decides what a record says, and never applies commands. Run writes the logs, and starts one
// goroutine that writes the records of reads and one that verifies files. It starts another for each log with a gap,
// which repairs that log. Run waits for all of them before it returns.
package citylog
