package frontend

import (
	"context"

	"dems"
	"dems/cluster"
)

// DoorList returns the valid tickets of event, as a majority has confirmed them. The caller must have checked that its
// user may check guests in there. Errors are those of Read, and UpgradeRequired below feature level 9.
func (c *Core) DoorList(ctx context.Context, event dems.EventKey) (cluster.DoorList, Reply, error) {
	list, reply, err := c.reader.DoorList(ctx, event)
	return list, Reply(reply), err
}
