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
	// commentInterval is the time after which a stream gets a comment, so that proxies and clients know that it
	// is alive. With recheckInterval added, that makes at most 15 seconds.
	commentInterval = 13500 * time.Millisecond
	// positionInterval is how often a filtered consumer learns the position, if no change tells it.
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
	sent       dems.Position // the client would resume after it
	positioned time.Time     // when it last got a position without a change
	commented  time.Time
}

// serveEvents streams changes until the client leaves or something fails. The stream then just ends: a client
// that resumes gets the problem with its status, or goes on at another front end.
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

	// The stream may stay open for days, so its beginning counts as a success.
	c.x.route.failures.Note(failurecount.Response{}, nil)

	s := &eventStream{
		consumer: c, x: c.x, clusterID: page.Cluster.String(), sent: page.After, commented: time.Now(),
	}
	c.x.output = append(c.x.output, ": open\n\n"...)

	// Resuming with the same query would skip what happened meanwhile, or miss that the history has gone back.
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

// appendID adds the line with the ID of an event, which is a bookmark, and a text after it.
func (s *eventStream) appendID(id dems.Position, check, after string) {
	s.x.output = append(bookmark.Append(append(s.x.output, "id: "...), id, check), '\n')
	s.x.output = append(s.x.output, after...)
	s.sent = id
}

// end tells people who read along why the stream ends.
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
