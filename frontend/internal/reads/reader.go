package reads

import (
	"bytes"
	"context"
	"errors"
	"fmt"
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
	// lateReads is how many reads may wait for a node while it is still asked for reads that are
	// decided. Its answers to those only show whether it is wrong. A node that is further behind is
	// spared them.
	lateReads = 16
	// ReadTimeout is how long a read waits for a majority before it ends with errUndecided.
	ReadTimeout = 400 * time.Millisecond
	// retryTimeout is how long a lagging node may take to reach the version that the others have.
	retryTimeout = 250 * time.Millisecond
	// RetryLimit is how many lagging nodes may be asked again at the same time, over all reads.
	RetryLimit = 256
	// maxRounds is how often a read asks lagging nodes again before it ends with errUndecided.
	maxRounds = 3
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

	shared     sharedReads
	queues     members.Queues[*reading] // for the reads that are not separate
	retries    chan struct{}            // slots for RetryLimit
	long       chan struct{}            // slots for maxLong
	briefLists chan struct{}            // slots for maxBriefLists

	cities      atomic.Pointer[dems.Cities] // nil: not known yet
	undecodable condition.Condition
}

// Judge keeps the strikes of the nodes. No method waits for a node.
type Judge interface {
	RightInTurn(id cluster.NodeID, incarnation uint64)
	WrongRead(recheck judge.Recheck, voter cluster.Incarnation, query *cluster.Query, expected, answered []byte)
}

// Orderer has reads ordered through the log: those without a majority, and those that a node answered wrongly.
type Orderer interface {
	Order(ctx context.Context, command dems.Command) (members.Reply, error)
	Recheck(ctx context.Context, command dems.Command) (members.Reply, error)
}

// NewReader returns a reader. It asks the nodes only while the workers run.
func NewReader(
	tracker *members.Tracker, answers Judge, log Orderer, acknowledged *members.Acknowledged,
	group *work.Group, counts *metrics.Set, logger *slog.Logger,
) *Reader {
	r := &Reader{
		members: tracker, workers: group, metrics: counts, logger: logger,
		judge: answers, log: log, acknowledged: acknowledged, retries: make(chan struct{}, RetryLimit),
		shared: sharedReads{latest: map[uint64]*sharedRead{}},
		long:   make(chan struct{}, maxLong), briefLists: make(chan struct{}, maxBriefLists),
	}
	r.queues = members.Queues[*reading]{Workers: group, Limit: ReadQueueLimit, Send: r.ask, Next: nextReadings}
	return r
}

var (
	errUndecided = errors.New("no majority gave the same answer for the same version")
	// errUndecidedShort is errUndecided for a read that a majority has answered, and whose answer is short.
	errUndecidedShort = fmt.Errorf("%w, which is short", errUndecided)
)

// read returns what a majority answers to a query, and the log index at which that holds.
func (r *Reader) read(ctx context.Context, query cluster.Query) (result []byte, reply members.Reply, err error) {
	for {
		view, err := r.members.AwaitVoters(ctx, r.workers)
		if err != nil {
			return nil, members.Reply{}, err
		}
		result, reply, err = r.readWithView(ctx, view, query)
		if !errors.Is(err, errOtherVoters) {
			return result, reply, err
		}
		query.Log = false // the nodes have recorded it
	}
}

var errOtherVoters = errors.New("the voters have changed")

// readWithView is read with the voters of view. It returns errOtherVoters if they change, because answers of different
// configurations make no majority.
func (r *Reader) readWithView(
	ctx context.Context, view *members.View, query cluster.Query,
) ([]byte, members.Reply, error) {
	q := &reading{
		query: query, view: view, enough: view.Majority(), answered: wait.NewSignal(),
		answers: make(quorum.ReadTally, 0, len(view.Voters)),
	}
	defer q.decide(nil)
	if isSeparate(&query) { // a node that is behind is spared what nobody waits for
		var cancel context.CancelFunc
		q.separate, cancel = r.workers.Bind(ctx)
		defer cancel()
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
				return nil, members.Reply{}, errOtherVoters
			}
		case <-q.answered:
			if right, reply, ok := q.tally(view); ok {
				r.accept(q, &right, reply.Sequence)
				return right.Result, reply, nil
			}
			if q.cannotGetMajority() {
				return nil, members.Reply{}, q.failure()
			}
			undecided.startTimeout()
			if !r.askLaggingNodes(ctx, q, &undecided) {
				return nil, members.Reply{}, q.failure()
			}
		case <-undecided.timeout.C:
			return nil, members.Reply{}, q.failure()
		case <-ctx.Done():
			return nil, members.Reply{}, r.members.Unavailable()
		case <-r.workers.Done():
			return nil, members.Reply{}, &dems.Error{Code: dems.Unavailable}
		}
	}
}

