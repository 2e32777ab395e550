package outbox

import (
	"context"
	"errors"
	"strings"
	"unicode"
	"unicode/utf8"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/program/input"
)

const (
	maxSubjectCharacters = 200
	maxTextCharacters    = 10_000
)

// Letter is what a manager writes to an event's guests.
type Letter struct {
	Subject string `json:"subject"`
	Text    string `json:"text"`
	// IncludeWaitlist adds the guests who are on the waiting list or have an offer; see CheckWaitlistMail.
	IncludeWaitlist bool `json:"includeWaitlist"`
}

func letterFields(c *cluster.Codec, l *Letter) {
	cluster.Text(c, &l.Subject, maxSubjectCharacters*utf8.UTFMax)
	cluster.Text(c, &l.Text, maxTextCharacters*utf8.UTFMax)
}

// lineBreaks also has those that word processors put on the clipboard.
var lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\v", "\n", "\f", "\n")

// Command returns the command that sends l to the guests of event. The caller adds its user, time and key.
func (l Letter) Command(event dems.EventKey) (dems.Command, error) {
	l.Subject = input.Trim(l.Subject)
	l.Text = input.Trim(lineBreaks.Replace(l.Text))
	isForbidden := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
	switch {
	case utf8.RuneCountInString(l.Subject) > maxSubjectCharacters || strings.ContainsFunc(l.Subject, unicode.IsControl):
		return dems.Command{}, dems.Errorf(dems.MalformedRequest, "The subject must be one line of at most %d characters.", maxSubjectCharacters)
	case l.Text == "" || utf8.RuneCountInString(l.Text) > maxTextCharacters || strings.ContainsFunc(l.Text, isForbidden):
		return dems.Command{}, dems.Errorf(dems.MalformedRequest, "The text must be plain text of 1 to %d characters.", maxTextCharacters)
	}
	request := cluster.MailRequest{Shared: string(cluster.Append(nil, &l, letterFields)), IncludesWaitlist: l.IncludeWaitlist}
	return queueCommand(newNotice(dems.UserID{}, announcement, part{event: event}), request), nil
}

// ResendCommand is like Letter.Command, but sends customer their tickets for event again.
func ResendCommand(customer dems.UserID, event dems.EventKey) dems.Command {
	return queueCommand(newNotice(customer, resent, part{event: event}), cluster.MailRequest{})
}

// queueCommand completes request from n. It uses nothing else, so the nodes recognise a retry by its idempotency key.
func queueCommand(n notice, request cluster.MailRequest) dems.Command {
	request.Event = n.parts[0].event
	request.Topic = n.subject()
	request.Data = n.encode()
	return dems.Command{Op: dems.QueueMail, Customer: n.customer, Payload: new(cluster.Append(nil, &request, cluster.MailRequestFields))}
}

// CheckUnfinished returns EventFinished if the guests of event get no more messages. It leaves a missing event to the
// nodes, because the request may be a retry.
func (o *Outbox) CheckUnfinished(ctx context.Context, key dems.EventKey) error {
	event, err := o.readEvent(ctx, key)
	switch {
	case errors.Is(err, dems.EventNotFound):
		return nil
	case err == nil && hasFinished(event):
		return errorOf(dems.EventFinished)
	}
	return err
}

// CheckWaitlistMail returns UpgradeRequired unless a Letter can include the waiting list.
func (o *Outbox) CheckWaitlistMail(ctx context.Context) error {
	if _, err := o.read(ctx, 0); err != nil || o.has(feature.WaitingListMail) {
		return err
	}
	return dems.Errorf(dems.UpgradeRequired, "Writing to the waiting list needs feature level %d. Send the message without "+
		"includeWaitlist, or ask an operator to run demsctl cluster upgrade.", feature.WaitingListMail.Level())
}
