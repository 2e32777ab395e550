package quorum

import "dems/cluster"

// If a node's Raft log is deleted while the node runs, it keeps its state in memory, but loses it at the next restart.
// Such a node has to be replaced, which also discards that state. So other nodes must have the data on disk first.

// isIntact reports whether the Raft log of the node id, which has sent a status, can be relied on. A node that has not
// reported whether its log was deleted does not count as intact. Otherwise, if that report were lost, the leader could
// replace the only node that still has the data on disk.
func (v *View) isIntact(id cluster.NodeID) bool { return !v.Deleted[id] && !v.Unverified[id] }

// CanReplaceDeleted reports whether the node id, whose Raft log was deleted, can be replaced now. Unlike CannotSpare,
// it requires a healthy majority of voters even if id is a nonvoter. Without one, that node's memory may hold one of
// the last copies of the data.
func (v *View) CanReplaceDeleted(id cluster.NodeID) bool {
	healthy, _ := v.countHealthyVotersBesides(id, false)
	return healthy >= VotersOf(v.Members).Majority() && v.CannotSpare(id, false) == ""
}

// HasIntactMajority reports whether the voters whose Raft logs are not known to be deleted are a majority. Without
// one, no write can be acknowledged. A voter that is down counts as intact, because it may return.
func (v *View) HasIntactMajority() bool {
	voters := VotersOf(v.Members)
	intact := 0
	for _, voter := range voters {
		if !v.Deleted[voter.Node] {
			intact++
		}
	}
	return intact >= voters.Majority()
}
