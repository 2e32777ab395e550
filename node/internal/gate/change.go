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

// relayChange passes change on to leader. For a raise of the feature level, and for a change that needs level 3 or
// higher, it first checks that the leader supports that level. A leader of version 0.2.0 would raise to level 2
// whichever level was requested, and could not decode the newer changes.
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
