package frontend

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/planted"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// readQueueLimit is how many reads may wait for one node. Any more are answered without this
	// node.
	readQueueLimit = 8192
	// lateReads is how many reads may wait for a node while it is still asked for reads that are
	// decided. Its answers to those only show whether it is wrong. A node that is further behind is
	// spared them.
	lateReads = 16
	// nodeTimeout bounds one request to one node.
	nodeTimeout = 2 * time.Second
	// readTimeout is how long a read waits for a majority before it ends with errUndecided.
	readTimeout = 400 * time.Millisecond
	// retryTimeout is how long a lagging node may take to reach the version that the others have.
	retryTimeout = 250 * time.Millisecond
	// retryLimit is how many lagging nodes may be asked again at the same time, over all reads.
	retryLimit = 256
	// maxRounds is how often a read asks lagging nodes again before it ends with errUndecided.
	maxRounds = 3
)

// reader answers reads without the leader. It asks every voter, and the answer that a majority
// gives for one version of the data is the result. Such a read is linearizable: a write is
// acknowledged only when a majority has applied it, and any two majorities have a node in common.
//
// A node with a lower version is lagging and is asked again. A node with the same version and
// another answer is wrong.
type reader struct {
	*common
	proposer *proposer
	queues   nodeQueues[*reading]
	lists    nodeQueues[*reading] // for long reads: one may take as long as a thousand other reads
	retries  chan struct{}        // slots for retryLimit
}

func newReader(c *common, p *proposer) *reader {
	r := &reader{common: c, proposer: p, retries: make(chan struct{}, retryLimit)}
	queues := func(most int) nodeQueues[*reading] {
		return nodeQueues[*reading]{workers: c.workers, limit: readQueueLimit, send: r.ask,
			next: func(waiting []*reading) (readings, rest []*reading) { return nextReadings(waiting, most) }}
	}
	r.queues, r.lists = queues(cluster.MaxQueries), queues(1)
	return r
}

// isLong reports whether the answer to a query may have megabytes: a list of all events of a type, or
// a large page of events with descriptions. Such a read cannot be done within readTimeout, and asking
// again only adds to the load.
func isLong(query *cluster.Query) bool {
	return query.IsList() || query.Kind == cluster.BrowseQuery && query.Browse.Limit > dems.DefaultPage
}

var errUndecided = errors.New("no majority gave the same answer for the same version")

// read returns what a majority answers to a query, and the log index at which that holds.
func (r *reader) read(ctx context.Context, query cluster.Query) (result []byte, reply Reply, err error) {
	for {
		view, err := r.awaitVoters(ctx)
		if err != nil {
			return nil, Reply{}, err
		}
		result, reply, err = r.readUnder(ctx, view, query)
		if !errors.Is(err, errOtherVoters) {
			return result, reply, err
		}
		query.Log = false // the nodes have recorded it
	}
}

var errOtherVoters = errors.New("the voters have changed")

// readUnder is read with the voters of one view. Answers of different configurations make no majority.
func (r *reader) readUnder(ctx context.Context, view *view, query cluster.Query) ([]byte, Reply, error) {
	q := &reading{
		query: query, view: view, enough: view.majority(), answered: wait.NewSignal(),
		answers: make(quorum.ReadTally, 0, len(view.voters)),
	}
	if planted.Has(planted.StaleRead) {
		q.enough = 1
	}
	defer q.decide(nil)
	for _, n := range view.voters {
		r.enqueue(n, q)
	}
	timeout := time.NewTimer(readTimeout)
	defer timeout.Stop()
	if isLong(&query) { // it may wait behind other long reads, so its time starts with the answers
		timeout.Stop()
	}
	var retrying context.Context // ends with the read
	for rounds, latest := 0, view; ; {
		select {
		case <-latest.replaced:
			latest = r.members.view()
			if latest.configuration.Index != view.configuration.Index || !slices.Equal(latest.voters, view.voters) {
				return nil, Reply{}, errOtherVoters
			}
		case <-q.answered:
			if right, reply, ok := q.tally(view); ok {
				raise(&r.proposer.acknowledged, reply.Sequence)
				answers, kept := q.decide(&right)
				for _, got := range answers {
					r.judge(&q.query, kept, &got)
				}
				return right.Result, reply, nil
			}
			if isLong(&query) {
				timeout.Reset(nodeTimeout)
			}
			lagging := q.lagging(view)
			if len(lagging) == 0 {
				continue
			}
			if rounds++; rounds > maxRounds {
				return nil, Reply{}, errUndecided
			}
			if retrying == nil {
				var cancel context.CancelFunc
				retrying, cancel = r.workers.bind(ctx)
				defer cancel()
			}
			r.metrics.rounds.Inc()
			r.retryLagging(retrying, view, lagging, q)
		case <-timeout.C:
			return nil, Reply{}, errUndecided
		case <-ctx.Done():
			return nil, Reply{}, r.members.unavailable()
		case <-r.workers.ctx.Done():
			return nil, Reply{}, &dems.Error{Code: dems.Unavailable}
		}
	}
}

