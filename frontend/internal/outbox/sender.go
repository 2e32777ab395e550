package outbox

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/program/crash"
)

const (
	// pollInterval is how often the sender reads the feed, and standbyInterval how often the others look at its work.
	pollInterval    = 250 * time.Millisecond
	standbyInterval = time.Second
	// clusterTimeout limits one round, and the reads for one message.
	clusterTimeout = 10 * time.Second
	// closeTimeout limits the last write of a front end that is shutting down.
	closeTimeout = time.Second
	// heartbeatInterval is how often the sender writes while slow deliveries are running, so that nobody takes over.
	heartbeatInterval = takeoverDelay / 3
	// rushChanges new changes in one pollInterval mean a rush, which is considered to last for rushMemory. A message costs more
	// processor time than a booking, so only a few are sent meanwhile.
	rushChanges = 25
	rushMemory  = time.Second
	// recordsPerLane is enough to find work for a whole window behind the records that are being delivered.
	recordsPerLane = 24
	// maxMoveBytes limits the results and the postponed edits in one write; see maxCollected.
	maxMoveBytes = 32 << 10
)

// sender is the state of Run. Each round begins by reading the outbox, so a write with an unknown outcome needs no care.
type sender struct {
	outbox     *Outbox
	instance   uint64
	deliveries *deliveries
	standby    standby
	failureLog condition.Condition

	isActive  bool      // the outbox had this instance as its sender in the last round
	nextPoll  time.Time // of the feed
	feedError error     // of the last poll
	lastWrite time.Time
	rushUntil time.Time
	// recentChanges counts the new changes since the last regular poll. Finished deliveries cause additional ones.
	recentChanges int
}

// Run sends messages, or stands by while another front end does, until ctx is done. The cluster should stay usable until
// it returns. Without a mailer, it only watches whether somebody sends them.
func (o *Outbox) Run(ctx context.Context) {
	if o.Mailer == nil {
		o.watch(ctx)
		return
	}

	s := &sender{outbox: o, instance: rand.Uint64(), deliveries: newDeliveries(o)}
	s.failureLog.Grace = takeoverDelay
	defer s.close(ctx)
	for ctx.Err() == nil {
		var pause time.Duration
		err := crash.Catch(o.Logger, "the outbox", func() (err error) {
			pause, err = s.round(ctx)
			return err
		})
		s.noteRound(cmp.Or(err, s.feedError))
		if errors.Is(err, crash.ErrPanic) {
			pause = time.Minute // each one logs a stack
		} else if err != nil {
			pause = pollInterval
		}
		s.deliveries.await(ctx, pause, err == nil && !s.isRush())
	}
}

func (s *sender) isRush() bool { return time.Now().Before(s.rushUntil) }

func (s *sender) owns(t *table) bool { return t.Head.Sender != "" && t.instance == s.instance }

// round reads the outbox, writes to it at most once, and returns the time until the next round.
func (s *sender) round(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()

	// After a rollback, the outbox has messages that were sent long ago, and offers of seats that have been sold.
	if s.outbox.Cluster.Standing().IsStopped {
		s.isActive = false
		s.feedError = nil
		s.deliveries.cancel()
		return standbyInterval, nil
	}

	t, err := s.outbox.read(ctx, recordsPerLane)
	if err != nil {
		return 0, err
	}
	s.outbox.observe(&t)

	wasActive := s.isActive
	s.isActive = s.owns(&t)
	if s.isActive {
		if x := s.deliveries.index; !wasActive || x.hasExcessSightings() {
			x.restart(&t)
		}
		s.standby = standby{hasSent: true}
		return s.work(ctx, &t)
	}

	// An operator has stopped the mail, or another front end has taken over.
	s.feedError = nil
	s.deliveries.cancel()
	if len(s.deliveries.finished) > 0 {
		return 0, s.save(ctx, &t, collection{})
	}
	return s.standBy(ctx, &t)
}

// work is a round of the active sender.
func (s *sender) work(ctx context.Context, t *table) (time.Duration, error) {
	x := s.deliveries.index
	isComplete, hasRequest, err := x.update(ctx, s.outbox.Cluster, t)
	switch {
	case err != nil:
		return 0, err
	case !isComplete && s.needsHeartbeat():
		return 0, s.save(ctx, t, collection{isBehind: true})
	case !isComplete:
		return 0, nil
	}

	before := t.progress
	t.isFailing = hasDueRecord(t) && s.outbox.Mailer.Health().Failing
	// A sign-in or an operator's test also shows that the server accepts messages.
	if t.Counts[cluster.RefusedLane] == 0 || s.outbox.Mailer.LastDelivery().After(t.refusedSince) {
		t.refusal = ""
	}

	// A letter must not overtake an earlier change, and results are recorded only with the changes before them; see save.
	var found collection
	isPolled := hasRequest || len(s.deliveries.finished) > 0 || !time.Now().Before(s.nextPoll)
	if isPolled {
		found = s.poll(ctx, t)
	}
	// The nodes may have been rolled back while this round was waiting for them.
	if t.Head.Mode == cluster.OutboxRunning && !t.isFailing && !s.outbox.Cluster.Standing().MayBeRolledBack {
		s.deliveries.start(ctx, s.withSettledEdits(ctx, t), s.windows(found.more))
	}

	pause := time.Until(s.nextPoll)
	if t.progress != before || len(s.deliveries.finished) > 0 || x.hasUnsettled() || s.deliveries.running > 0 && s.needsHeartbeat() {
		pause = 0
		err = s.save(ctx, t, found)
	}
	if isPolled && err == nil && s.feedError == nil && !found.more && t.news == t.offers {
		x.forgetSightings()
	}
	return pause, err
}

