package rest

import (
	"context"
	"io"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// The feed and the export have to be whole, so a released client is refused if it could not parse a part. It
// takes a response that breaks off for a failure of the network, and asks again and again. So the front end
// reads everything once before it sends the first byte.

// checkReadable refuses a page with a change that the consumer's client cannot parse.
func (c *consumer) checkReadable(page *frontend.ChangePage) error {
	if page.Count == 0 || !api.IsReleasedClient(c.x.request) {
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

// checkExportReadable refuses the export of a city if it has a line that a released client cannot parse.
func (f *feeds) checkExportReadable(ctx context.Context, city dems.City) error {
	timely, cancel := context.WithTimeout(ctx, f.deadline)
	defer cancel()
	if possible, err := f.catalogue.mayHaveOwnNames(timely); err != nil || !possible {
		return err
	}

	return f.feed.Export(ctx, city, func(frontend.Export) (io.Writer, error) { return shortLines{io.Discard}, nil })
}

// shortLines passes on whole lines of an export, and fails at those that a released client cannot parse.
type shortLines struct{ to io.Writer }

func (s shortLines) Write(lines []byte) (int, error) {
	if !api.IsShortExport(lines) {
		return 0, api.ClientTooOld()
	}
	return s.to.Write(lines)
}
