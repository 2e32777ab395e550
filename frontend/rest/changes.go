package rest

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/internal/stored/bookmark"
)

const (
	// usualChangeBytes is an upper estimate for the JSON of a typical change. It is used to size buffers.
	usualChangeBytes = 512
	// recheckInterval is how often the token of a waiting consumer is verified again.
	recheckInterval = time.Second
)

// feeds serves the change feed and exports. These requests can last a long time, so they have separate load limits.
type feeds struct {
	feed          feedSource
	catalogue     *knownCatalogue
	authenticator *authenticator
	deadline      time.Duration
	running       context.Context // ends when the server begins to shut down
	lost          lostChanges
}

type feedSource interface {
	Changes(ctx context.Context, query frontend.ChangesQuery) (frontend.ChangePage, error)
	Export(ctx context.Context, city dems.City, begin func(frontend.Export) (io.Writer, error)) error
}

// register registers the metric that counts the consumers.
func (f *feeds) register(registry *prometheus.Registry, gate *admission.Gate) {
	promauto.With(registry).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dems_frontend_feed_consumers", Help: "Number of change feed and export requests in progress.",
	}, gate.Gauge(admission.Consumers))
}

// routes returns the routes of the change feed and the export.
func (f *feeds) routes() []route {
	return []route{
		{method: http.MethodGet, path: "/v1/changes", may: known &^ doors, stream: true, serve: f.changes,
			parameters: []string{"after", "last", "limit", "wait", "city", "eventType", "eventID", "customerID", "op"},
			limits:     limits{admission.Consumers}},
		{method: http.MethodGet, path: "/v1/export", may: managers | shops | readers, stream: true, audited: true,
			parameters: []string{"city"}, serve: f.export, limits: limits{admission.Consumers, admission.Exports}},
	}
}

// clearWriteDeadline removes the server's WriteTimeout, which would cut off a long poll or a stream.
func (x *exchange) clearWriteDeadline() {
	_ = http.NewResponseController(x.writer).SetWriteDeadline(time.Time{})
}

// consumer is one request for changes.
type consumer struct {
	x             *exchange
	authenticator *authenticator
	running       context.Context
	feed          feedSource
	lost          *lostChanges
	query         frontend.ChangesQuery
	broken        error // the error from writing to the client; once it is set, nothing more is sent
}

// changes serves a page of changes, or a stream of them.
func (f *feeds) changes(ctx context.Context, x *exchange) error {
	query, err := f.changesQuery(ctx, x)
	if err != nil {
		return err
	}

	x.clearWriteDeadline()
	untilShutdown, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(f.running, cancel)()

	c := &consumer{x: x, authenticator: f.authenticator, running: f.running, feed: f.feed, lost: &f.lost, query: query}
	if acceptsEvents(x.request.Header) {
		return c.serveEvents(untilShutdown)
	}
	return c.servePage(ctx, untilShutdown)
}

// servePage answers with one page, even if the server begins to shut down meanwhile. untilShutdown ends at that moment,
// after which the client has little time left to read the page.
func (c *consumer) servePage(ctx, untilShutdown context.Context) error {
	page, err := c.await(ctx)
	if err != nil {
		return err
	}

	c.x.header.Set("Content-Type", api.LinesType)
	c.x.describePosition(page.End, page.EndCheck)
	c.x.header.Set("Dems-Count", strconv.Itoa(page.Count))
	if page.More {
		c.x.header.Set("Dems-More", "true")
	}
	if page.Restored != (dems.Position{}) {
		c.x.header.Set("Dems-Restored", page.Restored.String())
	}
	if page.CheckedFrom != (dems.Position{}) {
		c.x.header.Set("Dems-Checked-From", page.CheckedFrom.String())
	}

	c.x.output = slices.Grow(c.x.output, min(page.Count*usualChangeBytes, api.PieceBytes+usualChangeBytes))
	for change, err := range page.Changes {
		if err != nil {
			c.x.header.Del("Dems-Position") // if nothing has been sent yet, an error response replaces the page
			c.x.header.Del("Dems-Bookmark")
			c.x.header.Del("Dems-Count")
			c.x.header.Del("Dems-More")
			c.x.header.Del("Dems-Restored")
			c.x.header.Del("Dems-Checked-From")
			return err
		}
		if err := c.write(untilShutdown, change, "\n"); err != nil {
			return err
		}
	}
	return nil
}

