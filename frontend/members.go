package frontend

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/replica"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// pollInterval is how often a node is asked for its status while all is well.
	pollInterval = time.Second
	// pollTimeout bounds one question for a node's status.
	pollTimeout = 500 * time.Millisecond
	// pollPause is the least time between two polls of a node. It is short because the first write
	// after the leader's death waits for a poll.
	pollPause = 5 * time.Millisecond
	// pollBurst is how long nodes are polled without a longer pause after the leader has failed.
	pollBurst = 250 * time.Millisecond
	// refreshInterval is how often nodes are polled while a request waits for a leader or the
	// voters.
	refreshInterval = 50 * time.Millisecond
)

// members polls the nodes and derives a view of the cluster: its nodes, the voters and the leader.
// No single node can falsify it. Only a majority of the voters can name other voters, and a wrong
// leader costs time, never a wrong answer.
type members struct {
	dial      func(address string) cluster.Replica
	logger    *slog.Logger
	metrics   *coreMetrics
	judge     *judge
	pollers   *workers // one goroutine per node
	current   atomic.Pointer[view]
	polled    wait.Signal               // a poll has ended
	burstEnds atomic.Pointer[time.Time] // see pollBurst; nil: no burst

	mu        sync.Mutex              // held while current is replaced
	convicted map[cluster.NodeID]bool // as a majority last reported it
	progress  quorum.Progress
	lostTouch time.Time // since when no majority confirms the members; zero while one does
	warned    bool      // the log has said so since then
}

func newMembers(config *Config, metrics *coreMetrics, judge *judge) *members {
	m := &members{
		dial: config.Dial, logger: config.Logger, metrics: metrics, judge: judge,
		pollers: newWorkers(), polled: wait.NewSignal(), convicted: map[cluster.NodeID]bool{},
	}
	first := &view{replaced: make(chan struct{})}
	for _, address := range config.Nodes {
		first.nodes = append(first.nodes, m.newNode(address))
	}
	m.current.Store(first)
	return m
}

func (m *members) newNode(address string) *node {
	return &node{address: address, replica: replica.Complete(m.dial(address)), pollNow: wait.NewSignal()}
}

// start polls every node until stop.
func (m *members) start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pollers.open()
	for _, n := range m.view().nodes {
		m.startPolling(n)
	}
}

// stop stops polling and closes the connections.
func (m *members) stop() {
	m.pollers.stop()
	for _, n := range m.view().nodes {
		m.drop(n)
	}
}

func (m *members) startPolling(n *node) {
	m.pollers.start(func(ctx context.Context) {
		for {
			status, err := askStatus(ctx, n)
			if ctx.Err() != nil || n.dropped.Load() {
				return
			}
			m.update(n, status, err)
			m.polled.Set()
			if !wait.For(ctx, pollPause) {
				return
			}
			if end := m.burstEnds.Load(); end != nil && time.Now().Before(*end) {
				continue
			}
			if !n.pollNow.Wait(ctx, pollInterval) {
				return
			}
		}
	})
}

func askStatus(ctx context.Context, n *node) (cluster.NodeStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	return n.replica.Status(ctx)
}

// refresh has every node polled soon. It does not wait for the answers.
func (m *members) refresh() {
	for _, n := range m.view().nodes {
		n.pollNow.Set()
	}
}

// burst has every node polled often until another leader is known, but for at most pollBurst.
func (m *members) burst() {
	end := time.Now().Add(pollBurst)
	m.burstEnds.Store(&end)
	m.refresh()
}

// view returns the current view.
func (m *members) view() *view { return m.current.Load() }

// await returns the first view that meets a condition, which may be the current one. It reports
// false if ctx ends first.
func (m *members) await(ctx context.Context, condition func(v *view) bool) (*view, bool) {
	for ctx.Err() == nil {
		v := m.view()
		if condition(v) {
			return v, true
		}
		m.refresh()
		v.awaitChange(ctx)
	}
	return nil, false
}

