package gate

import (
	"slices"

	"dems/cluster"
	"dems/node/internal/ordering"
)

// A front end acknowledges a batch once a majority has voted on it, and a node votes only on entries that it has
// stored. So a node whose Raft log was deleted withholds its votes on writes from the front ends. Each acknowledged
// batch is then on a majority of intact disks, however Raft has counted. Revocations and changes of the cluster need
// no votes. The leader rejects them once it knows that too many logs were deleted.

// Deletion is implemented by *storage.Deletion.
type Deletion interface {
	IsDeleted() bool
	// Affects reports whether the entry at index may be a write that was stored in a deleted Raft log.
	Affects(index uint64) bool
}

// durableReply returns reply and err, unless a restart would lose the entry.
func (g *Gate) durableReply(reply cluster.BatchReply, err error) (cluster.BatchReply, error) {
	if err == nil && g.Deletion.Affects(reply.Vote.Index) {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.UnknownOutcome, ordering.ErrDeleted)
	}
	return reply, err
}

// durableVotes returns a function that sends only the votes on entries that would survive a restart.
func (g *Gate) durableVotes(send func([]cluster.Vote) error) func([]cluster.Vote) error {
	return func(votes []cluster.Vote) error {
		if !g.Deletion.IsDeleted() {
			return send(votes)
		}

		votes = slices.DeleteFunc(slices.Clone(votes), func(vote cluster.Vote) bool { return g.Deletion.Affects(vote.Index) })
		if len(votes) == 0 {
			return nil
		}
		return send(votes)
	}
}
