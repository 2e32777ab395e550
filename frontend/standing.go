package frontend

import (
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
)

// NodesHint says what to do if a front end cannot confirm who the cluster's nodes are.
const NodesHint = members.NodesHint

// Standing is a summary of the cluster's state according to the last polls. Getting it costs no request to a node.
type Standing struct {
	Level   cluster.Level // the cluster's feature level is at least this
	InTouch bool          // a majority of the current voters responds
	// Outdated is the error that requests get because the nodes are too old for this front end, or because the cluster
	// has not been raised to cluster.Floor. It is nil otherwise, also while a new cluster bootstraps.
	Outdated error
	// IsStopped reports whether sales and email have stopped, because the cluster was rolled back.
	IsStopped bool
	// MayBeRolledBack is set with IsStopped, and also while the cluster is being compared with the server's backups.
	MayBeRolledBack bool
}

// Standing returns what the last polls have shown.
func (c *Core) Standing() Standing {
	view := c.members.View()
	standing := Standing{Level: view.Level(), InTouch: view.IsInTouch()}
	finding := c.proof.Finding()
	standing.IsStopped = finding == writes.LossProven
	standing.MayBeRolledBack = finding != writes.NothingLost
	if err := c.level.Outdated(); err != nil {
		standing.Outdated = err
	}
	return standing
}

// ClusterID returns the cluster's ID, and whether a majority has reported one. It contacts no node.
func (c *Core) ClusterID() (cluster.ID, bool) {
	topology := c.members.View().Configuration.Topology
	return topology.Cluster, topology.HasID()
}

// LogIndex estimates the index of the newest log entry, including those of other front ends, without asking any node.
// It relies on the leader's last status, which no majority has confirmed.
func (c *Core) LogIndex() uint64 {
	index := c.acknowledged.Load()
	if leader := c.members.View().Leader; leader != nil {
		index = max(index, leader.Peer().Status.Applied)
	}
	return index
}
