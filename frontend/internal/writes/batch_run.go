package writes

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// VoteTimeout is how long a batch waits for votes before it asks the voters that have not
	// voted.
	VoteTimeout = 50 * time.Millisecond
	// LeaderTimeout is how long the first attempt may take to answer, and a majority to vote after
	// the answer, before the batch is proposed again. It is also how long a split vote waits for
	// results.
	LeaderTimeout = time.Second
	// longestTimeouts is the largest factor by which LeaderTimeout and SessionTimeout are extended for slow nodes; see
	// firstTimeout and Proposer.openSession.
	longestTimeouts = 4
	// askPause is the least time between two requests to the same node for its results of one batch.
	askPause = 20 * time.Millisecond
	// askTimeout limits one such request.
	askTimeout = time.Second
	// usualCommandBytes is the memory reserved for the encoding of each command. Most fit.
	usualCommandBytes = 80
)

// runState is the state of a batch that has no majority yet.
//
// Whatever its runState, a batch finishes when a majority has voted for the same results and the same state digest;
// when no majority is possible any more, so that each command is decided separately; when no caller is waiting any
// more; or when the front end stops.
type runState int

const (
	idle       runState = iota // the batch is to be proposed as soon as there is a leader
	proposed                   // the front end waits for the reply to its proposal
	applied                    // the reply has come, and the front end waits for a majority of votes
	backingOff                 // the proposal has failed, and the next one follows after a pause
)

// An event is a set of transitions: it maps each state in which it has an effect to the next state.
//
// An attempt that is given up in the state proposed may still be applied. It is safe to propose the batch again anyway,
// because the nodes execute each batch number of a session only once.
type event map[runState]runState

var (
	submitted    = event{idle: proposed}                                  // the batch was sent to a node
	answered     = event{proposed: applied}                               // the node has applied the batch
	failed       = event{proposed: backingOff}                            // the node rejects it, or the connection breaks
	overdue      = event{proposed: idle, applied: idle}                   // no answer or no majority in time
	pauseOver    = event{backingOff: idle}                                // see members.RetryPause
	leaderCutOff = event{proposed: idle}                                  // the leader can now be reached only through a relay
	otherLeader  = event{proposed: idle, applied: idle}                   // the view has another leader, but no later term
	newLeader    = event{proposed: idle, applied: idle, backingOff: idle} // the view has another leader, in a later term
)

// attempt is one proposal of a batch and its outcome.
type attempt struct {
	target  Target
	term    uint64 // of the leader, as far as it was known
	entry   []byte
	started time.Time
	stop    context.CancelFunc // cancels the call
	reply   cluster.BatchReply
	err     error
}

// isOutcomeUnknown reports whether the batch may be in the log although a has failed. If the leader says that it has
// not appended the batch, the front end believes it. It does not believe a relay, which may have passed the batch on.
func (a *attempt) isOutcomeUnknown() bool {
	return cluster.KindOf(a.err) == cluster.UnknownOutcome || !a.target.isLeader()
}

// suggestsLostLeader reports whether the failure of a is a reason to have the other nodes check on the leader.
func (a *attempt) suggestsLostLeader() bool {
	refusal, isRefusal := errors.AsType[*cluster.ReplicaError](a.err)
	if !isRefusal || a.isOutcomeUnknown() {
		return true
	}

	switch refusal.Kind {
	case cluster.NotApplied: // the proposal could not be sent, or the leader is overloaded or shutting down
		return true
	case cluster.NotLeader: // a leader that was killed and has restarted knows no leader, before its peers notice
		return refusal.Leader == ""
	default:
		return false
	}
}

// variant is a version of the batch that has been proposed. If callers abandon their requests between two attempts, the
// batch is proposed again without those, under the same number. So each variant has fewer requests than the one before.
type variant struct {
	entry    cluster.Digest // digest of the log entry; the nodes' results include it
	requests []*request
}

// batchRun proposes one batch until a majority has executed it. Its fields belong to the goroutine that calls run.
type batchRun struct {
	session  *session
	proposer *Proposer
	batch    *Batch
	earlier  flight // of the previous batch, which has to be answered first
	distance distance
	ctx      context.Context
	cancel   context.CancelFunc

	started         time.Time
	state           runState
	since           time.Time       // when the state began
	attempt         *attempt        // the latest; nil while idle
	ended           chan *attempt   // receives each attempt when its call returns
	timer           *time.Timer     // when to suspect the leader or, while backing off, when to propose again
	timeout         time.Duration   // starts at firstTimeout, and doubles each time it expires, to relieve a slow cluster
	mayBeApplied    int             // how many escalations, and finished or abandoned attempts, may be in the log, now or later
	variants        []variant       // the oldest first
	splitSince      time.Time       // when the vote became split or scattered; zero if it is neither
	escalated       chan escalation // receives the outcome of each escalation
	escalatedAt     time.Time       // when the batch was last escalated
	isRejectedByAll bool            // another escalation would be pointless
	asking          sync.Map        // the nodes that are being asked for their results, or were just asked
	group           sync.WaitGroup
}

