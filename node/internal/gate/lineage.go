package gate

import (
	"context"
	"errors"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/node/internal/clock"
	"dems/node/internal/lifecycle"
	"dems/node/internal/rollback"
	"dems/quorum"
	"dems/transport"
)

// Lineage answers the nodes that compare their histories with this one's. It implements lineage.Peer.
type Lineage struct {
	Backup    cluster.BackupID
	Committed *rollback.Committed
	Phase     *lifecycle.Phase
	Raft      *lifecycle.Raft
	Clock     *clock.Clock
	State     interface{ Roster() quorum.Roster }
	Propose   func(ctx context.Context, entry []byte) (cluster.BatchReply, error)
}

// Lineage implements lineage.Peer. A node answers before it has caught up: it may never do so.
func (l *Lineage) Lineage(context.Context) (lineage.Report, error) {
	report := lineage.Report{Backup: l.Backup, Committed: l.Committed.Lineage()}
	return report, l.Phase.Gone()
}

// Resign implements lineage.Peer. A node resigns only for itself.
func (l *Lineage) Resign(ctx context.Context, incarnation uint64) error {
	role, name, _ := transport.Caller(ctx)
	if role != transport.RoleNode {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New("only a node can ask for its own replacement"))
	}

	member, err := l.Raft.Running()
	if err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if err := member.MustLead(); err != nil {
		return err
	}

	// The node may have been replaced in the history that was lost, and be a later incarnation than this one knows.
	roster := l.State.Roster()
	status, known := roster.Of(cluster.NodeID(name))
	isMember := status.Condition == cluster.Correct || status.Condition == cluster.Rejoining
	if !known || !isMember || status.Incarnation > incarnation {
		return nil
	}

	_, err = l.Propose(ctx, cluster.AppendEntry(nil, &cluster.Entry{
		Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
			Node: status.Node, Incarnation: status.Incarnation, By: name, Automatic: true, Time: l.Clock.Now(),
			Cause: "it has committed entries that the majority has lost; it keeps them in replaced/ for demsd recover",
		},
	}))
	return err
}
