package outbox

import (
	"context"
	"errors"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/contact"
	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/program/crash"
)

const (
	// stagePreparing is the stage of a failure before the mail server is asked.
	stagePreparing mail.Stage = "preparing the message"

	// A message that may fail because of its content lets later ones pass once its suspicion is stepAsideAt. That takes
	// three rejections in a row, or ten deferrals, which last about half an hour.
	stepAsideAt          = 10
	suspicionOfRejection = 4
	suspicionOfDeferral  = 1
)

// deliver makes one attempt to send the next message of the guest of d, and stores the outcome in d.
func (o *Outbox) deliver(ctx context.Context, x *index, d *delivery) {
	err := crash.Catch(o.Logger, "a message to a guest", func() error { return o.attempt(ctx, x, d) })
	if d.draft == nil {
		return
	}

	if err != nil && ctx.Err() == nil {
		// The cause may lie in this record, so it must make way for the others.
		d.result = mail.Result{Outcome: mail.Refused, Stage: stagePreparing, Reason: err.Error()}
		d.retryLater()
	}
	o.metrics.count(d.result)
	d.moves = append(d.moves, x.noteAttempt(d)...)
}

func (o *Outbox) attempt(ctx context.Context, x *index, d *delivery) (err error) {
	priority := mail.Normal
	if d.isOffer { // in any lane, because it may have been refused once
		priority = mail.Urgent
	} else if d.record.Lane == cluster.RefusedLane {
		priority = mail.Retry
	}

	var made rendering
	d.result = o.Mailer.SendFunc(ctx, priority, func() *message.Message {
		if o.Mailer.Health().Failing { // a whole window of failed logins could lock the account
			return nil
		}
		// The turn may have been long in coming, so only now is it clear which records the message stands for.
		if d.draft = x.take(d.record.Customer, d.record.Number); d.draft == nil {
			return nil
		}

		made, err = o.render(ctx, d.draft)
		switch {
		case errors.Is(err, errOfferMissed):
			err = nil
			d.moves = markMissed(d.draft.customer, d.draft.merged[0])
		case err != nil:
		case made.message == nil:
			d.moves = deletions(d.draft.customer, d.draft.merged...)
		case made.to.Undeliverable:
			d.awaitCorrection()
		default:
			return made.message
		}
		return nil
	})

	switch result := d.result; {
	case result.Outcome == mail.NotSent:
	case result.Outcome == mail.Delivered:
		d.moves = deletions(d.draft.customer, d.draft.merged...)
	case result.Outcome == mail.BadAddress && o.markUndeliverable(ctx, &made.to):
		d.awaitCorrection()
	case result.Outcome != mail.ServerFailing, result.Stage == mail.StageRecipient, result.Stage == mail.StageData:
		// A server that fails at those stages may do so only for this message, which must then not block the others.
		d.retryLater()
	}

	d.reports = o.reportsAfter(d.result, &made)
	d.shown = sightingsAfter(d.result, made, ctx.Err() != nil)
	return err
}

// sightingsAfter returns what the guest has seen of made after an attempt with result.
func sightingsAfter(result mail.Result, made rendering, isInterrupted bool) []sighting {
	switch {
	case result.Outcome == mail.Delivered:
		return made.shown
	case made.message == nil: // a dropped edit leaves her belief as it was, and the record for the next one must know it
		return slices.DeleteFunc(made.shown, func(seen sighting) bool { return !seen.isAnnounced })
	case result.Outcome == mail.NotSent && isInterrupted, result.Stage == mail.StageData && result.Code == 0:
		// Without a reply to the message's last line, it is unknown whether the server has accepted it.
		for i, seen := range made.shown {
			made.shown[i] = sighting{shown: seen.shown, isDoubtful: true}
		}
		return made.shown
	}
	return nil
}

// markUndeliverable reports false if the contact was not marked, for example because its address has just been corrected.
func (o *Outbox) markUndeliverable(ctx context.Context, to *cluster.Contact) bool {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	return o.apply(ctx, contact.MarkUndeliverable(to.Customer, to.Address, now())) == nil
}

// awaitCorrection postpones the message, and those behind it, until a manager corrects the address.
func (d *delivery) awaitCorrection() {
	f := failures{count: uint64(d.draft.merged[0].failures) + 1}
	entries := slices.Concat(d.draft.merged, d.draft.behind)
	d.moves = postponements(d.draft.customer, cluster.UndeliverableLane, time.Now().Add(dailyCheck), f, entries...)
}

// retryLater postpones the message that has failed with d.result. Those behind it get the same time and cause, so they
// follow it promptly, and managers see why they wait.
func (d *delivery) retryLater() {
	first := d.draft.merged[0]
	if isMissed(first.OutboxKey) { // it was only being checked, and must stay in its lane
		d.moves = markMissed(d.draft.customer, first)
		return
	}

	f := failures{count: uint64(first.failures) + 1, cause: d.result.String()}
	pause := firstRetry * min(time.Duration(f.count*f.count), longestRetry/firstRetry)
	if d.result.BlamesSender() && d.result.Scope == mail.Everybody { // only then does the Mailer pace the attempts
		pause = min(pause, senderRetry)
	}

	behind := d.draft.behind
	d.suspicion = suspicionAfter(d.result, first.suspicion)
	if d.suspicion >= stepAsideAt { // only a letter still waits for a letter; see lineOf
		behind = slices.DeleteFunc(behind, func(e entry) bool { return !first.isLetter() || !e.isLetter() })
	}
	d.moves = postponements(d.draft.customer, cluster.RefusedLane, time.Now().Add(pause), f, slices.Concat(d.draft.merged, behind)...)
}

// suspicionAfter returns a message's suspicion after it has failed with result. It is zero if the guest's other messages
// would have failed as well.
func suspicionAfter(result mail.Result, before uint8) uint8 {
	switch {
	case result.Stage != mail.StageData && result.Stage != stagePreparing:
		return 0
	case result.Code >= 500 && !result.BlamesSender(): // a letter that looks like spam is rejected for everybody, too
		return min(before+suspicionOfRejection, stepAsideAt)
	case result.Scope == mail.Everybody:
		return 0
	}
	return min(before+suspicionOfDeferral, stepAsideAt)
}

// keepOffer postpones an offer that seemed to be answered, because it may have expired instead. Only the feed tells.
func (d *delivery) keepOffer() {
	if d.isOffer && d.result.Outcome == mail.NotSent && len(d.moves) > 0 && d.moves[0].Deletes {
		d.result = mail.Result{Outcome: mail.Refused, Stage: stagePreparing, Reason: "the change feed could not be read"}
		d.retryLater()
	}
}
