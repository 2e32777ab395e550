package state

import (
	"context"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/peer/confirm"
	"dems/quorum"
)

// confirmTimeout is how long countVoters waits for voters that have not yet applied the index in question.
const confirmTimeout = 2 * time.Second

// IsConfirmed reports whether a majority of the voters had the same digest as this node's current state, at the same
// index. Unlike repair.Manager.Confirm, it also works while the node is stopping.
func (s *State) IsConfirmed(ctx context.Context, peers cluster.Directory) bool {
	var index uint64
	var digest cluster.Digest
	s.View(func(machine *fsm.Machine) {
		index = machine.Index()
		digest = machine.Digest()
	})
	return s.countVoters(ctx, peers, index, digest).Confirmed()
}

// countVoters asks the voters for their state digest at index, and counts the responses. digest is this node's own
// digest at index, which counts too if the node is a voter.
func (s *State) countVoters(ctx context.Context, peers cluster.Directory, index uint64, digest cluster.Digest) *quorum.DigestCount {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()

	voters := s.Voters()
	count := quorum.NewDigestCount(digest, len(voters))

	var others []confirm.Voter
	for _, voter := range voters {
		if voter.Node == s.node.Node {
			count.Add(digest)
		} else if peer := peers.Peer(voter.Node); peer != nil {
			others = append(others, peer)
		}
	}

	_, _ = confirm.Majority(ctx, count, others, index, confirm.AnyError) // the outcome is in count
	return count
}
