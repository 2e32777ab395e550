package rest

import (
	"context"
	"errors"
	"io"
	"net/http"

	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// export streams the events with their bookings, holds and waiting lists. The length is known in advance and sent in a
// header, so a client notices a truncated export even through a proxy.
func (f *feeds) export(ctx context.Context, x *exchange) error {
	filter, err := f.changeFilter(ctx, x)
	if err != nil {
		return err
	}
	if city := filter.City.String(); city != "" {
		x.auditFields = []any{"city", city}
	}

	x.clearWriteDeadline()
	err = f.feed.Export(ctx, filter.City, func(export frontend.Export) (io.Writer, error) {
		if err := f.authenticator.verifyAgain(ctx, x); err != nil {
			return nil, err
		}

		x.describeExport(&export)
		if x.request.Method == http.MethodHead {
			return nil, errHeadOnly
		}
		return stream{&x.response}, x.send()
	})
	if errors.Is(err, errHeadOnly) {
		return x.send()
	}
	return err
}

func (x *exchange) describeExport(export *frontend.Export) {
	x.header.Set("Content-Type", api.LinesType)
	x.setLength(export.Bytes)
	x.header.Set("Dems-Cluster", export.Cluster.String())
	x.describePosition(export.Position, export.Check)
	x.describe(&frontend.Reply{Sequence: export.Position.Index, Agreeing: export.Agreeing, Asked: export.Asked})
}
