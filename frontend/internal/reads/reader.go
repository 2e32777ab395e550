package reads

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/judge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/metrics"
	"dems/frontend/internal/work"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// ReadQueueLimit is how many reads may wait for one node. Any more are answered without this
	// node.
	ReadQueueLimit = 8192
	// lateReads applies to reads that a majority has already decided. Such a read is still sent to a node only if it is
	// among the last lateReads reads in that node's queue. The answer merely shows whether the node is wrong, so a node
	// that is far behind is spared the work.
	lateReads = 16
	// ReadTimeout is how long a read keeps trying, after a majority has responded with different answers, before it
	// fails with errUndecided. A read may wait longer; see reading.needsRemainingVoters.
	ReadTimeout = 400 * time.Millisecond
	// retryTimeout is how long a lagging node may take to reach the version that the others have.
	retryTimeout = 250 * time.Millisecond
	// RetryLimit is how many lagging nodes may be asked again at the same time, over all reads.
	RetryLimit = 256
	// maxRounds is how many times a read asks lagging nodes again before it fails with errUndecided.
	maxRounds = 3
	// missedAfter is how long after the majority's answer one for another version counts as a missed read. Any node
	// answers for another version now and then, but one that is this late may never be compared.
	missedAfter = 50 * time.Millisecond
)

// Reader answers reads without the leader. It asks every voter, and the answer that a majority
// gives for one version of the data is the result. Such a read is linearizable: a write is
// acknowledged only when a majority has applied it, and any two majorities have a node in common.
//
// A node with a lower version is lagging and is asked again. A node with the same version and
// another answer is wrong.
type Reader struct {
	members      *members.Tracker
	workers      *work.Group
	metrics      *metrics.Set
	logger       *slog.Logger
	judge        Judge
	log          Orderer
	acknowledged *members.Acknowledged
	level        *members.LevelGate

	shared     sharedReads
	queues     members.Queues[*reading] // for the reads that are not separate; see isSeparate
	retries    chan struct{}            // semaphore for RetryLimit
	long       chan struct{}            // semaphore for maxLong
	briefLists chan struct{}            // semaphore for maxBriefLists

	cities      atomic.Pointer[dems.Cities] // see FirstCities
	undecodable condition.Condition         // limits the log lines about results that cannot be decoded
}

// Judge counts the strikes of the nodes. judge.Judge implements it, and documents the methods. None waits for a node.
type Judge interface {
	CountRight(id cluster.NodeID, incarnation uint64)
	WrongAnswer(voter cluster.Incarnation, query *cluster.Query, expected, answered cluster.Answer)
	MissedRead(voter cluster.Incarnation, read cluster.Read)
	Report(report cluster.Report)
	Linger(ctx context.Context, n *members.Node, read cluster.Read) (request context.Context, cancel func())
}

// Orderer sends a probe through the log; see AnyRead.
type Orderer interface {
	Order(ctx context.Context, command dems.Command) (members.Reply, error)
}

// NewReader returns a reader. It can ask the nodes only while group is running.
func NewReader(
	tracker *members.Tracker, level *members.LevelGate, answers Judge, log Orderer, acknowledged *members.Acknowledged,
	group *work.Group, counts *metrics.Set, logger *slog.Logger,
) *Reader {
	r := &Reader{
		members: tracker, level: level, workers: group, metrics: counts, logger: logger,
		judge: answers, log: log, acknowledged: acknowledged, retries: make(chan struct{}, RetryLimit),
		shared: sharedReads{latest: map[uint64]*sharedRead{}},
		long:   make(chan struct{}, maxLong), briefLists: make(chan struct{}, maxBriefLists),
	}
	r.queues = members.Queues[*reading]{Workers: group, Limit: ReadQueueLimit, Send: r.ask, Next: nextReadings}
	return r
}

