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
	"dems/internal/wait"
	"dems/node/internal/bugs"
	"dems/node/storage"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

const (
	// The first round of requests to the peers times out after firstAskTimeout. The timeout doubles with each round, up
	// to maxAskTimeout, so that distant peers are heard too. The pause between rounds is a tenth of the timeout.
	firstAskTimeout = 100 * time.Millisecond
	maxAskTimeout   = 2 * time.Second
	// DistantPeersPatience is a value for the patience of Await. It is long enough for the timeout to grow to
	// maxAskTimeout, so Await hears from every peer that WouldRefuse can hear from.
	DistantPeersPatience = 2 * maxAskTimeout
	// stuckAfter is how long a node waits for its peers at one entry before it reports that it is stuck.
	stuckAfter = 5 * time.Second

	// lagThreshold is the delay after which a node assumes that it has fallen behind its peers. See surveyIfDue.
	lagThreshold = time.Second
	// surveyTimeout is how long a survey waits for enough peers. The node then continues without them. At worst, it
	// executes a command that they have refused, and is outvoted.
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
		Peer(id cluster.NodeID) cluster.Replica
	}
	// The methods of State must not take the state's lock, because they are also called while an entry holds it.
	State interface {
		Node() cluster.Incarnation
		Applied() uint64
		Voters() quorum.Voters
	}
	// IsLogOlder says that raft.db is outdated: it lacks entries that the node has applied, so it may lack notes too.
	IsLogOlder bool
}

// Agreement is a node's part in refusing (skipping) a command that fails because of a bug. A note is a node's durable
// record of such a refusal. A testimony is what a node tells its peers about its notes and its current failure.
//
// Notes, Stuck, Testify and WouldRefuse are safe for concurrent use. The other methods belong to the goroutine that
// applies the log.
type Agreement struct {
	config  Config
	notes   atomic.Pointer[Notes]
	pending atomic.Pointer[pending] // nil unless the node is in doubt about the current entry

	heard        []cluster.Testimony // the latest testimony of each peer
	surveyed     time.Time           // when the last survey ended
	peersApplied uint64              // the highest index that a peer had applied then; 0 unless it is still ahead
	delay        time.Duration       // from the leader appending the previous entry to its arrival here
	waited       time.Duration       // see Waited
}

// pending describes an entry that has failed here, or in which a peer has refused a command. It is immutable, so that
// other goroutines can read it.
type pending struct {
	index   uint64
	failing cluster.Refusal // the command that has failed here, if this node may help to refuse it
	isStuck bool
}

// Open returns an Agreement with the notes that are stored in the data directory. If those in raft.db differ from the
// second copy in config.Record, it rewrites both.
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

// Restored is called when the state is replaced by a snapshot at index. It replaces the notes up to index with
// refusals, which are those in the snapshot.
func (a *Agreement) Restored(index uint64, refusals []cluster.Refusal) {
	later := slices.DeleteFunc(slices.Clone(a.Notes()), func(note cluster.Refusal) bool { return note.Index <= index })
	a.notes.Store(new(slices.Concat(Notes(refusals), later)))
}

// Stuck returns the index of the current entry if the node has waited for its peers for stuckAfter, or if Await has
// failed. Otherwise it returns 0.
func (a *Agreement) Stuck() uint64 {
	if p := a.pending.Load(); p != nil && p.isStuck {
		return p.index
	}
	return 0
}

// Testify implements cluster.Testifier. It works even before the node has caught up, and while it rebuilds its state.
func (a *Agreement) Testify(context.Context) (cluster.Testimony, error) {
	state := a.config.State
	said := cluster.Testimony{Node: state.Node(), IsVoter: a.isVoter(), Applied: state.Applied()}
	if p := a.pending.Load(); p != nil {
		said.Pending, said.Failing = p.index, p.failing
	}

	// The notes are read after the applied index, so that they include every refusal up to it. A peer takes an applied
	// entry without a note as evidence that its commands were executed.
	notes := a.Notes()
	said.Notes = notes[max(0, len(notes)-cluster.MaxRefusals):]
	return said, nil
}

// Failed counts a failure of the command at position in the entry of trial. Testify reports the failure to the peers
// from now on, provided that this node may help to refuse the command (Trial.MayDecide).
func (a *Agreement) Failed(trial *quorum.Trial, position int) {
	if trial.Entry.Position != position {
		trial.Entry.Position, trial.Failures = position, 0
	}
	trial.Failures++
	a.publish(trial)
}

// Waited returns how long the node has been asking its peers about the current entry.
func (a *Agreement) Waited() time.Duration { return a.waited }

