package rest

import (
	"context"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/failurecount"
	"dems/internal/stored/bookmark"
)

const (
	eventsType = "text/event-stream"
	// commentInterval is how often a stream sends a comment line, so that proxies and clients know that it is alive.
	// The comment can be up to recheckInterval late. Even then, the gap stays below 15 seconds.
	commentInterval = 13500 * time.Millisecond
	// positionInterval is the minimum time between events that carry only a position. They let a consumer with a filter
	// advance its bookmark past changes that don't match.
	positionInterval = time.Second
)

// acceptsEvents reports whether a client asks for server-sent events.
func acceptsEvents(header http.Header) bool {
	for accepted := range strings.SplitSeq(strings.Join(header["Accept"], ","), ",") {
		mediaType, parameters, _ := mime.ParseMediaType(accepted)
		quality, err := strconv.ParseFloat(parameters["q"], 64)
		if mediaType == eventsType && (err != nil || quality > 0) {
			return true
		}
	}
	return false
}

// eventStream sends changes as server-sent events.
type eventStream struct {
	consumer   *consumer
	x          *exchange
	clusterID  string
	sent       dems.Position // the last ID sent, after which the client would resume
	positioned time.Time     // when the last event with only a position was sent
	commented  time.Time
}

// serveEvents streams changes until the client disconnects or an error occurs. The status has been sent by then, so an
// error simply ends the stream. When the client reconnects, it either gets a proper error response or continues at
// another front end.
func (c *consumer) serveEvents(ctx context.Context) error {
	isRelative := c.query.Start == frontend.StartRecent
	isUnchecked := c.query.Check == "" && !c.query.After.IsZero()
	c.query.Limit = frontend.ChangesAtOnce
	page, err := c.next(ctx, 0)
	if err != nil {
		return err
	}

	c.x.header.Set("Content-Type", eventsType)
	c.x.header.Set("X-Accel-Buffering", "no") // nginx would hold events back
	c.x.describePosition(page.After, page.AfterCheck)
	if c.x.request.Method == http.MethodHead {
		return c.x.flush()
	}

	// The stream may stay open for days, so count it as a success for the alarm now, instead of only when it ends.
	c.x.route.failures.Note(failurecount.Response{}, nil)

	s := &eventStream{
		consumer: c, x: c.x, clusterID: page.Cluster.String(), sent: page.After, commented: time.Now(),
	}
	c.x.output = append(c.x.output, ": open\n\n"...)

	// A client that hasn't received an ID reconnects with its original query. If the query is relative (after=now or
	// last=N), the client would skip the changes made in between. If it has a position without a check value, the
	// client wouldn't notice that the cluster was rolled back. So send a full bookmark immediately in these cases.
	lacksID := isUnchecked && page.Count == 0
	if isRelative || lacksID {
		s.appendID(page.After, page.AfterCheck, "\n")
	}

	for err == nil {
		err = s.sendPage(ctx, &page)
		if err == nil {
			page, err = c.next(ctx, recheckInterval)
		}
	}
	return s.end(ctx, err)
}

// sendPage sends the changes of a page, and the position and a comment if they are due.
func (s *eventStream) sendPage(ctx context.Context, page *frontend.ChangePage) error {
	for change, err := range page.Changes {
		if err != nil {
			return err
		}

		s.appendID(change.ID, bookmark.OfChange(s.clusterID, change.ID, change.Time), "data: ")
		if err := s.consumer.write(ctx, change, "\n\n"); err != nil {
			return err
		}
	}

	// An event without data only sets the ID with which a client resumes.
	if !s.consumer.query.Filter.IsZero() && page.End != s.sent && time.Since(s.positioned) >= positionInterval {
		s.appendID(page.End, page.EndCheck, "\n")
		s.positioned = time.Now()
	}
	if time.Since(s.commented) >= commentInterval {
		s.x.output = append(s.x.output, ": alive\n\n"...)
		s.commented = time.Now()
	}

	if len(s.x.output) > 0 {
		s.consumer.broken = s.x.flushUntil(ctx)
	}
	return s.consumer.broken
}

// appendID appends the id line of a server-sent event, followed by after. The ID is the bookmark for id and check.
func (s *eventStream) appendID(id dems.Position, check, after string) {
	s.x.output = append(bookmark.Append(append(s.x.output, "id: "...), id, check), '\n')
	s.x.output = append(s.x.output, after...)
	s.sent = id
}

// end finishes the stream with a comment line that contains the code of cause. EventSource ignores comments, so the
// line is only for people who read the raw stream.
func (s *eventStream) end(ctx context.Context, cause error) error {
	switch {
	case s.consumer.broken != nil:
		return s.consumer.broken
	case s.consumer.hasLeft():
		return nil
	}

	s.x.failure = cause
	s.x.output = append(s.x.output, ": end "+dems.CodeOf(cause).String()+"\n\n"...)
	return s.x.flushUntil(ctx)
}
