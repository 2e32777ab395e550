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

// bootstrapTimeout is how long a request waits for a new cluster to get its level.
const bootstrapTimeout = time.Second

var errBootstrapping = dems.Errorf(dems.Unavailable, "The cluster is bootstrapping and is waiting for all of its initial "+
	"nodes. Try again.")

// Require returns upgrade_required unless the cluster has a feature, as RequireLevel does.
func (r *Reader) Require(ctx context.Context, needed feature.Feature) error {
	return r.RequireLevel(ctx, cluster.Level(needed.Level()))
}

// RequireLevel returns upgrade_required unless the cluster has a level, or the error of a read if no
// majority says. A command that needs a higher level must not enter a batch or a query: an older node could
// not decode the others either.
//
// A new cluster is at level 1 until its founders have registered, so RequireLevel waits for them.
func (r *Reader) RequireLevel(ctx context.Context, level cluster.Level) error {
	if level <= r.members.View().Level() {
		return nil
	}

	deadline := time.Now().Add(bootstrapTimeout)
	for {
		// The view may be older than a raise. Nodes name their topology in every answer, so a read
		// succeeds only once the view has it.
		registry, err := r.Registry(ctx)
		if err != nil {
			return err
		}

		view := r.members.View()
		if level <= view.Level() {
			return nil
		}

		// A cluster that stays at level 1 gets no ID. Its founding ends when the first front end registers.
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
