package members

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/metrics"
	"dems/frontend/internal/work"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// PollInterval is how often a node is asked for its status while all is well.
	PollInterval = time.Second
	// PollTimeout limits one request for a node's status.
	PollTimeout = 500 * time.Millisecond
	// PollPause is the least time between two polls of a node. It is short because the first write
	// after the leader's death waits for a poll.
	PollPause = 5 * time.Millisecond
	// pollBurst is how long the nodes are polled every PollPause after a sign that the leader has failed; see Burst.
	pollBurst = 250 * time.Millisecond
	// RefreshInterval is how often nodes are polled while a request waits for a leader or the
	// voters.
	RefreshInterval = 50 * time.Millisecond
)

// Tracker polls the nodes and derives a View of the cluster: its nodes, the voters and the leader.
//
// A single wrong node cannot mislead it in a way that affects results. The voters change only if a majority reports the
// change. The choice of the leader can be wrong, but that only delays requests.
type Tracker struct {
	dial      func(address string) Client
	logger    *slog.Logger
	metrics   *metrics.Set
	lapsed    func(id cluster.NodeID, incarnation uint64) // see NewTracker
	pollers   *work.Group                                 // one goroutine per node
	current   atomic.Pointer[View]
	polled    wait.Signal               // set after each poll
	burstEnds atomic.Pointer[time.Time] // see pollBurst; nil: no burst

	mu        sync.Mutex              // held while a new view is derived and published
	convicted map[cluster.NodeID]bool // whether each voter is convicted, according to a majority
	progress  quorum.Progress         // how the nodes have advanced from poll to poll, for Assess
	log       clusterLog
}

// NewTracker returns a tracker that begins with the nodes at addresses. It calls lapsed, with its lock held, when the
// conviction of a voter has lapsed: the node agrees with the majority again, and was not replaced.
func NewTracker(
	addresses []string, dial func(address string) Client, lapsed func(id cluster.NodeID, incarnation uint64),
	metrics *metrics.Set, logger *slog.Logger,
) *Tracker {
	m := &Tracker{
		dial: dial, logger: logger, metrics: metrics, lapsed: lapsed,
		pollers: work.NewGroup(), polled: wait.NewSignal(), convicted: map[cluster.NodeID]bool{},
		log: clusterLog{
			unknown: condition.Condition{Grace: startGrace}, majority: condition.Condition{Grace: silenceGrace},
			replaced: map[cluster.NodeID]uint64{},
		},
	}
	first := &View{Replaced: make(chan struct{})}
	for _, address := range addresses {
		first.Nodes = append(first.Nodes, NewNode(address, dial(address)))
	}
	m.current.Store(first)
	return m
}

// Start begins to poll every node. Polling continues until Stop.
func (m *Tracker) Start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pollers.Open()
	for _, n := range m.View().Nodes {
		m.startPolling(n, 0)
	}
}

// Stop stops polling and closes the connections.
func (m *Tracker) Stop() {
	m.pollers.Stop()
	for _, n := range m.View().Nodes {
		m.drop(n)
	}
}

// startPolling polls n until it is dropped. The first poll follows after pause.
func (m *Tracker) startPolling(n *Node, pause time.Duration) {
	m.pollers.Start(func(ctx context.Context) {
		if pause > 0 && !wait.For(ctx, pause) {
			return
		}
		for {
			status, err := AskStatus(ctx, n)
			if ctx.Err() != nil || n.dropped.Load() {
				return
			}
			m.Update(n, status, err)
			m.polled.Set()
			if !wait.For(ctx, PollPause) {
				return
			}
			if end := m.burstEnds.Load(); end != nil && time.Now().Before(*end) {
				continue
			}
			if !n.pollNow.Wait(ctx, PollInterval) {
				return
			}
		}
	})
}

// Refresh triggers an early poll of every node. It does not wait for the responses.
func (m *Tracker) Refresh() {
	for _, n := range m.View().Nodes {
		n.pollNow.Set()
	}
}

// Burst polls every node continuously until another leader is known, but for at most pollBurst. Callers use it when the
// leader may have failed. It does not wait.
func (m *Tracker) Burst() {
	end := time.Now().Add(pollBurst)
	m.burstEnds.Store(&end)
	m.Refresh()
}

// View returns the current view.
func (m *Tracker) View() *View { return m.current.Load() }

// Await returns the first view that satisfies condition, which may be the current one. It triggers polls while it
// waits. It reports false if ctx is done first.
func (m *Tracker) Await(ctx context.Context, condition func(v *View) bool) (*View, bool) {
	for ctx.Err() == nil {
		v := m.View()
		if condition(v) {
			return v, true
		}
		m.Refresh()
		v.AwaitChange(ctx)
	}
	return nil, false
}

// AwaitVoters returns the current view as soon as the voters are known. It fails if ctx is done or w stops first,
// or if the nodes are too old.
func (m *Tracker) AwaitVoters(ctx context.Context, w *work.Group) (*View, error) {
	if view := m.View(); view.HasVoters() {
		return view, nil
	}
	ctx, cancel := w.Bind(ctx)
	defer cancel()
	view, ok := m.Await(ctx, func(v *View) bool { return v.HasVoters() || v.IsTooOld() })
	if !ok || !view.HasVoters() {
		return nil, m.Unavailable()
	}
	return view, nil
}

// AwaitPoll waits until the next poll of any node has finished, for at most PollInterval. Only one goroutine may call
// it.
func (m *Tracker) AwaitPoll(ctx context.Context) { m.polled.Wait(ctx, PollInterval) }

