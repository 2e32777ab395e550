package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// doStream is like do, for a request that has take set. The response can take any time, as long as data keeps arriving.
// Failed attempts are retried for r.quiet plus Config.Timeout.
func (c *Client) doStream(ctx context.Context, r *request) error {
	r.giveUpAt = time.Now().Add(r.quiet + c.config.Timeout)
	_, err := c.do(ctx, r)
	return err
}

// attemptWatched makes one attempt for doStream. It fails when the front end has been silent for too long, which
// detects a connection that died without being closed. The time that r.take spends between reads doesn't count.
func (c *Client) attemptWatched(ctx context.Context, endpoint string, r *request, others bool) (*response, *failure) {
	patience := c.config.Timeout
	if others && !r.slow {
		patience = min(patience, c.config.AttemptTimeout)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	alarm := time.AfterFunc(r.quiet+patience, func() {
		cancel(fmt.Errorf("no data is arriving: %w", context.DeadlineExceeded))
	})
	defer alarm.Stop()

	watched := *r
	watched.take = func(endpoint string, answer *http.Response) *failure {
		answer.Body = &watchedBody{ReadCloser: answer.Body, alarm: alarm, patience: r.quiet + patience}
		return r.take(endpoint, answer)
	}
	return c.attempt(ctx, endpoint, &watched)
}

// watchedBody is a response body whose alarm fires if a single Read takes longer than patience.
type watchedBody struct {
	io.ReadCloser
	alarm    *time.Timer
	patience time.Duration
}

func (b *watchedBody) Read(buffer []byte) (int, error) {
	b.alarm.Reset(b.patience)
	defer b.alarm.Stop()
	return b.ReadCloser.Read(buffer)
}
