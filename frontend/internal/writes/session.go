package writes

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

// session is one session with the nodes. Its batches are numbered, and the nodes execute each
// number once, however often it is proposed. It takes the requests that wait, proposes them in
// batches, and receives the nodes' votes.
//
// While a batch is in flight, the next one fills, so batches grow with the load. A batch is delayed on purpose only
// right after another one; see fillWait. If the nodes are far away, the next batch is proposed before the earlier ones
// are answered; see distance and window.
type session struct {
	proposer *Proposer
	id       uint64
	opened   Target // the target through which the session was opened
	end      func() // makes run stop forming batches; set before the first batch

	// These fields belong to run, except for the time that window.decided records.
	distanceMeter distanceMeter
	hasAdjusted   bool // the distance has changed before, so later changes are logged at debug level
	window        window
	fillWait      fillWait
	listeners     sync.WaitGroup // the goroutines that receive votes, and those that run batches for far nodes
	lastSingle    time.Time      // when a batch last had a client's request that was not part of a batch stream

	mu           sync.Mutex
	batches      map[uint64]*Batch // those in flight and those in decided, by number
	decided      []*Batch          // the oldest first
	decidedBytes int               // the total size of their results
}

const (
	// decidedLimit is how many decided batches are kept to judge late votes.
	decidedLimit = 1024
	// decidedByteLimit limits the total size of their results. It is enough for about 80,000 bookings. The newest batch
	// is always kept.
	decidedByteLimit = 2 << 20
)

func newSession(p *Proposer, id uint64, opened Target) *session {
	return &session{proposer: p, id: id, opened: opened, batches: map[uint64]*Batch{}}
}

// run forms batches until ctx ends or the session is lost, and returns when all have been answered.
func (s *session) run(ctx context.Context) {
	listening, stopListening := context.WithCancel(ctx)
	s.listeners.Go(func() { s.listen(listening) })

	// Batches in flight outlast the loss of the session: each has to learn whether it was executed.
	open, end := context.WithCancel(ctx)
	defer end()
	s.end = end

	for number := uint64(1); ; number++ {
		measured := s.measure()
		s.window.awaitRoom(open, measured.depth())
		requests := s.collect(open)
		if requests == nil {
			break
		}
		s.launch(ctx, listening, s.begin(number, requests), measured)
	}

	s.window.newest().await()
	stopListening()
	s.listeners.Wait()
}

// measure updates and returns the distance of the nodes. A batch includes at least one round trip, so the duration of
// the last batch is an upper bound for the round-trip time.
func (s *session) measure() distance {
	roundTrip := min(roundTripOf(s.proposer.members.View()), s.window.lastTook())
	before := s.distanceMeter.distance
	measured := s.distanceMeter.observe(roundTrip, time.Now())
	if measured != before {
		// A busy machine can cross the threshold many times a minute, so only the first change is logged at info level.
		// The metric shows all of them.
		level := slog.LevelInfo
		if s.hasAdjusted {
			level = slog.LevelDebug
		}
		s.hasAdjusted = true
		s.proposer.logger.Log(context.Background(), level, "tuning writes to the round-trip time to the nodes; no action is needed",
			"depth", measured.depth(), "roundTrip", roundTrip)
	}

	s.proposer.metrics.Depth.Set(float64(measured.depth()))
	return measured
}

// begin returns a new batch of requests, and registers it so that it receives the votes for number.
func (s *session) begin(number uint64, requests []*request) *Batch {
	b := newBatch(s.id, number, requests)

	// The nodes hold back commands that are likely to trigger a known bug. To keep a batch stream in order, they then
	// skip the same user's later commands. isIndependent turns that skipping off if every command is a separate
	// request.
	b.isIndependent = len(requests) > 1 && len(requests) == countCommands(requests)
	if w := &s.proposer.watch; w.IsWatched() {
		b.watch = w
	}
	s.proposer.metrics.BatchSize.Observe(float64(countCommands(requests)))

	s.mu.Lock()
	defer s.mu.Unlock()
	s.batches[number] = b
	return b
}

// launch proposes b and answers its requests.
//
// If the nodes are near, only one batch is in flight, so launch does this in the caller's goroutine. If they are far,
// it starts a goroutine and returns. That goroutine may wait for the leader's reply after the decision, until listening
// is done.
func (s *session) launch(ctx, listening context.Context, b *Batch, d distance) {
	if d == near {
		r := newBatchRun(ctx, s, b, nil, d)
		r.run()
		r.close()
		s.finish(b)
		return
	}

	own, earlier := s.window.add()
	s.listeners.Go(func() {
		r := newBatchRun(ctx, s, b, earlier, d)
		defer r.close()

		r.run()
		earlier.await() // run does not wait for the previous batch if b was abandoned, or if the front end stops
		s.finish(b)
		close(own)
		r.awaitLeaderReply(listening)
	})
}

