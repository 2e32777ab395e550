package frontend

import (
	"context"

	"dems"
	"dems/cluster"
)

// Changer is a Cluster that operators can reconfigure: they can raise its feature level, change its nodes, cities and
// settings, and trim its history. Core implements it.
type Changer interface {
	// Change asks the leader to append change to the log, and returns when a majority confirms it. If change adds or
	// removes a node, that node joins or leaves afterwards, and Status shows the progress. A change is safe to retry.
	// Errors are MalformedRequest, UpgradeBlocked, UpgradeRequired, UnsafeChange, NotFound, Unauthenticated,
	// Unavailable and Indeterminate.
	Change(ctx context.Context, change cluster.Change) (cluster.Changed, error)
	// FreshCities is like Cluster.Cities, but reads from the nodes. So the result includes every city that was added
	// before the call, through any front end.
	FreshCities(ctx context.Context) (dems.Cities, error)
}

var _ Changer = (*Core)(nil)

// FreshCities implements Changer.
func (c *Core) FreshCities(ctx context.Context) (dems.Cities, error) {
	registry, err := c.Registry(ctx)
	return registry.Cities, err
}

// Change implements Changer.
func (c *Core) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	// A leader that runs an older version could not even decode these kinds of change, so the level is checked here.
	if change.Kind == cluster.PutZone || change.Kind == cluster.PutSettings {
		if err := c.reader.RequireLevel(ctx, change.Needs()); err != nil {
			return cluster.Changed{}, err
		}
	}
	return c.operator.Change(ctx, change)
}
