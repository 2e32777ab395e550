package feed

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/feature"
	"dems/internal/program/crash"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// followInterval is how often the nodes are asked for news while consumers wait for some. Each consumer
	// wakes that often, however many changes are made.
	followInterval = 100 * time.Millisecond
	// refreshTimeout is how long the follower tries to have the history confirmed before consumers get an error.
	refreshTimeout = 4 * time.Second
	// firstPatience is how long the follower waits for more nodes when those of a majority are not equally
	// far, or differ. It doubles with each round.
	firstPatience = 5 * time.Millisecond
	// cacheIdleTimeout is how long segments stay in the cache after the last consumer has left.
	cacheIdleTimeout = time.Minute
)

// Follower learns the history from a majority, for all consumers of a front end. It asks the nodes nothing
// unless a consumer waits, and it never waits for a consumer.
type Follower struct {
	members      *members.Tracker
	workers      *work.Group
	logger       *slog.Logger
	acknowledged *members.Acknowledged
	require      Require
	segments     *segmentCache
	known        atomic.Pointer[knownHistory] // never nil; the result of the last refresh that succeeded
	lastRound    *knownHistory                // of the last round; only run uses it
	applied      atomic.Uint64                // the highest index that a majority has reported
	wanted       wait.Signal                  // somebody waits for the next refresh
	urgent       wait.Signal                  // and not merely for news

	mu   sync.Mutex
	next *refresh // has not begun; nil while nobody waits
}

// refresh is one attempt to learn the history up to every write that was acknowledged when it began.
type refresh struct {
	done chan struct{}
	err  error // set before done is closed
}

// Require returns UpgradeRequired unless the cluster has a feature, or an error if no majority says.
type Require func(ctx context.Context, needed feature.Feature) error

// NewFollower returns a follower that knows no history yet. Consumers wait until Run is called.
func NewFollower(
	tracker *members.Tracker, acknowledged *members.Acknowledged, require Require,
	group *work.Group, logger *slog.Logger,
) *Follower {
	f := &Follower{
		members: tracker, workers: group, logger: logger, acknowledged: acknowledged, require: require,
		segments: newSegmentCache(tracker, group, logger), wanted: wait.NewSignal(), urgent: wait.NewSignal(),
	}
	f.lastRound = new(knownHistory)
	f.known.Store(f.lastRound)
	return f
}

// fresh returns the history with every write that was acknowledged before the call.
func (f *Follower) fresh(ctx context.Context) (*knownHistory, error) {
	next := f.join()
	f.urgent.Set()
	return f.await(ctx, next)
}

// later is fresh for consumers that wait for news. It takes up to followInterval longer.
func (f *Follower) later(ctx context.Context) (*knownHistory, error) { return f.await(ctx, f.join()) }

func (f *Follower) join() *refresh {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.next == nil {
		f.next = &refresh{done: make(chan struct{})}
		f.wanted.Set()
	}
	return f.next
}

func (f *Follower) await(ctx context.Context, r *refresh) (*knownHistory, error) {
	select {
	case <-r.done:
		return f.known.Load(), r.err
	case <-ctx.Done():
		return nil, f.members.Unavailable()
	case <-f.workers.Done():
		return nil, errStopping()
	}
}

func errStopping() error {
	return dems.Errorf(dems.Unavailable, "The front end is shutting down. Try another front end.")
}

// Run makes the refreshes that consumers wait for, until ctx ends.
func (f *Follower) Run(ctx context.Context) {
	for f.awaitConsumer(ctx) && f.urgent.Wait(ctx, followInterval) {
		f.mu.Lock()
		r := f.next
		f.next = nil
		f.mu.Unlock()

		r.err = crash.Catch(f.logger, "the feed", func() error { return f.refresh(ctx) })
		close(r.done)
	}
}

// awaitConsumer waits until a refresh is wanted. It reports false if ctx ends first.
func (f *Follower) awaitConsumer(ctx context.Context) bool {
	idle := time.NewTimer(cacheIdleTimeout)
	defer idle.Stop()

	for {
		select {
		case <-f.wanted:
			return true
		case <-idle.C:
			f.segments.clear()
		case <-ctx.Done():
			return false
		}
	}
}

