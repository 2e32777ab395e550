package frontend

import (
	"context"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// admit returns upgrade_required if a command needs a higher level than the cluster has. Such a
// command must not enter a batch or a query: an older node could not decode the others either.
func (c *Core) admit(ctx context.Context, command *dems.Command) error {
	return c.requireLevel(ctx, cluster.LevelOfCommand(command))
}

// require returns upgrade_required unless the cluster has a feature, as requireLevel does.
func (c *Core) require(ctx context.Context, needed feature.Feature) error {
	return c.requireLevel(ctx, cluster.Level(needed.Level()))
}

// requireLevel returns upgrade_required unless the cluster has a level, or the error of a read if no
// majority says.
func (c *Core) requireLevel(ctx context.Context, level cluster.Level) error {
	if level <= c.members.view().level() {
		return nil
	}

	// The view may be older than a raise. Nodes name their topology in every answer, so a read
	// succeeds only once the view has it.
	if _, err := c.Registry(ctx); err != nil {
		return err
	}
	if level <= c.members.view().level() {
		return nil
	}
	return &dems.Error{Code: dems.UpgradeRequired}
}

// level returns the level that a majority has reported.
func (v *view) level() cluster.Level { return max(v.configuration.Topology.Level, cluster.Level1) }
