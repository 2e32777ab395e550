package members

import (
	"slices"

	"dems/cluster"
)

// LacksIntactMajority reports whether the Raft log of a voter was deleted from its disk, and too few other voters
// respond to acknowledge a write. It relies on the nodes' last health reports. Those are fetched with the cluster
// status, which the REST layer requests every few seconds for its alarm.
func (v *View) LacksIntactMajority() bool {
	if !slices.ContainsFunc(v.Voters, (*Node).hasDeletedLog) {
		return false
	}

	intact := 0
	for _, n := range v.Voters {
		if !n.hasDeletedLog() && n.Peer().Answers {
			intact++
		}
	}
	return intact < v.Majority()
}

func (n *Node) hasDeletedLog() bool {
	health := n.LastHealth()
	return health != nil && slices.ContainsFunc(health.Problems, func(p cluster.Problem) bool { return p.Code == cluster.DataDeleted })
}
