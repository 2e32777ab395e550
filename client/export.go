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

// maxExportLineBytes is the size of the longest line of an export that is read. That is a plan's.
const maxExportLineBytes = 2 * dems.MaxPlanBytes

// Exported describes a whole export. Changes after Position, in Cluster, continue it.
type Exported struct {
	Cluster  string
	Position dems.Position
	Lines    int
	Bookmark string // Position with a check of the history, for ChangesQuery; "" from front ends before 0.3.0
}

// Export calls each with every added or labelled type, and every plan, event, booking, hold and wait, as they were
// at one position. Types and plans come first, and an event comes before its bookings, holds and waits.
// Auditors and operators get all cities, managers their own.
//
// An export that breaks off cannot be resumed, because the next one is of another position. So after
// an error, discard what each has got. The error is that of each, or an *Error. Config.Timeout bounds
// how long nothing may arrive.
//
// Lines of a newer cluster come as ParseExportLine reads them, and the first that loses something is logged.
func (c *Client) Export(ctx context.Context, each func(dems.ExportLine) error) (*Exported, error) {
	warn := c.warnOnce(ctx)
	return c.ExportLines(ctx, func(line ExportedLine) error {
		warn(line.Unknown)
		return each(line.ExportLine)
	})
}

// ExportLines is Export that loses nothing of a newer cluster. A line's JSON is valid until each returns.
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
		return nil, explainOlder(err, dems.UpgradeRequired)
	}
	return &e.Exported, nil
}

// exporting is an export that is being read.
type exporting struct {
	Exported
	each    func(ExportedLine) error
	stopped error // of each
}

// take reads the export of one front end.
func (e *exporting) take(endpoint string, answer *http.Response) *failure {
	var err error
	e.Cluster, e.Position, err = placeOf(answer.Header)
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
