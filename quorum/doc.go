// Package quorum holds the rules by which the servers of DEMS judge each other: what a majority is
// and what it answers, which node is wrong, which one leads, and how a wrong node is replaced.
// Front ends and nodes call the same functions.
//
// It is pure: no goroutine, no lock, no clock and no I/O. Callers pass the time and serialise the calls.
//
// # Terms
//
// A node stores the data, and is a member of a Raft cluster. A front end serves clients. It has no Raft log, so it
// learns about the cluster by polling the nodes for their status. Both are servers. Unlike Raft, DEMS assumes that a
// minority of the nodes may be wrong: because of a bug or bad hardware, they may compute or report anything.
//   - A voter is a voting member of the Raft configuration. A majority is more than half of all voters.
//   - A node is fresh while it has no Raft log, and ready once it has caught up after starting.
//   - A batch is a log entry with clients' commands. A vote is a node's digests of its results and its state after an
//     entry, and has nothing to do with Raft's elections. Front ends count votes in a [Tally].
//   - A strike is a wrong result that a front end has noticed. After several, it accuses the node ([Strikes]).
//   - Each node runs a replica manager (package node/repair), which compares all votes ([Suspects]). It proposes a
//     verdict, a log entry, on a node that it finds wrong. Enough verdicts convict that node ([Convicts]).
//   - The leader replaces a convicted node ([Plan]). It expels the node from the configuration. The node then empties
//     its data directory, and rejoins with the same ID and the next incarnation number. A node that is convicted too
//     often is quarantined: it stays out until an operator replaces it.
//   - The feature level determines which features and stored formats a cluster uses. An operator raises it, or the
//     leader does once every node has counted seven days ([DayCount], [View.PlanRaise]).
//   - The topology is the replicated description of the cluster: its ID, its level, its cities, and a site for each
//     node, with the node's address and phase (joining, joined, leaving or removed). A cluster at level 1 has none.
//   - The history is the record of past changes. Nodes keep it in files called segments, outside Raft's snapshots, so a
//     new node has to fetch it from its peers.
package quorum
