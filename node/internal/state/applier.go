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

// Applier is the state machine as Raft sees it. It has many fields because every part of the node that follows the log
// has to learn of each entry. Raft calls its methods one at a time, except Persist of a snapshot. It implements
// raft.BatchingFSM.
type Applier struct {
	Dir           string
	Cities        dems.Cities // the cities that the data directory was opened with
	AuditInterval time.Duration
	Logger        *slog.Logger
	Metrics       Metrics

	State     *State
	Phase     *lifecycle.Phase
	Folder    *storage.Folder
	Archive   Archive
	Erasures  Erasures
	Recent    *votes.Recent
	Past      *votes.PastStates
	Faults    *faults.Faults
	Peers     cluster.Directory
	Agreement *refusals.Agreement
	Record    *bugs.Record
	Crashes   *bugs.CrashWatch // may be nil
	// Committed records the terms of the applied entries, including those of earlier runs, to detect rolled-back disks.
	Committed *rollback.Committed

	// Before is a hook for tests, called before each execution of an entry. Its time counts towards the entry's limit
	// for hangs. It may be nil.
	Before func(ctx context.Context, index uint64)
	// Halfway is called in the middle of each command, so that tests and drills can make it fail there. It may be nil.
	// See fsm.Machine.Sabotage.
	Halfway func(*dems.Command)
	// Observe is called after each entry is applied, before any reader can see its effects. It may be nil.
	Observe func(AppliedEntry)
	// Executed is called with each entry and its result. It may be nil.
	Executed func(entry []byte, applied fsm.Applied)
	// MembersChanged is called after entries that may concern the cluster's members.
	MembersChanged func()
	// FrontEndRegistered is called for each registration of a front end, even while old entries are replayed. It may be
	// nil.
	FrontEndRegistered func(cluster.Registration)
	// KeepTopology is called with every new topology, and stores it in the data directory.
	KeepTopology func(cluster.Topology) error
	// Revoked is called with all revocations of tokens and certificates, in the form that access.IsVoid takes.
	Revoked func(map[string]time.Time)
	// Confirm asks the voters among members for their state digest at index, for no longer than atMost. It returns an
	// error if a majority had a digest other than digest. own says that the digest is of this node's own state, and not
	// of a snapshot from the leader. Confirm then also returns an error unless a majority had the same digest.
	Confirm func(ctx context.Context, atMost time.Duration, members []cluster.Member, index uint64,
		digest cluster.Digest, own bool) error

	// snapshotFailure is the error of the last attempt to write a snapshot, or nil if that succeeded.
	snapshotFailure atomic.Pointer[error]
	broken          atomic.Pointer[brokenState]  // the last violated invariant; nil once a later snapshot is kept
	audited         atomic.Pointer[auditResult]  // the last audit; nil before the first
	execution       *bugs.Execution              // tracks the running entry and command, to report where one fails
	applying        atomic.Uint64                // the index of the entry being applied, or 0
	currentTrial    atomic.Pointer[trial]        // the trial of that entry, or nil
	slow            atomic.Pointer[bugs.Failure] // set while the node is stuck at a slow entry; see slow.go
	previousRun     previousRun
}

// previousRun is what the record of failures (bugs.Record) said about the previous process when the node started. It
// does not change after Load.
type previousRun struct {
	hang         bugs.Failure // the hang that made the process exit, or zero
	firstUnvoted uint64       // the node has voted on no entry from this index on; 0 if that is unknown
}

// Archive stores the history and the city logs, which entries produce in addition to the state. Package archive
// documents the methods.
type Archive interface {
	Follow(state cluster.History, sealed []cluster.SealedSegment)
	AwaitRoom()
	Append(records []fsm.Record)
	OfferReads(cities dems.Cities, facts []cluster.Fact)
	BeforeInstall(state cluster.History) error
	Installed(machine *fsm.Machine)
	Check(ctx context.Context, taken *fsm.Snapshot, pause func()) error
}

// Erasures tracks the names and addresses that are in the node's files, but no longer in its state. Package erasure
// documents the methods.
type Erasures interface {
	Erased(appended time.Time)
	Installing(machine *fsm.Machine)
}

// Metrics are what an Applier measures.
type Metrics struct {
	Apply       prometheus.Observer
	Incidents   *prometheus.CounterVec
	EarlyKeys   prometheus.Counter
	EarlyKeyAge prometheus.Gauge
}

