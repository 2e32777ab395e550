package frontend

import (
	"dems/cluster"
	"dems/frontend/internal/members"
)

// NodesHint says what to do if a front end cannot confirm who the cluster's nodes are.
const NodesHint = members.NodesHint

// Standing is what a front end knows of its cluster without asking any node.
type Standing struct {
	Level   cluster.Level // the cluster has at least this one
	InTouch bool          // a majority of the present members answers
}

// Standing returns what the last polls have shown.
func (c *Core) Standing() Standing {
	view := c.members.View()
	return Standing{Level: view.Level(), InTouch: view.IsInTouch()}
}

// LogIndex returns about how far the log has come, through any front end, without asking any node. No majority
// confirms it.
func (c *Core) LogIndex() uint64 {
	index := c.acknowledged.Load()
	if leader := c.members.View().Leader; leader != nil {
		index = max(index, leader.Peer().Status.Applied)
	}
	return index
}
