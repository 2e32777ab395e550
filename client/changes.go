package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"dems"
	"dems/internal/stored/bookmark"
	"dems/internal/wait"
)

const (
	// pollWait is how long a front end may hold a request open while nothing changes, if ChangesQuery.Follow is set.
	// Together with Config.AttemptTimeout, it limits how long a dead connection goes unnoticed.
	pollWait = 10 * time.Second
	// followPause is the minimum interval between requests after a failure, or after a page that made no progress.
	followPause = 500 * time.Millisecond
)

// ErrClusterChanged is the cause of a dems.HistoryGone error if the position belongs to a different cluster. A cluster
// that was restored from a backup counts as a different cluster.
var ErrClusterChanged = errors.New("the cluster has changed")

// ChangesQuery selects changes from the change feed. The zero value selects all the changes that are currently kept.
type ChangesQuery struct {
	// After is the position of the last change that you have. If it is nil, reading starts with the oldest change that
	// is kept.
	After *dems.Position
	// FromNow skips the changes that were made before the first response. It applies only if After is nil.
	FromNow bool
	// Cluster is the ID of the cluster that After belongs to. If it is empty, the ID is taken from the first response.
	Cluster string
	// Bookmark is a saved position from a ChangePage or an export. If it is set, it overrides After. It includes a
	// check on the history, so it also detects a cluster whose nodes were rolled back.
	Bookmark string
	// Follow keeps waiting for new changes, even through outages, until the context is done.
	Follow bool
	// Limit is the maximum number of changes per page, up to 10,000. If it is 0, the front end's default applies.
	Limit int

	// The following filters, if not zero, exclude the changes that don't match them.
	City     dems.City
	Type     dems.EventType
	ID       dems.EventID
	Customer dems.UserID
	TypeName string  // the type's name, if Type is dems.OwnType
	Op       dems.Op // a write, such as dems.RemoveEvent
}

// ofType returns the filter's type as a key without an ID.
func (q *ChangesQuery) ofType() dems.EventKey {
	return dems.EventKey{Type: q.Type, TypeName: q.TypeName}
}

// ChangePage is a page of consecutive changes in log order. It can be empty.
type ChangePage struct {
	Cluster  string        // the cluster's ID
	Position dems.Position // the After value for the next page; with filters, it can be past the last change
	Bookmark string        // Position plus a check on the history; "" if the front end could not compute one
	Changes  []dems.Change
	Lines    [][]byte  // each change's JSON as received, including fields that this client doesn't know
	Unknown  []Unknown // for each change, the operation, values and fields that this client doesn't know

	// More reports that there are more changes after this page, among those that had been acknowledged when it was
	// requested.
	More bool
	// Restored is the position at which the cluster was restored from a backup. It is set only on a page that begins
	// with the oldest change, if that is from before the restore.
	Restored dems.Position
	// CheckedFrom is the position of the first write since the cluster reached feature level 11, or zero. From there on,
	// the ID of a webhook includes the check value of the change's bookmark.
	CheckedFrom dems.Position
}

// Changes yields the changes that the client's user is allowed to see, in log order and exactly once each. If a front
// end fails, it continues on another one. Any error is an *Error, and ends the sequence. The error's code is
// dems.HistoryGone if the next change is no longer kept, if the position belongs to a different cluster, or if the
// history was rolled back.
//
// Changes from a newer cluster are decoded as by ParseChange, which drops anything that this client doesn't know. The
// first time that happens, it is logged. To keep everything, use ChangePages.
func (c *Client) Changes(ctx context.Context, query ChangesQuery) iter.Seq2[dems.Change, error] {
	return func(yield func(dems.Change, error) bool) {
		warn := c.warnOnce(ctx)
		for page, err := range c.ChangePages(ctx, query) {
			if err != nil {
				yield(dems.Change{}, err)
				return
			}

			for i, change := range page.Changes {
				warn(page.Unknown[i])
				if !yield(change, nil) {
					return
				}
			}
		}
	}
}

// ChangePages is like Changes, but yields whole pages so that you can save your position. Each page contains the
// cluster ID, the position and the bookmark to resume from. No connection is in use while you process a page, so you
// can take as long as you need.
func (c *Client) ChangePages(ctx context.Context, query ChangesQuery) iter.Seq2[*ChangePage, error] {
	return func(yield func(*ChangePage, error) bool) {
		f, err := c.newFeed(query)
		if err != nil {
			yield(nil, err)
			return
		}

		for {
			asked := time.Now()
			page, err := f.persist(ctx)
			if err != nil {
				yield(nil, err)
				return
			}

			// Don't poll in a tight loop if the front end returns empty pages without waiting.
			if f.begun && page.Position == *f.query.After {
				wait.For(ctx, followPause-time.Since(asked))
			}

			f.query.After = new(page.Position)
			f.query.Cluster = page.Cluster
			f.begun = true
			f.query.Bookmark = page.Bookmark
			more := page.More || query.Follow
			if !yield(page, nil) || !more {
				return
			}
		}
	}
}

