package refusals

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/peer/replica"
	"dems/internal/wait"
	"dems/node/internal/bugs"
	"dems/node/storage"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

const (
	// The first question to the peers takes firstAskTimeout at most, and a tenth of that passes before the next. Both double
	// up to maxAskTimeout, for peers that are far.
	firstAskTimeout = 100 * time.Millisecond
	maxAskTimeout   = 2 * time.Second
	// DistantPeersPatience is the patience with which Await hears every peer that WouldRefuse does.
	DistantPeersPatience = 2 * maxAskTimeout
	// stuckAfter is how long a node waits at one entry before it calls itself stuck.
	stuckAfter = 5 * time.Second

	// A node asks for the notes of its peers after its start, and when an entry comes lagThreshold later than the one before.
	// It asks again if it has taken that long to get as far as they were.
	// Without a majority it goes on after surveyTimeout. At worst it then executes a refused command, and is outvoted.
	lagThreshold  = time.Second
	surveyTimeout = 5 * time.Second
)

// Config connects an Agreement with its node.
type Config struct {
	Logger *slog.Logger
	Folder *storage.Folder
	Record *bugs.Record
	Peers  interface {
		All() []cluster.NodeID
		Topology() cluster.Topology
		Server(id cluster.NodeID) replica.Server
	}
	// State is asked for nothing that needs its lock.
	State interface {
		Node() cluster.Incarnation
		Applied() uint64
		Voters() quorum.Voters
	}
	// IsLogOlder says that raft.db lacks entries which the node has applied.
	IsLogOlder bool
}

// Agreement is a node's part in refusing commands. Notes, Stuck, Testify and WouldRefuse are safe for concurrent use.
// The other methods belong to the goroutine that applies the log.
type Agreement struct {
	config  Config
	notes   atomic.Pointer[Notes]
	pending atomic.Pointer[pending] // nil unless an entry is in question

	heard        []cluster.Testimony // last
	surveyed     time.Time           // last
	peersApplied uint64              // how far the peers were then, if they were ahead
	delay        time.Duration       // between the leader's time of the last entry and this node's
	waited       time.Duration       // at the present entry
}

// pending is an entry that is in question. It never changes.
type pending struct {
	index   uint64
	failing cluster.Refusal
	isStuck bool
}

// Open returns the agreement with the notes of a data folder.
func Open(config Config) (*Agreement, error) {
	logged, copied := config.Folder.Extent.Refusals, config.Record.Refusals()
	notes, err := DecodeNotes(logged)
	if err == nil && config.IsLogOlder {
		notes, err = notes.OrNewerCopy(copied)
	}
	if err != nil {
		return nil, err
	}

	a := &Agreement{config: config}
	a.notes.Store(&notes)
	if logged != copied {
		err = a.store(notes)
	}
	return a, err
}

// Notes returns the node's refusals.
func (a *Agreement) Notes() Notes { return *a.notes.Load() }

// Restored takes the refusals of a snapshot, in place of the notes up to its index.
func (a *Agreement) Restored(index uint64, refusals []cluster.Refusal) {
	later := slices.DeleteFunc(slices.Clone(a.Notes()), func(note cluster.Refusal) bool { return note.Index <= index })
	a.notes.Store(new(slices.Concat(Notes(refusals), later)))
}

// Stuck returns the index of an entry at which the node has waited for long, or 0.
func (a *Agreement) Stuck() uint64 {
	if p := a.pending.Load(); p != nil && p.isStuck {
		return p.index
	}
	return 0
}

// Testify implements replica.Witness. A node answers before it has caught up, and while it rebuilds its state.
func (a *Agreement) Testify(context.Context) (cluster.Testimony, error) {
	state := a.config.State
	said := cluster.Testimony{Node: state.Node(), IsVoter: a.isVoter(), Applied: state.Applied()}
	if p := a.pending.Load(); p != nil {
		said.Pending, said.Failing = p.index, p.failing
	}

	notes := a.Notes() // last, so they have all up to the applied index
	said.Notes = notes[max(0, len(notes)-cluster.MaxRefusals):]
	return said, nil
}

