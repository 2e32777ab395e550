package client

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"
	"unicode/utf8"

	"dems"
)

// MailStatus describes the cluster's email to guests.
type MailStatus struct {
	Reply
	State         string `json:"state"`      // off, on, paused (after a restore) or stopped
	Configured    bool   `json:"configured"` // the front end that has responded has a mail server
	Sender        string `json:"sender"`     // the ID of the front end that sends the messages, if any
	Waiting       int    `json:"waiting"`
	Refused       int    `json:"refused"`       // these messages are being retried
	Undeliverable int    `json:"undeliverable"` // these are sent when their addresses are corrected
	Full          bool   `json:"full"`          // more messages may follow from changes that have not been read yet
	Problem       string `json:"problem"`
	// SignInProblem is set while a front end sends no sign-in messages to some guests, because a budget is spent.
	SignInProblem string `json:"signInProblem"`
	// Missed counts the offers that expired before their messages could be sent. Waiting does not include them.
	Missed int `json:"missed"`
	// Incomplete is set if the change feed has more unread changes than were counted, so Waiting may be too low.
	Incomplete bool `json:"incomplete"`
}

// IsOn reports whether changes cause messages. While email is paused, they are queued.
func (s *MailStatus) IsOn() bool { return s.State == "on" || s.State == "paused" }

// MailStatus returns the state of email.
func (c *Client) MailStatus(ctx context.Context) (*MailStatus, error) {
	return fetch[MailStatus](ctx, c, &request{method: http.MethodGet, path: "/v1/mail", user: c.user})
}

// StartMail resumes email after a restore or StopMail. unsent is "send" or "drop", or "" if there are no unsent messages.
func (c *Client) StartMail(ctx context.Context, unsent string) (*MailStatus, error) {
	return fetch[MailStatus](ctx, c, &request{method: http.MethodPost, path: "/v1/mail/start", body: unsentBody{unsent}})
}

// StopMail stops all email except sign-in codes. It keeps the unsent messages, unless unsent is "drop".
func (c *Client) StopMail(ctx context.Context, unsent string) (*MailStatus, error) {
	return fetch[MailStatus](ctx, c, &request{method: http.MethodPost, path: "/v1/mail/stop", body: unsentBody{unsent}})
}

type unsentBody struct {
	Unsent string `json:"unsent,omitzero"`
}

// MailTest is the result of TestMail.
type MailTest struct {
	Reply
	Delivered bool   `json:"delivered"` // the mail server has accepted the message
	Cause     string `json:"cause"`     // why it has not
}

// TestMail has one front end send a test message to address.
func (c *Client) TestMail(ctx context.Context, address string) (*MailTest, error) {
	r := &request{method: http.MethodPost, path: "/v1/mail/test", body: map[string]string{"email": address}, once: true}
	return fetch[MailTest](ctx, c, r)
}

// Audience counts the customers who have tickets for an event, by whether they have a working address.
type Audience struct {
	Reply
	State          string        `json:"state"` // as in MailStatus
	Recipients     int           `json:"recipients"`
	Unreachable    int           `json:"unreachable"`
	UnreachableIDs []dems.UserID `json:"unreachableIDs"` // the first dems.MaxPage
	Finished       bool          `json:"finished"`       // the event has finished, so nobody gets a message
	// Waiting counts the guests without a ticket who are on the waiting list or have an offer. The other counts leave them
	// out. It is 0 for a removal, where those counts include them.
	Waiting int `json:"waiting"`
	// Waitlist divides those guests up. They hear of a new date, time or venue, and get a Letter with IncludeWaitlist. It is
	// nil below feature level 11, where they get neither.
	Waitlist *Reach `json:"waitlist"`
}

// Reach counts guests by whether they have a working address.
type Reach struct {
	Recipients     int           `json:"recipients"`
	Unreachable    int           `json:"unreachable"`
	UnreachableIDs []dems.UserID `json:"unreachableIDs"` // the first dems.MaxPage
}

// WithWaitlist returns who would get a message that also goes to the waiting list, if the cluster can send it there.
func (a *Audience) WithWaitlist() *Audience {
	all := *a
	if w := a.Waitlist; w != nil {
		all.Recipients += w.Recipients
		all.Unreachable += w.Unreachable
		all.UnreachableIDs = slices.Concat(a.UnreachableIDs, w.UnreachableIDs)
		all.Waiting = 0
		all.Waitlist = new(Reach)
	}
	return &all
}

// Audience returns who would get a message about event. It is for managers in the event's city.
func (c *Client) Audience(ctx context.Context, event dems.EventKey) (*Audience, error) {
	return c.audience(ctx, event, "")
}

