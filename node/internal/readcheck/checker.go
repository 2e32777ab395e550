package readcheck

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/program/condition"
	"dems/internal/program/crash"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// checkPause is the time between the starts of two checks.
	checkPause = 250 * time.Millisecond
	// After each round of samples, a check rests for restFactor times as long as this node's sample took. So hints,
	// true or false, can't keep the nodes busy.
	restFactor = 4
	// The nodes meet at an index by periods of the log's time; see state.State.Meet. If they miss each other, the
	// period doubles.
	firstPeriod = 25 * time.Millisecond
	lastPeriod  = 800 * time.Millisecond
	// maxMisses is how many rounds of one check may be inconclusive.
	maxMisses = 8
	// sampleTimeout limits a round. It allows for the export of a very large state.
	sampleTimeout = 2 * time.Minute
	// Once this node has its sample, the suspect gets as long again, plus suspectPatience.
	suspectPatience = maxLateness + time.Second
	// Once the suspect has responded too, the other voters get as long as this node took, plus peerPatience. It is shorter,
	// because one of them may be down, which would delay every inconclusive round.
	peerPatience = 3 * time.Second
)

// Voter is a node that a check asks for samples.
type Voter interface {
	Sample(ctx context.Context, request cluster.SampleRequest) (cluster.Sample, error)
}

// Checker checks the nodes about which front ends have sent hints. Its methods are safe for concurrent use.
type Checker struct {
	Self   cluster.NodeID
	Logger *slog.Logger
	State  interface {
		Applied() uint64
		Voters() quorum.Voters
	}
	Voter     func(id cluster.NodeID) Voter // returns this node or a peer, or nil if id is unknown
	MayAnswer func() error                  // returns nil if this node is a voter, and has caught up
	Manager   interface {
		AddWrongRead(finding quorum.Finding)
		ClearWrongRead(who cluster.Incarnation)
	}

	passed  condition.Set[cluster.Incarnation] // limits the log lines about passed checks
	running atomic.Int64                       // how many checks are running

	mu       sync.Mutex
	suspects map[cluster.Incarnation]*hints
}