// awaitVoters returns the view of the cluster once it has voters.
func (r *reader) awaitVoters(ctx context.Context) (*view, error) {
	if view := r.members.view(); view.hasVoters() {
		return view, nil
	}
	ctx, cancel := r.workers.bind(ctx)
	defer cancel()
	view, ok := r.members.await(ctx, (*view).hasVoters)
	if !ok {
		return nil, r.members.unavailable()
	}
	return view, nil
}

// judge compares a node's answer to a decided read with the majority's. An answer of another
// version proves nothing.
func (r *reader) judge(query *cluster.Query, right *cluster.Answer, got *quorum.ReadAnswer) {
	name, incarnation, answered := got.Voter.Node, got.Voter.Number, shortened(got.Result)
	switch {
	case got.Version != right.Version:
	case !r.members.view().incarnations.Counts(name, incarnation):
	case bytes.Equal(answered, right.Result):
		r.proposer.judge.rightInTurn(name, incarnation)
	default:
		r.proposer.judge.wrongRead(r.proposer, got.Voter, query, right.Result, answered)
	}
}

// enqueue has a node asked for a read, together with others that wait for the node.
func (r *reader) enqueue(n *node, q *reading) {
	queues := &r.queues
	if isLong(&q.query) {
		queues = &r.lists
	}
	if !queues.add(n, q) {
		r.metrics.queueFull.Inc()
	}
}

// ask asks a node for the answers to some reads, in one request if possible. After a failure,
// reads that are still undecided join the queue again.
func (r *reader) ask(ctx context.Context, n *node, readings []*reading) {
	batch := cluster.QueryBatch{MinIndex: r.proposer.acknowledged.Load(), Queries: make([]cluster.Query, len(readings))}
	for i, q := range readings {
		batch.Queries[i] = q.query
		batch.MinIndex = max(batch.MinIndex, q.view.configuration.Topology.Index) // covers what former voters answered
	}
	if planted.Has(planted.StaleRead) {
		batch.MinIndex = 0
	}
	request, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	reply, err := n.replica.Query(request, batch)
	if err == nil && r.receive(n, &reply, readings) {
		return
	}
	r.logger.Debug("query failed", "node", n.address, "error", err)
	if cluster.KindOf(err) == cluster.BadRequest && len(readings) > 1 { // together, the answers may be too large
		half := len(readings) / 2
		r.ask(ctx, n, readings[:half])
		r.ask(ctx, n, readings[half:])
		return
	}
	r.members.refresh()
	if !wait.For(ctx, 5*retryPause) {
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
func (r *reader) receive(n *node, reply *cluster.QueryReply, readings []*reading) bool {
	if len(reply.Answers) != len(readings) || !r.members.view().counts(n, reply.Node, reply.Incarnation) {
		return false
	}
	voter := cluster.Incarnation{Node: reply.Node, Number: reply.Incarnation}
	for i, q := range readings {
		if quorum.Outdates(reply.Topology, q.view.configuration.Index) ||
			!q.view.counts(n, reply.Node, reply.Incarnation) {
			r.members.refresh() // the read begins again under the next view
			continue
		}
		got := quorum.ReadAnswer{Answer: reply.Answers[i], Voter: voter, Applied: reply.Applied}
		if right := q.add(got); right != nil {
			r.judge(&q.query, right, &got)
		}
	}
	return true
}

// retryLagging asks lagging nodes again. Each request is about one read only, so that
// a version that does not exist holds up no other read.
func (r *reader) retryLagging(ctx context.Context, v *view, lagging []quorum.ReadRetry, q *reading) {
	for _, again := range lagging {
		n, query := v.find(again.Node), q.query
		query.Log = false
		if query.Kind == cluster.BrowseQuery {
			query.From = again.Version
		}
		timeout := retryTimeout
		if isLong(&query) {
			timeout = nodeTimeout
		}
		r.workers.startLimited(r.retries, func(context.Context) {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			batch := cluster.QueryBatch{MinIndex: again.Version, Queries: []cluster.Query{query}}
			reply, err := n.replica.Query(ctx, batch)
			if err == nil {
				r.receive(n, &reply, []*reading{q})
			}
		})
	}
}