// withSettledEdits returns the records of t, and the first postponed edits if a backlog hides them. They follow all other
// records in the waiting lane, but get their turn by age. If they can't be read, the next round tries again.
func (s *sender) withSettledEdits(ctx context.Context, t *table) []cluster.OutboxRecord {
	if !mayHaveMore(t, cluster.WaitingLane) {
		return t.Records
	}

	postponed := cluster.OutboxKey{Lane: cluster.WaitingLane, Due: 1}
	view, _ := s.outbox.Cluster.Outbox(ctx, cluster.OutboxSearch{After: postponed, Limit: recordsPerLane})
	edits := slices.DeleteFunc(view.Records, func(r cluster.OutboxRecord) bool { return r.Lane != cluster.WaitingLane })
	records := slices.Concat(t.Records, edits)
	slices.SortFunc(records, func(a, b cluster.OutboxRecord) int {
		return cmp.Or(cmp.Compare(a.Lane, b.Lane), cmp.Compare(a.Number, b.Number))
	})
	return records
}

func (s *sender) needsHeartbeat() bool { return time.Since(s.lastWrite) >= heartbeatInterval }

// windows returns how many deliveries of each lane may be unrecorded. If the sender dies, their sum can be repeated.
func (s *sender) windows(isCollecting bool) laneCounts {
	switch {
	case isCollecting: // the records that are about to be added may belong to the same messages
		return laneCounts{cluster.UrgentLane: 3}
	case s.isRush():
		return laneCounts{cluster.UrgentLane: 3, cluster.WaitingLane: 2, cluster.RefusedLane: 1, cluster.UndeliverableLane: 1}
	}
	return laneCounts{cluster.UrgentLane: 3, cluster.WaitingLane: 12, cluster.RefusedLane: 4, cluster.UndeliverableLane: 1}
}

// poll collects from the feed. If that fails, the round continues, because the existing records can still be sent.
func (s *sender) poll(ctx context.Context, t *table) (found collection) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout/2)
	defer cancel()

	found, s.feedError = s.outbox.collect(ctx, &t.progress, s.deliveries.index, s.outbox.isFull(t))
	s.recentChanges += found.changes
	if s.recentChanges >= rushChanges {
		s.rushUntil = time.Now().Add(rushMemory)
	}

	if found.more {
		s.nextPoll = time.Now()
	} else if !time.Now().Before(s.nextPoll) {
		s.nextPoll = time.Now().Add(pollInterval)
		s.recentChanges = 0
	}
	return found
}

// save writes t, what was found, and the results of the finished deliveries.
//
// The results wait until the offers' cursor has reached the end of the feed, for two reasons. If an offer has expired, its
// record is then marked as missed before it can be deleted. And the next sender learns from that cursor which edits the
// recorded messages may already have shown.
func (s *sender) save(ctx context.Context, t *table, found collection) error {
	x := s.deliveries.index
	var recorded []*delivery
	if !found.isBehind {
		recorded = s.deliveries.firstFinished(maxMoveBytes)
	}

	var results []guestMove
	var reports []cluster.OfferReport
	for _, d := range recorded {
		if !found.isRead {
			d.keepOffer()
		}
		results = append(results, d.moves...)
		reports = append(reports, d.reports...)
		if len(d.moves) > 0 { // otherwise the server is down, which isn't a refusal
			t.noteResult(d.result)
		}
	}
	// A move does nothing if an earlier one has taken its record, so the more important ones come first.
	moves := slices.Concat(found.moves, results, x.postponeEdits(maxMoveBytes-sizeOf(results)))

	change := cluster.OutboxWrite{Added: x.plan(found.added), Offers: reports}
	for _, move := range moves {
		change.Moves = append(change.Moves, move.OutboxMove)
	}
	if err := s.outbox.write(ctx, t, change); err != nil {
		return err
	}

	s.lastWrite = time.Now()
	x.apply(moves)
	s.deliveries.forget(recorded)
	return nil
}

// close records the last deliveries, and lets another front end take over without a delay.
func (s *sender) close(ctx context.Context) {
	s.deliveries.cancel()
	if !s.isActive {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	t, err := s.outbox.read(ctx, recordsPerLane)
	if err != nil || !s.owns(&t) {
		return
	}

	var found collection
	if len(s.deliveries.finished) > 0 {
		if isComplete, _, err := s.deliveries.index.update(ctx, s.outbox.Cluster, &t); isComplete && err == nil {
			found = s.poll(ctx, &t)
		}
	}
	t.Head.Sender = ""
	_ = s.save(ctx, &t, found) // a failure has the same effect as a crash
}

func (s *sender) noteRound(err error) {
	s.outbox.observeFailure(err)
	if err == nil {
		s.failureLog.Clear(s.outbox.Logger, "the outbox works again")
	} else {
		s.failureLog.Report(s.outbox.Logger, slog.LevelWarn, "email is delayed, because the outbox cannot be updated", "error", err)
	}
}
