package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/node/citylog"
	"dems/node/election"
	"dems/node/internal/faults"
	"dems/node/internal/history"
	"dems/node/internal/render"
	"dems/node/internal/resources"
	"dems/node/internal/rollback"
	"dems/node/internal/votes"
	"dems/node/storage"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// stateMachine is the state machine as Raft sees it. It has many fields because every entry has to
// reach all that follows the log. Raft calls its methods one at a time, except Persist of a
// snapshot. It implements raft.BatchingFSM.
type stateMachine struct {
	*lifecycle
	config   *Config
	node     cluster.Incarnation
	folder   *storage.Folder
	logs     *citylog.Logs // the records of level 1, and of reads
	segments *history.Store
	renderer *render.Renderer
	recent   *votes.Recent
	past     *votes.PastStates
	faults   *faults.Faults
	metrics  *metrics
	// committed is the terms of the entries that were applied, also before the start.
	committed *rollback.Committed
	// membersChanged is called after entries that may concern the cluster's members.
	membersChanged func()
	// keepTopology is called with every new topology.
	keepTopology func(cluster.Topology) error
	// revoked is called with everything that is void, as access.IsVoid takes it.
	revoked func(map[string]time.Time)
	// confirm asks voters for their state at an index. It returns an error if a majority of them
	// had another digest or, for this node's own state, if no majority had the same.
	confirm func(ctx context.Context, atMost time.Duration, members []cluster.Member, index uint64,
		digest cluster.Digest, own bool) error

	configurations configurations
	// applied is the last entry whose votes can be read and whose records the city logs were given.
	applied appliedIndex
	// archived is the records of level 1 that logs were told to keep, if isArchived.
	archived   []cluster.Level1Log
	isArchived bool
	// snapshotFailure is why the last snapshot was not kept; nil if it was.
	snapshotFailure atomic.Pointer[error]

	mu       sync.RWMutex
	machine  *fsm.Machine
	pictures pictures

	exports exports
}

// response is what a proposal's future carries. It implements election.Response.
type response struct {
	ballot  votes.Ballot
	term    uint64
	refused string // why the entry was refused; "" if it was accepted, or a batch
}

func (r *response) Entry() (index, term uint64) { return r.ballot.Vote.Index, r.term }

// cities returns the cities of the state. The caller must not change them.
func (s *stateMachine) cities() dems.Cities {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.Cities()
}

// view calls look with the state. The state does not change until look returns, and must not be
// kept.
func (s *stateMachine) view(look func(*fsm.Machine)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	look(s.machine)
}

// viewForAnswer is view for what leaves the node. After an error the state may be undefined, and
// nothing that look has read may be used.
func (s *stateMachine) viewForAnswer(look func(*fsm.Machine)) error {
	s.view(look)
	return s.gone()
}

// roster returns the members and their statuses, as this node has applied them.
func (s *stateMachine) roster() quorum.Roster {
	var r quorum.Roster
	s.view(func(machine *fsm.Machine) {
		r = quorum.Roster{MemberStatuses: machine.MemberStatuses(), Members: machine.Members(), Index: machine.Index()}
		r.Configuration, r.Topology = s.configurations.applied.get().Index, s.topologyOf(machine)
	})
	return r
}

// configuration returns the newest configuration that this node knows.
func (s *stateMachine) configuration() quorum.Configuration {
	return s.configurations.newest(s.ready.Load())
}

func (s *stateMachine) isVoter() bool {
	return slices.Contains(quorum.VotersOf(s.configuration().Members), s.node)
}

func (s *stateMachine) Apply(entry *raft.Log) any { return s.ApplyBatch([]*raft.Log{entry})[0] }

// ApplyBatch implements raft.BatchingFSM. The lock is held for one entry at a time, so that reads
// wait for one only.
func (s *stateMachine) ApplyBatch(entries []*raft.Log) []any {
	responses := make([]any, len(entries))
	ballots := make([]votes.Ballot, 0, len(entries))
	var records []fsm.Record
	for i, entry := range entries {
		if s.hasFailed() {
			responses[i] = cluster.ErrFailed
			continue
		}
		applied, err := s.applyOne(entry)
		if err != nil {
			responses[i] = cluster.ErrFailed
			continue
		}
		b := s.ballot(entry, &applied)
		responses[i] = &response{ballot: b, term: entry.Term, refused: applied.Refused}
		ballots = append(ballots, b)
		records = append(records, applied.Records...)
		s.recordReads(entry, applied.Reads)
		s.notify(entry, &applied)
		if len(applied.Sealed) > 0 {
			s.segments.AwaitRoom()
		}
	}
	if len(ballots) > 0 && !s.hasFailed() {
		last := entries[len(entries)-1]
		s.committed.Add(last.Index, last.Term)
		s.recent.Publish(ballots)
		s.logs.Append(records)
		s.archive()
		s.applied.advance(ballots[len(ballots)-1].Vote.Index)
	}
	return responses
}

