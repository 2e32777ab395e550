package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"time"

	"dems"
	"dems/internal/wait"
)

// BatchAnswer is the response to one line of a batch.
type BatchAnswer struct {
	Reply
	// Line is the number of the command or input line, counting from 1.
	Line int
	// Status is the HTTP status that the operation would have had as an individual request.
	Status int
	// Err is the reason why the line was rejected, or nil if it succeeded.
	Err *Error
}

// Result decodes the response. Any error is an *Error. If the line was rejected, the error is Err.
func (a *BatchAnswer) Result() (*Result, error) {
	if a.Err != nil {
		return nil, a.Err
	}

	result := &Result{Reply: a.Reply}
	var err error
	result.Unknown, err = decodeResult(a.Body, &result.ResultBody)
	if err != nil {
		return nil, &Error{
			Code: dems.Internal, Status: a.Status, Sequence: a.Sequence, Key: a.Key, Endpoint: a.Endpoint, Err: err,
			Detail: "The operation succeeded, but this client cannot decode the result in Body.",
		}
	}
	return result, nil
}

// Batch runs commands in order over a single stream, and yields a response for each. A batch is not a transaction: if a
// command is rejected, its response has Err set and the batch continues. Like Do, Batch ignores each command's user and
// time, and generates an idempotency key if the command has none.
//
// If the stream breaks, Batch resumes it on any front end, starting with the first command that got no response. Each
// command therefore takes effect once, and in order. If no response arrives for Config.Timeout, Batch gives up, and its
// last item has an *Error along with that command's Line and Key. If the error is Unavailable, neither that command nor
// any later one was applied. If it is Indeterminate, some of them may have been applied, in order.
//
// A separate goroutine ranges over commands, and can get up to 16,384 commands ahead of the responses. If you leave the
// loop early, more commands may therefore still be applied. Batch then waits for that goroutine to finish, but only for
// a second if commands is blocked.
func (c *Client) Batch(ctx context.Context, commands iter.Seq[dems.Command]) iter.Seq2[BatchAnswer, error] {
	return c.batch(ctx, func(w *window, id string) error {
		addCommands(w, id, commands)
		return nil
	})
}

// BatchLines is like Batch, but reads the operations as NDJSON and leaves their validation to the front end. The input
// can have a byte order mark, blank lines and any style of line ending. If reading fails, that error is the last item,
// after the responses to all the preceding lines.
func (c *Client) BatchLines(ctx context.Context, lines io.Reader) iter.Seq2[BatchAnswer, error] {
	return c.batch(ctx, func(w *window, id string) error { return addLines(w, id, lines) })
}

// sourceTimeout is how long a finished batch waits for the goroutine that reads the caller's commands or lines, which
// may be blocked.
const sourceTimeout = time.Second

// errLeft means that the caller has left the loop over the responses.
var errLeft = errors.New("the caller stopped reading responses")

// batch is one call of Batch or BatchLines. Its fields belong to the caller's goroutine.
type batch struct {
	client *Client
	window *window
	yield  func(BatchAnswer, error) bool

	answered, refused int
	doubtful          int  // the first this many lines may have been applied by an attempt whose outcome is unknown
	isBuffered        bool // the last response began only after its request had ended, as with a buffering proxy
}

// batch runs fill in a goroutine, sends the lines that it adds to w, and yields the responses. id is the prefix for the
// idempotency keys that fill generates.
func (c *Client) batch(ctx context.Context, fill func(w *window, id string) error) iter.Seq2[BatchAnswer, error] {
	return func(yield func(BatchAnswer, error) bool) {
		if c.user == (dems.UserID{}) && (c.config.Token == nil || c.config.UserLog != nil) {
			yield(BatchAnswer{Line: 1}, refusal(dems.Unauthenticated))
			return
		}
		id := NewKey()
		entry, err := c.config.UserLog.begin(c.user, "batch", id, nil)
		if err != nil {
			yield(BatchAnswer{Line: 1}, err)
			return
		}

		b := &batch{client: c, window: newWindow(), yield: yield}
		filled := wait.NewSignal()
		go func() {
			defer close(filled)
			b.window.end(fill(b.window, id))
		}()
		defer filled.Wait(context.WithoutCancel(ctx), sourceTimeout)
		defer b.window.close()
		defer context.AfterFunc(ctx, b.window.close)()

		err = b.run(ctx)
		b.record(ctx, entry, err)
		if err != nil && err != errLeft {
			first := b.window.first()
			yield(BatchAnswer{Key: first.key, Line: first.number}, err)
		}
	}
}

