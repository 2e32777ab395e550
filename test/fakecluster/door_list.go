package fakecluster

import (
	"context"

	"dems"
	"dems/cluster"
	"dems/frontend"
)

// DoorList implements rest.Cluster.
func (c *Cluster) DoorList(_ context.Context, event dems.EventKey) (cluster.DoorList, frontend.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return cluster.DoorList{}, frontend.Reply{}, err
	}

	answer := c.machine.Query(&cluster.Query{Kind: cluster.DoorListQuery, Command: dems.Command{Event: event}})
	list, err := cluster.DecodeDoorList(answer.Result)
	return list, frontend.Reply{Sequence: c.machine.Index()}, err
}
