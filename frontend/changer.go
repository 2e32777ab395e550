package frontend

import (
	"context"

	"dems"
	"dems/cluster"
)

// Changer is a Cluster whose level, nodes, cities, settings and history can change. Core implements it.
type Changer interface {
	// Change has the leader order a change, and returns when a majority confirms it. A node joins or
	// leaves afterwards, as Status shows. Repeating a change does no harm. Errors are MalformedRequest,
	// UpgradeBlocked, UpgradeRequired, UnsafeChange, NotFound, Unauthenticated, Unavailable and
	// Indeterminate.
	Change(ctx context.Context, change cluster.Change) (cluster.Changed, error)
	// FreshCities is Cities with every city that was added before the call, through any front end.
	// It costs a read.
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
	if change.Kind == cluster.PutZone || change.Kind == cluster.PutSettings { // an older leader cannot decode them
		if err := c.reader.RequireLevel(ctx, change.Needs()); err != nil {
			return cluster.Changed{}, err
		}
	}
	return c.operator.Change(ctx, change)
}
