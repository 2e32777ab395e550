package frontend

import (
	"context"

	"dems"
)

// Cataloguer is a Cluster that supports custom event types, time zones and settings. Core implements it.
type Cataloguer interface {
	// Catalogue returns the event types, the time zones and the settings, but not the cities. The result includes every
	// change that any front end acknowledged before the call, so each call reads from the nodes. Errors are
	// UpgradeRequired below feature level 3, Unavailable and NoMajority.
	Catalogue(ctx context.Context) (dems.Catalogue, error)
}

var _ Cataloguer = (*Core)(nil)

// Catalogue implements Cataloguer.
func (c *Core) Catalogue(ctx context.Context) (dems.Catalogue, error) {
	return c.reader.Catalogue(ctx)
}
