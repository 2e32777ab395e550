package repair

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/node/internal/clock"
	"dems/quorum"
)

// Peer is a node as replica managers call it.
type Peer interface {
	Status(ctx context.Context) (cluster.NodeStatus, error)
	StateAt(ctx context.Context, index uint64) (cluster.Digest, error)
	Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error
	Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error)
}

// Node is a replica manager's own node.
type Node interface {
	Peer
	Roster() quorum.Roster
	LastHealth(node cluster.Incarnation) cluster.Incident // the last suspicion or recovery of a node
	Applied() uint64                                      // index of the last applied entry
	IsReady() bool                                        // reports whether it has caught up with what it knew
	IsVoter() bool
	Leader() cluster.NodeID // "" where none is known
	IsLeader() bool
	Term() uint64
	// Change does a step that changes the configuration. It fails if the configuration is no longer
	// the one with that index.
	Change(ctx context.Context, step *quorum.Step, configuration uint64) error
	HandOver(ctx context.Context, to cluster.NodeID) error
	// ForceElection has the node campaign against a leader that does not hand over.
	ForceElection(ctx context.Context, instead cluster.Suspicion)
	// CheckBackup returns an error if a majority comes from another backup than the node.
	CheckBackup(statuses map[cluster.NodeID]cluster.NodeStatus) error
	// Stop ends the node for good.
	Stop(reason error)
}

// Config says which node a manager works for.
type Config struct {
	ID          cluster.NodeID
	Incarnation uint64
	Node        Node
	Peers       map[cluster.NodeID]Peer // every other node
	Directory   cluster.Directory       // replaces Peers, unless it is nil
	Logger      *slog.Logger
	Work        context.Context   // ends when the node is to stop
	Now         func() time.Time  // the node's clock
	Clock       *clock.Clock      // is corrected by the manager; nil: one of its own, from Now
	Failpoint   func(step string) // is called at each of Steps; nil: nothing
	OwnLog      OwnLog            // nil: deleted Raft logs are not looked for
}

// Manager is a node's replica manager. It has many methods because the steps from a finding to a
// healthy member all ask the same peers. Its methods are safe for concurrent use.
type Manager struct {
	config         *Config
	logger         *slog.Logger
	replacementDue wait.Signal // for replace: the members' statuses or the configuration may have changed
	removalDue     wait.Signal // the same for awaitRemoval
	verdictDue     wait.Signal
	notes          chan note
	lastStatuses   lastStatuses
	deletions      deletions
	wrongResults   condition.Set[cluster.Incarnation] // that front ends report
	verdicts       condition.Set[verdictSubject]      // a verdict is repeated until it has an effect
	steps          condition.Set[string]              // of replacements; one that fails is repeated in every round

	mu       sync.Mutex
	suspects *quorum.Suspects
	noted    map[string]time.Time // when incidents were noted last, by the key of their note
}

// New returns a replica manager.
func New(config Config) *Manager {
	if config.Clock == nil {
		config.Clock = clock.New(clock.Config{Self: config.ID, Own: config.Now, Logger: config.Logger})
	}
	return &Manager{
		config: &config, logger: config.Logger, notes: make(chan note, maxNotes),
		replacementDue: wait.NewSignal(), removalDue: wait.NewSignal(), verdictDue: wait.NewSignal(),
		suspects: quorum.NewSuspects(), noted: make(map[string]time.Time),
		lastStatuses: lastStatuses{statuses: map[cluster.NodeID]cluster.NodeStatus{}, missed: map[cluster.NodeID]int{}},
	}
}

// Start starts the manager's goroutines in a group.
func (m *Manager) Start(group *sync.WaitGroup) {
	work := m.config.Work
	group.Go(func() { m.peers().Follow(work, m.watchVotes) })
	group.Go(func() { m.watchVotes(work, m.config.ID) })
	group.Go(func() { m.judge(work) })
	group.Go(func() { m.replace(work) })
	group.Go(func() { m.recordIncidents(work) })
	group.Go(func() { m.watchHealth(work) })
	group.Go(func() { m.watchDeletions(work) })
	group.Go(func() { m.awaitRemoval(work) })
}

// MembersChanged says that the members' statuses or the configuration may have changed.
func (m *Manager) MembersChanged() {
	m.replacementDue.Set()
	m.removalDue.Set()
	m.verdictDue.Set()
}

// view asks the peers for their status, and returns the view for quorum.Plan.
func (m *Manager) view(ctx context.Context, r *quorum.Roster) *quorum.View {
	statuses := m.statuses(ctx)
	own, _ := m.config.Node.Status(ctx) // a leader without a status orders nothing
	deleted, unverified := m.deleted(ctx, statuses)
	m.mu.Lock()
	defer m.mu.Unlock()
	return &quorum.View{
		Roster: *r, Self: m.config.ID, Own: own, Statuses: statuses, Contradicted: m.suspects.Contradicted(),
		Deleted: deleted, Unverified: unverified,
	}
}

// View returns the cluster as this node finds it now.
func (m *Manager) View(ctx context.Context) *quorum.View {
	roster := m.config.Node.Roster()
	return m.view(ctx, &roster)
}

// Successor returns the node that leads next when this one hands over, "" if no node can keep the
// lead.
func (m *Manager) Successor(ctx context.Context) cluster.NodeID {
	return m.View(ctx).Successor()
}

// Now returns the time as entries carry it: that of a majority.
func (m *Manager) Now() time.Time { return m.config.Clock.Now() }

// ClockDoubt returns by how much the time may be later than Now, because no majority of the clocks agrees.
func (m *Manager) ClockDoubt() time.Duration { return m.config.Clock.Doubt() }

// failpoint tells tests of a step.
func (m *Manager) failpoint(step string) {
	if m.config.Failpoint != nil {
		m.config.Failpoint(step)
	}
}