var (
	errUndecided = errors.New("no majority gave the same answer for the same version")
	errDisputed  = dems.Errorf(dems.NoMajority,
		"The nodes that are responding returned different results for this read. Try again later.")
)

// read returns the answer that a majority gives for query. It sets all fields of reply except Result. It starts
// over if the voters change meanwhile.
func (r *Reader) read(ctx context.Context, query cluster.Query) (answer cluster.Answer, reply members.Reply, err error) {
	return r.attempt(ctx, query, nil)
}

// attempt is like read. It also calls onMiss, unless that is nil, when a majority has answered for different versions.
func (r *Reader) attempt(
	ctx context.Context, query cluster.Query, onMiss func(),
) (answer cluster.Answer, reply members.Reply, err error) {
	for {
		view, err := r.members.AwaitVoters(ctx, r.workers)
		if err != nil {
			return cluster.Answer{}, members.Reply{}, err
		}
		answer, reply, err = r.readWithView(ctx, view, query, onMiss)
		if err == errDisputed {
			r.judge.Report(cluster.Report{
				Kind: cluster.NoMajorityReport, Expected: "a majority with equal results", Answered: "different results of a read",
			})
		}
		if !errors.Is(err, errOtherVoters) {
			return answer, reply, err
		}
		query.Log = false // the nodes have already recorded the read in the city logs
	}
}

var errOtherVoters = errors.New("the voters have changed")

// readWithView is attempt with the voters of view. It returns errOtherVoters if they change, because answers of
// different configurations make no majority.
func (r *Reader) readWithView(
	ctx context.Context, view *members.View, query cluster.Query, onMiss func(),
) (cluster.Answer, members.Reply, error) {
	q := &reading{
		query: query, view: view, enough: view.Majority(), answered: wait.NewSignal(),
		answers: make(quorum.ReadTally, 0, len(view.Voters)),
	}
	defer q.decide(nil, 0)
	// A separate read bypasses the queues, and has its own request to each node.
	if isSeparate(&query) {
		q.separate, q.endSeparate = context.WithCancelCause(ctx)
		defer q.endSeparate(nil)
	}
	for _, n := range view.Voters {
		r.enqueue(n, q)
	}

	undecided := newUndecidedRead()
	defer undecided.stop()

	for latest := view; ; {
		select {
		case <-latest.Replaced:
			latest = r.members.View()
			if latest.Configuration.Index != view.Configuration.Index || !slices.Equal(latest.Voters, view.Voters) {
				return cluster.Answer{}, members.Reply{}, errOtherVoters
			}
		case <-q.answered:
			if right, reply, ok := q.tally(view); ok {
				r.accept(q, &right, reply.Sequence)
				return right, reply, nil
			}
			if q.cannotGetMajority() {
				return r.conclude(q)
			}
			if onMiss != nil && q.hasMissed() {
				onMiss()
			}
			undecided.startTimeout()
			if !r.askLaggingNodes(ctx, q, &undecided) {
				return r.conclude(q)
			}
		case <-undecided.timeout.C:
			if !q.needsRemainingVoters() || time.Since(undecided.began) > members.NodeTimeout {
				return r.conclude(q)
			}
			undecided.timeout.Reset(ReadTimeout)
		case <-ctx.Done():
			return cluster.Answer{}, members.Reply{}, r.members.Unavailable()
		case <-r.workers.Done():
			return cluster.Answer{}, members.Reply{}, &dems.Error{Code: dems.Unavailable}
		}
	}
}

// conclude ends q without waiting for more answers. It tallies them once more, because the deciding one may have just
// arrived.
func (r *Reader) conclude(q *reading) (cluster.Answer, members.Reply, error) {
	right, reply, ok := q.tally(q.view)
	if !ok {
		return cluster.Answer{}, members.Reply{}, q.failure()
	}
	r.accept(q, &right, reply.Sequence)
	return right, reply, nil
}

