package node

import (
	"context"
	"errors"

	"dems/cluster"
	"dems/fsm"
	"dems/node/repair"
	"dems/quorum"
)

// managed is a node as its replica manager sees it. It implements repair.Node.
type managed struct{ *server }

func newManager(s *server) *repair.Manager {
	return repair.New(repair.Config{
		ID: s.config.ID, Incarnation: s.folder.Marker.Incarnation, Node: managed{s}, Directory: s.peers,
		Logger: s.config.Logger, Work: s.work, Clock: s.clock, Failpoint: s.config.Failpoint,
	})
}

func (m managed) Roster() quorum.Roster  { return m.state.roster() }
func (m managed) Applied() uint64        { return m.state.applied.get() }
func (m managed) IsReady() bool          { return m.ready.Load() }
func (m managed) IsVoter() bool          { return m.state.isVoter() }
func (m managed) Leader() cluster.NodeID { return m.raft().Leader() }
func (m managed) IsLeader() bool         { return m.raft().IsLeader() }
func (m managed) Term() uint64           { return m.raft().Term() }

func (m managed) Stop(reason error) {
	if _, isReplaced := errors.AsType[*Replaced](reason); isReplaced {
		m.guard.BeforeEmptying()
		if m.work.Err() != nil { // the comparison was cut short; the next start finds the proof again
			return
		}
	}
	m.fail(reason)
}

// CheckBackup returns an error if a majority comes from another backup than this node. Raft does
// not connect to those nodes, but people should learn why the node does not take part. Nodes without a
// log prove nothing: this node may have the only copy.
func (m managed) CheckBackup(statuses map[cluster.NodeID]cluster.NodeStatus) error {
	said := make(map[cluster.BackupID][]cluster.NodeID)
	topology := m.peers.Topology()
	electorate := quorum.Electorate(m.config.ID, m.config.peers(), &topology)
	for _, id := range electorate {
		if status, found := statuses[id]; found && !status.Fresh && status.Backup != m.folder.Marker.Backup {
			said[status.Backup] = append(said[status.Backup], id)
		}
	}
	for theirs, nodes := range said {
		if len(nodes) >= quorum.Majority(len(electorate)) {
			return m.otherBackup(nodes, theirs)
		}
	}
	return nil
}

func (m managed) ForceElection(ctx context.Context, instead cluster.Suspicion) {
	m.raft().ForceElection(ctx, instead)
}

// LastHealth leaves out incidents from before the backup that the cluster was restored from: they
// are about other nodes.
func (m managed) LastHealth(who cluster.Incarnation) (last cluster.Incident) {
	m.state.view(func(machine *fsm.Machine) {
		last, _ = machine.LastHealth(who.Node, who.Number, m.folder.Marker.Backup.Index)
	})
	return last
}

func (m managed) HandOver(ctx context.Context, to cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return m.transfer(ctx, m.raft(), to)
}

func (m managed) Change(ctx context.Context, step *quorum.Step, configuration uint64) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	endTurn, err := m.awaitTurn(ctx)
	if err != nil {
		return err
	}
	defer endTurn()

	if step.Action == quorum.Remove {
		if err := m.checkWithout(ctx, step.Node); err != nil {
			return err
		}
	}

	roster := m.Roster()
	if roster.Overtakes(step) {
		return errors.New("the cluster has changed since the step was planned")
	}
	return m.raft().Change(ctx, step, configuration)
}