// update records the outcome of a poll.
func (m *members) update(n *node, status cluster.NodeStatus, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil && n.id.Load() == nil {
		n.id.Store(&status.ID)
	}
	n.usurper = ""
	if err == nil {
		err = m.checkAnswererLocked(n, &status)
	}
	if (err == nil) != n.peer().Answers {
		m.logger.Info("node reachability changed", "node", n.address, "reachable", err == nil, "error", err)
	}
	n.learn(func(peer *quorum.Peer) {
		if peer.Polled, peer.Answers = true, err == nil; err == nil {
			peer.Status = status
		}
	})
	m.reconsiderLocked()
}

// assess returns the health of each of the peers.
func (m *members) assess(v *view, peers []quorum.Peer, reports map[cluster.NodeID]cluster.Health) []quorum.Assessment {
	m.mu.Lock()
	defer m.mu.Unlock()
	return quorum.Assess(&v.configuration, peers, &m.progress, reports, time.Now())
}

// fail records that a node did not do a leader's work.
func (m *members) fail(n *node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n.learn(func(peer *quorum.Peer) { peer.Failed, peer.Proven = time.Now(), false })
	m.reconsiderLocked()
}

// reconsiderLocked derives a new view from what the nodes have reported.
func (m *members) reconsiderLocked() {
	current := m.view()
	next := new(*current)
	next.replaced = make(chan struct{})
	if newer, found := next.configuration.Newer(next.peers()); found {
		next.configuration, next.incarnations = newer, quorum.VotersOf(newer.Members)
		next.cities, _ = dems.ParseCities(newer.Topology.Cities) // none at level 1
		m.logger.Info("configuration", "index", newer.Index, "voters", len(next.incarnations))
		for _, member := range newer.Members {
			m.metrics.begin(member.ID)
		}
	}
	m.followUsurpersLocked(next)
	m.arrangeLocked(next, current)
	next.voters = m.votersLocked(next)
	peers := next.peers()
	leader, term := next.configuration.Leader(peers, time.Now())
	next.leader, next.term, next.short = next.find(leader), term, next.configuration.Short(peers)
	m.noteLapsesLocked(next, peers)
	m.noteTouchLocked(next)
	m.progress.Observe(&next.configuration, peers, time.Now())
	if next.leader == current.leader && next.term == current.term && next.short == current.short &&
		next.configuration.Index == current.configuration.Index && slices.Equal(next.nodes, current.nodes) &&
		slices.Equal(next.voters, current.voters) &&
		len(next.configuration.Members) == len(current.configuration.Members) {
		return
	}
	if next.leader != current.leader && next.leader != nil {
		m.burstEnds.Store(nil)
		m.logger.Info("leader changed", "leader", next.leader.name(), "term", next.term)
	}
	m.current.Store(next)
	close(current.replaced)
}

// noteLapsesLocked clears the strikes of every voter whose conviction has lapsed.
func (m *members) noteLapsesLocked(v *view, peers []quorum.Peer) {
	for _, n := range v.voters {
		condition := v.configuration.Condition(peers, n.name())
		if m.convicted[n.name()] && condition == cluster.Correct {
			m.judge.rightInTurn(n.name(), n.peer().Status.Incarnation)
		}
		m.convicted[n.name()] = condition == cluster.Convicted
	}
}

// votersLocked returns the voters that the configuration of a new view names. It adds members that
// are not known yet to the view and starts to poll them.
func (m *members) votersLocked(next *view) (voters []*node) {
	for _, member := range next.configuration.Members {
		n := next.find(member.ID)
		if n == nil {
			n = m.contactLocked(next, cluster.Site{Node: member.ID, Address: member.Address})
			n.id.Store(&member.ID)
		}
		if member.Suffrage == cluster.Voter {
			voters = append(voters, n)
		}
	}
	return voters
}