// recordReads writes the reads of an entry into the cities' logs of reads, unless that was done before a restart.
func (s *stateMachine) recordReads(entry *raft.Log, facts []cluster.Fact) {
	if len(facts) == 0 || s.isReplayed(entry) {
		return
	}

	var reads []citylog.Read
	cities := s.cities()
	for i := range facts {
		reads = appendRead(reads, cities, &facts[i].Command, &facts[i].Result)
	}
	s.logs.OfferReads(reads)
}

// notify keeps the metrics, follows the topology, applies revocations and wakes the replica manager.
func (s *stateMachine) notify(entry *raft.Log, applied *fsm.Applied) {
	for i := range applied.Incidents {
		if !s.isReplayed(entry) {
			s.metrics.incidents.WithLabelValues(applied.Incidents[i].Kind.String()).Inc()
		}
	}
	if applied.EarlyKeys > 0 && !s.isReplayed(entry) {
		s.metrics.earlyKeys.Add(float64(applied.EarlyKeys))
		s.metrics.earlyKeyAge.Set(applied.EarlyKeyAge.Seconds())
	}
	if applied.Topology == entry.Index {
		s.followTopology()
	}
	if applied.Kind == cluster.VerdictEntry && !s.isReplayed(entry) {
		s.recent.Hurry()
	}
	if applied.Kind == cluster.RevocationEntry {
		s.revoke()
	}
	if entry.Type == raft.LogConfiguration || applied.Kind != cluster.BatchEntry {
		s.membersChanged()
	}
}

// isReplayed reports whether an entry belongs to the past: it was in the log at the start, or this
// incarnation replaces another one and is still catching up.
func (s *stateMachine) isReplayed(entry *raft.Log) bool {
	// An entry of a later term may have taken the place of one that was never committed.
	wasLogged := entry.Index <= s.folder.Extent.LastCommand && entry.Term <= s.folder.Extent.Term
	return wasLogged || !s.folder.Marker.IsFounder() && !s.isVoter()
}

// applyOne applies an entry. After an error the state is undefined, so the node has failed before
// the lock is released.
func (s *stateMachine) applyOne(entry *raft.Log) (fsm.Applied, error) {
	start := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	var applied fsm.Applied
	var err error
	observed := AppliedEntry{Incarnation: s.node.Number, Index: entry.Index}
	if entry.Type == raft.LogConfiguration {
		servers := raft.DecodeConfiguration(entry.Data)
		observed.Members, observed.Appended = election.Members(servers), entry.AppendedAt
		applied, err = s.machine.ApplyConfiguration(entry.Index, observed.Appended, observed.Members)
		s.configurations.applied.set(entry.Index, servers)
	} else {
		observed.Data = entry.Data
		applied, err = s.machine.Apply(entry.Index, entry.Data)
	}
	if err == nil {
		s.pictures.follow(entry, s.machine)
		s.segments.Follow(s.machine.History(), applied.Sealed)
		s.exports.follow(s.machine)
	}
	s.metrics.apply.Observe(time.Since(start).Seconds())
	switch {
	case errors.Is(err, cluster.ErrNewer):
		s.fail(fmt.Errorf("apply log entry: %w", err))
	case err != nil:
		s.fail(fmt.Errorf("apply log entry: %w: this node is damaged, or runs another version than its peers", err))
	case s.config.Applied != nil:
		observed.State = applied.StateDigest
		s.config.Applied(observed)
	}
	return applied, err
}

// ballot makes this node's vote for an entry. A front end's registration counts as batch 0 of its
// session. Every other entry that is no batch counts as batch 0 of session 0.
func (s *stateMachine) ballot(entry *raft.Log, applied *fsm.Applied) votes.Ballot {
	b := votes.Ballot{Results: applied.Results, Vote: cluster.Vote{
		Node: s.node.Node, Incarnation: s.node.Number, Index: entry.Index, Session: applied.Session,
		Batch: applied.Batch, Results: applied.ResultDigest, State: applied.StateDigest, Topology: applied.Topology,
	}}
	s.past.Add(entry.Index, applied.StateDigest)
	if applied.Kind == cluster.BatchEntry {
		s.faults.Spoil(applied.Commands, &b)
	}
	if applied.Kind == cluster.RegisterFrontEndEntry {
		if decoded, err := cluster.DecodeEntry(entry.Data); err == nil {
			b.Vote.Session = decoded.Registration.Session
		}
	}
	return b
}

