package reads

import (
	"context"
	"errors"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/hedge"
	"dems/frontend/internal/members"
	"dems/internal/program/crash"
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
	// is still in an earlier period, the nodes answer for different indexes. So the period grows with each attempt,
	// up to lastPeriod; see nextPeriod.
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

		var got agreed
		var err error
		if query.Kind.Meets() {
			got, err = r.meet(ctx, &query)
		} else {
			got, err = r.readWithSlot(ctx, query, nil)
		}
		switch {
		case errors.Is(err, cost.ErrLong) && query.Brief:
			query.Brief = false
			continue
		case !errors.Is(err, errUndecided):
			return got.answer, got.reply, err
		}

		query.Log = false // the nodes have already recorded the read in the city logs
		if !wait.For(ctx, 10*members.RetryPause) {
			return cluster.Answer{}, members.Reply{}, r.members.Unavailable()
		}
	}
}

// agreed has the results of Reader.read.
type agreed struct {
	answer cluster.Answer
	reply  members.Reply
}

// meet repeats query, for which the nodes meet at an index, until they succeed or ctx ends. If a majority has missed each
// other, the next attempt begins without waiting for the other nodes. meet updates query for each attempt.
func (r *Reader) meet(ctx context.Context, query *cluster.Query) (agreed, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var began time.Time // of the previous attempt
	return hedge.Retry(ctx, errUndecided, func() hedge.Attempt[agreed] {
		if !began.IsZero() {
			query.Period = nextPeriod(query.Period, time.Since(began))
			query.Log = false // the nodes have already recorded the read in the city logs
		}
		began = time.Now()

		query := *query
		return func(ctx context.Context, stall func(time.Duration)) (got agreed, err error) {
			// The grace grows with the period, so that a wrong node can't cause a flood of attempts.
			onMiss := func() { stall(query.Period / 4) }
			err = crash.Catch(r.logger, "a read", func() (err error) {
				got, err = r.readWithSlot(ctx, query, onMiss)
				return err
			})
			return got, err
		}
	})
}

// nextPeriod returns the period that follows an attempt with period, which took the time took. It is at least twice as
// long. If attempts are slow, because the nodes are far apart or the read is expensive, waiting for a longer period is
// cheaper than missing again.
func nextPeriod(period, took time.Duration) time.Duration {
	period *= 2
	for period < min(took, lastPeriod) {
		period *= 2
	}
	return min(period, lastPeriod)
}

// readWithSlot is like attempt, but a separate read first waits for a slot in its semaphore. Callers get slots in the
// order of their calls.
func (r *Reader) readWithSlot(ctx context.Context, query cluster.Query, onMiss func()) (got agreed, err error) {
	if !isSeparate(&query) {
		got.answer, got.reply, err = r.read(ctx, query)
		return got, err
	}

	slots := r.long
	if query.Brief {
		slots = r.briefLists
	}
	select {
	case slots <- struct{}{}:
	case <-ctx.Done():
		return agreed{}, r.members.Unavailable()
	}
	release := sync.OnceFunc(func() { <-slots })
	defer release()

	if !query.Brief {
		var cancel func()
		ctx, cancel = outlastCaller(ctx)
		defer cancel()
	}
	got.answer, got.reply, err = r.attempt(ctx, query, func() {
		if onMiss != nil {
			release() // a majority is ready for more work, and the next attempt needs a slot
			onMiss()
		}
	})
	return got, err
}

// outlastCaller returns the context for a long read whose caller has ctx.
//
// A node cannot interrupt a long read. So if the caller gives up, the read continues for up to NodeTimeout. It keeps its
// slot meanwhile, and the REST layer counts that time when it throttles the user. Otherwise, a client could overload the
// nodes by cancelling its requests.
func outlastCaller(ctx context.Context) (context.Context, func()) {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if !errors.Is(context.Cause(ctx), hedge.ErrSuperseded) {
			wait.For(lasting, members.NodeTimeout)
		}
		cancel()
	})
	return lasting, func() {
		stop()
		cancel()
	}
}
