package state

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/node/internal/bugs"
	"dems/node/internal/faults"
	"dems/node/internal/lifecycle"
	"dems/node/internal/refusals"
	"dems/node/internal/rollback"
	"dems/node/internal/votes"
	"dems/node/storage"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// Applier is the state machine as Raft sees it. It has many fields because every entry has to reach all that follows
// the log. Raft calls its methods one at a time, except Persist of a snapshot. It implements raft.BatchingFSM.
type Applier struct {
	Dir           string
	Cities        dems.Cities // of the data folder
	AuditInterval time.Duration
	Logger        *slog.Logger
	Metrics       Metrics

	State     *State
	Phase     *lifecycle.Phase
	Folder    *storage.Folder
	Archive   Archive
	Recent    *votes.Recent
	Past      *votes.PastStates
	Faults    *faults.Faults
	Peers     cluster.Directory
	Agreement *refusals.Agreement
	Record    *bugs.Record
	Crashes   *bugs.CrashWatch // may be nil
	// Committed is the terms of the entries that were applied, also before the start.
	Committed *rollback.Committed

	// Before is called before every entry, as a part of its execution. Nil: nothing.
	Before func(ctx context.Context, index uint64)
	// Halfway is for fsm.Machine.Sabotage.
	Halfway func(*dems.Command)
	// Observe is called with every entry, before anybody can learn of it. Nil: nothing.
	Observe func(AppliedEntry)
	// MembersChanged is called after entries that may concern the cluster's members.
	MembersChanged func()
	// KeepTopology is called with every new topology.
	KeepTopology func(cluster.Topology) error
	// Revoked is called with everything that is void, as access.IsVoid takes it.
	Revoked func(map[string]time.Time)
	// Confirm asks voters for their state at an index. It returns an error if a majority of them
	// had another digest or, for this node's own state, if no majority had the same.
	Confirm func(ctx context.Context, atMost time.Duration, members []cluster.Member, index uint64,
		digest cluster.Digest, own bool) error

	// snapshotFailure is why the last snapshot was not kept; nil if it was.
	snapshotFailure atomic.Pointer[error]
	breach          atomic.Pointer[fsm.Breach] // the last one found, until a snapshot covers it
	execution       *bugs.Execution
	applying        atomic.Uint64                // the index of the present entry, or 0
	onTrial         atomic.Pointer[trial]        // of the present execution, or nil
	slow            atomic.Pointer[bugs.Failure] // the present entry if the node is stuck at it, and keeps trying; else nil
	hung            bugs.Failure                 // the hang that was recorded at the start, or zero
	unvoted         uint64                       // at the start, the node had voted on no entry from this one on; 0 if that is unknown
}

// Archive keeps what the entries leave beside the state. Package archive explains the methods.
type Archive interface {
	Follow(state cluster.History, sealed []cluster.SealedSegment)
	AwaitRoom()
	Append(records []fsm.Record)
	OfferReads(cities dems.Cities, facts []cluster.Fact)
	BeforeInstall(state cluster.History) error
	Installed(machine *fsm.Machine)
	Check(ctx context.Context, taken *fsm.Snapshot, pause func()) error
}

// Metrics are what an Applier measures.
type Metrics struct {
	Apply       prometheus.Observer
	Incidents   *prometheus.CounterVec
	EarlyKeys   prometheus.Counter
	EarlyKeyAge prometheus.Gauge
}

// AppliedEntry is node.AppliedEntry, which explains the fields.
type AppliedEntry struct {
	Incarnation uint64
	Index       uint64
	Data        []byte
	Members     []cluster.Member
	Appended    time.Time
	State       cluster.Digest
	Refusal     cluster.Refusal
}

// Response is what a proposal's future carries. It implements election.Response.
type Response struct {
	Ballot  votes.Ballot
	term    uint64
	Refused string // why the entry was refused; "" if it was accepted, or a batch
}

func (r *Response) Entry() (index, term uint64) { return r.Ballot.Vote.Index, r.term }

func (a *Applier) Apply(entry *raft.Log) any { return a.ApplyBatch([]*raft.Log{entry})[0] }

