// Package outbox tells guests by email what happens to their tickets. It interprets the cluster's outbox, a table of the
// replicated state, and stores nothing elsewhere; see docs/internals/decisions/outbox.md.
//
//   - notice.go decides who is told of a change, and collect.go turns the change feed into records.
//   - sender.go writes them, and starts the deliveries. takeover.go decides which front end does so.
//   - index.go has the records by guest, order.go orders them, merge.go merges them, and sightings.go knows what she
//     has seen.
//   - render.go makes a message from current reads, attempt.go handles the mail server's response, and moves.go
//     postpones or deletes the records. offer.go has what is special to waiting-list offers.
//   - operator.go, manager.go, audience.go and unsent.go serve people's requests. health.go and neglect.go report problems.
//
// Outbox.Run starts a goroutine for each delivery, and waits for them.
package outbox

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/feature"
	"dems/internal/mail"
)

// Cluster is the part of frontend.Core that an Outbox uses.
type Cluster interface {
	Do(context.Context, dems.Command) (frontend.Reply, error)
	ReadUnlogged(context.Context, dems.Command) (dems.Result, error)
	FreshCities(context.Context) (dems.Cities, error)
	Catalogue(context.Context) (dems.Catalogue, error)
	Changes(context.Context, frontend.ChangesQuery) (frontend.ChangePage, error)
	Contacts(context.Context, cluster.ContactSearch) (cluster.FoundContacts, frontend.Reply, error)
	Outbox(context.Context, cluster.OutboxSearch) (cluster.OutboxView, error)
	Standing() frontend.Standing
}

// Config configures an Outbox.
type Config struct {
	Cluster  Cluster
	Mailer   *mail.Mailer // nil if this front end has no mail server
	FrontEnd string       // its ID
	Logger   *slog.Logger
	Metrics  prometheus.Registerer // optional
	Capacity int                   // the feed pauses at this many waiting messages; default and maximum cluster.MaxWaitingMail

	HasSignIn bool // guests with an account can sign in by email
}

// Outbox is one front end's access to the outbox. It is safe for concurrent use.
type Outbox struct {
	Config
	started   time.Time
	metrics   metrics
	catalogue atomic.Pointer[recentCatalogue]
	observed  atomic.Pointer[observation] // never nil
	neglected atomic.Pointer[neglect]     // nil unless watch has found some
	unread    atomic.Pointer[unreadCount] // the latest one that was costly
}

// New returns an Outbox. It sends nothing until Run is called.
func New(config Config) *Outbox {
	config.Capacity = cmp.Or(config.Capacity, cluster.MaxWaitingMail)
	o := &Outbox{Config: config, started: time.Now(), metrics: newMetrics(config.Metrics)}
	o.observed.Store(new(observation))
	return o
}

// progress is the Data of the outbox's head.
type progress struct {
	// Offers expire, so they have their own cursor, which continues while a full outbox stops the other.
	offers, news cursor

	instance  uint64 // identifies the sender's process
	isFailing bool   // the sender has work, but its mail server fails

	// The mail server has refused messages since refusedSince, because of refusal, and has accepted none.
	refusedSince time.Time
	refusal      string
}

// cursor is a place in the change feed, which can be in the middle of a change.
type cursor struct {
	after dems.Position
	done  uint64 // how many notices of the next change have been handled
}

const maxCauseBytes = 300

func progressFields(c *cluster.Codec, p *progress) {
	for _, at := range []*cursor{&p.offers, &p.news} {
		cluster.PositionFields(c, &at.after)
		c.Uint(&at.done)
	}
	c.Uint(&p.instance)
	c.Flag(&p.isFailing)
	cluster.Text(c, &p.refusal, maxCauseBytes)
	if p.refusal != "" {
		c.Time(&p.refusedSince)
	}
}

func progressAt(position dems.Position) progress {
	return progress{offers: cursor{after: position}, news: cursor{after: position}}
}

// table is a view of the outbox with its decoded progress.
type table struct {
	cluster.OutboxView
	progress
}

// read returns the outbox with the first perLane records of each lane.
func (o *Outbox) read(ctx context.Context, perLane int) (table, error) {
	return o.search(ctx, cluster.OutboxSearch{PerLane: perLane})
}

func (o *Outbox) search(ctx context.Context, search cluster.OutboxSearch) (t table, err error) {
	t.OutboxView, err = o.Cluster.Outbox(ctx, search)
	if err == nil && t.Head.Data != "" {
		t.progress, err = cluster.Decode([]byte(t.Head.Data), "progress of the outbox", progressFields)
	}
	return t, err
}

// has reports whether the cluster has f. That is up to date after any successful read.
func (o *Outbox) has(f feature.Feature) bool { return feature.Has(o.Cluster.Standing().Level, f) }

func (o *Outbox) isFull(t *table) bool { return t.Counts[cluster.WaitingLane] >= o.Capacity }

// write stores the head and the progress of t together with change. It fails with PreconditionFailed if somebody has
// written since t was read.
func (o *Outbox) write(ctx context.Context, t *table, change cluster.OutboxWrite) error {
	change.Head = t.Head
	change.Head.Data = string(cluster.Append(nil, &t.progress, progressFields))
	change.Head.Position = t.news.after
	if t.offers.after.Compare(t.news.after) < 0 {
		change.Head.Position = t.offers.after
	}

	payload := cluster.Append(nil, &change, cluster.OutboxWriteFields)
	return o.apply(ctx, dems.Command{Op: dems.WriteOutbox, Time: now(), Payload: &payload})
}

// apply executes command, and returns its rejection as an error.
func (o *Outbox) apply(ctx context.Context, command dems.Command) error {
	reply, err := o.Cluster.Do(ctx, command)
	return cmp.Or(err, errorOf(reply.Result.Code))
}

func errorOf(code dems.Code) error {
	if code == dems.OK {
		return nil
	}
	return &dems.Error{Code: code}
}

// now returns the time as commands have it.
func now() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }
