package rest

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/internal/bookmark"
	"dems/internal/wait"
)

const (
	// maxExports is how many exports may be under way. Each makes the nodes keep an old state in memory.
	maxExports = 8
	// recheckInterval is how often the token of a consumer that waits is checked again.
	recheckInterval = time.Second
)

// feedRoutes returns the routes of the change feed and the export.
func feedRoutes() []route {
	return []route{
		{method: http.MethodGet, path: "/v1/changes", may: known, stream: true, serve: (*Handler).changes,
			parameters: []string{"after", "last", "limit", "wait", "city", "eventType", "eventID", "customerID"}},
		{method: http.MethodGet, path: "/v1/export", may: managers | readers, stream: true, audited: true,
			parameters: []string{"city"}, serve: (*Handler).export},
	}
}

// feedLimits bound the requests for changes and exports. These last long, so they have places of their own,
// as many as all other requests.
type feedLimits struct {
	places  *places
	exports *slots
}

func newFeedLimits(registry *prometheus.Registry) *feedLimits {
	limits := &feedLimits{places: &places{of: map[string]share{}}, exports: newSlots(maxExports)}
	promauto.With(registry).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dems_frontend_feed_consumers", Help: "Requests for changes and exports in progress.",
	}, limits.places.count)
	return limits
}

// enterFeed exchanges the place of a request for one among the consumers, which the caller has to leave.
func (h *Handler) enterFeed(ctx context.Context, x *exchange) (frontend.Feed, *tenant, error) {
	x.slot.leave()
	h.places.leave(x.slot.tenant)
	x.slot, x.takeSlot = nil, nil

	feed, ok := h.cluster.(frontend.Feed)
	if !ok {
		return nil, nil, &dems.Error{Code: dems.UpgradeRequired}
	}

	free := reservedPlaces
	if readers.has(x.who.Role) {
		free = 0
	}
	tenant := h.feed.places.take(x.tenantName(), free)
	if tenant == nil {
		wait.For(ctx, refusalPause)
		return nil, nil, dems.Errorf(dems.RateLimited, "A front end serves %d consumers of changes, and %d of one "+
			"user; close one, or ask another front end.", maxInProgress, maxOfOne)
	}

	// The server's deadline for the response would end a request that waits.
	_ = http.NewResponseController(x.writer).SetWriteDeadline(time.Time{})
	return feed, tenant, nil
}

// consumer is one request for changes.
type consumer struct {
	*exchange
	handler *Handler
	feed    frontend.Feed
	query   frontend.ChangesQuery
	broken  error // why the client takes nothing any more
}

// changes serves a page of changes, or a stream of them.
func (h *Handler) changes(ctx context.Context, x *exchange) error {
	query, err := h.changesQuery(ctx, x)
	if err != nil {
		return err
	}

	feed, tenant, err := h.enterFeed(ctx, x)
	if err != nil {
		return err
	}
	defer h.feed.places.leave(tenant)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.running, cancel)()

	c := &consumer{exchange: x, handler: h, feed: feed, query: query}
	if acceptsEvents(x.request.Header) {
		return c.serveEvents(ctx)
	}
	return c.servePage(ctx)
}

// servePage answers with one page.
func (c *consumer) servePage(ctx context.Context) error {
	page, err := c.await(ctx)
	if err != nil {
		return err
	}

	c.header.Set("Content-Type", linesType)
	c.describePosition(page.End, page.EndCheck)
	c.header.Set("Dems-Count", strconv.Itoa(page.Count))
	if page.More {
		c.header.Set("Dems-More", "true")
	}

	for change, err := range page.Changes {
		if err != nil {
			c.header.Del("Dems-Position") // a problem may still take the page's place
			c.header.Del("Dems-Bookmark")
			c.header.Del("Dems-Count")
			c.header.Del("Dems-More")
			return err
		}
		if err := c.write(ctx, change, "\n"); err != nil {
			return err
		}
	}
	return nil
}

// describePosition sets the headers that say where the changes go on.
func (x *exchange) describePosition(position dems.Position, check string) {
	x.header.Set("Dems-Position", position.String())
	if check != "" {
		x.header.Set("Dems-Bookmark", bookmark.Text(position, check))
	}
}

// await returns the first page that has a change or ends early, or an empty one when the time is over.
func (c *consumer) await(ctx context.Context) (frontend.ChangePage, error) {
	deadline := time.Now().Add(c.query.Wait)
	page, err := c.next(ctx, 0)
	for err == nil && page.Count == 0 && !page.More && time.Now().Before(deadline) {
		empty := page
		page, err = c.next(ctx, time.Until(deadline))
		if err != nil && c.hasLeft() {
			return empty, nil
		}
	}
	return page, err
}

// hasLeft reports whether the client is gone. That is how waiting usually ends, so metrics and logs must not
// show it as a failure.
func (c *consumer) hasLeft() bool { return c.request.Context().Err() != nil }

// next returns the page after the last one, if the token is still valid then.
func (c *consumer) next(ctx context.Context, patience time.Duration) (frontend.ChangePage, error) {
	c.query.Wait = min(patience, recheckInterval)
	page, err := c.feed.Changes(ctx, c.query)
	if !page.Cluster.IsZero() && !c.begun {
		c.header.Set("Dems-Cluster", page.Cluster.String())
	}

	switch {
	case c.handler.running.Err() != nil:
		return page, dems.Errorf(dems.Unavailable, "The front end is stopping; ask another one.")
	case err != nil:
		return page, err
	}

	c.query.Start, c.query.Continues = frontend.StartAfter, true
	c.query.After, c.query.Check = page.End, page.EndCheck
	return page, c.handler.verifyAgain(ctx, c.exchange)
}

// verifyAgain checks the token of a request that is about to get what the cluster holds. Unlike verify, it
// lets nobody pass before the revocations are known: no node checks this token.
func (h *Handler) verifyAgain(ctx context.Context, x *exchange) error {
	if h.config.Verify == nil {
		return nil
	}

	err := wait.While(ctx, dems.Unavailable, startTimeout, func() error {
		_, err := h.config.Verify(x.token)
		return err
	})
	if dems.CodeOf(err) == dems.Unauthenticated && !x.begun {
		x.header.Set("Www-Authenticate", `Bearer realm="dems"`)
	}
	return err
}

// write adds a change, as the consumer may see it, and a text after it. It sends the output whenever that has
// reached pieceBytes, also within a change.
func (c *consumer) write(ctx context.Context, change *dems.Change, after string) error {
	switch c.who.Role {
	case access.Customer:
		seen := change.SeenBy(c.who.User)
		change = &seen
	case access.Manager:
		seen := *change
		seen.Effects = effectsIn(c.who.User.City, change.Effects)
		change = &seen
	}

	spill := func(output []byte) []byte {
		if len(output) < pieceBytes {
			return output
		}

		c.output = output
		if c.broken == nil {
			c.broken = c.flushUntil(ctx)
		}
		return output[:0]
	}
	c.output = spill(append(change.AppendJSON(c.output, spill), after...))
	return c.broken
}

// effectsIn returns the effects on the events of a city. A swap can have effects in two.
func effectsIn(city dems.City, effects []dems.SeatEffect) []dems.SeatEffect {
	isElsewhere := func(effect dems.SeatEffect) bool { return effect.Event.ID.City != city }
	if !slices.ContainsFunc(effects, isElsewhere) {
		return effects
	}
	return slices.DeleteFunc(slices.Clone(effects), isElsewhere)
}
