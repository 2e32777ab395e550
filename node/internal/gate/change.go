package gate

import (
	"context"
	"fmt"

	"dems/cluster"
	"dems/internal/replica"
	"dems/quorum"
)

// relayChange passes a change on to the leader. A raise goes only to a leader that knows its level,
// because one of version 0.2.0 raises to level 2 whatever it is asked for.
func relayChange(ctx context.Context, leader replica.Server, change cluster.Change) (cluster.Changed, error) {
	if change.Kind != cluster.Raise {
		return leader.Change(ctx, change)
	}

	status, err := leader.Status(ctx)
	if err != nil {
		return cluster.Changed{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if status.MaxLevel < change.Level {
		return quorum.RaiseBlocked(change.Level, fmt.Sprintf("node %s runs version %.64q", status.ID, status.Version)), nil
	}
	return leader.Change(ctx, change)
}