// AppliedEntry has the same fields as node.AppliedEntry, which documents them.
type AppliedEntry struct {
	Incarnation uint64
	Index       uint64
	Data        []byte
	Members     []cluster.Member
	Appended    time.Time
	State       cluster.Digest
	Refusal     cluster.Refusal
}

// Response is the result of applying one entry. On the leader, Raft passes it to the goroutine that proposed the entry.
// It implements election.Response.
type Response struct {
	Ballot  votes.Ballot
	term    uint64
	Refused string // why the state machine rejected the entry; always "" for a batch, whose commands have results
}

func (r *Response) Entry() (index, term uint64) { return r.Ballot.Vote.Index, r.term }

// Apply implements raft.FSM.
func (a *Applier) Apply(entry *raft.Log) any { return a.ApplyBatch([]*raft.Log{entry})[0] }

// ApplyBatch implements raft.BatchingFSM. It applies committed entries, and then publishes this node's votes on them.
// It releases the state's lock between entries, so that a read waits for at most one entry.
func (a *Applier) ApplyBatch(entries []*raft.Log) []any {
	defer a.applying.Store(0)

	responses := make([]any, len(entries))
	output := batchOutput{ballots: make([]votes.Ballot, 0, len(entries))}
	for i, entry := range entries {
		// Raft cannot be told to stop at an entry, and wants a response for each. So a node that has failed or is stuck
		// skips the rest, and its own applied index stays behind that of Raft.
		if a.stopsBefore(entry.Index) {
			responses[i] = cluster.ErrFailed
			continue
		}
		applied, err := a.applyOne(entry)
		// After an error, the node has failed or is stuck, so stopsBefore is true for all later entries.
		if err != nil {
			responses[i] = cluster.ErrFailed
			continue
		}

		ballot := a.ballot(entry, &applied)
		responses[i] = &Response{Ballot: ballot, term: entry.Term, Refused: applied.Refused}
		output.ballots = append(output.ballots, ballot)
		output.records = append(output.records, applied.Records...)
		output.last = entry
		a.finishEntry(entry, &applied)
	}

	// A node that has failed cannot vouch for its state, so it publishes nothing, even about the entries before that.
	if output.last != nil && !a.Phase.HasFailed() {
		a.publish(&output)
	}
	return responses
}

// batchOutput is what one call of ApplyBatch has produced for other parts of the node.
type batchOutput struct {
	ballots []votes.Ballot
	records []fsm.Record // for the city logs
	last    *raft.Log    // the last entry that was applied; nil if none was
}

// publish hands output to the other parts of the node. The applied index advances last, so that a caller who has waited
// for an index finds its vote and its records.
func (a *Applier) publish(output *batchOutput) {
	a.Committed.Add(output.last.Index, output.last.Term)
	a.Recent.Publish(output.ballots)
	a.Archive.Append(output.records)
	a.State.applied.advance(output.last.Index)
}

// finishEntry does the work that follows entry, before the next one is applied.
func (a *Applier) finishEntry(entry *raft.Log, applied *fsm.Applied) {
	a.recordReads(entry, applied.Reads)
	a.countInMetrics(entry, applied)
	a.notify(entry, applied)

	// The entry has succeeded. A later crash must not be blamed on it, and any record of its earlier failures is
	// obsolete.
	a.execution.End()
	a.forgetFailureUpTo(entry.Index)

	// A sealed segment of the history stays in memory until it is written. If the disk is slower than the log, the node
	// waits here, and does not run out of memory.
	if len(applied.Sealed) > 0 {
		a.Archive.AwaitRoom()
	}
}

// recordReads writes facts, the reads that entry contained, to the cities' logs of reads. It skips a replayed entry,
// whose reads would otherwise be logged again.
func (a *Applier) recordReads(entry *raft.Log, facts []cluster.Fact) {
	if len(facts) == 0 || a.isReplayed(entry) {
		return
	}

	a.Archive.OfferReads(a.State.Cities(), facts)
}

// countInMetrics counts the incidents of entry, and the idempotency keys that it evicted before they expired. A replay
// counts nothing, because old events would look like new ones and trigger alerts.
func (a *Applier) countInMetrics(entry *raft.Log, applied *fsm.Applied) {
	hasNews := len(applied.Incidents) > 0 || applied.EarlyKeys > 0
	if !hasNews || a.isReplayed(entry) {
		return
	}

	for i := range applied.Incidents {
		a.Metrics.Incidents.WithLabelValues(applied.Incidents[i].Kind.String()).Inc()
	}
	if applied.EarlyKeys > 0 {
		a.Metrics.EarlyKeys.Add(float64(applied.EarlyKeys))
		a.Metrics.EarlyKeyAge.Set(applied.EarlyKeyAge.Seconds())
	}
}

