package state

import (
	"context"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/peer/confirm"
	"dems/quorum"
)

// confirmTimeout is how long the voters have to reach a state of this node.
const confirmTimeout = 2 * time.Second

// IsConfirmed reports whether a majority of the voters has had this node's present state. Unlike the
// replica manager, it also works while the node stops.
func (s *State) IsConfirmed(ctx context.Context, peers cluster.Directory) bool {
	var index uint64
	var digest cluster.Digest
	s.View(func(machine *fsm.Machine) {
		index = machine.Index()
		digest = machine.Digest()
	})
	return s.countVoters(ctx, peers, index, digest).Confirmed()
}

// countVoters asks the voters which state they had at index, where this node had digest.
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

	_, _ = confirm.Majority(ctx, count, others, index, confirm.AnyError) // the count says it all
	return count
}