// feed tracks one reader's position in the change feed.
type feed struct {
	client *Client
	query  ChangesQuery // After, Cluster and Bookmark are updated after each page
	begun  bool         // at least one page has arrived
}

func (c *Client) newFeed(query ChangesQuery) (*feed, error) {
	if query.Type == dems.OwnType && !query.ofType().ValidType() { // an empty TypeName would match all types
		return nil, refusal(dems.InvalidEventType)
	}

	if query.Bookmark != "" {
		position, _, ok := bookmark.Parse(query.Bookmark)
		if !ok {
			return nil, &Error{Code: dems.MalformedRequest, Detail: "The bookmark is not valid. Use one that came from a page of " +
				"changes or from an export."}
		}
		query.After = &position
	}
	return &feed{client: c, query: query}, nil
}

// persist requests the next page. If the query has Follow set, it keeps retrying after temporary errors.
func (f *feed) persist(ctx context.Context) (*ChangePage, error) {
	config := &f.client.config
	var refusedSince time.Time

	for {
		page, err := f.ask(ctx)
		failed, ok := errors.AsType[*Error](err)
		switch {
		case ok && ctx.Err() != nil:
			return nil, &Error{Code: dems.Unavailable, Detail: "Reading was stopped.", Err: context.Cause(ctx)}
		case !ok || !f.query.Follow:
			return page, err
		}

		switch failed.Code {
		case dems.Unavailable, dems.RateLimited, dems.NoMajority, dems.Indeterminate, dems.Internal:
			refusedSince = time.Time{}
		case dems.Unauthenticated:
			// A token that worked before may have expired during the request, or its file may be only partly rewritten.
			// Allow Config.Timeout for a valid one to appear.
			refusedSince = cmp.Or(refusedSince, time.Now())
			if !f.begun || time.Since(refusedSince) >= config.Timeout {
				return nil, err
			}
		default:
			return nil, err
		}

		config.Logger.LogAttrs(ctx, slog.LevelWarn, "the changes go on as soon as there is an answer",
			slog.String("error", err.Error()))
		wait.For(ctx, max(followPause, failed.RetryAfter)) // if ctx is done, the next iteration returns
	}
}

// ask requests the next page, with only the retries that every request gets.
func (f *feed) ask(ctx context.Context) (page *ChangePage, err error) {
	values := f.query.values()
	r := &request{method: http.MethodGet, accept: linesType, user: f.client.user, inspect: f.checkCluster}

	if f.query.Follow && f.begun { // the first request doesn't wait, so the caller learns the cluster and position
		values.Set("wait", pollWait.String())
		r.quiet = pollWait
	}
	r.path = "/v1/changes?" + values.Encode()

	r.take = func(endpoint string, answer *http.Response) (failed *failure) {
		page, failed = f.read(endpoint, answer)
		return failed
	}
	err = f.client.doStream(ctx, r)
	return page, err
}

func (q *ChangesQuery) values() url.Values {
	values := url.Values{}
	switch {
	case q.Bookmark != "":
		values.Set("after", q.Bookmark)
	case q.After != nil:
		values.Set("after", q.After.String())
	case q.FromNow:
		values.Set("after", "now")
	}
	if q.Limit != 0 {
		values.Set("limit", strconv.Itoa(q.Limit))
	}
	if q.Op != 0 {
		values.Set("op", q.Op.String())
	}

	for name, value := range map[string]string{
		"city": q.City.String(), "eventType": q.ofType().TypeString(), "eventID": q.ID.String(),
		"customerID": q.Customer.String(),
	} {
		if value != "" {
			values.Set(name, value)
		}
	}
	return values
}

// checkCluster rejects any response from a cluster other than the query's, where the same position would refer to
// different changes.
func (f *feed) checkCluster(answer *http.Response) *failure {
	named := answer.Header.Get("Dems-Cluster")
	if named == "" || f.query.Cluster == "" || named == f.query.Cluster {
		return nil
	}

	return &failure{err: &Error{
		Code: dems.HistoryGone, Status: answer.StatusCode, Err: ErrClusterChanged,
		Detail: fmt.Sprintf("The position belongs to the cluster %s, but this cluster is %s. Check the endpoints. "+
			"If the cluster was restored from a backup, start again from an export.", f.query.Cluster, named),
	}}
}

