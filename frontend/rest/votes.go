package rest

import (
	"context"
	"net/http"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

const (
	// maxWatchers is how many people may watch the nodes' answers at once.
	maxWatchers = 32
	// maxWatchersOfOne is how many of them may be of one identity. It is less than places.MaxServedOfOne,
	// so that nobody who watches is kept from everything else.
	maxWatchersOfOne = 4
)

// watchers serves the people who watch the nodes' answers.
type watchers struct {
	cluster sampler
	verify  func(token string) (access.Identity, error) // nil: authentication is off
	running context.Context                             // ends when the server begins to shut down
	seats   chan struct{}                               // holds one for each request, up to maxWatchers
}

type sampler interface {
	Votes(ctx context.Context, show func(frontend.Votes) error) error
}

// votes streams a sample of the nodes' answers, a line each.
func (w *watchers) votes(ctx context.Context, x *exchange) error {
	defer x.slot.Tenant().Watchers.Add(-1)
	if x.slot.Tenant().Watchers.Add(1) > maxWatchersOfOne {
		return &dems.Error{Code: dems.RateLimited}
	}
	select {
	case w.seats <- struct{}{}:
		defer func() { <-w.seats }()
	default:
		return &dems.Error{Code: dems.RateLimited}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.running, cancel)()
	x.header.Set("Content-Type", api.LinesType)
	x.header.Set("X-Accel-Buffering", "no")
	if err := x.flush(); err != nil || x.request.Method == http.MethodHead {
		return err
	}
	return w.cluster.Votes(ctx, func(votes frontend.Votes) error {
		if w.verify != nil {
			if _, err := w.verify(x.token); err != nil {
				return err
			}
		}
		if err := json.MarshalWrite(&x.response, votes, json.Deterministic(true)); err != nil {
			return err
		}
		x.output = append(x.output, '\n')
		return x.flush()
	})
}
