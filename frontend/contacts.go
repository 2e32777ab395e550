package frontend

import (
	"context"

	"dems/cluster"
)

// Contacts returns the contacts that search selects, as a majority has confirmed them. The caller must have checked that
// its user may see them. Errors are those of Read, and UpgradeRequired below feature level 10. Contacts are written with
// Do and DoSome.
func (c *Core) Contacts(ctx context.Context, search cluster.ContactSearch) (cluster.FoundContacts, Reply, error) {
	found, reply, err := c.reader.Contacts(ctx, search)
	return found, Reply(reply), err
}
