package reads

import (
	"context"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/feature"
	"dems/internal/wait"
)

// bootstrapTimeout is how long a request waits for a new cluster to reach its initial feature level.
const bootstrapTimeout = time.Second

var errBootstrapping = dems.Errorf(dems.Unavailable, "The cluster is bootstrapping and is waiting for all of its initial "+
	"nodes. Try again.")

// Require is like RequireLevel, for the level that introduced needed.
func (r *Reader) Require(ctx context.Context, needed feature.Feature) error {
	return r.RequireLevel(ctx, cluster.Level(needed.Level()))
}

// RequireLevel returns nil if the cluster's feature level is at least level, and UpgradeRequired if it is lower. If no
// majority confirms the cluster's level, it returns the error of that read.
//
// A command that needs a higher level must not be sent to the nodes. A node that runs an older version could not decode
// it, and the other commands in the same batch or request would fail with it.
//
// A new cluster is at level 1 until all its initial nodes have registered, so RequireLevel waits for them.
func (r *Reader) RequireLevel(ctx context.Context, level cluster.Level) error {
	if level <= r.members.View().Level() {
		return nil
	}

	deadline := time.Now().Add(bootstrapTimeout)
	for {
		// The level may have been raised since the last poll. Every response of a node has the index of its topology,
		// and counts only if the view has that topology. So after a successful read, the view has the current level.
		registry, err := r.Registry(ctx)
		if err != nil {
			return err
		}

		view := r.members.View()
		if level <= view.Level() {
			return nil
		}

		// A new cluster gets an ID when it leaves level 1. A cluster that stays at level 1 gets none, and its bootstrap
		// is over once the first front end has registered.
		isBootstrapped := view.Configuration.Topology.HasID() || len(registry.FrontEnds) > 0
		if isBootstrapped {
			return dems.Errorf(dems.UpgradeRequired, "This request needs feature level %d, but the cluster is at level %d. "+
				"An operator can raise the level with demsctl cluster upgrade --yes.", level, view.Level())
		}
		if time.Now().After(deadline) || !wait.For(ctx, members.RetryPause) {
			return errBootstrapping
		}
	}
}
