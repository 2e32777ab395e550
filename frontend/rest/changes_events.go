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
	"dems/internal/bookmark"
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
	*consumer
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

	c.header.Set("Content-Type", eventsType)
	c.header.Set("X-Accel-Buffering", "no") // nginx would hold events back
	c.describePosition(page.After, page.AfterCheck)
	if c.request.Method == http.MethodHead {
		return c.flush()
	}

	s := &eventStream{consumer: c, clusterID: page.Cluster.String(), sent: page.After, commented: time.Now()}
	c.output = append(c.output, ": open\n\n"...)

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
		if err := s.write(ctx, change, "\n\n"); err != nil {
			return err
		}
	}

	// An event without data only sets the ID with which a client resumes.
	if !s.query.Filter.IsZero() && page.End != s.sent && time.Since(s.positioned) >= positionInterval {
		s.appendID(page.End, page.EndCheck, "\n")
		s.positioned = time.Now()
	}
	if time.Since(s.commented) >= commentInterval {
		s.output = append(s.output, ": alive\n\n"...)
		s.commented = time.Now()
	}

	if len(s.output) > 0 {
		s.broken = s.flushUntil(ctx)
	}
	return s.broken
}

// appendID adds the line with the ID of an event, which is a bookmark, and a text after it.
func (s *eventStream) appendID(id dems.Position, check, after string) {
	s.output = append(bookmark.Append(append(s.output, "id: "...), id, check), '\n')
	s.output = append(s.output, after...)
	s.sent = id
}

// end tells people who read along why the stream ends.
func (s *eventStream) end(ctx context.Context, cause error) error {
	switch {
	case s.broken != nil:
		return s.broken
	case s.hasLeft():
		return nil
	}

	s.output = append(s.output, ": end "+dems.CodeOf(cause).String()+"\n\n"...)
	return s.flushUntil(ctx)
}
