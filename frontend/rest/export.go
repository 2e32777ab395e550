package rest

import (
	"context"
	"errors"
	"io"
	"net/http"

	"dems/frontend"
)

// export streams the events with their bookings, holds and waits. Its length is known before, so a client
// notices a cut even through a proxy.
func (h *Handler) export(ctx context.Context, x *exchange) error {
	filter, err := h.changeFilter(ctx, x)
	if err != nil {
		return err
	}
	if city := filter.City.String(); city != "" {
		x.asked = []any{"city", city}
	}

	feed, tenant, err := h.enterFeed(ctx, x)
	if err != nil {
		return err
	}
	defer h.feed.places.leave(tenant)

	held := &slot{slots: h.feed.exports, tenant: tenant}
	defer held.leave()
	timely, cancel := context.WithTimeout(ctx, h.config.Deadline)
	defer cancel()
	if err := held.take(timely); err != nil {
		return err
	}

	// With the slot, a reader that stalls is cut off when others wait. The handler must not give it back again.
	x.slot = held
	defer func() { x.slot = nil }()

	err = feed.Export(ctx, filter.City, func(export frontend.Export) (io.Writer, error) {
		if err := h.verifyAgain(ctx, x); err != nil {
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
	x.header.Set("Content-Type", linesType)
	x.stateLength(export.Bytes)
	x.header.Set("Dems-Cluster", export.Cluster.String())
	x.describePosition(export.Position, export.Check)
	x.describe(&frontend.Reply{Sequence: export.Position.Index, Agreeing: export.Agreeing, Asked: export.Asked})
}