// accept ends q with right, the majority's answer at the log index sequence, and judges the answers that have come.
func (r *Reader) accept(q *reading, right *cluster.Answer, sequence uint64) {
	r.acknowledged.Raise(sequence) // no later read through this front end may see an older state
	answers, kept := q.decide(right)
	for _, got := range answers {
		r.compare(&q.query, kept, &got)
	}
}

// undecidedRead limits how long, and how often, a read tries to get a majority from nodes whose answers differ.
type undecidedRead struct {
	began   time.Time
	timeout *time.Timer // stopped until startTimeout
	isTimed bool

	rounds      int             // in which lagging nodes were asked again
	retries     context.Context // of those requests; nil before the first round
	stopRetries context.CancelFunc
}

func newUndecidedRead() undecidedRead {
	timeout := time.NewTimer(ReadTimeout)
	timeout.Stop()
	return undecidedRead{began: time.Now(), timeout: timeout}
}

// startTimeout starts the timeout, unless it is running. It starts only when a majority has answered, and is longer if
// that was slow, because starting over would only add to the load of nodes that are busy.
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

// askLaggingNodes asks the nodes again whose answers to q are of an older version. It reports false if that has been
// tried too often: the data then changes faster than the nodes can agree on it.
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

// compare compares got, a node's answer to a decided read, with right, the majority's.
func (r *Reader) compare(query *cluster.Query, right *cluster.Answer, got *quorum.ReadAnswer) {
	voter := got.Voter
	answered := shortened(got.Result)
	switch {
	case got.Version != right.Version: // the node has answered for another moment, which proves nothing
	case !r.members.View().Incarnations.Counts(voter.Node, voter.Number): // it has been replaced meanwhile
	case bytes.Equal(answered, right.Result):
		r.judge.RightInTurn(voter.Node, voter.Number)
	default:
		r.judge.WrongRead(r.log.Recheck, voter, query, right.Result, answered)
	}
}

// enqueue has a node asked for a read, together with others that wait for the node unless the read is separate.
func (r *Reader) enqueue(n *members.Node, q *reading) {
	if q.separate != nil {
		r.workers.Start(func(context.Context) { r.ask(q.separate, n, []*reading{q}) })
	} else if !r.queues.Add(n, q) {
		r.metrics.QueueFull.Inc()
	}
}

// ask asks a node for the answers to some reads, in one request if possible. After a failure,
// reads that are still undecided join the queue again.
func (r *Reader) ask(ctx context.Context, n *members.Node, readings []*reading) {
	batch := cluster.QueryBatch{MinIndex: r.acknowledged.Load(), Queries: make([]cluster.Query, len(readings))}
	for i, q := range readings {
		batch.Queries[i] = q.query
		batch.MinIndex = max(batch.MinIndex, q.view.Configuration.Topology.Index) // covers what former voters answered
	}
	request, cancel := context.WithTimeout(ctx, members.NodeTimeout)
	defer cancel()
	reply, err := n.Replica.Query(request, batch)
	if err == nil && r.receive(n, &reply, readings) {
		return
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

// receive adds a node's answers to their reads. It reports false if they do not fit the reads, or
// do not count because the node is no voter.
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
		if right := q.add(got); right != nil {
			r.compare(&q.query, right, &got)
		}
	}
	return true
}

// Retrying returns how many lagging nodes are being asked again.
func (r *Reader) Retrying() int { return len(r.retries) }

// retryLagging asks lagging nodes again. Each request is about one read only, so that
// a version that does not exist holds up no other read.
func (r *Reader) retryLagging(ctx context.Context, v *members.View, lagging []quorum.ReadRetry, q *reading) {
	for _, again := range lagging {
		n := v.Find(again.Node)
		query := q.query
		query.Log = false // the node has recorded it
		if query.Kind == cluster.BrowseQuery {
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