// run sends lines until all are answered.
func (b *batch) run(ctx context.Context) error {
	for {
		pending, ended, err := b.window.await()
		switch {
		case pending:
			if err := b.advance(ctx); err != nil {
				return err
			}
		case ended:
			return err
		default:
			return b.giveUp(ctx, nil)
		}
	}
}

// advance tries the front ends in turn until one has responded to at least one line, or Config.Timeout has passed.
func (b *batch) advance(ctx context.Context) error {
	c, before := b.client, b.answered
	deadline := time.Now().Add(c.config.Timeout)

	var last *Error
	for round := 0; ; round++ {
		worthIt, pause := false, c.backoff(round)
		endpoints := c.endpoints.round()
		for i, endpoint := range endpoints {
			patience := time.Until(deadline)
			if ctx.Err() != nil || patience <= 0 {
				return b.giveUp(ctx, last)
			}
			if len(endpoints) > 1 {
				patience = min(patience, c.config.AttemptTimeout)
			}

			failed, left := b.attempt(ctx, endpoint, patience)
			if left {
				return errLeft
			}
			if failed == nil {
				c.endpoints.answered(endpoint)
				return nil
			}

			failed.err.Endpoint = endpoint
			c.config.Logger.LogAttrs(ctx, slog.LevelInfo, "a batch stream broke",
				slog.Int("line", b.window.first().number), slog.String("error", failed.err.Error()))
			// The stream made progress before it broke, so continue at the next front end with a new timeout.
			if b.answered > before {
				c.endpoints.answered(endpoints[(i+1)%len(endpoints)])
				return nil
			}
			// An attempt that merely hit the deadline doesn't replace an earlier, more informative error.
			if last == nil || failed.err.Status != 0 || time.Now().Before(deadline) {
				last = failed.err
			}
			if failed.again == never {
				return b.giveUp(ctx, last)
			}

			hopeless := failed.refused && c.config.FailFast && b.doubtful == 0
			worthIt = worthIt || failed.again == later && !hopeless
			pause = max(pause, failed.err.RetryAfter)
		}

		if !worthIt || time.Until(deadline) <= pause || !wait.For(ctx, pause) {
			return b.giveUp(ctx, last)
		}
	}
}

// giveUp returns the error for the first unanswered line.
func (b *batch) giveUp(ctx context.Context, last *Error) *Error {
	uncertain := b.answered < b.doubtful
	if last == nil && uncertain {
		last = &Error{Code: dems.Unavailable, Err: context.Cause(ctx)}
	}

	key := b.window.first().key
	failed := giveUp(ctx, &request{method: http.MethodPost, key: key}, last, uncertain)
	failed.Key = key
	return failed
}

// record completes the batch's entry in the user log. It logs how many lines got a response and how many were rejected,
// rather than the lines themselves.
func (b *batch) record(ctx context.Context, entry *logEntry, err error) {
	failed, _ := errors.AsType[*Error](err)
	if err == errLeft {
		failed = &Error{Code: dems.Indeterminate, Detail: fmt.Sprintf("Stopped after %d responses.", b.answered)}
	}

	counts := &Reply{Body: fmt.Appendf(nil, `{"answered":%d,"refused":%d}`, b.answered, b.refused)}
	if err := entry.end(counts, failed); err != nil {
		b.client.config.Logger.LogAttrs(ctx, slog.LevelWarn, err.Error())
	}
}
