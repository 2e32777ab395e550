package readcheck

import (
	"time"

	"dems/cluster"
)

// maxLateness limits the lateness of a voter in either direction, because its sample may have a false index.
// It is the default deadline of a request, so no client would get a later result.
const maxLateness = 10 * time.Second

// lateness has, for each voter, how much later than this node it chooses the state for a sample. It is negative for a
// voter that is earlier.
//
// The nodes meet at an index only if the request reaches them in the same period. While entries are arriving, a node that
// is late by more than the period never meets the others. So a check estimates each voter's lateness from the index of its
// sample, and delays the requests to the others by that much. A wrong estimate only makes a round inconclusive.
type lateness map[cluster.NodeID]time.Duration

// learn corrects the estimates after r, an inconclusive round with period. r must have this node's sample.
func (l lateness) learn(r *round, period time.Duration) {
	for _, sample := range r.all {
		entries := float64(sample.Index) - float64(r.own.Index)
		behind := time.Duration(min(max(entries*float64(r.perEntry), -float64(maxLateness)), float64(maxLateness)))

		// Nodes that are only a moment apart can still choose consecutive periods. A longer period cures that.
		if behind.Abs() > period*3/2 {
			node := sample.Voter.Node
			l[node] = min(max(l[node]+behind, -maxLateness), maxLateness)
		}
	}
}

// delayOf returns how long the request to node is held back. That is 0 for the latest voter.
func (l lateness) delayOf(node cluster.NodeID) time.Duration {
	var latest time.Duration // this node's lateness is 0
	for _, late := range l {
		latest = max(latest, late)
	}
	return latest - l[node]
}