// RemovalAudience is like Audience, for the event's removal. Its counts include the waiting list.
func (c *Client) RemovalAudience(ctx context.Context, event dems.EventKey) (*Audience, error) {
	return c.audience(ctx, event, "?for=removal")
}

func (c *Client) audience(ctx context.Context, event dems.EventKey, query string) (*Audience, error) {
	path, err := pathOfEvent(event)
	if err != nil {
		return nil, err
	}
	return fetch[Audience](ctx, c, &request{method: http.MethodGet, path: path + "/audience" + query, user: c.user})
}

// QueuedMail is the result of WriteToGuests and ResendTickets.
type QueuedMail struct {
	Reply
	Recipients int `json:"recipients"`
}

// Letter is a plain-text message to an event's guests.
type Letter struct {
	Subject string `json:"subject,omitzero"`
	Text    string `json:"text"`
	Key     string `json:"-"` // the idempotency key; default: a new one
	// IncludeWaitlist adds the guests who are on the waiting list or have an offer. It requires feature level 11.
	IncludeWaitlist bool `json:"includeWaitlist,omitzero"`
}

// WriteToGuests sends letter once to each customer who has a ticket for event. It is for managers in the event's city.
func (c *Client) WriteToGuests(ctx context.Context, event dems.EventKey, letter Letter) (*QueuedMail, error) {
	if !utf8.ValidString(letter.Subject) || !utf8.ValidString(letter.Text) {
		return nil, &Error{Code: dems.MalformedRequest, Detail: "The subject or the text is not valid UTF-8."}
	}
	return c.queueMail(ctx, "writeToGuests", event, &request{path: "/messages", body: letter, key: cmp.Or(letter.Key, NewKey())})
}

// ResendTickets sends customer their tickets for event again. It is for managers.
func (c *Client) ResendTickets(ctx context.Context, event dems.EventKey, customer dems.UserID) (*QueuedMail, error) {
	body := map[string]string{"customerID": customer.String()}
	return c.queueMail(ctx, "resendTickets", event, &request{path: "/resends", body: body, key: NewKey()})
}

// queueMail posts r, whose path is relative to that of event.
func (c *Client) queueMail(ctx context.Context, op string, event dems.EventKey, r *request) (*QueuedMail, error) {
	path, err := pathOfEvent(event)
	if err != nil {
		return nil, err
	}
	if !dems.ValidKey(r.key) {
		return nil, refusal(dems.InvalidIdempotencyKey)
	}

	r.method = http.MethodPost
	r.path = path + r.path
	r.user = c.user
	logged := members(`,"eventType":"` + event.TypeString() + `","eventID":"` + event.ID.String() + `"`)
	return record[QueuedMail](ctx, c, r, op, r.key, logged)
}

// UnsentMail is a page of unsent messages. A page can be empty even if others follow.
type UnsentMail struct {
	Reply
	Messages []UnsentMessage `json:"messages"`
	Next     string          `json:"next"` // "" on the last page
}

// UnsentMessage is a message that a guest has not received. In the state missed, it is an offer that expired before it
// could be sent. It is never sent, and the guest is no longer on the waiting list.
type UnsentMessage struct {
	Customer  dems.UserID  `json:"customerID"`
	Kind      string       `json:"kind"` // such as booked, offer or removed
	EventType string       `json:"eventType"`
	EventID   dems.EventID `json:"eventID"`
	Title     string       `json:"title"` // only for cancelled tickets and removed events
	State     string       `json:"state"` // waiting, refused, undeliverable or missed
	Since     time.Time    `json:"since"`
	Cause     string       `json:"cause"` // of the last refusal
}

// UnsentMail returns a page of the unsent messages about event, which may have been removed, or about all events if it is
// zero. after is the previous page's Next, or "". It is for managers and operators.
func (c *Client) UnsentMail(ctx context.Context, event dems.EventKey, after string) (*UnsentMail, error) {
	query := url.Values{}
	if event != (dems.EventKey{}) {
		query = url.Values{"eventType": {event.TypeString()}, "eventID": {event.ID.String()}}
	}
	if after != "" {
		query.Set("after", after)
	}
	return fetch[UnsentMail](ctx, c, &request{method: http.MethodGet, path: "/v1/mail/unsent?" + query.Encode(), user: c.user, long: true})
}

func pathOfEvent(event dems.EventKey) (string, error) {
	read := dems.Command{Op: dems.GetEvent, Event: event}
	if code := dems.Cities(nil).CheckParameters(&read); code != dems.OK {
		return "", explainRefusal(&read, code)
	}
	return read.Target(), nil
}
