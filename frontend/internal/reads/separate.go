package reads

import (
	"context"
	"errors"
	"time"

	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/members"
	"dems/internal/wait"
)

// A read is brief (cluster.Query.Brief) if the nodes may decline it for being expensive, and long if they must answer
// it anyway. For some kinds of query, the nodes meet at an index, so that they agree although the data keeps changing:
// the timestamps in the log divide it into periods, and each node answers from its state after the first entry of the
// next period.

const (
	// maxLong is how many long reads are sent to the nodes at the same time. With two, a node has the next one ready
	// when it finishes the first.
	maxLong = 2
	// maxBriefLists is how many brief reads may be waiting at the same time for the nodes to meet at an index.
	maxBriefLists = 64
	// firstPeriod is the cluster.Query.Period of the first attempt to meet at an index. If a node lags so much that it
	// is still in an earlier period, the nodes answer for different indexes. So the period doubles with each attempt,
	// up to lastPeriod.
	firstPeriod = 25 * time.Millisecond
	lastPeriod  = 400 * time.Millisecond
	// firstBriefPeriod replaces firstPeriod for a brief read, which is cheap to repeat, and should not wait long.
	firstBriefPeriod = 10 * time.Millisecond
)

// isSeparate reports whether query bypasses the queues, and gets its own request to each node. That applies to long
// reads, and to those for which the nodes wait to meet at an index. Both would delay any other read in the same
// request.
func isSeparate(query *cluster.Query) bool { return !query.Brief || query.Kind.Meets() }

// readUntilAgreed repeats query until a majority agrees. If the nodes decline it as long, it is sent again without
// Brief. But if ctx comes from cost.Briefly, a long read fails with cost.ErrLong.
func (r *Reader) readUntilAgreed(ctx context.Context, query cluster.Query) (cluster.Answer, members.Reply, error) {
	for {
		if !query.Brief && cost.IsBrief(ctx) {
			return cluster.Answer{}, members.Reply{}, cost.ErrLong
		}

		answer, reply, err := r.readWithSlot(ctx, query)
		switch {
		case errors.Is(err, cost.ErrLong) && query.Brief:
			query.Brief = false
			continue
		case !errors.Is(err, errUndecided):
			return answer, reply, err
		}

		pause := 10 * members.RetryPause
		if query.Kind.Meets() { // the nodes wait for the next period themselves
			pause = members.RetryPause
			query.Period = min(2*query.Period, lastPeriod)
		}
		query.Log = false // the nodes have already recorded the read in the city logs
		if !wait.For(ctx, pause) {
			return cluster.Answer{}, members.Reply{}, r.members.Unavailable()
		}
	}
}

// readWithSlot is like read, but a separate read first waits for a slot in its semaphore. Callers get slots in the
// order of their calls.
func (r *Reader) readWithSlot(ctx context.Context, query cluster.Query) (cluster.Answer, members.Reply, error) {
	if !isSeparate(&query) {
		return r.read(ctx, query)
	}

	slots := r.long
	if query.Brief {
		slots = r.briefLists
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return cluster.Answer{}, members.Reply{}, r.members.Unavailable()
	}
	if query.Brief {
		return r.read(ctx, query)
	}

	// A node cannot interrupt a long read. So if the caller gives up, the read continues for up to NodeTimeout. It
	// keeps its slot meanwhile, and the REST layer counts that time when it throttles the user. Otherwise, a client
	// could overload the nodes by cancelling its requests.
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		wait.For(lasting, members.NodeTimeout)
		cancel()
	})()
	return r.read(lasting, query)
}
