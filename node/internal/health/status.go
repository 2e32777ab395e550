package health

import (
	"cmp"
	"context"
	"time"

	"dems/cluster"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/node/internal/resources"
	"dems/node/internal/state"
	"dems/node/storage"
	"dems/transport"
)

// Reporter produces the status of a node. Its methods are safe for concurrent use.
type Reporter struct {
	Flags   directory.Flags
	Version string
	Now     func() time.Time // the node's own clock, not corrected

	Folder   *storage.Folder
	Phase    *lifecycle.Phase
	Raft     *lifecycle.Raft
	Shortage *resources.Shortage
	Endpoint *transport.Endpoint

	Countdown interface{ Report() cluster.Countdown }
	Rollback  interface{ IsHeld() bool }

	Peers interface{ Topology() cluster.Topology }
	State interface {
		Begin() uint64
		Applied() uint64
		Summary() (state.Summary, error)
	}
	Archive interface {
		Gaps() []string
		Recheck(leaving []cluster.NodeID) (inProgress bool)
	}
}

// Status implements cluster.Replica.
func (r *Reporter) Status(context.Context) (cluster.NodeStatus, error) {
	member := r.Raft.Member()
	// A leader that cannot write may be unable to step down. It must not look like a working leader to other servers.
	if err := member.Stalled(); err != nil {
		return cluster.NodeStatus{}, cluster.NewReplicaError(cluster.NotReady, err)
	}

	status := cluster.NodeStatus{
		ID: r.Flags.Self, Incarnation: r.Folder.Marker.Incarnation, Address: r.Flags.Peers[r.Flags.Self],
		Version: r.Version, Fresh: r.KnowsNothing(), Ready: r.Phase.Ready.Load(), Leader: member.Leader(),
		Term: member.Term(), Backup: r.Folder.Marker.Backup, Short: r.Shortage.Last(), Time: r.Now(),
		MaxLevel: cluster.MaxLevel, Topology: r.Peers.Topology(), Older: r.Endpoint.OlderFrontEnds(),
		Countdown: r.Countdown.Report(), HasRollbackProof: r.Rollback.IsHeld(),
	}
	if status.Fresh {
		status.Founders = r.Flags.Founders()
	}

	summary, err := r.State.Summary()
	if err != nil {
		return cluster.NodeStatus{}, err
	}
	status.Applied, status.Digest = summary.Index, summary.Digest
	status.MemberStatuses, status.Revocations = summary.MemberStatuses, summary.Revocations
	known := summary.Configuration
	known.Topology = summary.Topology

	// Recheck must come before Gaps: if it reports that the check has finished, Gaps then includes all damage that the
	// check has found. Both come after Summary, so the gaps are those of the reported state or a later one.
	status.Rechecking = r.Archive.Recheck(known.Topology.Nodes(cluster.Leaving))
	status.Gaps = r.Archive.Gaps()

	status.Configuration = max(known.Index, known.Topology.Index)
	// Report the newer topology. After a restart, the stored one is ahead of the state until the log has been replayed.
	if known.Topology.Index >= status.Topology.Index {
		status.Topology = known.Topology
	}
	for _, m := range known.Members {
		m.Address = cmp.Or(status.Topology.Site(m.ID).Address, r.Flags.Peers[m.ID])
		status.Members = append(status.Members, m)
	}
	return status, nil
}

// KnowsNothing reports whether this node has not taken part in a cluster yet, which its status shows as Fresh. That
// includes a node that was restored from a backup, as long as its log has at most the two entries that it wrote itself
// when bootstrapping.
func (r *Reporter) KnowsNothing() bool {
	member, marker := r.Raft.Member(), r.Folder.Marker
	if r.State.Applied() != r.State.Begin() || member.Leader() != "" {
		return false
	}
	// The directory had no log at the start. An initial node writes its log before it starts Raft, and any other node
	// has none until a leader contacts it.
	if r.Folder.Fresh() && (member == nil || !marker.IsFounder()) {
		return true
	}
	restored := marker.Backup != cluster.BackupID{} && marker.IsFounder() && r.State.Begin() == marker.Backup.Index
	last := r.Folder.Extent.Last
	if member != nil {
		last = member.LastIndex()
	}
	return restored && last <= marker.Backup.Index+2
}
