package frontend

import (
	"context"
	"errors"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
)

// Revocations implements Cluster.
func (c *Core) Revocations(ctx context.Context) ([]cluster.Revocation, error) {
	revocations, _, err := readAgain(ctx, c, cluster.Query{Kind: cluster.RevocationsQuery}, cluster.DecodeRevocations)
	return revocations, err
}

// Revoke implements Cluster. A request whose outcome is unknown is repeated, which changes nothing.
// It does not rely on the leader alone, which may claim a revocation that is not in force.
func (c *Core) Revoke(ctx context.Context, revocation cluster.Revocation) (sequence uint64, err error) {
	entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RevocationEntry, Revocation: revocation})
	mayBeApplied := false
	err = c.askLeader(ctx, func(ctx context.Context, leader *node) (final, err error) {
		reply, err := leader.replica.Propose(ctx, entry)
		if err == nil {
			sequence = reply.Vote.Index
			c.members.refresh()
			mayBeApplied = true
			return nil, c.confirmRevoked(ctx, revocation)
		}
		kind, reason := refusal(err)
		if kind == cluster.BadRequest {
			return dems.Errorf(dems.Unavailable, "Nothing was revoked: %s.", reason), nil
		}
		mayBeApplied = mayBeApplied || kind == cluster.UnknownOutcome
		return nil, err
	})
	if err != nil && mayBeApplied {
		return 0, dems.Errorf(dems.Indeterminate, "It may be revoked or not; ask again.")
	}
	return sequence, err
}

// confirmRevoked returns an error unless a majority soon says that a revocation is in force.
func (c *Core) confirmRevoked(ctx context.Context, wanted cluster.Revocation) error {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	for ctx.Err() == nil {
		revocations, _ := c.Revocations(ctx)
		if slices.ContainsFunc(revocations, func(r cluster.Revocation) bool {
			return r.Subject == wanted.Subject && r.Before.UnixMilli() >= wanted.Before.UnixMilli()
		}) {
			return nil
		}
		wait.For(ctx, retryPause)
	}
	return errors.New("no majority has what the leader claims to have revoked")
}

// watchRevocations calls Config.Revoked with what is void, first and whenever that changes. The
// nodes' statuses say when there is news, and a majority says what it is. While the nodes cannot be
// reached, what is known stays.
func (c *Core) watchRevocations(ctx context.Context) {
	var known []uint64 // the index of the newest revocation, by node
	for ; ctx.Err() == nil; c.members.polled.Wait(ctx, pollInterval) {
		var newest []uint64
		for _, n := range c.members.view().nodes {
			newest = append(newest, n.peer().Status.Revocations)
		}
		if slices.Equal(newest, known) {
			continue
		}
		revocations, err := c.Revocations(ctx)
		if err != nil {
			continue
		}
		c.config.Revoked(cluster.VoidBefore(revocations))
		c.knowsVoid.Store(true)
		known = newest
	}
}
