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

// Confirm asks the voters among members for their state at index. It returns an error if a
// majority had a digest other than digest. It waits for at most atMost for voters that have not
// reached index yet.
//
// If too few voters know, the answer depends on whose state it is. A snapshot from the leader is
// accepted: the cluster may need this node, and its next votes are compared. A snapshot of the
// node's own state is not: it would cut the log, and could be all that another node gets later.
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
	_, _ = confirm.Majority(ctx, count, m.peersOf(others), index, confirm.AnyError) // the count says it all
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
