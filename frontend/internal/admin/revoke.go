package admin

import (
	"context"
	"errors"
	"slices"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
	"dems/internal/harmless"
	"dems/internal/wait"
)

// Revoke implements frontend.Core.Revoke.
//
// It retries a request whose outcome is unknown, because storing a revocation twice does no harm. It also has a
// majority confirm the revocation, because a wrong leader could report success without storing it.
func (o *Operator) Revoke(ctx context.Context, revocation cluster.Revocation) (sequence uint64, err error) {
	if err := o.Level.Require(ctx, revocation.Needs()); err != nil {
		return 0, err
	}

	entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RevocationEntry, Revocation: revocation})
	mayBeApplied := false
	err = o.askLeader(ctx, func(ctx context.Context, leader *members.Node) (final, err error) {
		reply, err := leader.Replica.Propose(ctx, entry)
		if err == nil {
			sequence = reply.Vote.Index
			o.Members.Refresh()
			mayBeApplied = true
			return nil, o.confirmRevoked(ctx, revocation)
		}
		kind, reason := members.Refusal(err)
		if kind == cluster.BadRequest {
			return harmless.Mark(dems.Errorf(dems.Unavailable, "Nothing was revoked: %s.", reason)), nil
		}
		mayBeApplied = mayBeApplied || kind == cluster.UnknownOutcome
		return nil, err
	})
	if err != nil && mayBeApplied {
		return 0, dems.Errorf(dems.Indeterminate, "It is not known whether the revocation was stored. Retry the request.")
	}
	return sequence, err
}

// confirmRevoked returns an error unless a majority reports, within writes.LeaderTimeout, that wanted or a later
// revocation of the same subject is in force.
func (o *Operator) confirmRevoked(ctx context.Context, wanted cluster.Revocation) error {
	ctx, cancel := context.WithTimeout(ctx, writes.LeaderTimeout)
	defer cancel()
	for ctx.Err() == nil {
		revocations, _ := o.Revocations(ctx)
		if slices.ContainsFunc(revocations, func(r cluster.Revocation) bool {
			return r.Subject == wanted.Subject && r.Before.UnixMilli() >= wanted.Before.UnixMilli()
		}) {
			return nil
		}
		wait.For(ctx, members.RetryPause)
	}
	return errors.New("no majority has confirmed the revocation that the leader reported")
}
