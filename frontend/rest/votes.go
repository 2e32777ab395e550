package rest

import (
	"context"
	"net/http"
	"time"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/frontend"
)

const (
	// maxWatchers is how many people may watch the nodes' answers at once.
	maxWatchers = 32
	// maxWatchersOfOne is how many of them may be of one identity. It is less than maxServedOfOne,
	// so that nobody who watches is kept from everything else.
	maxWatchersOfOne = 4
)

// votes streams a sample of the nodes' answers, a line each.
func (h *Handler) votes(ctx context.Context, x *exchange) error {
	defer x.slot.tenant.watchers.Add(-1)
	if x.slot.tenant.watchers.Add(1) > maxWatchersOfOne {
		return &dems.Error{Code: dems.RateLimited}
	}
	select {
	case h.watchers <- struct{}{}:
		defer func() { <-h.watchers }()
	default:
		return &dems.Error{Code: dems.RateLimited}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.running, cancel)()
	x.header.Set("Content-Type", linesType)
	x.header.Set("X-Accel-Buffering", "no")
	if err := x.flush(); err != nil || x.request.Method == http.MethodHead {
		return err
	}
	return h.cluster.Votes(ctx, func(votes frontend.Votes) error {
		if h.config.Verify != nil {
			if _, err := h.config.Verify(x.token); err != nil {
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

// flush sends what has been written so far to a client that waits for more.
func (r *response) flush() error { return r.flushUntil(context.Background()) }

// flushUntil is flush for a stream that ends with a context. From then on, a client that does not read has
// only stallTimeout left.
func (r *response) flushUntil(ctx context.Context) error {
	// Where deadlines fail, nothing cuts the answer off. None may stay: HTTP/2 would end a quiet stream.
	connection := http.NewResponseController(r.writer)
	_ = connection.SetWriteDeadline(time.Now().Add(writeTimeout))

	hurried := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(hurried)
		_ = connection.SetWriteDeadline(time.Now().Add(stallTimeout))
	})

	err := r.send()
	if err == nil {
		err = connection.Flush()
	}

	if !stop() {
		<-hurried
	}
	if err == nil {
		_ = connection.SetWriteDeadline(time.Time{})
	}
	return err
}