// Failed counts the failure of the command at a position, and tells peers of it if the rule allows that.
func (a *Agreement) Failed(trial *quorum.Trial, position int) {
	if trial.Entry.Position != position {
		trial.Entry.Position, trial.Failures = position, 0
	}
	trial.Failures++
	a.publish(trial)
}

// Waited returns how long the node has asked its peers about the present entry.
func (a *Agreement) Waited() time.Duration { return a.waited }

// HasPeerExecuted reports whether a peer has said that it has executed the entry.
func (a *Agreement) HasPeerExecuted(trial *quorum.Trial) bool {
	return slices.ContainsFunc(a.heard, func(peer cluster.Testimony) bool {
		_, isNoted := trial.NoteIn(peer.Notes)
		return peer.Applied >= trial.Entry.Index && !isNoted
	})
}

// Done says that the entry is applied.
func (a *Agreement) Done() {
	a.waited = 0
	a.pending.Store(nil)
}

func (a *Agreement) publish(trial *quorum.Trial) {
	p := &pending{index: trial.Entry.Index, isStuck: a.waited >= stuckAfter}
	if trial.Failures > 0 && trial.MayDecide() {
		p.failing = trial.Entry
	}
	a.pending.Store(p)
}

// Await returns the ruling on an entry. With RefuseCommand, the Notes have the refusal. It returns at once unless a
// command has failed here, or a peer has a note. Otherwise it asks the peers, for as long as patience at most.
// It returns an error if ctx ends first, or a note cannot be written. The node is stuck then.
func (a *Agreement) Await(
	ctx context.Context, trial *quorum.Trial, entry *raft.Log, patience time.Duration,
) (ruling quorum.Ruling, err error) {
	if _, isNoted := a.Notes().Of(entry); isNoted {
		return quorum.RefuseCommand, nil
	}

	if a.pending.Load() == nil {
		err = a.surveyIfDue(ctx, entry)
	}
	isInDoubt := trial.Failures > 0 || slices.ContainsFunc(a.heard, func(peer cluster.Testimony) bool {
		_, isNoted := trial.NoteIn(peer.Notes)
		return isNoted
	})
	if err == nil && isInDoubt {
		ruling, err = a.settle(ctx, trial, patience)
	}

	if err != nil {
		a.waited = stuckAfter
		a.publish(trial)
	}
	return ruling, err
}

// settle asks the peers until the entry is decided, or patience has passed. After a failure, only a refusal decides it.
func (a *Agreement) settle(ctx context.Context, trial *quorum.Trial, patience time.Duration) (quorum.Ruling, error) {
	began, before := time.Now(), a.waited
	for timeout := min(firstAskTimeout+before, maxAskTimeout); ; timeout = min(2*timeout, maxAskTimeout) {
		trial.Peers, trial.IsVoter = a.countPeers(), a.isVoter()
		a.publish(trial)
		a.ask(ctx, timeout, func() bool {
			ruling, _ := trial.Decide(a.heard)
			return ruling == quorum.RefuseCommand // an old testimony without a note may be outdated
		})
		a.waited = before + time.Since(began)

		switch ruling, refusal := trial.Decide(a.heard); {
		case ruling == quorum.RefuseCommand:
			return ruling, a.note(refusal)
		case ruling == quorum.ExecuteEntry && trial.Failures == 0, time.Since(began) >= patience:
			return ruling, ctx.Err()
		case !wait.For(ctx, timeout/10):
			return ruling, ctx.Err()
		}
	}
}

// WouldRefuse asks the peers once, and reports whether Await would now refuse a command of trial.
func (a *Agreement) WouldRefuse(ctx context.Context, trial quorum.Trial) bool {
	ctx, cancel := context.WithTimeout(ctx, maxAskTimeout)
	defer cancel()

	trial.Peers, trial.IsVoter = a.countPeers(), a.isVoter()
	ruling, _ := trial.Decide(slices.Collect(a.testimonies(ctx)))
	return ruling == quorum.RefuseCommand
}

// countPeers returns how many other nodes the cluster has. Peers.All would count those that a single peer has named.
func (a *Agreement) countPeers() int {
	peers := a.config.Peers
	return len(quorum.Electorate(a.config.State.Node().Node, peers.All(), new(peers.Topology()))) - 1
}

