package health

import (
	"dems/cluster"
	"dems/quorum"
)

// plannedRaise returns when the cluster will raise itself to the highest level of this front end, by the rule that the
// leader applies. It returns nil if the cluster has that level, or has yet to bootstrap or reach the floor.
func plannedRaise(configuration *quorum.Configuration, peers []quorum.Peer) *cluster.PlannedRaise {
	topology := &configuration.Topology
	if !topology.HasID() || topology.Level < cluster.Floor || topology.Level >= cluster.MaxLevel {
		return nil
	}

	view := quorum.View{
		Roster:   quorum.Roster{Members: configuration.Members, Topology: *topology},
		Statuses: map[cluster.NodeID]cluster.NodeStatus{},
	}
	// This includes the nodes that are out of the configuration, such as a quarantined one.
	for _, id := range topology.Nodes(cluster.Joined, cluster.Leaving) {
		view.MemberStatuses = append(view.MemberStatuses, cluster.MemberStatus{Node: id})
	}
	for _, peer := range peers {
		if peer.Answers {
			view.Statuses[peer.ID] = peer.Status
		}
	}

	plan, _ := view.PlanRaise(cluster.MaxLevel)
	return &plan
}
