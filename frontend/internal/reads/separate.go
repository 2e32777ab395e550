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

const (
	// maxLong is how many long reads the nodes get at once. They work on one, and have the next at hand.
	maxLong = 2
	// maxBriefLists is how many brief reads may wait at once for the nodes to meet at an index.
	maxBriefLists = 64
	// firstPeriod is the first Period of such a read. Nodes miss each other if one lags so much that it is in another
	// period, so the period doubles with each attempt, up to lastPeriod.
	firstPeriod = 25 * time.Millisecond
	lastPeriod  = 400 * time.Millisecond
)

// isSeparate reports whether a query has requests of its own, so that no other read waits for it.
func isSeparate(query *cluster.Query) bool { return !query.Brief || query.Kind.Meets() }

// readUntilAgreed repeats a read until a majority agrees. If the nodes decline it as long, it asks for the whole
// answer, unless the context is brief.
func (r *Reader) readUntilAgreed(ctx context.Context, query cluster.Query) ([]byte, members.Reply, error) {
	for {
		if !query.Brief && cost.IsBrief(ctx) {
			return nil, members.Reply{}, cost.ErrLong
		}

		encoded, reply, err := r.readWithSlot(ctx, query)
		switch {
		case errors.Is(err, cost.ErrLong) && query.Brief:
			query.Brief = false
			continue
		case !errors.Is(err, errUndecided):
			return encoded, reply, err
		}

		pause := 10 * members.RetryPause
		if query.Kind.Meets() { // the nodes wait for the next period themselves
			pause = members.RetryPause
			query.Period = min(2*query.Period, lastPeriod)
		}
		query.Log = false // the nodes have recorded it
		if !wait.For(ctx, pause) {
			return nil, members.Reply{}, r.members.Unavailable()
		}
	}
}

// readWithSlot is read that first waits for a slot, if the query is separate. Callers get slots in the order of their
// calls.
func (r *Reader) readWithSlot(ctx context.Context, query cluster.Query) ([]byte, members.Reply, error) {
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
		return nil, members.Reply{}, r.members.Unavailable()
	}
	if query.Brief {
		return r.read(ctx, query)
	}

	// A node cannot stop halfway. So a caller that gives up still waits for the work, and pays for it.
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		wait.For(lasting, members.NodeTimeout)
		cancel()
	})()
	return r.read(lasting, query)
}
