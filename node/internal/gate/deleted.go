package gate

import (
	"slices"

	"dems/cluster"
	"dems/node/internal/ordering"
)

// If a node's Raft log is deleted while the node runs, writes to the open file still succeed, but a restart would lose
// them. Raft cannot tell, and keeps counting that node towards a commit.
//
// A front end acknowledges a batch only once a majority has voted on it, and a node votes only on entries that it has
// stored. A node whose log was deleted therefore withholds its votes on writes from the front ends. Each acknowledged
// batch is then on a majority of intact disks.
//
// Revocations and changes of the cluster are acknowledged without votes. The leader rejects them instead, once it knows
// that too many logs were deleted.

// Deletion reports whether the node's Raft log has been deleted. It is implemented by *storage.Deletion.
type Deletion interface {
	IsDeleted() bool
	// Affects reports whether the entry at index may be a write that was stored in a deleted Raft log.
	Affects(index uint64) bool
}

// durableReply returns reply and err unchanged, unless a restart would lose the entry that reply is about. It then
// reports an unknown outcome.
func (g *Gate) durableReply(reply cluster.BatchReply, err error) (cluster.BatchReply, error) {
	if err == nil && g.Deletion.Affects(reply.Vote.Index) {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.UnknownOutcome, ordering.ErrDeleted)
	}
	return reply, err
}

// durableVotes wraps send, so that it omits the votes on entries that a restart would lose.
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