// notify tells the other parts of the node what entry has changed about the cluster.
func (a *Applier) notify(entry *raft.Log, applied *fsm.Applied) {
	if a.Executed != nil && entry.Type == raft.LogCommand {
		a.Executed(entry.Data, *applied)
	}

	if applied.DiscardsContact {
		a.Erasures.Erased(entry.AppendedAt)
	}

	if applied.Topology == entry.Index { // this entry has changed the topology
		a.followTopology()
	}

	// Votes are normally sent to the other nodes in groups, after a short delay. A verdict means that some node looks
	// wrong, and the others need the newest votes to reach their own verdicts.
	if applied.Kind == cluster.VerdictEntry && !a.isReplayed(entry) {
		a.Recent.Hurry()
	}

	if applied.Kind == cluster.RevocationEntry {
		a.revoke()
	}

	if applied.Kind == cluster.RegisterFrontEndEntry && a.FrontEndRegistered != nil {
		if decoded, err := cluster.DecodeEntry(entry.Data); err == nil { // the state machine has just decoded it
			a.FrontEndRegistered(decoded.Registration)
		}
	}

	// Nearly all entries are batches of commands, which never concern the members. Any other entry may. A Raft
	// configuration entry has no Kind, so the test of entry.Type only makes that case explicit.
	isBatch := entry.Type != raft.LogConfiguration && applied.Kind == cluster.BatchEntry
	if !isBatch {
		a.MembersChanged()
	}
}

// isReplayed reports whether entry is an old one that this node is catching up on. Its effects must then not be logged
// or counted as if they had just happened.
func (a *Applier) isReplayed(entry *raft.Log) bool {
	if a.Folder.MayHaveExecuted(entry) { // the previous process may have applied it
		return true
	}

	// A node that was added or replaced gets the old entries from the leader, and becomes a voter once it has caught up.
	return !a.Folder.Marker.IsFounder() && !a.State.IsVoter()
}

// ballot returns this node's vote on entry: the digests of its results and of the state after it.
//
// A front end recognises the vote on its batch by the session and the batch number. Other entries have empty results,
// and both numbers are 0, except that a front end's registration has a session.
func (a *Applier) ballot(entry *raft.Log, applied *fsm.Applied) votes.Ballot {
	b := votes.Ballot{Results: applied.Results, Vote: cluster.Vote{
		Node: a.State.node.Node, Incarnation: a.State.node.Number, Index: entry.Index, Session: applied.Session,
		Batch: applied.Batch, Results: applied.ResultDigest, State: applied.StateDigest, Topology: applied.Topology,
	}}
	a.Past.Add(entry.Index, applied.StateDigest) // peers ask for it, to confirm a snapshot or a new node

	switch applied.Kind {
	case cluster.BatchEntry:
		a.Faults.SpoilBatch(entry.Data, applied.Commands, &b) // does nothing unless a drill asks for wrong results
	case cluster.RegisterFrontEndEntry:
		// A registration counts as batch 0 of the session that it opens. A follower that relays the registration to the
		// leader looks up its own ballot by these numbers. applied.Session is set only for batches, so the entry is
		// decoded again. The state machine has just decoded the same bytes, so that cannot fail.
		if decoded, err := cluster.DecodeEntry(entry.Data); err == nil {
			b.Vote.Session = decoded.Registration.Session
		}
	}
	return b
}

// followTopology passes the topology in the state to KeepTopology. It runs before the node publishes its vote and
// advances its applied index, so the topology is stored by then. The node's status comes directly from the state, and
// may show the new topology slightly earlier.
func (a *Applier) followTopology() {
	var topology cluster.Topology
	a.State.View(func(machine *fsm.Machine) { topology = a.State.TopologyOf(machine) })

	// The state has no topology yet, or only that of the cluster whose backup it was restored from.
	if topology.Level == 0 {
		return
	}
	// With an outdated topology on disk, the node might look for peers that are gone after its next start.
	if err := a.KeepTopology(topology); err != nil {
		a.Phase.Fail(err)
	}
}

// revoke passes the state's revocations to Revoked, so that this process rejects those tokens and certificates.
func (a *Applier) revoke() {
	var void map[string]time.Time
	a.State.View(func(machine *fsm.Machine) { void = cluster.VoidBefore(machine.Revocations()) })
	a.Revoked(void)
}
