// Package repair is a node's replica manager, the component that detects faulty nodes and replaces them. The manager:
//
//   - compares the votes of all members, and proposes verdicts on nodes that are wrong;
//   - carries out the steps of replacements and records incidents, while its node is the leader;
//   - finds out when its own node was removed;
//   - logs unreachable nodes, the loss of the majority, and replacements. Some of these log lines have a slog
//     attribute with the key "topic", which makes demsd dev copy them to its terminal.
//
// The rules for all these decisions are in package quorum. The manager has no state that would have to survive it:
// every step follows from the replicated state, so a new leader continues where the previous one stopped. The manager
// never changes a data directory.
//
// Start starts one goroutine for the votes of each node, and one each for verdicts, replacements, incidents, the
// members' health, deleted Raft logs, and the removal of its own node. All of them exit when Config.Work ends.
package repair