// describePosition sets the headers that tell the client where to resume the feed. A bookmark is a position together
// with check, a value that detects a rollback. If check is "", no bookmark is sent.
func (x *exchange) describePosition(position dems.Position, check string) {
	x.header.Set("Dems-Position", position.String())
	if check != "" {
		x.header.Set("Dems-Bookmark", bookmark.Text(position, check))
	}
}

// await implements long polling. It returns the first page that has a change or has More set. If there is none within
// the query's Wait, or before the server begins to shut down, it returns an empty page.
func (c *consumer) await(ctx context.Context) (frontend.ChangePage, error) {
	deadline := time.Now().Add(c.query.Wait)
	page, err := c.next(ctx, 0)
	for err == nil && page.Count == 0 && !page.More && time.Now().Before(deadline) && c.running.Err() == nil {
		empty := page
		page, err = c.next(ctx, time.Until(deadline))
		if err != nil && c.hasLeft() {
			return empty, nil
		}
	}
	return page, err
}

// hasLeft reports whether the client has disconnected. That is the normal way for a stream or a long poll to end, so
// the metrics and logs must not show it as a failure.
func (c *consumer) hasLeft() bool { return c.x.request.Context().Err() != nil }

// next returns the next page, and advances c.query past it. It waits for a change for at most patience or
// recheckInterval, whichever is shorter. It returns an error if the token is no longer valid after the wait.
func (c *consumer) next(ctx context.Context, patience time.Duration) (frontend.ChangePage, error) {
	c.query.Wait = min(patience, recheckInterval)
	page, err := c.fetch(ctx)
	if !page.Cluster.IsZero() && !c.x.begun {
		c.x.header.Set("Dems-Cluster", page.Cluster.String())
	}

	switch {
	case c.running.Err() != nil && ctx.Err() != nil: // a shutdown cancels ctx only for a stream
		return page, dems.Errorf(dems.Unavailable, "The front end is shutting down. Try another front end.")
	case err != nil:
		return page, err
	}

	c.query.Start, c.query.Continues = frontend.StartAfter, true
	c.query.After, c.query.Check = page.End, page.EndCheck
	return page, c.authenticator.verifyAgain(ctx, c.x)
}

// fetch requests the next page. If the page has More set, the consumer is still catching up, and is throttled as for
// any expensive request. A consumer that follows the newest changes is not.
func (c *consumer) fetch(ctx context.Context) (page frontend.ChangePage, err error) {
	err = c.x.pass.Step(ctx, func(ctx context.Context) (wasLong bool, err error) {
		page, err = c.feed.Changes(ctx, c.query)
		return page.More, err
	})
	c.lost.note(c.x.who.Role, c.query.Check, err)
	return page, err
}

// write appends the JSON of c.seen(change) to the output, followed by after. Whenever the output reaches
// api.PieceBytes, write sends it, even in the middle of a change.
func (c *consumer) write(ctx context.Context, change *dems.Change, after string) error {
	spill := func(output []byte) []byte {
		if len(output) < api.PieceBytes {
			return output
		}

		c.x.output = output
		if c.broken == nil {
			c.broken = c.x.flushAndThrottle(ctx)
		}
		return output[:0]
	}
	c.x.output = spill(append(c.seen(change).AppendJSON(c.x.output, spill), after...))
	return c.broken
}

// seen returns the part of change that the consumer is allowed to see.
func (c *consumer) seen(change *dems.Change) *dems.Change {
	switch c.x.who.Role {
	case access.Customer:
		return new(change.SeenBy(c.x.who.User))
	case access.Manager:
		return seenIn(c.x.who.User.City, change)
	}
	return change
}

// seenIn returns the part of change that the managers of city are allowed to see. Removing an event in another city
// appears in their feed if it releases an order that includes one of their events. They must not see the removed
// event's bookings (Affected).
func seenIn(city dems.City, change *dems.Change) *dems.Change {
	seen := *change
	seen.Effects = effectsIn(city, change.Effects)
	if change.Event.ID.City != city {
		seen.Affected = nil
	}
	return &seen
}

// effectsIn returns the effects that concern events in city. A swap or an order can affect events in several cities.
func effectsIn(city dems.City, effects []dems.SeatEffect) []dems.SeatEffect {
	isElsewhere := func(effect dems.SeatEffect) bool { return effect.Event.ID.City != city }
	if !slices.ContainsFunc(effects, isElsewhere) {
		return effects
	}
	return slices.DeleteFunc(slices.Clone(effects), isElsewhere)
}