func (s *stateMachine) Snapshot() (raft.FSMSnapshot, error) { return s.take(context.Background()) }

// take takes a snapshot of the state. It waits until the city logs were given all records that the
// state counts.
func (s *stateMachine) take(ctx context.Context) (*snapshot, error) {
	s.mu.Lock()
	if s.hasFailed() {
		s.mu.Unlock()
		return nil, cluster.ErrFailed
	}
	taken := &snapshot{s.machine.Snapshot(), s}
	s.mu.Unlock()
	return taken, s.applied.wait(ctx, taken.Index())
}

// Restore implements raft.FSM for a snapshot that the leader sent. It deletes a snapshot that
// cannot be used or that a majority of the voters contradicts: as the newest one, it would make the
// next start fail or spread a wrong state. The node fails if its log contradicts the snapshot.
func (s *stateMachine) Restore(reader io.ReadCloser) error {
	received, err := storage.Received(reader)
	if err != nil {
		return err
	}
	machine, err := fsm.Restore(reader, s.config.Cities)
	if err == nil && machine.Index() < s.applied.get() {
		err = fmt.Errorf("the snapshot ends at index %d, but %d is applied here", machine.Index(), s.applied.get())
	}
	if err == nil {
		err = s.confirm(context.Background(), installTimeout, election.Members(received.Configuration),
			machine.Index(), machine.Digest(), false)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("snapshot from the leader: %w", err), s.folder.Snapshots.Remove(received.ID))
	}
	contradicts, err := s.folder.Log.Contradicts(received)
	if contradicts {
		err = errStaleLog
	}
	if err != nil {
		s.fail(err)
		return err
	}
	// The node must not look complete with a state whose segments it lacks.
	if err := s.segments.Restored(machine.History()); err != nil {
		s.fail(err)
		return err
	}
	s.mu.Lock()
	s.machine, s.pictures = machine, pictures{}
	s.configurations.applied.set(received.ConfigurationIndex, received.Configuration)
	s.mu.Unlock()
	s.past.Restored(machine.Index(), machine.Digest())
	s.committed.Add(received.Index, received.Term)
	s.followTopology()
	if !machine.History().HasBegun() {
		s.logs.Add(machine.Cities())
	}
	s.logs.Restored(recordsOf(machine))
	s.archive()
	s.snapshotFailure.Store(nil)
	s.revoke()
	s.applied.advance(machine.Index())
	s.config.Logger.Info("installed a snapshot from the leader", "index", machine.Index(), "digest", machine.Digest())
	s.membersChanged()
	return nil
}

// snapshot is the state at one index. It implements raft.FSMSnapshot.
type snapshot struct {
	*fsm.Snapshot
	of *stateMachine
}

const (
	// installTimeout bounds asking the voters about a snapshot from the leader. Nothing is applied
	// meanwhile.
	installTimeout = 500 * time.Millisecond
	// takeTimeout bounds asking them about a snapshot of this node's own state. Only the snapshot
	// waits.
	takeTimeout = 5 * time.Second
	// persistTimeout bounds how long a snapshot waits for the city logs to be durable.
	persistTimeout = time.Minute
)

// Persist implements raft.FSMSnapshot. It makes the records that the state counts durable first:
// Raft does not replay them after the snapshot.
//
// It refuses a snapshot whose state does not fit its digest or is not what a majority of the voters
// had. So a wrong state does not spread. The node goes on until its peers have judged it.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.persist(sink); err != nil {
		s.of.snapshotFailure.Store(&err)
		return err
	}

	s.of.snapshotFailure.Store(nil)
	return nil
}

func (s *snapshot) persist(sink raft.SnapshotSink) error {
	defer resources.TakeSpareThread()()

	ctx := context.Background()
	if err := s.check(ctx); err != nil {
		return err
	}
	if err := s.of.confirm(ctx, takeTimeout, s.of.configuration().Members, s.Index(), s.Digest(), true); err != nil {
		return err
	}
	if _, err := s.WriteTo(sink); err != nil {
		return err
	}
	return sink.Close()
}

// check makes the records that the state counts durable, and compares the state with its digest.
func (s *snapshot) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, persistTimeout)
	defer cancel()
	if err := s.of.syncHistory(ctx, s.Snapshot); err != nil {
		return err
	}
	if again := s.Recompute(); again != s.Digest() {
		return fmt.Errorf("the state at index %d has digest %s, but its records give %s", s.Index(), s.Digest(), again)
	}
	return nil
}

func (s *snapshot) Release() {}

// corrupt changes the state for a drill, and returns what it did.
func (s *stateMachine) corrupt(seed uint64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machine.Corrupt(seed)
}
