package rest

import (
	"context"
	"encoding/json/v2"
	"net/http"

	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// watchers serves GET /v1/votes, on which operators and auditors can watch the results of the individual nodes.
type watchers struct {
	cluster sampler
	verify  func(token string) (access.Identity, error) // nil: authentication is off
	running context.Context                             // ends when the server begins to shut down
}

type sampler interface {
	Votes(ctx context.Context, show func(frontend.Votes) error) error
}

// votes streams the nodes' results for a sample of the commands, with one line per command.
func (w *watchers) votes(ctx context.Context, x *exchange) error {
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
