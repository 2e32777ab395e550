package quorum

import (
	"slices"

	"dems/cluster"
)

// Majority returns the size of a majority. voters must be the number of all voters, and not only of those that respond.
func Majority(voters int) int { return voters/2 + 1 }

// Convicts reports whether there are enough verdicts to convict a node. verdicts is how many other voters have declared
// it wrong, and voters is the number of all voters, the node included. It takes more than half of the others, and at
// least two: if a cluster's only two voters disagree, there is no way to tell which is right.
func Convicts(verdicts, voters int) bool { return verdicts >= 2 && verdicts >= Majority(voters-1) }

// Voters are the nodes whose ballots count. Without voters nothing is decided.
type Voters []cluster.Incarnation

// VotersOf returns the voters among the members.
func VotersOf(members []cluster.Member) Voters {
	voters := make(Voters, 0, len(members))
	for i := range members {
		if members[i].Suffrage == cluster.Voter {
			voters = append(voters, cluster.Incarnation{Node: members[i].ID, Number: members[i].Incarnation})
		}
	}
	return voters
}

// Majority returns the size of a majority of v.
func (v Voters) Majority() int { return Majority(len(v)) }

// IsMajority reports whether nodes includes a majority of the voters.
func (v Voters) IsMajority(nodes []cluster.NodeID) bool {
	included := 0
	for _, voter := range v {
		if slices.Contains(nodes, voter.Node) {
			included++
		}
	}
	return included >= v.Majority()
}

// Has reports whether node is a voter, in any incarnation.
func (v Voters) Has(node cluster.NodeID) bool {
	return slices.ContainsFunc(v, func(voter cluster.Incarnation) bool { return voter.Node == node })
}

// Counts reports whether node is a voter with the given incarnation, so that its ballots count. If the voter's
// incarnation is not known (0), any matches.
func (v Voters) Counts(node cluster.NodeID, incarnation uint64) bool {
	for i := range v {
		if v[i].Node == node {
			isUnknown := v[i].Number == 0
			return isUnknown || v[i].Number == incarnation
		}
	}
	return false
}