// newBatchRun returns the run of b. The caller calls run, and then close.
func newBatchRun(ctx context.Context, s *session, b *Batch, earlier flight, d distance) *batchRun {
	ctx, cancel := context.WithCancel(ctx)
	return &batchRun{
		session: s, proposer: s.proposer, batch: b, earlier: earlier, distance: d, ctx: ctx, cancel: cancel,
		ended: make(chan *attempt), timer: time.NewTimer(time.Hour), timeout: firstTimeout(s.window.lastTook()),
		started: time.Now(), escalated: make(chan escalation),
	}
}

// close cancels the calls to nodes that are still in progress, and waits for them.
func (r *batchRun) close() {
	r.timer.Stop()
	r.cancel()
	r.group.Wait()
}

// firstTimeout returns how long the first attempt may take. last is how long the previous batch took. With a fixed
// timeout, every batch would be proposed twice if the disks are slow, and the duplicate would delay the next batch.
func firstTimeout(last time.Duration) time.Duration {
	return min(max(LeaderTimeout, 2*last), longestTimeouts*LeaderTimeout)
}

// run proposes the batch until it is decided, and answers its requests.
func (r *batchRun) run() {
	ticker := time.NewTicker(VoteTimeout)
	defer ticker.Stop()
	for {
		view := r.proposer.members.View()
		count := r.batch.tally(view)

		// Both kinds of decision wait for the previous batch, so that strikes are counted, and requests are requeued,
		// in the order of the batches.
		if count.Won {
			r.noteMajority(view, time.Since(r.started))
			r.earlier.await()
			r.answerWhole(view, &count)
			return
		}
		if r.isSplit(&count) {
			r.earlier.await()
			r.answerEach(view)
			return
		}

		// Votes are only digests. The results normally come with the reply to the proposal, so no node is asked for
		// them while that reply is outstanding.
		if r.state != proposed {
			r.ask(view.Named(count.Missing))
		}
		if hasRequests := r.proposeIfDue(view); !hasRequests {
			return
		}
		escalationDue := r.escalateIfDue(view)

		select {
		case <-escalationDue:
		case <-r.batch.voted: // count again
		case <-view.Replaced: // the leader or the voters may have changed
		case ended := <-r.ended:
			r.handle(ended)
		case outcome := <-r.escalated:
			r.handleEscalation(outcome)
		case <-r.timer.C:
			r.handleTimer()
		case <-ticker.C:
			if r.isAbandoned() {
				return
			}
			r.handleVoteTimeout(view, &count)
		case <-r.ctx.Done():
			r.answerStopped()
			return
		}
	}
}

// handleVoteTimeout is called after each VoteTimeout without a decision. The view may be outdated, a stream of votes may have
// broken, or the proposal may be lost, and the front end cannot tell which. So it acts on all three.
func (r *batchRun) handleVoteTimeout(view *members.View, count *quorum.Count) {
	r.proposer.members.Refresh()
	r.ask(view.Named(count.Missing))
	r.ask(r.batch.silent(view))
	r.checkTimeout()
}

// awaitLeaderReply waits for the leader's reply if the batch was decided without it, from a follower's results. The
// reply is still judged as a vote, and shows how long the leader takes. Cancelling the call could also delay the next
// batch: the leader would then not know whether the proposal is still in its log, and might have to commit a Raft
// barrier to find out.
func (r *batchRun) awaitLeaderReply(ctx context.Context) {
	if decided, _ := r.batch.Decided(); decided == nil || r.state != proposed { // abandoned, or no reply is outstanding
		return
	}

	r.timer.Reset(LeaderTimeout)
	for r.state == proposed {
		select {
		case ended := <-r.ended:
			r.handle(ended)
		case <-r.timer.C:
			r.proposer.targets.fail(r.attempt.target)
			return
		case <-ctx.Done():
			return
		}
	}
	r.recordLeaderProven()
}

// recordLeaderProven is called once the batch has a majority. If the leader has replied to the proposal, it is marked
// as proven, which gives it preference over other nodes that claim to lead; see quorum.Configuration.Leader.
func (r *batchRun) recordLeaderProven() {
	if r.state == applied {
		r.attempt.target.Leader.Learn(func(peer *quorum.Peer) { peer.Proven = true })
	}
}

// attempts returns how many attempts may be in the log, now or later, including the one in progress.
func (r *batchRun) attempts() int {
	if r.state == proposed {
		return r.mayBeApplied + 1
	}
	return r.mayBeApplied
}

