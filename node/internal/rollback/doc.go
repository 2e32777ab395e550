// Package rollback protects a node's committed entries from peers whose data folders have returned from
// an earlier moment. If those peers are a majority, they go on with another history, and Raft would
// overwrite the last copy of what was acknowledged meanwhile.
//
// Committed remembers what the node knows to be committed. Guard refuses Raft's messages that contradict
// it, and compares it with what the peers know. If a majority has another history, the node leaves Raft
// and asks to be replaced. A Note then travels with its data to replaced/, and keeps it there.
//
// If the node's own log has gone back, Guard lets it elect only a leader that has the lost entries.
//
// The package deletes no data, and decides no replacement. Its caller runs Committed.Run and Guard.Run.
package rollback