// Update records the outcome of a status request to n, which is either status or err, and updates the view.
func (m *Tracker) Update(n *Node, status cluster.NodeStatus, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil && n.id.Load() == nil {
		n.id.Store(&status.ID)
	}
	n.answeredBy = ""
	if err == nil {
		err = m.checkResponderLocked(n, &status)
	}
	n.isTooOld.Store(errors.Is(err, cluster.ErrTooOld))
	m.logPollLocked(n, err)
	n.Learn(func(peer *quorum.Peer) {
		if peer.Answers && err != nil {
			n.lostAt = time.Now()
		}
		peer.Polled = true
		peer.Answers = err == nil
		if err == nil {
			peer.Status = status
		}
	})
	m.updateViewLocked()
}

// Assess returns the health of each of peers, the nodes of v. reports has their health reports; see quorum.Assess.
func (m *Tracker) Assess(v *View, peers []quorum.Peer, reports map[cluster.NodeID]cluster.Health) []quorum.Assessment {
	m.mu.Lock()
	defer m.mu.Unlock()
	return quorum.Assess(&v.Configuration, peers, &m.progress, reports, time.Now())
}

// Fail records that n, which was taken for the leader, did not carry out a request. Unless a majority reports n as the
// leader, other candidates are preferred for a while; see quorum.Configuration.Leader.
func (m *Tracker) Fail(n *Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n.Learn(func(peer *quorum.Peer) { peer.Failed, peer.Proven = time.Now(), false })
	m.updateViewLocked()
}

// updateViewLocked derives a view from what the nodes have reported, and publishes it if it differs from the current
// one.
func (m *Tracker) updateViewLocked() {
	current := m.View()
	next := new(*current)
	next.Replaced = make(chan struct{})
	if newer, found := next.Configuration.Newer(next.Peers()); found {
		next.Configuration, next.Incarnations = newer, quorum.VotersOf(newer.Members)
		next.Cities, _ = dems.ParseCities(newer.Topology.Cities) // none without a topology
		m.logMembers(&current.Configuration, &newer)
		for _, member := range newer.Members {
			m.metrics.InitNode(member.ID)
		}
	}
	m.followReassignedAddressesLocked(next)
	m.updateNodesLocked(next, current)
	next.Voters = m.votersLocked(next)
	peers := next.Peers()
	leader, term := next.Configuration.Leader(peers, time.Now())
	next.Leader = next.Find(leader)
	next.Term = term
	if next.Leader != current.Leader || next.Term != current.Term {
		next.LeaderChanges++
	}
	next.Short = next.Configuration.Short(peers)
	m.noteLapsesLocked(next, peers)
	m.logViewLocked(next)
	m.progress.Observe(&next.Configuration, peers, time.Now())
	if next.isSameAs(current) {
		return
	}
	if next.Leader != current.Leader && next.Leader != nil {
		m.burstEnds.Store(nil)
		m.logger.Info("a leader is known", "leader", next.Leader.Name(), "term", next.Term)
	}
	m.current.Store(next)
	close(current.Replaced)
}

// isSameAs reports whether v has nothing new compared with other, so that it need not be published.
func (v *View) isSameAs(other *View) bool {
	hasSameLeader := v.Leader == other.Leader && v.Term == other.Term
	hasSameNodes := slices.Equal(v.Nodes, other.Nodes) && slices.Equal(v.Voters, other.Voters)
	// The index alone is not enough, because the first configuration is accepted whatever its index is.
	hasSameConfiguration := v.Configuration.Index == other.Configuration.Index &&
		len(v.Configuration.Members) == len(other.Configuration.Members)
	return hasSameLeader && hasSameNodes && hasSameConfiguration && v.Short == other.Short
}

// noteLapsesLocked calls m.lapsed for every voter that was convicted at the last call, and is now correct.
func (m *Tracker) noteLapsesLocked(v *View, peers []quorum.Peer) {
	for _, n := range v.Voters {
		condition := v.Configuration.Condition(peers, n.Name())
		if m.convicted[n.Name()] && condition == cluster.Correct {
			m.lapsed(n.Name(), n.Peer().Status.Incarnation)
		}
		m.convicted[n.Name()] = condition == cluster.Convicted
	}
}

// votersLocked returns the voters in the configuration of next, a view that is not published yet. If next lacks a Node
// for any member, it adds one and starts to poll it.
func (m *Tracker) votersLocked(next *View) (voters []*Node) {
	for _, member := range next.Configuration.Members {
		n := next.Find(member.ID)
		if n == nil {
			n = m.findOrAddLocked(next, cluster.Site{Node: member.ID, Address: member.Address})
			n.id.Store(&member.ID)
		}
		if member.Suffrage == cluster.Voter {
			voters = append(voters, n)
		}
	}
	return voters
}

// ForgetConfiguration is called after a rollback has removed the configuration at index from the log. If the view still
// has that configuration, it resets the index to 0. The configuration that a majority reports is then accepted,
// although it is older.
func (m *Tracker) ForgetConfiguration(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	current := m.View()
	if current.Configuration.Index != index {
		return
	}
	m.logger.Warn("the cluster was rolled back to before its last membership change, so this front end is relearning the members",
		"index", index)

	next := new(*current)
	next.Replaced = make(chan struct{})
	next.Configuration.Index, next.Configuration.Topology.Index = 0, 0
	m.current.Store(next)
	close(current.Replaced)
	m.updateViewLocked()
}
