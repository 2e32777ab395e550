package state

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/wait"
	"dems/node/internal/bugs"
	"dems/node/internal/lifecycle"
	"dems/node/internal/resources"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// WaitTimeout bounds how long a call waits for an entry to be applied.
const WaitTimeout = 10 * time.Second

var (
	// ErrNoHistory is why a node refuses what needs level 2.
	ErrNoHistory = errors.New("a cluster at level 1 has no history")

	errBehind = errors.New("the node has not applied the index in time")
)

// State is the replicated state as this node has applied it. Its methods are safe for concurrent use.
type State struct {
	Watch *bugs.Watch // of all work on the state

	node   cluster.Incarnation
	phase  *lifecycle.Phase
	backup uint64 // the index of the backup that the cluster was restored from, or 0
	begin  uint64 // the index of the state at the start

	configurations configurations
	// applied is the last entry whose votes can be read and whose records the city logs were given.
	applied appliedIndex
	summary atomic.Pointer[Summary]

	mu           stateLock
	machine      *fsm.Machine
	savepoint    *fsm.Savepoint // at most a PicturePeriod of entries before the machine
	pictures     pictures
	waitingReads []*waitingRead

	exports  exports
	longWork chan struct{} // full during WorkLong
	blocked  chan error
}

// New returns the empty state of a node. Applier.Load fills it.
func New(
	node cluster.Incarnation, cities dems.Cities, backup cluster.BackupID, phase *lifecycle.Phase, watch *bugs.Watch,
) *State {
	s := &State{
		node: node, phase: phase, backup: backup.Index, machine: fsm.New(cities),
		applied: appliedIndex{advanced: wait.NewSignal()}, longWork: make(chan struct{}, 1),
		Watch: watch, blocked: make(chan error, 1),
	}
	s.savepoint = s.machine.Savepoint()
	s.summarizeLocked()
	return s
}

// Node returns the incarnation whose state this is.
func (s *State) Node() cluster.Incarnation { return s.node }

// Begin returns the index of the state at the start.
func (s *State) Begin() uint64 { return s.begin }

// Applied returns the index of the last entry whose votes can be read.
func (s *State) Applied() uint64 { return s.applied.get() }

// Advanced is set whenever entries were applied. It is for the failure detector.
func (s *State) Advanced() wait.Signal { return s.applied.advanced }

// Wait waits until an entry is applied or ctx ends.
func (s *State) Wait(ctx context.Context, index uint64) error { return s.applied.wait(ctx, index) }

// WaitToAnswer waits until an entry is applied, ctx ends, or the node stops, but at most for
// WaitTimeout.
func (s *State) WaitToAnswer(ctx context.Context, index uint64) error {
	if index <= s.applied.get() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, WaitTimeout)
	defer cancel()
	defer context.AfterFunc(s.phase.Work, cancel)()
	if err := s.applied.wait(ctx, index); err != nil {
		if s.phase.Work.Err() != nil {
			return cluster.NewReplicaError(cluster.NotReady, cluster.ErrStopping)
		}
		return cluster.NewReplicaError(cluster.NotReady, fmt.Errorf("index %d: %w", index, errBehind))
	}
	return nil
}

// Cities returns the cities of the state. The caller must not change them.
func (s *State) Cities() dems.Cities {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.Cities()
}

// View calls look with the state. The state does not change until look returns, and must not be
// kept.
func (s *State) View(inspect func(*fsm.Machine)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	inspect(s.machine)
}

// ViewForAnswer is View for what leaves the node. After an error the state may be undefined, and
// nothing that look has read may be used.
func (s *State) ViewForAnswer(inspect func(*fsm.Machine)) error {
	s.View(inspect)
	return s.phase.Gone()
}

// WorkLong does work for a reader that takes long, and needs no lock. Callers take turns, so together they use one
// processor at most. It returns an error, and does nothing, if ctx ends first. Its other errors are those of
// bugs.Watch.Do; after one, the caller must not use what the work writes.
func (s *State) WorkLong(ctx context.Context, name string, work func()) error {
	select {
	case s.longWork <- struct{}{}:
		defer func() { <-s.longWork }()
	case <-ctx.Done():
		return ctx.Err()
	}

	return s.Watch.Do(name, func(*bugs.Task) error {
		defer resources.TakeSpareThread()()
		work()
		return nil
	})
}

// Roster returns the members and their statuses, as this node has applied them.
func (s *State) Roster() quorum.Roster {
	var r quorum.Roster
	s.View(func(machine *fsm.Machine) {
		r = quorum.Roster{MemberStatuses: machine.MemberStatuses(), Members: machine.Members(), Index: machine.Index()}
		r.Configuration = s.configurations.applied.get().Index
		r.Topology = s.TopologyOf(machine)
	})
	return r
}

// Configuration returns the newest configuration that this node knows.
func (s *State) Configuration() quorum.Configuration {
	return s.configurations.newest(s.configurations.applied.get(), s.phase.Ready.Load())
}

// IsVoter reports whether this incarnation has a vote in the newest configuration.
func (s *State) IsVoter() bool {
	return slices.Contains(s.Voters(), s.node)
}

// Take takes a snapshot of the state. It waits until the city logs were given all records that the
// state counts.
func (s *State) Take(ctx context.Context) (*fsm.Snapshot, error) {
	s.mu.Lock()
	if s.phase.HasFailed() {
		s.mu.Unlock()
		return nil, cluster.ErrFailed
	}
	taken := s.machine.Snapshot()
	s.mu.Unlock()
	return taken, s.applied.wait(ctx, taken.Index())
}

// Corrupt changes the state for a drill, and returns what it did.
func (s *State) Corrupt(seed uint64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.summarizeLocked()
	return s.machine.Corrupt(seed)
}

// TopologyOf returns the topology of a state, or the zero one while the state is that of a backup:
// it describes the cluster that the backup comes from.
func (s *State) TopologyOf(machine *fsm.Machine) cluster.Topology {
	if machine.Index() <= s.backup {
		return cluster.Topology{}
	}
	return machine.Topology()
}

// Witness names this node as the source of an answer.
func (s *State) Witness(topology uint64) cluster.Witness {
	return cluster.Witness{Node: s.node.Node, Incarnation: s.node.Number, Topology: topology}
}

// Voters returns the voters of the newest configuration.
func (s *State) Voters() quorum.Voters { return quorum.VotersOf(s.Configuration().Members) }

// Logged notes the last configuration in the log, before Raft starts.
func (s *State) Logged(index uint64, servers raft.Configuration) {
	s.configurations.logged.set(index, servers)
}

// FrontEnd returns the front end that has opened a session, "" if the session is unknown.
func (s *State) FrontEnd(session uint64) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.FrontEnd(session)
}

// NeedsTime returns the level of the state, and whether it has anything that goes by the time.
func (s *State) NeedsTime() (level cluster.Level, needsTime bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.Level(), s.machine.NeedsTime()
}

// NextDue returns when the next hold or wait ends, if there is one.
func (s *State) NextDue() (due time.Time, found bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.NextDue()
}

// install replaces the state with that of a snapshot.
func (s *State) install(machine *fsm.Machine, meta *raft.SnapshotMeta) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.machine = machine
	s.savepoint = machine.Savepoint()
	s.pictures = pictures{}
	s.Watch.Scale(machine.Records())
	s.configurations.applied.set(meta.ConfigurationIndex, meta.Configuration)
	s.summarizeLocked()
}
