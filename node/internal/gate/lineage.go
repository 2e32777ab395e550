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

// Lineage serves the calls with which nodes detect and resolve a rollback of data directories. A node's lineage lists
// the Raft terms of the entries that it has committed; see package rollback. Lineage implements lineage.Peer.
type Lineage struct {
	Backup    cluster.BackupID
	Committed *rollback.Committed
	Phase     *lifecycle.Phase
	Raft      *lifecycle.Raft
	Clock     *clock.Clock
	State     interface{ Roster() quorum.Roster }
	Propose   func(ctx context.Context, entry []byte) (cluster.BatchReply, error)
}

// Lineage implements lineage.Peer. The node responds even before it has caught up, because a node with a conflicting
// log may never catch up.
func (l *Lineage) Lineage(context.Context) (lineage.Report, error) {
	report := lineage.Report{Backup: l.Backup, Committed: l.Committed.Lineage()}
	return report, l.Phase.Gone()
}

// Resign implements lineage.Peer. A node calls it on the leader to ask for its own replacement, because its log
// conflicts with the majority's. The node is identified by its certificate, so it cannot have another node replaced.
// incarnation is the caller's.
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

	// There is nothing to do if the caller is already being replaced, or if its incarnation is an old one. But
	// incarnation may be higher than the leader knows, if the caller was replaced in the entries that the majority has
	// lost. The entry therefore uses the incarnation in the leader's state.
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