// refresh asks the voters, in rounds, until a majority has confirmed all that can have been acknowledged.
func (f *Follower) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()

	goal := cluster.HistoryMark{Segment: math.MaxUint64}
	answered := false
	for patience := firstPatience; ctx.Err() == nil; patience = min(2*patience, members.NodeTimeout/2) {
		before := f.lastRound
		known, replies := f.round(ctx, before, &goal, patience)
		f.segments.open.Store(known.mark.Segment)
		f.lastRound = known
		if known.mark.Compare(goal) >= 0 {
			f.known.Store(known)
			return nil
		}

		if ctx.Err() == nil {
			answered = replies
		}
		if known.mark == before.mark {
			f.members.Refresh()
			wait.For(ctx, min(patience, members.RefreshInterval))
		}
	}

	if answered {
		return dems.Errorf(dems.NoMajority, "The nodes that are responding disagree about the history. Try again later.")
	}
	return f.members.Unavailable()
}

// round asks the voters of one view what follows the known history. It returns the history with what a
// majority confirms, and whether a majority has answered. It lowers the goal to what they can have acknowledged.
func (f *Follower) round(
	ctx context.Context, before *knownHistory, goal *cluster.HistoryMark, patience time.Duration,
) (known *knownHistory, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, members.NodeTimeout)
	defer cancel()

	view := f.members.View()
	request := cluster.HistoryRequest{MinIndex: f.minIndex(view), Known: before.overlap()}
	ask := func(ctx context.Context, n *members.Node) (cluster.HistoryReply, error) {
		return n.Replica.HistorySince(ctx, request)
	}

	var replies quorum.HistoryReplies
	var news cluster.HistoryNews
	var confirmed bool
	for n, got := range members.All(ctx, f.workers, view.Voters, ask) {
		if got.Err != nil || !f.counts(view, n, got.Value.Witness) {
			continue
		}

		replies = append(replies, &got.Value)
		if len(replies) < view.Majority() {
			continue
		}
		if len(replies) == view.Majority() {
			defer time.AfterFunc(patience, cancel).Stop()
		}

		if acknowledged := replies.Acknowledged(view.Majority()); acknowledged.Compare(*goal) < 0 {
			*goal = acknowledged
		}
		news, confirmed = replies.Confirm(request, view.Majority())
		if confirmed && news.End(request.Known).Compare(*goal) >= 0 {
			break
		}
	}

	if !confirmed {
		// Nodes differ in what they have trimmed. Consumers must not take the old origin for the present one.
		*goal = cluster.HistoryMark{Segment: math.MaxUint64}
		return before, len(replies) >= view.Majority()
	}

	// Every majority has a node that has all that was confirmed before.
	isShorter := replies.Acknowledged(view.Majority()).Compare(before.mark) < 0
	if isShorter || !before.dropOverlap(&news) {
		f.logger.Warn("the nodes' history was rolled back; consumers that have read beyond its end get history_gone",
			"known", before.end.String())
		*goal = cluster.HistoryMark{Segment: math.MaxUint64}
		return new(knownHistory), true
	}

	known = before.with(&news)
	atLeast, atMost := replies.Applied(view.Majority())
	known.applied, known.appliedAtMost = max(f.applied.Load(), atLeast), atMost
	f.applied.Store(known.applied)
	return known, true
}

// minIndex returns the index that nodes have to apply before they answer. That of the topology covers what
// former voters have acknowledged.
func (f *Follower) minIndex(view *members.View) uint64 {
	return max(f.acknowledged.Load(), view.Configuration.Topology.Index, f.applied.Load())
}

// Applied returns the index up to which the follower knows that the log was applied.
func (f *Follower) Applied() uint64 { return f.applied.Load() }

// ForgetApplied says that the cluster has lost the entry of that index, so that nobody waits for it.
// The next round finds out which history is left.
func (f *Follower) ForgetApplied(index uint64) { f.applied.CompareAndSwap(index, 0) }

// counts reports whether an answer of a node counts among those of a view's voters.
func (f *Follower) counts(view *members.View, n *members.Node, witness cluster.Witness) bool {
	if quorum.Outdates(witness.Topology, view.Configuration.Index) {
		f.members.Refresh()
		return false
	}
	return view.Counts(n, witness.Node, witness.Incarnation) &&
		f.members.View().Counts(n, witness.Node, witness.Incarnation)
}
