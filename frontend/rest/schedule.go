package rest

import (
	"context"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// scheduleParameters are the query parameters of a page of a schedule. They are not those of the operation, because
// no page is ever ordered through the log.
var scheduleParameters = []string{"limit", "after"}

// scheduleReader is a cluster that gives schedules in pages; see frontend.Core.ReadSchedule.
type scheduleReader interface {
	ReadSchedule(ctx context.Context, command dems.Command, after dems.EventKey, limit int) (frontend.Reply, error)
}

// readerFor returns the read that a request asks for.
func (o *operations) readerFor(x *exchange, command dems.Command) (api.Read[frontend.Reply], error) {
	if command.Op != dems.GetBookingSchedule || len(x.query) == 0 {
		return func(ctx context.Context) (frontend.Reply, error) { return o.cluster.Read(ctx, command) }, nil
	}

	// Its pages are cut as those of events are.
	page, err := dems.Cities{}.ParseBrowse(dems.Request{Limit: x.parameter("limit"), After: x.parameter("after")})
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (frontend.Reply, error) {
		return o.schedules.ReadSchedule(ctx, command, page.After, page.Limit)
	}, nil
}
