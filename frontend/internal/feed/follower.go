package feed

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/judge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/program/crash"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// followInterval is how often the nodes are asked for new changes while consumers are waiting for some. Each
	// waiting consumer wakes once per interval, however many changes there are.
	followInterval = 100 * time.Millisecond
	// gatherStep and longestGather determine the pause after a refresh that several callers of fresh have shared. See
	// gatherTime.
	gatherStep    = 5 * time.Millisecond
	longestGather = 40 * time.Millisecond
	// refreshTimeout is how long the follower tries to have the history confirmed before consumers get an error.
	refreshTimeout = 4 * time.Second
	// firstPatience is how long the first round of a refresh waits for the remaining nodes, if a majority has responded
	// but its histories differ in length or content. The time doubles with each round.
	firstPatience = 5 * time.Millisecond
	// cacheIdleTimeout is how long segments stay in the cache after the last refresh.
	cacheIdleTimeout = time.Minute
)

// Follower keeps a copy of the history that a majority has confirmed, for all consumers of a front end. (It is
// unrelated to a Raft follower.) It contacts the nodes only while a consumer is waiting, and it never waits for a
// consumer.
type Follower struct {
	members      *members.Tracker
	judge        Judge
	workers      *work.Group
	logger       *slog.Logger
	acknowledged *members.Acknowledged
	level        *members.LevelGate
	segments     *segmentCache
	known        atomic.Pointer[knownHistory] // never nil; the result of the last refresh that succeeded
	lastRound    *knownHistory                // the result of the last round, even of a failed refresh; belongs to Run
	applied      atomic.Uint64                // the highest index that a majority is known to have applied
	wanted       wait.Signal                  // a consumer is waiting for the next refresh
	urgent       wait.Signal                  // that refresh should begin without waiting for followInterval

	mu   sync.Mutex
	next *refresh // the refresh that has not begun yet; nil while no consumer waits for one
}

// refresh is one attempt to learn the history up to every write that was acknowledged when it began.
type refresh struct {
	done    chan struct{}
	err     error        // set before done is closed
	callers atomic.Int64 // how many calls of fresh have joined it
}

// NewFollower returns a follower that knows no history yet. Consumers wait until Run is called.
func NewFollower(
	tracker *members.Tracker, level *members.LevelGate, answers Judge, acknowledged *members.Acknowledged,
	group *work.Group, logger *slog.Logger,
) *Follower {
	f := &Follower{
		members: tracker, judge: answers, workers: group, logger: logger, acknowledged: acknowledged, level: level,
		segments: newSegmentCache(tracker, answers, group, logger), wanted: wait.NewSignal(), urgent: wait.NewSignal(),
	}
	f.lastRound = new(knownHistory)
	f.known.Store(f.lastRound)
	return f
}

// fresh returns the history with every write that was acknowledged before the call.
func (f *Follower) fresh(ctx context.Context) (*knownHistory, error) {
	next := f.join()
	next.callers.Add(1)
	f.urgent.Set()
	return f.await(ctx, next)
}

// later is like fresh, but is meant for consumers that are waiting for new changes. It lets Run delay the refresh for
// up to followInterval, so that these consumers do not poll the nodes in a tight loop.
func (f *Follower) later(ctx context.Context) (*knownHistory, error) { return f.await(ctx, f.join()) }

// join returns the next refresh, and requests one if necessary. A refresh that has already begun would not do, because
// it may miss writes that were acknowledged since.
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

// Run performs the refreshes that consumers wait for, until ctx is done.
func (f *Follower) Run(ctx context.Context) {
	for f.awaitConsumer(ctx) && f.urgent.Wait(ctx, followInterval) {
		f.mu.Lock()
		r := f.next
		f.next = nil
		f.mu.Unlock()

		r.err = crash.Catch(f.logger, "the feed", func() error { return f.refresh(ctx) })
		close(r.done)

		if pause := gatherTime(r.callers.Load()); pause > 0 {
			wait.For(ctx, pause)
		}
	}
}

// gatherTime returns the pause after a refresh that was shared by a number of callers of fresh. Thousands of open pages
// poll for their customers' changes, and without a pause nearly each poll would ask all nodes. With it, the next refresh
// gathers more callers, which keeps the pause going for as long as the crowd polls. A lone consumer never waits.
func gatherTime(callers int64) time.Duration {
	return min(time.Duration(max(callers-1, 0))*gatherStep, longestGather)
}

// awaitConsumer waits until a consumer wants a refresh. It empties the segment cache if that takes longer than
// cacheIdleTimeout. It reports false if ctx is done first.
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

