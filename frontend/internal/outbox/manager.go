package outbox

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dems"
	"dems/cluster"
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
}

func letterFields(c *cluster.Codec, l *Letter) {
	cluster.Text(c, &l.Subject, maxSubjectCharacters*utf8.UTFMax)
	cluster.Text(c, &l.Text, maxTextCharacters*utf8.UTFMax)
}

// lineBreaks also has those that word processors put on the clipboard.
var lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\v", "\n", "\f", "\n")

// Command returns the command that sends l to the guests of event. The caller adds its user, time and key.
func (l Letter) Command(event dems.EventKey) (dems.Command, error) {
	l = Letter{Subject: input.Trim(l.Subject), Text: input.Trim(lineBreaks.Replace(l.Text))}
	isForbidden := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
	switch {
	case utf8.RuneCountInString(l.Subject) > maxSubjectCharacters || strings.ContainsFunc(l.Subject, unicode.IsControl):
		return dems.Command{}, dems.Errorf(dems.MalformedRequest, "The subject must be one line of at most %d characters.", maxSubjectCharacters)
	case l.Text == "" || utf8.RuneCountInString(l.Text) > maxTextCharacters || strings.ContainsFunc(l.Text, isForbidden):
		return dems.Command{}, dems.Errorf(dems.MalformedRequest, "The text must be plain text of 1 to %d characters.", maxTextCharacters)
	}
	return queueCommand(newNotice(dems.UserID{}, announcement, part{event: event}), string(cluster.Append(nil, &l, letterFields))), nil
}

// ResendCommand is like Letter.Command, but sends customer their tickets for event again.
func ResendCommand(customer dems.UserID, event dems.EventKey) dems.Command {
	return queueCommand(newNotice(customer, resent, part{event: event}), "")
}

// queueCommand uses nothing but the request, so the nodes recognise a retry by its idempotency key.
func queueCommand(n notice, shared string) dems.Command {
	request := cluster.MailRequest{Event: n.parts[0].event, Topic: n.topic(""), Data: n.encode(), Shared: shared}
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

// Audience says who would get a message about an event.
type Audience struct {
	State          string        `json:"state"`
	Recipients     int           `json:"recipients"`
	Unreachable    int           `json:"unreachable"`
	UnreachableIDs []dems.UserID `json:"unreachableIDs"`
	Finished       bool          `json:"finished,omitzero"`
}

// Audience returns the audience of an event, or EventNotFound.
func (o *Outbox) Audience(ctx context.Context, key dems.EventKey) (Audience, error) {
	t, err := o.read(ctx, 0)
	if err != nil {
		return Audience{}, err
	}
	event, err := o.readEvent(ctx, key)
	if err != nil {
		return Audience{}, err
	}

	view, err := o.Cluster.Outbox(ctx, cluster.OutboxSearch{GuestsOf: key})
	return Audience{
		State: modeNames[t.Head.Mode], Finished: hasFinished(event),
		Recipients: view.Audience.Reachable, Unreachable: view.Audience.Unreachable, UnreachableIDs: view.Audience.UnreachableIDs,
	}, err
}

// RemovalAudience is like Audience, but includes the waiting list, which hears only of a removal.
func (o *Outbox) RemovalAudience(ctx context.Context, key dems.EventKey) (Audience, error) {
	audience, err := o.Audience(ctx, key)
	if err != nil {
		return Audience{}, err
	}
	waiting, err := o.readWaiting(ctx, key)
	if err != nil {
		return Audience{}, err
	}

	for some := range slices.Chunk(waiting, contactsPerRead) {
		found, _, err := o.Cluster.Contacts(ctx, cluster.ContactSearch{Customers: some})
		if err != nil {
			return Audience{}, err
		}
		audience.add(some, found.Contacts)
	}
	return audience, nil
}

func (a *Audience) add(customers []dems.UserID, contacts []cluster.Contact) {
	isReachable := map[dems.UserID]bool{}
	for _, c := range contacts {
		isReachable[c.Customer] = c.Address != "" && !c.Undeliverable
	}

	for _, customer := range customers {
		if isReachable[customer] {
			a.Recipients++
			continue
		}

		a.Unreachable++
		if a.Unreachable <= dems.MaxPage {
			a.UnreachableIDs = append(a.UnreachableIDs, customer)
		}
	}
}

// UnsentPage is the response to GET /v1/mail/unsent.
type UnsentPage struct {
	Messages []Unsent `json:"messages"`
	Next     string   `json:"next,omitzero"`
}

// Unsent describes an unsent message.
type Unsent struct {
	Customer  dems.UserID  `json:"customerID"`
	Kind      string       `json:"kind"`
	EventType string       `json:"eventType"`
	EventID   dems.EventID `json:"eventID"`
	Title     string       `json:"title,omitzero"`
	State     string       `json:"state"`
	Since     time.Time    `json:"since"`
	Cause     string       `json:"cause,omitzero"`
}

// Unsent returns a page of the unsent messages about event, or about all events if that is zero. after is the previous
// page's Next, or "".
func (o *Outbox) Unsent(ctx context.Context, event dems.EventKey, after string) (page UnsentPage, err error) {
	search := cluster.OutboxSearch{Limit: dems.MaxPage}
	if search.After, err = parseAfter(after); err != nil {
		return page, err
	}
	if event != (dems.EventKey{}) {
		search.Containing = string(cluster.Append(nil, &event, (*cluster.Codec).Event))
	}
	view, err := o.Cluster.Outbox(ctx, search)
	if err != nil {
		return page, err
	}

	for _, r := range view.Records {
		n, err := noticeOf(&r)
		if err != nil {
			return page, err
		}
		if at := n.indexOf(cmp.Or(event, n.parts[0].event)); at >= 0 { // the nodes have only compared bytes
			p := &n.parts[at]
			page.Messages = append(page.Messages, Unsent{
				Customer: r.Customer, Kind: kindNames[n.kind], EventType: p.event.TypeString(), EventID: p.event.ID,
				Title: p.caption.Title, State: laneStates[r.Lane], Since: r.Added, Cause: failuresOf(&r).cause,
			})
		}
	}
	if view.More {
		page.Next = hex.EncodeToString(cluster.Append(nil, &view.Records[len(view.Records)-1].OutboxKey, cluster.OutboxKeyFields))
	}
	return page, nil
}

func parseAfter(text string) (cluster.OutboxKey, error) {
	data, hexErr := hex.DecodeString(text)
	key, err := cluster.Decode(data, "after", cluster.OutboxKeyFields)
	if text != "" && (hexErr != nil || err != nil || key.Lane == cluster.SharedLane) {
		return key, dems.Errorf(dems.MalformedRequest, "after must be the value of next in the previous page.")
	}
	return key, nil
}
