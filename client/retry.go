package client

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"time"

	"dems"
	"dems/internal/wait"
)

// do sends r to the front ends in turn, until one returns a final response or the time is up. Every attempt has the
// same idempotency key, so the request takes effect at most once, however many attempts arrive.
func (c *Client) do(ctx context.Context, r *request) (*response, error) {
	r.accept = cmp.Or(r.accept, jsonType)
	if r.take == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.config.Timeout)
		defer cancel()
	}
	var (
		last      *Error
		uncertain bool // whether any attempt so far may have applied the request
	)
	for round := 0; ; round++ {
		worthIt := false // whether another round can help
		pause := c.backoff(round)
		endpoints := c.endpoints.round()
		for _, endpoint := range endpoints {
			if ctx.Err() != nil {
				return nil, giveUp(ctx, r, last, uncertain)
			}
			if last != nil {
				c.config.Logger.LogAttrs(ctx, slog.LevelInfo, "no definite answer, asking again",
					slog.String("error", last.Error()))
			}
			answer, failed := c.attemptFor(ctx, endpoint, r, len(endpoints) > 1)
			if failed == nil || failed.again == never {
				c.endpoints.answered(endpoint)
			}
			if failed == nil {
				return answer, nil
			}
			failed.err.Endpoint, failed.err.Key = endpoint, r.key
			if uncertain && turnedAway(failed.err) {
				return nil, giveUp(ctx, r, failed.err, uncertain)
			}
			if failed.again == never {
				return nil, failed.err
			}
			uncertain = uncertain || failed.uncertain
			// An attempt that merely hit the deadline doesn't replace an earlier, more informative error.
			if last == nil || failed.err.Status != 0 || ctx.Err() == nil {
				last = failed.err
			}
			if r.once && failed.uncertain {
				return nil, giveUp(ctx, r, last, uncertain)
			}
			hopeless := failed.refused && c.config.FailFast && !uncertain
			worthIt = worthIt || failed.again == later && !hopeless
			pause = max(pause, failed.err.RetryAfter)
		}
		deadline, limited := ctx.Deadline()
		late := limited && time.Until(deadline) <= pause || !r.giveUpAt.IsZero() && time.Until(r.giveUpAt) <= pause
		if !worthIt || late || !wait.For(ctx, pause) {
			return nil, giveUp(ctx, r, last, uncertain)
		}
	}
}

// turnedAway reports whether an attempt was rejected for its credentials before any node looked up its idempotency key.
// An earlier attempt may then still have been applied, for example if the token expired in between.
func turnedAway(refused *Error) bool {
	switch refused.Code {
	case dems.Unauthenticated, dems.ForbiddenRole, dems.ForbiddenOrigin, dems.AccountLimit:
		return refused.Sequence == 0
	case Refused:
		return refused.Sequence == 0 && refused.Status == http.StatusForbidden
	}
	return false
}

// attemptFor calls attempt with the right time limit. Config.AttemptTimeout applies only if others is true, meaning
// that there are other front ends to try. It doesn't cut short a request that cannot be retried, or a stream whose data
// keeps arriving. For doStream, it limits how long the front end may be silent beyond r.quiet.
func (c *Client) attemptFor(ctx context.Context, endpoint string, r *request, others bool) (*response, *failure) {
	if !r.giveUpAt.IsZero() {
		return c.attemptWatched(ctx, endpoint, r, others)
	}
	if others && !r.once && r.take == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.config.AttemptTimeout)
		defer cancel()
	}
	return c.attempt(ctx, endpoint, r)
}

// backoff returns the pause after a round. It doubles with each round, up to a limit, and is
// shortened at random by up to a half, so that many clients do not come back at once.
func (c *Client) backoff(round int) time.Duration {
	pause := min(c.config.MinBackoff<<min(round, 10), time.Second)
	return pause - rand.N(pause/2+1)
}

// giveUp returns the error after the last attempt. If any attempt may have applied the request, the
// outcome stays unknown, even if a later attempt certainly did not.
func giveUp(ctx context.Context, r *request, last *Error, uncertain bool) *Error {
	if last == nil {
		return &Error{
			Code: dems.Unavailable, Key: r.key, Err: context.Cause(ctx),
			Detail: "The operation was stopped before it was sent. Send it again.",
		}
	}
	if !r.mutates() || !uncertain || last.Code == dems.Indeterminate || last.Code == dems.NoMajority ||
		last.Code == dems.Internal {
		return last
	}
	unknown := &Error{Code: dems.Indeterminate, Key: r.key, Endpoint: last.Endpoint, Err: last.Err}
	if unknown.Err == nil {
		unknown.Err = last
	}
	unknown.Detail = "No definite response arrived in time, so the operation may have been applied. " +
		"To find out, retry it with the same idempotency key."
	if r.key == "" {
		unknown.Detail = "No definite response arrived in time, so the operation may have been applied. " +
			"Check the cluster status before you retry."
	}
	return unknown
}