// refresh asks the voters, in rounds, until a majority has confirmed a history that includes every write that was
// acknowledged before the call. It then publishes that history in f.known.
func (f *Follower) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()

	// goal is the mark (a segment number and an offset) that the confirmed history has to reach. It is unknown at
	// first, so it starts at the maximum, and each round lowers it according to the replies.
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

		if ctx.Err() == nil { // a round that was cut short says nothing about the nodes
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

// round asks the voters once for the history that follows before. It returns before, extended by what a majority
// confirms, and whether a majority has responded. After a majority has responded, it waits for the others for at most
// patience.
//
// round lowers goal to the mark beyond which, according to the replies, no write can have been acknowledged. If it
// finds that the cluster was rolled back, it resets goal and returns an empty history.
func (f *Follower) round(
	ctx context.Context, before *knownHistory, goal *cluster.HistoryMark, patience time.Duration,
) (known *knownHistory, answered bool) {
	ctx, stop := context.WithTimeout(ctx, members.NodeTimeout)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(judge.ErrDecided)

	view := f.members.View()
	request := cluster.HistoryRequest{MinIndex: f.minIndex(view), Known: before.overlap()}
	arriving := f.askVoters(ctx, view, request)

	var replies quorum.HistoryReplies
	var news cluster.HistoryNews
	var confirmed bool
	var impatient <-chan time.Time // nil until a majority has responded
	for {
		var reply *cluster.HistoryReply
		select {
		case reply = <-arriving:
		case <-impatient:
		}
		if reply == nil {
			break
		}

		replies = append(replies, reply)
		if len(replies) < view.Majority() {
			continue
		}
		if len(replies) == view.Majority() {
			impatient = time.After(patience)
		}

		if acknowledged := replies.Acknowledged(view.Majority()); acknowledged.Compare(*goal) < 0 {
			*goal = acknowledged
		}
		news, confirmed = replies.Confirm(request, view.Majority())
		if confirmed && news.End(request.Known).Compare(*goal) >= 0 {
			break
		}
	}
	f.workers.Start(func(context.Context) { f.judgeHistories(request, view.Majority(), slices.Clip(replies), arriving) })

	if !confirmed {
		// Too few nodes have responded, or they disagree on where the history begins, because only some have applied a
		// trim. The goal is reset so that the refresh cannot succeed with before, whose origin may be outdated.
		*goal = cluster.HistoryMark{Segment: math.MaxUint64}
		return before, len(replies) >= view.Majority()
	}

	// Every majority includes a node that has everything that was confirmed earlier. So if the histories of a whole
	// majority end before the known mark, the cluster was rolled back.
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

// askVoters sends request to the voters of view. The channel delivers the replies that count, and is closed when all
// requests are over.
func (f *Follower) askVoters(
	ctx context.Context, view *members.View, request cluster.HistoryRequest,
) <-chan *cluster.HistoryReply {
	ask := func(_ context.Context, n *members.Node) (cluster.HistoryReply, error) {
		sent := time.Now()
		read := cluster.Read{Kind: cluster.HistoryRead, Known: request.Known}
		lingering, cancel := f.judge.Linger(ctx, n, read)
		defer cancel()

		reply, err := n.Replica.HistorySince(lingering, request)
		if err != nil && context.Cause(ctx) == judge.ErrDecided && judge.HasTimedOut(n, sent) {
			f.judge.MissedRead(n.Incarnation(), read)
		}
		return reply, err
	}

	replies := make(chan *cluster.HistoryReply, len(view.Voters))
	isStarted := f.workers.Start(func(running context.Context) {
		defer close(replies)
		for n, got := range members.All(running, f.workers, view.Voters, ask) {
			if got.Err == nil && f.counts(view, n, got.Value.Witness) {
				replies <- &got.Value
			}
		}
	})
	if !isStarted {
		close(replies)
	}
	return replies
}

// minIndex returns the log index that a node has to apply before it responds. It includes the index of the last
// membership change, which covers the writes that the previous voters have acknowledged.
func (f *Follower) minIndex(view *members.View) uint64 {
	return max(f.acknowledged.Load(), view.Configuration.Topology.Index, f.applied.Load())
}

// Applied returns the highest log index that a majority is known to have applied.
func (f *Follower) Applied() uint64 { return f.applied.Load() }

// ForgetApplied is called after a rollback has removed the entry at index, a result of Applied. It resets Applied, so
// that the nodes are no longer asked to wait for that entry. The next round finds out how much of the history is left.
func (f *Follower) ForgetApplied(index uint64) { f.applied.CompareAndSwap(index, 0) }

// counts reports whether a response counts towards a majority of the voters of view. It came from n, and witness
// identifies its sender. The sender must be a voter both in view and in the current view, and must not know a newer
// topology.
func (f *Follower) counts(view *members.View, n *members.Node, witness cluster.Witness) bool {
	if quorum.Outdates(witness.Topology, view.Configuration.Index) {
		f.members.Refresh()
		return false
	}
	return view.Counts(n, witness.Node, witness.Incarnation) &&
		f.members.View().Counts(n, witness.Node, witness.Incarnation)
}
