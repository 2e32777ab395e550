package rest

import (
	"context"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// scheduleParameters are the query parameters for reading a customer's schedule in pages. They aren't parameters of
// getBookingSchedule in the table of operations, because they belong to the query, and not to the command.
var scheduleParameters = []string{"limit", "after"}

// scheduleReader is a cluster that can return a customer's schedule in pages. See frontend.Core.ReadSchedule.
type scheduleReader interface {
	ReadSchedule(ctx context.Context, command dems.Command, after dems.EventKey, limit int) (frontend.Reply, error)
}

// readerFor returns a function that performs the read in command. For a schedule with limit or after, it reads one
// page.
func (o *operations) readerFor(x *exchange, command dems.Command) (api.Read[frontend.Reply], error) {
	if command.Op != dems.GetBookingSchedule || len(x.query) == 0 {
		return func(ctx context.Context) (frontend.Reply, error) { return o.cluster.Read(ctx, command) }, nil
	}

	// limit and after have the same syntax as for browsing events, so reuse that parser.
	page, err := new(dems.Catalogue).ParseBrowse(dems.Request{Limit: x.parameter("limit"), After: x.parameter("after")})
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (frontend.Reply, error) {
		return o.schedules.ReadSchedule(ctx, command, page.After, page.Limit)
	}, nil
}