// accept closes q with right, the majority's answer at the log index sequence, and judges the answers that have arrived
// so far.
func (r *Reader) accept(q *reading, right *cluster.Answer, sequence uint64) {
	r.acknowledged.Raise(sequence) // no later read through this front end may see an older state
	for _, got := range q.decide(right, sequence) {
		r.compare(q, got)
	}
	if q.separate != nil {
		q.endSeparate(judge.ErrDecided)
	}
}

// undecidedRead limits how long, and how often, a read tries to get a majority from nodes whose answers differ.
type undecidedRead struct {
	began   time.Time
	timeout *time.Timer // stopped until startTimeout is called
	isTimed bool        // startTimeout has been called

	rounds      int             // how many times lagging nodes were asked again
	retries     context.Context // the context of those requests; nil before the first round
	stopRetries context.CancelFunc
}

func newUndecidedRead() undecidedRead {
	timeout := time.NewTimer(ReadTimeout)
	timeout.Stop()
	return undecidedRead{began: time.Now(), timeout: timeout}
}

// startTimeout starts the timeout, unless it is already running. It is called only once a majority has responded. If
// that took longer than ReadTimeout, the timeout is extended to the same duration, because starting over would only add
// to the load of nodes that are busy.
func (u *undecidedRead) startTimeout() {
	if !u.isTimed {
		u.isTimed = true
		u.timeout.Reset(max(ReadTimeout, time.Since(u.began)))
	}
}

func (u *undecidedRead) stop() {
	if u.retries != nil {
		u.stopRetries()
	}
	u.timeout.Stop()
}

// askLaggingNodes sends q again to the nodes that have answered it for an older version. It reports false if that has
// been tried too often: the data then changes faster than the nodes can agree on it.
func (r *Reader) askLaggingNodes(ctx context.Context, q *reading, undecided *undecidedRead) bool {
	lagging := q.lagging(q.view)
	if len(lagging) == 0 { // the outstanding answers may still decide it
		return true
	}

	undecided.rounds++
	if undecided.rounds > maxRounds {
		return false
	}
	if undecided.retries == nil {
		undecided.retries, undecided.stopRetries = r.workers.Bind(ctx)
	}
	r.metrics.Rounds.Inc()
	r.retryLagging(undecided.retries, q.view, lagging, q)
	return true
}

// compare judges got, a node's answer to q. q must have the majority's answer.
func (r *Reader) compare(q *reading, got quorum.ReadAnswer) {
	voter := got.Voter
	got.Result = shortened(got.Result)
	switch {
	case !r.members.View().Incarnations.Counts(voter.Node, voter.Number): // it has been replaced meanwhile
	case got.Contradicts(q.query.Kind, q.right, q.sequence):
		if q.markWrong(voter.Node) {
			r.judge.WrongAnswer(voter, &q.query, *q.right, got.Answer)
		}
	case got.Version == q.right.Version:
		r.judge.CountRight(voter.Node, voter.Number)
	case time.Since(q.decidedAt) >= missedAfter:
		r.judge.MissedRead(voter, cluster.Read{Kind: cluster.QueryRead, Query: q.query})
	default: // the node has answered for another moment, which proves nothing
	}
}

// enqueue adds q to the queue for n, from which it is sent together with other reads. If q is a separate read, it gets
// a request of its own instead.
func (r *Reader) enqueue(n *members.Node, q *reading) {
	if q.separate != nil {
		r.workers.Start(func(context.Context) {
			ctx, cancel := r.judge.Linger(q.separate, n, cluster.Read{Kind: cluster.QueryRead, Query: q.query})
			defer cancel()
			r.ask(ctx, n, []*reading{q})
		})
	} else if !r.queues.Add(n, q) {
		r.metrics.QueueFull.Inc()
	}
}

