package node

import (
	"context"
	"errors"

	"dems/cluster"
	"dems/fsm"
	"dems/node/internal/lifecycle"
	"dems/node/internal/state"
	"dems/node/repair"
	"dems/quorum"
)

// managed implements repair.Node. It gives the repair.Manager what it needs from the node's other components.
type managed struct {
	repair.Peer // the node's own status, health, votes and proposals

	backup cluster.BackupID // the backup that the cluster was restored from, if any
	state  *state.State
	phase  *lifecycle.Phase
	raft   *lifecycle.Raft

	// These are methods of other components; see Node.assemble.
	step           func(ctx context.Context, step *quorum.Step, configuration uint64) error
	handOver       func(ctx context.Context, to cluster.NodeID) error
	checkBackup    func(statuses map[cluster.NodeID]cluster.NodeStatus) error
	beforeEmptying func()
}

func (m *managed) Roster() quorum.Roster  { return m.state.Roster() }
func (m *managed) Applied() uint64        { return m.state.Applied() }
func (m *managed) IsReady() bool          { return m.phase.Ready.Load() }
func (m *managed) IsVoter() bool          { return m.state.IsVoter() }
func (m *managed) Leader() cluster.NodeID { return m.raft.Member().Leader() }
func (m *managed) IsLeader() bool         { return m.raft.Member().IsLeader() }
func (m *managed) Term() uint64           { return m.raft.Member().Term() }

// Stop implements repair.Node. If reason is a *Replaced, the caller of Run goes on to empty the data directory.
func (m *managed) Stop(reason error) {
	if _, isReplaced := errors.AsType[*Replaced](reason); isReplaced {
		// The data directory is about to be emptied. First ask the peers whether it has committed entries that they
		// have lost, in which case its data must be kept until an operator removes it.
		m.beforeEmptying()
		// If the node began to shut down meanwhile, that check may be incomplete. Run must then not return Replaced.
		// The node learns of its removal again after the next start.
		if m.phase.Work.Err() != nil {
			return
		}
	}
	m.phase.Fail(reason)
}

// ForceElection implements repair.Node. The node campaigns against the leader given in the parameter instead.
func (m *managed) ForceElection(ctx context.Context, instead cluster.Suspicion) {
	m.raft.Member().ForceElection(ctx, instead)
}

// LastHealth implements repair.Node. It returns the last incident that says that the given incarnation has stopped or
// resumed responding. In a restored cluster, it ignores the incidents that came with the backup, because they concern
// the nodes of the original cluster.
func (m *managed) LastHealth(who cluster.Incarnation) (last cluster.Incident) {
	m.state.View(func(machine *fsm.Machine) {
		last, _ = machine.LastHealth(who.Node, who.Number, m.backup.Index)
	})
	return last
}

func (m *managed) Change(ctx context.Context, step *quorum.Step, configuration uint64) error {
	return m.step(ctx, step, configuration)
}

func (m *managed) HandOver(ctx context.Context, to cluster.NodeID) error { return m.handOver(ctx, to) }

func (m *managed) CheckBackup(statuses map[cluster.NodeID]cluster.NodeStatus) error {
	return m.checkBackup(statuses)
}

// Compact takes a Raft snapshot and discards the log up to it. The manager calls it before it replaces a stuck node.
func (m *managed) Compact() error { return m.raft.Member().Compact() }
