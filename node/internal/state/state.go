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
	// ErrNoHistory is the error for a request that needs the history, which exists only from feature level 2 on.
	ErrNoHistory = errors.New("a cluster at level 1 has no history")

	errBehind = errors.New("the node has not applied the index in time")
)

// State is the replicated state as this node has applied it. Its methods are safe for concurrent use.
type State struct {
	Watch *bugs.Watch // detects hangs in any work on the state

	node   cluster.Incarnation
	phase  *lifecycle.Phase
	backup uint64 // the index of the backup that the cluster was restored from, or 0
	begin  uint64 // the index of the snapshot that the node started with, or 0

	configurations configurations
	// applied is the last entry whose vote is published, and whose records were passed to the city logs. It lags behind
	// machine while Applier.ApplyBatch is running.
	applied appliedIndex
	summary atomic.Pointer[Summary]

	mu           stateLock
	machine      *fsm.Machine
	savepoint    *fsm.Savepoint // for rebuildLocked; at most a PicturePeriod of entries behind machine
	pictures     pictures
	waitingReads []*waitingRead

	exports  exports
	longWork chan struct{} // a lock that WorkLong holds; a channel, so that waiting can be cancelled
	blocked  chan error    // see Block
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

// Begin returns the index of the snapshot that the node started with, or 0 if it had none.
func (s *State) Begin() uint64 { return s.begin }

// Applied returns the index of the last entry that the node has applied and published its vote on.
func (s *State) Applied() uint64 { return s.applied.get() }

// Advanced returns a signal that is set whenever entries were applied. The failure detector of package election
// consumes it.
func (s *State) Advanced() wait.Signal { return s.applied.advanced }

// Wait waits until the entry at index is applied, or ctx is done.
func (s *State) Wait(ctx context.Context, index uint64) error { return s.applied.wait(ctx, index) }

// WaitToAnswer is Wait for a request from another server. It also fails when the node stops, or after WaitTimeout. Its
// errors are of the kind cluster.NotReady.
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

// View calls inspect with the state machine, under the read lock. inspect must not modify the machine, or keep a
// reference to it.
func (s *State) View(inspect func(*fsm.Machine)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	inspect(s.machine)
}

// ViewForAnswer is View for data that will be sent to another server. It returns an error if the node has failed or
// stopped. A failed entry may have left the state half changed, so the caller must then discard what inspect has read.
func (s *State) ViewForAnswer(inspect func(*fsm.Machine)) error {
	s.View(inspect)
	return s.phase.Gone()
}

// WorkLong runs work, a long computation for a read that doesn't need the state's lock. name identifies it in logs and
// problems. Calls run one at a time, so together they use at most one processor.
//
// If ctx is done before it is this call's turn, WorkLong returns ctx.Err() without running work. Its other errors are
// those of bugs.Watch.Do: work has panicked or hangs. The caller must then not use anything that work writes.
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

// IsVoter reports whether this incarnation is a voting member in the newest configuration.
func (s *State) IsVoter() bool {
	return slices.Contains(s.Voters(), s.node)
}

// Take returns a copy-on-write snapshot of the state. The state counts the records in each city log, so Take waits
// until the city logs have been passed all records up to the snapshot's index. Otherwise the caller could not sync
// them.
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

// Corrupt damages the state on purpose, for a drill, and returns a description of the damage.
func (s *State) Corrupt(seed uint64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.summarizeLocked()
	return s.machine.Corrupt(seed)
}

// TopologyOf returns the topology in machine. It returns the zero topology if machine was restored from a backup and
// has applied nothing since, because its topology is then still that of the cluster that was backed up.
func (s *State) TopologyOf(machine *fsm.Machine) cluster.Topology {
	if machine.Index() <= s.backup {
		return cluster.Topology{}
	}
	return machine.Topology()
}

// Witness identifies this node as the source of a response. topology is the index of the topology in the state that the
// response was computed from.
func (s *State) Witness(topology uint64) cluster.Witness {
	return cluster.Witness{Node: s.node.Node, Incarnation: s.node.Number, Topology: topology}
}

// Voters returns the voters of the newest configuration.
func (s *State) Voters() quorum.Voters { return quorum.VotersOf(s.Configuration().Members) }

// Logged records servers, the configuration at index, as the last one in the Raft log. It is called before Raft starts.
func (s *State) Logged(index uint64, servers raft.Configuration) {
	s.configurations.logged.set(index, servers)
}

// FrontEnd returns the name of the front end that opened session, or "" if the session is unknown.
func (s *State) FrontEnd(session uint64) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.FrontEnd(session)
}

// NeedsTime returns the feature level, and whether the state contains anything that depends on the time, such as a hold
// or a sales window.
func (s *State) NeedsTime() (level cluster.Level, needsTime bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.Level(), s.machine.NeedsTime()
}

// NextDue returns the earliest time at which something is due, such as the expiry of a hold. found is false if nothing
// is.
func (s *State) NextDue() (due time.Time, found bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.NextDue()
}

// install replaces the state with machine, which was read from the Raft snapshot that meta describes.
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
