package gate

import (
	"context"
	"errors"

	"dems/access"
	"dems/cluster"
	"dems/node/internal/decoding"
	"dems/transport"
)

// TimeWrite implements cluster.LeaderJudge, for front ends. It times only what a correct leader would accept, so that a
// faulty front end cannot cause a complaint.
func (g *Gate) TimeWrite(ctx context.Context, entry []byte) error {
	if _, err := g.Raft.Running(); err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}

	decoded, release, err := decoding.Entry(entry)
	defer release()
	if err != nil {
		return cluster.NewReplicaError(cluster.BadRequest, err)
	}

	role, name, _ := transport.Caller(ctx)
	// The leader has reasons of its own to reject a revocation.
	if role != transport.RoleFrontEnd || decoded.Kind == cluster.RevocationEntry || !mayPropose(role, name, false, &decoded) {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New("only a front end's own batches and registrations are timed"))
	}

	if decoded.Kind == cluster.BatchEntry {
		if err := g.Proposals.checkSession(ctx, decoded.Batch.Session); err != nil {
			return err
		}
	}
	if err := g.Proposals.Orderer.CheckForLeader(ctx, &decoded); err != nil {
		return err
	}
	return g.Judge.TimeWrite(ctx, name, entry, &decoded)
}

// Consult implements cluster.LeaderJudge.
func (g *Gate) Consult(ctx context.Context, theirs cluster.Complaint) (cluster.LeaderReport, error) {
	if role, _, _ := transport.Caller(ctx); role != transport.RoleNode {
		theirs = cluster.Complaint{}
	}
	return g.Judge.Report(theirs), nil
}

// Depose implements cluster.LeaderJudge, for operators.
func (g *Gate) Depose(ctx context.Context, demand cluster.Demand) error {
	if _, err := g.Authority.authorize(ctx, "replace a leader that has not handed over", access.Operator); err != nil {
		return err
	}
	// The leader may have been right to keep its leadership.
	if _, err := g.FindSuccessor(ctx, demand.Against.Leader, demand.Successor); err != nil {
		return cluster.NewReplicaError(cluster.BadRequest, err)
	}
	return g.Judge.Demand(demand)
}
