package node

import (
	"context"
	"slices"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/ask"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// confirmTimeout is how long the voters have to reach a state of this node.
	confirmTimeout = 2 * time.Second
	// confirmPause is the time between two questions to a voter that has not.
	confirmPause = 20 * time.Millisecond
)

// isConfirmed reports whether a majority of the voters has had this node's present state. Unlike the
// replica manager, it also works while the node stops.
func (r *replica) isConfirmed(ctx context.Context) bool {
	var index uint64
	var digest cluster.Digest
	r.state.view(func(machine *fsm.Machine) { index, digest = machine.Index(), machine.Digest() })

	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()

	stateOf := func(ctx context.Context, voter cluster.Incarnation) cluster.Digest {
		for peer := r.peers.Peer(voter.Node); peer != nil; {
			had, err := peer.StateAt(ctx, index)
			if err == nil || !wait.For(ctx, confirmPause) {
				return had
			}
		}
		return cluster.Digest{} // which confirms nothing
	}

	voters := quorum.VotersOf(r.state.configuration().Members)
	isSelf := func(voter cluster.Incarnation) bool { return voter.Node == r.config.ID }
	others := slices.DeleteFunc(slices.Clone(voters), isSelf)

	count := quorum.NewDigestCount(digest, len(voters))
	if len(others) < len(voters) {
		count.Add(digest)
	}
	for _, had := range ask.All(ctx, others, stateOf) {
		if count.Add(had) {
			break
		}
	}
	return count.Confirmed()
}
