package outbox

import (
	"context"
	"errors"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/mail"
	"dems/internal/mail/message"
)

// testTimeout is shorter than clients wait for a response.
const testTimeout = 8 * time.Second

var modeNames = map[cluster.OutboxMode]string{
	cluster.OutboxUnused: "off", cluster.OutboxRunning: "on", cluster.OutboxHandedOver: "on",
	cluster.OutboxPaused: "paused", cluster.OutboxStopped: "stopped",
}

var errNoMailer = dems.Errorf(dems.MailOff, "This front end has no mail server. Pass --smtp to demsd setup or demsd frontend.")

// Status is the response to GET /v1/mail.
type Status struct {
	State         string `json:"state"`
	Configured    bool   `json:"configured"`
	Sender        string `json:"sender,omitzero"`
	Waiting       int    `json:"waiting"`
	Refused       int    `json:"refused"`
	Undeliverable int    `json:"undeliverable"`
	Missed        int    `json:"missed,omitzero"`
	Full          bool   `json:"full,omitzero"`
	Incomplete    bool   `json:"incomplete,omitzero"`
	Problem       string `json:"problem,omitzero"`
}

// Status returns the current status. It shows a failure without waiting for alarmDelay.
func (o *Outbox) Status(ctx context.Context) (Status, error) {
	t, err := o.read(ctx, dems.DefaultPage)
	if err != nil {
		return Status{}, err
	}
	counts := countsByState(&t)
	status := Status{
		State: modeNames[t.Head.Mode], Configured: o.Mailer != nil, Sender: t.Head.Sender, Full: o.isFull(&t),
		Waiting: counts[stateWaiting], Refused: counts[stateRefused], Undeliverable: counts[stateUndeliverable], Missed: counts[stateMissed],
	}
	if problems := o.problems(&t, 0); len(problems) > 0 {
		status.Problem = problems[0].Detail
	}

	if !status.Full { // which already says that more will follow
		unread := o.countUnread(ctx, &t)
		status.Waiting += unread.messages
		status.Incomplete = !unread.isComplete
	}
	return status, nil
}

// IsOn reports whether changes cause messages. While mail is paused, they are queued.
func (o *Outbox) IsOn(ctx context.Context) (bool, error) {
	t, err := o.read(ctx, 0)
	return t.Head.Mode != cluster.OutboxUnused && t.Head.Mode != cluster.OutboxStopped, err
}

// Choice is an operator's decision about the unsent messages. The zero Choice is none.
type Choice string

// The choices.
const (
	Send Choice = "send"
	Drop Choice = "drop"
)

// Start resumes sending after a restore or after Stop. It needs a choice if there are unsent messages. It does nothing
// if mail is on, so a retry drops no new messages.
func (o *Outbox) Start(ctx context.Context, unsent Choice) error {
	for {
		if err := o.tryStart(ctx, unsent); !errors.Is(err, dems.PreconditionFailed) { // a paused outbox still has a writer
			return err
		}
	}
}

func (o *Outbox) tryStart(ctx context.Context, unsent Choice) error {
	t, err := o.read(ctx, 1)
	switch {
	case err != nil || t.Head.Mode == cluster.OutboxRunning:
		return err
	case o.Mailer == nil: // the history would be kept for a sender that may not exist
		return errNoMailer
	case unsent == "":
		if err := o.checkNothingUnsent(ctx, t); err != nil {
			return err
		}
	}

	if unsent == Drop || !t.Head.Mode.Collects() {
		end, err := o.endOfFeed(ctx)
		if err != nil {
			return err
		}
		t.progress = progressAt(end)
	}
	t.Head.Mode = cluster.OutboxRunning
	t.Head.Sender = ""
	t.refusal = ""
	return o.write(ctx, &t, cluster.OutboxWrite{DropsAll: unsent == Drop})
}

// checkNothingUnsent also searches the feed, because no sender may have read it since the restore.
func (o *Outbox) checkNothingUnsent(ctx context.Context, t table) (err error) {
	hasUnsent := slices.ContainsFunc(t.Records, func(r cluster.OutboxRecord) bool { return !isMissed(r.OutboxKey) }) // those are never sent
	for isComplete := false; err == nil && !isComplete && !hasUnsent; {
		isComplete, err = o.readUnread(ctx, &t, func(found []candidate) bool {
			hasUnsent = len(found) > 0
			return !hasUnsent
		})
	}
	if hasUnsent {
		return dems.Errorf(dems.MalformedRequest, `There are unsent messages, so email was not started. Set unsent to "send" or "drop".`)
	}
	return err
}

// Stop ends sending, and releases the history. It keeps the unsent messages for Start, unless unsent is Drop.
func (o *Outbox) Stop(ctx context.Context, unsent Choice) error {
	var stopped table
	stopped.Head.Mode = cluster.OutboxStopped
	return o.write(ctx, &stopped, cluster.OutboxWrite{IsForced: true, DropsAll: unsent == Drop})
}

// Tested is the response to POST /v1/mail/test.
type Tested struct {
	Delivered bool   `json:"delivered"`
	Cause     string `json:"cause,omitzero"`
}

// Test sends a test message directly, whatever the state of the outbox.
func (o *Outbox) Test(ctx context.Context, address string) (Tested, error) {
	if o.Mailer == nil {
		return Tested{}, errNoMailer
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()

	result := o.Mailer.Send(ctx, mail.SignIn, o.Mailer.Site().Test(message.Header{To: address, Date: time.Now()}))
	switch health := o.Mailer.Health(); {
	case result.Outcome == mail.Delivered:
		return Tested{Delivered: true}, nil
	case result.Outcome != mail.NotSent:
		return Tested{Cause: result.String()}, nil
	case health.Failing:
		return Tested{Cause: health.Cause.String()}, nil
	}
	return Tested{Cause: "the mail server did not respond in time, or --mail-rate allows no message yet; your host may block the port"}, nil
}
