package reads

import (
	"context"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// Require returns upgrade_required unless the cluster has a feature, as RequireLevel does.
func (r *Reader) Require(ctx context.Context, needed feature.Feature) error {
	return r.RequireLevel(ctx, cluster.Level(needed.Level()))
}

// RequireLevel returns upgrade_required unless the cluster has a level, or the error of a read if no
// majority says. A command that needs a higher level must not enter a batch or a query: an older node could
// not decode the others either.
func (r *Reader) RequireLevel(ctx context.Context, level cluster.Level) error {
	if level <= r.members.View().Level() {
		return nil
	}

	// The view may be older than a raise. Nodes name their topology in every answer, so a read
	// succeeds only once the view has it.
	if _, err := r.Registry(ctx); err != nil {
		return err
	}
	if level <= r.members.View().Level() {
		return nil
	}
	return &dems.Error{Code: dems.UpgradeRequired}
}