// lost closes the session, because a majority of the nodes does not know it. If it was opened through a relay, that
// relay may have lied about the registration, so the next session is opened through another one.
func (s *session) lost() {
	s.proposer.logger.Warn("the nodes no longer know this front end's session, so it is opening a new one", "session", s.id)
	s.proposer.targets.Avoid(s.opened)
	s.end()
}

// collect waits until there is a leader and a request waits, and takes all requests that wait then.
// It returns nil if ctx ends first. Until there is a leader, requests stay in the queue, so that
// their callers can still withdraw them.
func (s *session) collect(ctx context.Context) []*request {
	p := s.proposer
	for p.queue.wait(ctx) {
		s.fillWait.wait(ctx, &p.queue)
		if view := p.members.View(); !view.HasLeader() {
			p.members.Refresh()
			view.AwaitChange(ctx)
		} else if requests := p.withoutSales(p.queue.take(cluster.MaxBatchCommands)); len(requests) > 0 {
			fitStreams(requests, s.batchLimit(requests))
			return requests
		}
	}
	return nil
}

// finish keeps b, which has been answered, for a while, so that votes that arrive late can be judged.
func (s *session) finish(b *Batch) {
	if b.watch != nil {
		b.watch.newest.Store(b)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b.requests = nil
	s.decided = append(s.decided, b)
	s.decidedBytes += b.resultBytes()
	for s.keepsTooMuchLocked() {
		oldest := s.decided[0]
		s.decided[0] = nil
		s.decided = s.decided[1:]
		s.decidedBytes -= oldest.resultBytes()
		delete(s.batches, oldest.number)
	}
}

// keepsTooMuchLocked reports whether the oldest decided batch has to be forgotten.
func (s *session) keepsTooMuchLocked() bool {
	if len(s.decided) <= 1 { // the newest stays, however large it is
		return false
	}
	return len(s.decided) > decidedLimit || s.decidedBytes > decidedByteLimit
}

// listen receives the votes of every node until ctx ends.
func (s *session) listen(ctx context.Context) {
	var group sync.WaitGroup
	defer group.Wait()
	listening := map[*members.Node]bool{}
	for {
		view := s.proposer.members.View()
		maps.DeleteFunc(listening, func(n *members.Node, _ bool) bool { return n.IsDropped() })
		for _, n := range view.Nodes {
			if !listening[n] {
				listening[n] = true
				group.Go(func() { s.listenTo(ctx, n) })
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-view.Replaced:
		}
	}
}

func (s *session) listenTo(ctx context.Context, n *members.Node) {
	for ctx.Err() == nil && !n.IsDropped() {
		err := n.Replica.Votes(ctx, s.id, func(votes []cluster.Vote) error {
			s.receive(n, votes)
			return nil
		})
		if ctx.Err() == nil {
			s.proposer.logger.Debug("votes ended", "node", n.Address, "error", err)
			s.proposer.members.Refresh()
		}
		wait.For(ctx, 10*members.RetryPause)
	}
}

// receive adds a node's votes to their batches.
func (s *session) receive(n *members.Node, votes []cluster.Vote) {
	known := s.proposer.members.View().Configuration.Index
	for i := range votes {
		// Session 0 marks an entry that is not from a front end, and may be a membership change. A vote under a newer
		// topology also means that the view is outdated.
		if votes[i].Session == 0 || quorum.Outdates(votes[i].Topology, known) {
			s.proposer.members.Refresh()
		}
		if votes[i].Session != s.id {
			continue
		}
		s.mu.Lock()
		b := s.batches[votes[i].Batch]
		s.mu.Unlock()
		if b != nil {
			s.cast(b, n, &votes[i], nil)
		}
	}
}

// cast adds vote, which came from n, to b. results is the encoded results of n, or nil if only their digest is known.
// If b is already decided, the vote is only judged.
func (s *session) cast(b *Batch, n *members.Node, vote *cluster.Vote, results []byte) {
	if !n.Is(vote.Node) { // a wrong node must not vote in the name of another
		return
	}
	if ballot := quorum.NewBallot(vote, results); !b.cast(ballot) {
		s.proposer.judge.Ballot(b, ballot)
	}
}

// castReply adds the vote and the results in reply, which came from n, to b.
func (s *session) castReply(b *Batch, n *members.Node, reply *cluster.BatchReply) {
	results := reply.Results
	if results == nil { // missing results are wrong results; nil would mean that they are not known yet
		results = []byte{}
	}
	s.cast(b, n, &reply.Vote, results)
}
