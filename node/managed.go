package node

import (
	"context"
	"errors"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/peer/replica"
	"dems/node/internal/lifecycle"
	"dems/node/internal/state"
	"dems/node/repair"
	"dems/quorum"
)

// managed is a node as its replica manager sees it. It implements repair.Node.
type managed struct {
	repair.Peer
	replica.Witness

	backup cluster.BackupID
	state  *state.State
	phase  *lifecycle.Phase
	raft   *lifecycle.Raft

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

func (m *managed) Stop(reason error) {
	if _, isReplaced := errors.AsType[*Replaced](reason); isReplaced {
		m.beforeEmptying()
		if m.phase.Work.Err() != nil { // the comparison was cut short; the next start finds the proof again
			return
		}
	}
	m.phase.Fail(reason)
}

func (m *managed) ForceElection(ctx context.Context, instead cluster.Suspicion) {
	m.raft.Member().ForceElection(ctx, instead)
}

// LastHealth leaves out incidents from before the backup that the cluster was restored from: they
// are about other nodes.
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

func (m *managed) Compact() error { return m.raft.Member().Compact() }
