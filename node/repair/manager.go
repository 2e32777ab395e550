package repair

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/node/internal/clock"
	"dems/quorum"
)

// Peer has the calls that the manager makes to any node, including its own.
type Peer interface {
	cluster.Auditor
	cluster.HealthReporter
	cluster.Testifier
	Status(ctx context.Context) (cluster.NodeStatus, error)
	StateAt(ctx context.Context, index uint64) (cluster.Digest, error)
	Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error
	Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error)
}

// Node is the node that the manager belongs to.
type Node interface {
	Peer
	Roster() quorum.Roster                                // the members, and which are convicted or being replaced
	LastHealth(node cluster.Incarnation) cluster.Incident // the last record that node stopped or resumed responding
	Applied() uint64                                      // index of the last applied entry
	IsReady() bool                                        // reports whether it has caught up since its start
	IsVoter() bool
	Leader() cluster.NodeID // "" if no leader is known
	IsLeader() bool
	Term() uint64
	// Change carries out step, which changes the Raft configuration. It fails if configuration is no longer the index
	// of the current configuration.
	Change(ctx context.Context, step *quorum.Step, configuration uint64) error
	// HandOver transfers leadership to the node to.
	HandOver(ctx context.Context, to cluster.NodeID) error
	// ForceElection makes the node campaign against a leader that has failed to transfer leadership. The parameter
	// instead identifies that leader and its term.
	ForceElection(ctx context.Context, instead cluster.Suspicion)
	// CheckBackup returns an error if statuses show that a majority was restored from a different backup than this
	// node, and therefore belongs to another cluster.
	CheckBackup(statuses map[cluster.NodeID]cluster.NodeStatus) error
	// Compact takes a Raft snapshot, and discards the log up to it.
	Compact() error
	// Stop shuts the node down, and makes its Run return reason.
	Stop(reason error)
}

// Config specifies the node that a manager works for.
type Config struct {
	ID          cluster.NodeID
	Incarnation uint64
	Node        Node
	Peers       map[cluster.NodeID]Peer // every other node; used only if Directory is nil
	Directory   cluster.Directory       // the current peers
	Logger      *slog.Logger
	Work        context.Context   // ends when the node shuts down
	Now         func() time.Time  // the node's own clock; used only if Clock is nil
	Clock       *clock.Clock      // the manager corrects it with the peers' times; if nil, New creates one
	Failpoint   func(step string) // is called at each of Steps; may be nil
	OwnLog      OwnLog            // if nil, the manager doesn't check for deleted Raft logs

	// ProposeToLeader sends a verdict of this node to another node that leads, and makes sure that it is recorded. If it
	// is nil, the manager calls that node itself.
	ProposeToLeader func(ctx context.Context, entry []byte) error

	IsDeposed func(id cluster.NodeID) bool // such a node is the last choice as a successor; may be nil

	// ToleratesPauses is set if the election timeout is longer than the default.
	ToleratesPauses bool
}

// Manager is a node's replica manager, the component that deals with faulty nodes. Detecting, convicting and replacing
// a node are in one type because they all query the same peers. Its methods are safe for concurrent use.
type Manager struct {
	config         *Config
	logger         *slog.Logger
	replacementDue wait.Signal // wakes replace when the members' statuses or the configuration may have changed
	removalDue     wait.Signal // wakes awaitRemoval in the same cases
	verdictDue     wait.Signal // wakes judge
	notes          chan note   // the queue of recordIncidents
	lastStatuses   lastStatuses
	deletions      deletions
	cannotJoin     atomic.Pointer[cluster.Problem] // see CannotJoin
	// These keep repeated events from flooding the node's log.
	wrongResults condition.Set[cluster.Incarnation]
	verdicts     condition.Set[verdictSubject] // a verdict is repeated until it has an effect
	steps        condition.Set[string]         // a failing step of a replacement is repeated in every round

	mu       sync.Mutex
	suspects *quorum.Suspects     // the recent votes of all nodes, and the accusations against them
	noted    map[string]time.Time // when an incident with each key was last queued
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

// Start starts the manager's goroutines, and adds them to group.
func (m *Manager) Start(group *sync.WaitGroup) {
	work := m.config.Work
	group.Go(func() { m.peers().Follow(work, m.watchVotes) })
	group.Go(func() { m.watchVotes(work, m.config.ID) })
	group.Go(func() { m.judge(work) })
	group.Go(func() { m.replace(work) })
	group.Go(func() { m.recordIncidents(work) })
	group.Go(func() { m.watchHealth(work) })
	group.Go(func() { m.replaceBroken(work) })
	group.Go(func() { m.watchDeletions(work) })
	group.Go(func() { m.awaitRemoval(work) })
}

// MembersChanged tells the manager that the members' statuses or the configuration may have changed.
func (m *Manager) MembersChanged() {
	m.replacementDue.Set()
	m.removalDue.Set()
	m.verdictDue.Set()
}

// view asks the peers for their status, and combines the responses with r into the input of quorum.Plan.
func (m *Manager) view(ctx context.Context, r *quorum.Roster) *quorum.View {
	statuses := m.statuses(ctx)
	own, _ := m.config.Node.Status(ctx) // after an error, own is the zero status, as for a peer that doesn't respond
	deleted, unverified := m.deleted(ctx, statuses)
	deposed := map[cluster.NodeID]bool{}
	for id := range statuses {
		deposed[id] = m.config.IsDeposed != nil && m.config.IsDeposed(id)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return &quorum.View{
		Roster: *r, Self: m.config.ID, Own: own, Statuses: statuses, Contradicted: m.suspects.Contradicted(),
		Deleted: deleted, Unverified: unverified, Deposed: deposed,
	}
}

// View asks the peers for their status, and returns this node's current view of the cluster.
func (m *Manager) View(ctx context.Context) *quorum.View {
	roster := m.config.Node.Roster()
	return m.view(ctx, &roster)
}

// Successor returns the node to which this one would transfer leadership, or "" if no other node is fit to lead.
func (m *Manager) Successor(ctx context.Context) cluster.NodeID {
	return m.View(ctx).Successor()
}

// Now returns the time to put into log entries: this node's clock, corrected to agree with a majority of the nodes.
func (m *Manager) Now() time.Time { return m.config.Clock.Now() }

// ClockDoubt returns how much later than Now the true time may be, if no majority of the clocks agrees.
func (m *Manager) ClockDoubt() time.Duration { return m.config.Clock.Doubt() }

// failpoint calls Config.Failpoint, with which tests pause or crash the node at step.
func (m *Manager) failpoint(step string) {
	if m.config.Failpoint != nil {
		m.config.Failpoint(step)
	}
}
