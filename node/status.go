package node

import (
	"cmp"
	"context"

	"dems/cluster"
	"dems/fsm"
	"dems/quorum"
)

func (s *server) Status(context.Context) (cluster.NodeStatus, error) {
	member := s.raft()
	if err := member.Stalled(); err != nil {
		return cluster.NodeStatus{}, cluster.NewReplicaError(cluster.NotReady, err)
	}

	status := cluster.NodeStatus{
		ID: s.state.node.Node, Incarnation: s.state.node.Number, Address: s.config.Peers[s.config.ID],
		Version: s.config.Version, Fresh: s.knowsNothing(), Ready: s.ready.Load(), Leader: member.Leader(),
		Term: member.Term(), Backup: s.folder.Marker.Backup, Short: s.short.Last(), Time: s.config.Now(),
		MaxLevel: cluster.MaxLevel, Topology: s.peers.Topology(), Outdated: s.config.Endpoint.OutdatedFrontEnds(),
		Older: s.config.Endpoint.OlderFrontEnds(),
	}
	if status.Fresh {
		status.Founders = s.config.founders()
	}

	var known quorum.Configuration
	err := s.state.viewForAnswer(func(machine *fsm.Machine) {
		status.Applied, status.Digest = machine.Index(), machine.Digest()
		status.MemberStatuses = machine.MemberStatuses()
		status.Revocations = machine.NewestRevocation()
		known = s.state.configuration()
		known.Topology = s.state.topologyOf(machine)
	})
	if err != nil {
		return cluster.NodeStatus{}, err
	}

	status.Gaps = s.state.gaps() // of the state above, or a later one
	status.Configuration = max(known.Index, known.Topology.Index)
	if known.Topology.Index >= status.Topology.Index {
		status.Topology = known.Topology
	}
	for _, m := range known.Members {
		m.Address = cmp.Or(status.Topology.Site(m.ID).Address, s.config.Peers[m.ID])
		status.Members = append(status.Members, m)
	}
	return status, nil
}

// knowsNothing reports whether this node has learned nothing of a cluster yet. A node that was
// restored from a backup knows an old cluster, and of the new one only the two entries that it has
// written itself.
func (r *replica) knowsNothing() bool {
	member, marker := r.raft(), r.folder.Marker
	if r.state.applied.get() != r.begin || member.Leader() != "" {
		return false
	}
	if r.folder.Fresh() && (member == nil || !marker.IsFounder()) {
		return true
	}
	restored := marker.Backup != cluster.BackupID{} && marker.IsFounder() && r.begin == marker.Backup.Index
	last := r.folder.Extent.Last
	if member != nil {
		last = member.LastIndex()
	}
	return restored && last <= marker.Backup.Index+2
}
