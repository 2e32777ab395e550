package rest

import (
	"context"
	"io"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/feature"
)

// The change feed and exports must be complete, so the front end can't omit items that an old client can't parse (see
// api/released.go). It has to reject the whole request, and must do so before the response begins: old clients take a
// truncated response for a network failure, and retry forever. So for these clients, the front end reads all the data
// once before it sends the first byte.

// checkReadable returns an error if page has a change that the consumer's client can't parse. Clients before feature
// level 3 can parse only "short" values, which contain nothing that was added at that level, such as a custom ID.
func (c *consumer) checkReadable(page *frontend.ChangePage) error {
	if page.Count == 0 || !api.IsClientBeforeLevel3(c.x.request) {
		return nil
	}

	for change, err := range page.Changes {
		if err != nil {
			return err
		}
		if !api.IsShortChange(c.seen(change)) {
			return api.ClientTooOld()
		}
	}
	return nil
}

// readableExport returns the writer for sending the export of city to the client of x. For an old client, the writer
// adapts or checks each line. If the export could contain a line that this client can't parse, readableExport first
// makes a dry run of the export, and returns an error if it finds one.
func (f *feeds) readableExport(ctx context.Context, x *exchange, city dems.City) (io.Writer, error) {
	timely, cancel := context.WithTimeout(ctx, f.deadline)
	defer cancel()

	var (
		lines   = checkedLines{to: stream{&x.response}}
		mayFail bool
		err     error
	)
	if api.IsClientBeforeLevel6(x.request) {
		lines.to = api.CapacityFollowsBlanker{To: lines.to}
	}

	switch {
	case api.IsClientBeforeLevel3(x.request):
		lines.check = checkShortLines
		mayFail, err = f.catalogue.mayHaveOwnNames(timely)
	case api.IsLevel3Client(x.request):
		lines.check = api.CheckLevel3LineLengths
		mayFail = feature.Has(f.catalogue.cluster.Standing().Level, feature.Seating)
	default:
		return lines.to, nil
	}
	if err != nil || !mayFail {
		return lines, err
	}

	// The state may change after this dry run, so the export itself is checked, too.
	dryRun := checkedLines{to: io.Discard, check: lines.check}
	return lines, f.feed.Export(ctx, city, func(frontend.Export) (io.Writer, error) { return dryRun, nil })
}

// checkShortLines returns an error if a client before feature level 3 can't parse lines, which are part of an export.
func checkShortLines(lines []byte) error {
	if !api.IsShortExport(lines) {
		return api.ClientTooOld()
	}
	return nil
}

// checkedLines is a writer that passes its data to the writer to, unless check returns an error. Each write must
// consist of whole lines.
type checkedLines struct {
	to    io.Writer
	check func(lines []byte) error
}

func (c checkedLines) Write(lines []byte) (int, error) {
	if err := c.check(lines); err != nil {
		return 0, err
	}
	return c.to.Write(lines)
}
