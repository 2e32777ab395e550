package frontend

import (
	"context"

	"dems"
)

// Cataloguer is a Cluster that can have own types, time zones and settings. Core implements it.
type Cataloguer interface {
	// Catalogue returns the types, the zones and the settings, with every change that was acknowledged
	// before the call, through any front end. It leaves the cities out. It costs a read. Errors are
	// UpgradeRequired below level 3, Unavailable and NoMajority.
	Catalogue(ctx context.Context) (dems.Catalogue, error)
}

var _ Cataloguer = (*Core)(nil)

// Catalogue implements Cataloguer.
func (c *Core) Catalogue(ctx context.Context) (dems.Catalogue, error) {
	return c.reader.Catalogue(ctx)
}
