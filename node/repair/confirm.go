package repair

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/peer/confirm"
	"dems/quorum"
)

// Confirm checks digest, the digest of a Raft snapshot at index, against the states that the voters among members had
// at that index. It returns an error if a majority had a different digest. It waits up to atMost for voters that have
// not reached index yet.
//
// If too few voters respond to decide, the result depends on own, which says whether the snapshot is this node's own:
//
//   - A snapshot from the leader is accepted. The cluster may need this node, and a wrong state would still
//     show in its next votes.
//   - The node's own snapshot is rejected. Keeping it would compact the log, so a node that catches up later
//     might be sent this unconfirmed state instead of the entries.
func (m *Manager) Confirm(
	ctx context.Context, atMost time.Duration, members []cluster.Member, index uint64, digest cluster.Digest, own bool,
) error {
	ctx, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	defer context.AfterFunc(m.config.Work, cancel)()
	voters := quorum.VotersOf(members)
	count := quorum.NewDigestCount(digest, len(voters))
	others := slices.DeleteFunc(slices.Clone(voters), func(voter cluster.Incarnation) bool {
		return voter.Node == m.config.ID
	})

	// As a voter, this node can confirm the digest. It never counts against it, because it may be the wrong one itself.
	if isVoter := len(others) < len(voters); isVoter {
		if had, err := m.config.Node.StateAt(ctx, index); err == nil && had == digest {
			count.Add(digest)
		}
	}
	_, _ = confirm.Majority(ctx, count, m.peersOf(others), index, confirm.AnyError) // count holds the outcome
	other, having := count.Contradicted()
	switch {
	case having > 0:
		return fmt.Errorf("the state at index %d has digest %s, but %d of %d voters had %s", index, digest, having,
			len(voters), other)
	case count.Confirmed():
		return nil
	case m.config.Work.Err() != nil:
		return cluster.ErrStopping
	case own:
		return fmt.Errorf("the state at index %d: %d of %d voters confirm it, %d are needed", index, count.Same(),
			len(voters), voters.Majority())
	}
	return nil
}
