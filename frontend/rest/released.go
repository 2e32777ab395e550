package rest

import (
	"context"
	"io"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/feature"
)

// The feed and the export have to be whole, so a released client is refused if it could not parse a part. It
// takes a response that breaks off for a failure of the network, and asks again and again. So the front end
// reads everything once before it sends the first byte.

// checkReadable refuses a page with a change that the consumer's client cannot parse.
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

// readableExport returns a writer that passes an export on while the client of a request can parse it. It refuses the
// export of a city that has a line which the client cannot parse.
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

	// The state may change after this trial, so the export itself is checked, too.
	trial := checkedLines{to: io.Discard, check: lines.check}
	return lines, f.feed.Export(ctx, city, func(frontend.Export) (io.Writer, error) { return trial, nil })
}

func checkShortLines(lines []byte) error {
	if !api.IsShortExport(lines) {
		return api.ClientTooOld()
	}
	return nil
}

// checkedLines passes on whole lines of an export, unless a check refuses them.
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
