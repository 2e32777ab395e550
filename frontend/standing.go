package frontend

import "dems/cluster"

// Standing is what a front end knows of its cluster without asking any node.
type Standing struct {
	Level   cluster.Level // the cluster has at least this one
	InTouch bool          // a majority of the present members answers
}

// Standing returns what the last polls have shown.
func (c *Core) Standing() Standing {
	view := c.members.view()
	return Standing{Level: max(view.configuration.Topology.Level, cluster.Level1), InTouch: view.isInTouch()}
}
