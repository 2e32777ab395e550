package outbox

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"dems"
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
	// rushChanges new changes in one poll mean a rush, which is considered to last for rushMemory. A message costs more
	// processor time than a booking, so only a few are sent meanwhile.
	rushChanges = 25
	rushMemory  = time.Second
	// recordsPerLane is enough to find work for a whole window behind the records that are being delivered.
	recordsPerLane = 24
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
}

// Run sends messages, or stands by while another front end does, until ctx is done. The cluster should stay usable until
// it returns. It returns immediately if the front end has no mailer.
func (o *Outbox) Run(ctx context.Context) {
	if o.Mailer == nil {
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

	t, err := s.outbox.read(ctx, recordsPerLane)
	if errors.Is(err, dems.UpgradeRequired) {
		return standbyInterval, nil
	}
	if err != nil {
		return 0, err
	}
	s.outbox.observe(&t)

	s.isActive = s.owns(&t)
	if s.isActive {
		s.standby = standby{hasSent: true}
		return s.work(ctx, &t)
	}

	// An operator has stopped the mail, or another front end has taken over.
	s.feedError = nil
	s.deliveries.cancel()
	if len(s.deliveries.finished) > 0 {
		return 0, s.save(ctx, &t, nil)
	}
	return s.standBy(ctx, &t)
}

// work is a round of the active sender.
func (s *sender) work(ctx context.Context, t *table) (time.Duration, error) {
	before := t.progress
	t.isFailing = hasDueRecord(t) && s.outbox.Mailer.Health().Failing
	if t.Head.Mode == cluster.OutboxRunning && !t.isFailing {
		s.deliveries.start(ctx, t.Records, s.windows(t))
	}
	if t.Counts[cluster.RefusedLane] == 0 {
		t.refusal = ""
	}

	var found collection
	if !time.Now().Before(s.nextPoll) {
		found = s.poll(ctx, t)
	}

	needsHeartbeat := s.deliveries.running > 0 && time.Since(s.lastWrite) >= heartbeatInterval
	if t.progress == before && len(s.deliveries.finished) == 0 && !needsHeartbeat {
		return time.Until(s.nextPoll), nil
	}
	return 0, s.save(ctx, t, found.records)
}

// windows returns how many deliveries of each lane may be unrecorded. If the sender dies, their sum can be repeated.
func (s *sender) windows(t *table) laneCounts {
	windows := laneCounts{cluster.UrgentLane: 3, cluster.WaitingLane: 12, cluster.RefusedLane: 4, cluster.UndeliverableLane: 1}
	if s.isRush() {
		windows[cluster.WaitingLane], windows[cluster.RefusedLane] = 2, 1
	}
	// The rest of this change is about to be added. It may list a guest again, who should get only one message.
	if t.news.done > 0 && !s.outbox.isFull(t) && s.feedError == nil {
		windows[cluster.WaitingLane] = 0
	}
	return windows
}

// poll collects from the feed. If that fails, the round continues, because the existing records can still be sent.
func (s *sender) poll(ctx context.Context, t *table) (found collection) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout/2)
	defer cancel()

	found, s.feedError = s.outbox.collect(ctx, t)
	if found.changes >= rushChanges {
		s.rushUntil = time.Now().Add(rushMemory)
	}
	if !found.more {
		s.nextPoll = time.Now().Add(pollInterval)
	}
	return found
}

// save writes t, the added records, and the results of the finished deliveries.
func (s *sender) save(ctx context.Context, t *table, added []cluster.OutboxRecord) error {
	change := cluster.OutboxWrite{Added: added}
	for _, d := range s.deliveries.finished {
		change.Moves = append(change.Moves, *d.move)
		t.noteResult(d.result)
	}
	if err := s.outbox.write(ctx, t, change); err != nil {
		return err
	}

	s.lastWrite = time.Now()
	s.deliveries.forgetFinished()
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
	if t, err := s.outbox.read(ctx, 0); err == nil && s.owns(&t) {
		t.Head.Sender = ""
		_ = s.save(ctx, &t, nil) // a failure has the same effect as a crash
	}
}

func (s *sender) noteRound(err error) {
	s.outbox.observeFailure(err)
	if err == nil {
		s.failureLog.Clear(s.outbox.Logger, "the outbox works again")
	} else {
		s.failureLog.Report(s.outbox.Logger, slog.LevelWarn, "email is delayed, because the outbox cannot be updated", "error", err)
	}
}
