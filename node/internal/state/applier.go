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
	// Halfway is called in the middle of a command, so that tests can make it fail there. See fsm.Machine.Sabotage.
	Halfway func(*dems.Command)
	// Observe is called with every entry, before anybody can learn of it. Nil: nothing.
	Observe func(AppliedEntry)
	// MembersChanged is called after entries that may concern the cluster's members.
	MembersChanged func()
	// FrontEndRegistered is called with every registration of a front end, also in a replay. Nil: nothing.
	FrontEndRegistered func(cluster.Registration)
	// KeepTopology is called with every new topology.
	KeepTopology func(cluster.Topology) error
	// Revoked is called with all revocations of tokens and certificates, in the form that access.IsVoid takes.
	Revoked func(map[string]time.Time)
	// Confirm asks voters for their state at an index. It returns an error if a majority of them
	// had another digest or, for this node's own state, if no majority had the same.
	Confirm func(ctx context.Context, atMost time.Duration, members []cluster.Member, index uint64,
		digest cluster.Digest, own bool) error

	// snapshotFailure is why the last snapshot was not kept; nil if it was.
	snapshotFailure atomic.Pointer[error]
	broken          atomic.Pointer[brokenState] // the last one found, until a snapshot covers it
	execution       *bugs.Execution
	applying        atomic.Uint64                // the index of the present entry, or 0
	currentTrial    atomic.Pointer[trial]        // of the present execution, or nil
	slow            atomic.Pointer[bugs.Failure] // the present entry if the node is stuck at it, and keeps trying; else nil
	previousRun     previousRun
}

// previousRun is what the record of failures said when the node started. It does not change after Load.
type previousRun struct {
	hang         bugs.Failure // the hang that ended the process, or zero
	firstUnvoted uint64       // the node has voted on no entry from this index on; 0 if that is unknown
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

// Apply implements raft.FSM.
func (a *Applier) Apply(entry *raft.Log) any { return a.ApplyBatch([]*raft.Log{entry})[0] }

// ApplyBatch implements raft.BatchingFSM. It applies committed entries, and then publishes this node's votes on them.
// The lock is held for one entry at a time, so that reads wait for one only.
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
		if err != nil { // the node has failed, or Await has marked it as stuck, so stopsBefore is true from now on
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

// publish passes output on. The applied index advances last, so that a caller who has waited for an index finds its
// vote and its records.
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

	// A later crash is not this entry's fault, and a recorded failure at this entry has been overcome.
	a.execution.End()
	a.forgetFailureUpTo(entry.Index)

	// A sealed segment of the history stays in memory until it is written. If the disk is slower than the log, the node
	// waits here, and does not run out of memory.
	if len(applied.Sealed) > 0 {
		a.Archive.AwaitRoom()
	}
}

// recordReads writes facts, the reads in entry, into the cities' read logs, unless that was done before a restart.
func (a *Applier) recordReads(entry *raft.Log, facts []cluster.Fact) {
	if len(facts) == 0 || a.isReplayed(entry) {
		return
	}

	a.Archive.OfferReads(a.State.Cities(), facts)
}

// countInMetrics counts the incidents of entry, and the idempotency keys that it has dropped early. A replay counts
// nothing, because old events would look like new ones and trigger alerts.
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
	if applied.Topology == entry.Index { // this entry has changed the topology
		a.followTopology()
	}

	// Votes normally go to the other nodes in bundles, a little late. A verdict means that some node looks wrong, and
	// the others need the newest votes to give theirs.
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

	// Batches of commands are nearly all entries, and never concern the members. Any other entry may.
	// A configuration has no Kind; the test of entry.Type only makes that case explicit.
	isBatch := entry.Type != raft.LogConfiguration && applied.Kind == cluster.BatchEntry
	if !isBatch {
		a.MembersChanged()
	}
}

// isReplayed reports whether entry belongs to the past, so that it must not be logged or counted as news.
func (a *Applier) isReplayed(entry *raft.Log) bool {
	if a.Folder.MayHaveExecuted(entry) { // before a restart
		return true
	}

	// A node that was added or replaced gets the old entries from the leader, and becomes a voter once it has caught up.
	return !a.Folder.Marker.IsFounder() && !a.State.IsVoter()
}

// ballot returns this node's vote on entry: the digests of its results and of the state after it.
//
// A front end finds its batch by the session and the number in the vote. Any other entry has empty results, and is
// batch 0 of session 0, unless it registers a front end.
func (a *Applier) ballot(entry *raft.Log, applied *fsm.Applied) votes.Ballot {
	b := votes.Ballot{Results: applied.Results, Vote: cluster.Vote{
		Node: a.State.node.Node, Incarnation: a.State.node.Number, Index: entry.Index, Session: applied.Session,
		Batch: applied.Batch, Results: applied.ResultDigest, State: applied.StateDigest, Topology: applied.Topology,
	}}
	a.Past.Add(entry.Index, applied.StateDigest) // peers ask for it, to confirm a snapshot or a new node

	switch applied.Kind {
	case cluster.BatchEntry:
		a.Faults.Spoil(applied.Commands, &b) // does nothing unless a drill has made this node answer wrongly
	case cluster.RegisterFrontEndEntry:
		// A registration counts as batch 0 of the session that it opens. A node that relays it to the leader finds its
		// own ballot by that. applied has a session only for batches, so the entry is decoded again. The state machine
		// has just decoded the same bytes, so that cannot fail.
		if decoded, err := cluster.DecodeEntry(entry.Data); err == nil {
			b.Vote.Session = decoded.Registration.Session
		}
	}
	return b
}

// followTopology passes the topology of the state to KeepTopology. It runs before the node publishes its vote and
// advances its applied index. The node's status may show the new topology a moment earlier.
func (a *Applier) followTopology() {
	var topology cluster.Topology
	a.State.View(func(machine *fsm.Machine) { topology = a.State.TopologyOf(machine) })

	if topology.Level == 0 { // the state has none yet, or only that of the cluster that its backup comes from
		return
	}
	if err := a.KeepTopology(topology); err != nil { // after a restart, the node might look for peers that are gone
		a.Phase.Fail(err)
	}
}

// revoke applies the revocations of the state to this server.
func (a *Applier) revoke() {
	var void map[string]time.Time
	a.State.View(func(machine *fsm.Machine) { void = cluster.VoidBefore(machine.Revocations()) })
	a.Revoked(void)
}