func (a *Agreement) isVoter() bool {
	return slices.Contains(a.config.State.Voters(), a.config.State.Node())
}

// note makes a refusal durable.
func (a *Agreement) note(refusal cluster.Refusal) error {
	notes := slices.Concat(a.Notes(), Notes{refusal})
	slices.SortStableFunc(notes, func(a, b cluster.Refusal) int { return cmp.Compare(a.Index, b.Index) })

	if err := a.store(notes); err != nil {
		return err
	}
	a.notes.Store(&notes)
	a.config.Logger.Warn("a majority hit the same bug, so the command was rejected and changed nothing; "+
		"front ends may hold similar requests back for a while, and other sales continue",
		"index", refusal.Index, "position", refusal.Position)
	return nil
}

// store writes notes into the Raft log, and a copy into the record of failures.
func (a *Agreement) store(notes Notes) error {
	encoded := cluster.Append(nil, (*[]cluster.Refusal)(&notes), cluster.RefusalsFields)
	if err := a.config.Folder.Log.SetRefusals(encoded); err != nil {
		return err
	}
	if err := a.config.Record.SetRefusals(encoded); err != nil {
		a.config.Logger.Warn("the second copy of the list of rejected commands could not be saved; raft.db still has it",
			"error", err)
	}
	return nil
}

// surveyIfDue learns the notes of a majority, if this node may be behind it. A repaired program would not fail where
// the others have.
func (a *Agreement) surveyIfDue(ctx context.Context, entry *raft.Log) error {
	defer func() { a.delay = time.Since(entry.AppendedAt) }()
	isDue := a.surveyed.IsZero() || time.Since(entry.AppendedAt)-a.delay >= lagThreshold
	if a.peersApplied != 0 && entry.Index > a.peersApplied {
		isDue, a.peersApplied = isDue || time.Since(a.surveyed) >= lagThreshold, 0
	}
	if !isDue {
		return nil
	}

	began := time.Now()
	a.heard = nil
	for timeout := firstAskTimeout; time.Since(began) < surveyTimeout; timeout = min(2*timeout, maxAskTimeout) {
		if a.ask(ctx, timeout, a.hasHeardMajority); a.hasHeardMajority() {
			break
		}
		if !wait.For(ctx, timeout/10) {
			return ctx.Err()
		}
	}

	a.surveyed = time.Now()
	for _, peer := range a.heard {
		if peer.Applied > entry.Index {
			a.peersApplied = max(a.peersApplied, peer.Applied)
		}
	}
	return nil
}

// hasHeardMajority reports whether every majority of the voters has a node whose notes this one knows.
func (a *Agreement) hasHeardMajority() bool {
	heard := 0
	for i := range a.heard {
		if a.heard[i].IsVoter {
			heard++
		}
	}

	if voters := a.config.State.Voters(); slices.Contains(voters, a.config.State.Node()) {
		return len(voters)-1-heard < voters.Majority()
	}
	return heard >= quorum.Majority(a.countPeers()) // a newcomer's state may have voters that are long gone
}

// ask asks all peers until it has heard enough. A peer that does not answer keeps its last testimony.
func (a *Agreement) ask(ctx context.Context, timeout time.Duration, isEnough func() bool) {
	if isEnough() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	for said := range a.testimonies(ctx) {
		a.heard = slices.DeleteFunc(a.heard, func(old cluster.Testimony) bool { return old.Node.Node == said.Node.Node })
		if a.heard = append(a.heard, said); isEnough() {
			return
		}
	}
}

// testimonies asks all peers, and yields the answers as they arrive.
func (a *Agreement) testimonies(ctx context.Context) iter.Seq[cluster.Testimony] {
	question := func(ctx context.Context, id cluster.NodeID) (said cluster.Testimony) {
		if peer := a.config.Peers.Server(id); peer != nil {
			said, _ = peer.Testify(ctx) // without a node after an error
		}
		return said
	}
	return func(yield func(cluster.Testimony) bool) {
		for id, said := range ask.All(ctx, a.config.Peers.All(), question) {
			if said.Node.Node == id && !yield(said) {
				return
			}
		}
	}
}
