package gate

import (
	"context"
	"fmt"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/peer/replica"
	"dems/quorum"
)

// relayChange passes a change on to the leader. A raise goes only to a leader that knows its level,
// because one of version 0.2.0 raises to level 2 whatever it is asked for. Nor can that one decode
// a change of a later level.
func relayChange(ctx context.Context, leader replica.Server, change cluster.Change) (cluster.Changed, error) {
	if change.Kind != cluster.Raise && !feature.Has(change.Needs(), feature.Catalogue) {
		return leader.Change(ctx, change)
	}

	status, err := leader.Status(ctx)
	if err != nil {
		return cluster.Changed{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}

	tooOld := fmt.Sprintf("node %s runs version %.64q", status.ID, status.Version)
	switch {
	case status.MaxLevel >= change.Needs():
		return leader.Change(ctx, change)
	case change.Kind == cluster.Raise:
		return quorum.RaiseBlocked(change.Level, tooOld), nil
	}
	return cluster.Refusef(dems.UpgradeRequired, "This change needs feature level %d, but %s. Upgrade every server, "+
		"then run demsctl cluster upgrade --yes.", change.Needs(), tooOld), nil
}