// ApplyBatch implements raft.BatchingFSM. The lock is held for one entry at a time, so that reads
// wait for one only.
func (a *Applier) ApplyBatch(entries []*raft.Log) []any {
	defer a.applying.Store(0)

	responses := make([]any, len(entries))
	ballots := make([]votes.Ballot, 0, len(entries))
	var records []fsm.Record
	var last *raft.Log // that was applied
	for i, entry := range entries {
		if a.stopsBefore(entry.Index) {
			responses[i] = cluster.ErrFailed
			continue
		}
		applied, err := a.applyOne(entry)
		if err != nil {
			responses[i] = cluster.ErrFailed
			continue
		}
		b := a.ballot(entry, &applied)
		responses[i] = &Response{Ballot: b, term: entry.Term, Refused: applied.Refused}
		ballots, last = append(ballots, b), entry
		records = append(records, applied.Records...)
		a.recordReads(entry, applied.Reads)
		a.notify(entry, &applied)
		a.execution.End()
		a.passed(entry.Index)
		if len(applied.Sealed) > 0 {
			a.Archive.AwaitRoom()
		}
	}
	if len(ballots) > 0 && !a.Phase.HasFailed() {
		a.Committed.Add(last.Index, last.Term)
		a.Recent.Publish(ballots)
		a.Archive.Append(records)
		a.State.applied.advance(ballots[len(ballots)-1].Vote.Index)
	}
	return responses
}

// recordReads writes the reads of an entry into the cities' logs of reads, unless that was done before a restart.
func (a *Applier) recordReads(entry *raft.Log, facts []cluster.Fact) {
	if len(facts) == 0 || a.isReplayed(entry) {
		return
	}

	a.Archive.OfferReads(a.State.Cities(), facts)
}

// notify keeps the metrics, follows the topology, applies revocations and wakes the replica manager.
func (a *Applier) notify(entry *raft.Log, applied *fsm.Applied) {
	for i := range applied.Incidents {
		if !a.isReplayed(entry) {
			a.Metrics.Incidents.WithLabelValues(applied.Incidents[i].Kind.String()).Inc()
		}
	}
	if applied.EarlyKeys > 0 && !a.isReplayed(entry) {
		a.Metrics.EarlyKeys.Add(float64(applied.EarlyKeys))
		a.Metrics.EarlyKeyAge.Set(applied.EarlyKeyAge.Seconds())
	}
	if applied.Topology == entry.Index {
		a.followTopology()
	}
	if applied.Kind == cluster.VerdictEntry && !a.isReplayed(entry) {
		a.Recent.Hurry()
	}
	if applied.Kind == cluster.RevocationEntry {
		a.revoke()
	}
	if entry.Type == raft.LogConfiguration || applied.Kind != cluster.BatchEntry {
		a.MembersChanged()
	}
}

// isReplayed reports whether an entry belongs to the past: the node may have executed it before its start, or this
// incarnation replaces another one and is still catching up.
func (a *Applier) isReplayed(entry *raft.Log) bool {
	return a.Folder.MayHaveExecuted(entry) || !a.Folder.Marker.IsFounder() && !a.State.IsVoter()
}

// ballot makes this node's vote for an entry. A front end's registration counts as batch 0 of its
// session. Every other entry that is no batch counts as batch 0 of session 0.
func (a *Applier) ballot(entry *raft.Log, applied *fsm.Applied) votes.Ballot {
	b := votes.Ballot{Results: applied.Results, Vote: cluster.Vote{
		Node: a.State.node.Node, Incarnation: a.State.node.Number, Index: entry.Index, Session: applied.Session,
		Batch: applied.Batch, Results: applied.ResultDigest, State: applied.StateDigest, Topology: applied.Topology,
	}}
	a.Past.Add(entry.Index, applied.StateDigest)
	if applied.Kind == cluster.BatchEntry {
		a.Faults.Spoil(applied.Commands, &b)
	}
	if applied.Kind == cluster.RegisterFrontEndEntry {
		if decoded, err := cluster.DecodeEntry(entry.Data); err == nil {
			b.Vote.Session = decoded.Registration.Session
		}
	}
	return b
}

// followTopology passes the topology of the state on, before any other server can learn of the state.
func (a *Applier) followTopology() {
	var topology cluster.Topology
	a.State.View(func(machine *fsm.Machine) { topology = a.State.TopologyOf(machine) })

	if topology.Level == 0 {
		return
	}
	if err := a.KeepTopology(topology); err != nil {
		a.Phase.Fail(err)
	}
}

// revoke applies the revocations of the state to this server.
func (a *Applier) revoke() {
	var void map[string]time.Time
	a.State.View(func(machine *fsm.Machine) { void = cluster.VoidBefore(machine.Revocations()) })
	a.Revoked(void)
}
