package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"dems"
)

// maxExportLineBytes is the size limit for a line of an export. The longest lines are those of seating plans.
const maxExportLineBytes = 2 * dems.MaxPlanBytes

// Exported describes a completed export. To keep the exported data up to date, read the changes after Position from the
// same Cluster.
type Exported struct {
	Cluster  string
	Position dems.Position
	Lines    int
	Bookmark string // Position plus a check on the history, for ChangesQuery; "" if the front end could not compute one
}

// Export reads the cluster's data at a single position in the change feed. It calls each for every added or labelled
// event type, seating plan, event, booking, hold and waiting-list entry. Types and plans come first, and each event
// comes before its bookings, holds and waiting-list entries. Auditors and operators get all cities, and managers get
// only their own.
//
// An interrupted export cannot be resumed, because a new export is taken at a different position. After an error,
// discard everything that you have received. The error is either the one that each returned, or an *Error. The call
// fails if no data arrives for Config.Timeout.
//
// Lines from a newer cluster are decoded as by ParseExportLine, which drops anything that this client doesn't know. The
// first time that happens, it is logged.
func (c *Client) Export(ctx context.Context, each func(dems.ExportLine) error) (*Exported, error) {
	warn := c.warnOnce(ctx)
	return c.ExportLines(ctx, func(line ExportedLine) error {
		warn(line.Unknown)
		return each(line.ExportLine)
	})
}

// ExportLines is like Export, but also passes on anything from a newer cluster that this client doesn't know. A line's
// JSON field is valid only until each returns.
func (c *Client) ExportLines(ctx context.Context, each func(ExportedLine) error) (*Exported, error) {
	e := &exporting{each: each}

	err := c.doStream(ctx, &request{
		method: http.MethodGet, path: "/v1/export", accept: linesType, user: c.user, take: e.take,
		quiet: c.config.Timeout, // the nodes first agree on a state
	})
	if e.stopped != nil {
		return nil, e.stopped
	}
	if err != nil {
		return nil, err
	}
	return &e.Exported, nil
}

// exporting is an export that is being read.
type exporting struct {
	Exported
	each    func(ExportedLine) error
	stopped error // the error that each returned
}

// take reads the export of one front end.
func (e *exporting) take(endpoint string, answer *http.Response) *failure {
	var err error
	e.Cluster, e.Position, err = positionOf(answer.Header)
	if err != nil {
		return unreadable(endpoint, err)
	}
	e.Bookmark = bookmarkOf(answer.Header, e.Position)

	err = e.read(bufio.NewReaderSize(answer.Body, maxExportLineBytes))
	if err == nil {
		return nil
	}

	failed := &failure{again: later, err: &Error{
		Code: dems.Unavailable, Status: answer.StatusCode, Err: fmt.Errorf("%s: %w", endpoint, err),
		Detail: "The export arrived damaged or incomplete. Discard it and try again.",
	}}
	// The caller already has part of this export, and a retry would start another one at a different position.
	if e.Lines > 0 {
		failed.again = never
	}
	return failed
}

func (e *exporting) read(body *bufio.Reader) error {
	for {
		text, err := body.ReadSlice('\n')
		if errors.Is(err, io.EOF) && len(text) == 0 {
			return nil
		}
		if err != nil {
			return err
		}

		line, err := ReadExportLine(text)
		if err != nil {
			return err
		}

		e.Lines++
		e.stopped = e.each(line)
		if e.stopped != nil {
			return e.stopped
		}
	}
}