// ask asks n for the answers to readings, in one request if possible. After a failure, the reads that are still
// undecided are queued again.
func (r *Reader) ask(ctx context.Context, n *members.Node, readings []*reading) {
	batch := cluster.QueryBatch{MinIndex: r.acknowledged.Load(), Queries: make([]cluster.Query, len(readings))}
	for i, q := range readings {
		batch.Queries[i] = q.query
		// The node must also have applied the last membership change. Before that change, a majority of the previous
		// voters may have acknowledged writes that this node does not have yet.
		batch.MinIndex = max(batch.MinIndex, q.view.Configuration.Topology.Index)
	}
	sent := time.Now()
	request, cancel := context.WithTimeout(ctx, members.NodeTimeout)
	defer cancel()
	reply, err := n.Replica.Query(request, batch)
	if err == nil && r.receive(n, &reply, readings) {
		return
	}
	if err != nil && judge.HasTimedOut(n, sent) {
		r.countMissed(n, readings)
	}
	if ctx.Err() != nil {
		return
	}
	r.logger.Debug("query failed", "node", n.Address, "error", err)
	if cluster.KindOf(err) == cluster.BadRequest && len(readings) > 1 { // together, the answers may be too large
		half := len(readings) / 2
		r.ask(ctx, n, readings[:half])
		r.ask(ctx, n, readings[half:])
		return
	}
	r.members.Refresh()
	if !wait.For(ctx, 5*members.RetryPause) {
		return
	}
	for _, q := range readings {
		if q.isWorthAsking(false) {
			r.enqueue(n, q)
		}
	}
}

// countMissed tells the judge about those of readings that a majority has answered without n. Otherwise, a node that is
// always too late would never be checked.
func (r *Reader) countMissed(n *members.Node, readings []*reading) {
	for _, q := range readings {
		if q.hasMajority() {
			r.judge.MissedRead(n.Incarnation(), cluster.Read{Kind: cluster.QueryRead, Query: q.query})
		}
	}
}

// receive adds the answers in reply, which came from n, to readings. It reports false if the number of answers is
// wrong, or if they do not count because n is not a current voter.
func (r *Reader) receive(n *members.Node, reply *cluster.QueryReply, readings []*reading) bool {
	if len(reply.Answers) != len(readings) || !r.members.View().Counts(n, reply.Node, reply.Incarnation) {
		return false
	}
	voter := cluster.Incarnation{Node: reply.Node, Number: reply.Incarnation}
	for i, q := range readings {
		if quorum.Outdates(reply.Topology, q.view.Configuration.Index) ||
			!q.view.Counts(n, reply.Node, reply.Incarnation) {
			r.members.Refresh() // the read begins again under the next view
			continue
		}
		got := quorum.ReadAnswer{Answer: reply.Answers[i], Voter: voter, Applied: reply.Applied}
		if isLate := q.add(got); isLate {
			r.compare(q, got)
		}
	}
	return true
}

// Retrying returns how many lagging nodes are being asked again.
func (r *Reader) Retrying() int { return len(r.retries) }

// retryLagging sends q again to each of the lagging nodes, which first waits for the version that it lacks. Each
// request has only this one read, because a wrong node may have claimed a version that will never exist, and other
// reads must not wait for it.
func (r *Reader) retryLagging(ctx context.Context, v *members.View, lagging []quorum.ReadRetry, q *reading) {
	for _, again := range lagging {
		n := v.Find(again.Node)
		query := q.query
		query.Log = false // the node has already recorded the read in the city logs
		if query.Kind == cluster.BrowseQuery {
			// Browsing reads a picture of the events. This helps the node to choose the same picture as the others.
			query.From = again.Version
		}
		timeout := retryTimeout
		if !query.Brief {
			timeout = members.NodeTimeout
		}
		r.workers.StartLimited(r.retries, func(context.Context) {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			batch := cluster.QueryBatch{MinIndex: again.Version, Queries: []cluster.Query{query}}
			reply, err := n.Replica.Query(ctx, batch)
			if err == nil {
				r.receive(n, &reply, []*reading{q})
			}
		})
	}
}