// noteMajority records how long the batch took to get its majority.
func (r *batchRun) noteMajority(v *members.View, took time.Duration) {
	r.noteRoute(v, took)
	r.proposer.metrics.Decided.Observe(took.Seconds())
	r.session.window.decided(took)
	r.proposer.escalator.noteBatch(v, took)
	// With near nodes, the next batch starts only after this one, and may wait briefly for this batch's clients.
	if r.distance == near {
		r.session.fillWait.answering(len(r.batch.requests), r.proposer.queue.length(), took)
	}
}

// on makes the transition for e. It reports false if e has no effect in the current state.
func (r *batchRun) on(e event) bool {
	next, found := e[r.state]
	if !found {
		return false
	}
	if next == idle {
		if r.state == proposed { // cancelling the call does not take the entry out of the leader's log
			r.attempt.stop()
			r.mayBeApplied++
		}
		r.attempt = nil
	}
	r.state = next
	r.since = time.Now()
	return true
}

// proposeIfDue proposes the batch if it is idle. It reports false if all requests have been abandoned or requeued, so that
// nothing is left to propose.
func (r *batchRun) proposeIfDue(v *members.View) (hasRequests bool) {
	if v.Leader == nil {
		return true
	}
	if r.ctx.Err() != nil { // the front end stops, and a proposal now would leave the outcome of the requests unknown
		return true
	}

	to := r.proposer.targets.Choose(v)
	r.followLeader(v, to)
	if r.state != idle {
		return true
	}

	switch r.checkRollback() {
	case Unverified: // the next VoteTimeout tries again
		return true
	case LossSuspected, LossProven: // the queue separates the sales from the other requests
		r.earlier.await()
		r.requeue(r.mayBeApplied > 0)
		return false
	}

	// Requests whose callers have left are dropped, but only while no attempt can be in the log. After that, the nodes
	// may return the results of that attempt, so the batch has to stay as it is.
	if r.mayBeApplied == 0 {
		r.batch.requests = markProposed(r.batch.requests)
	}
	if len(r.batch.requests) == 0 {
		return false
	}

	r.propose(to, v.Term)
	if r.distance == far { // a follower's results can arrive before the reply of a distant leader
		r.subscribeToResults(earlyResultsNode(v))
	}
	return true
}

// followLeader gives up the latest attempt if its target is outdated. to is the target that would be chosen now, under
// v.
func (r *batchRun) followLeader(v *members.View, to Target) {
	latest := r.attempt
	if latest == nil {
		return
	}

	isOtherLeader := latest.target.Leader != v.Leader
	switch {
	case isOtherLeader && latest.term < v.Term:
		// There has been an election, so the batch is proposed immediately, even during the pause after a failure.
		r.on(newLeader)
	case isOtherLeader:
		// Only the front end's guess about the leader has changed, as it can after each failure. The pause after a
		// failure still applies, or the batch would be sent from node to node in a tight loop.
		r.on(otherLeader)
	case latest.target.isLeader() && !to.isLeader():
		r.on(leaderCutOff)
	}
}

// markProposed marks requests as proposed. It returns those that are not abandoned.
func markProposed(requests []*request) []*request {
	isAbandoned := func(r *request) bool { return !r.state.CompareAndSwap(isWaiting, isProposed) }
	return slices.DeleteFunc(slices.Clone(requests), isAbandoned)
}

// propose starts an attempt: it sends the batch to the target to, whose leader has the given term.
func (r *batchRun) propose(to Target, term uint64) {
	b := r.batch
	commands := commandsOf(b.requests)
	entry := cluster.AppendEntry(make([]byte, 0, usualCommandBytes*(len(commands)+1)), &cluster.Entry{
		Kind:  cluster.BatchEntry,
		Batch: cluster.Batch{Session: b.session, Number: b.number, Commands: commands, Independent: b.isIndependent},
	})
	if r.isNewVariant() {
		r.variants = append(r.variants, variant{cluster.DigestOf(entry), b.requests})
	}

	ctx, stop := context.WithCancel(r.ctx)
	a := &attempt{target: to, term: term, entry: entry, started: time.Now(), stop: stop}
	r.on(submitted)
	r.attempt = a
	r.proposer.targets.use(to)
	r.tryLeaderIfDue(a)
	r.timer.Reset(r.proposer.suspector.deadline())
	r.group.Go(func() {
		defer stop()
		a.reply, a.err = to.Node.Replica.Propose(ctx, entry)
		select {
		case r.ended <- a:
		case <-r.ctx.Done():
		}
	})
}

// isNewVariant reports whether the batch has not been proposed with its current requests. Requests are only ever
// dropped, so their number identifies a variant.
func (r *batchRun) isNewVariant() bool {
	if len(r.variants) == 0 {
		return true
	}
	last := r.variants[len(r.variants)-1]
	return len(last.requests) != len(r.batch.requests)
}

