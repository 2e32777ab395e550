// Package repair is a node's replica manager. It compares the votes of all members, gives verdicts
// on nodes that are wrong, takes replacements from step to step while its node leads, has incidents
// recorded, and finds out when its own node was removed. It also logs which nodes it cannot reach, the
// loss of the majority, and replacements. demsd dev shows the lines that have the key "topic".
//
// Package quorum decides what follows from the votes and the members. The manager keeps nothing
// that matters: every step follows from replicated state, so any leader continues where another one
// ended. The manager never changes a data folder.
//
// Start starts a goroutine for the votes of each node, and one each for verdicts, replacements,
// incidents, the members' health, and the removal of the own node. All end when the node is to
// stop.
package repair
