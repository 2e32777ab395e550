package members

import (
	"slices"

	"dems/cluster"
)

// LacksIntactMajority reports whether a voter's Raft log was deleted, and too few others respond to acknowledge a write.
// It relies on the last reports of health, which the alarm renews every few seconds.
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