// handle records the outcome of a and enters the next state.
func (r *batchRun) handle(a *attempt) {
	if a.err == nil { // a reply is a vote, even if its attempt was given up
		r.session.castReply(r.batch, a.target.Node, &a.reply)
	}

	switch {
	case a != r.attempt: // the attempt was given up, and was counted in mayBeApplied at that time
	case a.err == nil:
		r.handleReply(a)
	default:
		r.handleFailure(a)
	}
}

// handleReply handles the success of a, the latest attempt. The reply is only one vote, and decides nothing yet.
func (r *batchRun) handleReply(a *attempt) {
	r.proposer.suspector.answered(time.Since(a.started))
	r.mayBeApplied++
	r.on(answered)
	// A leader that is cut off from the other nodes right after the commit can reply, but the others never get to vote.
	// So the leader is still suspected if the votes take too long.
	r.timer.Reset(r.proposer.suspector.voteDeadline())
}

// handleFailure handles the error of a, the latest attempt.
func (r *batchRun) handleFailure(a *attempt) {
	r.proposer.logger.Debug("proposal failed", "node", a.target.Node.Address, "batch", r.batch.number, "error", a.err)
	if a.isOutcomeUnknown() {
		r.mayBeApplied++
	}
	if a.suggestsLostLeader() {
		r.proposer.suspector.suspect(a.target.Leader)
	}

	r.on(failed)
	r.releaseUnappliedRequests()
	r.timer.Reset(members.RetryPause)
	r.proposer.targets.refused(a.target)
}

// releaseUnappliedRequests marks the requests as waiting if no attempt can be in the log. A caller that gives up before
// the next attempt can then be told that nothing has happened.
func (r *batchRun) releaseUnappliedRequests() {
	if r.attempts() > 0 {
		return
	}
	for _, request := range r.batch.requests {
		request.state.CompareAndSwap(isProposed, isWaiting)
	}
}

// handleTimer ends the pause after a failure, or suspects a leader that takes too long.
func (r *batchRun) handleTimer() {
	switch {
	case r.state == backingOff:
		r.on(pauseOver)
	case r.attempt != nil:
		// The attempt continues, because the leader may only be slow. If it is gone, the nodes elect another one.
		r.proposer.suspector.suspect(r.attempt.target.Leader)
		r.timer.Reset(SuspicionPause)
	}
}

// checkTimeout gives up an attempt that takes too long to be answered, or to get a majority. The
// batch is then proposed again, to another node if there is a better one.
func (r *batchRun) checkTimeout() {
	if time.Since(r.since) <= r.timeout {
		return
	}

	last := r.attempt // the transition forgets it
	if r.on(overdue) {
		r.proposer.targets.fail(last.target)
		r.timeout *= 2
	}
}

// isAbandoned reports whether nobody waits for an answer any more.
func (r *batchRun) isAbandoned() bool {
	return !slices.ContainsFunc(r.batch.requests, func(r *request) bool { return r.state.Load() != isAbandoned })
}

// isSplit reports whether each command has to be decided separately, because count shows that no majority is possible
// for the whole batch.
func (r *batchRun) isSplit(count *quorum.Count) bool {
	if !count.Split && !count.Scattered {
		r.splitSince = time.Time{}
		return false
	}
	if r.splitSince.IsZero() {
		r.splitSince = time.Now()
	}

	if count.Split && len(count.Missing) == 0 { // the results of all nodes are here, so waiting would add nothing
		return true
	}
	// Missing results and votes get some time to arrive, but a wrong node may never send them.
	return time.Since(r.splitSince) > LeaderTimeout
}

// ask asks nodes for their results, which also count as votes. It skips a node that is being asked, or was asked less
// than askPause ago. A wrong node may return useless results every time, and would otherwise be asked in a tight loop.
func (r *batchRun) ask(nodes []*members.Node) {
	for _, n := range nodes {
		if _, asking := r.asking.LoadOrStore(n, nil); asking {
			continue
		}
		r.group.Go(func() {
			defer r.asking.Delete(n)
			if reply, err := r.batch.AskResults(r.ctx, n); err == nil {
				r.session.castReply(r.batch, n, &reply)
			}
			wait.For(r.ctx, askPause)
		})
	}
}

// subscribeToResults asks n, which may be nil, to send its results as soon as it has applied the batch. Errors are
// ignored, because the leader's results arrive a little later anyway.
func (r *batchRun) subscribeToResults(n *members.Node) {
	if n == nil {
		return
	}
	r.group.Go(func() {
		ctx, cancel := context.WithTimeout(r.ctx, askTimeout)
		defer cancel()
		if reply, err := n.Replica.AwaitResults(ctx, r.batch.session, r.batch.number); err == nil {
			r.session.castReply(r.batch, n, &reply)
		}
	})
}