// read reads a whole page. If the page is cut off, none of its changes reach the caller.
func (f *feed) read(endpoint string, answer *http.Response) (*ChangePage, *failure) {
	page := &ChangePage{More: answer.Header.Get("Dems-More") == "true"}

	var err error
	page.Cluster, page.Position, err = positionOf(answer.Header)
	if err != nil {
		return nil, unreadable(endpoint, err)
	}

	if restored, ok := dems.ParsePosition(answer.Header.Get("Dems-Restored")); ok {
		page.Restored = restored
	}
	if checkedFrom, ok := dems.ParsePosition(answer.Header.Get("Dems-Checked-From")); ok {
		page.CheckedFrom = checkedFrom
	}

	page.Bookmark = bookmarkOf(answer.Header, page.Position)
	// If the position has not moved, keep the caller's bookmark, even if this front end could not check it.
	if f.query.Bookmark != "" && page.Position == *f.query.After {
		page.Bookmark = f.query.Bookmark
	}

	body, err := io.ReadAll(io.LimitReader(answer.Body, maxListBytes+1))
	if err != nil {
		return nil, unreachable(endpoint, err, true)
	}
	if len(body) > maxListBytes {
		return nil, unreadable(endpoint, fmt.Errorf("the page has more than %d bytes", maxListBytes))
	}
	if err := checkWhole(answer.Header, body); err != nil {
		return nil, unreachable(endpoint, err, true)
	}

	if err := page.decode(body, f.query.After); err != nil {
		return nil, unreadable(endpoint, err)
	}
	return page, nil
}

// checkWhole returns an error if the page in body was cut off. A proxy can end such a response as if it were complete.
func checkWhole(header http.Header, body []byte) error {
	lines := bytes.Count(body, []byte{'\n'})
	announced, err := strconv.Atoi(header.Get("Dems-Count"))

	switch {
	case err == nil && lines < announced:
		return fmt.Errorf("the page was cut off after %d of %d changes: %w", lines, announced, io.ErrUnexpectedEOF)
	case len(body) > 0 && body[len(body)-1] != '\n':
		return fmt.Errorf("the page was cut off in the middle of a change: %w", io.ErrUnexpectedEOF)
	}
	return nil
}

// decode reads the changes of a page, and checks that none repeats or lies beyond the page's position.
func (p *ChangePage) decode(body []byte, after *dems.Position) error {
	for line := range bytes.Lines(body) {
		change, unknown, err := ReadChange(line)
		if err != nil {
			return err
		}
		if after != nil && change.ID.Compare(*after) <= 0 {
			return fmt.Errorf("the change %s follows %s", change.ID, after)
		}

		after = &change.ID
		p.Changes, p.Lines = append(p.Changes, change), append(p.Lines, bytes.TrimSpace(line))
		p.Unknown = append(p.Unknown, unknown)
	}

	if after != nil && p.Position.Compare(*after) < 0 {
		return fmt.Errorf("the position %s is before %s", p.Position, after)
	}
	return nil
}

// positionOf returns the cluster ID and the change feed position from a response's header.
func positionOf(header http.Header) (cluster string, position dems.Position, err error) {
	cluster = header.Get("Dems-Cluster")
	if cluster == "" || position.UnmarshalText([]byte(header.Get("Dems-Position"))) != nil {
		return "", position, errors.New("the Dems-Cluster or Dems-Position header is missing or invalid")
	}
	return cluster, position, nil
}

// bookmarkOf returns the bookmark in header, or "" if it is missing, invalid or not for position.
func bookmarkOf(header http.Header, position dems.Position) string {
	named, check, ok := bookmark.Parse(header.Get("Dems-Bookmark"))
	if !ok || named != position {
		return ""
	}
	return bookmark.Text(position, check)
}

// unreadable returns the failure for a response that has a successful status, but doesn't conform to the API.
func unreadable(endpoint string, cause error) *failure {
	return &failure{again: elsewhere, err: &Error{
		Code: dems.Internal, Status: http.StatusOK, Err: fmt.Errorf("%s: %w", endpoint, cause),
		Detail: "The response cannot be read. Use a client of the same version as the front end, and make sure that proxies " +
			"forward all headers.",
	}}
}