// Hint implements cluster.ReadChecker.
func (c *Checker) Hint(_ context.Context, hint cluster.Hint) error {
	// A node can't convict itself, and a hint about a replaced incarnation says nothing about its successor.
	who := hint.Suspect
	if who.Node == c.Self || !c.State.Voters().Counts(who.Node, who.Number) {
		return nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.suspects == nil {
		c.suspects = map[cluster.Incarnation]*hints{}
	}
	if c.suspects[who] == nil {
		c.suspects[who] = &hints{}
	}
	c.suspects[who].add(hint.Read, time.Now())
	return nil
}

// Run performs the checks that are due, until ctx ends. Each suspect has one check at a time. Those of different suspects
// run concurrently, because a slow or silent one can draw its check out for minutes.
func (c *Checker) Run(ctx context.Context) {
	var checks sync.WaitGroup
	defer checks.Wait()

	for wait.For(ctx, checkPause) {
		if c.MayAnswer() != nil {
			continue
		}
		who, reads := c.takeDue()
		if len(reads) == 0 {
			continue
		}

		checks.Go(func() {
			c.running.Add(1)
			defer c.running.Add(-1)
			open, isReproduced := c.check(ctx, who, reads)

			c.mu.Lock()
			defer c.mu.Unlock()
			c.suspects[who].finish(open, isReproduced, time.Now())
		})
	}
}

// restAfter returns the pause after a sample that took the time took. Concurrent checks rest longer, so that together
// they cause no more work than one.
func (c *Checker) restAfter(took time.Duration) time.Duration {
	checks := time.Duration(max(c.running.Load(), 1))
	return checks*(1+restFactor)*took - took
}

// takeDue returns the suspect whose check has been due the longest, with its reads. It returns no reads if none is due.
func (c *Checker) takeDue() (who cluster.Incarnation, reads []cluster.Read) {
	voters := c.State.Voters()
	c.mu.Lock()
	defer c.mu.Unlock()

	var first *hints
	for suspect, h := range c.suspects {
		switch {
		case h.isRunning:
		case !voters.Counts(suspect.Node, suspect.Number):
			delete(c.suspects, suspect)
		case h.due.IsZero() || h.due.After(time.Now()):
		case first == nil || h.due.Before(first.due):
			who = suspect
			first = h
		}
	}
	if first == nil {
		return who, nil
	}
	return who, first.take()
}

// check tries to reproduce a fault of who with reads, and tells the manager. It returns the reads to check again later.
// That includes one that shows the fault, so that a node that can't be replaced is cleared once it is right again.
func (c *Checker) check(ctx context.Context, who cluster.Incarnation, reads []cluster.Read) (open []cluster.Read, isReproduced bool) {
	for _, read := range reads {
		began := c.State.Applied()
		switch outcome, last := c.checkRead(ctx, who, read); outcome {
		case quorum.CheckReproduced:
			c.Manager.AddWrongRead(quorum.Finding{
				Node: who.Node, Incarnation: who.Number, Index: max(began, last.own.Index), WrongRead: true,
				Expected: last.own.Digest, Answered: last.suspect.Digest,
			})
			return []cluster.Read{read}, true
		case quorum.CheckInconclusive:
			open = append(open, read)
		}
	}

	if len(open) == 0 {
		c.passed.Of(who).Occur(c.Logger, slog.LevelInfo, "a check has not confirmed that a node's reads are wrong", "of", who)
		c.Manager.ClearWrongRead(who)
	}
	return open, false
}

// checkRead repeats read until who has got it wrong quorum.WrongReads times, or right that many times in a row. It also
// returns the last round.
func (c *Checker) checkRead(ctx context.Context, who cluster.Incarnation, read cluster.Read) (quorum.CheckOutcome, round) {
	wrong, rightInARow := 0, 0
	period, late := firstPeriod, lateness{}
	for misses := 0; misses < maxMisses; {
		r := c.sampleAll(ctx, who, cluster.SampleRequest{Read: read, MinIndex: c.State.Applied(), Period: period}, late)
		wait.For(ctx, c.restAfter(r.took))

		switch {
		case r.own == nil && r.suspect == nil && !c.isTemporary(r.ownErr):
			// The read is no longer possible, for example because the history was trimmed.
			return quorum.CheckCleared, r
		case r.own == nil || r.suspect == nil: // silence proves nothing
			return quorum.CheckInconclusive, r
		case r.outcome == quorum.CheckReproduced:
			wrong++
			rightInARow = 0
		case r.outcome == quorum.CheckCleared:
			rightInARow++
		default:
			misses++
			late.learn(&r, period)
			period = min(2*period, lastPeriod)
		}
		if wrong == quorum.WrongReads || rightInARow == quorum.WrongReads {
			return r.outcome, r
		}
	}
	return quorum.CheckInconclusive, round{}
}

// isTemporary reports whether err, the error of this node's own sample, is due to the node's condition and not to the read.
func (c *Checker) isTemporary(err error) bool {
	isCutShort := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	return isCutShort || errors.Is(err, cluster.ErrBusy) || c.MayAnswer() != nil
}

// round is the result of asking all voters for one sample.
type round struct {
	own, suspect *cluster.Sample  // nil if missing
	ownErr       error            // why own is missing
	all          []cluster.Sample // those that have arrived
	outcome      quorum.CheckOutcome
	took         time.Duration // for this node's sample
	perEntry     time.Duration // the average time between two log entries during the round; 0 if there were none
}

// sampleAll sends request to all voters, and returns as soon as their samples show whether who is wrong, or can't show
// it any more. Voters that are late get the request earlier than the others.
func (c *Checker) sampleAll(
	ctx context.Context, who cluster.Incarnation, request cluster.SampleRequest, late lateness,
) (r round) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()

	voters, began := c.State.Voters(), time.Now()
	sampleOf := func(ctx context.Context, voter cluster.Incarnation) *cluster.Sample {
		if delay := late.delayOf(voter.Node); delay > 0 && !wait.For(ctx, delay) {
			return nil
		}
		sample, err := c.sample(ctx, voter, request)
		if voter.Node == c.Self {
			r.ownErr = err // ask.All waits for this goroutine
		}
		return sample
	}

	awaited := 2 // this node and the suspect
	for voter, sample := range ask.All(ctx, voters, sampleOf) {
		switch {
		case voter.Node == c.Self:
			r.own = sample
			r.took = time.Since(began) - late.delayOf(c.Self)
			defer time.AfterFunc(r.took+suspectPatience, cancel).Stop()
			awaited--
		case voter == who:
			r.suspect = sample
			awaited--
		}
		if awaited == 0 {
			defer time.AfterFunc(r.took+peerPatience, cancel).Stop()
		}
		if sample != nil {
			r.all = append(r.all, *sample)
		}
		if r.own == nil || r.suspect == nil {
			continue
		}

		r.outcome = quorum.CheckRead(voters, *r.own, *r.suspect, r.all)
		if r.outcome != quorum.CheckInconclusive || r.own.Index != r.suspect.Index {
			break
		}
	}

	if applied := c.State.Applied(); applied > request.MinIndex {
		r.perEntry = time.Since(began) / time.Duration(applied-request.MinIndex)
	}
	return r
}

// sample returns the sample of voter, or nil if it provides none. The error is that of the request.
func (c *Checker) sample(ctx context.Context, voter cluster.Incarnation, request cluster.SampleRequest) (*cluster.Sample, error) {
	node := c.Voter(voter.Node)
	if node == nil {
		return nil, nil
	}

	var sample cluster.Sample
	err := crash.Catch(c.Logger, "the check of a read", func() (err error) { // this node's own sample runs right here
		sample, err = node.Sample(ctx, request)
		return err
	})
	if err != nil || sample.Voter != voter {
		return nil, err
	}
	return &sample, nil
}