// HasPeerExecuted reports whether a peer has testified that it applied the entry of trial without a refusal.
func (a *Agreement) HasPeerExecuted(trial *quorum.Trial) bool {
	return slices.ContainsFunc(a.heard, func(peer cluster.Testimony) bool {
		_, isNoted := trial.NoteIn(peer.Notes)
		return peer.Applied >= trial.Entry.Index && !isNoted
	})
}

// Done is called when the current entry has been applied, and resets what is known about it.
func (a *Agreement) Done() {
	a.waited = 0
	a.pending.Store(nil)
}

// publish makes the progress of trial visible to Testify and Stuck.
func (a *Agreement) publish(trial *quorum.Trial) {
	p := &pending{index: trial.Entry.Index, isStuck: a.waited >= stuckAfter}
	if trial.Failures > 0 && trial.MayDecide() {
		p.failing = trial.Entry
	}
	a.pending.Store(p)
}

// Await returns the ruling on entry, whose trial is trial. If the ruling is RefuseCommand, Notes includes the refusal.
//
// Unless Notes already has a refusal for entry, Await first runs a survey if one is due (see surveyIfDue). It then
// returns ExecuteEntry immediately, unless a command of entry has failed here, or a peer has a note for entry. In those
// cases it keeps asking the peers, for about patience at most.
//
// It returns an error if ctx is done first, or if a note cannot be stored. The node is then stuck.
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

// settle asks the peers repeatedly until the entry is decided, or patience has elapsed. If a command has failed here,
// only a refusal ends the wait early, because executing the entry again would probably fail again.
func (a *Agreement) settle(ctx context.Context, trial *quorum.Trial, patience time.Duration) (quorum.Ruling, error) {
	began, before := time.Now(), a.waited
	for timeout := min(firstAskTimeout+before, maxAskTimeout); ; timeout = min(2*timeout, maxAskTimeout) {
		trial.Peers, trial.IsVoter = a.countPeers(), a.isVoter()
		a.publish(trial)
		a.ask(ctx, timeout, func() bool {
			ruling, _ := trial.Decide(a.heard)
			// Only a refusal ends the round early. Any other ruling may rest on old testimonies, from peers that have
			// stored a note since.
			return ruling == quorum.RefuseCommand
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

// countPeers returns how many other nodes the cluster has, according to the topology. Peers.All also lists nodes that
// only a single peer has reported, so one faulty peer could use it to change the size of a majority.
func (a *Agreement) countPeers() int {
	peers := a.config.Peers
	return len(quorum.Electorate(a.config.State.Node().Node, peers.All(), new(peers.Topology()))) - 1
}

func (a *Agreement) isVoter() bool {
	return slices.Contains(a.config.State.Voters(), a.config.State.Node())
}

// note stores refusal durably, and then adds it to the node's notes.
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

// store writes notes to raft.db, and a second copy to the record of failures.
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

// surveyIfDue runs a survey, which fetches the peers' notes, if this node may have missed a trial. That matters if it
// runs a fixed binary: the command that the others have refused would not fail here, so nothing else would make the
// node ask. A survey is due:
//   - at the first entry after the node has started
//   - if entry took lagThreshold longer to arrive from the leader than the previous entry
//   - if the node has caught up with where the peers were at the last survey, and that took at least lagThreshold, so
//     that they may have moved on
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
		a.ask(ctx, timeout, a.hasHeardMajority)
		if a.hasHeardMajority() {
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

// hasHeardMajority reports whether this node knows the notes of at least one member of every possible majority. It then
// knows of every refusal that a majority has stored. For a voter, that means that the voters it has not heard from are
// too few to form a majority.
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
	// A node that is not a voter is still catching up, and the voters in its state may be long gone. It counts its
	// current peers instead.
	return heard >= quorum.Majority(a.countPeers())
}

// ask collects the peers' testimonies in a.heard, until isEnough returns true or timeout has elapsed. If a peer does
// not respond, its previous testimony is kept.
func (a *Agreement) ask(ctx context.Context, timeout time.Duration, isEnough func() bool) {
	if isEnough() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	for said := range a.testimonies(ctx) {
		a.heard = slices.DeleteFunc(a.heard, func(old cluster.Testimony) bool { return old.Node.Node == said.Node.Node })
		a.heard = append(a.heard, said)
		if isEnough() {
			return
		}
	}
}

// testimonies asks all peers, and yields their testimonies as they arrive.
func (a *Agreement) testimonies(ctx context.Context) iter.Seq[cluster.Testimony] {
	question := func(ctx context.Context, id cluster.NodeID) (said cluster.Testimony) {
		if peer := a.config.Peers.Peer(id); peer != nil {
			said, _ = peer.Testify(ctx) // after an error, said.Node is zero, so the loop below drops it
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
